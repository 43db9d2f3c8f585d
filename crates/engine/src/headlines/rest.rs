//! Finds the *rest* of a run, which is the time after its last activity, and what the nodes send in its second half.

use super::traffic::{Amount, Ending};
use crate::id::NodeId;
use crate::time::{Nanos, Time};

/// A shorter part of a run than one in so many shows too little.
const SHARE_DIVISOR: u64 = 10;
/// Periodic rounds that begin twice in the second half of the rest span over a third of that half.
const ROUNDS_SHARE_DIVISOR: u64 = 6;

#[derive(Clone)]
pub(super) struct Rest {
    since: Time,
    planned_end: Time,
    /// These may be of an earlier rest.
    rounds: Option<Box<Rounds>>,
}

/// The first timer's message in the second half begins a round, and so does each repetition. A rate between two of them does not
/// depend on where the ends of the half fall.
#[derive(Clone)]
struct Rounds {
    sender: NodeId,
    kind: usize,
    first: Mark,
    last: Mark,
}

/// All traffic of each kind before a round.
#[derive(Clone)]
struct Mark {
    at: Time,
    totals: Vec<Amount>,
}

impl Rest {
    pub(super) fn new(duration: Nanos) -> Rest {
        Rest { since: Time::ZERO, planned_end: Time(duration), rounds: None }
    }

    #[inline(always)]
    pub(super) fn since(&self) -> Time {
        self.since
    }

    #[inline(always)]
    pub(super) fn note_activity(&mut self, now: Time) {
        self.since = now;
    }

    #[inline(always)]
    pub(super) fn is_in_second_half(&self, at: Time) -> bool {
        at.since(self.since) >= self.planned_end.since(at).max(1)
    }

    #[inline(always)]
    fn current_rounds(&self) -> Option<&Rounds> {
        self.rounds.as_deref().filter(|rounds| rounds.first.at > self.since)
    }

    #[inline(always)]
    pub(super) fn begins_round(&self, now: Time, sender: NodeId, kind: usize) -> bool {
        self.current_rounds().is_none_or(|rounds| (rounds.sender, rounds.kind) == (sender, kind) && rounds.last.at < now)
    }

    pub(super) fn start_round(&mut self, at: Time, sender: NodeId, kind: usize, totals: impl Iterator<Item = Amount>) {
        match self.rounds.as_deref_mut().filter(|rounds| rounds.first.at > self.since) {
            Some(Rounds { last, .. }) => {
                last.at = at;
                last.totals.clear();
                last.totals.extend(totals);
            }
            None => {
                let first = Mark { at, totals: totals.collect() };
                self.rounds = Some(Box::new(Rounds { sender, kind, last: first.clone(), first }));
            }
        }
    }

    /// `None` if the run has no rest that is worth the name.
    pub(super) fn length(&self, ending: Ending) -> Option<Nanos> {
        let length = ending.at.since(self.since);
        let is_long = ending.at >= self.planned_end && length >= ending.at.0.div_ceil(SHARE_DIVISOR).max(1);
        (ending.running_count > 0 && (is_long || ending.is_quiet)).then_some(length)
    }

    /// The traffic of each kind from the first round to the last, and that time. `None` if the rounds are not periodic.
    pub(super) fn whole_rounds(&self, rest: Nanos) -> Option<(Vec<Amount>, Nanos)> {
        let Rounds { first, last, .. } = self.current_rounds()?;
        let length = Some(last.at.since(first.at)).filter(|length| *length >= rest.div_ceil(ROUNDS_SHARE_DIVISOR))?;
        Some((last.totals.iter().zip(&first.totals).map(|(last, first)| *last - *first).collect(), length))
    }
}
