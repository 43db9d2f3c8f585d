//! `quorate list`: lists protocols, metrics, checks and more from the registries, one per line.

use crate::built_in::museum::{self, Entry};
use crate::built_in::{heading, library};
use crate::flags::{ListFlags, ListTopic};
use crate::loading::table_plan::runs_family;
use crate::loading::{Loader, ScenarioInput, tables};
use crate::terminal::{CliError, ListRequest, ListRow, Status, append_wrapped, program, sentence, unit_in_words};
use clap::ValueEnum;
use quorate_engine::collections::ChunkSet;
use quorate_harness::registry::{Protocol, Registry};
use quorate_run::describe::{Topic, TopicKind};
use quorate_scenario::text::BuiltInMatrix;
use serde_json::json;
use std::path::Path;

const LISTS_WITH_FAMILIES: [ListTopic; 5] =
    [ListTopic::Protocols, ListTopic::Scenarios, ListTopic::Tables, ListTopic::Checks, ListTopic::Metrics];

/// Lists the entries of one kind, each with a summary.
pub(crate) fn print_list(loader: &Loader, flags: &ListFlags) -> Result<Status, CliError> {
    let list = flags.topic.to_possible_value().expect("every list has a name");
    let protocols = loader.registry.iter().filter(|_| LISTS_WITH_FAMILIES.contains(&flags.topic));
    let families: Vec<&str> = protocols.map(|protocol| protocol.family).collect::<ChunkSet<_>>().into_iter().collect();
    let (family, is_whole, format) = (flags.family.as_deref(), flags.all, flags.format);
    let request = &ListRequest { list: list.get_name(), words: &flags.words, family, families: &families, is_whole, format };
    check_family(&loader.registry, request)?;
    let kind = match flags.topic {
        ListTopic::Tables => return list_tables(loader, request),
        ListTopic::Scenarios => return list_scenarios(loader, request),
        ListTopic::Servers => return list_servers(request),
        ListTopic::Matrices => return list_matrices(request),
        ListTopic::Protocols => TopicKind::Protocol,
        ListTopic::Faults => TopicKind::Fault,
        ListTopic::Nemeses => TopicKind::Nemesis,
        ListTopic::Topologies => TopicKind::Topology,
        ListTopic::Latencies => TopicKind::Latency,
        ListTopic::Checks => TopicKind::Check,
        ListTopic::Metrics => TopicKind::Metric,
        ListTopic::Models => TopicKind::Model,
        ListTopic::HistoryChecks => TopicKind::HistoryCheck,
        ListTopic::Keys => TopicKind::Key,
    };
    list_topics(&loader.registry, kind, request)
}

fn check_family(registry: &Registry, request: &ListRequest<'_>) -> Result<(), CliError> {
    let Some(family) = request.family.filter(|family| !request.families.contains(family)) else { return Ok(()) };
    Err(CliError::Input(match registry.iter().find(|protocol| protocol.name == family) {
        _ if request.families.is_empty() => {
            format!("--family: {0} belong to no family; filter them by a word: {1} list {0} WORD", request.list, program())
        }
        Some(protocol) => {
            format!("--family: {family} is a protocol; write --family {}, or only the word {family}", protocol.family)
        }
        None => format!("--family: there is no family {family:?}; write one of {}", request.families.join(", ")),
    }))
}

fn list_topics(registry: &Registry, kind: TopicKind, request: &ListRequest<'_>) -> Result<Status, CliError> {
    let mut topics = kind.topics(registry);
    if let Some(family) = request.family {
        let members = registry.iter().filter(|protocol| protocol.family == family);
        let members: Vec<&str> = members.map(|protocol| protocol.name).collect();
        topics.retain(|topic| protocols_of(topic).iter().any(|protocol| members.contains(protocol)));
    }
    let row = |topic: &Topic| {
        let keyword = if let Topic::Protocol(protocol) = topic { protocol.family } else { "" };
        let is_leading = matches!(topic, Topic::Metric(metric, _) if metric.is_headline());
        ListRow { keyword: keyword.to_string(), is_leading, ..ListRow::new(topic.name(), describe_topic(topic)) }
    };
    let footer =
        |rows: &[ListRow]| wrapped(&format!("For details: {0} describe NAME, such as {0} describe {1}", program(), rows[0].name));
    request.print(&topics, row, |topic| topic.to_json(registry), footer)
}

/// The protocols that declare a topic. A metric that every run has belongs to none.
fn protocols_of(topic: &Topic) -> Vec<&'static str> {
    match topic {
        Topic::Protocol(protocol) => vec![protocol.name],
        Topic::Check(_, meanings) => meanings.iter().flat_map(|meaning| meaning.protocols.iter().copied()).collect(),
        Topic::Metric(_, protocols) => protocols.clone(),
        _ => Vec::new(),
    }
}

