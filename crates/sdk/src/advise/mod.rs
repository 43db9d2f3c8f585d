//! `quorate advise`: turns what an operation needs into a comparison of mechanisms, runs it, and recommends the cheapest
//! mechanism whose measured guarantee and availability suffice. The answers choose the alternatives and the requirements; only
//! the runs decide which alternative meets them.

mod questions;

use crate::flags::AdviseFlags;
use crate::layout::{append_rows, append_wrapped};
use crate::library;
use crate::output::{CliError, Status, print_as};
use crate::scenario_file::SourceTexts;
use crate::table::{plan_table, run_plan};
use crate::version::with_commit;
use questions::{Needs, Network};
use quorate_harness::registry::Registry;
use quorate_lab::table::{self, Cell, ComparisonReport, TableReport};
use serde_json::{Value, json};
use std::io::{BufRead, IsTerminal};

/// The built-in comparison that declares the mechanisms, networks and guarantees.
const DECLARATIONS: &str = "guarantees";

const TIME: &str = "time to answer";
const MESSAGES: &str = "messages a change";
const GUARANTEE: &str = "strongest guarantee not refuted";
const CRASH: &str = "a node is down";
const MAJORITY: &str = "majority side";
const MINORITY: &str = "minority side";

/// Among alternatives whose times are within this factor of the shortest, the one with the fewest messages wins.
const TIME_TIE_FACTOR: f64 = 1.1;

/// Faults are simulated on at most this many nodes, because a view change of PBFT takes cubic work. Beyond this size, costs are
/// measured with one seed.
const FAULT_NODES_MAX: u32 = 25;

/// An alternative with the requirements that its runs did not meet.
struct Assessment<'a> {
    name: &'a str,
    shortcomings: Vec<String>,
    /// What the alternative lacks although the operation does not need it.
    gives_up: Vec<String>,
    /// The only extra node among the alternatives is the view server of primary-backup, a single point of failure.
    has_view_server: bool,
    time: f64,
    messages: f64,
}

pub(crate) fn advise(registry: &Registry, flags: &AdviseFlags) -> Result<Status, CliError> {
    let path = library::tables().find(|path| path.file_stem().is_some_and(|name| name == DECLARATIONS));
    let path =
        path.ok_or_else(|| CliError::Input("advice needs quorate's feature protocols; build this program with it".to_string()))?;
    let needs = {
        let mut input = std::io::stdin().lock();
        let is_interactive = input.is_terminal();
        questions::collect(flags, is_interactive.then_some(&mut input as &mut dyn BufRead))?
    };
    let texts = SourceTexts::generated("advice", comparison_file(&needs));
    let table = table::parse(&texts.source()).map_err(|errors| CliError::InvalidFile(errors, Box::new(texts.clone())))?;
    let seeds = (needs.nodes > FAULT_NODES_MAX).then_some(1);
    let report = run_plan(&plan_table(registry, &path, table, &texts, &[], seeds)?, flags.threads)?;
    let comparison = report.comparison.as_ref().expect("the generated table is a comparison");
    let assessments: Vec<Assessment<'_>> = (0..report.rows.len()).map(|row| assess(&needs, &report, comparison, row)).collect();
    let best = cheapest(&assessments);
    print_as(
        flags.format,
        || to_text(&needs, &report, comparison, &assessments, &best),
        || to_json(&needs, &report, &assessments, &best),
    )
}

/// The weakest guarantee that serves the operation, and why.
fn required_guarantee(needs: &Needs) -> (&'static str, &'static str) {
    match needs {
        Needs { liars: true, .. } => ("linearizable, one liar", "a node may lie"),
        Needs { fresh_reads: true, .. } => ("linearizable", "reads must be fresh"),
        Needs { commutes: false, .. } => ("sequential", "changes do not commute and so need one order"),
        Needs { .. } => ("strong eventual", "changes commute and reads may be stale, but no change may be lost"),
    }
}

