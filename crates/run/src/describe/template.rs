//! Generates the full starter for any protocol, with all its options, and the protocol's checks as expectations. It is based
//! on one of the protocol's own scenarios, or else on a partition of five replicas. Trial runs select the base and the checks, so
//! that the generated scenario passes.

use super::defaults::default_note;
use super::option_takes;
use crate::run::phase::fixed_faults;
use crate::run::{Verify, run_seed};
use quorate_engine::time::{Nanos, format_duration};
use quorate_figure::wrap;
use quorate_harness::options::{Field, OptionRules, table_keys};
use quorate_harness::registry::{Protocol, Registry};
use quorate_harness::run::CONVERGES;
use quorate_scenario::expect::{RunResults, VerdictStatus};
use quorate_scenario::metrics::headlines::FAILOVER_LEADER;
use quorate_scenario::plan::Plan;
use quorate_scenario::plan::SCENARIO_SCHEMA;
use quorate_scenario::resolved::layout::{format_pair, format_scenario, format_tables, format_text};
use quorate_scenario::scenario::{parse_with, warnings};
use quorate_scenario::text::{Errors, Files, Source, scenario_as_written};
use serde_json::{Map, Value, json};
use std::fmt::Write as _;

/// The inputs for generating a scenario.
#[derive(Clone, Copy)]
pub struct Template<'a> {
    pub registry: &'a Registry,
    pub name: &'a str,
    pub protocol: &'static Protocol,
    /// Path of the JSON Schema for editors, relative to the new file.
    pub schema: Option<&'a str>,
}

/// A check must hold for this many seeds to become an expectation: as many as the scenario's `[ci]` runs.
pub(super) const SEEDS_TRIED: u64 = 20;
/// A starter should run at once.
pub(super) const EVENTS_MAX: u64 = 100_000;
/// The metrics that time the reaction to a crash.
const REACTIONS: [&str; 2] = [FAILOVER_LEADER, "detection.time"];

/// Generates the text of the scenario. Checks that hold in the trial runs become expectations; the others are commented out.
/// The base is the first of `examples` that is suitable. These are the protocol's scenarios, the simplest first.
///
/// # Errors
/// Fails if `template.name` is not a valid scenario name.
pub fn template_from(template: &Template<'_>, examples: &[&[u8]]) -> Result<String, Errors> {
    let checks: Vec<&str> = template.protocol.checks.iter().map(|check| check.name).collect();
    let mut last_errors = None;
    let bases = Base::candidates(template.protocol, examples).into_iter();
    for base in bases.flat_map(|base| base.with_drawn_fault(template).into_iter().chain([base])) {
        let text = render(template, &base, &checks, &[]);
        let source = Source { name: "the new scenario".to_string(), bytes: text.as_bytes() };
        match parse_with(template.registry, &source, &[], &Files::default()) {
            Ok(plan) if base.is_example && !(warnings(&plan, &source, &[]).is_empty() && holds_without_expectations(&plan)) => {}
            Ok(plan) if run_seed(&plan, plan.seed, Verify::IfExpected).is_ok() => {
                let held = held_for_all_seeds(&plan, &checks);
                let not_held: Vec<&str> = checks.iter().copied().filter(|check| !held.contains(check)).collect();
                return Ok(render(template, &base, &held, &not_held));
            }
            Ok(_) => {}
            Err(errors) => last_errors = Some(errors),
        }
    }
    last_errors.map_or_else(|| Ok(render(template, &Base::partition(""), &[], &checks)), Err)
}

/// The parts of a starter that differ between protocols.
#[derive(Clone)]
pub(super) struct Base {
    /// The top-level keys after `name`, as TOML.
    pub(super) head: String,
    /// The options that differ from their defaults, and the named tables.
    pub(super) options: Map<String, Value>,
    /// The sections between the protocol and the expectations, as TOML.
    pub(super) world: String,
    /// What `world` was made from. Empty unless this is an example.
    sections: Map<String, Value>,
    pub(super) is_example: bool,
    /// Whether the nodes have regions or roles.
    has_places: bool,
}

