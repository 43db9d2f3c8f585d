//! Tells when a common kind of value misleads. The general metrics and those of the protocols share these rules.

use super::MetricValue;
use super::measured::{Measured, noting};
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::headlines::Amount;
use quorate_engine::notes::{Note, NoteKind};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;

fn limited(value: impl MetricValue, kind: NoteKind, applies: impl FnOnce(f64) -> bool) -> Measured {
    let value = value.into_value();
    noting(value, value.is_some_and(applies).then_some(Note::of(kind)))
}

/// For an amount that is missing at the end. It may only be held back if a fault lasts until then.
pub fn loss(amount: impl MetricValue, outcome: &Outcome) -> Measured {
    let faults = outcome.faults();
    let has_lasting_fault = || faults.lasting(&[Impairment::Crashed]).next().is_some() || faults.lasting_fault().is_some();
    limited(amount, NoteKind::HeldBack, |amount| amount > 0.0 && has_lasting_fault())
}

/// For a time from the last fault or repair. That may be a harmless one, which hides the time that an earlier one took.
pub fn since_last_fault(time: impl MetricValue, outcome: &Outcome) -> Measured {
    let faults = outcome.faults();
    let episodes = faults.episodes();
    let has_several = episodes.first().zip(episodes.last()).is_some_and(|(first, last)| first.period.from < last.period.from);
    let was_in_vain = faults.last_fault() > faults.changes().last().map(|(at, _)| *at);
    limited(time, NoteKind::LastFaultOnly, |time| faults.last_fault().is_some() && (has_several || was_in_vain || time == 0.0))
}

/// For a count of operations after the last fault or repair, which is 0 if there was none.
pub fn after_last_fault(count: impl MetricValue, outcome: &Outcome) -> Measured {
    let last_request = || outcome.operations.iter().filter_map(|operation| operation.invoked()).max();
    let is_untried =
        || outcome.faults().last_disruption().is_some_and(|last_fault| last_request().is_some_and(|at| at < last_fault));
    limited(count, NoteKind::LastFaultOnly, |_| is_untried())
}

/// For a value that divides by the time of the last event.
pub fn until_last_event(value: impl MetricValue, outcome: &Outcome) -> Measured {
    limited(value, NoteKind::EndedQuiet, |value| value > 0.0 && outcome.ended < outcome.end())
}

/// For a number of message delays. A retry continues its chain, but a protocol may also start anew, as with another leader.
pub fn chain_length(delays: Measured, outcome: &Outcome) -> Measured {
    let has_losses = delays.value().is_some() && outcome.ledger.between_replicas().lost() > 0;
    delays.and(has_losses.then_some(Note::of(NoteKind::NewChains)))
}

/// For a mean over the answered operations, among which refusals are cheap.
pub fn per_answer(value: impl MetricValue, outcome: &Outcome) -> Measured {
    let count = |status| outcome.operations.iter().filter(|operation| operation.status == status).count() as u64;
    let refused = count(OperationStatus::Refused);
    noting(value, Note::of_share(NoteKind::Refusals, refused, refused + count(OperationStatus::Ok)))
}

/// Like [`per_answer`], for a `part` of all traffic, which includes the idle traffic.
pub fn traffic_per_answer(value: impl MetricValue, outcome: &Outcome, part: fn(Amount) -> u64) -> Measured {
    let idle_share = outcome.headlines.as_ref().and_then(|headlines| {
        let traffic = &headlines.traffic;
        let total = traffic.updates + traffic.reads + traffic.idle;
        Note::of_share(NoteKind::IdleTraffic, part(traffic.idle), part(total))
    });
    let measured = per_answer(value, outcome);
    measured.and(idle_share.filter(|_| measured.value().is_some()))
}
