//! Tests of the assertions and metrics that programs write.

use crate::common::{Output, TestFolder, assert_contains, is_thorough, sample};
use crate::{RunsLines, assert_says, metric};
use serde_json::Value;
use std::process::Command;
use std::sync::LazyLock;

/// The tests run quorate without a `PATH`.
pub(crate) static PYTHON: LazyLock<String> = LazyLock::new(|| {
    let output = Command::new("python3").args(["-c", "import sys; print(sys.executable, end='')"]).output();
    String::from_utf8(output.expect("these tests need python3").stdout).unwrap()
});

/// A scenario in which one node gets six requests, 100 ms apart. `program` has the keys of the protocol.
fn scenario(program: &str, rest: &str) -> TestFolder {
    let folder = TestFolder::new();
    // Not included in this program, which is also the node of tests without records.
    folder.write("node.py", std::fs::read(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/programs/asserting.py")).unwrap());
    let requests = [500, 600, 700, 800, 900, 1000].map(|at| format!("{{ at = \"{at}ms\", from = 0 }}"));
    let workload =
        if program.contains("command") { format!("workload.updates = [{}]", requests.join(", ")) } else { String::new() };
    let program = program.replace("python3", &PYTHON);
    let head = "schema = 1\nname = \"records\"\nnodes = 1\nduration = \"1500ms\"";
    folder.write("run.toml", format!("{head}\n{workload}\n{rest}\n[protocol.program]\nworkload = \"echo\"\n{program}\n"));
    folder
}

fn node(mode: &str, rest: &str) -> TestFolder {
    scenario(&format!("command = [\"python3\", \"-S\", \"node.py\", \"{mode}\"]"), rest)
}

fn run(folder: &TestFolder, flags: &str) -> Output {
    folder.line(&format!("run run.toml --allow-programs {flags}"))
}

fn check_of<'r>(report: &'r Value, name: &str) -> &'r Value {
    report["checks"].as_array().unwrap().iter().find(|check| check["name"] == name).unwrap_or_else(|| panic!("{report}"))
}

pub(crate) fn a_failed_assertion_has_a_place_and_shrinks() {
    let folder = node("fail", "clocks = [{ nodes = 0, drift_ppm = 100000 }]");
    let evidence = r#"n0 fails the assertion "few\nechoes" at node.py:7 in echo, with {"count": 3}"#;
    let parts = [r"assertion(few\nechoes) is violated, and 1 more failure", "at 70", evidence];
    assert_says(&run(&folder, "--twice"), 1, &parts);
    assert_says(&folder.line("check run.toml --allow-programs --seeds 1 --junit out.xml"), 1, &[]);
    assert_contains(&folder.read("out.xml"), &["name=\"assertion(no fifth)\"", "failures=\"2\""]);
    let shrink = ["shrink", "run.toml", "--allow-programs", "--runs", "12", "--out", "small.toml", "--property", "no fifth"];
    assert_says(
        &folder.run(&shrink),
        0,
        &["assertion(no fifth) still fails", "5 operations", "n0 fails the assertion \"no fifth\""],
    );
    assert_says(&folder.line("run small.toml --allow-programs"), 1, &["assertion(no fifth) is violated"]);
}

pub(crate) fn some_seed_must_reach_an_assertion() {
    let folder = node("miss", "");
    assert_says(&run(&folder, ""), 0, &["2 not reached, which only several seeds judge: \"dead code\", \"impossible\""]);
    let lacks = ["in all 2 runs, the assertion at node.py:7 in echo is never reached", "in echo is never true"];
    assert_says(&run(&folder, "--seeds 2"), 1, &[&["no run reaches assertion(dead code)"], &lacks[..]].concat());
    let report = run(&folder, "--seeds 2 --format json").json();
    assert_eq!(
        (&report["first_failed_seed"], &check_of(&report, "assertion(impossible)")["verdict"]),
        (&Value::Null, &"violation".into())
    );
    assert_says(&folder.line("sweep run.toml --allow-programs --vary nodes=1 --seeds 2 --out sweep"), 1, &lacks);

    let expect = "expect = { lucky = 'assertion(lucky (1 <= 2))', often = 'rate(assertion(lucky (1 <= 2))) >= 10%' }";
    let folder = node("reach", expect);
    let [report, parallel] = [1, 3].map(|threads| run(&folder, &format!("--seeds 6 --threads {threads} --format json")).json());
    assert_eq!((&report["verdict"], &report), (&"held".into(), &parallel));
    let missed = check_of(&report, "assertion(lucky (1 <= 2))")["not_judged"].as_f64().unwrap();
    assert!(missed > 0.0 && report["expectations"][1]["value"] == (6.0 - missed) / 6.0, "{report}");
    assert_eq!(check_of(&report, "assertion(optional)")["verdict"], "ok");
    assert_says(&run(&folder, "--seeds 2 --set expect.lucky=assertion(misspelt)"), 1, &["none of 2 runs reaches it"]);
}

