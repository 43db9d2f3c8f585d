//! Tests that a value is a range, that a name decides nothing, and that one name has one value.

use crate::common::{TestFolder, assert_contains, capture, collapse_whitespace, variables, words};
use serde_json::Value;

/// The status of one bound, and what was observed.
fn judge(scenario: &str, bound: &str) -> (i32, String) {
    let setting = format!("expect.e={bound}");
    let output = TestFolder::with("s.toml", scenario).run(&["run", "s.toml", "--format", "json", "--set", &setting]);
    (output.status, output.json()["expectations"][0]["observed"].as_str().unwrap().to_string())
}

/// Runs a class or a program in Python.
fn run_with_code(folder: &TestFolder, line: &str) -> (i32, Value) {
    let mut command = folder.command(&words(&format!("{line} --allow-programs --format json")));
    let output = capture(command.envs(variables(&["PATH", "QUORATE_PYTHON"])));
    (output.status, output.json())
}

#[test]
#[cfg(target_os = "linux")]
fn bounds_on_equal_metrics_have_one_status_whatever_their_names() {
    let class = "
from quorate import Actor, Metric

class Mute(Actor):
    offers = 'register'
    probes = Metric('Probes')
    availability_probes = Metric('Probes')

    def on_request(self, ctx, request):
        ctx.observe(self.probes, 1)
        ctx.observe(self.availability_probes, 1)
";
    let scenario = "name = 's'\nduration = '1s'\nnodes = 2\nprotocol.mute.python = 'mute.py:Mute'
        workload.clients = [{ count = 1, think = '10ms', timeout = '200ms', mix = { updates = 1 } }]";
    let folder = TestFolder::with("s.toml", scenario);
    folder.write("mute.py", class);
    for name in ["probes", "availability_probes"] {
        let (status, report) = run_with_code(&folder, &format!("run s.toml --set expect.few=own.{name}<=10"));
        assert_eq!((status, &report["expectations"][0]["verdict"]), (3, &"held".into()), "{name}");
    }
}

#[test]
fn the_latency_of_the_answers_has_a_label_of_its_own() {
    let scenario =
        "name = 's'\nduration = '3s'\nnodes = 3\nprotocol = 'raft'\nfaults = [{ at = '1s', for = '1s', crash = 'all' }]
        workload.clients = [{ count = 2, think = '100ms', timeout = '300ms', mix = { updates = 1 } }]
        measures.tail = 'op.latency_p99'\nexpect.quick = 'op.latency_p99 <= 1s'";
    let folder = TestFolder::with("s.toml", scenario);
    for flags in ["", " --full", " --seeds 3", " --seeds 3 --full"] {
        let text = folder.run(&words(&format!("run s.toml{flags}"))).stdout;
        assert_contains(&collapse_whitespace(&text), &["never; ", "op.latency_p99 of answers"]);
        for line in text.lines().filter(|line| line.contains("op.latency_p99")) {
            assert!(line.contains("op.latency_p99 <= 1s") || line.contains("op.latency_p99 of answers"), "{flags}: {line}");
        }
    }
}

#[test]
fn operations_in_flight_in_an_overloaded_run_decide_only_the_bounds_that_they_have_missed() {
    // The host answers 25 of 100 requests a second. So the last request of two seconds would wait for six.
    let scenario = "name = 's'\nduration = '2s'\nnodes = 1\nprotocol = 'local'\nhosts.service = '40ms'
        workload.clients = [{ count = 1, rate = '100/s' }]";
    for subject in ["p99(op.latency)", "op.latency_p99", "op.latency", "2 * op.latency_p50", "window.latency_p99"] {
        let statuses = ["3s", "100ms"].map(|bound| judge(scenario, &format!("{subject} <= {bound}")).0);
        assert_eq!(statuses, [3, 1], "{subject}");
    }
}

