//! `quorate advise`: recommends a replication mechanism for an operation. The user's answers select the candidate mechanisms and
//! the requirements. The command simulates every candidate, and recommends the cheapest one whose measured consistency and
//! availability meet the requirements.

mod questions;

use crate::built_in::library;
use crate::built_in::version::with_commit;
use crate::flags::AdviseFlags;
use crate::loading::Loader;
use crate::loading::table_plan::{TableChanges, plan_table};
use crate::running::table::run_plan;
use crate::terminal::{CliError, SourceTexts, Status, append_rows, append_wrapped, print_as};
use questions::{Network, Requirements};
use quorate_engine::collections::CompactSort;
use quorate_lab_core::table::{self, Cell, ComparisonReport, TableReport};
use serde_json::{Value, json};
use std::io::{BufRead, IsTerminal};

/// The built-in comparison that declares the mechanisms, networks and guarantees.
const BASE_TABLE: &str = "guarantees";

// Column names of the generated table.
const TIME: &str = "time to answer";
const MESSAGES: &str = "messages a change";
const GUARANTEE: &str = "strongest guarantee not refuted";
const CRASH: &str = "a node is down";
const MAJORITY: &str = "majority side";
const MINORITY: &str = "minority side";

/// Among alternatives whose times are within this factor of the shortest, the one with the fewest messages wins.
const TIME_TIE_FACTOR: f64 = 1.1;

/// Faults are simulated on at most this many nodes, because the cost of a PBFT view change is cubic in the cluster size. In
/// larger clusters, costs are measured with a single seed.
const FAULT_NODES_MAX: u32 = 25;

/// How well one candidate mechanism meets the requirements.
struct Assessment<'a> {
    name: &'a str,
    /// The requirements that its runs did not meet.
    shortcomings: Vec<String>,
    /// Properties that the mechanism lacks, but that the operation does not need.
    gives_up: Vec<String>,
    /// Whether the mechanism relies on the view server of primary-backup, which is a single point of failure.
    has_view_server: bool,
    time: f64,
    messages: f64,
    /// The time and the messages as the table shows them.
    costs: String,
}

pub(crate) fn advise(loader: &Loader, flags: &AdviseFlags) -> Result<Status, CliError> {
    let path = library::tables().find(|path| path.file_stem().is_some_and(|name| name == BASE_TABLE));
    let path = path.ok_or_else(|| crate::built_in::features::needs_protocols("advise"))?;
    let requirements = {
        let mut input = std::io::stdin().lock();
        let is_interactive = input.is_terminal();
        questions::collect(flags, is_interactive.then_some(&mut input as &mut dyn BufRead))?
    };
    let texts = SourceTexts::generated("advice", comparison_file(&requirements));
    let table = table::parse(&texts.source()).map_err(|errors| CliError::InvalidFile(errors, Box::new(texts.clone())))?;
    let seeds = (requirements.nodes > FAULT_NODES_MAX).then_some(1);
    let report = run_plan(
        &plan_table(loader, &path, table, &texts, TableChanges { seeds, ..TableChanges::default() })?,
        flags.threads,
        "runs",
    )?;
    let comparison = report.comparison.as_ref().expect("the generated table is a comparison");
    let assessments: Vec<Assessment<'_>> =
        (0..report.rows.len()).map(|row| assess(&requirements, &report, comparison, row)).collect();
    let best = cheapest(&assessments);
    print_as(
        flags.format,
        || to_text(&requirements, comparison, &assessments, &best),
        || to_json(&requirements, &report, &assessments, &best),
    )
}

/// Returns the weakest guarantee that is sufficient for the operation, and the reason.
fn required_guarantee(requirements: &Requirements) -> (&'static str, &'static str) {
    match requirements {
        Requirements { liars: true, .. } => ("linearizable, one liar", "a node may be malicious"),
        Requirements { fresh_reads: true, .. } => ("linearizable", "reads must be fresh"),
        Requirements { commutes: false, .. } => ("sequential", "changes do not commute and need a total order"),
        Requirements { .. } => ("strong eventual", "changes commute and reads may be stale, but no change may be lost"),
    }
}

