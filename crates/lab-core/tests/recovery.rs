//! Tests the metrics for recovery time, for time without a leader, and for read and write availability.

use crate::common::parse_valid;
use quorate_effort::{effort, sample};
use quorate_run::report::text::Style;
use quorate_run::run::{RunReport, Verify, run_seed};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::Plan;

/// Returns a plan with five Raft servers and `clients`, plus `lines`. The clients read and write from 1 s to 9 s. All latencies
/// are 1 ms.
fn raft_plan(clients: u32, lines: &str) -> Plan {
    parse_valid(format!(
        "schema = 1\nname = \"x\"\nduration = \"10s\"\nnodes = 5\n[protocol.raft]\nelection-min = \"150ms\"\nelection-max = \"300ms\"\n\
         heartbeat = \"50ms\"\n[network]\nlatency = \"1ms\"\nclient-latency = \"1ms\"\n[[workload.clients]]\ncount = {clients}\nat = \"1s\"\n\
         until = \"9s\"\nthink = \"20ms\"\nmix = {{ reads = 1, updates = 1 }}\nask = \"sticky\"\ntimeout = \"1s\"\n\
         [workload.clients.retries]\nattempts = 20\npatience = \"50ms\"\nbackoff = {{ first = \"10ms\", most = \"50ms\" }}\n\
         elsewhere = true\n{lines}"
    ))
}

fn metric(report: &RunReport<'_>, name: &str) -> Option<f64> {
    report.metrics.iter().find(|(metric, _)| *metric == name).unwrap_or_else(|| panic!("no metric {name}")).1
}

#[test]
fn recovery_does_not_depend_on_the_restart_of_the_leader() {
    for seed in 1..=effort(1, 5) {
        let metrics = |lines: &str| {
            let plan = raft_plan(effort(3, 10), lines);
            let report = run_seed(&plan, seed, Verify::IfExpected).unwrap();
            ["availability.recovery", "availability.longest_gap", "leader.recovery", "availability.after_heal"]
                .map(|name| metric(&report, name))
        };
        let [recovery_without_restart, longest_gap, leaderless, _] = metrics("[[faults]]\nat = \"4s\"\ncrash = \"leader\"\n");
        let [recovery_with_restart, _, leaderless_with_restart, after_heal] =
            metrics("[[faults]]\nat = \"4s\"\nfor = \"3s\"\ncrash = \"leader\"\n");
        assert_eq!((recovery_without_restart, leaderless), (recovery_with_restart, leaderless_with_restart), "seed {seed}");
        let (recovery, longest_gap, leaderless) = (recovery_without_restart.unwrap(), longest_gap.unwrap(), leaderless.unwrap());
        assert!((0.1..2.0).contains(&leaderless), "an election starts at least 150 ms after the last heartbeat: {leaderless}");
        assert!(
            recovery > leaderless && recovery < leaderless + 0.2,
            "recovered after {recovery} s, leaderless for {leaderless} s"
        );
        assert!((recovery - longest_gap).abs() < 0.02, "recovered after {recovery} s, longest gap {longest_gap} s");
        assert!(after_heal.unwrap() < 0.05, "the restart must not interrupt the service: {after_heal:?}");
    }
}

#[test]
fn a_paused_or_isolated_leader_does_not_count_as_leader() {
    // Every run is leaderless until its first election. The run without faults measures that gap.
    let initial_gap =
        metric(&run_seed(&raft_plan(effort(3, 10), ""), 1, Verify::IfExpected).unwrap(), "leader.total_gap").unwrap();
    let cases = [
        ("", 0.0, 0.0),
        ("[[faults]]\nat = \"4s\"\nfor = \"90ms\"\npause = \"leader\"\n", 0.09, 0.09),
        ("[[faults]]\nat = \"4s\"\nfor = \"80ms\"\npartition = { isolate = \"leader\" }\n", 0.08, 0.08),
        (
            "[[faults]]\nat = \"4s\"\nfor = \"90ms\"\npause = \"leader\"\n[[faults]]\nat = \"6s\"\nfor = \"70ms\"\npause = \"leader\"\n",
            0.16,
            0.07,
        ),
    ];
    for (faults, expected_gap, expected_recovery) in sample(1, cases.into_iter().rev()) {
        let plan = raft_plan(effort(3, 10), faults);
        let report = run_seed(&plan, 1, Verify::IfExpected).unwrap();
        let [longest_gap, total_gap, recovery] =
            ["leader.longest_gap", "leader.total_gap", "leader.recovery"].map(|name| metric(&report, name).unwrap());
        assert!(
            (total_gap - initial_gap - expected_gap).abs() < 1e-9,
            "leaderless for {total_gap} s in total, {initial_gap} s initially: {faults}"
        );
        assert!(
            (recovery - expected_recovery).abs() < 1e-9 && longest_gap == initial_gap,
            "{recovery}, {longest_gap}, {initial_gap}: {faults}"
        );
    }
}

#[test]
fn reads_and_writes_are_measured_separately() {
    let plan = raft_plan(
        10,
        "[[disks]]\nnodes = \"all\"\nsync = \"1ms\"\n[[faults]]\nat = \"3s\"\nslow-disk = { nodes = \"all\", factor = 1000000 }\n\
         [expect]\nall = \"availability.longest_gap <= 2s\"\nreads = \"availability(reads) >= 99%\"\n\
         writes = \"availability(writes) >= 99%\"\ngap = \"availability.longest_gap(writes) <= 1500ms\"\n\
         back = \"availability.recovery(writes) <= 1500ms\"\nnamed = \"writes.longest_gap >= 5s\"\n",
    );
    let report = run_seed(&plan, 1, Verify::IfExpected).unwrap();
    let names = plan.expectations.iter().map(|expectation| expectation.name.as_str());
    let verdicts: Vec<_> = names.zip(report.expectations.iter().map(|verdict| verdict.standing)).collect();
    let (held, failed) = (VerdictStatus::Held, VerdictStatus::Failed);
    assert_eq!(
        verdicts,
        // The clients are still waiting for their writes when the run ends.
        [
            ("all", VerdictStatus::Undecided),
            ("reads", held),
            ("writes", failed),
            ("gap", failed),
            ("back", failed),
            ("named", held)
        ],
        "{}",
        report.to_text(Style::Plain, "")
    );
    let json = report.to_json();
    let count = |kind: &str, outcome: &str| json["operations"][kind][outcome].as_u64().unwrap();
    assert_eq!(count("reads", "total") + count("writes", "total"), report.outcome.operations.len() as u64);
    assert_eq!(count("reads", "ok") + count("writes", "ok"), json["operations"]["ok"].as_u64().unwrap());
    assert!(count("writes", "unknown") > 10 && count("reads", "unknown") == 0, "{}", json["operations"]);
    let text = report.to_text(Style::Plain, "");
    assert!(text.contains(&format!("\n  writes: {} in total: {} ok", count("writes", "total"), count("writes", "ok"))), "{text}");
}
