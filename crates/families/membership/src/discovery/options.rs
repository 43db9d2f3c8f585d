//! The options and planted mistakes of service discovery.

use super::report::{DEAD_EXPIRE, LIVE_LISTED};
use crate::kademlia;
use crate::rpc::RpcOptions;
use quorate::prelude::*;

const PROVIDER: &str = "provider";
const REGISTRY: &str = "registry";
const DHT_ATTEMPTS: u32 = 2;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::finalize)]
pub(crate) struct Options {
    /// How nodes learn of instances.
    #[option(default = Mechanism::Multicast)]
    pub(super) mechanism: Mechanism,
    /// The number of services. Nodes with the role "provider", or else all, run one instance each. The service of a node or key is
    /// its number modulo this number.
    #[option(default = 1, range = 1..=1_048_576)]
    pub(super) services: u32,
    /// The time between two announcements of an instance.
    #[option(default = "5s", when = is_not("mechanism", "broadcast"))]
    pub(super) interval: Nanos,
    /// The time to live: how long an announcement stays valid.
    #[option(default = "30s", when = is_not("mechanism", "broadcast"))]
    pub(super) ttl: Nanos,
    /// How long a node waits for the answers to a query.
    #[option(default = "500ms", when = is_any("mechanism", &["broadcast", "registry", "dht"]), tunes = Timeout)]
    pub(super) query_timeout: Nanos,
    /// With "gossip": the time between two exchanges that a node starts.
    #[option(default = "1s", when = is("mechanism", "gossip"))]
    pub(super) exchange_interval: Nanos,
    /// With "dht": the size of a bucket, and the number of nodes that hold the announcements of a service.
    #[option(default = 3, range = 1..=256, when = is("mechanism", "dht"))]
    k: u32,
    /// With "dht": the time between two refreshes of a routing table.
    #[option(default = "60s", when = is("mechanism", "dht"))]
    refresh_interval: Nanos,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
    #[option(computed)]
    pub(super) providers: NodeSet,
    #[option(computed)]
    pub(super) registries: NodeSet,
    #[option(computed)]
    pub(super) dht: kademlia::Options,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Mechanism {
    /// Instances announce themselves to all nodes, and lookups read the local cache.
    Multicast,
    /// Nothing is announced: a lookup asks all nodes, and instances answer until the query times out.
    Broadcast,
    /// Announcements and lookups go to all nodes with the role "registry", or else to node 0.
    Registry,
    /// Nodes exchange their caches with random peers, and lookups read the local cache.
    Gossip,
    /// Announcements and lookups go to the k nodes that Kademlia finds for the service.
    Dht,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// An instance announces itself only when it starts, so it vanishes after the time to live.
    #[variant(caught_by = LIVE_LISTED.name)]
    #[exempt(search = "shows only at the end of a run")]
    AnnouncesOnce,
    /// With "gossip", each copy of an announcement restarts its time to live, so nodes keep a dead instance alive among them.
    #[variant(caught_by = DEAD_EXPIRE.name)]
    #[exempt(worlds = "all nodes restart soon", search = "shows only at the end of a run")]
    RelayRenews,
    /// Announcements expire by the wall clock, so a clock that jumps back keeps dead instances.
    #[variant(caught_by = DEAD_EXPIRE.name)]
    #[exempt(worlds = "all nodes restart soon", search = "shows only at the end of a run")]
    WallClockExpiry,
}

impl Options {
    fn finalize(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        let roles = &job.setup.settings.roles;
        self.providers = roles.get(PROVIDER).cloned().unwrap_or_else(|| NodeSet::range(0, job.setup.nodes));
        self.registries = roles.get(REGISTRY).cloned().unwrap_or_else(|| NodeSet::one(NodeId(0)));
        let rpc = RpcOptions { timeout: self.query_timeout, attempts: DHT_ATTEMPTS };
        self.dht = kademlia::Options::embedded(job.setup, self.k, self.refresh_interval, rpc);
        Ok(())
    }

    pub(super) fn service_of(&self, node: NodeId) -> Option<u32> {
        self.providers.contains(node).then_some(node.0 % self.services)
    }
}
