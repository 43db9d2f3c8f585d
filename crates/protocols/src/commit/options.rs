//! Options that all commit protocols share.

use crate::commit::Object;
use crate::options::OptionError;
use crate::registry::Job;
use quorate::prelude::*;
use quorate_engine::random::Probability;

/// The data that the nodes store, and properties of the run that the protocols need.
#[derive(Clone, Debug, Options)]
#[options(complete = CommonOptions::complete_from_setup)]
pub struct CommonOptions {
    /// Number N of nodes that store keys (nodes 0 to N-1), or 0 for all nodes. Key k is stored on node k modulo N.
    #[option(name = "participants", default = 0, range = 0..=1_000_000)]
    pub participant_count: u32,
    /// The type of value stored under each key.
    #[option(default = Object::Bank)]
    pub object: Object,
    /// Initial balance of every account. A transaction that would overdraw an account is refused.
    #[option(default = 100, range = 0..=1_000_000_000_000)]
    pub balance: u64,
    #[option(computed)]
    pub nodes: u32,
    /// Whether the run has no faults, no message loss, and no option that aborts a transaction despite unanimous yes votes.
    #[option(computed)]
    pub is_failure_free: bool,
}

impl CommonOptions {
    fn complete_from_setup(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        let (count, nodes) = (self.participant_count, job.setup.nodes);
        if count > nodes {
            let message = format!("participants = {count} exceeds the number of nodes ({nodes}); use fewer, or 0 for all nodes");
            return Err(OptionError { field: "participants", message });
        }
        if count == 0 {
            self.participant_count = nodes;
        }
        self.nodes = nodes;
        let is_lossless = job.setup.network.links.iter().all(|link| link.loss == Probability::never());
        self.is_failure_free = is_lossless && job.setup.faults.is_empty();
        Ok(())
    }

    pub(super) fn stores_keys(&self, node: NodeId) -> bool {
        node.0 < self.participant_count
    }

    /// Picks the coordinator of an operation: a node that stores no keys if the cluster has any, otherwise the contacted node.
    pub(super) fn coordinator(&self, contacted: NodeId, operation: OpId) -> NodeId {
        let coordinator_count = self.nodes - self.participant_count;
        if coordinator_count == 0 || !self.stores_keys(contacted) {
            return contacted;
        }
        NodeId(self.participant_count + operation.0 % coordinator_count)
    }
}

/// The number of retries and the exponential back-off between them.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug, Options)]
pub struct RetryOptions {
    /// How many times a coordinator retries a transaction that was aborted by a timeout or a conflict.
    #[option(default = 3, range = 0..=16)]
    pub retries: u32,
    /// Delay before the first retry. The delay doubles with each further retry.
    #[option(default = "1s")]
    pub backoff: Nanos,
}

impl RetryOptions {
    /// Exponential back-off: returns `wait * 2^doublings`, where the exponent is capped at `self.retries`.
    pub(super) fn backoff_after(&self, wait: Nanos, doublings: u32) -> Nanos {
        wait.saturating_mul(1 << doublings.min(self.retries))
    }
}
