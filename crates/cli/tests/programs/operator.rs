//! Tests of an operator's steps, and of logs. The servers and the steps are shell scripts.

use crate::common::{Output, TestFolder, assert_contains, capture, is_thorough, sample, words};
use crate::{RunsLines, assert_says, folder, metric};

/// Each of `scripts` is an option with the text of its script. `rest` follows them in the table of the protocol.
fn scenario(nodes: u32, top: &str, scripts: &[(&str, &str)], rest: &str) -> TestFolder {
    let options: String = scripts.iter().map(|(key, script)| format!("{key} = ['/bin/sh', '-c', '''{script}''']\n")).collect();
    let folder = folder();
    let head = format!("schema = 1\nname = \"steps\"\nduration = \"10s\"\nnodes = {nodes}\n{top}");
    folder.write("run.toml", format!("{head}\n[protocol.program]\n{options}{rest}"));
    folder
}

const IDLE: (&str, &str) = ("server", "exec sleep 999");

fn run(folder: &TestFolder, flags: &str) -> Output {
    folder.line(&format!("run run.toml --allow-programs {flags}"))
}

fn logs(folder: &TestFolder, flags: &str) -> String {
    folder.line(&format!("trace run.toml --allow-programs --to logs {flags}")).success()
}

/// The times of the lines that have the text, in tenths of a second.
fn times(logs: &str, text: &str) -> Vec<i32> {
    let seconds = |line: &str| line.split_once('s').unwrap().0.trim().parse::<f64>().unwrap();
    logs.lines().filter(|line| line.contains(text)).map(|line| (seconds(line) * 10.0).round() as i32).collect()
}

pub(crate) fn a_setup_is_cached_durable_and_leaves_the_same_run() {
    let outside = TestFolder::with("version", "one");
    let (version, count) = (outside.path("version"), outside.path("count"));
    let setup = format!(
        "echo >> {count:?}; mkdir -m 700 data; cat {version:?} > data/version; od -N4 -An /dev/urandom > data/id; ln -s data link; echo made"
    );
    let server = "echo $(cat link/version data/id; stat -c '%a %i %Y' data data/id; ls -f data); exec sleep 999";
    let crash = "faults = [{ at = \"1s\", for = \"1s\", crash = 0 }]";
    let folder = scenario(1, crash, &[("setup", &setup), ("server", server)], "");
    let with_cache = |flags: &str| {
        let line = format!("trace run.toml --allow-programs --to logs {flags}");
        capture(folder.command(&words(&line)).env("XDG_CACHE_HOME", outside.path("cache"))).success()
    };
    let (without, setup_count) = (logs(&folder, ""), || outside.read("count").len());
    assert_eq!([with_cache(""), with_cache("")], [without.clone(), without.clone()]);
    assert_contains(&without, &["n0 | setup: made", " 700 "]);
    assert_eq!((times(&without, "n0 | one "), setup_count()), (vec![0, 20], 2));
    if is_thorough() {
        with_cache("--seed 2");
        assert_eq!(setup_count(), 2);
        outside.write("version", "other");
        assert_contains(&with_cache(""), &["n0 | other "]);
        assert_eq!(setup_count(), 3);
    }
}

pub(crate) fn a_setup_that_names_its_folder_is_not_cached() {
    let folder = scenario(1, "", &[("setup", "pwd > home"), ("server", "test $(cat home) = $(pwd) && sleep 999")], "");
    for _ in 0..2 {
        let mut command = folder.command(&words("run run.toml --allow-programs"));
        assert_says(
            &capture(command.env("XDG_CACHE_HOME", folder.path("cache"))),
            0,
            &["setup is not cached, because home names"],
        );
    }
}

