//! Tests `secure-channel`, `transparency-log`, `secret-sharing` and `reputation`, each with and without its defences.

use crate::SUITE;
use quorate_engine::fault::{Behaviour, Fault, ScheduledFault};
use quorate_engine::operation_status::OperationStatus;
use quorate_harness::job::{JobError, Report, ScheduledOperation};
use quorate_harness::options::OptionValue;
use quorate_harness::options::OptionValue::{Choice, Flag, Integer};
use quorate_testkit::script::{
    Key, Overrides, ToNode, assert_no_violation, assert_passed, crash_at, fault_at, finding, job, metric, read_at, restart_at,
    setup_with_faults, single_node, statuses, write_at,
};

fn run(protocol: &str, options: &Overrides, nodes: u32, faults: Vec<ScheduledFault>, workload: &[ScheduledOperation]) -> Report {
    SUITE.run_protocol(protocol, options, &setup_with_faults(nodes, faults), workload)
}

fn writes(nodes: &[u32]) -> Vec<ScheduledOperation> {
    nodes.iter().zip(1..).map(|(node, number)| write_at(number * 1_500, ToNode(*node), Key(0))).collect()
}

#[test]
fn each_attack_on_a_channel_succeeds_exactly_without_its_defence() {
    for (attack, defence, name, check) in [
        (("attack", Choice("eavesdrop")), ("encrypt", Flag(false)), "channel.overheard", "confidential"),
        (("attack", Choice("replay")), ("replay-window", Integer(0)), "channel.replayed", "accepted-once"),
        (("attack", Choice("forge")), ("verify-tags", Flag(false)), "channel.forged", "authentic"),
        (("attack", Choice("alter")), ("verify-tags", Flag(false)), "channel.forged", "authentic"),
        (("attack", Choice("impersonate")), ("authenticate", Flag(false)), "channel.forged", "authentic"),
        (("read-only", Integer(1)), ("authorize", Flag(false)), "channel.unauthorized", "authorized"),
    ] {
        let workload = writes(&[0, 0, 0]);
        let defended = run("secure-channel", std::slice::from_ref(&attack), 3, Vec::new(), &workload);
        assert_passed(&defended, name);
        assert_eq!(metric(&defended, name), 0.0, "{attack:?}");
        let open = run("secure-channel", &[attack.clone(), defence], 3, Vec::new(), &workload);
        assert_eq!(metric(&open, name), 3.0, "{attack:?}");
        assert!(finding(&open, check).starts_with("unpromised: "), "{attack:?}");
    }
}

#[test]
fn an_altered_reply_deceives_a_client_exactly_without_the_check_of_tags() {
    for (verifies, status) in [(true, OperationStatus::Unknown), (false, OperationStatus::Ok)] {
        let options = [("attack", Choice("alter-replies")), ("read-only", Integer(1)), ("verify-tags", Flag(verifies))];
        let report = run("secure-channel", &options, 3, Vec::new(), &writes(&[0]));
        assert_no_violation(&report);
        assert_eq!(statuses(&report), [status]);
    }
}

#[test]
fn a_channel_reopens_after_its_responder_has_lost_the_key() {
    let report = run("secure-channel", &[], 2, vec![crash_at(2_000, 1), restart_at(2_100, 1)], &writes(&[0, 0, 0]));
    assert_eq!(statuses(&report), [OperationStatus::Ok, OperationStatus::Unknown, OperationStatus::Ok]);
    assert_eq!(metric(&report, "channel.handshakes"), 2.0);
}

#[test]
fn each_attack_of_a_log_is_exposed_exactly_with_its_defence() {
    for (attack, defence) in [
        ("split-view", ("gossip", Flag(false))),
        ("rewrite", ("verify-proofs", Flag(false))),
        ("omit", ("verify-proofs", Flag(false))),
        ("tamper", ("spot-checks", Integer(0))),
    ] {
        let (options, workload) = ([("attack", Choice(attack)), ("spot-checks", Integer(1)), defence], writes(&[1, 2, 3, 4]));
        let defended = run("transparency-log", &options[..2], 5, Vec::new(), &workload);
        assert_passed(&defended, attack);
        assert_eq!(metric(&defended, "transparency.exposed"), 1.0, "{attack}");
        let open = run("transparency-log", &options, 5, Vec::new(), &workload);
        assert_no_violation(&open);
        assert_eq!(metric(&open, "transparency.exposed"), 0.0, "{attack}");
        assert_eq!(statuses(&open), [OperationStatus::Ok; 4], "{attack}");
    }
}

/// One entry in four is forged, and the first update comes after seven audits of eight spot checks each.
#[test]
fn a_log_that_evades_a_spot_check_is_exposed_or_no_longer_heard() {
    for (cover_up, exposed) in [("none", 1.0), ("omit", 1.0), ("swap", 1.0), ("deny", 0.0)] {
        let options = [
            ("attack", Choice("tamper")),
            ("initial-entries", Integer(40)),
            ("tamper-every", Integer(4)),
            ("spot-checks", Integer(8)),
            ("cover-up", Choice(cover_up)),
        ];
        let report = run("transparency-log", &options, 3, Vec::new(), &writes(&[1, 2]));
        assert_no_violation(&report);
        assert_eq!(metric(&report, "transparency.exposed"), exposed, "{cover_up}");
        assert_eq!(metric(&report, "transparency.ignored") > 0.0, cover_up == "deny", "{cover_up}");
        assert!(!statuses(&report).contains(&OperationStatus::Ok), "{cover_up}");
    }
}

