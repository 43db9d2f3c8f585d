//! Finds the *rest* of a run, which is the time after its last activity, and what the nodes send in its second half.

use super::traffic::{Amount, Ending};
use crate::base::id::NodeId;
use crate::base::time::{Nanos, Time};

/// A shorter part of a run than one in so many shows too little.
const SHARE_DIVISOR: u64 = 10;
/// Periodic rounds that begin twice in the second half of the rest span over a third of that half.
const ROUNDS_SHARE_DIVISOR: u64 = 6;
const TIMERS_MAX: usize = u64::BITS as usize;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Rest {
    since: Time,
    planned_end: Time,
    timers: [TimerUse; TIMERS_MAX],
    /// The node whose timer fired last, and that timer.
    last_firing: (NodeId, usize),
    /// These may be of an earlier rest.
    rounds: Option<Box<Rounds>>,
}

/// The last use of one timer, by any node.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
struct TimerUse {
    set_at: Time,
    deadline: Time,
    fired_at: Option<Time>,
    /// Whether it has ever sent more than heartbeats and retries while nothing was outstanding.
    has_sent: bool,
}

#[derive(Clone, Copy)]
pub(super) struct SlowTimers {
    pub(super) exist: bool,
    /// Whether one has sent messages without work, and sets itself again.
    pub(super) have_sent: bool,
}

/// The first timer's message in the second half begins a round, and so does each repetition. A rate between two of them does not
/// depend on where the ends of the half fall.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Rounds {
    sender: NodeId,
    kind: usize,
    first: Mark,
    last: Mark,
}

/// All traffic of each kind before a round.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Mark {
    at: Time,
    totals: Vec<Amount>,
}

impl Rest {
    pub(super) fn new(duration: Nanos) -> Rest {
        Rest {
            since: Time::ZERO,
            planned_end: Time(duration),
            timers: [TimerUse::default(); TIMERS_MAX],
            last_firing: (NodeId(0), 0),
            rounds: None,
        }
    }

    /// Moves the end, and with it the second half. The rounds that have already happened do not count for the new half.
    pub(crate) fn extend(&mut self, end: Time) {
        self.planned_end = end;
        self.rounds = None;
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
    pub(crate) fn note_timer(&mut self, now: Time, timer: usize, deadline: Time) {
        let timer = &mut self.timers[timer % TIMERS_MAX];
        timer.set_at = now;
        timer.deadline = deadline;
    }

    #[inline(always)]
    pub(crate) fn note_firing(&mut self, now: Time, node: NodeId, timer: u8) {
        let timer = usize::from(timer) % TIMERS_MAX;
        self.timers[timer].fired_at = Some(now);
        self.last_firing = (node, timer);
    }

    /// Call this for the first message of a chain, if nothing is outstanding.
    pub(super) fn note_idle_chain(&mut self, now: Time, sender: NodeId) {
        let (node, timer) = self.last_firing;
        let timer = &mut self.timers[timer % TIMERS_MAX];
        timer.has_sent |= node == sender && timer.fired_at == Some(now);
    }

    /// The armed timers that may not fire twice in the second half of the rest, or without a rest, ten times in the run.
    pub(super) fn slow_timers(&self, ending: Ending) -> SlowTimers {
        let delay_max = self.length(ending).map_or(ending.at.0 / SHARE_DIVISOR, |rest| rest / 4);
        let armed = (0..TIMERS_MAX).filter(|index| ending.armed_timers >> index & 1 == 1).map(|index| self.timers[index]);
        let mut slow = armed.filter(|timer| timer.deadline.since(timer.set_at) > delay_max).peekable();
        let exist = slow.peek().is_some();
        SlowTimers { exist, have_sent: slow.any(|timer| timer.has_sent && timer.fired_at == Some(timer.set_at)) }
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
