//! Options and planted mistakes of ISIS.

use crate::checks::ORDERED;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

#[derive(Clone, Debug, Options)]
pub(super) struct Options {
    /// Time between the repeats of an unanswered message or proposal. All share one timer, so the first repeat comes after one
    /// to two intervals.
    #[option(name = "resend", default = "200ms", range = "1us"..="24h")]
    pub(super) resend_interval: Nanos,
    #[option(field = ADAPTIVE_RESEND)]
    pub(super) adaptive_resend: bool,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A process delivers a message as soon as its number is agreed, although a queued message may still get a lower one.
    #[variant(caught_by = ORDERED)]
    #[exempt(search = "needs 12 steps")]
    DeliversWhenAgreed,
    /// A proposal exceeds only the earlier proposals of its process, so a new message can get a lower number than a delivered one.
    #[variant(caught_by = ORDERED)]
    #[exempt(search = "needs more than 8 steps")]
    ProposesTooLow,
    /// The sender repeats its message also to the processes whose proposals it has.
    #[variant(caught_by = Cost::Messages.name())]
    ResendsToAll,
}
