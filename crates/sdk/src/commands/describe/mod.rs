//! `quorate describe`: explains a protocol, fault, metric or other name, wrapped to 80 columns. The descriptions come from the
//! registries and from the schema of scenario files.

mod laws;
mod library;
mod museum;
mod subject;

use crate::built_in::planted;
use crate::flags::DescribeFlags;
use crate::loading::{Loader, tables};
use crate::terminal::{CliError, Status, append_lines, append_rows, append_wrapped, print_as, program, sentence, unit_in_words};
use quorate_check::checks::CHECKS;
use quorate_harness::mistakes::Variant;
use quorate_harness::options::{Field, Promise, fields_of_table, table_keys};
use quorate_harness::registry::{Protocol, Registry};
use quorate_run::describe::defaults::{default_note, default_note_of_topic};
use quorate_run::describe::{
    CheckMeaning, Topic, TopicKind, child_keys, explain_types, fault_example, latency_example, meaning_and_default,
    nemesis_example, option_default, option_needs, option_takes, topology_example,
};
use quorate_scenario::metrics::Horizon;
use quorate_scenario::metrics::Metric;
use quorate_scenario::text::schema::{FAULT, Key, ValueShape};
use serde_json::{Value, json};
use subject::{Subject, Subjects};

/// Prints the descriptions of the names, or an overview of all names if none is given.
pub(crate) fn describe_names(loader: &Loader, flags: &DescribeFlags) -> Result<Status, CliError> {
    let registry = &loader.registry;
    match &flags.names[..] {
        [] => return print_as(flags.format, || overview(registry), || overview_json(registry)),
        [name] if flags.laws => return laws::print_laws(registry, name, flags.variant.as_deref(), flags.format),
        _ if flags.laws => return Err(CliError::Input("--laws tests one data type; write only one name".to_string())),
        _ => {}
    }
    let known = Subjects::new(loader);
    let mut subjects = Vec::new();
    for name in &flags.names {
        subjects.extend(known.find(name)?);
    }
    let page = |subject: &Subject| match subject {
        Subject::Topic(topic) => topic_page(registry, topic),
        Subject::Table(table) => tables::page(table),
        Subject::Matrix(matrix) => library::matrix_page(matrix),
        Subject::Scenario(path, plan) => library::scenario_page(path, plan),
        Subject::Finding(entry) => museum::page(entry),
    };
    let document = |subject: &Subject| match subject {
        Subject::Topic(topic) => topic.to_json(registry),
        Subject::Table(table) => table.to_json(),
        Subject::Matrix(matrix) => library::matrix_json(matrix),
        Subject::Scenario(path, plan) => library::scenario_json(path, plan),
        Subject::Finding(entry) => entry.to_json(),
    };
    let text = || subjects.iter().map(page).collect::<Vec<_>>().join("\n");
    print_as(flags.format, text, || subjects.iter().map(document).collect())
}

/// Lists every name that can be described, grouped by kind.
fn overview(registry: &Registry) -> String {
    let mut text = format!("{} describe NAME explains any of these names.\n", program());
    for kind in TopicKind::ALL {
        let topics = kind.topics(registry);
        let names: Vec<&str> = match kind {
            // List only the top two levels of keys, because the full list would fill pages.
            TopicKind::Key => topics.iter().map(Topic::name).filter(|path| path.matches('.').count() < 2).collect(),
            TopicKind::Option => continue,
            _ => topics.iter().map(Topic::name).collect(),
        };
        let heading = match kind {
            TopicKind::Latency => "latency distributions".to_string(),
            TopicKind::Key => "scenario keys (nested keys work too, such as faults.partition.groups)".to_string(),
            TopicKind::Nemesis => "nemeses: patterns of random faults, under [nemesis]".to_string(),
            TopicKind::Topology => "topologies".to_string(),
            TopicKind::Model => "history models".to_string(),
            TopicKind::HistoryCheck => "history checks".to_string(),
            kind => format!("{}s", noun(kind)),
        };
        text.push_str(&format!("\n{heading}\n"));
        append_wrapped(&mut text, "  ", &names.join(" "));
    }
    text.push_str("\nscenarios, tables, matrices and servers\n");
    append_wrapped(&mut text, "  ", &format!("Each has its own list, such as: {} list scenarios", program()));
    text
}

