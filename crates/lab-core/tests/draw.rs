//! Tests `draw` with a protocol of a user's own, which fails with one value of one option.

use crate::common::parse_valid;
use quorate_effort::{effort, sample};
use quorate_harness::objects::register::{Register, Request, Response};
use quorate_harness::options::OptionRules;
use quorate_harness::options::conditions::{custom, is_on};
use quorate_harness::prelude::*;
use quorate_lab_core::shrink::{Request as ShrinkRequest, find_in_order, reduce};
use quorate_run::report::text::Style;
use quorate_run::run::{RunSummary, Verify, run_seed, run_seed_row, simulate};
use quorate_run::schedule::{ScheduleScope, write_out};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::{parse_with, warnings, with_defaults};
use quorate_scenario::text::{Files, Override, Source};
use serde_json::Value as Json;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Node;

impl Actor for Node {
    type Options = ();
    type Message = NoMessage;
    type Timer = NoTimer;
    type Record = ();
    type Fact = ();
    type Request = Request;
    type Response = Response;
    type Monitor = ();

    fn new(_: NodeId, _: u32, (): &()) -> Node {
        Node
    }

    fn recover(&mut self, _: &mut Context<'_, Self>, _: &[()]) {}

    fn message(&mut self, _: &mut Context<'_, Self>, _: NodeId, _: NoMessage) {}

    fn timer(&mut self, _: &mut Context<'_, Self>, _: NoTimer) {}

    fn request(&mut self, _: &mut Context<'_, Self>, _: OpId, _: Request) {}
}

const OPTIONS: &[Field] = &[
    Field::integer("batch", 1, 1_000, 16, ""),
    Field::integer("quorum", 1, 100, 3, ""),
    Field::integer("spares", 0, 100, 0, ""),
    Field::duration("timeout", 100_000_000, ""),
    Field::flag("hedge", false, ""),
    Field::duration("hedge-after", 10_000_000, ""),
    Field::float("share", 0.0, 1.0, 0.5, ""),
    Field::flag("subject", false, ""),
    Field::integer("added", 0, 9, 4, ""),
];

/// Has the first `COUNT` options.
struct Batching<const COUNT: usize>;

impl<const COUNT: usize> Declaration for Batching<COUNT> {
    type Actor = Node;
    type Object = Register;

    const NAME: &'static str = "batching";
    const SUMMARY: &'static str = "";
    const GUARANTEES: &'static [&'static str] = &[];
    const OPTIONS: &'static [Field] = OPTIONS.split_at(COUNT).0;
    const CHECKS: &'static [CheckInfo] = &[CheckInfo::new("overlap", ""), CheckInfo::new("pairs", "")];

    fn options(job: &Job<'_>) -> Result<(), OptionError> {
        let fits = job.options.integer("quorum") <= job.setup.nodes.into();
        if fits { Ok(()) } else { Err(OptionError { field: "quorum", message: "too large".to_string() }) }
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.require("hedge-after", is_on("hedge"));
        rules
            .promise(&["overlap"], custom("a majority", |scope| 2.0 * scope.number("quorum") > f64::from(scope.job.setup.nodes)));
        rules.never_draw(&["subject"]);
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        let verdict = |holds| if holds { Verdict::Ok } else { Verdict::Violation("no".to_string()) };
        report.judge("overlap", verdict(2 * run.job.options.integer("quorum") > run.job.setup.nodes.into()));
        report.judge("pairs", verdict(run.job.options.integer("batch") != 2));
    }
}

static PROTOCOL: [Protocol; 1] = [Protocol::on_shared_engine::<Batching<8>>()];
static WITH_ADDED_OPTION: [Protocol; 1] = [Protocol::on_shared_engine::<Batching<9>>()];

/// `top` has further top-level keys, and `options` those of the protocol.
fn scenario(top: &str, options: &str) -> String {
    format!(
        "schema = 1\nname = 'drawn'\nduration = '1s'\nnodes = 5\n{top}\n[protocol.batching]\n{options}\n\
         [[workload.clients]]\ncount = 2\nthink = '200ms'\ntimeout = '100ms'\nkeys = 4\nmix = {{ reads = 1, updates = 1 }}\n\
         [[workload.clients]]\ncount = 1\nrate = '4/s'\nkeys = 4\n"
    )
}

pub(crate) fn source(text: &str) -> Source<'_> {
    Source { name: "x.toml".to_string(), bytes: text.as_bytes() }
}

pub(crate) fn overrides(sets: &[&str]) -> Vec<Override> {
    sets.iter().map(|set| Override::parse(set).unwrap()).collect()
}

pub(crate) fn try_parse(protocol: &'static [Protocol], text: &str, sets: &[&str]) -> Result<Plan, String> {
    let parsed = parse_with(&Registry::new().and(protocol), &source(text), &overrides(sets), &Files::default());
    parsed.map_err(|errors| errors.plain(&source(text), &Files::default()))
}

fn parse(text: &str, sets: &[&str]) -> Plan {
    try_parse(&PROTOCOL, text, sets).unwrap_or_else(|errors| panic!("{errors}"))
}

fn drawn_plans(plan: &Plan) -> Vec<Plan> {
    first_drawn_plans(plan, effort(24, 200))
}

fn first_drawn_plans(plan: &Plan, count: u64) -> Vec<Plan> {
    (1..=count).map(|seed| plan.for_seed(seed).into_owned()).collect()
}

/// The last parts of the keys that any seed draws.
fn drawn_keys(plan: &Plan) -> String {
    let plans = drawn_plans(plan);
    let keys: BTreeSet<&str> =
        plans.iter().flat_map(|plan| &plan.drawn_values).map(|drawn| drawn.key.rsplit('.').next().unwrap()).collect();
    keys.into_iter().collect::<Vec<_>>().join(" ")
}

#[test]
fn the_scenario_decides_which_keys_are_drawn() {
    const ALL: &str = "batch count every hedge hedge-after keys mix nodes quorum share spares think timeout";
    let without = |omitted: &[&str]| ALL.split(' ').filter(|key| !omitted.contains(key)).collect::<Vec<_>>().join(" ");
    let cases = [
        ("draw = true", "", &[][..], ALL.to_string()),
        ("draw = false", "", &[], String::new()),
        ("draw = true", "batch = 4", &[], ALL.to_string()),
        ("draw = true", "hedge = true", &[], without(&["hedge"])),
        ("draw = true", "hedge = false", &[], without(&["hedge", "hedge-after"])),
        ("draw = true", "", &["protocol.batching.batch=4", "nodes=5"], without(&["batch", "nodes"])),
        ("draw = true\nparameters.b = 4", "batch = '2*b'", &[], without(&["batch"])),
        ("draw = true\nexpect.few = 'messages.total <= 3*nodes'", "", &[], ALL.to_string()),
        (
            "draw.except = ['durations', 'workload.clients.count', 'share']",
            "",
            &[],
            without(&["timeout", "hedge-after", "count", "share"]),
        ),
        ("draw.only = ['workload.clients[1]']", "", &[], "count every keys mix".to_string()),
        ("draw = { only = [], among.batch = [7] }", "", &[], "batch".to_string()),
        ("draw.only = ['subject', 'hedge']", "hedge = true", &[], "hedge subject".to_string()),
        ("draw = { only = [], among.network.loss = [0.1, 0.2] }", "", &[], "loss".to_string()),
        ("draw = { only = [], among.'network.loss' = [0.1, 0.2] }", "", &["network.loss=0.5"], String::new()),
        ("draw = { only = ['workload'], among.'workload.clients[1].count' = [2] }", "", &["workload={}"], String::new()),
    ];
    for (top, options, sets, expected) in sample(2, cases) {
        assert_eq!(drawn_keys(&parse(&scenario(top, options), sets)), expected, "{top}, {options}, {sets:?}");
    }
}

#[test]
fn values_are_small_near_at_boundaries_and_large() {
    let plans = first_drawn_plans(&parse(&scenario("draw = true", "quorum = 1"), &[]), 200);
    let batches: BTreeSet<u64> = plans.iter().map(|plan| plan.options.integer("batch")).collect();
    assert!([1, 2, 15, 17].iter().all(|batch| batches.contains(batch)), "{batches:?}");
    assert!((65..=136).contains(batches.last().unwrap()), "{batches:?}");
    let sizes: BTreeSet<u32> = plans.iter().map(|plan| plan.nodes).collect();
    assert!(sizes.first() < Some(&3) && sizes.last() > Some(&5), "{sizes:?}");
    for plan in &plans {
        assert_eq!(plan.populations[0].population.keys, plan.populations[1].population.keys);
        assert_eq!(plan.populations[0].population.homes.len(), u64::from(plan.nodes));
    }
}

#[test]
fn draws_keep_the_promises_that_the_scenario_keeps() {
    let has_majority = |plan: &Plan| 2 * plan.options.integer("quorum") > plan.nodes.into();
    let is_valid = |plan: &Plan| plan.options.integer("quorum") <= plan.nodes.into();
    assert!(drawn_plans(&parse(&scenario("draw = true", ""), &[])).iter().all(|plan| has_majority(plan) && is_valid(plan)));
    let unpromised = parse(&scenario("draw = true", "quorum = 2"), &[]);
    assert!(drawn_plans(&unpromised).iter().all(is_valid));
    assert!((1..=200).map(|seed| unpromised.for_seed(seed)).any(|plan| plan.nodes > 5 && !has_majority(&plan)));
}

#[test]
fn a_new_option_moves_no_other() {
    // Whether a size and a quorum go together depends on both, so the size stays.
    let text = scenario("draw.except = ['nodes']", "");
    let (before, after) = (drawn_plans(&parse(&text, &[])), drawn_plans(&try_parse(&WITH_ADDED_OPTION, &text, &[]).unwrap()));
    assert!(after.iter().any(|plan| plan.options.integer("added") != 4));
    for (before, after) in before.iter().zip(&after) {
        assert!(before.drawn_values.iter().eq(after.drawn_values.iter().filter(|drawn| !drawn.key.ends_with("added"))));
    }
}

#[test]
fn ranges_that_end_with_the_last_node_follow_the_size() {
    let top = "draw = { only = [], among.nodes = [4, 8] }\nregions = { eu = '0..2', us = '2..5' }\n\
               faults = [{ at = '1ms', partition.groups = ['0..1', '1..5'] }]\nnemesis.quiet = '1ms'\nnemesis.pause = { every = '100ms', lasts = '1ms', count = 'all' }";
    let plan = drawn_plans(&parse(&scenario(top, "quorum = 1"), &[])).into_iter().find(|plan| plan.nodes == 8).unwrap().to_json();
    assert_eq!(plan["regions"], json!({ "eu": "0..2", "us": "2..8" }));
    assert_eq!(plan["faults"][0]["partition"]["groups"], json!([0, "1..8"]));
    assert_eq!([&plan["nemesis"]["pause"]["nodes"], &plan["nemesis"]["pause"]["count"]], [&json!("0..8"), &json!(8)]);
    let plans = drawn_plans(&parse(&scenario(top, "quorum = 1"), &["nemesis.spare=minority"]));
    assert!(plans.iter().all(|plan| plan.to_json()["nemesis"]["spare"] == if plan.nodes == 4 { 1 } else { 2 }));
}

#[test]
fn every_way_to_run_a_seed_gives_the_same_run() {
    let (text, sets) = (scenario("draw.among.'network.client-latency' = ['1ms', '2ms']", ""), ["protocol.batching.spares=1"]);
    let plan = parse(&text, &sets);
    let copies = [with_defaults(&plan, &source(&text), &overrides(&sets)).unwrap(), plan.to_json().to_string()]
        .map(|text| parse(&text, &[]));
    let undrawn = parse(&text, &["draw=false"]);
    for seed in 1..=effort(2, 24) {
        let (report, drawn) = (run_seed(&plan, seed, Verify::IfExpected).unwrap(), plan.for_seed(seed));
        let stored = parse(&report.to_json()["scenario"].to_string(), &[]);
        let recorded = write_out(&plan, seed, ScheduleScope::Run).unwrap();
        for other in [&copies[0], &copies[1], &drawn, &stored, &recorded] {
            assert_eq!(simulate(other, seed).unwrap().digest, report.outcome.digest);
            assert_eq!(Vec::from_iter(other.for_seed(seed).options.iter()), Vec::from_iter(drawn.options.iter()));
        }
        assert_eq!(run_seed_row(&plan, seed).unwrap(), report.row());
        assert!(report.to_summary(Style::Plain).contains(&format!("batching ran on {} node", drawn.nodes)));
        assert_eq!(report.to_json()["drawn"].as_array().map_or(0, Vec::len), drawn.drawn_values.len());
        if seed % 4 == 1 {
            assert_eq!(simulate(&undrawn, seed).unwrap().digest, report.outcome.digest);
        }
    }
}

#[test]
#[ignore = "slow: only a complete reduction leaves a single option"]
fn shrinking_leaves_the_option_that_matters() {
    let plan = parse(&scenario("draw = true", ""), &[]);
    let fails = |seed: &u64| run_seed_row(&plan, *seed).unwrap().verdict == VerdictStatus::Failed;
    let seed = (1..1_000).filter(|seed| plan.for_seed(*seed).drawn_values.len() > 6).find(fails).unwrap();
    let reduction = reduce(&plan, seed, &ShrinkRequest::default(), &find_in_order, &|_| {}).unwrap();
    assert_eq!(reduction.drawn, ["batch = 2 instead of 16"]);
    assert_eq!(reduction.shrunk.plan.to_json()["draw"], Json::Null);
}

#[test]
fn mistakes_in_the_section_are_explained() {
    for (top, expected) in [
        ("draw = 'yes'", "expected true or false"),
        ("draw.except = ['bach']", "\"bach\" is no key that this scenario can draw; did you mean \"batch\"?"),
        ("draw = ['nodes']", "write draw.only"),
        ("draw.among.nodes = 3", "expected a list of values to draw from"),
        ("draw.among.nodes = [3, 0]", "the scenario is invalid with this value: nodes: "),
        ("draw.among.'network.los' = [0.1]", "unknown key \"los\""),
        ("draw.among.'workload.clients[7].count' = [1]", "the scenario has no workload.clients[7].count"),
        ("draw.among.variant = ['right']", "must be the same for all seeds"),
        ("draw.among.parameters.f = [1]", "parameters are evaluated before the draws"),
        ("draw.among.nodes = [3]\nexpect.few = 'messages.total <= 9 if nodes > 4'", "would change a filter or an \"if\""),
    ] {
        let errors = try_parse(&PROTOCOL, &scenario(top, ""), &[]).unwrap_err();
        assert!(errors.contains(expected), "{top}: {errors}");
    }
    let warnings_of = |text: &str| warnings(&parse(text, &[]), &source(text), &[]).concat();
    assert!(warnings_of(&scenario("draw.only = []", "")).contains("no key is left to draw"));
    assert_eq!(warnings_of(&scenario("draw = true", "hedge-after = '5ms'")), "");
}

#[test]
fn the_nodes_follow_drawn_options_that_describe_them() {
    let text = "schema = 1\nname = 'x'\nduration = '1s'\nnodes = 'auto'\ndraw.only = ['service.db.replicas']\n\
                nemesis.quiet = '1ms'\nnemesis.crash = { every = '100ms', lasts = '1ms', nodes = 'role:db' }\n\
                [protocol.services.service.api]\ncall.db = {}\n[protocol.services.service.db]\nreplicas = 2\n";
    let plans = drawn_plans(&parse_valid(text));
    let plan = plans.iter().find(|plan| plan.options.integer("service.db.replicas") == 4).unwrap();
    assert_eq!((plan.nodes, &plan.to_json()["nemesis"]["crash"]["nodes"]), (5, &json!("1..5")));
}

#[test]
fn a_report_names_a_key_whose_values_were_all_refused() {
    let plan = parse(&scenario("draw = { only = ['spares'], among.quorum = [1, 2] }", ""), &[]);
    let results: Vec<_> = (1..=20).map(|seed| run_seed_row(&plan, seed).unwrap()).collect();
    let summary = RunSummary::of(&plan, &results, quorate_scenario::expect::StoppingRule::FixedSample).to_summary(Style::Plain);
    assert!(summary.contains("Drawn        1 of 2 keys; never quorum\n"), "{summary}");
}

#[test]
fn a_sequencer_promises_no_progress_if_late_messages_hold_up_its_heartbeats() {
    let broken = |is_ordered: bool| {
        let plan = parse_valid(format!(
            "schema = 1\nname = 'late'\nduration = '5s'\nnodes = 3\nprotocol.fixed-sequencer = {{ heartbeat = '50ms', patience = 12 }}
            network = {{ latency = '10ms', ordered = {is_ordered}, reordering = {{ probability = 0.05, extra = '2s' }} }}"
        ));
        let promises = quorate_scenario::draw::broken_promises(&plan, plan.seed);
        promises.iter().filter(|promise| promise.subjects.contains(&"agreement")).count()
    };
    assert_eq!([broken(false), broken(true)], [0, 1]);
}

#[test]
#[ignore = "slow: any step of the whole search could break a promise"]
fn shrinking_stays_within_the_promises_that_the_failed_run_keeps() {
    let plan = parse_valid(include_str!("data/background-repair.toml"));
    let reduction = reduce(&plan, plan.seed, &ShrinkRequest::default(), &find_in_order, &|_| {}).unwrap();
    let broken = |plan: &Plan| -> BTreeSet<String> {
        let promises = quorate_scenario::draw::broken_promises(&plan.for_seed(plan.seed), plan.seed);
        promises
            .iter()
            .filter(|promise| promise.subjects.contains(&"linearizable"))
            .map(|promise| promise.needs.to_string())
            .collect()
    };
    assert_eq!((broken(&plan).len(), broken(&reduction.shrunk.plan)), (1, broken(&plan)), "{}", reduction.scenario);
}