pub(crate) fn a_setup_has_the_own_paths_or_is_named() {
    let outside = TestFolder::with("data/foreign", "");
    let data = outside.path("data").canonicalize().unwrap();
    let (setup, server) = (format!("echo {{name}} >> {data:?}/id"), format!("echo has $(cat {data:?}/*); exec sleep 999"));
    let folder = scenario(2, "", &[("setup", &setup), ("server", &server)], "");
    let with_cache = |line: &str| {
        let line = format!("{line} run.toml --allow-programs");
        capture(folder.command(&words(&line)).env("XDG_CACHE_HOME", outside.path("cache"))).success()
    };
    let without_paths = folder.read("run.toml");
    folder.write("run.toml", format!("{without_paths}paths = [{data:?}]"));
    for _ in 0..2 {
        assert_contains(&with_cache("trace --to logs"), &["n0 | has n0\n", "n1 | has n1\n"]);
    }
    assert!(!data.join("id").exists());

    // The last run takes the setup from the cache, and still names its change.
    folder.write("run.toml", without_paths.replace("nodes = 2", "nodes = 1"));
    for _ in 0..2 {
        assert_contains(&with_cache("run"), &["own-disk"]);
    }
    assert_eq!(outside.read("data/id"), "n0\n");
}

pub(crate) fn programs_have_the_user_and_copies_of_folders() {
    let server = "chown nobody conf; echo $(id -un) $USER $(stat -c %U . conf/a/b) $(cat $0) $(ls conf); exec sleep 999";
    let rest = format!("server = ['/bin/sh', '-c', '{server}', 'conf/a/b']\nuser = 'nobody'\nfiles = ['conf']");
    let folder = scenario(1, "", &[], &rest);
    folder.write("conf/a/b", "of-{name}");
    std::fs::create_dir(folder.path("conf/empty")).unwrap();
    let logs = logs(&folder, "");
    assert!(logs.lines().count() == 1 && logs.ends_with("n0 | nobody nobody nobody nobody of-n0 a empty\n"), "{logs}");
    assert_says(&folder.line("trace run.toml --allow-programs --to logs --out conf/a/b"), 2, &["conf/a/b"]);
    assert_eq!(folder.read("conf/a/b"), "of-{name}");
}

pub(crate) fn clients_tests_and_faults_wait_until_servers_are_ready() {
    let scripts = [
        (
            "server",
            "test -e up && echo found $(cat up); rm -f now; sleep $((2 + {node})); echo kept > up; touch now; exec sleep 999",
        ),
        ("bootstrap", "test -e tried && echo formed; test -e tried || ! touch tried"),
        ("ready", "test -e now || ! echo waiting"),
        ("check.t.client", "echo tested"),
    ];
    let top = "faults = [{ at = \"500ms\", for = \"500ms\", crash = 0 }, { at = \"2s\", join = 2 }]";
    let folder = scenario(3, top, &scripts, "check.t.at = '200ms'");
    let logs = logs(&folder, "");
    assert_eq!([times(&logs, "| tested"), times(&logs, "n0 | found kept"), times(&logs, "fault: crash")], [[2], [10], [5]]);
    assert_eq!((times(&logs, "bootstrap: formed").len(), times(&logs, "n1 | ready: waiting").len()), (1, 1), "{logs}");
    assert_eq!((times(&logs, "n1 is ready"), times(&logs, "n2 ")[0]), (vec![0], 20), "{logs}");
    assert!(times(&logs, "n0 | bootstrap: formed")[0] < -20, "{logs}");

    if is_thorough() {
        let scripts = [("server", "sleep 11; touch up; exec sleep 999"), ("ready", "test -e up")];
        let client = "command = ['/bin/sh', '-c', 'test -e up && exec $0 --node store memory', './node']";
        let rest = format!("{client}\nworkload = 'echo'\nenvironment = ['NODE_WORKLOAD=echo']");
        let folder = scenario(1, "workload.updates = { at = \"1ms\", from = 0, timeout = \"100ms\" }", &scripts, &rest);
        assert_eq!(metric(&run(&folder, "--format json").json(), "ops.ok"), 1.0);
    }
}

