//! Tests `schema = 2` with a protocol that has gained an option and better defaults.

use crate::draw::{Node, overrides, source, try_parse};
use quorate_effort::effort;
use quorate_harness::objects::register::Register;
use quorate_harness::options::{OptionRules, OptionType};
use quorate_harness::prelude::*;
use quorate_lab_core::shrink::{Request, find_in_order, reduce};
use quorate_run::describe::{Template, template_from};
use quorate_run::schedule::{ScheduleScope, write_out};
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::{warnings, with_defaults};
use quorate_scenario::stored::schema_1::draws_option;
use serde_json::Value as Json;

#[derive(Clone, Copy, PartialEq, Choice)]
enum Resend {
    /// Never.
    Never,
    /// After a fixed time.
    Fixed,
    /// After a round trip.
    Adaptive,
}

#[derive(Clone, Options)]
struct Settings {
    /// When to resend.
    #[option(default = Resend::Fixed, schema_2 = Resend::Adaptive)]
    resend: Resend,
    /// Writes for each sync.
    #[option(default = 1, schema_2 = 8, range = 1..=100, name = "group-commit", when = is("resend", "fixed").or(is("resend", "adaptive")))]
    group: u32,
}

struct Improved;

impl Declaration for Improved {
    type Actor = Node;
    type Object = Register;

    const NAME: &'static str = "improved";
    /// Schema 1 does not draw the option `group-commit` of this family.
    const FAMILY: &'static str = "local";
    const SUMMARY: &'static str = "";
    const GUARANTEES: &'static [&'static str] = &[];
    const OPTIONS: &'static [Field] = Settings::FIELDS;
    const CHECKS: &'static [CheckInfo] = &[CheckInfo::new("adapts", "")];

    fn options(_: &Job<'_>) -> Result<(), OptionError> {
        Ok(())
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        rules.add_caution(|job| {
            let is_slow = Settings::from_job(job).ok()?.group == 1 && job.setup.nodes > 1;
            is_slow.then(|| OptionError { field: "group-commit", message: "slow; write 8".to_string() })
        });
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        let adapts = Settings::from_job(run.job).unwrap().resend == Resend::Adaptive;
        report.judge("adapts", if adapts { Verdict::Ok } else { Verdict::Violation("no".to_string()) });
    }
}

static PROTOCOL: [Protocol; 1] = [Protocol::on_shared_engine::<Improved>()];

const BARE: &str = "schema = 1\nname = 'x'\nduration = '1s'\nnodes = 1\n[protocol.improved]\n";
const CLIENTS: &str = "workload.clients=[{ think = '1s', retries = { attempts = 2, patience = '1s' } }]";

fn parse(text: &str, sets: &[&str]) -> Plan {
    try_parse(&PROTOCOL, text, sets).unwrap_or_else(|errors| panic!("{errors}"))
}

fn show(sets: &[&str]) -> String {
    with_defaults(&parse(BARE, sets), &source(BARE), &overrides(sets)).unwrap()
}

fn values(plan: &Plan) -> Json {
    let refusals = plan.populations[0].population.retries.unwrap().retry_refused;
    json!([plan.to_json()["schema"], plan.options.choice("resend"), plan.options.integer("group-commit"), refusals])
}

#[test]
fn the_schema_gives_the_omitted_values_and_copies_keep_them() {
    let cases = [
        (&[][..], json!([1, "fixed", 1, false])),
        (&["schema=2"], json!([2, "adaptive", 8, true])),
        (&["protocol.improved.group-commit=8", "workload.clients[0].retries.refusals=true"], json!([1, "fixed", 8, true])),
        (
            &["schema=2", "protocol.improved.group-commit=1", "workload.clients[0].retries.refusals=false"],
            json!([2, "adaptive", 1, false]),
        ),
    ];
    for (sets, expected) in cases {
        let sets = [&[CLIENTS], sets].concat();
        let plan = parse(BARE, &sets);
        assert_eq!(values(&plan), expected);
        let recorded = write_out(&plan, 1, ScheduleScope::Run).unwrap();
        for copy in [show(&sets), plan.to_json().to_string(), recorded.to_json().to_string()] {
            assert_eq!(values(&parse(&copy, &[])), expected, "{copy}");
        }
    }
}

