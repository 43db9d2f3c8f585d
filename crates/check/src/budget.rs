//! Limits a checker's steps, memory and (optionally) wall-clock time. Step counts are the same on every machine. A checker that
//! exceeds a limit returns *unknown*; it never guesses.

use std::fmt;

/// The limits of a checker, and the steps that it has used.
pub struct Budget<'a> {
    steps_max: u64,
    steps: u64,
    bytes_max: u64,
    /// Memory in use outside of the checker, such as the history. It counts against `bytes_max`.
    other_bytes: u64,
    /// Returns true once the deadline has passed.
    is_past_deadline: &'a dyn Fn() -> bool,
    /// The step count at which `spend` next checks the deadline.
    next_clock_check: u64,
}

const STEPS_PER_CLOCK_CHECK: u64 = 1 << 14;

/// The number of steps that checkers charge for sorting `count` items.
pub(crate) fn sorting_steps(count: usize) -> u64 {
    let count = count as u64;
    count * u64::from(64 - count.leading_zeros())
}

impl<'a> Budget<'a> {
    /// Limits steps and memory. Each checker defines what counts as a step; most steps take well under a microsecond.
    pub fn new(steps_max: u64, bytes_max: u64) -> Budget<'a> {
        Budget {
            steps_max,
            steps: 0,
            bytes_max,
            other_bytes: 0,
            is_past_deadline: &|| false,
            next_clock_check: STEPS_PER_CLOCK_CHECK,
        }
    }

    /// Adds a deadline: the budget is exhausted once `is_past_deadline` returns true. A slow machine may then turn a verdict into
    /// *unknown*, but never into a wrong verdict.
    pub fn with_deadline(self, is_past_deadline: &'a dyn Fn() -> bool) -> Budget<'a> {
        Budget { is_past_deadline, ..self }
    }

    /// Counts memory that is in use outside of the checker against the limit.
    pub fn with_other_bytes(self, bytes: u64) -> Budget<'a> {
        Budget { other_bytes: bytes, ..self }
    }

    /// Creates a budget of at most `steps` of the remaining steps, for an attempt that may fail. Steps spent there are not
    /// charged to `self`; the caller must do that.
    pub(crate) fn sub_budget(&self, steps: u64) -> Budget<'a> {
        let steps_max = steps.min(self.steps_left());
        Budget { steps_max, steps: 0, next_clock_check: self.next_clock_check.saturating_sub(self.steps), ..*self }
    }

    /// Charges `steps` to the budget. Fails if the step limit is exceeded or the deadline has passed.
    pub fn spend(&mut self, steps: u64) -> Result<(), Exhausted> {
        self.steps = self.steps.saturating_add(steps);
        if self.steps > self.steps_max {
            return Err(Exhausted::Steps(self.steps_max));
        }
        if self.steps >= self.next_clock_check {
            if (self.is_past_deadline)() {
                return Err(Exhausted::Time { steps: self.steps });
            }
            self.next_clock_check = self.steps.saturating_add(STEPS_PER_CLOCK_CHECK);
        }
        Ok(())
    }

    /// Checks the deadline. Call this before slow work that is not charged in steps.
    pub fn check_time(&self) -> Result<(), Exhausted> {
        if (self.is_past_deadline)() { Err(Exhausted::Time { steps: self.steps }) } else { Ok(()) }
    }

    pub fn check_memory(&self, bytes: u64) -> Result<(), Exhausted> {
        if bytes.saturating_add(self.other_bytes) > self.bytes_max { Err(Exhausted::Memory(self.bytes_max)) } else { Ok(()) }
    }

    pub fn steps(&self) -> u64 {
        self.steps
    }

    pub fn steps_left(&self) -> u64 {
        self.steps_max.saturating_sub(self.steps)
    }
}

/// The limit that a checker exceeded. `Steps` and `Memory` (in bytes) hold the limit; `Time` holds the steps used by the
/// deadline.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Exhausted {
    Steps(u64),
    Memory(u64),
    Time { steps: u64 },
}

impl fmt::Display for Exhausted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Exhausted::Steps(steps) => write!(f, "the step limit of {steps} was exceeded"),
            Exhausted::Memory(bytes) => write!(f, "the memory limit of {bytes} bytes was exceeded"),
            Exhausted::Time { steps } => write!(f, "the time limit was exceeded after {steps} steps"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;

    #[test]
    fn exceeding_any_limit_exhausts_the_budget() {
        let mut budget = Budget::new(10, 100);
        assert_eq!(budget.spend(10), Ok(()));
        assert_eq!(budget.steps_left(), 0);
        assert_eq!(budget.spend(1), Err(Exhausted::Steps(10)));
        assert_eq!(budget.check_memory(100), Ok(()));
        assert_eq!(budget.check_memory(101), Err(Exhausted::Memory(100)));
        let clock_checks = Cell::new(0);
        let is_past_deadline = || {
            clock_checks.set(clock_checks.get() + 1);
            clock_checks.get() == 2
        };
        let mut budget = Budget::new(u64::MAX, 0).with_deadline(&is_past_deadline);
        let first_error = (0..).find_map(|step| budget.spend(1).err().map(|exhausted| (step, exhausted)));
        assert_eq!(first_error, Some((2 * STEPS_PER_CLOCK_CHECK - 1, Exhausted::Time { steps: 2 * STEPS_PER_CLOCK_CHECK })));
    }
}
