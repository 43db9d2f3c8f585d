//! Runs every protocol of a family under the same faults and workloads (a `World`). The correct variant, named "right", must
//! pass all checks in simulation, replay and exhaustive search. Each planted variant contains one deliberate mistake, and must
//! fail the check named in the variant's `caught_by`. A new protocol is tested without further code.
//!
//! At the small size, most of these tests take only the family's first protocol.

use crate::script::{fault_at, job, operation_at, single_node};
use crate::suite::set_existing;
use crate::worlds::{FAULTY_WORLDS, World};
use crate::{Suite, effort, is_thorough, sample, scenarios};
use quorate_engine::NodeSet;
use quorate_engine::exploration::SearchBounds;
use quorate_engine::explore::SearchResult;
use quorate_engine::fault::{Behaviour, Fault};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::random::Probability;
use quorate_harness::job::{ClientOperation, Job, JobError, Report};
use quorate_harness::judge::Status;
use quorate_harness::mistakes::{SharedTest, Variant};
use quorate_harness::options::{OptionValue, Values};
use quorate_harness::registry::Protocol;
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::expect::declared_names::unknown_names;
use std::iter::once_with;

/// The number of seeds for each protocol and world.
const SEED_COUNT: u64 = 100;
/// With this seed, the clock of n0 is ahead of the clock of n1. An exhaustive search uses the seed only to set the clocks.
const CLOCKS_SEED: u64 = 1;

/// Asserts that a correct protocol passes its checks, and that the report has the checks and metrics that the protocol declares.
fn assert_report_is_correct(suite: &Suite, protocol: &Protocol, world: World, seed: u64, options: &Values, report: &Report) {
    let case = format!("{} in {world:?}", protocol.name);
    for check in &report.checks {
        // With its default options, a protocol must pass every check, except checks that need other options, a fault-free
        // world or a rare event. In the remaining cases a check may also be "not-judged".
        let may_not_apply = suite.is_conditional(check.check) || check.status == Status::NothingSeen;
        let must_pass = *options == suite.default_options(protocol) && !may_not_apply;
        // Other options may put a deadline that the protocol states beyond the end of the run.
        if !must_pass && check.has_time_left {
            continue;
        }
        let is_excused = !must_pass && !check.status.is_judged();
        assert!(check.status == Status::Held || is_excused, "{case} seed {seed}: {check:?}");
    }
    let reported: Vec<&str> = report.checks.iter().map(|finding| finding.check).collect();
    for check in protocol.checks {
        assert!(reported.contains(&check.name), "{case} declares the check {}, but reports only {reported:?}", check.name);
    }
    assert_eq!(reported.len(), protocol.checks.len(), "{case} reports undeclared checks: {reported:?}");
    for (metric, value) in &report.metrics {
        assert!(value.is_finite(), "{case}: {metric} is {value}");
        let without_part = metric.split_once('(').map_or(*metric, |(name, _)| name);
        assert!(protocol.metrics.iter().any(|info| info.name == without_part), "{case}: the metric {metric} is not declared");
    }
    // A protocol with the check "verified" has its incremental state digests compared with recomputed ones.
    let is_verified = protocol.checks.iter().any(|check| check.name == "verified");
    assert!(report.outcome.verified > 0 || !is_verified, "{case} seed {seed}");
    assert!(report.outcome.mismatches.is_empty(), "{case} seed {seed}");
    if world == World::Partition {
        let all_had_effect = report.outcome.strikes.iter().all(|fault| fault.was_applied() && fault.touched > 0);
        assert!(all_had_effect, "{case}: every fault must have an effect");
        let unknown_count = report.outcome.operations.iter().filter(|op| op.status == OperationStatus::Unknown).count();
        assert!(report.outcome.convergence.unacknowledged as usize <= unknown_count, "{case} seed {seed}");
    }
}

