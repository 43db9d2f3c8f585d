//! Options and planted mistakes of flooding.

use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
pub(super) struct Options {
    /// Time between retries of unacknowledged messages. One timer serves all messages, so the first retry comes after one to two
    /// intervals.
    #[option(name = "resend", default = "200ms")]
    pub(super) resend_interval: Nanos,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(super) enum Mistake {
    /// A node sends each message only once, so a partition keeps it from the other side for good.
    #[variant(caught_by = "converges")]
    NoResend,
    /// A restarted node does not send the messages in its log again, although a neighbour may lack them.
    #[variant(caught_by = "converges")]
    NoResume,
}
