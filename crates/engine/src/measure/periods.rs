//! Finds the timers that fire periodically around the faults of a run. A fault at a fixed time meets them in a fixed phase.

use crate::base::collections::{ChunkMap, CompactSort};
use crate::base::id::NodeId;
use crate::base::time::{Nanos, Time};

/// Each timer is followed at the first so many nodes at which it fires, which bounds the memory.
const NODES_MAX: usize = 64;
/// A timer with more different intervals around the faults is random.
const CADENCES_MAX: usize = 16;
/// Intervals that differ by at most one part in so many have the same period.
const SIMILAR_DIVISOR: u64 = 10;
/// The same for intervals that only the drift of a clock tells apart.
const EQUAL_DIVISOR: u64 = 1_000;
/// A random timeout, such as that of an election, has a few similar intervals by chance.
const JITTERED_REPEATS_MIN: u64 = 5;

/// A timer that was firing periodically when a fault was due.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PeriodicTimer {
    pub period: Nanos,
    /// The time from a firing to that fault, below `period`. It is that of the lowest node with this timer.
    pub phase: Nanos,
    /// Whether this is the period of the firings that send messages. A protocol may count ticks, and send at every tenth.
    pub sends: bool,
}

/// The most that a timer's handler has done.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Firing {
    /// It has at most set or cancelled timers.
    Idle,
    Local,
    Sending,
}

#[derive(Clone, Debug)]
pub(crate) struct PeriodFinder {
    /// In ascending order.
    fault_times: Vec<Time>,
    /// By the timer's index, and by whether the series has only the firings that send.
    series: ChunkMap<(u8, bool), Series>,
}

#[derive(Clone, Default, Debug)]
struct Series {
    /// The last firing at each node, and the interval before it.
    last: ChunkMap<NodeId, (Time, Option<Nanos>)>,
    cadences: Vec<Cadence>,
    has_acted: bool,
}

/// Similar intervals of one series, from the first that was near a fault.
#[derive(Clone, Default, Debug)]
struct Cadence {
    count: u64,
    total: Nanos,
    /// Of the intervals without a fault: those that were the first at their node, those that followed a similar one, and the others.
    first_count: u64,
    repeat_count: u64,
    break_count: u64,
    /// The first interval that was equal to the one before it.
    exact: Option<Nanos>,
    /// The first fault that was near, the lowest node, and the phase there.
    meeting: Option<(Time, NodeId, Nanos)>,
}

impl PeriodFinder {
    /// The times may be in any order: a run lists its random faults after the written ones.
    pub(crate) fn new(mut fault_times: Vec<Time>) -> PeriodFinder {
        fault_times.compact_sort();
        PeriodFinder { fault_times, series: ChunkMap::new() }
    }

    pub(crate) fn add_firing(&mut self, now: Time, node: NodeId, timer: u8, firing: Firing) {
        for only_sending in [false, true] {
            if !only_sending || firing == Firing::Sending {
                let series = self.series.entry((timer, only_sending)).or_default();
                series.has_acted |= firing != Firing::Idle;
                series.add_firing(now, node, &self.fault_times);
            }
        }
    }

    /// Leaves out a timer that never did anything, such as a watchdog.
    pub(crate) fn finish(&self) -> Vec<PeriodicTimer> {
        let mut timers = Vec::new();
        for (&(_, sends), series) in self.series.iter().filter(|(_, series)| series.has_acted) {
            for cadence in series.cadences.iter().filter(|cadence| cadence.is_periodic()) {
                let period = cadence.exact.unwrap_or(cadence.mean());
                timers.extend(cadence.meeting.map(|(_, _, phase)| PeriodicTimer { period, phase: phase % period, sends }));
            }
        }
        timers
    }
}

impl Series {
    fn add_firing(&mut self, now: Time, node: NodeId, fault_times: &[Time]) {
        let Some((last, previous)) = self.last.get(&node).copied() else {
            if self.last.len() < NODES_MAX {
                self.last.insert(node, (now, None));
            }
            return;
        };
        let interval = now.since(last);
        if interval == 0 {
            return;
        }
        self.last.insert(node, (now, Some(interval)));
        let meeting = meeting_with_fault(last, interval, fault_times).map(|(fault, phase)| (fault, node, phase));
        let known = self.cadences.iter().position(|cadence| is_within(cadence.mean(), interval, SIMILAR_DIVISOR));
        let index = match known {
            Some(index) => index,
            None if meeting.is_some() && self.cadences.len() < CADENCES_MAX => {
                self.cadences.push(Cadence::default());
                self.cadences.len() - 1
            }
            None => return,
        };
        let cadence = &mut self.cadences[index];
        cadence.add_interval(interval, meeting);
        // A timeout that fires at the start and again after each fault is not periodic.
        if first_fault_from(last + 1, fault_times).is_none_or(|fault| fault > now) {
            cadence.compare(interval, previous);
        }
    }
}