pub fn correct_protocols_pass_all_checks_and_are_deterministic(suite: &Suite) {
    for protocol in suite.family.protocols {
        for (world, seed) in worlds_and_seeds(0..SEED_COUNT) {
            let options = suite.default_options(protocol);
            let report = world.run(protocol, seed, &options, "right");
            assert_report_is_correct(suite, protocol, world, seed, &options, &report);
            let repeated = world.run(protocol, seed, &options, "right");
            assert_eq!(report.outcome.digest, repeated.outcome.digest, "{} in {world:?} seed {seed}", protocol.name);
            assert_eq!(report.evidence, repeated.evidence, "{} in {world:?} seed {seed}", protocol.name);
        }
    }
}

/// All pairs of a world with faults and a seed, or the first at the small size.
fn worlds_and_seeds(seeds: std::ops::Range<u64>) -> Vec<(World, u64)> {
    sample(1, FAULTY_WORLDS.into_iter().flat_map(|world| seeds.clone().map(move |seed| (world, seed))))
}

pub fn every_check_is_judged_in_some_setting(suite: &Suite) {
    for protocol in sample(1, suite.family.protocols) {
        let passed_checks = |report: Report| {
            Vec::from_iter(report.checks.iter().filter(|finding| finding.status == Status::Held).map(|finding| finding.check))
        };
        let run_in_worlds =
            |options| [World::Partition, World::FaultFree].map(|world| world.run_with_costs(protocol, 1, &options));
        let reports = suite.option_variations(protocol).into_iter().flat_map(run_in_worlds);
        // A statistical check needs the hundreds of operations of this world.
        let reports = reports.chain(once_with(|| World::Crashes.run(protocol, 1, &suite.default_options(protocol), "right")));
        let passed_check_names: Vec<&str> = reports.take(effort(1, usize::MAX)).flat_map(passed_checks).collect();
        // Only a scenario may bring about the rare event that a check judges, such as a change of members.
        let passes_in_scenario = |check: &str, name: &str| {
            let plan = scenarios::load(suite.family, name, &[]);
            run_seed(&plan, plan.seed, Verify::IfExpected).is_ok_and(|report| report.checks.has(check, Status::Held))
        };
        for check in sample(1, protocol.checks.iter().chain(protocol.cost_checks)) {
            let mut names = protocol.scenarios.iter().filter(|name| !suite.slow_scenarios.contains(name));
            assert!(
                passed_check_names.contains(&check.name) || names.any(|name| passes_in_scenario(check.name, name)),
                "{}: no setting passes the check {}",
                protocol.name,
                check.name
            );
        }
    }
}

pub fn correct_protocols_pass_all_checks_in_every_setting(suite: &Suite) {
    for protocol in sample(1, suite.family.protocols) {
        for (index, options) in sample(2, suite.option_variations(protocol).iter().enumerate().rev()) {
            for (world, seed) in worlds_and_seeds(0..10) {
                let seed = 1_000 + 10 * index as u64 + seed;
                assert_report_is_correct(suite, protocol, world, seed, options, &world.run(protocol, seed, options, "right"));
            }
        }
    }
}

pub fn replays_match_their_runs(suite: &Suite) {
    for protocol in sample(1, suite.family.protocols) {
        let variants = ["right"].into_iter().chain(protocol.variants.iter().map(|variant| variant.name));
        for variant in sample(1, variants) {
            for (world, seed) in worlds_and_seeds(0..20) {
                let (setup, workload, options) = (world.setup(seed), world.workload(seed), suite.default_options(protocol));
                let job = Job { variant, ..job(&setup, &options, &workload) };
                let replayed = (protocol.replay)(&job).expect("the job must be valid");
                assert_eq!(replayed.difference, None, "{} {variant} in {world:?} seed {seed}", protocol.name);
                assert!(replayed.steps > 10, "{} {variant} in {world:?} seed {seed}", protocol.name);
            }
        }
    }
}

