//! Tests the option `portable`, and the inputs that stored runs list.

use crate::assert_says;
use crate::assertions::PYTHON;
use crate::common::{Output, TestFolder, assert_contains, capture, executable, is_thorough, sample};
use std::process::Command;

pub(crate) const TESTS: [(&str, fn()); 10] = [
    ("a_recording_does_not_change_what_it_records", a_recording_does_not_change_what_it_records),
    ("fixed_paths_hide_where_programs_are_installed", fixed_paths_hide_where_programs_are_installed),
    ("portable_programs_that_leave_the_scenario_see_real_paths", portable_programs_that_leave_the_scenario_see_real_paths),
    ("portable_programs_see_one_computer", portable_programs_see_one_computer),
    ("portable_calls_behave_as_in_linux", portable_calls_behave_as_in_linux),
    ("made_up_answers_get_a_note", made_up_answers_get_a_note),
    ("a_replay_names_the_inputs_that_differ", a_replay_names_the_inputs_that_differ),
    ("a_shrunk_file_that_holds_names_its_changed_inputs", a_shrunk_file_that_holds_names_its_changed_inputs),
    ("a_server_without_ptrace_gets_one_error", a_server_without_ptrace_gets_one_error),
    ("portable_python_ignores_its_bytecode", portable_python_ignores_its_bytecode),
];

const HEADER: &str = "schema = 2\nname = 'portable'\nduration = '2s'\nnodes = 1\n[protocol.program]\n";

/// Runs the command after the shell code `change`.
fn run_after(folder: &TestFolder, change: &str, line: &str) -> Output {
    let script = format!("{change} \"$0\" {line} --allow-programs");
    let mut shell = Command::new("/bin/sh");
    capture(shell.args(["-c", &script, executable()]).env_clear().env("PATH", "/usr/bin:/bin").current_dir(folder.path(".")))
}

const PROBE: &str = r#"
echo "$0 in $(pwd -P), home $HOME"; uname -nr; id; ulimit -Hn; cat /proc/sys/vm/overcommit_memory
: > c; : > a; : > b; echo $(ls -U); ls -Ui; stat -c '%d %i %o %Y %U' a "$0" | sed '2s/ [0-9]* / /'; stat -fc %T .
ln -sr "$0" link; test -f link && echo linked; test -e /sys/fs || echo hidden
exec sleep 9
"#;

fn portable_programs_see_one_computer() {
    let observe = |change: &str| {
        let folder = TestFolder::new();
        folder.write("below/probe.sh", PROBE);
        folder.write("below/run.toml", format!("{HEADER}server = ['sh', 'probe.sh']\nstart-spread = '0s'"));
        let digest = run_after(&folder, change, "run below/run.toml --format json").json()["digest"].clone();
        (run_after(&folder, change, "trace below/run.toml --to logs").stdout, digest)
    };
    let plain = observe("");
    let seen = ["/up/up/up/up/scenario/probe.sh in /nodes/n0, home /nodes/n0", "n0 6.1.0", "uid=1000(user)", "| 4096", "| a b c"];
    assert_contains(&plain.0, &[&seen[..], &["linked", "hidden"]].concat());
    let changes = "mkdir empty; touch -d 2001-01-01 below/*; ulimit -n 1024; \
                   HOME=/none TMPDIR=/dev/shm LD_LIBRARY_PATH=$PWD/empty: PATH=$PWD/empty:/none:$PATH";
    assert_eq!(observe(changes), plain);
}

/// Node, for example, loads a module twice if it has two paths.
fn portable_programs_that_leave_the_scenario_see_real_paths() {
    for step in
        sample(1, ["cat ${0%/*/*}/e/run.toml", "cat ${0%/*/*/*/*/*/*}/only-at-the-top", "cd -P ${0%/*}/..", "cd ${0%/*}; ls .."])
    {
        let folder = TestFolder::with("only-at-the-top", "");
        folder.write("a/b/c/d/e/server.sh", format!("{step} && case $0 in */a/b/c/d/e/*) sleep 9; esac"));
        folder.write("a/b/c/d/e/run.toml", format!("{HEADER}server = ['sh', 'server.sh']"));
        assert_says(&run_after(&folder, "", "run a/b/c/d/e/run.toml --record recording.toml"), 0, &[]);
        assert_contains(&folder.read("recording.toml"), &["path-of-folder"]);
    }
}

