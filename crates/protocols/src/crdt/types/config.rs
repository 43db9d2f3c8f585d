//! The configuration of a data type. All replicas of a run use the same configuration.

use super::Mistake;
use quorate_derive::{Choice, Options};

/// The parameters of a data type, equal at all replicas. A protocol has only the options that apply to its type.
#[derive(Clone, Default, Debug, Options)]
pub struct CrdtConfig {
    /// The source of a write's timestamp.
    #[option(default = Clock::Lamport)]
    pub clock: Clock,
    /// Whether a replica refuses a decrement that would bring its local view of the sum below 0.
    #[option(name = "floor", default = false)]
    pub refuses_overdraft: bool,
    /// Which write a register keeps.
    #[option(name = "wins", default = Winner::Last)]
    pub winner: Winner,
    /// The amount that each replica may initially subtract. The counter starts at the sum of these amounts.
    #[option(name = "rights", default = 10, range = 0..=1_000_000)]
    pub initial_rights: u64,
    /// How the set remembers removed elements.
    #[option(name = "form", default = SetForm::Optimised)]
    pub set_form: SetForm,
    /// How concurrent insertions at the same position are ordered.
    #[option(name = "order", default = TextOrder::Rga)]
    pub text_order: TextOrder,
    #[option(computed)]
    pub replica_count: u32,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Choice)]
pub enum Clock {
    /// The local wall clock.
    Wall,
    /// One more than any timestamp that the replica knows.
    // Lamport 1978.
    #[default]
    Lamport,
    /// The wall clock, but always later than any timestamp that the replica knows.
    // The hybrid logical clock of Kulkarni et al. 2014, except that the logical counter is added to the nanoseconds.
    Hybrid,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Choice)]
pub enum Winner {
    /// The write with the latest timestamp.
    #[default]
    Last,
    /// The write with the earliest timestamp.
    First,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Choice)]
pub enum SetForm {
    /// Each removed addition leaves its tag forever.
    Tombstones,
    /// Removed additions are remembered only by the version vector.
    #[default]
    Optimised,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Choice)]
pub enum TextOrder {
    /// Replicated growable array: runs that two users type backwards at one place are interleaved.
    // Roh et al. 2011.
    #[default]
    Rga,
    /// A tree with left and right children: runs that two users type at one place are not interleaved.
    // Weidner and Kleppmann 2023.
    Fugue,
}

impl CrdtConfig {
    /// The initial value of a bounded counter, which equals the initial rights of all replicas together.
    pub fn initial_sum(&self) -> i128 {
        i128::from(self.initial_rights) * i128::from(self.replica_count)
    }
}

impl Clock {
    /// The timestamp for a new write. `latest_known` is the highest timestamp that the writing replica has seen.
    pub fn next_timestamp(self, wall_clock: i64, latest_known: i64) -> i64 {
        match self {
            Clock::Wall => wall_clock,
            Clock::Lamport => latest_known.saturating_add(1),
            Clock::Hybrid => wall_clock.max(latest_known.saturating_add(1)),
        }
    }
}
