//! The options and planted mistakes of `logical-clocks`.

use super::monitor::{CLOCK_CONDITION, EXACT_CAUSALITY, NEAR_PHYSICAL};
use quorate::options::conditions::{Condition, custom};
use quorate::prelude::*;

/// Each event keeps a vector of 4 bytes per node.
const VECTOR_NODES_MAX: u32 = 5_000;

#[derive(Clone, Debug, Options)]
#[options(finalize = validate)]
pub(crate) struct Settings {
    /// The kind of timestamp.
    #[option(default = Clock::Hybrid)]
    pub clock: Clock,
    /// The nodes that get a message about each event of a client. A lost message is not sent again.
    #[option(default = Notify::Random, when = several_nodes())]
    pub notify: Notify,
    /// A hybrid clock rejects a message whose timestamp is further ahead of the node's wall clock than this.
    #[option(default = "500ms", when = is("clock", "hybrid").and(is_not("notify", "none")).and(several_nodes()))]
    pub max_offset: Nanos,
    /// How a node finds the time of an event on the clock of node 0. The client waits for that.
    #[option(default = Repair::None)]
    pub repair: Repair,
    /// The number of round trips of the repair "round-trip". The shortest one counts.
    #[option(default = 1, range = 1..=1_000, when = is("repair", "round-trip"))]
    pub probes: u32,
    /// How long a repair waits for node 0 before it asks again. The wait doubles each time.
    #[option(default = "500ms", when = is_not("repair", "none"), tunes = ResendInterval)]
    pub resend: Nanos,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Clock {
    /// A counter that exceeds every timestamp that the node has seen.
    Lamport,
    /// A counter for each node. Two timestamps also tell whether their events are concurrent.
    Vector,
    /// The highest wall clock reading that the node has seen, and a counter that breaks ties.
    Hybrid,
    /// The node's wall clock. An effect can get a lower timestamp than its cause.
    Physical,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Notify {
    /// One other node, drawn each time.
    Random,
    /// The node with the next number. Node 0 follows the last.
    Next,
    /// All other nodes.
    All,
    /// No node, so events at different nodes are always concurrent.
    None,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Repair {
    /// The event has only its timestamp.
    None,
    /// Node 0 notes when it hears of the event. Differences in latency remain as errors.
    Arrival,
    /// The node measures its offset from node 0 by round trips. The asymmetry of the link remains as an error.
    RoundTrip,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// The clock ticks for each event, but never learns from the timestamps that it receives.
    #[variant(caught_by = CLOCK_CONDITION.name)]
    IgnoresReceived,
    /// A restarted node begins with a new clock instead of the one in its log.
    #[variant(caught_by = CLOCK_CONDITION.name)]
    ClockAmnesia,
    /// A node answers before the timestamp is on its disk, so it may issue the timestamp again after a crash.
    #[variant(caught_by = "durable-promises")]
    AnswerBeforeSync,
    /// A vector clock also advances the sender's entry on receipt, and so includes an event that it has not heard of.
    #[variant(caught_by = EXACT_CAUSALITY.name)]
    #[exempt(search = "needs vector clocks")]
    TicksSender,
    /// A hybrid clock accepts any timestamp, so one wall clock that is far ahead drags all nodes into the future.
    #[variant(caught_by = NEAR_PHYSICAL.name)]
    #[exempt(search = "needs clocks that differ by more than max-offset")]
    HlcUnbounded,
}

fn several_nodes() -> Condition {
    custom("at least 2 nodes", |scope| scope.job.setup.nodes >= 2)
}

fn validate(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    if settings.clock == Clock::Vector && job.setup.nodes > VECTOR_NODES_MAX {
        let message = format!("vector clocks allow at most {VECTOR_NODES_MAX} nodes; use fewer, or write clock = \"hybrid\"");
        return Err(OptionError { field: "clock", message });
    }
    Ok(())
}
