//! The options of one service, and of groups of its replicas.

use super::{CallOptions, needs, require};
use quorate::options::Tables;
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
#[options(table = "service.NAME", finalize = validate)]
pub(crate) struct ServiceOptions {
    /// The number of replicas. Each is a node with the service's name as its role. Clients contact the first service.
    #[option(default = 1, range = 1..=100_000)]
    pub(crate) replicas: u32,
    /// The number of requests that one replica serves at a time.
    #[option(default = 1, range = 1..=1_000_000, when = needs::busy_workers())]
    pub(crate) workers: u32,
    /// The time for which a request occupies a worker, before the service makes its calls.
    #[option(default = "0s")]
    pub(crate) service_time: RandomDuration,
    /// Whether a request also keeps its worker while it waits for its calls, as with one thread for each request.
    #[option(default = false, when = needs::one_call())]
    pub(crate) blocking: bool,
    /// How a request makes several calls.
    #[option(default = CallOrder::Sequence, when = needs::several_calls())]
    pub(crate) calls: CallOrder,
    /// The share of requests that a replica refuses at once.
    #[option(default = 0.0, range = 0.0..=1.0)]
    pub(crate) failure_rate: f64,
    /// The order in which a replica serves waiting requests.
    #[option(default = Discipline::Fifo, when = needs::busy_workers())]
    pub(crate) queue: Discipline,
    /// The number of requests that may wait at one replica. Beyond it, the replica sheds the one that it would serve last.
    #[option(default = 1_000_000, range = 0..=100_000_000, when = needs::busy_workers())]
    pub(crate) queue_limit: usize,
    /// CoDel sees overload if every request of an interval waited longer than this.
    #[option(default = "5ms", when = needs::codel())]
    pub(crate) codel_target: Nanos,
    /// The interval over which CoDel takes the shortest wait.
    #[option(default = "100ms", when = needs::codel())]
    pub(crate) codel_interval: Nanos,
    /// Whether a replica sheds requests that cannot meet their caller's timeout, and limits its own calls to the time left.
    #[option(default = false, when = needs::impatient_caller())]
    pub(crate) enforce_deadlines: bool,
    /// The part of a caller's timeout that a replica reserves for the network's round trip.
    #[option(default = "5ms", range = "0s"..="1h", when = is_on("enforce-deadlines").and(needs::impatient_caller()))]
    pub(crate) deadline_margin: Nanos,
    /// The time between a replica's load reports, if a caller uses them.
    #[option(default = "1s", when = needs::load_reports())]
    pub(crate) report_every: Nanos,
    /// The number of replicas up to which the service scales; 0 for no scaling.
    #[option(default = 0, range = 0..=100_000)]
    pub(crate) max_replicas: u32,
    /// The share of busy workers at which scaling aims.
    #[option(default = 0.7, range = 0.01..=0.99, when = needs::scaling().and(needs::busy_workers()))]
    pub(crate) target_utilisation: f64,
    /// The time between two decisions about the number of replicas.
    #[option(default = "15s", when = needs::scaling())]
    pub(crate) scale_every: Nanos,
    /// The time until such a decision takes effect.
    #[option(default = "30s", range = "0s"..="1h", when = needs::scaling())]
    pub(crate) scale_delay: Nanos,
    /// Whether callers notice a crash: their unanswered attempts are reset, and further ones are refused. A replica that leaves
    /// or is cut off stays silent, like a dead machine.
    #[option(default = false, when = needs::any_caller())]
    pub(crate) connections: bool,
    /// The time at which the first replica begins to drain: it tells its callers, takes no new requests until it restarts, and
    /// finishes those that it has; 0 for never.
    #[option(default = "0s", range = "0s"..="1000h")]
    pub(crate) drain_at: Nanos,
    /// The time after which the next replica begins to drain; 0 for all at once.
    #[option(default = "0s", range = "0s"..="24h", when = above("drain-at", 0).and(needs::several_drains()))]
    pub(crate) drain_every: Nanos,
    /// How many of the first replicas drain; 0 for all.
    #[option(default = 0, range = 0..=100_000, when = above("drain-at", 0))]
    pub(crate) drain_replicas: u32,
    #[option(group)]
    pub(super) call_tables: Tables<CallOptions>,
    #[option(group)]
    pub(crate) groups: Tables<Group>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum CallOrder {
    /// one after the other, in the order of the file
    Sequence,
    /// all at once
    Parallel,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Discipline {
    /// the oldest first
    Fifo,
    /// the newest first
    Lifo,
    /// the oldest first, but overload sheds those that waited for twice the target, as in folly
    Codel,
    /// the lowest key of the workload first, without preemption
    Priority,
}

/// Replicas that differ from the rest of their service.
#[derive(Clone, Debug, Options)]
#[options(table = "service.NAME.group.NAME", finalize = validate_group)]
pub(crate) struct Group {
    /// How many of the service's replicas differ from the rest in this way. Groups take the first replicas, in the order of the file.
    #[option(default = 1, range = 0..=100_000)]
    pub(crate) replicas: u32,
    /// Their weight for the weighted balancer, throughout the run. Other replicas have the weight 1.
    #[option(
        default = 1.0, range = 0.001..=1000.0,
        when = needs::weighted_caller().and(above("replicas", 0)).and(needs::other_replicas())
    )]
    pub(crate) weight: f64,
    /// The factor by which their service times are longer.
    #[option(default = 1.0, range = 0.001..=1000000.0, when = above("replicas", 0).and(needs::service_time()))]
    pub(crate) slowdown: f64,
    /// The share of requests that they refuse at once, if that is more than the service's.
    #[option(default = 0.0, range = 0.0..=1.0, when = above("replicas", 0))]
    pub(crate) failure_rate: f64,
    /// The time at which the slowdown and the failures begin.
    #[option(default = "0s", range = "0s"..="1000h")]
    pub(crate) at: Nanos,
    /// The time at which they end; 0 for never.
    #[option(default = "0s", range = "0s"..="1000h")]
    pub(crate) until: Nanos,
}

impl Group {
    pub(crate) fn applies_at(&self, now: Nanos) -> bool {
        self.at <= now && (self.until == 0 || now < self.until)
    }
}

impl ServiceOptions {
    pub(crate) fn drains(&self) -> bool {
        self.drain_at > 0
    }

    pub(super) fn node_count(&self) -> u32 {
        self.replicas.max(self.max_replicas)
    }
}

fn validate(service: &mut ServiceOptions, _: &Job<'_>) -> Result<(), OptionError> {
    let has_room = service.max_replicas == 0 || service.max_replicas >= service.replicas;
    require(has_room, "max-replicas", "this is less than replicas; write at least as many, or 0 for no scaling")?;
    let grouped: u64 = service.groups.0.iter().map(|(_, group)| u64::from(group.replicas)).sum();
    require(grouped <= service.node_count().into(), "replicas", "the service's groups have more replicas than this; raise it")?;
    require(service.drain_replicas <= service.node_count(), "drain-replicas", "the service has fewer replicas; write 0 for all")?;
    let has_estimate = !service.enforce_deadlines || service.service_time.distribution().mean().is_finite();
    require(has_estimate, "service-time", "enforce-deadlines needs a finite mean; truncate this distribution")
}

fn validate_group(group: &mut Group, _: &Job<'_>) -> Result<(), OptionError> {
    require(group.until == 0 || group.until > group.at, "until", "this time is not after `at`; write a later one")
}
