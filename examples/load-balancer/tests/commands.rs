//! Tests roles, service times by kind, options and observed metrics through the subcommands.

use crate::{execute, json_of, output_of};
use quorate::serde_json::{Value, json};
use quorate_effort::{effort, sample};

const SHORT: &str = "scenario.toml --set duration=300ms";
const OPTION: &str = "--set protocol.load-balancer";

fn write(name: &str, text: &str) {
    std::fs::write(format!("{}/{name}", env!("CARGO_TARGET_TMPDIR")), text).unwrap();
}

#[track_caller]
fn metric(arguments: &str, name: &str) -> Value {
    json_of(&format!("run {arguments}"))["metrics"][name].take()
}

#[test]
fn every_subcommand_knows_the_options_and_metrics() {
    let _ = std::fs::remove_dir_all(format!("{}/shares", env!("CARGO_TARGET_TMPDIR")));
    let cases = [
        ("describe load-balancer", "Takes number, 0 to 1. Default: 1.0."),
        ("describe report-every", r#"{ uniform = ["500ms", "1.5s"] }"#),
        ("describe job.time_p99", "99th percentile"),
        ("describe roles", "role:NAME"),
        ("new mine --protocol load-balancer --full", "# two-choices = 1.0"),
        ("show scenario.toml", r#"nodes = "role:server""#),
        (&format!("run {SHORT} --full"), r#"two-choices 1.0"#),
        ("trace scenario.toml --set duration=20ms", "job"),
        (&format!("sweep {SHORT} --vary protocol.load-balancer.two-choices=0,0.5 --seeds 2 --out TMP/shares"), "0.5"),
        ("plot TMP/shares --y job.time_p99", "<svg"),
    ];
    for (line, expected) in sample(3, cases) {
        let output = output_of(line);
        assert!(output.contains(expected), "{line}: {output}");
    }
    let schema: Value = quorate::serde_json::from_str(&output_of("schema")).unwrap();
    let options = &schema["properties"]["protocol"]["anyOf"][1]["properties"]["load-balancer"]["properties"];
    let definition = &options["two-choices"]["anyOf"][0]["$ref"].as_str().unwrap()[1..];
    assert_eq!(schema.pointer(definition).unwrap()["anyOf"][0], json!({ "type": "number", "minimum": 0.0, "maximum": 1.0 }));
    assert_eq!(options["report-every"]["default"], json!({ "uniform": ["500ms", "1.5s"] }));
    assert!(schema["$defs"]["latency"]["properties"]["lognormal"].is_object());
}

#[test]
fn wrong_input_is_explained() {
    for (set, expected) in [
        ("protocol.load-balancer.two-choices=1.5", "1.5 is out of range; write a number from 0 to 1"),
        ("protocol.load-balancer.two-choices=nan", "expected a number"),
        ("protocol.load-balancer.report-every={exponental={mean='1s'}}", "did you mean \"exponential\"?"),
        ("protocol.load-balancer.report-every={exponential={mean='1s',max='2s'}}", "unknown key \"max\""),
        ("protocol.load-balancer.report-every={uniform=['2s','1s']}", "is above the upper bound"),
        ("protocol.load-balancer.report-every=0s", "report-every: the reports would flood the network"),
        ("roles.server=1..12", "node 1 already has the role \"balancer\""),
        ("roles.server=2..11", "node 11 has no role; add it to one of: balancer, server"),
        ("roles.server=role:balancer", "a role cannot define a region or another role"),
        ("workload.contacts=role:balancers", "unknown role \"balancers\"; did you mean \"balancer\"?"),
        ("workload.clients=[{rate='1/s',homes=5}]", "node 5 is not among workload.contacts"),
        ("hosts[1].service-by-kind.jobs=1ms", "has no message \"jobs\"; did you mean \"job\"?"),
        ("hosts[1].service-by-kind.job=imediate", "did you mean \"immediate\"?"),
        ("hosts[1].service-by-kind.job=immediate", "every message is immediate without a processing time"),
        ("workload.updates={at='1s',from=0,amount=-1}", "the amount is the size of a job"),
        ("roles={balancer='0..2',server='2..11',cache=11}", "no role \"cache\"; its roles are: balancer, server"),
    ] {
        let output = execute(&format!("validate scenario.toml --set {set}"));
        let message = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.code() == Some(2) && message.contains(expected), "{set}: {message}");
    }
}

#[test]
fn copies_and_recordings_give_the_same_run() {
    write("samples.csv", "latency_ms\n5\n20\n40\n");
    let samples = "{empirical={file='TMP/samples.csv'}}";
    let changes = format!(
        "{OPTION}.two-choices={{any=[0.25,0.5,0.75]}} {OPTION}.report-every={{any=['7ms',{samples}]}} \
         --set hosts[1].service-by-kind.job={samples}"
    );
    let copy = output_of(&format!("show {SHORT} {changes}"));
    assert!(!copy.contains("samples.csv"), "{copy}");
    write("copy.toml", &copy);
    for seed in 1..=effort(1, 4) {
        let original = json_of(&format!("run {SHORT} {changes} --seed {seed} --record TMP/recorded.toml"));
        write("resolved.json", &original["scenario"].to_string());
        assert!(original["digest"].is_string());
        let copies = [format!("copy.toml --seed {seed}"), format!("resolved.json --seed {seed}"), "recorded.toml".to_string()];
        for scenario in sample(1, copies) {
            let again = json_of(&format!("run TMP/{scenario}"));
            assert_eq!(
                (&again["digest"], &again["metrics"]["job.time"]),
                (&original["digest"], &original["metrics"]["job.time"])
            );
        }
    }
}

#[test]
fn each_seed_draws_one_of_the_listed_floats() {
    let digest = |share: &str, seed| json_of(&format!("run {SHORT} {OPTION}.two-choices={share} --seed {seed}"))["digest"].take();
    let drawn_share = |seed| {
        let drawn = digest("{any=[0.25,0.75]}", seed);
        ["0.25", "0.75"].into_iter().find(|share| digest(share, seed) == drawn)
    };
    let drawn: std::collections::BTreeSet<_> = (1..=effort(3, 6)).map(drawn_share).collect();
    assert_eq!(drawn, [Some("0.25"), Some("0.75")].into());
}

#[test]
fn clients_choose_among_their_contacts() {
    for ask in sample(1, ["any", "turn", "home"]) {
        let clients = format!("--set workload.clients=[{{rate='500/s',count=5,ask='{ask}'}}]");
        assert_eq!(metric(&format!("{SHORT} {clients}"), "ops.redirects"), 0, "{ask}");
        assert_ne!(metric(&format!("{SHORT} {clients} --set workload.contacts=all"), "ops.redirects"), 0, "{ask}");
    }
    // After the last balancer, a retry goes to the first.
    let clients = "--set workload.clients=[{every='50ms',operations=3,homes=1,retries={attempts=2,patience='80ms',elsewhere=true,refusals=true}}]";
    let run = json_of(&format!("run {SHORT} {clients} --set faults=[{{at='0s',crash=1}}] --set hosts=[]"));
    assert_eq!([&run["metrics"]["ops.ok"], &run["metrics"]["ops.redirects"]], [3, 0]);
}

#[test]
fn faults_select_nodes_by_role() {
    let arguments = format!("{SHORT} --set faults=[{{at='0s',crash='role:server'}}]");
    let run = json_of(&format!("run {arguments}"));
    assert_eq!(run["scenario"]["faults"][0]["crash"].to_string().matches("2..12").count(), 1);
    assert_eq!([&run["metrics"]["job.time_count"], &run["metrics"]["job.time"]], [&json!(0), &Value::Null]);
}

/// Three jobs arrive at once at a server. A client's request to that server is redirected only after them, unless it is immediate.
#[test]
fn immediate_messages_overtake_the_queue() {
    let jobs = "[{at='1ms',to=0,read=0},{at='1ms',to=0,read=0},{at='1ms',to=0,read=0},{at='2ms',to=1,read=0}]";
    let base = format!("tests/queue.toml --set workload.clients=[{{sends={jobs}}}] --set hosts.service-by-kind.job=10ms");
    // The fourth job reaches the server at 2 ms or at 31 ms, and is done at 41 ms.
    assert_eq!(metric(&format!("{base} --set hosts.service-by-kind.client-request=immediate"), "job.time_max"), 0.039);
    assert_eq!(metric(&base, "job.time_max"), 0.03);
    assert_eq!(metric(&base, "server.queue_sum"), 3 + 2 + 1);
}

#[test]
#[ignore = "slow: shrinking repeats the run many times"]
fn shrinking_keeps_the_roles() {
    let failing = format!("{SHORT} --set expect={{short='job.time_count<1'}}");
    output_of(&format!("shrink {failing} --out TMP/small.toml"));
    let small = json_of("run TMP/small.toml");
    assert_eq!(small["verdict"], "failed");
    assert_eq!(small["scenario"]["roles"], json!({ "balancer": 0, "server": 1 }));
}
