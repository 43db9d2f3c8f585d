//! Proof of work, proof of stake and the tangle against closed forms, and their checks under attacks that are too strong.

use crate::SUITE;
use quorate_engine::NodeSet;
use quorate_engine::fault::{Behaviour, Fault, Partition};
use quorate_engine::setup::Setup;
use quorate_engine::time::SECOND;
use quorate_harness::hosted::intern;
use quorate_harness::job::{Job, JobError, Report, ReportDetail};
use quorate_harness::judge::Status;
use quorate_harness::judge::describe;
use quorate_harness::options::OptionValue;
use quorate_testkit::effort;
use quorate_testkit::script::{
    FaultFree, Key, ToNode, assert_no_violation, crash_at, fault_at, job, metric, restart_at, single_node, write_at,
};

type Setting = (&'static str, OptionValue);

const EVERY_SECOND: Setting = ("interval", OptionValue::Duration(SECOND));
const DIRECT: Setting = choice("relay", "direct");

const fn choice(name: &'static str, value: &'static str) -> Setting {
    (name, OptionValue::Choice(value))
}

fn integer(name: &'static str, value: u64) -> Setting {
    (name, OptionValue::Integer(value))
}

fn float(name: &'static str, value: f64) -> Setting {
    (name, OptionValue::Float(value))
}

fn with_stakes(stakes: &[u64], others: &[Setting]) -> Vec<Setting> {
    let tables = stakes.iter().enumerate().map(|(node, stake)| integer(intern(&format!("validator.v{node}.stake")), *stake));
    tables.chain(others.iter().cloned()).collect()
}

fn setup(node_count: u32, duration_sec: u64) -> Setup {
    FaultFree { seed: 1, node_count, duration_sec, latency_ms: 1 }.setup()
}

/// A client of node 0 sends one transaction after a second.
fn try_run(protocol: &str, settings: &[Setting], setup: &Setup) -> Result<Report, JobError> {
    let mut options = SUITE.options_with(protocol, &[]);
    for (table, _) in settings.iter().filter_map(|(name, _)| name.rsplit_once('.')) {
        options.add_table(table);
    }
    settings.iter().for_each(|(name, value)| options.set_value(name, value.clone()));
    let workload = [write_at(1_000, ToNode(0), Key(0))];
    (SUITE.protocol_named(protocol).run)(&Job { keep: ReportDetail::Evidence, ..job(setup, &options, &workload) })
}

fn run(protocol: &str, settings: &[Setting], setup: &Setup) -> Report {
    let report = try_run(protocol, settings, setup).expect("the job must be valid");
    assert_no_violation(&report);
    report
}

/// Tolerances are at least five standard deviations.
#[track_caller]
fn assert_near(report: &Report, name: &str, expected: f64, tolerance: f64) {
    let measured = metric(report, name);
    assert!((measured - expected).abs() <= tolerance, "{name} is {measured} instead of {expected}");
}

fn evidence(report: &Report, name: &str) -> String {
    describe(report.checks.of(name).expect(name))
}

fn is_unpromised(report: &Report, name: &'static str) -> bool {
    report.finding(name).expect(name).status == Status::Unpromised
}

/// One letter for the producer of each block.
fn producers(report: &Report) -> String {
    let blocks = report.evidence["blocks"].as_array().expect("the evidence lists the blocks");
    blocks.iter().map(|block| char::from(b'a' + block["node"].as_u64().expect("a node") as u8)).collect()
}

#[test]
fn attacks_on_proof_of_work_match_their_closed_forms() {
    let block_count = effort(2_500, 40_000);
    for (attack, name, expected, tolerance) in
        [("double-spend", "ledger.double_spend_rate", 0.432, 0.075), ("selfish", "chain.attacker_share", 0.273, 0.025)]
    {
        let settings = [choice("attack", attack), float("attacker-share", 0.3), integer("confirmations", 2), DIRECT];
        let report = run("proof-of-work", &settings, &setup(2, block_count * 600));
        assert_near(&report, name, expected, tolerance * (40_000.0 / block_count as f64).sqrt());
        assert!(is_unpromised(&report, "common-prefix"), "{attack}");
    }
}

#[test]
fn a_selfish_majority_violates_chain_quality() {
    let settings = [choice("attack", "selfish"), float("attacker-share", 0.7), EVERY_SECOND];
    assert!(is_unpromised(&run("proof-of-work", &settings, &setup(2, 600)), "chain-quality"));
}

#[test]
fn the_difficulty_follows_the_hash_rate() {
    for rate in [0.5, 10.0] {
        let settings = [float("hash-rate", rate), integer("retarget-every", 500), EVERY_SECOND];
        assert_near(&run("proof-of-work", &settings, &setup(1, 2_000)), "chain.difficulty", rate, rate / 4.0);
    }
}

#[test]
fn a_transaction_of_an_abandoned_branch_is_mined_again() {
    let isolation = Partition::Groups(vec![single_node(0), NodeSet::range(1, 4)]);
    let faults = vec![fault_at(0, Fault::Partition(0, isolation)), fault_at(40_000, Fault::Heal(0))];
    let report = run("proof-of-work", &[EVERY_SECOND, integer("confirmations", 30)], &Setup { faults, ..setup(4, 150) });
    assert!(metric(&report, "chain.reorganisation_max") > 1.0);
    assert!(report.outcome.operations[0].completed().is_some_and(|at| at.0 > 40 * SECOND));
}

#[test]
fn a_chain_survives_the_crash_of_its_only_node() {
    let faults = vec![crash_at(20_000_000, 0), restart_at(20_001_000, 0)];
    for protocol in ["proof-of-work", "proof-of-stake"] {
        assert_near(&run(protocol, &[], &Setup { faults: faults.clone(), ..setup(1, 30_000) }), "chain.stale_rate", 0.0, 0.0);
    }
}

#[test]
fn leaders_rotate_as_in_cometbft() {
    for (list, expected) in [([5, 1, 1], "aabacaaaabacaa"), ([1000, 300, 330], "acabaacabaacaabacaab")] {
        let report = run("proof-of-stake", &with_stakes(&list, &[choice("leaders", "rotation")]), &setup(3, 250));
        assert_eq!(&producers(&report)[..expected.len()], expected);
    }
}

#[test]
fn the_lottery_follows_the_stakes() {
    let leaders = producers(&run("proof-of-stake", &with_stakes(&[2, 1, 1], &[DIRECT]), &setup(3, 2_001 * 12)));
    assert!((400..=600).contains(&leaders.matches('c').count()), "{leaders}");
}

#[test]
fn finality_needs_more_than_two_thirds_of_the_stake() {
    for (list, is_final) in [([10, 10, 9], true), ([10, 10, 10], false)] {
        let report = run("proof-of-stake", &with_stakes(&list, &[]), &Setup { faults: vec![crash_at(0, 2)], ..setup(3, 1_000) });
        assert_eq!(metric(&report, "stake.final_height") > 0.0, is_final, "{list:?}");
    }
}

#[test]
fn conflicting_final_blocks_convict_and_slash_the_liar() {
    let cut = |from, to| fault_at(0, Fault::Partition(from, Partition::OneWay(single_node(from), single_node(to))));
    let twins = fault_at(0, Fault::Byzantine(single_node(2), Behaviour::Twins(3_600 * SECOND)));
    let faults = vec![twins, cut(0, 1), cut(1, 0), fault_at(400_000, Fault::Heal(0)), fault_at(400_000, Fault::Heal(1))];
    let settings = with_stakes(&[3, 3, 4], &[integer("slots-per-epoch", 3), DIRECT]);
    let reports = (0..30).map(|seed| run("proof-of-stake", &settings, &Setup { seed, faults: faults.clone(), ..setup(3, 900) }));
    let conflicts: Vec<Report> =
        reports.filter(|report| !evidence(report, "common-prefix").is_empty()).take(effort(1, usize::MAX)).collect();
    assert!(!conflicts.is_empty());
    for report in &conflicts {
        assert!(evidence(report, "common-prefix").ends_with("convict {n2}, with a stake of 4 of 10"));
        assert_near(report, "stake.slashed", 0.4, 0.0);
    }
}

#[test]
fn wrong_miners_are_refused() {
    for (setting, message) in [(integer("miner.a.count", 2), "more miners than nodes"), (float("miner.a.power", 0.0), "above 0")]
    {
        let error = try_run("proof-of-work", &[setting], &setup(1, 1)).err();
        assert!(matches!(error, Some(JobError::Options(error)) if error.message.contains(message)), "{message}");
    }
}

/// In balance, a new block removes one tip on average, so half of the tips are approved by blocks that are still in work.
#[test]
fn a_tangle_has_twice_as_many_tips_as_blocks_in_work() {
    let duration_sec = effort(4, 20);
    let error_scale = (20.0 / duration_sec as f64).sqrt();
    let report = run("tangle", &[float("issue-rate", 500.0)], &setup(2, duration_sec));
    assert_near(&report, "tangle.tips", 2.0 * 500.0 * 0.1, 8.0 * error_scale);
    assert_near(&report, "tangle.approval_time", 0.2, 0.01 * error_scale);
}

#[test]
fn the_faster_issuer_decides_a_double_spend_in_a_tangle() {
    for (share, rate) in [(0.05, 0.0), (0.7, 1.0)] {
        let report = run("tangle", &[choice("attack", "double-spend"), float("attacker-share", share)], &setup(3, 60));
        assert_near(&report, "ledger.double_spend_rate", rate, 0.0);
        assert_near(&report, "consensus.unserved", 0.0, 0.0);
        assert_eq!(is_unpromised(&report, "no-double-spend"), rate == 1.0);
    }
}
