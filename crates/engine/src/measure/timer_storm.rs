//! Detects a *storm of timers*: timers that cause each other so quickly that the run could never reach its end.
//!
//! Counts of events cannot tell that from a large run, a long one or a burst. So whenever a run advances too slowly to end soon, the
//! detector follows the causes of its events. It looks for a *chain*: timers of which each was set by the one before, directly or
//! through messages. It stops as soon as the longest chain falls behind the simulated time, which in most runs is at once.

use crate::base::collections::HashMap;
use crate::base::id::NodeId;
use crate::base::time::{Nanos, Time};
use crate::config::storm_limits::TimerStormLimits;
use std::collections::VecDeque;
use std::ops::Range;

/// A shorter chain is no storm, however many nodes have one.
const CHAIN_LENGTH_MIN: u32 = 64;
/// A chain may pause for this many times [`TimerStormLimits::interval_max`], if it was faster before.
const PAUSE_INTERVALS_MAX: u64 = 100;
/// With fewer timers for each new operation, a chain serves the deadlines of many requests.
const TIMERS_PER_OPERATION_MIN: u64 = 32;
/// The pace of a run is measured this often within [`TimerStormLimits::events`], and over at least so many events for each node.
const LAPS_PER_STORM: u64 = 8;
const LAP_EVENTS_PER_NODE: u64 = 16;
/// Following is slow. After it has found no chain, this many times as many events pass without it.
const BACKOFF_FACTOR: u64 = 32;
/// The detector remembers about this many handlers, within these limits for each node.
const HANDLERS_MAX: usize = 1 << 20;
const HANDLERS_PER_NODE_MIN: usize = 4;
const HANDLERS_PER_NODE_MAX: usize = 4_096;
/// A run of 1 ns only validates a scenario, and its verdict is discarded.
const TRIAL_EVENTS: u64 = 1_000;

/// A timer of the chain that has ended a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TimerStorm {
    pub node: NodeId,
    pub timer: String,
    pub delay: Nanos,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Firing {
    pub(crate) node: NodeId,
    pub(crate) timer: u8,
    pub(crate) delay: Nanos,
}

/// How far a run has come.
#[derive(Clone, Copy, Default)]
pub(crate) struct Progress {
    pub(crate) at: Time,
    /// Pending events count too, because messages that timers send may fill the memory before the first arrives.
    pub(crate) scheduled_count: u64,
    pub(crate) operation_count: u64,
}

/// An entry of the queue that a node has handled.
pub(crate) struct HandledEntry {
    /// The node that scheduled the entry, and its sequence number for it.
    pub(crate) source: (NodeId, u32),
    pub(crate) node: NodeId,
    pub(crate) fired_timer: Option<u8>,
    /// The sequence numbers of the entries that the handler has scheduled.
    pub(crate) sequences: Range<u32>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct TimerChain {
    length: u32,
    last: Firing,
}

/// A handler that a chain has caused.
struct Handler {
    at: Time,
    sequences: Range<u32>,
    chain: TimerChain,
}

/// The chains that have formed since `start`.
struct Chains {
    start: Progress,
    /// In the order of their sequence numbers.
    handlers: HashMap<NodeId, VecDeque<Handler>>,
    length_max: u32,
    /// When a chain must have become longer than `length_max`.
    deadline: Time,
    /// The same as a [`Progress::scheduled_count`], because a loop of messages may stop the time.
    scheduled_count_max: u64,
}

impl Chains {
    fn cause_of(&self, (node, sequence): (NodeId, u32)) -> Option<&Handler> {
        let handlers = self.handlers.get(&node)?;
        let index = handlers.partition_point(|handler| handler.sequences.end <= sequence);
        handlers.get(index).filter(|handler| handler.sequences.contains(&sequence))
    }