#[test]
fn a_wait_that_never_ends_meets_no_bound_on_an_expression_either() {
    let scenario = "name = 's'\nduration = '2s'\nnodes = 3\nprotocol = 'two-phase-commit'\nnetwork.latency = '10ms'
        workload.updates = { at = '1900ms', from = 0 }\nfaults = [{ at = '1915ms', crash = 0 }]";
    for bound in ["commit.blocked <= 1s", "commit.blocked / 2 <= 1s", "max(commit.blocked, 1s) < 5s"] {
        assert_eq!(judge(scenario, bound).0, 1, "{bound}");
    }
    let (status, observed) = judge(scenario, "commit.blocked <= 1000h");
    assert!(status == 3 && observed.contains("a wait was cut off"), "{status}: {observed}");
    assert_eq!(judge(scenario, "min(commit.blocked, 1s) <= 1s").0, 0);
}

#[test]
fn stuck_work_misses_every_deadline() {
    let scenario = "name = 's'\nduration = '2s'\nnodes = 3\nprotocol = 'raft'\nfaults = [{ at = '1s', pause = 'all' }]
        workload.updates = { at = '1500ms', from = 0 }";
    assert_eq!(judge(scenario, "rest.time <= 1h"), (1, "never".to_string()));
    assert_eq!(judge(scenario, "rest.last_progress == 0s").1, "0s");
}

#[test]
#[cfg(target_os = "linux")]
fn a_program_answers_the_operations_in_flight_before_a_bound_judges_them() {
    let scenario = "name = 's'\nduration = '1s'\nnodes = 1\nnetwork.client-latency = '20ms'
        protocol.program = { command = ['python3', 'echo.py'], workload = 'echo' }
        workload.clients = [{ count = 3, think = '0s' }]\nexpect.quick = 'op.latency_max <= 100ms'";
    let folder = TestFolder::with("s.toml", scenario);
    for name in ["echo.py", "library.py"] {
        folder.write(name, std::fs::read(crate::common::root().join("examples/programs").join(name)).unwrap());
    }
    let (status, report) = run_with_code(&folder, "run s.toml");
    assert_eq!((status, &report["metrics"]["ops.unknown"]), (0, &0.into()), "{}", report["expectations"]);
}

const OUTAGE: &str = "name = 's'\nduration = '3s'\nnodes = 3\nprotocol = 'raft'\nnetwork.latency = { uniform = ['4ms', '6ms'] }
    workload.clients = [{ count = 3, at = '1s', rate = '20/s', mix = { updates = 1 } }]";

#[test]
fn an_operation_that_is_stuck_is_endless_and_counts_in_the_period_of_its_wait() {
    let paused = format!("{OUTAGE}\nfaults = [{{ at = '2s', pause = 'all' }}]");
    for (subject, status) in [
        ("op.latency", 1),
        ("p90(op.latency)", 1),
        ("latency(operations(during = 1500ms..2900ms), statistic = max)", 1),
        ("latency(operations(during = 1500ms..2s), statistic = max)", 0),
    ] {
        assert_eq!(judge(&paused, &format!("{subject} <= 400ms")).0, status, "{subject}");
    }
}

#[test]
fn a_mean_gets_the_end_of_each_wait_even_if_that_has_missed_the_bound() {
    let late = "name = 's'\nduration = '2s'\nnodes = 5\nprotocol = 'raft'\nfaults = [{ at = '1990ms', crash = 'leader' }]";
    let folder = TestFolder::with("s.toml", late);
    let mean = |setting: &str| {
        let output = folder.run(&words(&format!("run s.toml --seeds 8 --format json --set {setting}")));
        output.json()["metrics"]["failover.leader"]["mean"].as_f64().unwrap()
    };
    assert_eq!(mean("expect.e=mean(failover.leader)<=20ms"), mean("duration=9s"));
}

