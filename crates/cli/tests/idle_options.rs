//! Sets every option that has a condition without that condition, and expects the warning. `scripts/check-options` tests the
//! converse: that an option with a warning changes no run.

use crate::common::is_thorough;
use quorate_harness::options::conditions::Condition;
use quorate_harness::options::{Field, OptionType};
use quorate_harness::registry::{Protocol, Registry};
use quorate_run::describe::option_default;
use quorate_scenario::scenario::{parse_with, warnings};
use quorate_scenario::text::{Files, Override, Source};

/// The named tables that the scenarios have, in which every option has a place.
const TABLES: [(&str, &str); 7] = [
    ("service.NAME.connections", "service.a"),
    ("service.NAME.call.NAME", "service.a.call.b"),
    ("service.NAME.group.NAME", "service.b.group.g"),
    ("service.NAME", "service.b"),
    ("tenant.NAME", "tenant.a"),
    ("miner.NAME", "miner.a"),
    ("validator.NAME", "validator.a"),
];

/// The path of an option in the scenario, given the option of the same table whose condition names it.
fn path(option: &str, beside: &Field) -> String {
    let table = TABLES.iter().find(|(pattern, _)| beside.name.starts_with(pattern));
    let option = option.rsplit('.').next().unwrap();
    table.map_or_else(|| option.to_string(), |(_, table)| format!("{table}.{option}"))
}

/// Values at the ends of an option's range.
fn extremes(field: &Field) -> Vec<String> {
    match field.kind {
        OptionType::Choice { choices, .. } => choices.iter().map(|choice| choice.name.to_string()).collect(),
        OptionType::Flag { .. } => vec!["false".into(), "true".into()],
        OptionType::Integer { low, high, .. } => vec![low.to_string(), (low + 1).to_string(), high.min(1_000).to_string()],
        OptionType::Duration { low, high, .. } => vec![format!("{low}ns"), format!("{}ns", high.min(1 << 40))],
        OptionType::Float { low, high, .. } => vec![format!("{:?}", low.max(0.0)), format!("{:?}", high.min(1e6))],
        OptionType::Distribution { .. } => vec!["0s".into(), "1s".into()],
        _ => Vec::new(),
    }
}

/// The options that a condition names.
fn named_options(condition: &Condition) -> Vec<&'static str> {
    match condition {
        Condition::OneOf(option, _) | Condition::NoneOf(option, _) | Condition::Flag(option, _) => vec![option],
        Condition::Above(option, _) | Condition::Below(option, _) | Condition::Zero(option) => vec![option],
        Condition::All(parts) | Condition::Any(parts) => parts.iter().flat_map(named_options).collect(),
        _ => Vec::new(),
    }
}

fn is_warned(
    registry: &Registry,
    protocol: &Protocol,
    field: &Field,
    (nodes, context): (&str, &str),
    settings: &[(String, String)],
) -> bool {
    let options = match protocol.name {
        "services" => "{ service.a.call.b = {}, service.b.group.g = {} }",
        "proof-of-work" => "{ miner.b = {} }",
        "proof-of-stake" | "tendermint" => "{ validator.b = {} }",
        _ => "{}",
    };
    let text = format!(
        "schema = 1\nname = \"s\"\nduration = \"1s\"\nnodes = {nodes}\n{context}\nprotocol.{} = {options}\n",
        protocol.name
    );
    let set =
        |(path, value): &(String, String)| Override { key: format!("protocol.{}.{path}", protocol.name), value: value.clone() };
    let own = (path(field.name, field), option_default(field));
    let default = settings.iter().all(|(path, _)| *path != own.0).then_some(&own);
    let overrides: Vec<Override> = settings.iter().chain(default).map(set).collect();
    let source = Source { name: "s.toml".to_string(), bytes: text.as_bytes() };
    let Ok(plan) = parse_with(registry, &source, &overrides, &Files::default()) else { return false };
    let expected = format!("warning: protocol.{}.{}: this has no effect without ", protocol.name, own.0);
    warnings(&plan, &source, &overrides).iter().any(|warning| warning.contains(&expected))
}

