//! Options that all commit protocols share.

use crate::ObjectType;
use quorate::prelude::*;
use quorate_engine::random::Probability;
use quorate_engine::workload::{Access, OperationMix};

/// Describes the stored data and its placement. Also holds properties of the run that are computed from the scenario.
#[derive(Clone, Debug, Options)]
#[options(finalize = CommonOptions::resolve_from_setup)]
pub struct CommonOptions {
    /// Number N of nodes that store keys (nodes 0 to N-1), or 0 for all nodes. Key k is stored on node k modulo N.
    #[option(name = "participants", default = 0, range = 0..=1_000_000)]
    pub participant_count: u32,
    /// The type of value stored under each key.
    #[option(default = ObjectType::Bank)]
    pub object: ObjectType,
    /// Initial balance of every account. A transaction that would overdraw an account is refused.
    #[option(name = "balance", default = 100, range = 0..=1_000_000_000_000, when = is("object", "bank"))]
    pub initial_balance: u64,
    #[option(computed)]
    pub node_count: u32,
    /// Whether the run has no faults, no message loss, and no option that aborts a transaction despite unanimous yes votes.
    #[option(computed)]
    pub is_failure_free: bool,
}

impl CommonOptions {
    fn resolve_from_setup(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        let (participant_count, node_count) = (self.participant_count, job.setup.nodes);
        if participant_count > node_count {
            let message = format!(
                "participants = {participant_count} exceeds the number of nodes ({node_count}); use fewer, or 0 for all nodes"
            );
            return Err(OptionError { field: "participants", message });
        }
        if participant_count == 0 {
            self.participant_count = node_count;
        }
        self.node_count = node_count;
        let is_lossless = job.setup.network.links.iter().all(|link| link.loss == Probability::never());
        self.is_failure_free = is_lossless && !job.setup.may_have_faults();
        Ok(())
    }

    pub(super) fn stores_keys(&self, node: NodeId) -> bool {
        node.0 < self.participant_count
    }

    /// Picks the coordinator of an operation: preferably a node that stores no keys, otherwise the `contacted` node.
    pub(super) fn coordinator(&self, contacted: NodeId, operation: OpId) -> NodeId {
        let coordinator_count = self.node_count - self.participant_count;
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
    #[option(name = "retries", default = 3, range = 0..=16)]
    pub max_retries: u32,
    /// Delay before the first retry. The delay doubles with each further retry.
    #[option(name = "backoff", default = "1s", when = above("retries", 0))]
    pub initial_backoff: Nanos,
}

impl RetryOptions {
    /// Returns `base_delay * 2^exponent`, where the exponent is capped at `max_retries`.
    pub(super) fn backoff_delay(&self, base_delay: Nanos, exponent: u32) -> Nanos {
        base_delay.saturating_mul(1 << exponent.min(self.max_retries))
    }
}

/// Whether the operation involves the same nodes as it would if every node stored keys.
fn keeps_its_owners(operation: &ClientOperation, participants: u64) -> bool {
    let keeps_owner = |step: &ClientOperation| match step {
        ClientOperation::Update { key, .. } | ClientOperation::Read { key } => u64::from(*key) < participants,
        _ => false,
    };
    match operation {
        ClientOperation::Transaction(steps) => steps.iter().all(keeps_owner),
        // In a bank, a lone update also pays the next key.
        ClientOperation::Update { key, .. } => u64::from(*key) + 1 < participants,
        single => keeps_owner(single),
    }
}

/// Says so unless every update is a transaction with a key at every node.
pub(crate) fn narrower_updates(job: &Job<'_>) -> Option<String> {
    let nodes = job.setup.nodes;
    let participants = job.options.integer("participants");
    let keeps_owners =
        job.setup.populations.is_empty() && job.workload.iter().all(|scheduled| keeps_its_owners(&scheduled.ask, participants));
    if (1..nodes.into()).contains(&participants) && !keeps_owners {
        return Some(format!("only {participants} of {nodes} nodes store keys; set participants = 0"));
    }
    let is_narrow = |operation: &ClientOperation| match operation {
        ClientOperation::Transaction(parts) => parts.len() < nodes as usize && operation.access() != Access::Read,
        single => single.access() != Access::Read,
    };
    let has_narrow =
        |mix: &OperationMix| mix.updates > 0 && mix.transactions == 0 || mix.transactions > 0 && mix.transaction_length.0 < nodes;
    let is_any_narrow = job.workload.iter().any(|scheduled| is_narrow(&scheduled.ask))
        || job.setup.populations.iter().any(|population| has_narrow(&population.mix));
    is_any_narrow.then(|| {
        format!(
            "an update reaches only the participants that store its keys; write [[workload.transactions]] with updates = {nodes}"
        )
    })
}
