//! Tests which corrections `verify` and `replay` name.

use crate::common::{TestFolder, check, words};
use quorate_lab_core::corrections::{Change, Correction};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Files, Source};

#[test]
fn a_correction_is_named_only_for_the_changes_that_it_can_cause() {
    let (crash, cut) = ("faults = [{ at = '1s', crash = 1 }]", "faults = [{ at = '1s', partition.partial = [0, 2] }]");
    let [ring_with_crash, ring_with_cut] = [crash, cut].map(|fault| format!("{fault}\nnetwork.topology = 'ring'"));
    let (bound, held) = (Change::Expectation("e"), Change::Verdict(VerdictStatus::Held));
    let undecided = Change::Verdict(VerdictStatus::Undecided);
    let cases: [(&str, &str, &[Change<'_>], &str); 28] = [
        ("0.1.5", "", &[Change::Metric("cost.messages")], "headline-measures idle-traffic run-to-rest"),
        ("0.1.8", "", &[Change::Metric("cost.messages")], "idle-traffic run-to-rest"),
        ("0.1.15", "expect.e = 'op.latency < 1s'", &[bound], "ranges"),
        ("0.1.16", "expect.e = 'op.latency < 1s'", &[bound], ""),
        ("0.1.15", "", &[Change::Metric("cost.messages")], ""),
        ("0.1.9", "hosts = { egress = '1MB/s', ingress = '1MB/s' }", &[Change::Run], "overlapping-stages"),
        ("0.1.9", "hosts.egress = '1MB/s'", &[Change::Run], ""),
        ("0.1.10", "hosts = { egress = '1MB/s', ingress = '1MB/s' }", &[Change::Run], ""),
        ("0.1.9", "workload.changes = [{ at = '1s', from = 0, lead = 1 }]", &[Change::Run], "confirmed-transfers"),
        ("0.1.10", "network.transport = 'tcp'", &[Change::Run], "late-segments"),
        ("0.1.10", "network.transport = 'tcp'", &[Change::Metric("transport.timeouts")], "late-segments"),
        ("0.1.11", "network.transport = 'tcp'", &[Change::Run], ""),
        ("0.1.8", "", &[Change::Metric("failover.time")], "pauses-of-clients run-to-rest"),
        ("0.1.6", "expect.e = 'rate(converges) > 90%'", &[held], "statistics-over-seeds"),
        ("0.1.6", "expect.e = 'op.latency_p99 < 1s'", &[bound], "unanswered-operations run-to-rest ranges"),
        (
            "0.1.6",
            "expect.e = 'leader.longest_gap < 1s'",
            &[undecided, bound],
            "open-gaps one-rule-of-leaders run-to-rest ranges",
        ),
        ("0.1.6", "expect.e = 'messages.total < 9'", &[bound], ""),
        ("0.1.6", crash, &[Change::Check("converges")], "liveness-excuses run-to-rest"),
        ("0.1.6", "", &[Change::Check("converges")], "run-to-rest"),
        ("0.1.6", "", &[undecided], "nothing-tested"),
        ("0.1.7", "", &[undecided], ""),
        ("0.1.6", "", &[held], ""),
        ("0.1.7", "", &[Change::Run], "first-resend"),
        ("0.1.6", &ring_with_cut, &[Change::Run, undecided], "faults-over-hops"),
        ("0.1.6", &ring_with_crash, &[Change::Run], ""),
        ("0.1.6", cut, &[Change::Run], ""),
        ("0.1.6", "draw.only = ['nodes']\nexpect.e = 'messages.total < 9'", &[Change::Run], "drawn-bounds bugs-as-mistakes"),
        ("0.1.6", "", &[Change::Refusal], ""),
    ];
    for (version, keys, changes, expected) in cases {
        let text = format!(
            "schema = 2\nname = 's'\nduration = '2s'\nnodes = 5\nprotocol.raft.adaptive-resend = {}\n{keys}",
            expected == "first-resend"
        );
        let source = Source { name: String::new(), bytes: text.as_bytes() };
        let plan = parse_with(&quorate_protocols::registry::builtin(), &source, &[], &Files::default()).unwrap();
        let corrections = Correction::behind(changes, Some(version), &plan, 4);
        let names: Vec<&str> = corrections.iter().map(|correction| correction.name).collect();
        assert_eq!(names.join(" "), expected, "{version}, {keys}, {changes:?}");
    }
}

#[test]
fn a_recording_that_a_correction_may_have_changed_is_undecided() {
    let scenario = "schema = 2\nname = 's'\nduration = '2s'\nnodes = 4\nprotocol = 'gossip'\n\
        workload.updates = { at = '100ms', from = 0 }\nfaults = [{ at = '50ms', for = '1s', partition.partial = [0, 2] }]";
    let folder = TestFolder::with("s.toml", scenario);
    for (topology, status, message) in [("ring", 3, "faults-over-hops: a fault"), ("mesh", 2, "the file has changed")] {
        let report = folder.json(&words(&format!("run s.toml --set network.topology={topology} --record {topology}.toml")));
        let recording = folder.read(&format!("{topology}.toml"));
        let other = recording.replace(report["digest"].as_str().unwrap(), &"1".repeat(32));
        folder.write("new.toml", &other);
        check(&folder.run(&words("replay new.toml")), 2, &["the file has changed"]);
        folder.write("old.toml", other.replace(&format!("version = \"{}\"", env!("CARGO_PKG_VERSION")), ""));
        check(&folder.run(&words("replay old.toml")), status, &[message]);
    }
}