fn overview_json(registry: &Registry) -> Value {
    let line = |topic: Topic| json!({ "name": topic.name(), "summary": topic.summary(), "kind": topic.kind().name() });
    TopicKind::ALL.into_iter().flat_map(|kind| kind.topics(registry)).map(line).collect::<Vec<Value>>().into()
}

/// Formats the description of a topic, with an example if one exists.
fn topic_page(registry: &Registry, topic: &Topic) -> String {
    let mut text = String::new();
    match topic {
        Topic::Protocol(protocol) => append_protocol_page(&mut text, protocol),
        Topic::Variant(variant, protocols) => append_variant_page(&mut text, variant, protocols),
        Topic::Fault(name, summary, key) => append_fault_page(registry, &mut text, name, summary, key),
        Topic::Nemesis(_, summary, key) => {
            append_title(&mut text, topic, summary);
            append_accepted_values(&mut text, key);
            append_child_keys(registry, &mut text, key);
            append_example(&mut text, nemesis_example(registry, key));
        }
        Topic::Topology(name, summary, key) => {
            append_title(&mut text, topic, summary);
            key.iter().for_each(|key| append_child_keys(registry, &mut text, key));
            append_example(&mut text, topology_example(registry, name, *key));
        }
        Topic::Latency(key) => {
            append_title(&mut text, topic, meaning_and_default(key).0);
            append_accepted_values(&mut text, key);
            append_child_keys(registry, &mut text, key);
            append_example(&mut text, latency_example(registry, key));
        }
        Topic::Check(name, meanings) => append_check_page(&mut text, name, meanings),
        Topic::Metric(metric, protocols) => append_metric_page(&mut text, metric, protocols),
        Topic::Model(model) => {
            append_title(&mut text, topic, model.summary);
            let checks = CHECKS.iter().filter(|check| check.models.contains(&model.model)).map(|check| check.name);
            let checks: Vec<&str> = checks.collect();
            append_rows(&mut text, 2, &[("operations", model.operations.join(", ")), ("checks", checks.join(", "))]);
            append_example(
                &mut text,
                Some(format!("{} history check FILE --model {} --check {}", program(), model.name, model.check)),
            );
        }
        Topic::HistoryCheck(check) => {
            append_title(&mut text, topic, check.summary);
            let models: Vec<&str> = check.models.iter().map(|model| model.name()).collect();
            append_rows(&mut text, 2, &[("models", models.join(", "))]);
            append_example(&mut text, Some(format!("{} history check FILE --check {}", program(), check.name)));
        }
        Topic::Key(scenario_key) => {
            append_title(&mut text, topic, meaning_and_default(scenario_key.key).0);
            append_accepted_values(&mut text, scenario_key.key);
            append_child_keys(registry, &mut text, scenario_key.key);
        }
        Topic::Option(field, protocols) => {
            let needs = option_needs(registry, field, protocols).map_or_else(String::new, |needs| format!(" {needs}"));
            let note = default_note_of_topic(registry, field.name, protocols);
            append_title(&mut text, topic, &format!("{}{needs}{note}", field.doc));
            let mut rows = vec![("takes".to_string(), option_takes(field)), ("default".to_string(), option_default(field))];
            rows.extend(choices(field).map(|(word, doc)| (format!("  {word}"), doc.to_string())));
            rows.push(("protocols".to_string(), protocols.join(", ")));
            append_rows(&mut text, 2, &rows);
        }
    }
    text
}

/// JSON keeps the released name of each kind.
fn noun(kind: TopicKind) -> &'static str {
    if kind == TopicKind::Variant { "planted mistake" } else { kind.name() }
}

