//! Options of the ring protocols, and their planted mistakes (deliberate bugs). `name` is an option's key in a scenario file.

use super::monitor::ASSIGNED_ONCE;
use crate::checks::ORDERED;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

#[derive(Clone, Debug, Options)]
pub struct Options {
    /// Determined by the protocol's name; a scenario cannot set it.
    #[option(computed, default = SequencingMode::PrivilegeBased)]
    pub sequencing: SequencingMode,
    /// Whether a lost token is replaced.
    #[option(default = RegenerationPolicy::Quorum)]
    pub regeneration: RegenerationPolicy,
    /// How long a process keeps the token when there are no messages to sequence. With 0ns, the token is passed on at once.
    #[option(name = "pace", default = "1ms", range = "0ns"..="1h")]
    pub idle_hold_time: Nanos,
    /// Maximum number of sequence numbers that a process assigns before it passes the token on (Totem's flow control).
    #[option(name = "window", default = 16, range = 1..=10_000, tunes = InFlightLimit)]
    pub numbers_per_visit_max: u64,
    /// How long a process waits for a reply before it retransmits the token or a request to regenerate the token.
    #[option(default = "100ms")]
    pub ack_timeout: Nanos,
    /// How many times a process sends the token to an unresponsive member before giving up and trying to regenerate the token.
    #[option(name = "tries", default = 5, range = 1..=100, when = is("regeneration", "quorum"))]
    pub send_attempts_max: u64,
    /// How long a process waits for the token before it considers the token lost. After a random delay of up to the same length,
    /// the process tries to create a new token.
    #[option(default = "1s", when = is("regeneration", "quorum"))]
    pub token_timeout: Nanos,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

/// Selects which process assigns a message's sequence number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SequencingMode {
    /// The token holder sequences only its own messages, so the token is the privilege to broadcast.
    PrivilegeBased,
    /// The token holder sequences all messages that it has received.
    MovingSequencer,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum RegenerationPolicy {
    /// A majority agrees to replace a lost token. A message is delivered once a majority has accepted it.
    Quorum,
    /// The token is never replaced: its holder logs it and resumes after a restart. A message is delivered once it is sequenced.
    None,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// A process ignores the token's hop count, and so accepts an old copy of the token.
    #[variant("token-doubled", caught_by = ASSIGNED_ONCE)]
    #[exempt(search = "needs a full round of the token, or a second token")]
    AcceptsDuplicateToken,
    /// A new token continues from the last sequence number that its creator accepted, even if a majority has accepted more.
    #[variant("regenerates-from-own", caught_by = ORDERED)]
    #[exempt(search = "needs a full round of the token, or a second token")]
    RegeneratesFromOwnLog,
    /// A message is delivered as soon as it is sequenced, before a majority has accepted it.
    #[variant(caught_by = ORDERED)]
    #[exempt(search = "needs a full round of the token, or a second token")]
    DeliversUnstable,
    /// A process delivers a message even though earlier ones are missing.
    #[variant("drops-gap", caught_by = ORDERED)]
    #[exempt(search = "a third message must become stable above a gap")]
    SkipsGaps,
    /// A holder with nothing to number passes the token on at once.
    #[variant(caught_by = Cost::Idle.name())]
    IgnoresPace,
}

impl Options {
    pub(super) fn leader_quorum(&self) -> LeaderQuorum {
        if self.regenerates_token() { LeaderQuorum::Majority } else { LeaderQuorum::NotNeeded }
    }

    /// Whether a lost token is replaced.
    pub(super) fn regenerates_token(&self) -> bool {
        self.regeneration == RegenerationPolicy::Quorum
    }

    /// Whether a message is delivered only once a majority has accepted it.
    pub(super) fn waits_for_majority(&self) -> bool {
        self.regenerates_token() && self.mistake != Some(Mistake::DeliversUnstable)
    }
}
