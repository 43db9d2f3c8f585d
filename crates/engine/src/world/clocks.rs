//! Sets up the replicas' clocks, applies jumps and changes of drift, and checks the configured error bounds. A clock's error is
//! its distance from *true time*, the simulator's own time.

use super::World;
use crate::base::chain::Chain;
use crate::base::collections::CompactSort;
use crate::base::id::NodeId;
use crate::base::latency::RandomDuration;
use crate::base::queue::Key;
use crate::base::random::StreamKey;
use crate::base::spread::Spread;
use crate::base::time::{Nanos, Time};
use crate::base::timers::Slots;
use crate::config::clock_draws::{DRIFT_LANE, JUMPS_LANE, OFFSET_LANE, PHASE_LANE};
use crate::config::fault::{Fault, ScheduledFault};
use crate::config::setup::Setup;
use crate::devices::clock::Clock;
use crate::measure::ledger::Observer;
use crate::measure::outcome::{ClockBound, RunError};
use crate::protocol::actor::Actor;
use crate::world::schedule::{Event, Schedule};

/// The initial clock of each replica. Empty if all clocks show true time throughout the run.
pub(super) fn build_clocks(run: &Setup, key: StreamKey) -> Vec<Clock> {
    let is_clock_fault = |fault: &ScheduledFault| matches!(fault.fault, Fault::ClockJump(..) | Fault::Drift(..));
    // Only timers on a clock can be late, so that the others need no look-up.
    if run.clocks.is_empty() && !run.faults.iter().any(is_clock_fault) && run.settings.late_timers.is_empty() {
        return Vec::new();
    }
    let mut clocks = vec![Clock::TRUE; run.nodes as usize];
    for group in &run.clocks {
        for node in group.nodes.iter() {
            let clock = Clock::new(group.offset_ns.draw(key, node.0, OFFSET_LANE), group.drift_ppb.draw(key, node.0, DRIFT_LANE));
            clocks[node.index()] = match &group.wander {
                Some(wander) => clock.with_wander(wander, key.draw(node.0, PHASE_LANE)),
                None => clock,
            };
        }
    }
    clocks
}

/// Tracks the error of each wall clock against its configured bound.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClockBounds {
    /// One entry per replica. Empty if no bound is configured.
    by_node: Vec<Option<BoundCheck>>,
}

#[derive(Clone, Copy, Debug)]
struct BoundCheck {
    bound_ns: u64,
    /// The largest error observed so far.
    max_error_ns: u64,
    exceeded_at: Option<Time>,
    last_checked: Time,
}

impl ClockBounds {
    pub(super) fn new(run: &Setup) -> ClockBounds {
        let mut by_node = Vec::new();
        for group in &run.clocks {
            let Some(bound_ns) = group.bound_ns else { continue };
            by_node.resize(run.nodes as usize, None);
            let bound = BoundCheck { bound_ns, max_error_ns: 0, exceeded_at: None, last_checked: Time::ZERO };
            group.nodes.iter().for_each(|node| by_node[node.index()] = Some(bound));
        }
        ClockBounds { by_node }
    }

    /// The error bound in ns that the node's handlers can read.
    #[inline]
    pub(super) fn bound_of(&self, node: NodeId) -> Option<u64> {
        self.by_node.get(node.index()).and_then(|bound| bound.map(|bound| bound.bound_ns))
    }

    /// Checks a clock's error since the last check against its bound. Call this before each change of the clock and after each
    /// jump. Between changes the error is linear in time, so checking both ends of the interval suffices. With wander the error
    /// is not linear, and the maximum is approximate.
    fn check(&mut self, now: Time, node: NodeId, clock: &Clock) {
        let Some(Some(bound)) = self.by_node.get_mut(node.index()) else { return };
        let error_at = |at: Time| i128::from(clock.wall(at)).abs_diff(i128::from(at.0));
        let interval_start = bound.last_checked;
        let error_max = error_at(now).max(error_at(interval_start));
        bound.max_error_ns = bound.max_error_ns.max(u64::try_from(error_max).unwrap_or(u64::MAX));
        let exceeds = |at: Time| error_at(at) > u128::from(bound.bound_ns);
        if bound.exceeded_at.is_none() && (exceeds(interval_start) || exceeds(now)) {
            // Binary search for the time at which the error first exceeded the bound.
            let (mut low, mut high) = (interval_start.0, if exceeds(interval_start) { interval_start.0 } else { now.0 });
            while low < high {
                let middle = low + (high - low) / 2;
                (low, high) = if exceeds(Time(middle)) { (low, middle) } else { (middle + 1, high) };
            }
            bound.exceeded_at = Some(Time(low));
        }
        bound.last_checked = now;
    }