fn portable_python_ignores_its_bytecode() {
    let python = &*PYTHON;
    let folder = TestFolder::with("main.py", "import other, time\nprint(1, 2)\ntime.sleep(9)");
    folder.write("other.py", "");
    folder.write("run.toml", format!("{HEADER}server = ['{python}', 'main.py']\nstart-spread = '0s'"));
    let digests = |change: &str| {
        let line = |value| format!("run run.toml --format json --set protocol.program.portable={value}");
        [true, false].map(|value| run_after(&folder, change, &line(value)).json()["digest"].clone())
    };
    let (plain, changed) = (digests(""), digests(&format!("{python} -m compileall -q .; PYTHONUNBUFFERED=1")));
    assert!(plain[0] == changed[0] && plain[1] != changed[1], "{plain:?} {changed:?}");
}

/// The script finds its library beside its folder, and starts Python through a shim.
const INSTALL: &str = r#"
mkdir -p "$2/tool/bin" "$2/pyenv/shims" "$2/pyenv/bin" && cd "$2"
"$1" -m venv --without-pip venv
echo 'NAME = "from-the-venv"' > "$(echo venv/lib/*/site-packages)/library.py"
printf '#!/bin/sh\necho %s\n' "$PWD/venv/bin/python3" > pyenv/bin/pyenv
printf '#!/bin/sh\nexit 1\n' > pyenv/shims/python3
printf '#!/bin/sh\n. greet.sh; exec python3 "${0%%/*/*}/main.py"\n' > tool/bin/serve
echo 'import library, os, sys, time; print(library.NAME, sys.executable, sys.base_prefix, id(object()), os.environ, flush=True); time.sleep(9)' > tool/main.py
chmod +x pyenv/*/* tool/bin/*
echo 'echo "$0 $PATH"' > tool/bin/greet.sh
"#;

fn fixed_paths_hide_where_programs_are_installed() {
    let folder = TestFolder::with("install.sh", INSTALL);
    folder.write("below/run.toml", format!("{HEADER}server = ['serve']\nfixed-paths = true\nstart-spread = '0s'"));
    let observe = |place: &str| {
        let path = format!("PATH=$PWD/{place}/tool/bin:$PWD/{place}/pyenv/shims:$PWD/{place}:$PATH");
        let change = format!("sh install.sh {} {place}; VIRTUAL_ENV={place} {path}", *PYTHON);
        run_after(&folder, &change, "trace below/run.toml --to logs").stdout
    };
    let seen = observe("a");
    let python = "from-the-venv /installed/python3/bin/python3 /installed/python3.target ";
    assert_contains(&seen, &["/installed/serve/bin/serve /installed/bin", python]);
    assert_eq!(observe("another/folder/with/a/much/longer/name"), seen);
}

fn a_recording_does_not_change_what_it_records() {
    let folder = TestFolder::with("server.sh", "echo listed $(ls ${0%/*}) only; exec sleep 9");
    folder.write("run.toml", format!("{HEADER}server = ['sh', 'server.sh']\nfixed-paths = true\nstart-spread = '0s'"));
    assert_says(&run_after(&folder, "", "run run.toml --record recording.toml"), 0, &[]);
    assert_says(&run_after(&folder, "mkdir empty; PATH=$PATH:$PWD/empty", "replay recording.toml"), 0, &[]);
    assert_says(&run_after(&folder, "", "trace recording.toml --to logs"), 0, &["listed run.toml server.sh only"]);
}

/// Each text names the functions of `linux.py` for one test. The tests run side by side.
fn run_linux_tests(place: &str, tests: &[&str], is_portable: bool) -> Output {
    let python = &*PYTHON;
    let table = |(index, names): (usize, &&str)| {
        let names = names.replace(' ', "', '");
        format!("check.t{index} = {{ client = ['{python}', 'linux.py', '{place}', '{names}'], at = '0s' }}\n")
    };
    let tables: String = tests.iter().enumerate().map(table).collect();
    let folder = TestFolder::with("linux.py", include_str!("linux.py"));
    folder.write(
        "run.toml",
        format!("{HEADER}portable = {is_portable}\nserver = ['sleep', '9']\npaths = ['/var/lib/own']\n{tables}"),
    );
    run_after(&folder, "", "run run.toml")
}

fn portable_calls_behave_as_in_linux() {
    let all = "locks credentials options addresses paths processes listings polling watch_own limits";
    assert_says(&run_linux_tests(".", &[all], true), 0, &["getsockopt with option 5000 of level 1"]);
    assert_says(&run_linux_tests("/var/lib/own", &["paths watch", "change"], true), 0, &[]);
}

fn made_up_answers_get_a_note() {
    let notes = ["the answer to the system call getsockopt with TCP_MAXSEG is made up", "portable = true simulates it"];
    assert_says(&run_linux_tests(".", &["options", "watch"], false), 1, &notes);
    assert_says(&run_linux_tests(".", &["locks"], false), 0, &[]);
}

/// The server fails, after a time that a library sets.
fn with_library() -> TestFolder {
    let folder = TestFolder::with("server.sh", ". \"${0%/*}/library.sh\"; : $TOKEN; sleep $LIFETIME; exit 1");
    folder.write("library.sh", "LIFETIME=1");
    folder.write("run.toml", format!("{HEADER}server = ['sh', 'server.sh']\ncheck.other = {{ client = ['true'], at = '0s' }}"));
    folder
}

fn a_replay_names_the_inputs_that_differ() {
    let folder = with_library();
    assert_says(&run_after(&folder, "TOKEN=secret", "run run.toml --record new.toml"), 1, &[]);
    assert_contains(&folder.read("new.toml"), &["\"$TOKEN\" = \"set\"", "\"./library.sh\" = \"eb9ac4920a05\"", "\"bin/sleep\""]);
    if is_thorough() {
        assert_says(&run_after(&folder, "", "run run.toml --set protocol.program.portable=false --record old.toml"), 1, &[]);
        assert_says(&run_after(&folder, "", "certify run.toml --out run.json"), 1, &["CERTIFIED"]);
        assert_says(&run_after(&folder, "LD_LIBRARY_PATH=/", "replay new.toml"), 1, &["FAILED"]);
        assert_says(&run_after(&folder, "LD_LIBRARY_PATH=/", "verify run.json"), 0, &["VERIFIED"]);
        let named = ["1 differs: $LD_LIBRARY_PATH is set only here", "portable = true"];
        assert_says(&run_after(&folder, "LD_LIBRARY_PATH=/", "replay old.toml"), 2, &named);
    }
    folder.write("library.sh", "LIFETIME=1.5");
    assert_says(&run_after(&folder, "TOKEN=other", "replay new.toml"), 2, &["1 differs: ./library.sh has other content"]);
    if is_thorough() {
        assert_says(&run_after(&folder, "", "verify run.json"), 3, &["1 differs: ./library.sh has other content"]);
    }
}

fn a_shrunk_file_that_holds_names_its_changed_inputs() {
    let folder = with_library();
    assert_says(&run_after(&folder, "", "shrink run.toml --runs 2 --out first.toml"), 0, &[]);
    assert_says(&run_after(&folder, "", "shrink first.toml --runs 2 --out small.toml"), 0, &[]);
    assert!(!run_after(&folder, "", "check small.toml").stderr.contains("inputs"));
    folder.write("library.sh", "LIFETIME=99");
    for line in ["run small.toml", "check small.toml"] {
        assert_says(
            &run_after(&folder, "", line),
            0,
            &["small.toml failed with seed 1", "1 differs: ./library.sh has other content"],
        );
    }
}

/// A supervised program cannot use ptrace, so quorate runs itself.
fn a_server_without_ptrace_gets_one_error() {
    let folder = with_library();
    let client = format!("['{}', 'run', 'run.toml', '--allow-programs']", executable());
    folder.write("outer.toml", format!("{HEADER}server = ['sleep', '9']\ncheck.inner = {{ client = {client}, at = '0s' }}"));
    let logs = run_after(&folder, "", "trace outer.toml --to logs").stdout;
    assert_contains(&logs, &["servers and machines need simulated time", "forbids ptrace"]);
    assert!(!logs.contains("runs in real time") && !logs.contains("remove real-time"), "{logs}");
}