impl Base {
    /// The bases in the order of preference.
    pub(super) fn candidates(protocol: &Protocol, examples: &[&[u8]]) -> Vec<Base> {
        let mut bases: Vec<Base> = examples.iter().filter_map(|bytes| Base::of_example(protocol, bytes)).collect();
        // A partition is the typical test of replicas that are all alike.
        let converges = protocol.checks.iter().any(|check| check.name == CONVERGES.name);
        if converges && bases.first().is_some_and(|base| !base.has_places) {
            bases.clear();
        }
        bases.extend(WORKLOADS.iter().map(|workload| Base::partition(workload)));
        bases
    }

    /// Steady updates, during which the leader or another node crashes.
    pub(super) fn crash(has_leader: bool) -> Base {
        let head = "summary = \"One of five nodes is down for three seconds.\"\nduration = \"20s\"\nnodes = 5\n";
        let node = if has_leader { "\"leader\"" } else { "4" };
        let world = format!(
            "[network]\nlatency = {{ uniform = [\"5ms\", \"15ms\"] }}\n\n\
             [[faults]]\nat = {{ uniform = [\"4s\", \"5s\"] }}\nfor = \"3s\"\ncrash = {node}\n\n\
             [[workload.clients]]\ncount = 5\nat = \"1s\"\nuntil = \"10s\"\nrate = \"20/s\"\ntimeout = \"1s\"\nmix = {{ updates = 1 }}\nkeys = 100\n"
        );
        Base { head: head.to_string(), options: Map::new(), world, sections: Map::new(), is_example: false, has_places: false }
    }

    fn partition(workload: &str) -> Base {
        let head =
            "summary = \"A partition cuts off two of five replicas for ten seconds.\"\nseed = 1\nduration = \"30s\"\nnodes = 5\n";
        let world = "[network]\nlatency = { lognormal = { median = \"5ms\", p99 = \"40ms\" } }\nloss = 0.01\n\n\
                     [[faults]]\nat = { uniform = [\"4s\", \"5s\"] }\nfor = \"10s\"\npartition = { groups = [\"0..3\", \"3..5\"] }\n";
        let world = if workload.is_empty() { world.to_string() } else { format!("{world}\n{workload}") };
        Base { head: head.to_string(), options: Map::new(), world, sections: Map::new(), is_example: false, has_places: false }
    }

    /// Leaves out the expectations, which state the example's own numbers. Returns `None` for a swarm or a planted mistake.
    fn of_example(protocol: &Protocol, bytes: &[u8]) -> Option<Base> {
        let Value::Object(mut scenario) = scenario_as_written(&Source { name: String::new(), bytes }, &[])? else { return None };
        if ["nemesis", "variant", "schedule"].iter().any(|key| scenario.contains_key(*key)) {
            return None;
        }
        let options =
            scenario.shift_remove("protocol")?.get(protocol.name).and_then(Value::as_object).cloned().unwrap_or_default();
        let summary = scenario.shift_remove("summary").and_then(|summary| summary.as_str().map(str::to_string));
        scenario.retain(|key, _| !["schema", "name", "teaches", "measures", "expect", "explore", "ci"].contains(&key.as_str()));
        let has_places = scenario.contains_key("regions") || scenario.contains_key("roles");
        let is_section = |value: &Value| value.is_object() || value.get(0).is_some_and(Value::is_object);
        let (sections, keys): (Map<_, _>, Map<_, _>) = scenario.into_iter().partition(|(_, value)| is_section(value));
        let mut head = String::new();
        write_comment(&mut head, "", &summary.unwrap_or_default());
        Some(Base {
            head: head + &format_scenario(&keys),
            options,
            world: format_scenario(&sections),
            sections,
            is_example: true,
            has_places,
        })
    }

