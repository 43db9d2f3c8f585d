//! Tests the closed forms, the options that keep a run near them, and when checks of cost are judged.

use crate::SUITE;
use quorate_harness::judge::describe;
use quorate_harness::judge::verdict_of;
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::expect::{RunResults, VerdictStatus};
use quorate_testkit::sample;
use quorate_testkit::shared_parts::{by_schema, parse};

const PROTOCOLS: [&str; 9] = [
    "two-phase-commit = {}",
    "three-phase-commit = {}",
    "paxos-commit = {}",
    "paxos-commit = { faster = true, participants = 2 }",
    "two-phase-commit = { presumption = 'nothing', participants = 2 }",
    "two-phase-commit = { presumption = 'commit', read-only = true }",
    "two-phase-commit = { cancel = true, read-only = true }",
    "two-phase-commit = { presumption = 'remember', form = 'linear' }",
    "two-phase-commit = { presumption = 'remember', form = 'decentralised', participants = 2 }",
];

/// The messages of 40 operations, divided by their closed form.
fn share_of_closed_form(protocol: &str, nodes: u32, latency: &str, gap_ms: u32) -> f64 {
    let text = format!(
        "schema = 2\nname = 'grid'\nnodes = {nodes}\nduration = '500s'\nprotocol.{protocol}\nnetwork.latency = {latency}
        disks = [{{ nodes = 'all', sync = '1ms' }}]
        [[workload.clients]]\nevery = '{gap_ms}ms'\nuntil = '{}ms'\nkeys = 200\nask = 'any'
        mix = {{ reads = 1, updates = 1, transactions = 4, length = [1, 5] }}",
        40 * gap_ms
    );
    let plan = parse(&SUITE, &text);
    let outcome = run_seed(&plan, 1, Verify::IfExpected).expect("the scenario is valid").outcome;
    let form = outcome.closed_form.as_ref().expect("each protocol has a closed form");
    outcome.ledger.between_replicas().sent as f64 / (form.messages_per_unit * form.units as f64)
}

#[test]
fn closed_forms_are_exact_without_conflicts() {
    for protocol in PROTOCOLS {
        let share = share_of_closed_form(protocol, 5, "'1ms'", 100);
        assert!((share - 1.0).abs() < 1e-9, "{protocol}: {share}");
    }
}

#[test]
fn messages_stay_near_the_closed_form() {
    let latencies =
        [300, 30, 1].map(|ms| [format!("{{ uniform = ['{}us', '{}us'] }}", 500 * ms, 1_500 * ms), format!("'{ms}ms'")]);
    let networks = latencies.iter().flatten().flat_map(|latency| [9, 5, 3].map(|nodes| (nodes, latency)));
    for (nodes, latency) in sample(1, networks) {
        for (protocol, gap_ms) in sample(3, [1, 10_000].into_iter().flat_map(|gap| PROTOCOLS.map(|protocol| (protocol, gap)))) {
            let share = share_of_closed_form(protocol, nodes, latency, gap_ms);
            println!("{share:.3}: {protocol}, {nodes} nodes, {latency}, every {gap_ms} ms");
            assert!(share <= 1.1, "the last case costs too much");
        }
    }
}

#[test]
fn a_short_timeout_adapts_to_the_round_trip() {
    for protocol in sample(1, ["two-phase-commit", "three-phase-commit", "paxos-commit"]) {
        let [[needed, _], [fixed, adaptive]] = ["5s", "100ms"].map(|timeout| {
            let keys = format!(
                "nodes = 3\nduration = '330s'\nprotocol.{protocol}.commit-timeout = '{timeout}'\nnetwork.latency = '200ms'
                workload.clients = [{{ every = '3s', until = '300s', mix.updates = 1, keys = 1000, ask = 'any' }}]
                measures.late = 'messages(during = 100s..)'"
            );
            by_schema(&SUITE, "late", &keys)
        });
        assert!(fixed > 1.5 * needed && adaptive == needed, "{protocol}: {needed} messages become {fixed} and {adaptive}");
    }
}

