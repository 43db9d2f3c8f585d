//! Declares the headline measures, which `docs/headlines.md` defines and `quorate-run` measures.

use super::traits::declare;
use quorate_harness::metric_info::MetricInfo;
use quorate_harness::registry::Protocol;

pub const COST_MESSAGES: &str = "cost.messages";
pub const COST_BYTES: &str = "cost.bytes";
pub const COST_SYNCS: &str = "cost.syncs";
pub const IDLE_MESSAGES: &str = "idle.messages";
pub const IDLE_BYTES: &str = "idle.bytes";
pub const PROPAGATION_P50: &str = "propagation.p50";
pub const PROPAGATION_MAX: &str = "propagation.max";
pub const FAILOVER_TIME: &str = "failover.time";
pub const FAILOVER_LEADER: &str = "failover.leader";
pub const CATCHUP_TIME: &str = "catchup.time";

declare! { HEADLINES, HEADLINE_TRAITS:
    [Cost, Traffic] number(COST_MESSAGES,
        "Messages between replicas per successful update, with retries but without idle traffic; per read if there are only reads"),
    [Cost, Traffic] bytes(COST_BYTES, "Size of the messages of cost.messages"),
    [Cost] number(COST_SYNCS, "Forced writes (fsync) per successful update; per read if there are only reads"),
    [PerSecond] number(IDLE_MESSAGES, "Messages that a node sends per second when there is nothing to do, such as heartbeats"),
    [PerSecond] bytes(IDLE_BYTES, "Size of the messages of idle.messages, per node and second"),
    [UntilRest] seconds(PROPAGATION_P50, "Median time from the request of an update until all live replicas have it"),
    [UntilRest] seconds(PROPAGATION_MAX, "Longest time from the request of an update until all live replicas have it"),
    [UntilRest] seconds(FAILOVER_TIME, "Longest time after the first fault in which updates went unserved"),
    [UntilRest] seconds(FAILOVER_LEADER, "Longest time after the first fault from the loss of a leader until there was one again"),
    [UntilRest] seconds(CATCHUP_TIME, "Longest time from a repair until the connected replicas had the updates acknowledged before it"),
}

/// The headline measures of a protocol. One of its own metrics wins over a measure of the same name.
pub fn of_protocol(protocol: &Protocol) -> impl Iterator<Item = &'static MetricInfo> + use<> {
    let own = protocol.metrics;
    let has_namesake = own.iter().any(|metric| is_headline(metric.name));
    HEADLINES.iter().filter(move |headline| !has_namesake || own.iter().all(|metric| metric.name != headline.name))
}

#[inline]
pub fn is_headline(name: &str) -> bool {
    matches!(
        name,
        COST_MESSAGES
            | COST_BYTES
            | COST_SYNCS
            | IDLE_MESSAGES
            | IDLE_BYTES
            | PROPAGATION_P50
            | PROPAGATION_MAX
            | FAILOVER_TIME
            | FAILOVER_LEADER
            | CATCHUP_TIME
    )
}

/// Whether the run may end before what the measure waits for.
pub fn is_wait(name: &str) -> bool {
    matches!(name, PROPAGATION_P50 | PROPAGATION_MAX | FAILOVER_TIME | FAILOVER_LEADER | CATCHUP_TIME)
}

/// A metric that is easily taken for a headline measure.
pub struct Twin {
    pub headline: &'static str,
    /// Follows the metric's name, and says how it differs.
    pub difference: &'static str,
    /// Whether both have the same value in a simple run.
    pub is_comparable: bool,
}

/// The headline measure that a reader of this metric probably means.
pub fn twin_of(metric: &str) -> Option<Twin> {
    let (headline, difference) = match metric {
        "messages.per_op" => (COST_MESSAGES, "includes idle traffic, and so grows with the duration"),
        "bytes.per_op" => (COST_BYTES, "includes idle traffic, and so grows with the duration"),
        "messages.own" => {
            (COST_MESSAGES, "goes by the kind of a message, and so includes idle rounds and omits heartbeats that serve reads")
        }
        "messages.idle" => {
            (IDLE_MESSAGES, "goes by the kind of a message, and so omits idle rounds and includes heartbeats that serve reads")
        }
        "convergence.time" => {
            (PROPAGATION_MAX, "counts from when the first replica holds the last update, which some protocols delay")
        }
        "convergence.after_heal" => (CATCHUP_TIME, "counts from the last repair only, and lasts while clients go on writing"),
        "leader.recovery" => {
            (FAILOVER_LEADER, "times only the last loss of a leader, and a run may lose its leader several times")
        }
        "availability.recovery" | "writes.recovery" | "reads.recovery" | "availability.after_heal" => {
            (FAILOVER_TIME, "may include the time in which clients pause")
        }
        _ => return None,
    };
    let is_comparable = matches!(metric, "messages.per_op" | "bytes.per_op" | "leader.recovery");
    Some(Twin { headline, difference, is_comparable })
}

impl Twin {
    /// A sentence without its full stop.
    pub fn describe(&self, metric: &str) -> String {
        format!("{metric} {}; see {}", self.difference, self.headline)
    }
}