    /// An example shows one run, but a starter is run with many seeds. If it times the reaction to its only fault, this draws the
    /// time of that fault over one period of the timers.
    pub(super) fn with_drawn_fault(&self, template: &Template<'_>) -> Option<Base> {
        let mut sections = self.sections.clone();
        let [Value::Object(fault)] = &mut sections.get_mut("faults")?.as_array_mut()?[..] else { return None };
        let range = range_for_reaction(self.parse(template)?)?;
        fault.insert("at".to_string(), json!({ "uniform": range.map(format_duration) }));
        let drawn = Base { world: format_scenario(&sections), sections, ..self.clone() };
        drawn.parse(template).map(|_| drawn)
    }

    fn parse(&self, template: &Template<'_>) -> Option<Plan> {
        let text = render(template, self, &[], &[]);
        let source = Source { name: "the new scenario".to_string(), bytes: text.as_bytes() };
        parse_with(template.registry, &source, &[], &Files::default()).ok()
    }
}

/// The times between which to draw the fault. `None` unless a run has a periodic timer, and one of [`REACTIONS`].
fn range_for_reaction(mut plan: Plan) -> Option<[Nanos; 2]> {
    plan.settings.finds_periods = true;
    let run = run_seed(&plan, plan.seed, Verify::IfExpected).ok()?;
    let is_timed = REACTIONS.iter().any(|metric| run.metric(metric).is_some());
    let (faults, _) = fixed_faults(&plan, &run.outcome).filter(|_| is_timed)?;
    Some(faults.range())
}

/// Whether the runs are small, and the protocol's own checks hold in them.
fn holds_without_expectations(plan: &Plan) -> bool {
    let plan = Plan { expectations: Vec::new(), ..plan.clone() };
    (plan.seed..plan.seed + SEEDS_TRIED).all(|seed| {
        let report = run_seed(&plan, seed, Verify::IfExpected);
        report.is_ok_and(|report| report.verdict == VerdictStatus::Held && report.outcome.events <= EVENTS_MAX)
    })
}

/// The checks whose expectations hold for [`SEEDS_TRIED`] consecutive seeds.
fn held_for_all_seeds<'c>(plan: &Plan, checks: &[&'c str]) -> Vec<&'c str> {
    let mut held = checks.to_vec();
    for seed in plan.seed..plan.seed + SEEDS_TRIED {
        let Ok(report) = run_seed(plan, seed, Verify::IfExpected) else { return Vec::new() };
        held.retain(|check| {
            let mut verdicts = plan.expectations.iter().zip(&report.expectations);
            verdicts.any(|(expectation, result)| expectation.text == *check && result.standing == VerdictStatus::Held)
        });
    }
    held
}

/// Candidate workloads, in order of preference. The last is empty, so every protocol supports it.
const WORKLOADS: &[&str] = &[
    "# Clients send operations before, during and after the partition, on both sides.\n\
     [[workload.updates]]\nat = \"1s\"\nfrom = [0, 4]\ncount = 3\nevery = \"7s\"\n\n\
     [workload.reads]\nat = \"25s\"\nfrom = \"all\"\n",
    "# Clients send operations before, during and after the partition, on both sides.\n\
     [[workload.updates]]\nat = \"1s\"\nfrom = [0, 4]\ncount = 3\nevery = \"7s\"\n",
    "# Clients read from every replica before, during and after the partition.\n\
     [workload.reads]\nat = \"1s\"\nfrom = \"all\"\ncount = 3\nevery = \"7s\"\n",
    "",
];

