//! Why the value of a metric does not answer its question in one run. Whoever computes the value says so, and every output that shows
//! it has a mark. `quorate-scenario` has the words.

use crate::base::time::Nanos;

/// Less than one part in so many is not worth a remark. The end of a run under load always cuts off a few waits, for example.
const NOTABLE_SHARE_DIVISOR: u64 = 20;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Omission {
    /// Of `total` waits, `count` outlasted the run. With the age of the `oldest`, they are notable however few they are.
    UnfinishedWaits {
        count: u64,
        total: u64,
        oldest: Option<Nanos>,
    },
    Share(Share),
    Limit(Limit),
    /// The value comes from occasional looks, and may be too high by this much.
    UpperBound(Nanos),
}

impl Omission {
    /// `None` if the unfinished waits are few, and none is older than the longest finished one.
    pub fn of_waits(count: u64, total: u64, oldest: Nanos, longest_finished: Nanos) -> Option<Omission> {
        let is_notable = is_notable(count, total) || count > 0 && oldest > longest_finished;
        is_notable.then_some(Omission::UnfinishedWaits { count, total, oldest: Some(oldest) })
    }

    /// `None` if the share is small.
    pub fn of_share(kind: ShareKind, count: u64, total: u64) -> Option<Omission> {
        is_notable(count, total).then_some(Omission::Share(Share { kind, count, total }))
    }
}

fn is_notable(count: u64, total: u64) -> bool {
    assert!(count <= total, "{count} is no part of {total}");
    count > 0 && count >= total.div_ceil(NOTABLE_SHARE_DIVISOR)
}

/// A part of what a ratio rests on, which its reader does not expect there.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Share {
    pub kind: ShareKind,
    pub count: u64,
    pub total: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ShareKind {
    UndoneWork,
    Refusals,
    IdleTraffic,
    Repairs,
}

/// Why a value is not what its name suggests, or not exact.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Limit {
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
}
