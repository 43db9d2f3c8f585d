//! Tests of plain commands as clients.

use crate::common::{Output, TestFolder, sample};
use crate::{RunsLines, assert_says, folder};

/// Four echo servers for 10 s, and the test `test.sh`. `rest` continues its table.
fn scenario(script: &str, rest: &str) -> TestFolder {
    let folder = folder();
    folder.write("test.sh", script.replace("REACH", &format!("{} --server reach", folder.path("node").display())));
    folder.write(
        "run.toml",
        format!(
            "schema = 1\nname = \"tested\"\nduration = \"10s\"\nnodes = 4\n[protocol.program]\nserver = \"./node --server echo\"\n\
             [protocol.program.check.smoke]\nclient = \"/bin/sh test.sh\"\nenvironment = [\"ALL={{all:{{address}}:7}}\", \"ME={{name}}\"]\n{rest}"
        ),
    );
    folder
}

fn run(folder: &TestFolder, flags: &str) -> Output {
    folder.line(&format!("run run.toml --allow-programs {flags}"))
}

fn fault(at: &str, lasts: &str, fault: &str) -> String {
    format!("\n[[faults]]\nat = \"{at}\"\nfor = \"{lasts}\"\n{fault}\n")
}

pub(crate) fn the_exit_status_of_a_test_is_a_check() {
    let cut = fault("1s", "3s", "partition = { isolate = 3 }");
    let (during, crash) = (format!("at = \"2s\"{cut}"), |nodes| format!("at = \"1s\"{}", fault("2s", "1s", nodes)));
    let triggered = "[[faults]]\nwhen = { sent = \"syn\" }\nfor = \"3s\"\ncrash = \"all\"\n\
                     [protocol.program.check.early]\nclient = [\"./node\", \"--server\", \"reach\", \"n1:7\"]\nat = \"1s\"";
    let apart = "on = \"tester\"\n[roles]\ntester = 3\n[protocol.program.role.tester]\nserver = []";
    let cases: &[(&str, &str, i32, &[&str])] = &[
        ("cat; REACH $ALL", &cut, 0, &["HELD", "6 checks held", "tested by smoke"]),
        ("REACH $ALL", &during, 1, &["smoke is violated", "started on n0 at 2s", "status 101", "10.0.0.4:7"]),
        ("exit 1", &cut, 1, &["started on n0 at 6s"]),
        ("exit 1", &format!("at = \"7s\"\nafter-faults = \"1s\"{cut}"), 1, &["started on n0 at 7s"]),
        ("exit 1", triggered, 1, &["started on n0 at 6.0"]),
        (
            "seq 30; printf 'a\\033[2Jb\\n'; printf $PWD/file >&2; exit 7",
            "",
            1,
            &["status 7", "| a\\", "error ends with: | ./file"],
        ),
        ("kill -9 $$", "", 1, &["was killed by SIGKILL"]),
        ("printf waiting; sleep 9", "", 3, &["had not ended", "| waiting"]),
        ("sleep 9", "timeout = \"1s\"", 1, &["reached its timeout at 3s"]),
        ("true", "at = \"10s\"", 3, &["never started", "due at 10s"]),
        ("true", &fault("1s", "8s", "crash = 1"), 3, &["never started", "2s after the last fault"]),
        ("sleep 3; test $ME = n2", &crash("crash = \"0..2\""), 0, &[]),
        ("sleep 3", &crash("crash = \"all\""), 3, &["was killed when that node went down at 2s"]),
        ("test $ME = n3 && REACH n0:7 && ! REACH n3:7", apart, 0, &[]),
        ("while :; do echo again; done", "", 1, &["no-flood is violated", "runs the test smoke", "| again"]),
        ("true", "on = \"tester\"", 2, &["no node has the role \"tester\""]),
        ("true", "files = [\"../data\"]", 2, &["no path within"]),
        ("true", "files = [\"missing\"]", 2, &["cannot read ./missing"]),
    ];
    for (script, rest, status, parts) in sample(2, cases) {
        assert_says(&run(&scenario(script, rest), ""), *status, parts);
    }
}

pub(crate) fn a_test_gets_copies_of_its_files() {
    let folder = scenario(". ./lib/shared.sh; echo changed > lib/shared.sh; test $name = '{name}'", "files = [\"lib\"]");
    folder.write("lib/shared.sh", "name='{name}'");
    assert_says(&run(&folder, "--seeds 2"), 0, &["HELD"]);
    for input in ["test.sh", "lib/shared.sh"] {
        assert_says(&folder.line(&format!("check run.toml --allow-programs --junit {input}")), 2, &[input, "overwrite"]);
    }
    assert_says(&folder.line("run run.toml"), 2, &["--allow-programs"]);
}

/// The test needs n1, which the partition does not concern.
pub(crate) fn a_failed_test_repeats_and_shrinks() {
    let faults =
        [fault("1s", "1s", "pause = 3"), fault("2s", "3s", "partition = { isolate = 2 }"), fault("7s", "1s", "crash = 3")];
    let folder = scenario("REACH n1:7,n2:7 && sleep 5", &format!("at = \"3s\"{}", faults.concat()));
    assert_eq!(run(&folder, "--format json").stdout, run(&folder, "--format json").stdout);
    let small = folder.line("shrink run.toml --allow-programs --out small.toml --format json").json();
    assert_eq!((&small["faults"], &small["nodes"]), (&1.into(), &3.into()), "{small:#}");
    assert_says(&folder.line("run small.toml --allow-programs"), 1, &["smoke is violated", "n2:7"]);
    assert_says(&folder.line("run small.toml --allow-programs --set faults=[]"), 0, &["HELD"]);
}
