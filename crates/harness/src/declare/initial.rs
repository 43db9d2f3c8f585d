//! Validates a scenario's `[initial]`, and sets aside the checks that need the missing past.

use crate::declare::configured::{Configured, Declared};
use crate::declare::run::{CONVERGES, DIGESTS_MATCH_STATES};
use crate::jobs::job::{Job, JobError, Report};
use crate::jobs::options::OptionError;
use crate::judging::judge::Finding;
use quorate_engine::monitor::UNIQUE_UPDATES;
use quorate_engine::setup::Setup;
use quorate_engine::state::{Datum, State};

pub const NEEDS_PAST: &str = "it needs the past, which [initial] leaves out";

pub(super) fn prepare(run: &mut Setup, declared: &Declared, protocol: &dyn Configured) -> Result<(), JobError> {
    let Some(initial) = &mut run.settings.initial else { return Ok(()) };
    if let Err(error) = protocol.check_initial(&initial.states(run.nodes)) {
        return Err(JobError::Options(OptionError { field: "initial", message: error.to_string() }));
    }
    let mut monitored = (declared.monitored_checks)();
    monitored.extend(declared.action_checks.iter().map(|check| check.name));
    monitored.extend(run.settings.expected_costs.iter().chain(&[UNIQUE_UPDATES]));
    monitored.retain(|check| (declared.needs_past)(check));
    initial.unjudged_checks = monitored;
    Ok(())
}

pub(crate) fn set_aside_checks(job: &Job<'_>, report: &mut Report, needs_past: fn(&str) -> bool) {
    if job.setup.settings.initial.is_some() {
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
    let states = job.setup.settings.initial.iter().flat_map(|initial| initial.by_node.values().chain([&initial.common]));
    states.flat_map(State::iter).map(|(_, value)| highest(value)).max().unwrap_or(0).into()
}