#[test]
fn a_key_is_recovered_from_exactly_the_sets_of_k_holders() {
    let workload = [write_at(10, ToNode(0), Key(0)), read_at(200, ToNode(0), Key(0))];
    for (threshold, lost) in (1..=5).flat_map(|threshold| (0..32u32).map(move |lost| (threshold, lost))) {
        let crashes = (0..5).filter(|holder| lost >> holder & 1 == 1).map(|holder| crash_at(100, holder + 1)).collect();
        let options = [("holders", Integer(5)), ("threshold", Integer(threshold.into()))];
        let report = run("secret-sharing", &options, 6, crashes, &workload);
        assert_passed(&report, lost);
        let is_recoverable = 5 - lost.count_ones() >= threshold;
        assert_eq!(metric(&report, "sharing.recovered"), f64::from(is_recoverable), "k = {threshold}, lost {lost:05b}");
    }
}

#[test]
fn keys_that_a_twin_deals_end_no_run() {
    let twins = fault_at(0, Fault::Byzantine(single_node(0), Behaviour::Twins(500_000_000)));
    let options = [("threshold", Integer(1)), ("attackers", Integer(1))];
    assert_no_violation(&run("secret-sharing", &options, 4, vec![twins], &writes(&[0; 12])));
}

#[test]
fn attackers_need_k_shares() {
    for (threshold, attackers) in (1..=4).flat_map(|threshold| (1..=4).map(move |attackers| (threshold, attackers))) {
        let options = [("threshold", Integer(threshold)), ("attackers", Integer(attackers))];
        let report = run("secret-sharing", &options, 5, Vec::new(), &writes(&[0, 0]));
        assert_eq!(metric(&report, "sharing.stolen"), f64::from(attackers >= threshold), "{attackers} against k = {threshold}");
    }
}

#[test]
fn the_colluders_share_has_its_closed_form() {
    for (attackers, weight, misplaced) in [(1, 0.15, 0.05), (7, 0.15, 0.05), (2, 0.01, 0.3), (3, 0.5, 1.0), (3, 1.0, 0.2)] {
        let mut options = SUITE.options_with("reputation", &[("attackers", Integer(attackers))]);
        options.set_value("pre-trust-weight", OptionValue::Float(weight));
        options.set_value("misplaced-trust", OptionValue::Float(misplaced));
        let setup = setup_with_faults(4 + attackers as u32, Vec::new());
        let report = (SUITE.protocol_named("reputation").run)(&job(&setup, &options, &[])).unwrap();
        assert_passed(&report, attackers);
        let (measured, inflow) = (metric(&report, "trust.attackers"), (1.0 - weight) * misplaced);
        assert!((measured - inflow / (weight + inflow)).abs() < 1e-6, "a = {weight}, e = {misplaced}: {measured}");
    }
}

#[test]
fn impossible_options_are_refused() {
    for (protocol, nodes, field, value) in [
        ("secure-channel", 2, "attack", Choice("replay")),
        ("secure-channel", 3, "read-only", Integer(4)),
        ("transparency-log", 2, "attack", Choice("split-view")),
        ("transparency-log", 1, "attack", Choice("none")),
        ("secret-sharing", 3, "holders", Integer(4)),
        ("secret-sharing", 3, "threshold", Integer(4)),
        ("secret-sharing", 3, "attackers", Integer(3)),
        ("reputation", 3, "attackers", Integer(2)),
        ("reputation", 3, "pre-trusted", Integer(4)),
        ("reputation", 3, "attack", Choice("eclipse")),
    ] {
        let (setup, options) = (setup_with_faults(nodes, Vec::new()), SUITE.options_with(protocol, &[(field, value)]));
        let error = (SUITE.protocol_named(protocol).run)(&job(&setup, &options, &[])).err();
        assert!(matches!(&error, Some(JobError::Options(error)) if error.field == field), "{protocol}, {field}: {error:?}");
    }
}

#[test]
fn a_node_refuses_a_handshake_with_itself() {
    use quorate_scenario::scenario::parse_with;
    use quorate_scenario::text::{Files, Source};
    // With this seed, the liar changes a hello so that n1 is both ends, and reflects the signature of n1 back to it.
    let text = "schema = 1\nname = 'reflection'\nduration = '20ms'\nnodes = 3\nnetwork.latency = '3ms'\n\
                protocol.secure-channel = { attack = 'impersonate', signature-bytes = 1 }\n\
                faults = [{ at = '0s', byzantine = { nodes = 2, behaviour = { falsifying = 0.8 } } }]\n\
                workload.clients = [{ sends = [{ at = '0s', to = 0, update = 0 }] }]\n";
    let registry = quorate_harness::registry::Registry::new().and_family(SUITE.family);
    let plan = parse_with(&registry, &Source { name: String::new(), bytes: text.as_bytes() }, &[], &Files::default()).unwrap();
    assert_eq!(quorate_run::run::simulate(&plan, 6).unwrap().violations, []);
}
