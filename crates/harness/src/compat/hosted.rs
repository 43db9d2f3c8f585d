//! The released functions for protocols whose nodes are programs, and the tricks that such protocols need.

use crate::hosted::{FAMILY, OWN_CHECK};
use crate::options::{OptionError, Values};
use crate::registry::{CheckInfo, JobError, Protocol};
use quorate_engine::FactKind;
use std::sync::{Mutex, PoisonError};

/// The name under which [`Values::get`] gives the [`bodies`], and their key in the evidence of a recorded run.
pub const BODIES: &str = "the bodies";

/// The [`OptionError::field`] of an error that is the machine's fault, not the scenario's. [`JobError`] is exhaustive.
pub const MACHINE: &str = "the machine";

pub fn machine_error(message: String) -> JobError {
    JobError::Options(OptionError { field: MACHINE, message })
}

pub fn is_machine_error(error: &OptionError) -> bool {
    error.field == MACHINE
}

/// The bodies of requests that the workload spells out.
pub fn bodies(options: &Values) -> Vec<serde_json::Value> {
    super::values::request_bodies(options).to_vec()
}

pub fn is_hosted(protocol: &Protocol) -> bool {
    protocol.family == FAMILY
}

/// The checks that a scenario has added, if a program registers the protocol of a plan.
pub(crate) fn own_checks(protocol: &Protocol) -> Vec<CheckInfo> {
    protocol.checks.iter().skip_while(|check| check.summary != OWN_CHECK).copied().collect()
}

/// The protocol with other checks, and a prefix of its facts. `ProtocolRef` needs `&'static Protocol`, so each result is stored once.
pub(crate) fn stored(protocol: &'static Protocol, checks: Vec<CheckInfo>, facts: &'static [FactKind]) -> &'static Protocol {
    static ALTERED: Mutex<Vec<(&Protocol, &Protocol)>> = Mutex::new(Vec::new());
    let mut altered = ALTERED.lock().unwrap_or_else(PoisonError::into_inner);
    let is_wanted = |known: &&Protocol| {
        known.facts.len() == facts.len() && known.checks.iter().map(|check| check.name).eq(checks.iter().map(|check| check.name))
    };
    let earlier = altered.iter().filter(|(original, _)| std::ptr::eq(*original, protocol)).map(|(_, known)| *known);
    earlier.chain([protocol]).find(is_wanted).unwrap_or_else(|| {
        let new = &*Box::leak(Box::new(Protocol { checks: checks.leak(), facts, ..*protocol }));
        altered.push((protocol, new));
        new
    })
}
