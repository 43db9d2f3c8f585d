//! Options of the mutual exclusion protocols: how long nodes hold the critical section, and whether links are lossy.

use super::NO_STARVATION;
use super::monitor::MUTUAL_EXCLUSION;
pub use crate::broadcast::options::Links;
use quorate::options::Variants;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

/// Options shared by all algorithms.
#[derive(Clone, Debug, Options)]
pub struct Options {
    /// How long a node stays in the critical section.
    #[option(name = "hold", default = "10ms", tunes = NoTimer)]
    pub hold_duration: Nanos,
    /// Whether the protocol tolerates message loss. In both modes, the link layer drops duplicates and restores message order.
    #[option(default = Links::Lossy)]
    pub links: Links,
    /// Interval between checks for unacknowledged messages. A message is retransmitted at the 2nd, 4th and 8th check after it was
    /// sent, and then at every 16th check.
    #[option(name = "resend", default = "100ms", when = is("links", "made"))]
    pub resend_interval: Nanos,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

/// The planted mistakes of all algorithms. Each lists its own in [`MutexAlgorithm::VARIANTS`](super::MutexAlgorithm::VARIANTS).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// Links may reorder messages, so a reply can overtake an older request.
    #[variant("lamport-mutex-nofifo", caught_by = MUTUAL_EXCLUSION)]
    NoFifo,
    /// A node enters as soon as its own request is the oldest that it has seen, without waiting for replies.
    #[variant("hasty", caught_by = MUTUAL_EXCLUSION)]
    EntersWithoutReplies,
    /// A node defers replies only inside the critical section. While it is waiting, it replies at once even if its own request is
    /// older.
    #[variant("answers-always", caught_by = MUTUAL_EXCLUSION)]
    RepliesWhileWaiting,
    /// Ties between equal sequence numbers are not broken by node id, so both nodes reply and both enter.
    #[variant("ties", caught_by = MUTUAL_EXCLUSION)]
    NoTieBreak,
    /// A node that passes the token on keeps a copy.
    #[variant("token-doubled", caught_by = MUTUAL_EXCLUSION)]
    #[exempt(search = "the owner of the copy must make another request")]
    KeepsTokenCopy,
    /// A node that leaves the critical section does not queue the requests that arrived meanwhile, so the token sits idle.
    #[variant("forgetful", caught_by = NO_STARVATION)]
    #[exempt(worlds = "starvation is judged only without crashes", search = "starvation shows only at the end of a run")]
    IgnoresNewRequests,
    /// Voters never ask for their votes back, so nodes that each hold some of the votes deadlock.
    #[variant(caught_by = NO_STARVATION)]
    #[exempt(worlds = "starvation is judged only without crashes", search = "starvation shows only at the end of a run")]
    NoInquiry,
    /// When an older request overtakes a waiting request, the voter does not notify the overtaken node, so that node never
    /// returns the votes that it holds. The published algorithm has this flaw.
    #[variant("overtaken-untold", caught_by = NO_STARVATION)]
    #[exempt(worlds = "starvation is judged only without crashes", search = "starvation shows only at the end of a run")]
    OmitsFailed,
    /// A quorum is only a column of the grid instead of a row and a column, so two quorums may not intersect.
    #[variant(caught_by = MUTUAL_EXCLUSION)]
    ColumnsOnly,
    /// The links check for unacknowledged messages four times as often as `resend` says.
    #[variant(caught_by = Cost::Retries.name())]
    ResendsTooSoon,
    /// The links check for unacknowledged messages half as often as `resend` says.
    #[variant(caught_by = Cost::Waits.name())]
    ResendsTooLate,
}

impl Mistake {
    /// This mistake's entry in the protocol registry.
    pub(super) const fn variant_info(self) -> Variant {
        Mistake::VARIANTS[self as usize]
    }
}
