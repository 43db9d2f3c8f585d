//! Options of the payments protocol: how gateways retry, and how long the ledger remembers payment ids.

use super::monitor::Rule;
use quorate::costs::Cost;
use quorate::retransmission::ADAPTIVE_RESEND;
use quorate_derive::{Options, Variant};
use quorate_engine::time::Nanos;

#[derive(Clone, Debug, Options)]
pub struct Options {
    /// How long a gateway waits for the ledger before it resends a payment. The wait doubles after each attempt.
    #[option(name = "resend", default = "200ms")]
    pub resend_interval: Nanos,
    /// Maximum number of times that a gateway sends a payment, including the first. After that, only the client retries.
    #[option(name = "attempts", default = 8, range = 1..=20)]
    pub attempts_max: u32,
    /// How long the ledger remembers a payment's id. Must exceed the time during which retries and delayed messages can arrive.
    #[option(
        name = "remember",
        default = "24h",
        range = "1ms"..="8760h",
        when = custom("variant = \"right\"", |scope| scope.job.variant == "right")
    )]
    pub id_lifetime: Nanos,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// The ledger ignores ids and charges a payment each time that it is delivered.
    #[variant(caught_by = Rule::ChargedOnce)]
    WithoutIds,
    /// The ledger forgets payment ids after half of the `resend` interval, so it charges retries again.
    #[variant("idempotency-expiry", caught_by = Rule::ChargedOnce)]
    ForgetsIdsEarly,
    /// A gateway repeats an unanswered request in every interval, instead of doubling its wait.
    #[variant(caught_by = Cost::Retries.name())]
    NoBackoff,
}

impl Options {
    /// How long the ledger remembers an id, in ns, taking the planted mistake into account. `None` disables deduplication.
    pub(super) fn effective_id_lifetime(&self) -> Option<Nanos> {
        match self.mistake {
            Some(Mistake::WithoutIds) => None,
            Some(Mistake::ForgetsIdsEarly) => Some(self.resend_interval / 2),
            _ => Some(self.id_lifetime),
        }
    }
}
