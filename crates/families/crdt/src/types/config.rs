//! The configuration of a data type. All replicas of a run use the same configuration.

use super::Mistake;
use quorate::job::ClientOperation;
use quorate::options::conditions::Scope;
use quorate_derive::{Choice, Options};

/// The parameters of the data types. Each protocol exposes only the options that apply to its type.
#[derive(Clone, Default, Debug, Options)]
pub struct CrdtConfig {
    /// The clock from which writes get their timestamps.
    #[option(
        default = Clock::Lamport,
        when = custom("a variant other than \"lww-skew\"", |scope| scope.job.variant != "lww-skew")
    )]
    pub clock: Clock,
    /// Whether a replica refuses a removal that would make its local value negative. An update with a negative amount is no removal.
    #[option(name = "floor", default = false, when = custom("clients that remove", has_removals))]
    pub refuses_overdraft: bool,
    /// Which of two writes a register keeps: the later or the earlier one.
    #[option(name = "wins", default = Winner::Last)]
    pub winner: Winner,
    /// The amount that each replica may initially subtract. The counter starts at the sum of these amounts.
    #[option(name = "rights", default = 10, range = 0..=1_000_000)]
    pub initial_rights: u64,
    /// How the set represents removed elements.
    #[option(
        name = "form",
        default = SetForm::Optimised,
        when = custom("a variant that does not force tombstones", may_choose_form)
    )]
    pub set_form: SetForm,
    /// The algorithm that orders concurrent insertions at the same position.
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
    /// A Lamport clock: one more than the highest timestamp that the replica has seen.
    // See Lamport 1978.
    #[default]
    Lamport,
    /// A hybrid logical clock: the wall clock, but always above the highest timestamp that the replica has seen.
    // See Kulkarni et al. 2014. This version has no separate logical counter: it increments the nanoseconds instead.
    Hybrid,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Choice)]
pub enum Winner {
    /// Last writer wins: keep the write with the highest timestamp.
    #[default]
    Last,
    /// First writer wins: keep the write with the lowest timestamp.
    First,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Choice)]
pub enum SetForm {
    /// Keep a tombstone forever for each removed addition.
    Tombstones,
    /// Keep no tombstones: a version vector records which additions the replica has seen.
    #[default]
    Optimised,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Choice)]
pub enum TextOrder {
    /// Replicated growable array. Passages that two users type backwards at the same position can be interleaved.
    // See Roh et al. 2011.
    #[default]
    Rga,
    /// The Fugue tree, with left and right children. Passages that two users type at the same position are not interleaved.
    // See Weidner and Kleppmann 2023.
    Fugue,
}

fn has_removals(scope: &Scope<'_>) -> bool {
    scope.job.workload.iter().any(|operation| matches!(operation.ask, ClientOperation::Remove { .. }))
        || scope.job.setup.populations.iter().any(|population| population.mix.removes > 0)
}

fn may_choose_form(scope: &Scope<'_>) -> bool {
    !["orset-no-tombstone", "tombstone-doomstone"].contains(&scope.job.variant)
}

impl CrdtConfig {
    /// The initial value of a bounded counter: the sum of `initial_rights` over all replicas.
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
