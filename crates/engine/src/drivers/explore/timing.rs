//! Gives the steps of a path times, by solving a system of difference constraints.

use crate::base::time::Nanos;

/// The earliest times that satisfy all constraints so far. Step 0 is at time 0.
pub(super) struct Timing {
    pub(super) times: Vec<i128>,
    /// `(a, b, d)` requires `times[b] >= times[a] + d`.
    constraints: Vec<(usize, usize, i128)>,
}

impl Timing {
    pub(super) fn new(step_count: usize) -> Timing {
        Timing { times: vec![0; step_count], constraints: Vec::new() }
    }

    /// Requires at least `duration` between two steps. Returns `false`, and changes nothing, if that is impossible.
    pub(super) fn at_least(&mut self, earlier: usize, later: usize, duration: Nanos) -> bool {
        self.require(earlier, later, duration.into())
    }

    /// Like [`Timing::at_least`], for an upper bound.
    pub(super) fn at_most(&mut self, earlier: usize, later: usize, duration: Nanos) -> bool {
        self.require(later, earlier, -i128::from(duration))
    }

    fn require(&mut self, a: usize, b: usize, difference: i128) -> bool {
        let mut times = self.times.clone();
        self.constraints.push((a, b, difference));
        // The other constraints have a solution, so a contradiction is a cycle through the new one, and moves `a`.
        while times[0] == 0 && times[a] == self.times[a] {
            let mut has_moved = false;
            for &(from, to, difference) in &self.constraints {
                has_moved |= times[to] < times[from] + difference;
                times[to] = times[to].max(times[from] + difference);
            }
            if !has_moved {
                self.times = times;
                return true;
            }
        }
        self.constraints.pop();
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_upper_bound_postpones_the_earlier_step_unless_that_is_the_start() {
        let mut timing = Timing::new(3);
        assert!(timing.at_least(0, 1, 1) && timing.at_least(1, 2, 1) && timing.at_least(0, 2, 100));
        assert!(timing.at_most(1, 2, 30));
        assert!(!timing.at_most(0, 1, 69) && !timing.at_most(1, 2, 0));
        assert_eq!(timing.times, [0, 70, 100]);
    }
}