fn comparison_file(needs: &Needs) -> String {
    let mut alternatives = vec![if needs.commutes { "CRDT counter" } else { "CRDT, gossip" }];
    alternatives.extend(["leader, asynchronous", "leader, synchronous", "Raft"]);
    alternatives.extend((needs.natural_key && needs.nodes > 3).then_some("Raft, shard of 3"));
    alternatives.extend(["two-phase commit", "PBFT"]);
    alternatives.extend(needs.liars.then_some("HotStuff"));
    let network = match needs.network {
        Network::Named(name) => format!("network = \"{name}\""),
        Network::Latency(nanos) => {
            format!("set = {{ \"network.latency\" = \"{nanos}ns\", \"parameters.wait\" = \"750ms\" }}")
        }
    };
    let (nodes, fault_nodes) = (needs.nodes, needs.nodes.min(FAULT_NODES_MAX));
    let dollars = match needs.network {
        Network::Named("three-zones" | "five-regions") => {
            format!("{{ name = \"dollars a million\", shows = \"dollars\", {network} }},")
        }
        _ => String::new(),
    };
    format!(
        r#"schema = 1
name = "advice"
summary = "The alternatives for one operation."
source = "quorate advise"
from = "{DECLARATIONS}"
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

fn assess<'a>(needs: &Needs, report: &'a TableReport, comparison: &ComparisonReport, row: usize) -> Assessment<'a> {
    let name = report.rows[row].name.as_str();
    let cell = |column: &str| -> &Cell { report.cell(name, column).expect("the generated table has this column") };
    let word = |column: &str| cell(column).word.as_deref().unwrap_or("unknown");
    // A word that is not in the list, such as "none", is weaker than all that are.
    let is_at_least = |required: &str| {
        let rank = |name: &str| comparison.guarantees.iter().position(|other| other == name).unwrap_or(usize::MAX);
        rank(word(GUARANTEE)) <= rank(required)
    };
    let (mut shortcomings, mut gives_up) = (Vec::new(), Vec::new());
    if !is_at_least(required_guarantee(needs).0) {
        shortcomings.push(match needs.liars {
            true => "does not tolerate a liar".to_string(),
            false => format!("its guarantee is only {}", word(GUARANTEE)),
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
        Some((failure, sides)) if needs.offline_writes => shortcomings.push(format!("{failure} on {sides}")),
        Some((_, sides)) => gives_up.push(format!("changes on {sides}")),
        None => {}
    }
    let costs = cell(TIME).measured.zip(cell(MESSAGES).measured);
    if costs.is_none() {
        shortcomings.push("a change did not finish on this network".to_string());
    }
    let (time, messages) = costs.unwrap_or_default();
    Assessment { name, shortcomings, gives_up, has_view_server: comparison.extra_nodes[row] > 0, time, messages }
}

/// The alternatives that suffice and tie for the lowest cost. Those without a single point of failure come first.
fn cheapest<'a>(assessments: &'a [Assessment<'a>]) -> Vec<&'a Assessment<'a>> {
    let sufficient = assessments.iter().filter(|assessment| assessment.shortcomings.is_empty());
    let shortest_time = sufficient.clone().map(|assessment| assessment.time).fold(f64::INFINITY, f64::min);
    let fastest = sufficient.filter(|assessment| assessment.time <= shortest_time * TIME_TIE_FACTOR);
    let fewest_messages = fastest.clone().map(|assessment| assessment.messages).fold(f64::INFINITY, f64::min);
    let mut best: Vec<_> = fastest.filter(|assessment| assessment.messages <= fewest_messages).collect();
    best.sort_by_key(|assessment| assessment.has_view_server);
    best
}

fn explain_choice(choice: &Assessment<'_>, tied: &[&Assessment<'_>]) -> String {
    let mut text = format!("{}. Of the fastest alternatives that suffice, none sends fewer messages.", choice.name);
    for other in tied {
        let drawback = if other.has_view_server && !choice.has_view_server {
            ", but its view server is a single point of failure"
        } else {
            ""
        };
        text += &format!(" \"{}\" ties with it{drawback}.", other.name);
    }
    text
}

fn to_text(
    needs: &Needs,
    report: &TableReport,
    comparison: &ComparisonReport,
    assessments: &[Assessment<'_>],
    best: &[&Assessment<'_>],
) -> String {
    let (guarantee, reason) = required_guarantee(needs);
    let partition = if needs.offline_writes { ", and on both sides of a partition" } else { "" };
    let mut text = String::new();
    let requirements = format!(
        "The operation needs the guarantee \"{guarantee}\", because {reason}. Changes must go on while one of the {} nodes is down{partition}.",
        needs.nodes
    );
    append_wrapped(&mut text, "", &requirements);
    text += &comparison.matrix_text(report);
    text += "\nDoes it suffice?\n";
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
        "The rows \"leader\" are primary-backup. Their failover relies on one view server, which never fails in these runs.",
    );
    text.push('\n');
    let advice = match best.split_first() {
        Some((choice, tied)) => explain_choice(choice, tied),
        None if needs.liars && needs.nodes < 4 => "none suffices. To outvote one liar takes four nodes.".to_string(),
        None if needs.offline_writes => {
            "none suffices. Two sides that cannot talk cannot both accept changes and keep one order. \
            Make the changes commute and allow stale reads, or let the minority wait."
                .to_string()
        }
        None => "none suffices at this size and on this network.".to_string(),
    };
    append_wrapped(&mut text, "Advice: ", &advice);
    text
}

fn to_json(needs: &Needs, report: &TableReport, assessments: &[Assessment<'_>], best: &[&Assessment<'_>]) -> Value {
    let alternative = |assessment: &Assessment<'_>| json!({ "name": assessment.name, "shortcomings": assessment.shortcomings, "gives_up": assessment.gives_up });
    with_commit(json!({
        "quorate": env!("CARGO_PKG_VERSION"),
        "needs": required_guarantee(needs).0,
        "advice": best.first().map(|choice| choice.name),
        "tied": best.iter().skip(1).map(|other| other.name).collect::<Vec<_>>(),
        "alternatives": assessments.iter().map(alternative).collect::<Vec<Value>>(),
        "table": report.to_json(),
    }))
}
