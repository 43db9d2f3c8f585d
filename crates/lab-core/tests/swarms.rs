//! Each value of an option and each feature of the five main families must be active in one of the seeds that CI runs of its swarms.
//! The cases of `scenarios/classic`, which have the harshest faults, must reach every option and kind of request by themselves.

use crate::common::{parse_scenario, parse_valid};
use quorate_engine::fault::Fault;
use quorate_engine::setup::Setup;
use quorate_engine::topology::Topology;
use quorate_engine::workload::{LoadModel, OperationMix, Population, ReplicaChoice};
use quorate_harness::job::{Job, ReportDetail};
use quorate_harness::options::tuning::tunings;
use quorate_harness::options::{Field, OptionType, OptionValue, Tuning};
use quorate_harness::registry::ProtocolRef;
use quorate_scenario::plan::Plan;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

const FAMILIES: [&str; 5] = ["epidemic", "commit", "consensus", "crdt", "order"];

/// These data types declare the variables of all, but refuse any value for them.
const WITHOUT_INITIAL_STATE: [&str; 4] = ["or-map", "shopping-cart", "text", "replicated-tree"];

/// A ring promises no progress unless this timeout outlasts two rotations.
const MUST_OUTLAST_ROUND_TRIP: &str = "token-timeout";

/// These values assume a network that loses no message.
const UNFIT_FOR_CLASSIC: [&str; 3] = ["links = given", "repair = false", "termination = skeen"];

type Weight = fn(&OperationMix) -> u32;

const KINDS_OF_REQUEST: [(&str, Weight); 9] = [
    ("reads", |mix| mix.reads),
    ("updates", |mix| mix.updates),
    ("removes", |mix| mix.removes),
    ("cas", |mix| mix.cas),
    ("transactions", |mix| mix.transactions),
    ("locks", |mix| mix.locks),
    ("joins", |mix| mix.joins),
    ("leaves", |mix| mix.leaves),
    ("transfers", |mix| mix.transfers),
];

/// One seed of a swarm.
struct Run<'a> {
    setup: &'a Setup,
    /// The options whose conditions the run meets.
    options: Vec<(&'static str, OptionValue)>,
    expected_checks: Vec<&'a str>,
}

impl Run<'_> {
    fn option(&self, name: &str) -> Option<&OptionValue> {
        self.options.iter().find(|(other, _)| *other == name).map(|(_, value)| value)
    }

    /// The median, on the links between replicas.
    fn round_trip_ns(&self) -> f64 {
        2.0 * self.setup.network.links[0].latency.quantile(0.5)
    }

    fn has_fault(&self, matches: fn(&Fault) -> bool) -> bool {
        self.setup.faults.iter().any(|scheduled| matches(&scheduled.fault))
    }

    /// Whether one node gets several writes in the time of a round trip.
    fn is_burst(&self, population: &Population) -> bool {
        let LoadModel::Open { interval } = &population.load_model else { return false };
        let is_at_one_node = population.homes.len() == 1 && population.replica_choice == ReplicaChoice::Home;
        is_at_one_node && population.mix.reads == 0 && 2.0 * interval.distribution().mean() < self.round_trip_ns()
    }
}