pub(crate) fn records_survive_crashes_on_machines_and_in_real_time() {
    let folder = scenario("server = \"python3 -S node.py server\"", "faults = [{ at = \"1200ms\", for = \"100ms\", crash = 0 }]");
    let report = run(&folder, "--format json").json();
    for name in ["assertion(parent)", "assertion(child)"] {
        assert_contains(&check_of(&report, name).to_string(), &["at 1.0", "n0 fails the assertion"]);
    }
    if is_thorough() {
        let real_time = run(&node("fail", ""), "--set protocol.program.real-time=true --set duration=3s");
        assert_says(&real_time, 1, &[r#"with {"count": 3}"#]);
    }
}

pub(crate) fn only_programs_that_want_records_get_the_variable() {
    let folder = scenario("command = \"python3 -S main.py fail\"", "");
    folder.write("main.py", "import os, sys\nsys.exit(f'<{[name for name in os.environ if name.startswith(\"ANTI\")]}>')\n");
    assert_says(&run(&folder, ""), 1, &["<[]>"]);
    // Only the run shows that this program wants the variable.
    folder.write("main.py", "import node\n");
    assert_says(&run(&folder, ""), 1, &["assertion(no fifth) is violated"]);
}

pub(crate) fn an_sdk_is_noticed_wherever_it_hides() {
    let (folder, violated) =
        (scenario("command = ['/bin/sh', '-c', 'exec PROGRAM fail']", ""), ["assertion(no fifth) is violated"]);
    let program = folder.path("bin/seats");
    folder.write("bin/seats", format!("#!{} -S\n{}", *PYTHON, folder.read("node.py")));
    assert!(Command::new("chmod").arg("+x").arg(&program).status().unwrap().success());
    folder.write("run.toml", folder.read("run.toml").replace("PROGRAM", &program.to_string_lossy()));
    assert_says(&run(&folder, ""), 1, &violated);
    if is_thorough() {
        let mut on_path =
            folder.command(&["run", "run.toml", "--allow-programs", "--set", "protocol.program.command=seats fail"]);
        assert_says(&crate::common::capture(on_path.env("PATH", folder.path("bin"))), 1, &violated);
        for sign in ["os.access('/usr/lib/libvoidstar.so', 0)", "os.stat(sys.path[0] + '/sdk.jar')"] {
            let folder = scenario("command = 'python3 -S main.py'\nmachines = true", "");
            folder.write("sdk.jar", "com/antithesis/sdk/Assert.class");
            folder.write(
                "main.py",
                format!("import os, sys\n{sign}\nsys.exit('\\x1b[1;31mhas\\x1b[0m ' + str('_SDK_' in str(os.environ)))\n"),
            );
            assert_says(&run(&folder, ""), 1, &["| has True"]);
        }
    }
}

pub(crate) fn a_condition_of_an_sdk_counts_by_its_truth() {
    for (condition, status) in [("[1]", 0), ("[]", 1)] {
        let record = format!(
            r#"{{"antithesis_assert": {{"message": "m", "assert_type": "always", "display_type": "Always", "condition": {condition}}}}}"#
        );
        let output = run(&scenario(&format!("command = ['python3', '-S', 'node.py', 'raw', '{record}']"), ""), "");
        assert_says(&output, status, &[if status == 0 { "HELD" } else { "assertion(m) is violated" }]);
    }
}

pub(crate) fn malformed_records_are_refused() {
    let cases = [
        ("{\"a\":", "is not valid JSON"),
        (r#"{"antithesis_assert": {"message": "m", "condition": true}}"#, "needs \"assert_type\""),
        (r#"{"antithesis_assert": {"message": "m", "assert_type": "always", "condition": 0}}"#, "needs \"condition\""),
        (r#"{"quorate_metric": {"queue": "7"}}"#, "gives the metric queue the value \"7\"; write a number"),
        (r#"{"antithesis_error": {"message": "cannot serialize 99", "context": "quorate_metric"}}"#, "cannot serialize 99"),
        (r#"{"quorate_metric": {"a b": 7}}"#, "names a metric \"a b\""),
    ];
    for (record, problem) in sample(1, cases) {
        let folder = scenario(&format!("command = ['python3', '-S', 'node.py', 'raw', '{record}']"), "");
        assert_says(&run(&folder, ""), 1, &["well-formed is violated", problem]);
    }
}

pub(crate) fn a_program_reports_metrics() {
    let folder = node("metrics", "expect = { short = 'max(program.queue) <= 6', solvent = 'program.balance >= -3' }");
    let report = run(&folder, "--format json").json();
    let values = ["max", "min", "mean", "sum", "count"].map(|statistic| metric(&report, &format!("program.{statistic}(queue)")));
    assert_eq!((&report["verdict"], values), (&"held".into(), [6.0, 1.0, 3.5, 21.0, 6.0]));
    assert_says(&run(&node("metrics", ""), ""), 0, &["max min mean sum count queue 6 1 3.5 21 6"]);
    if is_thorough() {
        assert_says(&run(&folder, "--set expect.solvent=program.balance>-3"), 1, &["measured -3"]);
        assert_says(&run(&folder, "--set expect.short=program.stack<=6"), 1, &["this run has no program.max(stack)"]);
        assert_says(
            &run(&folder, "--set expect.short=program.queue==6"),
            2,
            &["write one of program.max(queue), program.min(queue)"],
        );
        assert_says(&folder.line("sweep run.toml --allow-programs --vary nodes=1,2 --seeds 1 --out sweep"), 0, &[]);
        assert_says(&folder.line("plot sweep --x nodes --y program.sum(queue) --out sum.svg --data sum.csv"), 0, &[]);
        assert_contains(&folder.read("sum.csv"), &["21"]);
        let rows = "[{ name = 'time', measure = 'program.sum(queue) * 1s / (program.max(queue) + program.min(queue))' }]";
        let table = "schema = 1\nname = 't'\nsummary = 'S'\nsource = 'S'\nscenario = 'run.toml'\ncolumns = [{ name = 'one' }]";
        folder.write("t.toml", format!("{table}\nrows = {rows}"));
        assert_eq!(folder.line("table t.toml --allow-programs --format json").json()["rows"][0]["cells"][0]["measured"], 3.0);
    }
}
