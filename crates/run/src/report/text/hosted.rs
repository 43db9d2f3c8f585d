//! The lines of the short report that only runs of real programs have: the figures that Maelstrom reports.

use quorate_engine::collections::ChunkSet;
use quorate_engine::fault::Fault;
use quorate_engine::outcome::Outcome;
use quorate_engine::workload::{LoadModel, Population};
use quorate_harness::hosted::{COMMAND, REAL_TIME, WORKLOAD};
use quorate_harness::options::OptionValue;
use quorate_scenario::escape::one_line;
use quorate_scenario::metrics::Unit;
use quorate_scenario::numbers::{count_with_noun, format_nanos, format_number, format_value};
use quorate_scenario::plan::{FaultAction, FaultEntry, Plan};

/// Names the servers, the command and the workload.
pub(super) fn describe_program(plan: &Plan) -> String {
    let time = if plan.options.flag(REAL_TIME) { " in real time (the run will not repeat)" } else { "" };
    let mut programs = servers(plan);
    programs.extend(Some(plan.options.words(COMMAND).join(" ")).filter(|command| !command.is_empty()));
    let programs = if programs.is_empty() { "the programs of the roles".to_string() } else { programs.join(" with ") };
    let (tests, is_command) =
        (plan.integration_tests(), |path: &str| path == COMMAND || path.starts_with("role.") && path.ends_with(".command"));
    let has_command = plan.options.iter().any(|(path, value)| is_command(path) && value != OptionValue::Words(Vec::new()));
    if !tests.is_empty() && !has_command {
        return format!("{}, tested by {}", one_line(&programs), one_line(&tests.join(" and ")));
    }
    format!("{}{time}, workload {}", one_line(&programs), plan.options.choice(WORKLOAD))
}

/// The distinct programs in the options `server`, without their arguments.
fn servers(plan: &Plan) -> Vec<String> {
    let programs = plan.options.iter().filter_map(|(path, value)| match value {
        OptionValue::Words(words) if path.rsplit('.').next() == Some("server") => words.into_iter().next(),
        _ => None,
    });
    programs.collect::<ChunkSet<_>>().into_iter().collect()
}

/// Returns `(label, sentence)` pairs, or nothing for other protocols. `value_of` looks up a metric.
pub(super) fn facts(plan: &Plan, value_of: impl Fn(&str) -> Option<f64>) -> Vec<(&'static str, String)> {
    if !plan.protocol.starts_programs {
        return Vec::new();
    }
    let messages = value_of("per_op.server_messages").zip(value_of("per_op.all_messages")).map(|(servers, all)| {
        (
            "Messages",
            format!("{} per operation between servers, {} with those of clients", format_number(servers), format_number(all)),
        )
    });
    let quantiles = [("median", "p50"), ("p95", "p95"), ("p99", "p99"), ("maximum", "max")].into_iter().map(|(word, suffix)| {
        // Probes show this better than the reads of clients.
        let value = value_of(&format!("stable.latency_{suffix}")).filter(|_| !plan.has_probes());
        value.map(|value| format!("{word} {}", format_value(value, Unit::Seconds)))
    });
    let latencies = quantiles.collect::<Option<Vec<_>>>().map(|parts| ("Stable after", parts.join(", ")));
    let sent: f64 = ["ops.ok", "ops.refused", "ops.unknown"].into_iter().filter_map(&value_of).sum();
    let asked = requests_at_full_rate(plan);
    let shortfall = (asked > REQUESTS_MIN && sent < asked / 2.0 && messages.is_some()).then(|| {
        ("Load", format!("clients waited so long that they sent {sent} of about {} requests", format_number(libm::round(asked))))
    });
    let commands = ["ok", "failed", "skipped"].into_iter().filter_map(|result| {
        let count = value_of(&format!("commands.{result}")).filter(|count| *count > 0.0)?;
        Some(format!("{} {result}", format_number(count)))
    });
    let commands = Some(("Commands", commands.collect::<Vec<_>>().join(", "))).filter(|(_, counts)| !counts.is_empty());
    let tolerated = [
        ("queue.excused", "acknowledged element", "missing, which dequeues without an answer may have taken"),
        ("queue.duplicates", "element", "dequeued again"),
    ];
    let tolerated = tolerated.into_iter().filter_map(|(metric, noun, rest)| {
        Some(format!("{} {rest}", count_with_noun(value_of(metric).filter(|count| *count > 0.0)? as u64, noun)))
    });
    let tolerated = Some(("Tolerated", tolerated.collect::<Vec<_>>().join("; "))).filter(|(_, counts)| !counts.is_empty());
    let lost_changes = value_of("disk.records_lost").filter(|count| *count > 0.0);
    let disks = lost_changes.map(|count| ("Disks", format!("crashes lost {}", count_with_noun(count as u64, "unsynced change"))));
    let disks =
        disks.or_else(|| keeps_unsynced_files(plan).then(|| ("Disks", "in real time, crashes lose no written data".to_string())));
    let unread = value_of("crashes.unread").filter(|count| *count > 0.0).map(|count| {
        let remedy = "read more, use more keys, or raise max-writes-per-key";
        (
            "Unchecked",
            format!(
                "after {}, no earlier write was read, so a loss would not show; {remedy}",
                count_with_noun(count as u64, "crash")
            ),
        )
    });
    unread.into_iter().chain(commands).chain(disks).chain(tolerated).chain(shortfall).chain(messages).chain(latencies).collect()
}

/// Says if a program has ended the run early, and how often the leader of servers has changed.
pub(super) fn course_facts(plan: &Plan, outcome: &Outcome) -> Vec<(&'static str, String)> {
    if !plan.protocol.starts_programs {
        return Vec::new();
    }
    let end =
        outcome.violations.first().map(|violation| ("Ended", format!("at {}, by the failure", format_nanos(violation.at.0))));
    let elections = outcome.fact_counts.iter().find(|(name, _)| *name == "elected").map_or(0, |(_, count)| *count);
    let caution = "a deposed leader may still claim to lead, so take the outage from writes.longest_gap";
    let changes = (elections > 1).then(|| ("Leaders", format!("{}; {caution}", count_with_noun(elections - 1, "change"))));
    end.into_iter().chain(changes).collect()
}

/// Whether the scenario crashes programs that write to real folders.
fn keeps_unsynced_files(plan: &Plan) -> bool {
    let is_crash = |entry: &FaultEntry| matches!(entry.action, FaultAction::Single(Fault::Crash(..)));
    plan.options.flag(quorate_harness::hosted::REAL_TIME) && plan.faults.iter().any(is_crash)
}

/// Fewer requests could be half as many by chance.
const REQUESTS_MIN: f64 = 40.0;

/// The number of requests that the clients with `one-at-a-time` send if they never wait.
fn requests_at_full_rate(plan: &Plan) -> f64 {
    let populations = plan.populations.iter().filter(|entry| entry.odds.is_always()).map(|entry| &entry.population);
    let count = |population: &Population| match &population.load_model {
        _ if plan.request_trace(population).is_some_and(|trace| !trace.times.is_empty()) => plan.rows_due(population) as f64,
        LoadModel::Open { interval } => population.until.since(population.from) as f64 / interval.distribution().mean(),
        _ => 0.0,
    };
    populations.filter(|population| population.is_one_at_a_time).map(count).sum()
}