pub(crate) fn a_clone_precedes_the_server_and_begins_again_after_a_crash() {
    let faults = "faults = [{ at = \"1s\", wipe = 1 }, { at = \"2s\", for = \"1s\", crash = 1 }, \
                  { at = \"3500ms\", for = \"500ms\", crash = 1 }, { at = \"6s\", for = \"1s\", crash = 1 }]";
    let rest = "server = './node --server echo'\n[protocol.program.role.copy]\n\
                clone = ['/bin/sh', '-c', '$0 --server reach n0:7 && echo begun >> data && sleep 1 && echo done >> data', './node']\n\
                server = ['/bin/sh', '-c', 'echo has $(cat data); exec sleep 999']";
    for crash in sample(1, ["power-failure", "kill"]) {
        let rest = format!("crash = '{crash}'\n{rest}");
        let logs = logs(&scenario(2, &format!("roles = {{ copy = 1 }}\n{faults}"), &[], &rest), "");
        assert_eq!((times(&logs, "| has"), times(&logs, "| has begun done")), (vec![0, 50, 70], vec![0, 50, 70]), "{logs}");
    }
}

pub(crate) fn a_leader_needs_only_its_declared_quorum() {
    let scripts = [IDLE, ("leader", "test {node} = 0")];
    for (quorum, expected) in [("none", None), ("majority", Some(3.0))] {
        let options = format!("leader-every = '4s'\nleader-quorum = '{quorum}'");
        let folder = scenario(2, "faults = [{ at = '5s', for = '3s', pause = 1 }]", &scripts, &options);
        let report = run(&folder, "--format json").json();
        assert_eq!(report["metrics"]["failover.leader"].as_f64(), expected);
        assert_eq!(metric(&report, "leader.recovery"), expected.unwrap_or(0.0));
    }
}

pub(crate) fn faults_and_commands_find_the_leader() {
    let scripts = [
        ("server", "test {node} = 1 && touch leads; test {node} = 2 && sleep 3 && touch leads; exec sleep 999"),
        ("leader", "test -e leads"),
        ("fault.resign.command", "rm leads && echo resigned"),
    ];
    let top = "faults = [{ at = \"1s\", for = \"100ms\", pause = \"leader\" }, { at = \"4s\", for = \"100ms\", pause = \"leader\" }, \
               { at = \"7s\", crash = \"leader\" }]";
    let folder = scenario(3, top, &scripts, "leader-every = '700ms'\nfault.resign.at = '5s'\nfault.resign.on = 'leader'");
    let logs = logs(&folder, "");
    let expected =
        [("pause {1}", 10), ("pause {2}", 40), ("n2 | resign: resigned", 50), ("n2 is no longer", 56), ("crash {1}", 70)];
    expected.into_iter().for_each(|(text, time)| assert_eq!(times(&logs, text), [time], "{text}: {logs}"));
    assert!((3.0..3.1).contains(&metric(&run(&folder, "--format json").json(), "leader.longest_gap")));

    if is_thorough() {
        let folder = scenario(1, "", &[IDLE, ("leader", "echo no socket; exit 3")], "leader-every = '5s'");
        assert_says(&run(&folder, ""), 0, &["no node was ever the leader", "exited with status 3", "| no socket"]);
        let folder = scenario(2, "", &[IDLE, ("leader", "true")], "leader-every = '5s'");
        assert_says(&run(&folder, ""), 0, &["leader always succeeded, on 2 nodes"]);
        assert!(run(&scenario(1, "", &[IDLE], ""), "--format json").json()["metrics"].get("leader.longest_gap").is_none());
    }
}

pub(crate) fn commands_are_counted_awaited_and_shrunk() {
    let scripts = [
        IDLE,
        ("fault.a.command", "echo $(date +%S) >> seen"),
        ("fault.b.command", "echo refused; exit 1"),
        ("check.t.client", "test ! -e ../0/seen && test ! -e ../n0/seen"),
    ];
    let rest = "fault.a.at = { uniform = ['1s', '1100ms'] }\nfault.a.every = '2s'\nfault.a.times = 3\nfault.b.at = '2s'";
    let folder = scenario(1, "faults = [{ at = \"2500ms\", for = \"1s\", crash = 0 }]", &scripts, rest);
    let parts = ["Commands 2 ok, 1 failed, 1 skipped", "the command b has failed", "| refused", "started on n0 at 7."];
    assert_says(&run(&folder, ""), 1, &parts);
    folder.line("shrink run.toml --allow-programs --runs 25 --out small.toml");
    let small = folder.line("run small.toml --allow-programs");
    assert_says(&small, 1, &["Commands 1 ok"]);
    assert!(!small.stdout.contains("1 failed") && !small.stdout.contains("skipped"), "{}", small.stdout);
}

