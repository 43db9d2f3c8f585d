//! Options, planted mistakes and the sizes of quorums. Users see the doc comments of the first two as help texts.

use super::monitor::Rule;
use quorate::machine::Object;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

#[derive(Clone, Debug, Options)]
pub(super) struct Settings {
    /// Time after which a replica repeats a request that lacks a quorum. It doubles with each repeat, up to 4 times as much. Once a
    /// majority has answered, a replica waits until that repeat for a fast quorum, but not again for a replica that stayed silent.
    #[option(default = "200ms", tunes = ResendInterval)]
    pub(super) resend: Nanos,
    /// Time without news of an uncommitted instance after which the next replica recovers it. The others wait up to twice as long.
    /// After k recoveries of the instance, all wait k times as long, up to 8 times. With `adaptive-resend`, a coordinator whose
    /// rounds outlast `resend` asks the others to wait longer.
    #[option(default = "500ms", tunes = Timeout)]
    pub(super) recovery_timeout: Nanos,
    /// Interval at which a replica tells one peer, each in turn, what it has committed. The peer fetches what it still lacks one
    /// interval later.
    #[option(default = "100ms")]
    pub(super) heartbeat: Nanos,
    /// Maximum number of commands that a replica has proposed but not yet executed. Further requests wait.
    #[option(default = 256, range = 1..=100_000, tunes = InFlightLimit)]
    pub(super) pipeline: usize,
    /// The data type that each key stores.
    #[option(default = Object::Kv)]
    pub(super) object: Object,
    #[option(field = ADAPTIVE_RESEND)]
    pub(super) adaptive_resend: bool,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A replica executes a command as soon as it is committed, without waiting for its dependencies.
    #[variant(caught_by = Rule::ExecutionOrder)]
    #[exempt(search = "needs more than eight steps")]
    ExecuteOnCommit,
    /// A recovery proposes a command that may have taken the fast path, without looking for conflicting commands that miss it.
    #[variant(caught_by = Rule::DependencyVisibility)]
    #[exempt(search = "needs three nodes")]
    SkipValidation,
    /// An acceptor keeps one ballot for both promises and acceptances, so a recovery may prefer an outdated value.
    // Sutra, "On the correctness of Egalitarian Paxos", 2019.
    #[variant(caught_by = Rule::Agreement)]
    #[exempt(search = "needs three nodes", worlds = "needs three recoveries of one instance")]
    OneBallot,
    /// A replica repeats a request also to the peers that have answered it.
    #[variant(caught_by = Cost::Messages.name())]
    ResendsToAll,
    /// A replica forces its record of a commit, although a recovery would find the value again.
    #[variant(caught_by = Cost::Syncs.name())]
    ForcedCommit,
    /// A coordinator takes the fast path only when all replicas have answered.
    #[variant(caught_by = Cost::Delays.name())]
    AwaitsAll,
}

/// Each size includes the replica that asks.
#[derive(Clone, Copy, Debug)]
pub(super) struct Quorums {
    /// A majority: n − f.
    pub(super) slow: usize,
    /// n − e, for the largest e ≤ f with n ≥ 2e + f − 1.
    pub(super) fast: usize,
    /// The fewest replicas that a slow and a fast quorum share: n − f − e.
    pub(super) overlap: usize,
}

impl Quorums {
    pub(super) fn of(nodes: u32) -> Quorums {
        let nodes = nodes as usize;
        let slow = nodes / 2 + 1;
        let fast = slow.max(nodes - slow.div_ceil(2));
        Quorums { slow, fast, overlap: slow + fast - nodes }
    }
}
