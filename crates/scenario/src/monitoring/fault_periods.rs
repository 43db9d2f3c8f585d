//! Groups the timeline of a run by the kind of fault, for figures and alerts.

use crate::plan::faults::ends_another_fault;
use quorate_engine::fault::Fault;
use quorate_engine::fault::timeline::{Impairment, Period, Periods};
use quorate_engine::outcome::Outcome;
use quorate_engine::time::Time;

/// For each kind of fault, the periods in which it was active.
pub type FaultPeriods = Vec<(&'static str, Vec<(Time, Time)>)>;

/// Returns the active periods of each kind of fault, with the kinds in order of first appearance. A fault that is never repaired
/// lasts until `end`, and one without a duration is an instant.
pub fn fault_periods(outcome: &Outcome, end: Time) -> FaultPeriods {
    let faults = outcome.faults();
    let starts = || faults.changes().iter().filter(|(_, fault)| !ends_another_fault(fault) && !matches!(fault, Fault::Join(_)));
    let mut kinds: Vec<&'static str> = Vec::new();
    for (_, fault) in starts() {
        kinds.extend(Some(fault.name()).filter(|kind| !kinds.contains(kind)));
    }
    let periods_of = |kind: &'static str| {
        let episodes = faults.episodes().iter().filter(|episode| episode.impairment.name() == kind);
        let episodes = episodes.filter(|episode| episode.impairment != Impairment::RelayDown).map(|episode| episode.period);
        let instants = starts().filter(|(_, fault)| fault.name() == kind).map(|(at, _)| Period::instant(*at));
        let periods: Periods = episodes.chain(instants).collect();
        (kind, periods.all().iter().map(|period| (period.from, period.until.min(end))).collect())
    };
    kinds.into_iter().map(periods_of).collect()
}
