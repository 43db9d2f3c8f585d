//! `quorate trace`: records one run and prints it as a diagram, a log or tables.

use crate::event_tables::{Encoding, write_tables};
use crate::files::write_file;
use crate::flags::{TraceFlags, TraceFormat};
use crate::loading::table_plan::{TableChanges, load_plan, select_cell};
use crate::loading::{Loader, ScenarioInput, tables};
use crate::running::cell::CellRun;
use crate::running::overview::{JournalledRun, run_with_journal, warn_unless_packets};
use crate::running::page::page_captions;
use crate::running::story::{describe_run, tell_run};
use crate::running::viewer::{embedded_run, why_command};
use crate::terminal::{CliError, Status, classify_failure, print_raw, print_to_stderr};
use quorate_check::visible::one_line;
use quorate_engine::state::log::StateDetail;
use quorate_engine::trace::{Trace, TraceSelection};
use quorate_engine::{NodeId, NodeSet, Time};
use quorate_playground::pictures::viewed_selection;
use quorate_run::event_tables::event_tables;
use quorate_run::run::logged::log_seed;
use quorate_run::run::states::trace_with_states;
use quorate_run::run::{RunReport, Verify, run_seed, trace_seed};
use quorate_scenario::plan::Plan;
use quorate_trace::html::render_page;
use quorate_trace::{RunInfo, chrome, diagram, jsonl, otlp, selection_for, shiviz};
use std::path::Path;

