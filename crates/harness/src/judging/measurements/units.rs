//! A ratio divides by units of work, and says how many of them were not completed.

use super::measured::{Measured, noting};
use super::{MetricValue, count_sent, ratio};
use quorate_engine::MessagePurpose;
use quorate_engine::notes::{Note, NoteKind};
use quorate_engine::outcome::Outcome;

/// The units of work of a run, such as its transactions. Work that was refused had no effect, and is no unit.
///
/// ```
/// # use quorate_harness::measurements::Units;
/// assert_eq!(Units::completed(4).per_unit(32).value(), Some(8.0));
/// assert_eq!(Units::completed(0).per_unit(32).value(), None);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Units {
    completed: u64,
    undone: u64,
}

impl Units {
    /// The units that were completed.
    pub fn completed(count: u64) -> Units {
        Units { completed: count, undone: 0 }
    }

    /// Also divides by units that were begun, but aborted or not completed. Those are cheap, so every output gives their share
    /// if it reaches a twentieth.
    #[must_use]
    pub fn and_undone(self, count: u64) -> Units {
        Units { undone: self.undone + count, ..self }
    }

    /// The number of units, with the undone ones.
    pub fn count(self) -> u64 {
        self.completed + self.undone
    }

    /// The amount for each unit. It has no value without a unit.
    pub fn per_unit(self, amount: u64) -> Measured {
        self.qualify(ratio(amount, self.count()))
    }

    /// Any other value that rests on these units.
    pub fn qualify(self, value: impl MetricValue) -> Measured {
        noting(value, Note::of_share(NoteKind::UndoneWork, self.undone, self.count()))
    }
}

/// For a cost that counts only `counted` messages, and none of those that repair losses.
pub fn without_repairs(cost: Measured, counted: u64, outcome: &Outcome) -> Measured {
    if outcome.ledger.between_replicas().lost() == 0 {
        return cost;
    }
    let repairs = count_sent(&outcome.ledger, MessagePurpose::Retry) + count_sent(&outcome.ledger, MessagePurpose::Recovery);
    cost.and(Note::of_share(NoteKind::Repairs, repairs, counted + repairs))
}
