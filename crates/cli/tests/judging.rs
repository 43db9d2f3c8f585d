//! Tests the rules by which every protocol is judged: in idle runs, under lasting faults, and in runs that are too short.

use crate::common::{
    TestFolder, assert_contains, assert_says, collapse_whitespace, effort, is_thorough, root, sample, scenario, select, words,
};
use quorate_harness::judge::{Finding, Status};
use quorate_harness::metric_info::Nature;
use quorate_harness::options::OptionType;
use quorate_harness::registry::Protocol;
use quorate_protocols::registry::protocols;
use quorate_run::run::{RunReport, Verify, run_seed};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Files, Source};
use serde_json::Value;

const UPDATES: &str = "workload.updates = [{ at = \"1s\", from = 1, count = 3, every = \"2s\" }, { at = \"3500ms\", from = 0 }]";

/// Runs a protocol with its default options. Returns `None` if it refuses the scenario.
fn run<T>(protocol: &Protocol, keys: &str, inspect: impl FnOnce(&RunReport<'_>) -> T) -> Option<T> {
    let choice = if keys.contains("protocol.") { String::new() } else { format!("protocol = \"{}\"", protocol.name) };
    let text = format!("schema = 1\nname = \"s\"\nnetwork.latency = \"10ms\"\n{choice}\n{keys}\n");
    let source = Source { name: "s.toml".to_string(), bytes: text.as_bytes() };
    let plan = parse_with(&quorate_protocols::registry::builtin(), &source, &[], &Files::default()).ok()?;
    Some(inspect(&run_seed(&plan, 1, Verify::IfExpected).ok()?))
}

/// Asserts that no protocol fails the scenario, and that only the allowed findings are undecided.
#[track_caller]
fn check_all_protocols(keys: &str, may_be_undecided: fn(&Finding) -> bool) {
    let is_wrong = |finding: &Finding| match finding.status {
        Status::Undecided | Status::TooShort => !may_be_undecided(finding),
        status => status == Status::Violated,
    };
    for protocol in sample(4, protocols()) {
        let wrong =
            run(protocol, keys, |report| report.checks.iter().filter(|finding| is_wrong(finding)).cloned().collect::<Vec<_>>());
        assert_eq!(wrong, Some(Vec::new()), "{} with\n{keys}", protocol.name);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn in_an_idle_run_only_checks_with_cases_hold() {
    let of_clients = ["linearizable", "written", "nothing-lost", "confirmed-answers", "answers-true", "lookups-correct"];
    for protocol in protocols() {
        let inspected = run(protocol, "duration = \"5s\"\nnodes = 5", |report| {
            assert_eq!(report.verdict, VerdictStatus::Held, "{}", protocol.name);
            for finding in report.checks.iter().filter(|finding| finding.status == Status::Held) {
                assert!(finding.cases > Some(0) && !of_clients.contains(&finding.check), "{}: {finding:?}", protocol.name);
            }
            assert!(report.outcome.events > 0 || report.judged_check_count() == 0, "{}", protocol.name);
        });
        assert!(inspected.is_some(), "{}", protocol.name);
    }
}

#[test]
fn no_protocol_is_accused_under_a_lasting_cut() {
    let cuts = [
        "faults = [{ at = \"2s\", partition = { groups = [\"0..2\", \"2..4\"] } }]",
        "faults = [{ at = \"2s\", crash = 3 }]\nnetwork.topology.star.hub = 3",
        "faults = [{ at = \"2s\", degrade = { within = \"0..4\", loss = 1.0 } }]",
        "network.loss = 1.0",
        "faults = [{ at = \"2s\", byzantine = { nodes = 0, behaviour = \"silent\" } }]",
        "faults = [{ at = \"1015ms\", leave = 1 }]",
        "faults = [{ at = \"2s\", pause = 0 }]",
        "faults = [{ at = \"2s\", crash = [0, 2, 3] }]",
        "faults = [{ at = \"1015ms\", crash = 1 }]",
    ];
    for cut in sample(3, cuts) {
        // Only a deadline that the protocol states can leave such a run undecided.
        check_all_protocols(&format!("duration = \"30s\"\nnodes = 4\n{cut}\n{UPDATES}"), |finding| finding.has_time_left);
    }
}

#[test]
fn no_broadcast_is_accused_if_half_of_its_processes_have_left_or_joined() {
    let broadcasts = protocols().iter().filter(|protocol| protocol.family == "order");
    for protocol in broadcasts.filter(|protocol| protocol.checks.iter().any(|check| check.name == "agreement")) {
        for fault in ["leave", "join"] {
            let keys = format!("nodes = 4\nduration = '8s'\nfaults = [{{ at = '2s', {fault} = [2, 3] }}]\n{UPDATES}");
            let violation = |report: &RunReport<'_>| report.checks.violations().next().cloned();
            assert_eq!(run(protocol, &keys, violation), Some(None), "{} with\n{keys}", protocol.name);
        }
    }
}

#[test]
fn no_protocol_is_accused_in_a_run_that_is_shorter_than_its_timers() {
    for duration in ["105ms", "400ms"] {
        check_all_protocols(
            &format!("duration = \"{duration}\"\nnodes = 5\nworkload.updates = [{{ at = \"100ms\", from = 1 }}]"),
            |_| true,
        );
    }
    let (mut run_count, sampled) = (0, sample(4, protocols()));
    for protocol in &sampled {
        let own = protocol.options.iter().filter(|field| field.table_key().is_none());
        for field in own.filter(|field| matches!(field.kind, OptionType::Duration { .. } | OptionType::Distribution { .. })) {
            let keys = format!("duration = \"10s\"\nnodes = 5\n{UPDATES}\nprotocol.{}.{} = \"5m\"", protocol.name, field.name);
            let Some(failures) = run(protocol, &keys, |report| report.failures()) else { continue };
            assert_eq!(failures, [], "{keys}");
            run_count += 1;
        }
    }
    assert!(run_count > 200 * sampled.len() / protocols().len(), "{run_count}");
}

#[test]
fn a_pause_that_a_crash_ends_is_judged_like_one_that_ends_with_it() {
    for protocol in sample(6, protocols()) {
        let [until_crash, with_crash] = ["", ", for = \"99ms\""].map(|end| {
            let faults = format!("[{{ at = \"2s\", pause = 0{end} }}, {{ at = \"2100ms\", for = \"10ms\", crash = 0 }}]");
            run(protocol, &format!("duration = \"30s\"\nnodes = 4\nfaults = {faults}\n{UPDATES}"), |report| {
                assert_eq!(report.outcome.faults().obstacle(), None, "{}", protocol.name);
                report.checks.iter().map(|finding| (finding.check, finding.status)).collect::<Vec<_>>()
            })
        });
        assert!(until_crash.is_some() && until_crash == with_crash, "{}: {until_crash:?} and {with_crash:?}", protocol.name);
    }
}

#[test]
fn an_expected_check_that_saw_nothing_is_undecided_for_every_protocol() {
    for protocol in protocols().iter().filter(|protocol| protocol.checks.iter().any(|check| check.name == "linearizable")) {
        let verdicts = run(protocol, "duration = \"5s\"\nnodes = 5\nexpect.safe = \"linearizable\"", |report| {
            (report.verdict, report.checks.of("linearizable").is_some_and(|finding| !finding.status.is_judged()))
        });
        assert_eq!(verdicts, Some((VerdictStatus::Undecided, true)), "{}", protocol.name);
    }
}

#[test]
fn every_metric_that_is_named_like_a_latency_is_declared_as_one() {
    for metric in protocols().iter().flat_map(quorate_scenario::metrics::for_protocol) {
        let is_named_so = metric.unit() == "s" && metric.name.contains("latency") && !metric.name.ends_with("_sum");
        assert!(!is_named_so || metric.nature == Nature::Latency, "{}", metric.name);
    }
}

/// Runs a scenario of `judged/`, and returns the exit status with the report on one line.
fn command(arguments: &str) -> (i32, String, String) {
    let (name, flags) = arguments.split_once(' ').unwrap_or((arguments, ""));
    let text = std::fs::read(root().join(format!("crates/cli/tests/judged/{name}.toml"))).unwrap();
    let output = TestFolder::with("s.toml", text).run(&words(format!("run s.toml {flags}").trim()));
    (output.status, collapse_whitespace(&output.stdout), output.stderr)
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn reports_say_what_a_verdict_rests_on() {
    let converges = "lasting-partition --set protocol=gossip";
    let slow = ["pause-ended-by-crash", "recovers-false --seeds 100"];
    let cases = [
        ("pause-ended-by-crash", 1, &["FAILED", "recovers is violated"][..]),
        ("answered-crash", 1, &["answered is violated"]),
        ("hub-crash", 0, &["termination (a cut lasts until the end, since the relay n3 is down"]),
        ("lasting-partition", 0, &["HELD", "workflows-close (the partition 0-1 | 2-3 at 2s lasts until the end)"]),
        (converges, 0, &["while n0 and n1 are cut off"]),
        (&format!("{converges} --set expect.c=converges"), 1, &["converges is violated", "0-1 | 2-3 at 2s lasts until the end"]),
        (&format!("{converges} --set expect.c=convergence.time<=1s"), 1, &["Obstacle the partition 0-1 | 2-3 at 2s"]),
        (&format!("{converges} --set expect.c=convergence.time<=1s --seeds 3"), 1, &["0-1 | 2-3 at 2s lasts until the end"]),
        ("task-long", 0, &["after the duration (rest.time)"]),
        ("task-long --set disks.capacity=1GB", 3, &["the run is too short: tasks-complete holds with duration="]),
        ("outbox-slow-batch", 0, &["after the duration (rest.time)"]),
        ("archive-short-timeout --set duration=3.95s", 0, &[]),
        ("archive-short-timeout --set duration=4s", 0, &[]),
        ("archive-short-timeout", 0, &[]),
        ("archive-short-timeout --set duration=4.1s", 0, &[]),
        ("idle-global-coordinator --full", 0, &["2 checks held", "- pareto-efficient not judged", "- termination not judged"]),
        ("idle-secret-sharing --full", 0, &["only measured", "- secrecy not judged"]),
        ("idle-secret-sharing --seeds 3", 0, &["only measured"]),
        ("idle-secret-sharing --set expect.s=secrecy --seeds 3", 3, &["not judged: the run has no case"]),
        ("work-no-answer --full", 0, &["- confirmed-answers not judged"]),
        ("tangle-blames-honest", 0, &[]),
        ("recovers-false --seeds 100", 0, &[]),
        ("work-fork", 0, &["common-prefix (with confirmations = 1, a natural fork"]),
    ];
    for (arguments, status, phrases) in sample(8, select(cases, |(arguments, ..)| !slow.contains(arguments))) {
        let (code, report, _) = command(arguments);
        assert_eq!(code, status, "{arguments}: {report}");
        assert_contains(&report, phrases);
    }
}

#[test]
fn every_output_names_an_unpromised_violation() {
    let folder =
        TestFolder::with("s.toml", std::fs::read(root().join("crates/cli/tests/judged/lasting-partition.toml")).unwrap());
    let log = folder.run(&words("check s.toml --seeds 2 --junit j.xml --summary s.md")).success();
    for text in [log, folder.read("j.xml"), folder.read("s.md")] {
        assert_contains(&text.replace('\\', ""), &["not promised: workflows-close"]);
    }
    assert_contains(&folder.read("j.xml"), &["<skipped"]);
    let sweep = folder.run(&words("sweep s.toml --vary nodes=4 --seeds 2 --out o")).success();
    [sweep, folder.read("o/summary.md")].iter().for_each(|text| assert_contains(text, &["violated, but not promised"]));
    let idle = command("idle-secret-sharing --set protocol=gossip --set expect.c=convergence.time<=1s");
    assert_contains(&idle.1, &["UNDECIDED", "no update to converge on", "Not judged for lack of cases: converges"]);
}

#[test]
fn json_has_the_findings_as_data() {
    let json = |arguments: &str| serde_json::from_str::<Value>(&command(&format!("{arguments} --format json")).1).unwrap();
    let idle = json("idle-secret-sharing");
    assert_eq!(
        (&idle["verdict"], &idle["judged_checks"], &idle["untested"][0]["part"]),
        (&"held".into(), &0.into(), &"checks".into())
    );
    assert_eq!((&idle["checks"][0]["status"], &idle["checks"][0]["cases"]), (&"nothing-seen".into(), &0.into()));
    let unanswered = json("answered-crash");
    let answered = unanswered["checks"].as_array().unwrap().iter().find(|check| check["name"] == "answered").unwrap();
    assert_eq!((&answered["operations"][0], &answered["nodes"][0]), (&14.into(), &0.into()));
    if is_thorough() {
        let availability = json("budget")["metrics"]["availability"].as_f64().unwrap();
        assert!((availability - 0.993).abs() < 0.001, "{availability}");
    }
}

#[test]
fn options_without_effect_get_a_warning_and_keep_the_status() {
    let call = "pool --set protocol.services.service.lb.call.app";
    let cases = [
        (
            "idle-options",
            &["threshold: this has no effect without breaker = true", "open-duration: ", "backoff: ", "jitter: ", "budget: "][..],
        ),
        (&format!("{call}.choice-count=4"), &["choice-count: this has no effect without balancer = \"two-choices\""]),
        (&format!("{call}.budget-percent=10"), &["budget-percent: "]),
        ("pool --set protocol.services.service.app.report-every=5s", &["report-every: "]),
        (
            "pool --set protocol.services.service.app.codel-target=1ms",
            &["codel-target: this has no effect without queue = \"codel\""],
        ),
        ("max-min --set protocol.allocator.reserve-price=5", &["reserve-price: "]),
        ("weights", &["s.toml:13: warning: protocol.services.service.app.group.canary.weight: "]),
        (&format!("{call}.attempts=2 --set protocol.services.service.lb.call.app.jitter=full"), &["without backoff above 0"]),
        ("pool", &[]),
        ("budget", &[]),
    ];
    let cheap = ["idle-options", "max-min --set protocol.allocator.reserve-price=5", "pool"];
    for (arguments, warnings) in select(cases, |(arguments, _)| cheap.contains(arguments)) {
        let (code, _, stderr) = command(arguments);
        assert_eq!((code, stderr.lines().count()), (0, warnings.len()), "{arguments}: {stderr}");
        assert_contains(&stderr, warnings);
    }
}

#[test]
fn show_and_the_full_report_give_the_values_of_a_preset() {
    let shorter = effort("--set workload.clients[0].until=1s", "");
    assert_contains(
        &command(&format!("weights --full {shorter}")).1,
        &["The preset of service.proxy.call.app sets deadline 15s, backoff 25ms"],
    );
    let folder = TestFolder::with("s.toml", std::fs::read(root().join("crates/cli/tests/judged/budget.toml")).unwrap());
    let shown = folder.run(&words(&format!("show s.toml {shorter}"))).success();
    assert_contains(&shown, &["max-requests = 1024"]);
    let copy = TestFolder::with("s.toml", shown).run(&words("run s.toml --format json"));
    let digest = |text: &str| serde_json::from_str::<Value>(text).unwrap()["digest"].clone();
    assert_eq!(
        (digest(&copy.stdout), copy.stderr.as_str()),
        (digest(&command(&format!("budget --format json {shorter}")).1), "")
    );
}

#[test]
fn a_report_of_many_runs_gives_the_whole_reason_for_an_unpromised_violation() {
    let file = scenario("election/ring-network-swarm.toml");
    let output = crate::common::run(&["run", &file, "--seed", "77", "--seeds", "8"]);
    assert_says(&output, 0, &["but messages were lost (partition: 78))"]);
}