/// Runs a seed and writes its trace. If no time range is given, a preliminary run chooses one.
pub(crate) fn write_trace(loader: &Loader, flags: &TraceFlags) -> Result<Status, CliError> {
    let scenario = ScenarioInput::new(loader, &flags.file, &flags.set);
    let cell = match &flags.cell {
        Some(cell) => load_cell(scenario, cell, flags.seed)?,
        None => {
            let plan = scenario.load()?;
            let seed = flags.seed.unwrap_or(plan.seed);
            CellRun { plan, seed, start: None, measured: None }
        }
    };
    let (plan, seed, start) = (cell.plan.for_seed(cell.seed), cell.seed, cell.start);
    let run_error = |failure| match flags.cell {
        Some(_) => classify_failure(&failure, format!("{}, seed {seed}: {failure}", plan.summary)),
        None => scenario.run_error(seed, &failure),
    };
    if flags.values && (flags.output_format() != TraceFormat::Jsonl || plan.protocol.is_opaque) {
        return Err(CliError::Input("--values applies only to --to jsonl, and not to programs".to_string()));
    }
    if let Some((folder, encoding)) = output_of_tables(flags)? {
        let run = log_seed(&plan, seed).map_err(run_error)?;
        run.caveats.lines().iter().for_each(|line| crate::terminal::print_to_stderr(&format!("warning: {}\n", one_line(line))));
        let tables = event_tables(&run, !flags.no_fields).map_err(CliError::Input)?;
        return write_tables(folder, encoding, tables).map(|()| Status::Held);
    }
    let (from, until) = (flags.from.map(Time).or(start.filter(|_| flags.until.is_none())), flags.until.map(Time));
    if from.unwrap_or(Time::ZERO) >= until.unwrap_or(Time::NEVER) {
        return Err(CliError::Input("--from must be before --until".to_string()));
    }
    if flags.packets && matches!(flags.output_format(), TraceFormat::Blocks | TraceFormat::Logs) {
        return Err(CliError::Input("--to blocks and --to logs show no packets; remove --packets".to_string()));
    }
    if flags.output_format() == TraceFormat::Blocks {
        if flags.nodes.is_some() || flags.past {
            return Err(CliError::Input("--to blocks shows the blocks of all nodes; remove --nodes and --past".to_string()));
        }
        let report = run_seed(&plan, seed, Verify::IfExpected).map_err(run_error)?;
        let period = from.unwrap_or(Time::ZERO)..until.unwrap_or(Time::NEVER);
        let picture = quorate_trace::blocks::svg(&report.evidence, period, &describe_run(&plan, &report));
        return write_output(flags, &picture.map_err(|reason| CliError::Input(format!("--to blocks: {reason}")))?);
    }
    let last_node = NodeId(plan.nodes - 1);
    if let Some(highest_node) = flags.nodes.as_ref().and_then(NodeSet::last).filter(|highest_node| *highest_node > last_node) {
        return Err(CliError::Input(format!(
            "--nodes includes {}, but the last node of the scenario is {}",
            highest_node.0, last_node.0
        )));
    }
    let requested = TraceSelection {
        from: from.unwrap_or(Time::ZERO),
        until: until.unwrap_or(Time::NEVER),
        nodes: flags.nodes.clone(),
        ..TraceSelection::default()
    };
    if flags.output_format() == TraceFormat::Logs {
        if !plan.protocol.starts_programs {
            return Err(CliError::Input(format!(
                "--to logs: only real programs have logs; use --to jsonl for {}",
                plan.protocol.name
            )));
        }
        if flags.past || flags.epoch.is_some() {
            return Err(CliError::Input(
                "--to logs takes neither --past nor --epoch; choose a period with --from and --until".to_string(),
            ));
        }
        let (report, _) = trace_seed(&plan, seed, TraceSelection { events_max: 0, ..requested }).map_err(run_error)?;
        return write_output(flags, report.evidence[quorate_program::LOGS].as_str().unwrap_or_default());
    }
    let node_count = flags.nodes.as_ref().map_or(u64::from(plan.nodes), NodeSet::len);
    if matches!(flags.output_format(), TraceFormat::Shiviz) && node_count > shiviz::HOSTS_MAX as u64 {
        return Err(CliError::Input(format!(
            "a log for ShiViz can have at most {} nodes, not {node_count}, because each event has a vector clock of all nodes; \
             choose some with --nodes, such as --nodes 0..20",
            shiviz::HOSTS_MAX
        )));
    }
    let is_otlp = flags.output_format() == TraceFormat::Otlp;
    if flags.epoch.is_some() && !is_otlp {
        return Err(CliError::Input("--epoch applies only to --to otlp".to_string()));
    }
    if flags.output_format() == TraceFormat::Svg
        && !selects_events(flags)
        && let Some(svg) = cell.marked_svg().map_err(run_error)?
    {
        return write_output(flags, &svg);
    }
    // The causal past consists of packets.
    let journalled = match flags.output_format() == TraceFormat::Svg && !flags.packets && !flags.past {
        true => run_with_journal(&plan, seed, requested.clone(), None).map_err(run_error)?,
        false => None,
    };
    if let Some(JournalledRun { run_info, overview: Some(overview), .. }) = &journalled {
        return write_output(flags, &diagram::overview_svg(overview, run_info));
    }
    let selection = if from.is_none() && until.is_none() && !is_otlp && flags.output_format() != TraceFormat::Text {
        let first_run = journalled.map_or_else(|| run_seed(&plan, seed, Verify::IfExpected), |run| Ok(run.report));
        let first_run = first_run.map_err(run_error)?;
        match flags.output_format() {
            TraceFormat::Html => viewed_selection(&first_run, flags.nodes.clone()),
            _ => selection_for(first_run.whole(), &first_run.checks, flags.nodes.clone()),
        }
    } else {
        requested
    };
    let traced = match state_detail(&plan, flags) {
        Some(detail) => trace_with_states(&plan, seed, selection, detail),
        None => trace_seed(&plan, seed, selection),
    };
    let (report, mut trace) = traced.map_err(run_error)?;
    if flags.packets {
        warn_unless_packets(&trace);
    }
    let has_chosen_start = from.is_none() && trace.selection.from > Time::ZERO;
    if has_chosen_start && matches!(flags.output_format(), TraceFormat::Jsonl | TraceFormat::Chrome) {
        // The user has not asked to skip the earlier events, so the header counts them as left out.
        // They are recorded, because the count of unrecorded events includes facts that a trace of programs does not show.
        let before = TraceSelection { until: trace.selection.from, nodes: flags.nodes.clone(), ..TraceSelection::default() };
        let (_, earlier) = trace_seed(&plan, seed, before).map_err(run_error)?;
        trace.omitted_events += earlier.events.len() as u64 + earlier.omitted_events;
    }
    let run_info = describe_run(&plan, &report);
    if flags.past {
        trace = quorate_trace::with_reported_violations(&trace, &run_info).into_owned();
        let Some(violation) = trace.first_violation() else {
            return Err(CliError::Input(format!("--past: seed {seed} has no violation among the recorded events")));
        };
        trace.retain_causal_past(violation);
    }
    let text = match flags.output_format() {
        TraceFormat::Svg => diagram::svg(&trace, &run_info),
        TraceFormat::Text => tell_run(&trace, &run_info, &report),
        TraceFormat::Html => {
            let why = why_command(scenario, seed).filter(|_| flags.cell.is_none());
            let run_info = page_captions(&plan, run_info.clone());
            render_page(None, Some((&trace, &run_info, &embedded_run(&report, &trace, &run_info, why.as_deref()))))
        }
        TraceFormat::Blocks | TraceFormat::Logs | TraceFormat::Parquet | TraceFormat::Csv => {
            unreachable!("these are written above")
        }
        TraceFormat::Shiviz => {
            if shiviz::has_too_many_hosts(&trace) {
                let limit = shiviz::HOSTS_MAX;
                print_to_stderr(&format!(
                    "note: the log has only the selected nodes and no clients, to stay within {limit} hosts\n"
                ));
            }
            shiviz::export(&trace, &run_info)
        }
        TraceFormat::Otlp => export_spans(&trace, &run_info, &report, flags.epoch.unwrap_or(otlp::DEFAULT_EPOCH))?,
        TraceFormat::Chrome => chrome::export(&trace, &run_info),
        TraceFormat::Jsonl => jsonl::export(&trace, &RunInfo { failures: report.failures(), ..run_info }),
    };
    write_output(flags, &text)
}