pub(crate) fn a_removal_that_a_crash_undoes_is_named() {
    let scripts = [("setup", ": > journal"), ("server", "rm -f journal; exec sleep 999")];
    let folder = scenario(8, "faults = [{ at = '1s', for = '1s', crash = 'all' }]", &scripts, "");
    assert_contains(&logs(&folder, ""), &["1 unsynced change of journal; this undoes the removal of journal"]);
}

/// `mkdir -p` enters one folder after the other.
pub(crate) fn the_folder_of_a_node_is_found_from_within_an_own_path() {
    let server = "mkdir -p $(pwd -P)/data/db; [ -d data/db ] && exec sleep 999";
    assert_says(&run(&scenario(1, "", &[("server", server)], "paths = ['/tmp']"), ""), 0, &["HELD"]);
}

pub(crate) fn common_mistakes_get_their_remedy() {
    let rewrite = "server = ['/bin/sh', '-c', 'echo >> $0; exec sleep 999', 'run.toml']";
    let once = r#"[ -e started ] && exit 1; : > started; sync; read -r init; id=${init#*msg_id?:}; src=${init#*src?:}
        echo "{\"src\":\"n0\",\"dest\":${src%%,*},\"body\":{\"type\":\"init_ok\",\"in_reply_to\":${id%%[!0-9]*}}}"; cat > /dev/null"#;
    let cases = [
        ("faults = [{ at = '1s', for = '1s', crash = 0 }]", vec![IDLE, ("command", once)], "", 1, "status 1 after a restart"),
        ("", vec![], rewrite, 0, "name them in files, which gives each node a copy"),
        ("", vec![("server", "sleep 999 &")], "", 1, "it must stay in the foreground"),
        ("", vec![IDLE, ("setup", "echo cannot be run as root; exit 1")], "", 2, "write user = \"nobody\""),
        (
            "faults = [{ at = '1s', wipe = 0 }]",
            vec![IDLE],
            "",
            0,
            "wipe at 1s has no effect on n0: it takes effect at the next start",
        ),
        ("", vec![IDLE, ("fault.a.command", "true")], "fault.a.at = '11s'", 0, "a is due only after the end"),
        ("", vec![IDLE, ("fault.a.command", "sleep 99")], "fault.a.at = '1s'", 0, "a counts as failed, because it had not ended"),
        ("", vec![IDLE, ("fault.a.command", "kill 20000000")], "fault.a.at = '1s'", 0, "its signals cannot reach the server"),
    ];
    for (top, scripts, rest, status, remedy) in sample(2, cases) {
        assert_says(&run(&scenario(1, top, &scripts, rest), ""), status, &[remedy]);
    }
    if is_thorough() {
        let scripts = [IDLE, ("bootstrap", "echo no script; sleep 0.5; exit 1"), ("ready", "false")];
        assert_says(&run(&scenario(3, "", &scripts, "ready-within = '1s'"), ""), 1, &["On n0, bootstrap (", "| no script"]);
        let top = "faults = [{ at = '7s', for = '1s', crash = 0 }]\nworkload.updates = { at = '0s', from = 0 }\n\
               workload.reads = { at = '9s', from = 0, timeout = '500ms' }";
        let client = "workload = 'g-set'\nsettle = '1s'\ncommand = ['./node', '--node', 'store', 'file']\nenvironment = ['NODE_WORKLOAD=g-set']";
        let folder = scenario(1, top, &[IDLE, ("ready", "mkdir once")], client);
        assert_says(&run(&folder, "--full"), 3, &["n0 had not got ready again when", "and so answered no final read"]);
    }
}