/// The first fault in the interval that begins at `start`, or in the next one, which a crash may cut off. Returns it with its phase.
fn meeting_with_fault(start: Time, interval: Nanos, fault_times: &[Time]) -> Option<(Time, Nanos)> {
    // A timer that first fires after one period has been running since the start.
    let is_first = start.0 <= interval.saturating_add(interval / SIMILAR_DIVISOR);
    let from = if is_first { Time::ZERO } else { start };
    let fault = first_fault_from(from, fault_times)?;
    let phase = (i128::from(fault.0) - i128::from(start.0)).rem_euclid(interval.into()) as Nanos;
    (fault.0.saturating_sub(start.0) / 2 <= interval).then_some((fault, phase))
}

fn first_fault_from(from: Time, fault_times: &[Time]) -> Option<Time> {
    fault_times.get(fault_times.partition_point(|at| *at < from)).copied()
}

fn is_within(reference: Nanos, interval: Nanos, divisor: u64) -> bool {
    reference.abs_diff(interval) <= reference / divisor
}

impl Cadence {
    fn add_interval(&mut self, interval: Nanos, meeting: Option<(Time, NodeId, Nanos)>) {
        self.count += 1;
        self.total = self.total.saturating_add(interval);
        self.meeting = self.meeting.into_iter().chain(meeting).min();
    }

    fn compare(&mut self, interval: Nanos, previous: Option<Nanos>) {
        match previous {
            Some(previous) if is_within(previous, interval, EQUAL_DIVISOR) => {
                self.repeat_count += 1;
                self.exact.get_or_insert(interval);
            }
            Some(previous) if is_within(previous, interval, SIMILAR_DIVISOR) => self.repeat_count += 1,
            Some(_) => self.break_count += 1,
            None => self.first_count += 1,
        }
    }

    fn mean(&self) -> Nanos {
        self.total / self.count
    }

    fn is_periodic(&self) -> bool {
        match self.exact {
            Some(_) => self.repeat_count > self.break_count,
            None if self.repeat_count + self.break_count == 0 => self.first_count > 1,
            None => self.repeat_count >= JITTERED_REPEATS_MIN.max(2 * self.break_count),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The timers of two nodes fire at these times, and the first fault is due at 1,030.
    fn found(firings: impl IntoIterator<Item = (Nanos, Firing)>) -> Vec<(Nanos, Nanos, bool)> {
        let mut finder = PeriodFinder::new(vec![Time(9_000), Time(1_030)]);
        for (at, firing) in firings {
            (0..2).for_each(|node| finder.add_firing(Time(at), NodeId(node), 0, firing));
        }
        finder.finish().iter().map(|timer| (timer.period, timer.phase, timer.sends)).collect()
    }

    #[test]
    fn only_timers_that_repeat_around_a_fault_and_act_have_a_period() {
        let ticks = |ticks: std::ops::Range<u64>, firing: fn(u64) -> Firing| found(ticks.map(|tick| (tick * 100, firing(tick))));
        assert_eq!(ticks(1..11, |_| Firing::Local), [(100, 30, false)]);
        let every_fourth = |tick| if tick % 4 == 0 { Firing::Sending } else { Firing::Idle };
        assert_eq!(ticks(1..20, every_fourth), [(100, 30, false), (400, 230, true)]);
        assert_eq!(ticks(1..20, |_| Firing::Idle), []);
        assert_eq!(ticks(1..8, |_| Firing::Local), []);
        assert_eq!(ticks(12..20, |_| Firing::Local), []);
        assert_eq!(found([10, 1_200].map(|at| (at, Firing::Sending))), []);
        assert_eq!(found([600, 800, 1_010, 1_215].map(|at| (at, Firing::Sending))), []);
        assert_eq!(found([700, 760, 900, 1_000, 1_170, 1_200].map(|at| (at, Firing::Sending))), []);
    }
}
