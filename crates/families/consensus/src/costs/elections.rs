//! How long a server may put off an election: `election-max`, doubled for each of its attempts that was spoiled since it last had a
//! leader, at most three times. Only a leader, a candidate that it supports, and its own attempt restart the timer.

use super::Judge;
use crate::election_timer::ElectionTimeouts;
use quorate::costs::{Cost, CostEvent, Step};
use quorate_engine::collections::ChunkSet;
use quorate_engine::{Actor, Nanos, NodeId, Time};

const DOUBLINGS_MAX: usize = 3;

/// Why the running handler may restart the election timer.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Reason {
    #[default]
    Other,
    Candidate(NodeId),
    None,
}

/// One server since its last start.
#[derive(Default)]
pub(crate) struct ElectionWaits {
    reason: Reason,
    /// The rounds in which a rival or a late answer may have spoiled the server's attempt.
    spoiled: ChunkSet<u64>,
    /// When it first had a leader after the last of those.
    led_since: Option<Time>,
    /// The candidates that have restarted the timer since then.
    postponed_by: ChunkSet<NodeId>,
}

impl ElectionWaits {
    /// Takes every event, before any other call.
    pub(crate) fn observe<A: Actor>(&mut self, event: CostEvent<'_, A>) {
        if super::starts_handler(event) {
            self.reason = Reason::None;
        }
    }

    /// The server starts an attempt, or stops leading.
    pub(crate) fn allow_restart(&mut self) {
        self.reason = Reason::Other;
    }

    pub(crate) fn support(&mut self, candidate: NodeId) {
        self.reason = Reason::Candidate(candidate);
    }

    pub(crate) fn note_spoiled(&mut self, round: u64) {
        self.spoiled.insert(round);
        self.led_since = None;
        self.postponed_by.clear();
    }

    /// The server leads, or hears from a leader.
    pub(crate) fn note_leader<A: Actor>(&mut self, step: &Step<'_, A>, timeouts: ElectionTimeouts) {
        self.allow_restart();
        self.postponed_by.clear();
        self.led_since.get_or_insert(step.at);
        if timeouts.keeping_time == 0 {
            self.spoiled.clear();
        }
    }

    /// Call this before judging an election timer. The first check of a leader still has the timeouts of its campaign.
    pub(crate) fn expire_backoff<A: Actor>(&mut self, step: &Step<'_, A>, timeouts: ElectionTimeouts, judge: &Judge<'_>) {
        // With drift, the server's own clock decides when `keep-backoff` ends.
        let has_expired = |since: Time| step.at.since(since) >= timeouts.keeping_time && judge.has_exact_clocks();
        if self.led_since.is_some_and(has_expired) {
            self.spoiled.clear();
        }
    }

    /// Judges a timer that backs off with the election timer.
    pub(crate) fn judge_length(&self, delay: Nanos, timeouts: ElectionTimeouts, judge: &mut Judge<'_>) {
        let doublings = if timeouts.has_backoff { self.spoiled.len().min(DOUBLINGS_MAX) } else { 0 };
        let source = format_args!("election-max, and {doublings} spoiled attempts since it last had a leader");
        judge.no_longer(delay, timeouts.max << doublings, source);
    }

    /// Judges a start of the election timer. If that `is_limited`, each candidate may cause only one.
    pub(crate) fn judge_restart(&mut self, is_limited: bool, judge: &mut Judge<'_>) {
        match self.reason {
            Reason::Other => {}
            Reason::None => judge.require(Cost::Waits, false, "neither a leader nor a candidate that it supports has written"),
            Reason::Candidate(candidate) if is_limited => {
                let is_first = self.postponed_by.insert(candidate);
                judge.require(Cost::Waits, is_first, format_args!("{candidate} has put off its election before"));
            }
            Reason::Candidate(_) => {}
        }
    }
}
