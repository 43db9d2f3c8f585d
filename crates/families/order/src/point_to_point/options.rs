//! Options of point-to-point delivery, and its planted mistakes. Strings in attributes are the names that scenarios use.

use crate::checks::NO_DUPLICATION;
use quorate::options::conditions::{Condition, custom};
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

#[derive(Clone, Debug, Options)]
pub struct Options {
    /// The delivery guarantee.
    #[option(default = Guarantee::ExactlyOnce)]
    pub guarantee: Guarantee,
    /// How long a sender waits for an acknowledgement before it retransmits a message.
    #[option(name = "resend", default = "200ms", when = is_not("guarantee", "fire-and-forget"))]
    pub resend_interval: Nanos,
    /// Maximum number of unacknowledged messages in flight to one receiver; further messages are queued. A receiver keeps the
    /// same number of sequence numbers per sender to detect duplicates.
    #[option(name = "window", default = 64, range = 1..=65_536, tunes = InFlightLimit, when = is_not("guarantee", "fire-and-forget"))]
    pub window_size: u32,
    /// How long a receiver remembers a delivered message to detect duplicates. Must exceed the time within which a retransmission
    /// or a delayed copy can still arrive.
    #[option(
        name = "remember",
        default = "24h",
        range = "1ms"..="8760h",
        when = is("guarantee", "exactly-once").and(is_correct())
    )]
    pub dedup_retention: Nanos,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Guarantee {
    /// Fire and forget: a message is sent once.
    FireAndForget,
    /// At least once: a message is retransmitted until the receiver acknowledges it.
    #[choice("acknowledged")]
    AtLeastOnce,
    /// Exactly once: messages are retransmitted, and the receiver drops duplicates.
    ExactlyOnce,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// The receiver does not deduplicate, and delivers every copy of a message.
    #[variant(caught_by = NO_DUPLICATION)]
    NoDedup,
    /// The receiver forgets a delivery after half a resend interval, before the last duplicate arrives.
    #[variant("expiry", caught_by = NO_DUPLICATION)]
    ExpiresEarly,
    /// The sender forces the record of each acknowledgement, although losing that record would cost only a duplicate.
    #[variant(caught_by = Cost::Syncs.name())]
    ForcesAcknowledgements,
}

/// Both planted mistakes override the retention time.
fn is_correct() -> Condition {
    custom("variant = \"right\"", |scope| scope.job.variant == "right")
}

impl Options {
    /// How long a receiver remembers a delivery, in ns, with planted mistakes applied. `None` disables deduplication.
    pub(super) fn dedup_ttl(&self) -> Option<Nanos> {
        match (self.guarantee, self.mistake) {
            (Guarantee::FireAndForget | Guarantee::AtLeastOnce, _) | (_, Some(Mistake::NoDedup)) => None,
            (_, Some(Mistake::ExpiresEarly)) => Some(self.resend_interval / 2),
            _ => Some(self.dedup_retention),
        }
    }

    /// Whether the sender retransmits a message until it is acknowledged.
    pub(super) fn uses_acks(&self) -> bool {
        self.guarantee != Guarantee::FireAndForget
    }
}
