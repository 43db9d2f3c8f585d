//! Options and planted mistakes (deliberate bugs) of broadcast by flooding.

use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

#[derive(Clone, Debug, Options)]
pub(super) struct Options {
    /// Time between retransmissions of unacknowledged messages. All messages share one timer, so the first retransmission comes
    /// after one to two intervals.
    #[option(name = "resend", default = "200ms")]
    pub(super) resend_interval: Nanos,
    #[option(field = ADAPTIVE_RESEND)]
    pub(super) adaptive_resend: bool,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A node never retransmits, so a message lost in a partition never reaches the other side.
    #[variant(caught_by = "converges")]
    #[exempt(search = "a failure to converge shows only at the end of a run")]
    NoResend,
    /// A restarted node does not resend the messages in its log, although a neighbour may lack them.
    #[variant("no-resume", caught_by = "converges")]
    #[exempt(search = "a failure to converge shows only at the end of a run")]
    NoResendAfterRestart,
    /// A node also forwards a message to the neighbour from which it came.
    #[variant(caught_by = Cost::Messages.name())]
    Echoes,
    /// Each tick of the timer repeats all unacknowledged messages, even those that have only just been sent.
    #[variant(caught_by = Cost::Retries.name())]
    EagerResend,
}