fn list_tables(loader: &Loader, request: &ListRequest<'_>) -> Result<Status, CliError> {
    let mut chosen = Vec::new();
    for table in tables::load_all()? {
        if request.family.map_or(Ok(true), |family| runs_family(loader, &table.path, family))? {
            chosen.push(table);
        }
    }
    tables::list(&chosen, request)
}

struct ListedScenario {
    name: String,
    protocol: &'static Protocol,
    summary: String,
    explanation: String,
}

impl ListedScenario {
    fn read(loader: &Loader, path: &Path) -> Result<ListedScenario, CliError> {
        let name = library::display_name(path);
        let explanation = heading::explanation(path).unwrap_or_default();
        if let Some((protocol, summary)) = heading::read(&loader.registry, path) {
            return Ok(ListedScenario { name, protocol, summary, explanation });
        }
        let plan = ScenarioInput::new(loader, path, &[]).load_without_warnings()?;
        Ok(ListedScenario { name, protocol: plan.protocol.0, summary: plan.summary, explanation })
    }
}

/// Lists the built-in scenarios, with the names that other commands accept.
fn list_scenarios(loader: &Loader, request: &ListRequest<'_>) -> Result<Status, CliError> {
    const FIRST_TO_TRY: &str = "gossip/push-pull-100";
    let mut scenarios = library::scenarios().map(|path| ListedScenario::read(loader, &path)).collect::<Result<Vec<_>, _>>()?;
    if scenarios.is_empty() {
        crate::terminal::print_to_stderr(&format!("no scenarios{}\n", crate::built_in::features::missing_library_note()));
    }
    scenarios.retain(|scenario| request.family.is_none_or(|family| scenario.protocol.family == family));
    let row = |listed: &ListedScenario| ListRow {
        keyword: format!("{}\n{}", listed.protocol.name, listed.explanation),
        ..ListRow::new(&listed.name, &listed.summary)
    };
    let document =
        |listed: &ListedScenario| json!({ "name": listed.name, "protocol": listed.protocol.name, "summary": listed.summary });
    let footer = |rows: &[ListRow]| {
        let first = rows.iter().find(|row| row.name == FIRST_TO_TRY).unwrap_or(&rows[0]);
        format!("To run one: {0} run NAME, such as {0} run {1}\n", program(), first.name)
    };
    request.print(&scenarios, row, document, footer)
}

/// Lists the entries of the museum of servers.
fn list_servers(request: &ListRequest<'_>) -> Result<Status, CliError> {
    let (name, program) = (museum::NAME, program());
    let footer = format!("For details: {program} describe {name}/NAME\nTo run all: {program} table {name} --allow-programs\n");
    let row = |entry: &Entry| ListRow::new(entry.argument(), &entry.finding);
    request.print(&museum::select(name), row, Entry::to_json, |_| footer.clone())
}

/// Lists the built-in latency matrices, with their regions and their credit.
fn list_matrices(request: &ListRequest<'_>) -> Result<Status, CliError> {
    const FOOTER: &str = "To use one, write name = \"NAME\" under [network.matrix]. To choose among its\n\
        regions, write regions = [\"ireland\", \"canada\"] at the top level.\n";
    let row = |matrix: &BuiltInMatrix| {
        let regions = matrix.regions().join(", ");
        ListRow::new(matrix.name, format!("{} Regions: {regions}. From {}.", sentence(matrix.summary), matrix.credit))
    };
    let document = |matrix: &BuiltInMatrix| json!({ "name": matrix.name, "summary": matrix.summary, "regions": matrix.regions(), "credit": matrix.credit });
    request.print(BuiltInMatrix::ALL, row, document, |_| FOOTER.to_string())
}

fn wrapped(content: &str) -> String {
    let mut text = String::new();
    append_wrapped(&mut text, "", content);
    text
}

/// Returns the summary of an entry, with its unit, protocols or default where they apply.
fn describe_topic(topic: &Topic) -> String {
    let summary = sentence(&topic.summary());
    match topic {
        Topic::Check(_, meanings) => {
            let descriptions =
                meanings.iter().map(|meaning| format!("{} ({})", sentence(meaning.summary), meaning.protocols.join(", ")));
            descriptions.collect::<Vec<_>>().join(" ")
        }
        Topic::Metric(metric, protocols) => {
            let unit = Some(unit_in_words(metric.unit())).filter(|unit| !unit.is_empty());
            let details: Vec<&str> = unit.into_iter().chain(protocols.iter().copied()).collect();
            if details.is_empty() { summary } else { format!("{summary} ({})", details.join(", ")) }
        }
        Topic::Key(scenario_key) => match (scenario_key.default(), scenario_key.key.required) {
            (_, true) => format!("{summary} Required."),
            (Some(default), _) => format!("{summary} Default: {default}."),
            (None, _) => summary,
        },
        _ => summary,
    }
}
