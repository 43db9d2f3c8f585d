//! Tests `[disks]`: parsing, metrics and reports.

use crate::common::{assert_round_trips, parse_valid};
use quorate_effort::{effort, sample};
use quorate_engine::id::NodeSet;
use quorate_engine::latency::Distribution;
use quorate_engine::setup::DiskGroup;
use quorate_engine::time::MILLISECOND;
use quorate_run::report::text::Style;
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::expect::VerdictStatus;

const SCENARIO: &str = r#"
schema = 1
name = "disks"
duration = "10s"
nodes = 3
[parameters]
write = "2ms"
[protocol.local]
[[disks]]
nodes = "0..2"
sync = "write * 5"
[[disks]]
nodes = 2
capacity = "100B"
[workload]
updates = { at = "1s", from = "all", count = 10, every = "4ms" }
[[faults]]
at = "1015ms"
crash = 0
[expect]
queue = "disk.wait_max <= 60ms"
log = "disk.bytes <= 10KB"
"#;

#[test]
fn disks_appear_in_the_plan_the_metrics_and_the_report() {
    let plan = parse_valid(SCENARIO);
    let sync = Some(Distribution::Constant { ns: 10 * MILLISECOND }.into());
    let expected = [
        DiskGroup { nodes: NodeSet::range(0, 2), sync, capacity_bytes: None },
        DiskGroup { nodes: NodeSet::range(2, 3), sync: None, capacity_bytes: Some(100) },
    ];
    assert_eq!((plan.disks.as_slice(), plan.setup(1).disks.as_slice()), (&expected[..], &expected[..]));
    assert_round_trips(&plan);

    let run = run_seed(&plan, 1, Verify::Always).unwrap();
    let metric = |name| run.metrics.iter().find(|(metric, _)| *metric == name).unwrap().1.unwrap();
    // Each record is 24 bytes. Node 0 appends four records before it crashes, but syncs only the first. Node 1 appends all ten.
    // Node 2 has room for four records and then stops.
    assert_eq!((metric("disk.records"), metric("disk.bytes"), metric("disk.refused")), (18.0, 432.0, 1.0));
    assert_eq!((metric("disk.records_lost"), metric("disk.torn_found"), metric("disk.corrupt_found")), (3.0, 0.0, 0.0));
    // Node 1 queues its tenth write after 36 ms, and the disk starts that write after 90 ms.
    assert_eq!(metric("disk.wait_max"), 0.054);

    let text = run.to_text(Style::Plain, "quorate run disks.toml");
    for line in [
        "  18 writes forced to disk: 18 records, 432 B\n",
        "longest 54ms\n",
        "  records on disk: 3 lost, 1 rejected (disk full)\n",
        "  3 forced writes interrupted by a crash\n",
        "crash 0: 1 node affected, 3 records lost\n",
    ] {
        assert!(text.contains(line), "missing {line:?} in\n{text}");
    }
    let json = run.to_json();
    let disks = &json["ledger"]["disks"];
    assert_eq!((&disks["records"], &disks["records_lost"], &disks["writes_cut"]), (&18.into(), &3.into(), &3.into()));
    assert_eq!(json["ledger"]["waits"]["disks"]["max"], 0.054);
    assert_eq!(json["faults"][0]["records_lost"], 3, "{}", json["faults"]);
}

#[test]
fn reports_without_disks_do_not_mention_them() {
    let plan = parse_valid(SCENARIO.split("[[disks]]").next().unwrap());
    let text = run_seed(&plan, 1, Verify::IfExpected).unwrap().to_text(Style::Plain, "");
    assert!(!text.contains("queueing time at a disk") && !text.contains("disk.records"), "{text}");
}

#[test]
fn a_write_can_survive_a_crash_without_an_acknowledgement() {
    for protocol in sample(1, ["gossip", "g-counter"]) {
        let plan = parse_valid(format!(
            "schema = 1\nname = \"x\"\nduration = \"60s\"\nnodes = 3\n[protocol.{protocol}]\ninterval = \"3s\"\n[disks]\nsync = \"2ms\"\n\
             [workload.updates]\nat = \"1s\"\nfrom = 0\ncount = 6\nevery = \"1s\"\n\
             [[faults]]\nwhen = {{ sync = true, nth = 3, by = 0, after = \"1ms\" }}\nfor = \"100ms\"\ncrash = {{ nodes = 0, tail = \"torn\" }}\n"
        ));
        let mut survived = 0;
        let seeds = effort(60, 200);
        for seed in 1..=seeds {
            let run = run_seed(&plan, seed, Verify::Always).unwrap();
            assert_eq!(run.verdict, VerdictStatus::Held, "{protocol}, seed {seed}: {:?}", run.checks);
            let updates = &run.outcome.convergence.updates;
            let third_update = updates.iter().find(|update| update.operation.0 == 2);
            assert!(
                third_update.is_none_or(|update| !update.acknowledged && update.holders == 3 || update.superseded),
                "seed {seed}"
            );
            survived += u64::from(third_update.is_some());
        }
        // A torn write keeps a random prefix of the record. About once in forty crashes, the prefix is the whole record.
        assert!((1..seeds / 4).contains(&survived), "{protocol}: {survived} of {seeds}");
    }
}