/// Appends a heading such as `gossip: a protocol`, and the summary.
fn append_title(text: &mut String, topic: &Topic, summary: &str) {
    let kind = noun(topic.kind());
    let article = if kind.starts_with(['a', 'e', 'i', 'o', 'u']) { "an" } else { "a" };
    text.push_str(&format!("{}: {article} {kind}\n", topic.name()));
    append_wrapped(text, "  ", &sentence(summary));
}

/// Appends the description of a protocol with its options, variants, checks, facts and metrics.
fn append_protocol_page(text: &mut String, protocol: &'static Protocol) {
    append_title(text, &Topic::Protocol(protocol), protocol.summary);
    let rows = [
        ("family", protocol.family.to_string()),
        ("source", protocol.source.to_string()),
        ("scenarios", protocol.scenarios.join(", ")),
    ];
    text.push('\n');
    append_rows(text, 2, &rows.into_iter().filter(|(_, text)| !text.is_empty()).collect::<Vec<_>>());
    append_options(text, protocol, "", protocol.options);
    let variants = protocol.variants.iter().map(|variant| {
        let example = planted::example(protocol.name, variant.name).filter(|_| protocol.family != "own");
        let example = example.map_or(String::new(), |example| format!(": {}, seed {}", example.scenario, example.seed));
        (variant.name, format!("{} Caught by {}{example}.", sentence(variant.summary), variant.caught_by))
    });
    append_section(text, "Planted mistakes: --set variant=NAME", variants);
    append_section(text, "Checks", protocol.checks.iter().map(|check| (check.name, sentence(check.summary))));
    let cost_checks = protocol.cost_checks.iter().map(|check| (check.name, sentence(check.summary)));
    append_section(text, "Checks of cost: judged only if [expect] names them", cost_checks);
    let order_checks = protocol.order_checks.iter().map(|check| (check.name, sentence(check.summary)));
    append_section(text, "Orders of delivery: judged only if [expect] names them", order_checks);
    let read_checks = protocol.read_checks.iter().map(|check| (check.name, sentence(check.summary)));
    append_section(text, "Checks of reads: judged only if [expect] names them", read_checks);
    let rules = &protocol.build_rules();
    let subjects =
        |promise: &Promise| if promise.subjects.is_empty() { "every check".to_string() } else { promise.subjects.join(", ") };
    text.extend(
        (!rules.promises().is_empty())
            .then_some("\nWhat the guarantees need: draw = true chooses no values that break a promise\n"),
    );
    for promise in rules.promises() {
        append_wrapped(text, "  - ", &format!("For {}: {}.", subjects(promise), promise.needs));
    }
    let state = protocol
        .state
        .iter()
        .map(|variable| (variable.name, format!("{}{}", if variable.is_initial { "* " } else { "" }, variable.doc)));
    append_section(text, "State: state(NAME) measures a variable; [initial] can give those with a *", state);
    let facts = protocol.facts.iter().map(|fact| {
        let leader_note = if fact.leads { " Marks the node as the \"leader\"." } else { "" };
        (fact.name, format!("{}{leader_note}", sentence(fact.summary)))
    });
    append_section(text, "Facts: when = \"NAME\" waits for one; \"fact:NAME\" is the last node to state it", facts);
    let kinds = protocol.kinds.iter().map(|kind| (kind.name, format!("Purpose: {}.", kind.role.name())));
    append_section(text, "Message kinds: when = { sent = \"NAME\" } waits for one", kinds);
    let metrics = protocol.metrics.iter().map(|metric| {
        let unit = if metric.unit().is_empty() { String::new() } else { format!(" In {}.", unit_in_words(metric.unit())) };
        (metric.name, format!("{}{unit}", sentence(metric.summary)))
    });
    append_section(text, &format!("Metrics of this protocol (for the general ones: {} list metrics)", program()), metrics);
    if protocol.laws.is_some() {
        text.push_str(&format!("\nTo test its laws: {} describe {} --laws\n", program(), protocol.name));
    }
    if protocol.starts_programs || !protocol.has_outside_code {
        text.push_str(&format!("\nTo start: {} new my-{1} --protocol {1}\n", program(), protocol.name));
    }
}

