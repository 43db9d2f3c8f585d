//! The options of `cache`.

use super::Mistake;
use crate::caching::eviction::Eviction;
use quorate::options::conditions::{Condition, above, custom};
use quorate::prelude::*;
use quorate_engine::fault::Fault;
use quorate_engine::setup::Setup;
use quorate_engine::time::format_duration;

pub(super) const DATABASE: NodeId = NodeId(0);

#[derive(Clone, Debug, Options)]
#[options(finalize = validate)]
pub(super) struct Settings {
    /// The number of keys in each node's own cache (level 1). 0 turns that level off.
    #[option(default = 10_000, range = 0..=1_000_000_000)]
    pub capacity: u32,
    /// The eviction policy of level 1.
    #[option(default = Eviction::Lru, when = above("capacity", 0))]
    pub eviction: Eviction,
    /// The time to live in level 1, counted from the fill. With 0s, only max-staleness applies.
    #[option(default = "0s", range = "0s"..="24h", when = above("capacity", 0))]
    pub ttl: Nanos,
    /// The number of nodes, from node 1 on, that divide the keys of a shared cache (level 2) among them.
    #[option(default = 0, range = 0..=1_000_000)]
    pub l2_nodes: u32,
    /// The number of keys at each node of level 2.
    #[option(default = 1_000_000, range = 1..=1_000_000_000, when = above("l2-nodes", 0))]
    pub l2_capacity: u32,
    /// The eviction policy of level 2.
    #[option(default = Eviction::Lru, when = above("l2-nodes", 0))]
    pub l2_eviction: Eviction,
    /// The time to live in level 2, counted from the fill. With 0s, only max-staleness applies.
    #[option(default = "0s", range = "0s"..="24h", when = above("l2-nodes", 0))]
    pub l2_ttl: Nanos,
    /// No read returns a value that was overwritten more than this long before the read began. 0s sets no bound.
    #[option(default = "5s", range = "0s"..="24h")]
    pub max_staleness: Nanos,
    /// The clock drift that max-staleness allows for, in parts per million.
    #[option(default = 500, range = 0..=900_000, when = above("max-staleness", 0))]
    pub drift_ppm: u32,
    /// How a write treats the caches of its server.
    #[option(default = WritePolicy::LookAside)]
    pub writes: WritePolicy,
    /// Under write-back, how long a server collects writes before it sends the newest of each key to the database.
    #[option(default = "1s", when = is("writes", "write-back"))]
    pub flush_after: Nanos,
    /// How the database tells all caches of a write.
    #[option(default = Invalidation::Reliable)]
    pub invalidation: Invalidation,
    /// Whether a cache refuses a fetched value that an invalidation has overtaken, and fetches again for the reads that began after
    /// that invalidation.
    #[option(default = true)]
    pub leases: bool,
    /// Whether a miss waits for a fetch of its key that is under way: at the same server or, with level 2, at any.
    #[option(default = true)]
    pub coalescing: bool,
    /// The time after which a server asks level 2 again for a key that another server is fetching.
    #[option(default = "10ms", when = above("l2-nodes", 0).and(is_on("coalescing")))]
    pub lease_retry: Nanos,
    /// XFetch's beta: a hit in level 1 refreshes the value if beta * its fetch time * Exp(1) reaches its expiry. 0 never does.
    #[option(default = 0.0, range = 0.0..=1000.0, when = above("capacity", 0).and(can_expire()))]
    pub early_refresh: f64,
    /// For this long after ttl, but never beyond max-staleness, level 1 serves a value while it refreshes the value.
    #[option(default = "0s", range = "0s"..="24h", when = above("capacity", 0).and(above("ttl", 0)))]
    pub stale_while_revalidate: Nanos,
    /// A miss also fetches this many following keys into level 1.
    #[option(default = 0, range = 0..=1_000)]
    pub prefetch: u32,
    /// How long a server collects reads for one message to the database.
    #[option(default = "0s", range = "0s"..="1h", when = above("max-batch-size", 1))]
    pub read_window: Nanos,
    /// How long a server collects writes for one message to the database.
    #[option(default = "0s", range = "0s"..="1h", when = above("max-batch-size", 1))]
    pub write_window: Nanos,
    /// A batch of this size leaves before its window ends.
    #[option(default = 100, range = 1..=1_000_000, when = above("read-window", 0).or(above("write-window", 0)))]
    pub max_batch_size: u32,
    /// The number of requests that a server sends to the database in parallel, each on its own connection.
    #[option(default = 100, range = 1..=1_000_000)]
    pub max_connections: u32,
    /// The number of connections that stay open, however long they are idle.
    #[option(default = 0, range = 0..=1_000_000, when = above("handshakes", 0))]
    pub min_connections: u32,
    /// A server closes a connection that was idle for this long. With 0s, it reuses none beyond min-connections.
    #[option(default = "300s", range = "0s"..="24h", when = above("handshakes", 0).and(can_close_connections()))]
    pub idle_timeout: Nanos,
    /// The round trips that open a connection, such as 3 for TCP, TLS 1.3 and a login.
    #[option(default = 0, range = 0..=20)]
    pub handshakes: u32,
    /// The database compresses the rows that it sends by this factor. For the time that takes, give "compressed-rows" a service
    /// time or a delay.
    #[option(default = 1.0, range = 1.0..=1000.0)]
    pub compression: f64,
    /// How long a server waits for level 2 or for the database, including the waits for a batch and a connection.
    #[option(default = "1s", tunes = Timeout)]
    pub timeout: Nanos,
    /// How often a server asks the database again. After that it refuses a read, and leaves a write unanswered.
    #[option(default = 2, range = 0..=1_000)]
    pub retries: u32,
    /// Whether a server deletes a key from both levels when a fetch fails, which can prolong an overload.
    #[option(default = false, when = has_caches())]
    pub delete_on_error: bool,
    /// The interval at which the database repeats reliable invalidations that have been unacknowledged for this long.
    #[option(default = "500ms", when = is("invalidation", "reliable").and(has_caches()), tunes = ResendInterval)]
    pub resend: Nanos,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum WritePolicy {
    /// Write to the database, then delete the key from both levels.
    LookAside,
    /// Write to the database, then store the value in both levels.
    WriteThrough,
    /// Acknowledge from memory, and write through later. A crash loses acknowledged writes.
    WriteBack,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Invalidation {
    /// Other servers keep the old value until it expires.
    None,
    /// Each cache gets one message, which may be lost.
    BestEffort,
    /// The database repeats the message until the cache acknowledges it.
    Reliable,
}

impl Settings {
    pub(super) fn has(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    pub(super) fn checks_leases(&self) -> bool {
        self.leases && !self.has(Mistake::StaleSet)
    }

    pub(super) fn coalesces(&self) -> bool {
        self.coalescing && !self.has(Mistake::Stampede)
    }

    /// The node that holds `key` in level 2, if there is such a level.
    pub(super) fn l2_owner(&self, key: u32) -> Option<NodeId> {
        key.checked_rem(self.l2_nodes).map(|share| NodeId(1 + share))
    }
}

pub(super) fn allows_for_drift(setup: &Setup, drift_ppm: i64) -> bool {
    const PPB_PER_PPM: i64 = 1_000;
    let usual = setup.clocks.iter().flat_map(|clocks| clocks.nodes.iter()).map(|node| setup.usual_drift(node));
    let injected =
        setup.faults.iter().filter_map(|scheduled| if let Fault::Drift(_, ppb) = scheduled.fault { Some(ppb) } else { None });
    let wander_ppb = setup.clocks.iter().filter_map(|clocks| Some(clocks.wander?.amplitude_ppb)).max().unwrap_or(0);
    usual.chain(injected).all(|ppb| ppb.abs() + wander_ppb <= drift_ppm * PPB_PER_PPM)
}

fn has_caches() -> Condition {
    above("capacity", 0).or(above("l2-nodes", 0))
}

fn can_expire() -> Condition {
    above("ttl", 0).or(above("max-staleness", 0))
}

fn can_close_connections() -> Condition {
    custom("min-connections below max-connections", |scope| scope.number("min-connections") < scope.number("max-connections"))
}

fn validate(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    let require =
        |holds: bool, field, message: &str| if holds { Ok(()) } else { Err(OptionError { field, message: message.into() }) };
    let few_nodes = format!("level 2 begins after the database on node 0; write at least nodes = {}", settings.l2_nodes + 1);
    require(settings.l2_nodes < job.setup.nodes, "l2-nodes", &few_nodes)?;
    let bound = format_duration(settings.max_staleness);
    let expires_earlier =
        format!("values expire earlier, at max-staleness = \"{bound}\"; raise that, or write \"0s\" for no bound");
    for (field, ttl) in [("ttl", settings.ttl), ("l2-ttl", settings.l2_ttl)] {
        require(settings.max_staleness == 0 || ttl <= settings.max_staleness, field, &expires_earlier)?;
    }
    for (field, window) in [("read-window", settings.read_window), ("write-window", settings.write_window)] {
        require(
            window < settings.timeout,
            field,
            "requests would time out in their batch; make the window shorter than `timeout`",
        )?;
    }
    let can_revalidate = settings.stale_while_revalidate == 0 || settings.ttl > 0;
    require(can_revalidate, "stale-while-revalidate", "this period follows the time to live; set `ttl` too")?;
    require(settings.min_connections <= settings.max_connections, "min-connections", "write at most `max-connections`")
}
