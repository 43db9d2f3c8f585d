//! Validates a scenario's `[initial]`, and sets aside the checks that need the missing past.

use crate::declaration::{Declaration, OptionsOf};
use crate::judge::Finding;
use crate::options::OptionError;
use crate::registry::{Job, JobError, Report};
use crate::run::{CONVERGES, DIGESTS_MATCH_STATES};
use quorate_engine::actions::costs::expected_costs;
use quorate_engine::monitor::UNIQUE_UPDATES;
use quorate_engine::state::initial::Initial;
use quorate_engine::state::{Datum, State};
use quorate_engine::{Actor, Monitor, RunDescription};

pub const NEEDS_PAST: &str = "it needs the past, which [initial] leaves out";

pub(crate) fn prepare<D: Declaration>(run: &mut RunDescription, options: &OptionsOf<D>) -> Result<(), JobError> {
    let Some(initial) = Initial::of(&run.settings) else { return Ok(()) };
    if let Err(error) = D::Actor::initial_disks(options, &initial.states(run.nodes)) {
        return Err(JobError::Options(OptionError { field: "initial", message: error.to_string() }));
    }
    let mut monitored = <D::Actor as Actor>::Monitor::PROPERTIES.to_vec();
    for check in D::Actor::ACTION_CHECKS {
        monitored.push(check.name());
    }
    ignore_violations(run, monitored, D::needs_past);
    Ok(())
}

fn ignore_violations(run: &mut RunDescription, mut monitored: Vec<&'static str>, needs_past: fn(&str) -> bool) {
    monitored.extend(expected_costs(&run.settings).iter().chain(&[UNIQUE_UPDATES]));
    monitored.retain(|check| needs_past(check));
    let initial = Initial::of(&run.settings).map(|initial| Initial { unjudged_checks: monitored, ..initial.clone() });
    Initial::set(run.settings_mut(), initial);
}

pub(crate) fn set_aside_checks(job: &Job<'_>, report: &mut Report, needs_past: fn(&str) -> bool) {
    if Initial::of(job.setup.settings()).is_some() {
        let needs_past = |check| needs_past(check) && ![CONVERGES.name, DIGESTS_MATCH_STATES.name].contains(&check);
        report.revise_all(|finding, _| if needs_past(finding.check) { Finding::not_judged(NEEDS_PAST) } else { finding });
    }
}

/// The highest number in the initial states that clients might write too.
pub(crate) fn highest_value(job: &Job<'_>) -> u64 {
    fn highest(value: &Datum) -> u32 {
        match value {
            Datum::List(items) => items.iter().map(highest).max().unwrap_or(0),
            Datum::Map(entries) => entries.iter().map(|(_, value)| highest(value)).max().unwrap_or(0),
            _ => value.integer().ok().filter(|number| *number < 1 << 30).unwrap_or(0),
        }
    }
    let states =
        Initial::of(job.setup.settings()).into_iter().flat_map(|initial| initial.by_node.values().chain([&initial.common]));
    states.flat_map(State::iter).map(|(_, value)| highest(value)).max().unwrap_or(0).into()
}
