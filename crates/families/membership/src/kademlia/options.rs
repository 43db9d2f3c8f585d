//! The options and planted mistakes of Kademlia.

use super::attack::ATTACKER;
use super::report::{BUCKETS_CONVERGE, HONEST_CONTACT};
use crate::dht::IdSpace;
use crate::dht::report::LOOKUPS_CORRECT;
use crate::rpc::RpcOptions;
use quorate::options::conditions::{Condition, custom};
use quorate::prelude::*;
use quorate_engine::setup::Setup;

/// The refreshes within which routing tables must be repaired.
const REPAIR_ROUNDS: u64 = 12;

#[derive(Clone, Default, Debug, Options)]
#[options(finalize = Options::finalize)]
pub(crate) struct Options {
    /// The size of a bucket, and the number of closest nodes that a lookup finds.
    #[option(default = 20, range = 1..=256)]
    pub(super) k: u32,
    /// The number of requests that a lookup keeps in flight.
    #[option(default = 3, range = 1..=256, when = above("k", 1))]
    pub(super) alpha: u32,
    /// The time between two refreshes, in which a node looks up its own id through a random address, and then an id in each bucket.
    #[option(default = "300s", range = "100us"..="86400s")]
    pub(super) interval: Nanos,
    #[option(group)]
    pub(super) rpc: RpcOptions,
    /// How often nodes with the role "attacker" send invented ids to those with the role "victim", or else to all.
    #[option(default = "100ms", when = has_attackers())]
    pub(super) attack_interval: Nanos,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
    #[option(computed)]
    pub(super) ids: IdSpace,
    #[option(computed)]
    pub(super) honest: NodeSet,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// One host may enter a routing table under any number of ids, so attackers can fill the table of a restarted node.
    #[variant(caught_by = HONEST_CONTACT.name)]
    #[exempt(worlds = "needs an attacker", search = "needs an attacker")]
    FreeIds,
    /// A node keeps contacts that do not answer, so dead nodes block its buckets.
    #[variant(caught_by = BUCKETS_CONVERGE.name)]
    #[exempt(worlds = "all nodes restart", search = "shows only at the end of a run")]
    NeverEvicts,
    /// A lookup ends as soon as one answer brings no closer node, although closer candidates have not answered yet.
    #[variant(caught_by = LOOKUPS_CORRECT.name)]
    #[exempt(search = "shows only at the end of a run")]
    StopsEarly,
}

fn has_attackers() -> Condition {
    custom("a node with the role \"attacker\"", |scope| scope.job.setup.settings.roles.get(ATTACKER).is_some())
}

impl Options {
    fn finalize(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        let attackers = job.setup.settings.roles.get(ATTACKER).cloned().unwrap_or_default();
        self.honest = NodeSet::range(0, job.setup.nodes).without(&attackers);
        self.ids = IdSpace::new(job.setup, &self.honest);
        Ok(())
    }

    /// The options of a table inside another protocol.
    pub(crate) fn embedded(setup: &Setup, k: u32, interval: Nanos, rpc: RpcOptions) -> Options {
        let honest = NodeSet::range(0, setup.nodes);
        Options { k, alpha: k, interval, rpc, ids: IdSpace::new(setup, &honest), honest, ..Options::default() }
    }

    pub(crate) fn repair_time(&self) -> Nanos {
        REPAIR_ROUNDS * (self.interval + self.rpc.failure_time())
    }
}