/// Renders the scenario. The checks in `held` become expectations, and those in `not_held` are commented out.
fn render(template: &Template<'_>, base: &Base, held: &[&str], not_held: &[&str]) -> String {
    let Template { name, protocol, schema, .. } = template;
    let quoted_name = format_text(name);
    // The parser will reject an invalid name, but only if a line break in the name does not end the comment early.
    let file_name: String = name.chars().filter(|c| !c.is_control()).collect();
    let mut text = schema.map(|schema| format!("#:schema {schema}\n")).unwrap_or_default();
    write_comment(&mut text, "", &format!("{}: {}.", protocol.name, protocol.summary));
    if !protocol.source.is_empty() {
        write_comment(&mut text, "", &format!("Source: {}.", protocol.source));
    }
    let _ = write!(
        text,
        "#\n# Help:   quorate describe network.loss\n\
         # Seeds:  quorate run {file_name}.toml --seeds 100\n\
         # Change: quorate run {file_name}.toml --set network.loss=0.1\n"
    );
    let _ = write!(text, "schema = {}\nname = {quoted_name}\n{}", SCENARIO_SCHEMA, base.head);
    for variant in protocol.variants {
        text.push('\n');
        write_comment(&mut text, "", &format!("Deliberate mistake: {}; {} finds it.", variant.summary, variant.caught_by));
        let _ = writeln!(text, "# variant = \"{}\"", variant.name);
    }
    let _ = writeln!(text, "\n[protocol.{}]", protocol.name);
    let own_fields = protocol.options.iter().filter(|field| field.table_key().is_none());
    let rules = &protocol.build_rules();
    text += &own_fields.map(|field| format_option(field, rules, base.options.get(field.name))).collect::<Vec<_>>().join("\n");
    for key in table_keys(protocol.options) {
        let _ = writeln!(text, "\n# For the tables [protocol.{0}.{key}.NAME]:\n#     quorate describe {0}", protocol.name);
        if let Some(Value::Object(tables)) = base.options.get(key) {
            text += &format_tables(&["protocol", protocol.name, key], tables);
        }
    }
    text += &format!("\n{}\n[expect]\n", base.world);
    for check in held {
        write_expectation(&mut text, protocol, check, "");
    }
    for check in not_held {
        write_expectation(&mut text, protocol, check, "# ");
    }
    text += "# A bound on any metric (see quorate list metrics):\n# cheap = \"messages.total <= nodes * 1000\"\n";
    text
}

/// Formats an option with its documentation. Without a value, its default is commented out.
fn format_option(field: &Field, rules: &OptionRules, value: Option<&Value>) -> String {
    let mut text = String::new();
    write_comment(&mut text, "", &format!("{} Takes {}.{}", field.doc, option_takes(field), default_note(rules, field.name)));
    for choice in field.choices() {
        write_comment(&mut text, "    ", &format!("\"{}\": {}", choice.name, choice.doc));
    }
    let default = super::option_default(field);
    text + &value.map_or_else(|| format!("# {} = {default}\n", field.name), |value| format_pair(field.name, value))
}

/// Writes a check as an expectation, preceded by its summary. Pass `"# "` as `line_prefix` to comment it out.
fn write_expectation(text: &mut String, protocol: &Protocol, check: &str, line_prefix: &str) {
    let summary = protocol.checks.iter().find(|info| info.name == check).map_or("", |info| info.summary);
    write_comment(text, "", summary);
    let _ = writeln!(text, "{line_prefix}{check} = \"{check}\"");
}

/// Writes `description` as a TOML comment, wrapped at 80 columns.
pub(super) fn write_comment(text: &mut String, indent: &str, description: &str) {
    let mut words: Vec<String> = Vec::new();
    let mut remaining = description.split_whitespace().peekable();
    while let Some(word) = remaining.next() {
        match words.last_mut() {
            // A line that began with `key =` would look like a commented-out option, so a key stays with the word before it.
            Some(previous) if remaining.peek() == Some(&"=") => *previous += &format!(" {word}"),
            _ => words.push(word.to_string()),
        }
    }
    for line in wrap::lines(words, &[80 - "# ".len() - indent.len()]) {
        let _ = writeln!(text, "{}", format!("# {indent}{line}").trim_end());
    }
}