type Test = Box<dyn Fn(&Run<'_>) -> bool>;

struct Feature {
    name: String,
    is_active: Test,
}

fn feature(name: impl Into<String>, is_active: impl Fn(&Run<'_>) -> bool + 'static) -> Feature {
    Feature { name: name.into(), is_active: Box::new(is_active) }
}

/// Each value of a flag or a choice. Any other option must differ from its default.
fn features_of_option(field: &'static Field) -> Vec<Feature> {
    let name = field.name;
    let having =
        |text: &str, value: OptionValue| feature(format!("{name} = {text}"), move |run| run.option(name) == Some(&value));
    match field.kind {
        OptionType::Flag { .. } => vec![having("true", OptionValue::Flag(true)), having("false", OptionValue::Flag(false))],
        OptionType::Choice { choices, .. } => {
            choices.iter().map(|choice| having(choice.name, OptionValue::Choice(choice.name))).collect()
        }
        _ => {
            let differs = move |run: &Run<'_>| run.option(name).is_some_and(|value| *value != field.default_value());
            vec![feature(format!("another value of {name}"), differs)]
        }
    }
}

/// A protocol accepts the kinds of request that its swarms send.
fn features_of_requests(swarms: &[Plan]) -> impl Iterator<Item = Feature> {
    let populations = || swarms.iter().flat_map(|swarm| swarm.populations.iter());
    let sent =
        KINDS_OF_REQUEST.into_iter().filter(move |(_, weight)| populations().any(|entry| weight(&entry.population.mix) > 0));
    sent.map(|(name, weight)| feature(name, move |run| run.setup.populations.iter().any(|clients| weight(&clients.mix) > 0)))
}

fn features_of_timeouts(entry: &ProtocolRef) -> impl Iterator<Item = Feature> {
    let is_timeout =
        |tuning| matches!(tuning, Tuning::ResendInterval | Tuning::Period | Tuning::Timeout | Tuning::ElectionTimeout);
    tunings(entry.rules()).iter().filter(move |(name, tuning)| is_timeout(*tuning) && *name != MUST_OUTLAST_ROUND_TRIP).map(|&(name, _)| {
        feature(format!("a round trip above {name}"), move |run| {
            matches!(run.option(name), Some(OptionValue::Duration(timeout)) if (*timeout as f64) < run.round_trip_ns())
        })
    })
}

fn features_of(entry: &ProtocolRef) -> Vec<Feature> {
    let has_initial_state =
        entry.state.iter().any(|variable| variable.is_initial) && !WITHOUT_INITIAL_STATE.contains(&entry.name);
    let has_capacity = |run: &Run<'_>| run.setup.disks.iter().any(|disks| disks.capacity_bytes.is_some());
    let of_worlds = [
        (true, feature("crashes", |run| run.has_fault(|fault| matches!(fault, Fault::Restart(_))))),
        (true, feature("pauses", |run| run.has_fault(|fault| matches!(fault, Fault::Pause(_))))),
        (true, feature("partitions", |run| run.has_fault(|fault| matches!(fault, Fault::Partition(..))))),
        (true, feature("ordered links", |run| run.setup.settings.ordered_links)),
        (true, feature("a burst of writes at one node", |run| run.setup.populations.iter().any(|clients| run.is_burst(clients)))),
        (entry.records, feature("small disks", has_capacity)),
        (has_initial_state, feature("[initial]", |run| run.setup.settings.initial.is_some())),
        (entry.rules().allows_any_topology(), feature("a sparse topology", |run| run.setup.network.topology != Topology::Mesh)),
    ];
    let supported = of_worlds.into_iter().filter_map(|(is_supported, feature)| is_supported.then_some(feature));
    let of_checks = entry.cost_checks.iter().map(|check| feature(check.name, |run| run.expected_checks.contains(&check.name)));
    let of_options = entry.options.iter().flat_map(features_of_option);
    supported.chain(of_checks).chain(of_options).chain(features_of_timeouts(entry)).collect()
}

fn remove_active(features: &mut Vec<Feature>, entry: &ProtocolRef, swarm: &Plan, seed: u64) {
    let plan = swarm.for_seed(seed);
    let (setup, values) = (plan.setup(seed), plan.options_of(seed));
    let job = Job {
        setup: &setup,
        options: &values,
        variant: plan.variant,
        workload: &plan.workload,
        text: None,
        keep: ReportDetail::Metrics,
    };
    let idle: BTreeSet<&str> = entry.rules().idle_options(entry.options, &job).iter().map(|option| option.path).collect();
    let options = entry.rules().effective_options(entry.options, &values).into_iter();
    let run = Run {
        setup: &setup,
        options: options.filter(|(path, ..)| !idle.contains(path)).map(|(path, _, value)| (path, value)).collect(),
        expected_checks: plan.expectations.iter().filter_map(|expectation| expectation.claim.check()).collect(),
    };
    features.retain(|feature| !(feature.is_active)(&run));
}

/// As in `.ci/run`.
fn is_left_to_the_soak(file: &str) -> bool {
    let repeats_stress_swarm = file.starts_with("crdt/") || file.starts_with("gossip/");
    file.ends_with("recovery-cost-swarm.toml") || repeats_stress_swarm && file.ends_with("cost-swarm.toml")
}

fn scenario_folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios")
}

fn classic_cases(name: &str) -> Vec<Plan> {
    let text = std::fs::read_to_string(scenario_folder().join(format!("classic/{name}-swarm.toml"))).expect("the file exists");
    let file: toml::Table = toml::from_str(&text).expect("the file is TOML");
    let names = file["cases"].as_table().expect("the file has cases").keys();
    names.map(|name| parse_scenario(&text, &[&format!("case={name}")]).unwrap_or_else(|errors| panic!("{errors}"))).collect()
}

fn swarms_of(entry: &ProtocolRef) -> Vec<Plan> {
    let folder = scenario_folder();
    let files = entry.scenarios.iter().filter(|file| file.ends_with("swarm.toml") && !is_left_to_the_soak(file));
    let swarms = files.map(|file| parse_valid(std::fs::read(folder.join(file)).expect("a listed scenario exists")));
    swarms.filter(|swarm| swarm.protocol.name == entry.name && !swarm.ci.skip).collect()
}

/// Takes the swarms in turn, because the first few seeds of each reach most features.
fn unreached_features(mut features: Vec<Feature>, entry: &ProtocolRef, swarms: &[Plan]) -> Vec<String> {
    for index in 0..swarms.iter().map(|swarm| swarm.ci.seeds).max().unwrap_or(0) {
        for swarm in swarms.iter().filter(|swarm| index < swarm.ci.seeds) {
            if features.is_empty() {
                return Vec::new();
            }
            remove_active(&mut features, entry, swarm, swarm.seed + u64::from(index));
        }
    }
    features.into_iter().map(|feature| feature.name).collect()
}

#[test]
#[ignore = "slow: draws some thousand scenarios"]
fn every_feature_is_active_in_a_swarm() {
    let registry = quorate_protocols::registry::builtin();
    let mut gaps = Vec::new();
    for protocol in registry.iter().filter(|protocol| FAMILIES.contains(&protocol.family)) {
        let entry = registry.find_ref(protocol.name).expect("the registry has its own protocols");
        let unreached = unreached_features(features_of(entry), entry, &swarms_of(entry));
        gaps.extend((!unreached.is_empty()).then(|| format!("{}: {}", protocol.name, unreached.join(", "))));
    }
    assert!(gaps.is_empty(), "no seed that CI runs of a swarm has these; draw them in a new swarm:\n{}", gaps.join("\n"));
}

#[test]
#[ignore = "slow: draws some thousand scenarios"]
fn the_classic_cases_of_a_protocol_reach_all_its_options_and_requests() {
    let registry = quorate_protocols::registry::builtin();
    let cases = Vec::from_iter(FAMILIES.into_iter().chain(["options"]).flat_map(classic_cases));
    let mut gaps = Vec::new();
    for name in BTreeSet::from_iter(cases.iter().map(|case| case.protocol.name)) {
        let entry = registry.find_ref(name).expect("the registry has its own protocols");
        let swarms = swarms_of(entry);
        let features = entry.options.iter().flat_map(features_of_option).chain(features_of_requests(&swarms));
        let required = features.filter(|feature| !UNFIT_FOR_CLASSIC.contains(&feature.name.as_str()));
        let own_cases = Vec::from_iter(cases.iter().filter(|case| case.protocol.name == name).cloned());
        let unreached = unreached_features(required.collect(), entry, &own_cases);
        gaps.extend((!unreached.is_empty()).then(|| format!("{name}: {}", unreached.join(", "))));
    }
    assert!(gaps.is_empty(), "no seed that CI runs of a classic case has these:\n{}", gaps.join("\n"));
}

#[test]
fn every_protocol_has_a_check_of_cost() {
    let registry = quorate_protocols::registry::builtin();
    for protocol in registry.iter().filter(|protocol| FAMILIES.contains(&protocol.family)) {
        let entry = registry.find_ref(protocol.name).expect("the registry has its own protocols");
        assert!(!entry.cost_checks.is_empty(), "{}", protocol.name);
    }
}

#[test]
fn an_option_counts_only_where_it_has_an_effect() {
    let registry = quorate_protocols::registry::builtin();
    let entry = registry.find_ref("raft").expect("Raft is built in");
    let unreached = |more: &str| {
        let swarm = parse_valid(format!("schema = 2\nname = 'x'\nduration = '1s'\nnodes = 3\nprotocol = 'raft'\n{more}"));
        let features = unreached_features(features_of(entry), entry, &[swarm]);
        ["small disks", "reclaim-space = true", "a round trip above heartbeat"].map(|name| features.contains(&name.to_string()))
    };
    assert_eq!(unreached(""), [true, true, true]);
    assert_eq!(unreached("disks.capacity = '1MB'"), [false, false, true]);
    assert_eq!(unreached("network.latency = '30ms'"), [true, true, false]);
}