#[test]
fn nodes_that_take_over_back_off_until_one_succeeds() {
    for protocol in ["three-phase-commit", "paxos-commit"] {
        let keys = format!(
            "nodes = 3\nduration = '20s'\nnetwork.latency = '200ms'
            protocol.{protocol} = {{ commit-timeout = '100ms', retries = 0, adaptive-resend = false }}
            workload.clients = [{{ every = '1s', until = '1500ms', mix = {{ transactions = 1, length = [3, 3] }}, keys = 3 }}]
            faults = [{{ at = '1100ms', crash = 0 }}]"
        );
        // The crashed participant stays in doubt until the end, so `commit.blocked` cannot show when the others decide.
        let [fixed, _] = by_schema(&SUITE, "commit.undecided", &keys);
        let [_, backing_off] = by_schema(&SUITE, "commit.undecided", &keys.replace("'20s'", "'13s'"));
        assert!(fixed > 0.0 && backing_off == 0.0, "{protocol}: {fixed} and {backing_off} parts are undecided");
    }
}

#[test]
fn an_acceptance_may_overtake_the_start_of_its_transaction() {
    let keys = "nodes = 4\nduration = '20s'\nprotocol.paxos-commit.participants = 1\nnetwork.latency.uniform = ['1ms', '50ms']
        workload.clients = [{ every = '100ms', until = '3s', mix.reads = 1, keys = 1000 }]";
    let [dropped, kept] = by_schema(&SUITE, "commit.blocked", keys);
    assert!(dropped > 10.0 && kept <= 0.15, "blocked for {dropped} s and {kept} s");
}

#[test]
fn waste_fails_only_a_run_that_expects_its_check() {
    let cases = [
        ("", VerdictStatus::Held, None),
        ("expect.lean = 'no-extra-syncs'", VerdictStatus::Failed, Some("violation")),
        ("expect.lean = 'no-extra-messages'", VerdictStatus::Held, None),
        ("expect.wasteful = 'not no-extra-syncs'", VerdictStatus::Held, None),
        // No message is repeated, so this check sees nothing.
        ("expect.patient = 'no-early-retries'", VerdictStatus::Undecided, None),
        (
            "expect.prompt = 'no-extra-delays'\nfaults = [{ when = { sent = 'begin', nth = 999 }, crash = 'there' }]",
            // The fault never strikes.
            VerdictStatus::Undecided,
            None,
        ),
    ];
    let digests = cases.map(|(expectation, verdict, syncs)| {
        let text = format!(
            "schema = 2\nname = 'waste'\nnodes = 3\nduration = '1s'\nprotocol = 'two-phase-commit'\nvariant = 'forced-end'
            workload.clients = [{{ every = '200ms', until = '500ms', mix.updates = 1 }}]\n{expectation}"
        );
        let plan = parse(&SUITE, &text);
        let report = run_seed(&plan, 1, Verify::IfExpected).expect("the scenario is valid");
        assert_eq!(
            (report.verdict, report.check("no-extra-syncs").map(|finding| verdict_of(finding).name())),
            (verdict, syncs),
            "{expectation}"
        );
        report.outcome.digest
    });
    assert!(digests.iter().all(|digest| *digest == digests[0]), "a check has changed the run");
}

#[test]
fn a_check_of_cost_gives_its_reason_first() {
    let cases = [
        ("variant = 'votes-to-all'", "no-extra-messages", "sends vote to n2, but n2 does not need this message\ncontent: Vote"),
        ("network.loss = 0.0001", "no-extra-delays", "only without faults, loss and duplicates"),
    ];
    for (setting, check, reason) in cases {
        let text = format!(
            "schema = 2\nname = 'why'\nnodes = 3\nduration = '1s'\nprotocol = 'paxos-commit'\n{setting}\nexpect.lean = '{check}'
            workload.clients = [{{ every = '200ms', until = '300ms', mix.updates = 1, keys = 1 }}]"
        );
        let plan = parse(&SUITE, &text);
        let report = run_seed(&plan, 1, Verify::IfExpected).expect("the scenario is valid");
        let evidence = describe(report.check(check).expect("the check is expected"));
        assert!(evidence.contains(reason), "{evidence}");
    }
}

#[test]
#[should_panic(expected = "paxos-commit does not have the check of cost")]
fn a_check_of_cost_of_other_protocols_is_refused() {
    parse(
        &SUITE,
        "schema = 2\nname = 'x'\nnodes = 3\nduration = '1s'\nprotocol = 'paxos-commit'\nexpect.x = 'no-extra-idle-traffic'",
    );
}