pub(crate) fn logs_are_selected_by_node_and_time() {
    let server = "echo one; sleep 2; echo two >&2; sleep 2; printf 'three %05000d' 7; test {node} = 0 && sleep 999";
    let folder = scenario(2, "faults = [{ at = \"1s\", for = \"500ms\", pause = 0 }]", &[("server", server)], "");
    let all = logs(&folder, "");
    assert_eq!([times(&all, "| one"), times(&all, "| two"), times(&all, "fault: ")], [[0, 0], [20, 20], [10, 15]]);
    assert!(all.ends_with(&format!("n1 | three {:05000}\n", 7)), "{all}");
    let part = logs(&folder, "--nodes 1 --from 500ms --until 3s");
    assert!(part.lines().count() == 1 && part.ends_with("s n1 | two\n"), "{part}");
    assert_says(&folder.line("trace commit/partition --to logs"), 2, &["only real programs have logs"]);
}

pub(crate) fn the_report_says_why_a_server_ends_or_is_not_ready() {
    let server = r#"printf "%0150d FATAL: no space\n" 0; seq 30; echo bad setting > db.err; printf "wal\0" > 1.log; exit 2"#;
    let output = run(&scenario(1, "", &[], &format!("server = ['/bin/sh', '-c', '{server}']")), "");
    assert_says(&output, 1, &["exited with status 2", "FATAL: no space", "From its file db.err: | bad setting"]);
    assert!(!output.stdout.contains("1.log"));

    let scripts = [("server", "echo error: no quorum; seq 9; exec sleep 999"), ("ready", "echo unhealthy; exit 1")];
    let parts = ["initialises is violated", "n0 was not ready within 300ms", "| unhealthy", "| error: no quorum"];
    assert_says(&run(&scenario(1, "", &scripts, "ready-within = '300ms'"), ""), 1, &parts);

    let scripts =
        [("server", "test -e up && rm up && echo cannot boot || touch up; exec sleep 999"), ("ready", "sleep 1; test -e up")];
    let folder = scenario(1, "faults = [{ at = \"1s\", for = \"1s\", crash = 0 }]", &scripts, "");
    assert_says(&run(&folder, ""), 3, &["n0 was not ready when the run ended", "| cannot boot"]);
}

pub(crate) fn wrong_steps_are_refused() {
    let cases = [
        ("", "setup = ['/bin/sh', '-c', 'echo no locale >&2; exit 4']", "| no locale"),
        ("", "setup = ['/bin/sh', '-c', '$0 --server reach n1:7 2>/dev/null', './node']", "cannot reach n1, but clone can"),
        ("", "ready = './missing'", "there is no file missing"),
        ("", "ready = 'a | b'", "only a shell understands |"),
        ("", "user = 'no such user'", "this machine has no user"),
        ("", "fault.f.at = '1s'", "no program is named"),
        ("", "fault.f.command = 'x'", "needs a time"),
        ("", "fault.f = { command = 'x', at = '1s', on = 'db' }", "no node has the role \"db\""),
        ("", "fault.f = { command = 'x', at = '1s', on = 'leader' }", "no command says which node leads"),
        ("faults = [{ at = '1s', crash = 'leader' }]", "", "no command says which node leads"),
    ];
    for (top, rest, message) in sample(4, cases) {
        assert_says(&run(&scenario(2, top, &[IDLE], rest), ""), 2, &[message]);
    }
}

pub(crate) fn what_is_missing_is_an_error_with_advice() {
    const INSTALL: &str = "install = ['Debian: apt install it']\n";
    let advice = "This scenario needs: Debian: apt install it";
    let import = "echo \"ModuleNotFoundError: No module named 'it'\" >&2; exit 1";
    for option in sample(1, ["server", "command", "setup", "ready", "leader"]) {
        let server = if option == "server" { vec![] } else { vec![IDLE] };
        let absent = scenario(1, "", &server, &format!("{INSTALL}{option} = ['no-such-program']"));
        assert_says(&run(&absent, ""), 2, &["no-such-program is not installed", advice]);
        for (script, sign) in [(import, "No module named 'it'"), ("no-such-program", "not found")] {
            let lacking = scenario(1, "", &[&server[..], &[(option, script)]].concat(), INSTALL);
            assert_says(&run(&lacking, ""), 2, &[sign, advice]);
        }
    }
    for (script, install) in [(import, ""), ("echo 'error: key: not found' >&2; exit 1", INSTALL)] {
        assert_says(&run(&scenario(1, "", &[("server", script)], install), ""), 1, &["keeps-running"]);
    }
}
