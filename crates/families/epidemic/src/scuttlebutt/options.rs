//! Options and planted mistakes of Scuttlebutt.

use super::checks::NO_GAPS;
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
pub(super) struct Options {
    /// Time between two rounds of a node. The first starts at a random time within one interval.
    #[option(default = "1s", range = "1us"..="24h")]
    pub(super) interval: Nanos,
    /// The most deltas in one message, which the paper calls the MTU. On average, a node receives two such messages in a round.
    #[option(default = 100, range = 1..=1_000_000)]
    pub(super) max_deltas: usize,
    /// Which deltas a message takes if not all fit.
    #[option(default = Order::Depth)]
    pub(super) order: Order,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Order {
    /// All deltas of the owner of which the peer lacks the most, then those of the next.
    Depth,
    /// The oldest delta of each owner, then the second oldest of each.
    Breadth,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A full message takes the newest deltas of an owner, so the receiver's digest hides that it lacks the older ones.
    #[variant(caught_by = NO_GAPS)]
    #[exempt(search = "needs two writes at one node")]
    NewestFirst,
    /// A restarted node accepts the answer to a digest from before its crash, and so skips the writes that it has forgotten.
    #[variant(caught_by = NO_GAPS)]
    #[exempt(worlds = "needs a restart within a round trip", search = "needs two writes at one node")]
    AcceptsOldAnswers,
    /// A node also sends the delta whose version the peer's digest names.
    #[variant(caught_by = Cost::Bytes.name())]
    RepeatsLastDelta,
}