/// Lists the options of the table at `path`, then those of the named tables in it.
fn append_options(text: &mut String, protocol: &Protocol, prefix: &str, fields: &[Field]) {
    let (path, rules) = (format!("protocol.{}.{prefix}", protocol.name), &protocol.build_rules());
    let path = path.trim_end_matches('.');
    let own_fields: Vec<&Field> = fields.iter().filter(|field| field.table_key().is_none()).collect();
    text.push_str(&format!("\nOptions, under [{path}]\n"));
    if own_fields.is_empty() {
        text.push_str("  none\n");
    }
    let width = own_fields.iter().map(|field| field.name.len()).max().unwrap_or(0).max(8);
    for field in own_fields {
        let head = format!("  {:width$}  ", field.name);
        let indent = " ".repeat(head.len());
        append_wrapped(text, &head, field.doc);
        let option = format!("{prefix}{}", field.name);
        let note = default_note(rules, &option);
        append_wrapped(text, &indent, &format!("Takes {}. Default: {}.{note}", option_takes(field), option_default(field)));
        if let Some(condition) = rules.condition(&option) {
            append_wrapped(text, &indent, &format!("Needs {condition}."));
        }
        let choice_width = choices(field).map(|(word, _)| word.len()).max().unwrap_or(0);
        for (word, doc) in choices(field) {
            append_wrapped(text, &format!("{indent}  {word:choice_width$}  "), doc);
        }
    }
    for key in table_keys(fields) {
        append_options(text, protocol, &format!("{prefix}{key}.NAME."), &fields_of_table(fields, key));
    }
}

fn append_section<'a>(text: &mut String, title: &str, entries: impl Iterator<Item = (&'a str, String)>) {
    let entries: Vec<(&str, String)> = entries.collect();
    if !entries.is_empty() {
        text.push_str(&format!("\n{title}\n"));
        append_rows(text, 2, &entries);
    }
}

/// Yields each allowed value of a choice option, in quotes, with its help text. Yields nothing for other options.
fn choices(field: &Field) -> impl Iterator<Item = (String, &'static str)> {
    field.choices().iter().map(|choice| (format!("\"{}\"", choice.name), choice.doc))
}

fn append_variant_page(text: &mut String, variant: &'static Variant, protocols: &[&'static str]) {
    append_title(text, &Topic::Variant(variant, protocols.to_vec()), variant.summary);
    append_rows(text, 2, &[("protocols", protocols.join(", ")), ("caught by", variant.caught_by.to_string())]);
    let examples = protocols.iter().filter_map(|protocol| planted::example(protocol, variant.name));
    let commands: String = examples.map(|example| example.command()).collect();
    match commands.is_empty() {
        true => append_example(text, Some(format!("{} check FILE --set variant={}", program(), variant.name))),
        false => text.push_str(&format!("\nExample\n{commands}")),
    }
}

fn append_check_page(text: &mut String, name: &'static str, meanings: &[CheckMeaning]) {
    let topic = Topic::Check(name, meanings.to_vec());
    for meaning in meanings {
        if text.is_empty() {
            append_title(text, &topic, meaning.summary);
        } else {
            append_wrapped(text, "  ", &sentence(meaning.summary));
        }
        append_rows(text, 4, &[("protocols", meaning.protocols.join(", "))]);
    }
    if ![quorate_engine::monitor::UNIQUE_UPDATES, quorate_engine::panics::NO_PANICS].contains(&name) {
        text.push_str(&format!("\nExample\n  [expect]\n  {name} = \"{name}\"\n"));
    }
}

