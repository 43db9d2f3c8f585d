//! Helpers for the options, checks and reports of the protocols that face attackers.

use quorate::invariants::Step;
use quorate::judge::{byzantine_node, lost_disk};
use quorate::prelude::*;
use quorate_engine::outcome::Outcome;
use std::fmt::Display;

pub(crate) const NO_LEADER: Option<&str> = Some("it has no leader");

pub(crate) fn validate(holds: bool, field: &'static str, message: impl FnOnce() -> String) -> Result<(), OptionError> {
    if holds { Ok(()) } else { Err(OptionError { field, message: message() }) }
}

/// A fault that can make an honest node contradict itself.
pub(crate) fn dishonesty(outcome: &Outcome) -> Option<&'static str> {
    lost_disk(outcome).or(byzantine_node(outcome))
}

/// A clause of an invariant. `flaw` completes the sentence "n1 sends MESSAGE to n2, but …".
pub(crate) fn ensure(holds: bool, flaw: impl Display) -> Result<(), String> {
    if holds { Ok(()) } else { Err(flaw.to_string()) }
}

pub(crate) fn is_signed_by<A: Actor, T>(step: &Step<'_, A>, signed: &Signed<T>, signer: NodeId) -> bool {
    signed.signer() == signer && step.verify(signed)
}

/// The mean latency of the slowest link, in ns.
pub(crate) fn slowest_latency(job: &Job<'_>) -> f64 {
    job.setup.network.links.iter().map(|link| link.latency.mean()).fold(0.0, f64::max)
}