#[test]
fn an_outage_is_no_better_latency_and_its_repair_no_regression() {
    let folder = TestFolder::with("s.toml", OUTAGE.replace("rate =", "timeout = '200ms', rate ="));
    folder.run(&words("run s.toml --seeds 12 --out calm"));
    folder.run(&words("run s.toml --seeds 12 --out down --set faults=[{at='2500ms',crash='all'}]"));
    for sides in ["calm down", "down calm"] {
        let output = folder.run(&words(&format!("diff {sides} --metric op.latency --format json")));
        let metric = &output.json()["points"][0]["metrics"][0];
        let ratio = metric["after"].as_f64().unwrap() / metric["before"].as_f64().unwrap();
        assert!(output.status == 0 && metric["finding"] == "same" && (ratio - 1.0).abs() > 0.1, "{sides}: {metric}");
    }
}

#[test]
fn a_run_whose_leader_survives_counts_neither_for_nor_against_a_bound_on_its_outage() {
    let folder = TestFolder::with(
        "s.toml",
        "name = 's'\nduration = '3s'\nnodes = 3\nprotocol = 'raft'\nfaults = [{ at = '1500ms', crash = 0 }]",
    );
    let of_seed = |seed| folder.json(&words(&format!("run s.toml --seed {seed}")))["metrics"]["failover.leader"].as_f64();
    let outages = Vec::from_iter((1..=12).filter_map(of_seed));
    assert!((2..12).contains(&outages.len()), "{outages:?}");
    let mean = outages.iter().sum::<f64>() / outages.len() as f64;
    let status = |flags: &str| folder.run(&words(&format!("check s.toml --seeds 12 {flags}"))).status;
    for (bound, expected) in [
        ("failover.leader<=2s", 0),
        ("failover.leader<=1ms", 1),
        ("max(failover.leader/2)<=1s", 0),
        ("rate(failover.leader<=2s)==1", 0),
        ("max(failover.leader,1s*(1-leader.changes))<=900ms", 1),
        (&format!("mean(failover.leader)<={:.4}s", mean + 0.001), 0),
        (&format!("mean(failover.leader)<={:.4}s", mean - 0.001), 1),
    ] {
        assert_eq!(status(&format!("--set expect.e={bound}")), expected, "{bound}");
    }
    let search = folder.run(&words("search s.toml --set expect.e=failover.leader<=2s --largest network.latency=1ms..2ms"));
    assert_eq!(search.status, 0, "{}", search.stdout);
    for bound in ["failover.leader<=2s", "mean(failover.leader)<=2s"] {
        assert_eq!(status(&format!("--set faults=[] --set expect.e={bound}")), 3, "{bound}");
    }
}

#[test]
fn a_bound_on_availability_needs_a_request_from_the_first_fault_on() {
    let clients = OUTAGE.replace("rate =", "until = '2s', rate =");
    for (at, status) in [("2500ms", 3), ("1500ms", 0), ("600ms", 0)] {
        let scenario = format!("{clients}\nfaults = [{{ at = '{at}', for = '300ms', pause = 2 }}]");
        assert_eq!(judge(&scenario, "availability >= 99%").0, status, "{at}");
    }
}

#[test]
fn a_sweep_and_a_result_store_what_their_metrics_mean() {
    let scenario = "name = 's'\nduration = '1s'\nnodes = 3\nprotocol = 'gossip'\nworkload.updates = { at = '0s', from = 0 }
        measures.doubled = '2 * convergence.time'";
    let report = TestFolder::with("s.toml", scenario).json(&words("run s.toml"));
    let declared = report["declarations"].as_array().unwrap().iter().find(|metric| metric["name"] == "doubled").unwrap();
    assert_eq!((&declared["meaning"]["better"], &declared["meaning"]["is_wait"]), (&"lower".into(), &true.into()));
    if cfg!(feature = "parquet") {
        let folder = TestFolder::with("s.toml", scenario);
        assert_eq!(folder.run(&words("sweep s.toml --seeds 1 --out out")).status, 0);
        let manifest: Value = serde_json::from_str(&folder.read("out/sweep.json")).unwrap();
        assert!(manifest["columns"].as_array().unwrap().contains(declared));
    }
}