fn append_metric_page(text: &mut String, metric: &'static Metric, protocols: &[&'static str]) {
    append_title(text, &Topic::Metric(metric, protocols.to_vec()), metric.summary);
    let unit_name = if metric.unit().is_empty() { "a plain number" } else { unit_in_words(metric.unit()) };
    let protocol_names = if protocols.is_empty() { "all".to_string() } else { protocols.join(", ") };
    let horizon = match metric.meaning.horizon {
        Horizon::Duration => "until the duration",
        Horizon::Rest => "until the run has come to rest",
    };
    let mut rows = vec![("unit", unit_name.to_string()), ("protocols", protocol_names), ("measured", horizon.to_string())];
    if let Some(twin) = metric.twin {
        rows.push(("caution", format!("It {}.", twin.difference)));
        rows.push(("see instead", twin.headline.to_string()));
    }
    if metric.is_headline() {
        rows[1].1 += ", except programs";
        rows.push(("definition", "a headline measure; see docs/headlines.md".to_string()));
    }
    append_rows(text, 2, &rows);
    // Any bound with the right unit will do for the example.
    let bound = match metric.unit() {
        "s" => "30s",
        "bytes" => "10KB",
        "ratio" => "0.99",
        _ => "1000",
    };
    text.push_str(&format!("\nExample\n  [expect]\n  bounded = \"p99({}) <= {bound}\"\n", metric.name));
}

fn append_fault_page(registry: &Registry, text: &mut String, name: &'static str, summary: &'static str, key: &'static Key) {
    append_title(text, &Topic::Fault(name, summary, key), summary);
    append_accepted_values(text, key);
    append_child_keys(registry, text, key);
    text.push_str("\nOther keys of the [[faults]] entry\n");
    let example_lines = fault_example(registry, name);
    // Only some faults accept `for`. The example is known to be valid, so it shows whether this fault accepts it.
    let has_duration = example_lines.as_deref().is_some_and(|lines| lines.contains("\nfor = "));
    let entry_keys =
        FAULT.iter().filter(|key| ["at", "when"].contains(&key.name) || (["for", "until"].contains(&key.name) && has_duration));
    append_rows(text, 2, &entry_keys.map(key_row).collect::<Vec<_>>());
    append_example(text, example_lines);
}

/// Appends the values that a key accepts, an explanation of their types, and the default.
fn append_accepted_values(text: &mut String, key: &Key) {
    let explained_types = explain_types(key.takes.text);
    let mut rows = vec![("takes".to_string(), key.takes.text.to_string())];
    match explained_types[..] {
        [(word, meaning)] if word == key.takes.text => rows[0].1 = format!("{word}: {meaning}"),
        _ => {
            rows.extend(explained_types.into_iter().map(|(word, meaning)| (String::new(), format!("where {word} is {meaning}"))))
        }
    }
    if key.required {
        rows.push(("required".to_string(), "yes".to_string()));
    }
    rows.extend(meaning_and_default(key).1.map(|default| ("default".to_string(), default.to_string())));
    append_rows(text, 2, &rows);
}

/// Appends the keys nested under `key`.
fn append_child_keys(registry: &Registry, text: &mut String, key: &Key) {
    let keys = child_keys(key);
    if matches!(key.shape, ValueShape::Protocol) {
        let protocols = TopicKind::Protocol.topics(registry);
        append_section(text, "Protocols", protocols.iter().map(|protocol| (protocol.name(), sentence(&protocol.summary()))));
    }
    if keys.is_empty() {
        return;
    }
    text.push_str("\nNested keys\n");
    append_rows(text, 2, &keys.iter().map(key_row).collect::<Vec<_>>());
}

fn key_row(key: &Key) -> (String, String) {
    let required = if key.required { "Required. " } else { "" };
    (key.name.to_string(), format!("{required}{} Takes {}.", key.doc, key.takes.text))
}

fn append_example(text: &mut String, lines: Option<String>) {
    if let Some(lines) = lines {
        text.push_str("\nExample\n");
        append_lines(text, 2, &lines);
    }
}