#[test]
fn every_option_with_a_condition_gets_a_warning_without_it() {
    let (registry, mut missed, mut count) = (quorate::builtin(), Vec::new(), 0);
    for protocol in registry.iter() {
        let rules = protocol.build_rules();
        for (field, condition) in protocol.options.iter().filter_map(|field| Some((field, rules.condition(field.name)?))) {
            let others = || protocol.options.iter().filter(|other| other.name != field.name);
            let values_of =
                |other: &Field| -> Vec<_> { extremes(other).into_iter().map(|value| (path(other.name, other), value)).collect() };
            // All combinations of the options that the condition names, and then each other option alone.
            let mut candidates: Vec<Vec<(String, String)>> = vec![Vec::new()];
            for name in named_options(condition) {
                let is_named = |other: &&Field| path(other.name, other) == path(name, field);
                let named = protocol.options.iter().find(is_named).unwrap_or_else(|| panic!("{} has no {name}", protocol.name));
                let extended = |settings: &Vec<_>| {
                    values_of(named).into_iter().map(|value| [&settings[..], &[value]].concat()).collect::<Vec<_>>()
                };
                let further: Vec<_> = candidates.iter().flat_map(extended).take(500).collect();
                candidates.extend(further);
            }
            candidates.extend(others().flat_map(values_of).map(|setting| vec![setting]));
            candidates.push(vec![("repair".into(), "false".into()), ("spread".into(), "direct".into())]);
            if field.name.ends_with("call.NAME.timeout") {
                candidates =
                    vec![[("timeout", "2s"), ("deadline", "1s")].map(|(name, value)| (path(name, field), value.into())).into()];
            }
            let variants = protocol.variants.iter().map(|variant| format!("variant = \"{}\"", variant.name));
            let keys = [
                r#"clocks = [{ nodes = "all", bound = "1ms" }]"#,
                r#"workload.trace = '{"endContent":"a","txns":[{"patches":[[0,0,"a"]]}]}'"#,
            ];
            let contexts: Vec<String> = variants.chain(keys.map(String::from)).collect();
            let sizes = ["5", "1", "2", "3", "\"auto\""];
            let cases = candidates.iter().flat_map(|settings| sizes.map(|nodes| ((nodes, ""), settings)));
            let in_contexts = contexts.iter().map(|context| (("5", context.as_str()), &candidates[0]));
            // It shares the option with a protocol that has the planted mistake which the condition excludes.
            if (protocol.name, field.name) == ("read-add-write", "clock") {
                continue;
            }
            count += 1;
            if !is_thorough() && count % 20 != 1 {
                continue;
            }
            if !cases.chain(in_contexts).any(|(scene, settings)| is_warned(&registry, protocol, field, scene, settings)) {
                missed.push(format!("{}.{} needs {condition}", protocol.name, field.name));
            }
        }
    }
    assert!(missed.is_empty() && count > 300, "{count} options have a condition; no warning for:\n{}", missed.join("\n"));
}

#[test]
fn a_risky_value_gets_a_warning() {
    let registry = quorate::builtin();
    for (protocol, options, mix, expected) in [
        ("quorum-store", "read-level = 'any'", "reads = 1", Some("read-level: Cassandra allows ANY only for writes")),
        ("quorum-store", "read-level = { any = ['one', 'any'] }", "reads = 1", Some("read-level: Cassandra allows")),
        ("quorum-store", "write-level = 'any'", "updates = 1", None),
        ("quorum-store", "write-level = 'serial'", "updates = 1", Some("write-level: Cassandra refuses SERIAL")),
        ("quorum-store", "write-level = 'serial'", "cas = 1", Some("write-level: Cassandra refuses SERIAL")),
        ("quorum-store", "write-level = 'serial'", "updates = 1, cas = 1", None),
        ("paxos", "quorum = 2", "updates = 1", Some("quorum: quorums of 2 in phase 1 and 2 in phase 2 need not intersect")),
        ("paxos", "quorum = 2, phase-1-quorum = 4", "updates = 1", None),
        ("multi-paxos", "phase-2-quorum = 2", "updates = 1", Some("phase-2-quorum: quorums of 3 in phase 1 and 2 in")),
    ] {
        let clients = format!("workload.clients = [{{ think = '1s', mix = {{ {mix} }} }}]");
        let text =
            format!("schema = 1\nname = 's'\nduration = '1s'\nnodes = 5\n{clients}\nprotocol.{protocol} = {{ {options} }}");
        let source = Source { name: "s.toml".to_string(), bytes: text.as_bytes() };
        let plan = parse_with(&registry, &source, &[], &Files::default()).unwrap_or_else(|_| panic!("{options} is refused"));
        let found = warnings(&plan, &source, &[]);
        assert_eq!(found.len(), usize::from(expected.is_some()), "{options}: {found:?}");
        let beginning = format!("s.toml:6: warning: protocol.{protocol}.{}", expected.unwrap_or_default());
        assert!(found.iter().all(|warning| warning.starts_with(&beginning)), "{options}: {found:?}");
    }
}