#[test]
fn schema_1_draws_only_the_additions_that_it_names() {
    let draws = |sets: &[&str], is_new: fn(&Plan) -> bool| {
        let plan = parse(&format!("{BARE}resend = 'fixed'\ngroup-commit = 5"), sets);
        (1..=effort(32, 200)).any(|seed| is_new(&plan.for_seed(seed)))
    };
    let option = |plan: &Plan| plan.options.integer("group-commit") != 5;
    assert!(!draws(&["draw=true"], option) && !draws(&["draw.only=['protocol']"], option));
    assert!(draws(&["draw=true", "schema=2"], option) && draws(&["draw.only=['group-commit']"], option));
    let choice = |plan: &Plan| plan.options.choice("resend") == "adaptive";
    assert!(draws(&["draw.only=['resend']", "schema=2"], choice) && draws(&["draw.among.resend=['adaptive']"], choice));
}

#[test]
fn shrinking_returns_to_the_defaults_of_the_schema() {
    for (schema, writes_choice) in [("schema = 1", false), ("schema = 2", true)] {
        let plan = parse(&format!("{BARE}resend = 'fixed'\ngroup-commit = 5"), &[schema]);
        let text = reduce(&plan, 1, &Request::default(), &find_in_order, &|_| {}).unwrap().scenario;
        assert!(text.contains(schema) && !text.contains("group-commit") && text.contains("resend") == writes_choice, "{text}");
        assert_eq!(parse(&text, &[]).options.choice("resend"), "fixed");
    }
}

#[test]
fn warnings_know_both_defaults() {
    let with_idle_option = show(&["schema=2", "protocol.improved.resend=never"]);
    let idle_upgrade = "schema: this value has no effect, because the scenario uses none of the defaults that it changes";
    for (text, sets, expected) in [
        (BARE, &["nodes=2"][..], "protocol.improved.group-commit: slow; write 8, or schema = 2"),
        (BARE, &["nodes=2", "schema=2"], ""),
        (&with_idle_option, &[], ""),
        (&with_idle_option, &["schema=1"], ""),
        (&show(&[CLIENTS]), &["schema=2"], idle_upgrade),
        (&show(&[]), &["schema=2", CLIENTS], ""),
    ] {
        let found = warnings(&parse(text, sets), &source(text), &overrides(sets)).concat();
        assert_eq!(found.trim_start_matches("x.toml: warning: "), expected, "{sets:?}");
    }
}

#[test]
fn a_new_scenario_lists_the_latest_defaults() {
    let registry = &Registry::new().and(&PROTOCOL);
    let text = template_from(&Template { registry, name: "x", protocol: &PROTOCOL[0], schema: None }, &[]).unwrap();
    assert!(text.contains("\nschema = 2\n") && text.contains("\n# group-commit = 8\n"), "{text}");
}

#[test]
fn schema_1_draws_the_same_options_as_ever() {
    let registry = quorate_protocols::registry::builtin();
    for line in include_str!("data/schema-1-options.txt").lines().skip(1) {
        let protocol = registry.find_ref(line.split(' ').next().unwrap()).unwrap();
        let mut names = vec![protocol.name.to_string()];
        for field in protocol.options.iter().filter(|field| draws_option(protocol.family, field.name)) {
            names.push(field.name.to_string());
            if let OptionType::Choice { choices, .. } = field.kind {
                names.extend(choices.iter().map(|choice| format!("{}={}", field.name, choice.name)));
            }
        }
        assert_eq!(
            names.join(" "),
            line,
            "list exactly the new options in crates/scenario/src/stored/schema_1.rs; schema 1 must draw no new choice either"
        );
    }
}