/// Generates the table file that compares the candidates.
fn comparison_file(requirements: &Requirements) -> String {
    let mut alternatives = vec![if requirements.commutes { "CRDT counter" } else { "CRDT, gossip" }];
    alternatives.extend(["leader, asynchronous", "leader, synchronous", "Raft"]);
    alternatives.extend((requirements.natural_key && requirements.nodes > 3).then_some("Raft, shard of 3"));
    // Plain quorum writes cannot order changes that depend on each other, so those need Paxos.
    let leaderless = if requirements.commutes { "multi-region, quorum" } else { "quorum store, Paxos" };
    alternatives.extend((requirements.nodes <= FAULT_NODES_MAX).then_some(leaderless));
    alternatives.extend(["two-phase commit", "PBFT"]);
    alternatives.extend(requirements.liars.then_some("HotStuff"));
    let network = match requirements.network {
        Network::Named(name) => format!("network = \"{name}\""),
        Network::Latency(nanos) => {
            format!("set = {{ \"parameters.latency\" = \"{nanos}ns\" }}")
        }
    };
    let (nodes, fault_nodes) = (requirements.nodes, requirements.nodes.min(FAULT_NODES_MAX));
    let dollars = match requirements.network {
        Network::Named("three-zones" | "five-regions") => {
            format!("{{ name = \"dollars a million\", shows = \"dollars\", {network} }},")
        }
        _ => String::new(),
    };
    format!(
        r#"schema = 2
name = "advice"
summary = "The alternatives for one operation."
source = "quorate advise"
from = "{BASE_TABLE}"
nodes = {nodes}
seeds = 2
compare = {alternatives:?}
quantities = [
    {{ name = "{TIME}", shows = "time", section = "What one change costs", {network} }},
    {{ name = "{MESSAGES}", shows = "messages", {network} }},
    {{ name = "bytes", shows = "bytes", {network} }},
    {{ name = "forced writes", shows = "forced-writes", {network} }},
    {dollars}
    {{ name = "{CRASH}", shows = "crash-writes", nodes = {fault_nodes}, section = "Changes during faults, on {fault_nodes} nodes in one region" }},
    {{ name = "{MAJORITY}", shows = "majority-writes", nodes = {fault_nodes} }},
    {{ name = "{MINORITY}", shows = "minority-writes", nodes = {fault_nodes} }},
    {{ name = "{GUARANTEE}", shows = "guarantee", nodes = {fault_nodes} }},
]
"#
    )
}

fn assess<'a>(requirements: &Requirements, report: &'a TableReport, comparison: &ComparisonReport, row: usize) -> Assessment<'a> {
    let name = report.rows[row].name.as_str();
    let cell = |column: &str| -> &Cell { report.cell(name, column).expect("the generated table has this column") };
    let word = |column: &str| cell(column).word.as_deref().unwrap_or("unknown");
    // A guarantee that is not in the list, such as "none", ranks below all listed ones.
    let is_at_least = |required: &str| {
        let rank = |name: &str| comparison.guarantees.iter().position(|other| other == name).unwrap_or(usize::MAX);
        rank(word(GUARANTEE)) <= rank(required)
    };
    let (mut shortcomings, mut gives_up) = (Vec::new(), Vec::new());
    if !is_at_least(required_guarantee(requirements).0) {
        shortcomings.push(match requirements.liars {
            true => "does not tolerate a byzantine node".to_string(),
            false => format!("its strongest guarantee is {}", word(GUARANTEE)),
        });
    } else if !is_at_least("linearizable") {
        gives_up.push("fresh reads".to_string());
    }
    let failure = |column: &str| match word(column) {
        "works" => None,
        "waits" => Some("changes wait"),
        "refuses" => Some("changes are refused"),
        _ => Some("not all changes succeed"),
    };
    shortcomings.extend(failure(CRASH).map(|failure| format!("{failure} while a node is down")));
    let in_partition = match (failure(MAJORITY), failure(MINORITY)) {
        (None, None) => None,
        (None, Some(failure)) => Some((failure, "the minority side")),
        (Some(failure), None) => Some((failure, "the majority side")),
        (Some(failure), Some(_)) => Some((failure, "both sides of the partition")),
    };
    match in_partition {
        Some((failure, sides)) if requirements.offline_writes => shortcomings.push(format!("{failure} on {sides}")),
        Some((_, sides)) => gives_up.push(format!("changes on {sides}")),
        None => {}
    }
    let costs = cell(TIME).measured.zip(cell(MESSAGES).measured);
    if costs.is_none() {
        shortcomings.push("a change did not complete on this network".to_string());
    }
    let (time, messages) = costs.unwrap_or_default();
    let [time_text, messages_text] = [TIME, MESSAGES].map(|column| comparison.cell_text(report, row, column).unwrap_or_default());
    let costs = format!("{time_text} and {messages_text} messages");
    Assessment { name, shortcomings, gives_up, has_view_server: comparison.extra_nodes[row] > 0, time, messages, costs }
}

/// Returns the sufficient alternatives that tie for the lowest cost, preferring those without a single point of failure.
fn cheapest<'a>(assessments: &'a [Assessment<'a>]) -> Vec<&'a Assessment<'a>> {
    let sufficient = assessments.iter().filter(|assessment| assessment.shortcomings.is_empty());
    let shortest_time = sufficient.clone().map(|assessment| assessment.time).fold(f64::INFINITY, f64::min);
    let fastest = sufficient.filter(|assessment| assessment.time <= shortest_time * TIME_TIE_FACTOR);
    let fewest_messages = fastest.clone().map(|assessment| assessment.messages).fold(f64::INFINITY, f64::min);
    let mut best: Vec<_> = fastest.filter(|assessment| assessment.messages <= fewest_messages).collect();
    best.compact_sort_by_key(|assessment| assessment.has_view_server);
    best
}

