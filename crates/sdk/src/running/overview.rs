//! Records the overview of a run of servers, which stories and diagrams show unless the user asks for packets.

use super::story::describe_run;
use crate::terminal::print_to_stderr;
use quorate_engine::trace::{Trace, TraceSelection};
use quorate_program::JOURNAL;
use quorate_run::run::{RunFailure, RunReport, trace_seed};
use quorate_scenario::plan::Plan;
use quorate_trace::RunInfo;
use quorate_trace::overview::Overview;

pub(crate) struct JournalledRun<'p> {
    pub(crate) report: RunReport<'p>,
    pub(crate) run_info: RunInfo,
    /// `None` unless the nodes are machines that exchange nothing but packets.
    pub(crate) overview: Option<Overview>,
}

/// Returns `None`, and runs nothing, unless the plan starts programs. The overview explains only `property`, if that is given.
pub(crate) fn run_with_journal<'p>(
    plan: &'p Plan,
    seed: u64,
    selection: TraceSelection,
    property: Option<&str>,
) -> Result<Option<JournalledRun<'p>>, RunFailure> {
    if !plan.protocol.starts_programs {
        return Ok(None);
    }
    let (report, trace) = trace_seed(plan, seed, TraceSelection { events_max: 0, ..selection })?;
    let mut run_info = describe_run(plan, &report);
    run_info.failures.retain(|(name, _)| property.is_none_or(|property| property == name));
    let overview = report.evidence.get(JOURNAL).map(|journal| Overview::new(trace, journal, &run_info));
    Ok(Some(JournalledRun { report, run_info, overview }))
}

/// Call this if the user has passed `--packets`.
pub(crate) fn warn_unless_packets(trace: &Trace) {
    if !trace.program_names().is_some_and(|names| names.has_machines) {
        print_to_stderr("warning: --packets has no effect, because only servers and machines send packets\n");
    }
}