/// Whether the mistake only wastes something or delays replies. A scenario catches it by expecting a check of cost, or with a
/// bound on the metric `availability.longest_gap`.
fn needs_expectation(protocol: &Protocol, variant: &Variant) -> bool {
    let is_check = protocol.checks.iter().any(|check| check.name == variant.caught_by);
    let is_cost = protocol.cost_checks.iter().any(|check| check.name == variant.caught_by);
    assert!(
        is_check || is_cost || variant.caught_by == "availability.longest_gap",
        "{}: unknown check {}",
        variant.name,
        variant.caught_by
    );
    !is_check
}

pub fn planted_variants_are_caught(suite: &Suite) {
    let mut problems = Vec::new();
    for protocol in sample(1, suite.family.protocols) {
        let is_exempt = |variant: &Variant| suite.family.is_exempt(protocol, variant, SharedTest::Worlds);
        // To confirm an exemption takes all seeds.
        let is_tested = |variant: &&Variant| !needs_expectation(protocol, variant) && (is_thorough() || !is_exempt(variant));
        for variant in sample(1, protocol.variants.iter().filter(is_tested)) {
            let is_exempt = is_exempt(variant);
            let mut options = suite.default_options(protocol);
            for (_, overrides) in suite.options_for_mistakes.iter().filter(|(name, _)| *name == variant.name) {
                set_existing(&mut options, overrides);
            }
            // Alternates between the worlds, because most variants are caught with one of the first seeds.
            let first_catch = (0..SEED_COUNT).flat_map(|seed| FAULTY_WORLDS.map(|world| (world, seed))).find(|&(world, seed)| {
                let report = world.run(protocol, seed, &options, variant.name);
                report.checks.of(variant.caught_by).expect("the report must contain the check").is_violated()
            });
            let case = format!("{} of {}", variant.name, protocol.name);
            match first_catch {
                None if !is_exempt => {
                    problems.push(format!("no world exposes {case}; if none can, say why with #[exempt(worlds = \"…\")]"))
                }
                Some(run) if is_exempt => problems.push(format!("{run:?} exposes {case}; remove its exemption")),
                _ => {}
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

/// Asserts that each of the `mistakes`, as (protocol, variant), violates `check` in one of the first runs.
pub fn assert_mistakes_violate(suite: &Suite, check: &str, mistakes: &[(&str, &str)]) {
    for (name, variant) in sample(1, mistakes) {
        let protocol = suite.protocol_named(name);
        let options = suite.default_options(protocol);
        let mut runs = (0..3).flat_map(|seed| FAULTY_WORLDS.map(|world| (world, seed)));
        let is_caught =
            runs.any(|(world, seed)| world.run(protocol, seed, &options, variant).checks.has(check, Status::Violated));
        assert!(is_caught, "{variant} of {name} does not violate {check}");
    }
}

/// Exhaustively explores the schedules of `node_count` replicas with skewed clocks. Nodes 0 and 1 each get one update. The
/// search ignores timing.
fn search(suite: &Suite, protocol: &Protocol, node_count: u32, variant: &str, bounds: &SearchBounds) -> SearchResult {
    let mut setup = World::Partition.setup(CLOCKS_SEED);
    setup.nodes = node_count;
    setup.clocks[0].nodes = NodeSet::range(0, node_count);
    setup.faults.clear();
    let mut options = suite.default_options(protocol);
    if node_count < 3 {
        set_existing(&mut options, suite.options_for_two_nodes);
    }
    set_existing(&mut options, &[("fanout", OptionValue::Integer(1))]);
    let workload = [(0, 2), (1, 3)].map(|(to, amount)| operation_at(0, to, ClientOperation::Update { key: 1, amount }));
    (protocol.explore)(&Job { variant, ..job(&setup, &options, &workload) }, bounds).expect("the job must be valid")
}

pub fn searches_find_planted_variants_and_nothing_in_correct_protocols(suite: &Suite) {
    let bounds = |state_count_max| SearchBounds { depth: 8, states: state_count_max, losses: 1, duplications: 1, crashes: 1 };
    for protocol in sample(1, suite.family.protocols) {
        for (node_count, state_count_max) in effort([(2, 200), (3, 100)], [(2, 60_000), (3, 20_000)]) {
            let result = search(suite, protocol, node_count, "right", &bounds(state_count_max));
            let name = format!("{} on {node_count} nodes", protocol.name);
            println!("{name}: {} states, {} transitions, complete {}", result.states, result.transitions, result.complete);
            assert_eq!(result.violation, None, "{name}");
            assert!(result.states > 10, "{name}");
        }
        let is_searched = |variant: &&Variant| {
            !needs_expectation(protocol, variant) && !suite.family.is_exempt(protocol, variant, SharedTest::Search)
        };
        for variant in sample(1, protocol.variants.iter().filter(is_searched)) {
            let result = search(suite, protocol, 2, variant.name, &bounds(60_000));
            let step_count = result.violation.as_ref().map(|(_, path)| path.len());
            println!("{} {}: {} states, violation after {step_count:?} steps", protocol.name, variant.name, result.states);
            assert!(
                step_count.is_some(),
                "no search finds {} of {}; if none can, say why with #[exempt(search = \"…\")]",
                variant.name,
                protocol.name
            );
        }
    }
}

pub fn an_unknown_variant_is_an_error(suite: &Suite) {
    for protocol in suite.family.protocols.iter().filter(|protocol| !protocol.variants.is_empty() || protocol.options.is_empty())
    {
        let (setup, options) = (World::FaultFree.setup(1), suite.default_options(protocol));
        let error = (protocol.run)(&Job { variant: "nonesuch", ..job(&setup, &options, &[]) }).err();
        assert!(matches!(error, Some(JobError::Options(error)) if error.message.contains("nonesuch")), "{}", protocol.name);
    }
}

pub fn declarations_match_the_family(suite: &Suite) {
    for protocol in suite.family.protocols {
        assert_eq!(protocol.family, suite.family.name, "the FAMILY of {}", protocol.name);
    }
    let unknown =
        Vec::from_iter(suite.family.protocols.iter().flat_map(|protocol| unknown_names(protocol, &protocol.build_rules())));
    assert!(unknown.is_empty(), "{}", unknown.join("\n"));
    for exemption in suite.family.exemptions.iter().copied().flatten() {
        let is_covered = |protocol: &&Protocol| protocol.variants.iter().any(|variant| exemption.covers(protocol, variant));
        let covered_count = suite.family.protocols.iter().filter(is_covered).count();
        assert!(covered_count >= exemption.only.len().max(1), "{exemption:?} names a protocol that does not have the mistake");
    }
}

/// Asserts that forged and replayed messages make no node panic. They may well break the protocol's guarantees.
pub fn assert_survives_byzantine_messages(suite: &Suite, protocol: &str) {
    let half = Probability::from_f64(0.5).expect("0.5 is a valid probability");
    let protocol = suite.protocol_named(protocol);
    let options = suite.default_options(protocol);
    let mut tampered_count = 0;
    let seed_count = effort(1, 60);
    for seed in 0..seed_count {
        for behaviour in [Behaviour::Forging(half), Behaviour::Equivocating, Behaviour::Replaying(half)] {
            let byzantine_node = (seed % 5) as u32;
            let mut setup = World::Crashes.setup(seed);
            setup.faults.insert(0, fault_at(500, Fault::Byzantine(single_node(byzantine_node), behaviour)));
            let report = (protocol.run)(&job(&setup, &options, &World::Crashes.workload(seed))).expect("the job must be valid");
            assert_eq!(report.outcome.panic(), None, "{} seed {seed}", protocol.name);
            tampered_count += report.outcome.strikes[0].messages_changed;
        }
    }
    assert!(tampered_count > 1_000 * seed_count / 60, "{}: {tampered_count}", protocol.name);
}