    fn remember(&mut self, node: NodeId, handler: Handler, count_max: usize) {
        let handlers = self.handlers.entry(node).or_default();
        if handlers.len() == count_max {
            handlers.pop_front();
        }
        handlers.push_back(handler);
    }
}

pub(crate) struct TimerStormDetector {
    limits: TimerStormLimits,
    end: Time,
    handlers_per_node: usize,
    lap_events: u64,
    lap_start: Progress,
    /// The [`Progress::scheduled_count`] at which the lap ends.
    lap_end: u64,
    chains: Option<Chains>,
}

impl TimerStormDetector {
    /// Without `limits`, it never follows a run.
    pub(crate) fn new(nodes: u32, duration: Nanos, limits: Option<TimerStormLimits>) -> TimerStormDetector {
        let mut limits = limits.unwrap_or(TimerStormLimits { events: u64::MAX, ..TimerStormLimits::COMPILED });
        if duration <= 1 && limits.events != u64::MAX {
            limits.events = TRIAL_EVENTS;
        }
        let lap_events = limits.events / LAPS_PER_STORM + LAP_EVENTS_PER_NODE * u64::from(nodes);
        TimerStormDetector {
            limits,
            end: Time(duration),
            handlers_per_node: (HANDLERS_MAX / nodes.max(1) as usize).clamp(HANDLERS_PER_NODE_MIN, HANDLERS_PER_NODE_MAX),
            lap_events,
            lap_start: Progress::default(),
            lap_end: lap_events,
            chains: None,
        }
    }

    /// Whether [`Self::follow`] must see each entry.
    #[inline]
    pub(crate) fn is_following(&self) -> bool {
        self.chains.is_some()
    }

    /// Whether a chain may yet turn out to be a storm.
    pub(crate) fn has_chain(&self) -> bool {
        self.chains.as_ref().is_some_and(|chains| chains.length_max >= CHAIN_LENGTH_MIN)
    }

    /// Starts to follow the run if the last lap was too slow.
    #[inline]
    pub(crate) fn check_pace(&mut self, now: Progress) {
        if now.scheduled_count >= self.lap_end && !self.is_following() {
            self.end_lap(now);
        }
    }

    #[cold]
    fn end_lap(&mut self, now: Progress) {
        if !self.is_hopeless(self.lap_start, now) {
            return self.start_lap(now, 0);
        }
        let deadline = now.at + self.limits.interval_max;
        let scheduled_count_max = now.scheduled_count + self.limits.events + self.lap_events;
        self.chains = Some(Chains { start: now, handlers: HashMap::default(), length_max: 0, deadline, scheduled_count_max });
    }

    fn start_lap(&mut self, now: Progress, events_min: u64) {
        self.chains = None;
        self.lap_start = now;
        self.lap_end = now.scheduled_count + self.lap_events.max(events_min);
    }

    /// Whether the rest of the run would take too many events at the pace since `start`.
    fn is_hopeless(&self, start: Progress, now: Progress) -> bool {
        let events = u128::from(now.scheduled_count.saturating_sub(start.scheduled_count));
        events * u128::from(self.end.since(now.at))
            >= u128::from(self.limits.remaining_events) * u128::from(now.at.since(start.at))
    }

    /// Returns a timer of the chain if that has become a storm.
    pub(crate) fn follow(&mut self, entry: HandledEntry, now: Progress) -> Option<Firing> {
        let chains = self.chains.as_mut()?;
        let start = chains.start;
        let followed_count = now.scheduled_count.saturating_sub(start.scheduled_count);
        if now.at > chains.deadline || now.scheduled_count > chains.scheduled_count_max {
            let backoff = if self.has_chain() { 0 } else { followed_count * BACKOFF_FACTOR };
            self.start_lap(now, backoff);
            return None;
        }
        let cause = chains.cause_of(entry.source);
        let earlier = cause.map(|cause| cause.chain);
        let chain = match entry.fired_timer {
            Some(timer) => TimerChain {
                length: earlier.map_or(1, |earlier| earlier.length + 1),
                last: Firing { node: entry.node, timer, delay: cause.map_or(0, |cause| now.at.since(cause.at)) },
            },
            None => earlier?,
        };
        if !entry.sequences.is_empty() {
            chains.remember(entry.node, Handler { at: now.at, sequences: entry.sequences, chain }, self.handlers_per_node);
        }
        if chain.length <= chains.length_max {
            return None;
        }
        chains.length_max = chain.length;
        chains.scheduled_count_max = now.scheduled_count + self.limits.events + self.lap_events;
        chains.deadline =
            (chains.deadline + self.limits.interval_max).min(now.at + PAUSE_INTERVALS_MAX * self.limits.interval_max);
        if chain.length < CHAIN_LENGTH_MIN {
            return None;
        }
        if (now.operation_count - start.operation_count) * TIMERS_PER_OPERATION_MIN > u64::from(chain.length) {
            self.start_lap(now, 0);
            return None;
        }
        if followed_count < self.limits.events {
            return None;
        }
        self.start_lap(now, 0);
        // The last timer may be a mere side effect, whereas the one before has caused another.
        earlier.map(|earlier| earlier.last).filter(|_| self.is_hopeless(start, now))
    }
}