    /// The results for all clocks with a bound.
    pub(crate) fn outcomes(&self) -> Vec<ClockBound> {
        let outcome = |(node, bound): (usize, &Option<BoundCheck>)| {
            let BoundCheck { bound_ns, max_error_ns, exceeded_at, .. } = (*bound)?;
            Some(ClockBound { node: NodeId(node as u32), bound_ns, most_ns: max_error_ns, broken: exceeded_at })
        };
        self.by_node.iter().enumerate().filter_map(outcome).collect()
    }
}

/// Generates the random jumps of one wall clock.
#[derive(Clone, Debug)]
pub(crate) struct JumpGenerator {
    interval: RandomDuration,
    by_ns: Spread,
    /// The number of jumps so far. Indexes the random draws.
    jump_count: u32,
}

impl JumpGenerator {
    /// One entry per clock with jumps, ordered by node.
    pub(super) fn build_all(run: &Setup) -> Vec<(NodeId, JumpGenerator)> {
        let mut generators = Vec::new();
        for group in &run.clocks {
            let Some(jumps) = &group.jumps else { continue };
            let generator = JumpGenerator { interval: jumps.every.clone(), by_ns: jumps.by_ns, jump_count: 0 };
            generators.extend(group.nodes.iter().map(|node| (node, generator.clone())));
        }
        generators.compact_sort_by_key(|(node, _)| *node);
        generators
    }
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    pub(super) fn schedule_first_jumps(&mut self) {
        for generator_index in 0..self.jump_generators.len() {
            self.schedule_jump(generator_index);
        }
    }

    fn schedule_jump(&mut self, generator_index: usize) {
        let (id, ref generator) = self.jump_generators[generator_index];
        let draw = self.stream_keys.jumps.draw(id.0, JUMPS_LANE.wrapping_add(2 * generator.jump_count));
        let wait: Nanos = generator.interval.sample(draw).max(1);
        let node = &mut self.nodes[id.index()];
        let Some(sequence) = node.take_sequence() else { return self.fail(RunError::SequenceOverflow(id)) };
        // A replay takes the times of the jumps from the recorded run.
        if S::TIMED {
            let key = Key::new((self.now + wait).0, node.rank, sequence);
            self.schedule.push_event(key, id, Chain::EMPTY, Event::ClockJump);
        }
    }

    /// Applies a random jump to a wall clock, even if its node is down, and schedules the next jump.
    #[cold]
    pub(super) fn apply_random_jump(&mut self, id: NodeId) {
        let generator_index = self.jump_generators.binary_search_by_key(&id, |(node, _)| *node);
        let generator_index = generator_index.expect("only a clock with random jumps gets a jump event");
        let generator = &mut self.jump_generators[generator_index].1;
        let lane = JUMPS_LANE.wrapping_add(2 * generator.jump_count + 1);
        generator.jump_count = generator.jump_count.wrapping_add(1);
        let by_ns = generator.by_ns.draw(self.stream_keys.jumps, id.0, lane);
        self.jump_clock(id, by_ns);
        self.schedule_jump(generator_index);
    }

    /// Moves a wall clock, and checks its error bound before and after the jump.
    pub(super) fn jump_clock(&mut self, id: NodeId, by_ns: i64) {
        self.check_clock_bound(id);
        self.clocks[id.index()].jump(by_ns);
        self.check_clock_bound(id);
    }

    fn check_clock_bound(&mut self, id: NodeId) {
        self.clock_bounds.check(self.now, id, self.clocks.get(id.index()).unwrap_or(&Clock::TRUE));
    }

    pub(crate) fn check_all_clock_bounds(&mut self) {
        (0..self.run.nodes).for_each(|node| self.check_clock_bound(NodeId(node)));
    }

    /// Changes a clock's drift. Armed timers keep their remaining time on the node's own clock.
    pub(super) fn set_drift(&mut self, id: NodeId, ppb: i64) {
        self.check_clock_bound(id);
        let old_clock = self.clocks[id.index()];
        self.clocks[id.index()].set_drift(self.now, ppb);
        let new_clock: Clock = self.clocks[id.index()];
        let node = &mut self.nodes[id.index()];
        for (timer, slot) in node.timers.slots_mut().iter_mut().enumerate() {
            if !slot.is_armed() {
                continue;
            }
            let remaining = old_clock.elapsed(Time(slot.deadline)).saturating_sub(old_clock.elapsed(self.now));
            let deadline = new_clock.deadline_after(self.now, remaining).0.min(u64::MAX - 1);
            if slot.arm(deadline, slot.sequence) && S::TIMED {
                let key = Key::new(deadline, node.rank, slot.sequence);
                self.schedule.push_event(key, id, Chain::EMPTY, Event::Timer(timer as u8));
            }
        }
    }
}
