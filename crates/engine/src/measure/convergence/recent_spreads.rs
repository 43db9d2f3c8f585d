//! Keeps how the latest updates of a run have spread over time, for figures.

use super::holdings::{Change, HolderCounts};
use crate::base::time::Time;
use std::collections::VecDeque;

/// A figure shows the last update that has stayed, which is among the last few.
const UPDATES_KEPT: usize = 32;
/// A curve has about this many steps from no replica to all.
const STEPS: u32 = 100;

/// How many of the live replicas have held an update since some instant.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SpreadStep {
    pub at: Time,
    pub holder_count: u32,
    pub live_count: u32,
}

impl SpreadStep {
    fn distance_to(self, other: SpreadStep) -> u32 {
        self.holder_count.abs_diff(other.holder_count) + self.live_count.abs_diff(other.live_count)
    }
}

#[derive(Clone, Default, Debug)]
pub(super) struct RecentSpreads {
    pub(super) now: Time,
    /// The curves of the last updates, oldest first. Each step is exact, and the changes in between are below `step_size_min`.
    curves: VecDeque<Vec<SpreadStep>>,
    /// The index of the update of the first curve.
    first_update: u32,
    step_size_min: u32,
}

impl RecentSpreads {
    pub(super) fn new(node_count: u32) -> RecentSpreads {
        RecentSpreads { step_size_min: node_count / STEPS, ..RecentSpreads::default() }
    }

    pub(super) fn add_update(&mut self) {
        let mut curve = Vec::new();
        if self.curves.len() == UPDATES_KEPT {
            curve = self.curves.pop_front().expect("the queue is full");
            curve.clear();
            self.first_update += 1;
        }
        self.curves.push_back(curve);
    }

    pub(super) fn follows(&self, update: u32) -> bool {
        update >= self.first_update
    }

    /// `counts` already include the change.
    #[inline(always)]
    pub(super) fn note(&mut self, change: Change, counts: &HolderCounts) {
        match change {
            Change::Gained(update) | Change::Lost(update) if !self.follows(update) => {}
            Change::Gained(update) | Change::Lost(update) => self.add_step(update, counts),
            Change::Joined | Change::Left => self.add_step_to_each(counts),
        }
    }

    #[cold]
    fn add_step_to_each(&mut self, counts: &HolderCounts) {
        for update in (self.first_update..).take(self.curves.len()) {
            self.add_step(update, counts);
        }
    }

    #[inline]
    fn add_step(&mut self, update: u32, counts: &HolderCounts) {
        let step = SpreadStep { at: self.now, holder_count: counts.by_update[update as usize], live_count: counts.live_count };
        let curve = &mut self.curves[(update - self.first_update) as usize];
        match &mut curve[..] {
            [.., last] if last.at == step.at => *last = step,
            [.., before, last] if last.distance_to(*before) < self.step_size_min => *last = step,
            _ => curve.push(step),
        }
    }

    pub(super) fn take_curves(&mut self) -> Vec<Vec<SpreadStep>> {
        std::mem::take(&mut self.curves).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_curve_keeps_each_percent_at_its_time() {
        let (mut spreads, mut counts) = (RecentSpreads::new(10_000), HolderCounts::new(10_000, true));
        for _ in 0..40 {
            spreads.add_update();
            counts.by_update.push(0);
        }
        for holder in 1..=9_950 {
            spreads.now = Time(holder * holder);
            for change in [Change::Gained(0), Change::Gained(39)] {
                counts.count(change);
                spreads.note(change, &counts);
            }
        }
        let curves = spreads.take_curves();
        let curve = &curves[UPDATES_KEPT - 1];
        assert_eq!((curve.len(), curve[0].holder_count, curve[100].holder_count), (101, 1, 9_950));
        assert!(curve.iter().all(|step| step.at == Time(u64::from(step.holder_count).pow(2))));
        assert!(curve.windows(2).all(|pair| pair[1].distance_to(pair[0]) <= 100));
    }
}
