//! Warnings about values with which something that the scenario asks for never happens.

use quorate::options::{Caution, OptionValue};
use quorate::prelude::*;
use quorate_engine::time::format_duration;

pub(crate) const ALL: [Caution; 3] = [find_late_drain, find_late_group, find_retry_without_refusals];

fn find_late_drain(job: &Job<'_>) -> Option<OptionError> {
    find_time_after_end(job, "drain-at", "no replica drains")
}

fn find_late_group(job: &Job<'_>) -> Option<OptionError> {
    find_time_after_end(job, "at", "the group's slowdown and failures never begin")
}

fn find_time_after_end(job: &Job<'_>, option: &str, consequence: &str) -> Option<OptionError> {
    let end = job.setup.duration;
    let table = job.options.table_paths().iter().find(|table| time_in(job, table, option) >= end)?;
    let message = format!("the run ends at {}, so {consequence}; write an earlier time, or raise duration", format_duration(end));
    Some(OptionError::at(&format!("{table}.{option}"), message))
}

fn find_retry_without_refusals(job: &Job<'_>) -> Option<OptionError> {
    job.options.table_paths().iter().find_map(|call| {
        let ["service", _, "call", name] = call.split('.').collect::<Vec<_>>()[..] else { return None };
        let callee = format!("service.{name}");
        let refuses =
            value_in(job, &callee, "connections") == Some(OptionValue::Flag(true)) || time_in(job, &callee, "drain-at") > 0;
        (value_in(job, call, "retry-on") == Some(OptionValue::Choice("connect-failure")) && !refuses).then(|| {
            let message =
                format!("{name} never refuses a connection, so no failure is retried; give it connections = true or drain-at");
            OptionError::at(&format!("{call}.retry-on"), message)
        })
    })
}

/// `None` if the table omits the option.
fn value_in(job: &Job<'_>, table: &str, option: &str) -> Option<OptionValue> {
    job.options.get(&format!("{table}.{option}"))
}

fn time_in(job: &Job<'_>, table: &str, option: &str) -> Nanos {
    if let Some(OptionValue::Duration(time)) = value_in(job, table, option) { time } else { 0 }
}