/// Says what the choice costs, and which suitable alternative is faster or sends fewer messages.
fn explain_choice(choice: &Assessment<'_>, tied: &[&Assessment<'_>], assessments: &[Assessment<'_>]) -> String {
    let suitable = || assessments.iter().filter(|other| other.shortcomings.is_empty() && other.name != choice.name);
    let untied = || suitable().filter(|other| tied.iter().all(|tied| tied.name != other.name));
    let faster = untied().filter(|other| other.time < choice.time).min_by(|a, b| a.time.total_cmp(&b.time));
    let leaner = untied().filter(|other| other.messages < choice.messages).min_by(|a, b| a.messages.total_cmp(&b.messages));
    let mut text = format!("{}. A change takes {}.", choice.name, choice.costs);
    text.extend(faster.map(|other| format!(" \"{}\" is slightly faster, but sends more messages: {}.", other.name, other.costs)));
    text.extend(leaner.map(|other| format!(" \"{}\" sends fewer messages, but is slower: {}.", other.name, other.costs)));
    for other in tied {
        let drawback = if other.has_view_server && !choice.has_view_server {
            ", but its view server is a single point of failure"
        } else {
            ""
        };
        text += &format!(" \"{}\" costs about the same, {}{drawback}.", other.name, other.costs);
    }
    if suitable().next().is_none() {
        text += " No other alternative is suitable.";
    } else if faster.is_none() && leaner.is_none() && untied().next().is_some() {
        text += " No other suitable alternative is faster or sends fewer messages.";
    }
    text
}

fn to_text(
    requirements: &Requirements,
    comparison: &ComparisonReport,
    assessments: &[Assessment<'_>],
    best: &[&Assessment<'_>],
) -> String {
    let (guarantee, reason) = required_guarantee(requirements);
    let partition = if requirements.offline_writes { ", and on both sides of a partition" } else { "" };
    let mut text = String::new();
    let introduction = format!(
        "The operation needs the guarantee \"{guarantee}\", because {reason}. Changes must succeed while one of the {} nodes is down{partition}.",
        requirements.nodes
    );
    append_wrapped(&mut text, "", &introduction);
    text += &comparison.matrix_text();
    text += "\nMeets the requirements?\n";
    let verdict = |assessment: &Assessment<'_>| match (&assessment.shortcomings[..], &assessment.gives_up[..]) {
        ([], []) => "yes".to_string(),
        ([], gives_up) => format!("yes; gives up {}", gives_up.join(" and ")),
        (shortcomings, _) => format!("no: {}", shortcomings.join("; ")),
    };
    append_rows(&mut text, 2, &assessments.iter().map(|assessment| (assessment.name, verdict(assessment))).collect::<Vec<_>>());
    text.push('\n');
    append_wrapped(
        &mut text,
        "",
        "The \"leader\" rows use primary-backup. Failover relies on a single view server, which never fails in these runs.",
    );
    text.push('\n');
    let advice = match best.split_first() {
        Some((choice, tied)) => explain_choice(choice, tied, assessments),
        None if requirements.liars && requirements.nodes < 4 => {
            "none is suitable. Tolerating one byzantine node requires four nodes.".to_string()
        }
        None if requirements.liars && requirements.offline_writes => {
            "none is suitable. The alternatives that tolerate a byzantine node need more than two thirds of the nodes for a \
            change, so both sides of a partition cannot accept changes. Let changes wait during a partition."
                .to_string()
        }
        None if requirements.offline_writes && (requirements.fresh_reads || !requirements.commutes) => {
            "none is suitable. The two sides of a partition cannot both accept changes and agree on their order. \
            Make the changes commute and allow stale reads, or let the minority wait."
                .to_string()
        }
        None => "none is suitable for this cluster size and network.".to_string(),
    };
    append_wrapped(&mut text, "Advice: ", &advice);
    text
}

fn to_json(requirements: &Requirements, report: &TableReport, assessments: &[Assessment<'_>], best: &[&Assessment<'_>]) -> Value {
    let alternative = |assessment: &Assessment<'_>| json!({ "name": assessment.name, "shortcomings": assessment.shortcomings, "gives_up": assessment.gives_up });
    with_commit(json!({
        "quorate": env!("CARGO_PKG_VERSION"),
        "needs": required_guarantee(requirements).0,
        "advice": best.first().map(|choice| choice.name),
        "tied": best.iter().skip(1).map(|other| other.name).collect::<Vec<_>>(),
        "alternatives": assessments.iter().map(alternative).collect::<Vec<Value>>(),
        "table": report.to_json(),
    }))
}
