//! A *note* says why a value, or a whole run, does not answer its question. Whoever computes the value attaches the note.
//! `quorate-metrics` has the words and the effect of each kind.

use crate::base::time::Nanos;

/// Less than one part in so many is not worth a note. The end of a run under load always cuts off a few waits, for example.
const NOTABLE_SHARE_DIVISOR: u64 = 20;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Note {
    pub kind: NoteKind,
    /// If the note is about a share: its part, and the whole. Otherwise both are 0.
    pub count: u64,
    pub total: u64,
    /// The age of the oldest unfinished wait, or the resolution of an upper bound.
    pub time: Option<Nanos>,
}

impl Note {
    pub const fn of(kind: NoteKind) -> Note {
        Note { kind, count: 0, total: 0, time: None }
    }

    /// The value comes from occasional looks, and may be too high by `resolution`.
    pub const fn upper_bound(resolution: Nanos) -> Note {
        Note { time: Some(resolution), ..Note::of(NoteKind::UpperBound) }
    }

    /// Of `total` waits, `count` outlasted the run. With the age of the `oldest`, they are notable however few they are.
    pub const fn unfinished_waits(count: u64, total: u64, oldest: Option<Nanos>) -> Note {
        Note { kind: NoteKind::UnfinishedWaits, count, total, time: oldest }
    }

    /// `None` if the unfinished waits are few, and none is older than the longest finished one.
    pub fn of_waits(count: u64, total: u64, oldest: Nanos, longest_finished: Nanos) -> Option<Note> {
        let is_notable = is_notable(count, total) || count > 0 && oldest > longest_finished;
        is_notable.then_some(Note::unfinished_waits(count, total, Some(oldest)))
    }

    /// A part of what a ratio rests on, which its reader does not expect there. `None` if the share is small.
    pub fn of_share(kind: NoteKind, count: u64, total: u64) -> Option<Note> {
        is_notable(count, total).then_some(Note { kind, count, total, time: None })
    }
}

fn is_notable(count: u64, total: u64) -> bool {
    assert!(count <= total, "{count} is no part of {total}");
    count > 0 && count >= total.div_ceil(NOTABLE_SHARE_DIVISOR)
}

/// Reports list notes in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum NoteKind {
    // About one value.
    LowerBound,
    LargestSample,
    RarelyIdle,
    ClientsPaused,
    DeclinedUpdates,
    TooManyOverwrites,
    UnseenUpdates,
    OverlappedUpdates,
    UnknownCauses,
    HeldBack,
    LastFaultOnly,
    EndedQuiet,
    NoSuccess,
    NoInterval,
    ReadsDiffer,
    NewChains,
    StateMovesOn,
    CutOffLeader,
    OneLeader,
    NamedLinks,
    ByReplica,
    EarlierDefinition,
    UndoneWork,
    Refusals,
    IdleTraffic,
    Repairs,
    UpperBound,
    UnfinishedWaits,

    // About the whole run.
    EndedEarly,
    CutShort,
    SharedMemory,
    FaultWithoutEffect,
    TriggerWithoutEffect,
    StepWithoutEffect,
    StoppedAtConvergence,
    UnknownEffects,
    UnknownEnd,
    ProbeTraffic,
    LimitedByOption,
    LimitedTail,
    NeedlessRetries,
    Unjudged,

    // About a part of the scenario, or an expectation.
    Untested,
}

impl NoteKind {
    /// A note of this kind, if it applies.
    pub fn when(self, applies: bool) -> Option<Note> {
        applies.then_some(Note::of(self))
    }
}
