//! What the value of a metric leaves out in one run. Whoever computes the value says so, and every output that shows it has a mark.

use crate::time::Nanos;

/// Less than one part in so many is not worth a remark. The end of a run under load always cuts off a few waits, for example.
const NOTABLE_SHARE_DIVISOR: u64 = 20;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Omission {
    /// Of `total` waits, `count` outlasted the run. The oldest of them had lasted `oldest`.
    UnfinishedWaits {
        count: u64,
        total: u64,
        oldest: Nanos,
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
        is_notable.then_some(Omission::UnfinishedWaits { count, total, oldest })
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

impl ShareKind {
    pub const ALL: [ShareKind; 4] = [ShareKind::UndoneWork, ShareKind::Refusals, ShareKind::IdleTraffic, ShareKind::Repairs];

    /// The name in JSON.
    pub fn name(self) -> &'static str {
        match self {
            ShareKind::UndoneWork => "undone-work",
            ShareKind::Refusals => "includes-refusals",
            ShareKind::IdleTraffic => "includes-idle",
            ShareKind::Repairs => "omits-repairs",
        }
    }

    /// Follows a percentage.
    pub fn remark(self) -> &'static str {
        match self {
            ShareKind::UndoneWork => "of the work was aborted or not completed",
            ShareKind::Refusals => "of the operations that it divides by were refused",
            ShareKind::IdleTraffic => "of the traffic was idle, and counts too",
            ShareKind::Repairs => "of the messages repaired losses, and do not count",
        }
    }
}

/// Why a value is not what its name suggests, or not exact.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Limit {
    OmitsCutOff,
    RarelyIdle,
    ClientsPaused,
    TooManyOverwrites,
    PartlyServed,
    HeldBack,
    LastFaultOnly,
    NoLaterRequest,
    EndedQuiet,
    IdleRounds,
    NoSuccess,
    NoUpdate,
    NoInterval,
    ReadsDiffer,
    NewChains,
    LaterWork,
    StateMovesOn,
    CutOffLeader,
    OneLeader,
    UnknownCauses,
    OverlappedUpdates,
    Misdirected,
    NamedLinks,
    ByReplica,
    IdleRetries,
    UnseenUpdates,
    AbandonedWork,
    SilentStart,
}

impl Limit {
    pub const ALL: [Limit; 28] = {
        use Limit::*;
        [
            OmitsCutOff,
            RarelyIdle,
            ClientsPaused,
            TooManyOverwrites,
            PartlyServed,
            HeldBack,
            LastFaultOnly,
            NoLaterRequest,
            EndedQuiet,
            IdleRounds,
            NoSuccess,
            NoUpdate,
            NoInterval,
            ReadsDiffer,
            NewChains,
            LaterWork,
            StateMovesOn,
            CutOffLeader,
            OneLeader,
            UnknownCauses,
            OverlappedUpdates,
            Misdirected,
            NamedLinks,
            ByReplica,
            IdleRetries,
            UnseenUpdates,
            AbandonedWork,
            SilentStart,
        ]
    };

    /// The name in JSON.
    pub fn name(self) -> &'static str {
        self.words().0
    }

    /// Follows a number of runs.
    pub fn remark(self) -> &'static str {
        self.words().1
    }

    fn words(self) -> (&'static str, &'static str) {
        match self {
            Limit::OmitsCutOff => ("omits-cut-off", "not counting the traffic of nodes that were down or cut off"),
            Limit::RarelyIdle => ("rarely-idle", "with only an upper bound, because there was nearly always work"),
            Limit::ClientsPaused => {
                ("clients-paused", "in which clients paused after a fault, so that the service may have been down for longer")
            }
            Limit::TooManyOverwrites => {
                ("too-many-overwrites", "with too many overwrites to follow unasked; name spread(since = request) in [measures]")
            }
            Limit::Misdirected => {
                ("misdirected", "not counting the time in which clients asked only nodes that were down or cut off")
            }
            Limit::NamedLinks => ("omits-named-links", "not counting the links of network.links, which go by their own names"),
            Limit::ByReplica => {
                ("by-replica", "selected by the replica that answered; for the place of the client, write client = …")
            }
            Limit::PartlyServed => ("partly-served", "in which some operations still failed or hung after the first success"),
            Limit::HeldBack => ("held-back", "with a fault until the end, which may only hold back what counts as lost"),
            Limit::LastFaultOnly => ("last-fault-only", "timed from the last fault or repair, and not from any before it"),
            Limit::NoLaterRequest => ("no-later-request", "without any request after the last fault or repair"),
            Limit::EndedQuiet => ("ended-quiet", "timed only until the last event, which came before the end of the duration"),
            Limit::IdleRounds => ("idle-rounds", "in which idle traffic counts too"),
            Limit::NoSuccess => ("no-success", "in which no such operation succeeded"),
            Limit::NoUpdate => ("no-update", "without any update to agree on"),
            Limit::NoInterval => ("no-interval", "in rounds of 1s, because the protocol has no interval"),
            Limit::ReadsDiffer => ("reads-differ", "at whose end the replicas still read different values"),
            Limit::NewChains => ("new-chains", "with losses, after which a timeout may have started a new chain of delays"),
            Limit::LaterWork => {
                ("later-work", "in which the cost may be too low, because any work after an answer counts as idle")
            }
            Limit::IdleRetries => (
                "idle-retries",
                "in which the cost may be too low, because late retries count as idle unless the protocol is declared quiescent",
            ),
            Limit::UnseenUpdates => {
                ("unseen-updates", "in which the class did not apply each update in on_request; define applied_requests")
            }
            Limit::AbandonedWork => ("abandoned-work", "in which the nodes fell silent before the work was done"),
            Limit::SilentStart => {
                ("silent-start", "in which the idle time includes a start without any traffic, before the first request")
            }
            Limit::StateMovesOn => {
                ("state-moves-on", "in which the state also changes without requests, and that counts as work")
            }
            Limit::CutOffLeader => ("cut-off-leader", "in which a leader that was cut off counts as running"),
            Limit::OneLeader => ("one-leader", "with several leaders, of which only one counts"),
            Limit::UnknownCauses => (
                "unknown-causes",
                "with only an estimate: all that a program sends counts for an update until probes show it everywhere",
            ),
            Limit::OverlappedUpdates => {
                ("overlapped-updates", "timed by probes, and only for the updates that no later one overlapped")
            }
        }
    }
}