fn state_detail(plan: &Plan, flags: &TraceFlags) -> Option<StateDetail> {
    match flags.output_format() {
        TraceFormat::Text if plan.protocol.state.is_empty() => Some(StateDetail::Private),
        TraceFormat::Svg | TraceFormat::Text => Some(StateDetail::Declared),
        format => (format == TraceFormat::Html || flags.values).then_some(StateDetail::Private),
    }
}

fn selects_events(flags: &TraceFlags) -> bool {
    flags.from.is_some() || flags.until.is_some() || flags.nodes.is_some() || flags.past || flags.packets
}

/// Where and how to write tables, if the flags ask for them.
fn output_of_tables(flags: &TraceFlags) -> Result<Option<(&Path, Encoding)>, CliError> {
    let mistake = match (Encoding::of(flags.to)?, &flags.out) {
        (None, _) if flags.no_fields => "--no-fields applies only to --to parquet and --to csv",
        (None, _) => return Ok(None),
        _ if selects_events(flags) => {
            "tables always have all events of a run; remove --from, --until, --nodes, --past and --packets"
        }
        _ if flags.epoch.is_some() => "--epoch applies only to --to otlp",
        (Some(_), None) => "each table is a file; name their folder, as in --out events",
        (Some(encoding), Some(folder)) => return Ok(Some((folder, encoding))),
    };
    Err(CliError::Input(mistake.to_string()))
}

fn write_output(flags: &TraceFlags, text: &str) -> Result<Status, CliError> {
    match &flags.out {
        Some(path) => write_file(path, text)?,
        None => print_raw(text)?,
    }
    Ok(Status::Held)
}

fn export_spans(trace: &Trace, run_info: &RunInfo, report: &RunReport<'_>, epoch: u32) -> Result<String, CliError> {
    if let Some(last) = trace.events.last().filter(|_| trace.omitted_events > 0) {
        let (count, end) = (trace.omitted_events, last.at);
        print_to_stderr(&format!(
            "note: the spans end at {end} and omit {count} events; choose a part with --from and --until\n"
        ));
    }
    let requests = otlp::export(trace, run_info, &report.plan.settings.roles, report.outcome.digest, epoch);
    if requests.is_empty() {
        let reason = "--to otlp: no recorded event belongs to a client's operation; --to chrome shows all events";
        return Err(CliError::Input(reason.to_string()));
    }
    if requests.len() > 1 {
        let (count, limit_mib) = (requests.len(), otlp::REQUEST_BYTES_MAX >> 20);
        print_to_stderr(&format!("note: the spans need {count} requests below {limit_mib} MiB; send each line by itself\n"));
    }
    Ok(requests.concat())
}

fn load_cell(scenario: ScenarioInput<'_>, text: &str, seed: Option<u64>) -> Result<CellRun, CliError> {
    let table = load_plan(
        scenario.loader,
        &tables::resolve(scenario.path)?,
        TableChanges { set: scenario.sets, ..TableChanges::default() },
    )?;
    let cell = select_cell(&table, text)?;
    cell.note.iter().for_each(|note| print_to_stderr(&format!("note: {}\n", one_line(note))));
    CellRun::new(&table, &cell, seed).map_err(|failure| classify_failure(&failure, format!("{}: {failure}", table.name())))
}
