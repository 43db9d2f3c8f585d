//! Tests that no command destroys an input or a file of the user, and that outputs go where their paths lead.

#![cfg(unix)]

use crate::common::{TestFolder, assert_contains, capture, check, file_names, is_thorough, sample, steady_raft, words};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::{FileTypeExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

/// Its expectation fails, so that it can be shrunk.
const SCENARIO: &str = "schema = 1\nname = \"mine\"\nduration = \"2s\"\nnodes = 3\n[protocol.gossip]\n\
    [network.topology.edge-list]\nfile = \"edges.csv\"\n[[workload.updates]]\nat = \"1s\"\nfrom = 1\n\
    [expect]\nquiet = \"messages.total <= 1\"\n";
const TABLE: &str = "schema = 1\nname = \"t\"\nsummary = \"s\"\nsource = \"s\"\nscenario = \"mine.toml\"\nseeds = 1\n\
    [[columns]]\nname = \"a\"\n[[rows]]\nname = \"b\"\nmeasure = \"messages.total\"\nclaimed = 5\n";
const HISTORY: &str = "{:process 0 :type :invoke :f :write :value 1}\n{:process 0 :type :ok :f :write :value 1}\n";
/// So many seeds that a test ends only if the command is refused before they run.
const ENDLESS: &str = "--seeds 4000000000";

fn project() -> TestFolder {
    let folder = TestFolder::with("mine.toml", SCENARIO);
    for (name, content) in [("other.toml", SCENARIO), ("table.toml", TABLE), ("edges.csv", "0,1\n1,2\n"), ("h.edn", HISTORY)] {
        folder.write(name, content);
    }
    folder
}

/// The content of every file below a folder. Skips hidden entries and links that lead nowhere.
fn contents(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for name in file_names(folder).into_iter().filter(|name| !name.starts_with('.')) {
        let path = folder.join(&name);
        if path.is_dir() {
            files.extend(contents(&path).into_iter().map(|(inner, content)| (Path::new(&name).join(inner), content)));
        } else if path.is_file() {
            files.insert(name.into(), fs::read(path).unwrap());
        }
    }
    files
}

/// Asserts that each command is refused with the status and its message, and changes no file.
#[track_caller]
fn check_refused(folder: &TestFolder, status: i32, cases: &[(&str, &str)]) {
    let before = contents(&folder.path(""));
    for (line, message) in cases {
        let output = folder.run(&words(line));
        assert_eq!((output.status, output.stdout.as_str()), (status, ""), "{line}: {}", output.stderr);
        assert_contains(&output.stderr, &[message]);
        assert!(!output.stderr.contains(".tmp") && contents(&folder.path("")) == before, "{line}: {}", output.stderr);
    }
}

#[test]
fn inputs_are_never_overwritten() {
    let folder = project();
    folder.run(&words("run mine.toml --record recorded.toml")).with_any_verdict();
    symlink("recorded.toml", folder.path("link.toml")).unwrap();
    symlink("table.toml", folder.path("table.svg")).unwrap();
    symlink(".", folder.path(".here")).unwrap();
    fs::hard_link(folder.path("h.edn"), folder.path("hard")).unwrap();
    let input = "would overwrite the input";
    check_refused(
        &folder,
        2,
        &[
            ("run recorded.toml --record ./recorded.toml", input),
            ("run link.toml --record recorded.toml", input),
            ("shrink recorded.toml --out .here/link.toml", input),
            ("plot table.toml --data edges.csv", input),
            ("history check h.edn --html hard", "would overwrite"),
            ("history check . --html hard", "would overwrite"),
            ("history convert h.edn --to edn --out h.edn", input),
            ("trace mine.toml --out mine.toml", "a scenario or table"),
            ("report table.toml --out mine.toml", "a scenario or table"),
            ("table table.toml --plot table.svg", "a scenario or table"),
            // The value of the flag is forgotten.
            ("check --junit other.toml mine.toml", "a scenario or table"),
            ("check --summary other.toml mine.toml", "a scenario or table"),
            ("history check --html edges.csv h.edn", "a file of another kind"),
        ],
    );
    let redirected = File::open(folder.path("recorded.toml")).unwrap();
    check(&capture(folder.command(&words("run - --record recorded.toml")).stdin(redirected)), 2, &[input]);
    assert_eq!(folder.read("mine.toml"), SCENARIO);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn an_output_replaces_only_its_own_kind() {
    let folder = project();
    let bare = SCENARIO.replace("schema = 1\n", "");
    let sources = [("node.py", "x = 1"), ("Makefile", "all:"), ("ms.csv", "rtt_ms\n1"), ("page.html", "<p>"), ("bare", &bare)];
    sources.iter().for_each(|(name, content)| folder.write(name, content));
    let (other, written) = ("a file of another kind", "neither a recording nor a shrunk run");
    check_refused(
        &folder,
        2,
        &[
            ("check --junit node.py mine.toml", other),
            ("check --summary node.py mine.toml", other),
            ("check --summary Makefile mine.toml", other),
            ("trace mine.toml --to text --out Makefile", other),
            ("check --junit page.html mine.toml", other),
            ("trace mine.toml --out ms.csv", other),
            ("trace mine.toml --to text --out h.edn", other),
            ("certify mine.toml --out node.py", other),
            ("run mine.toml --record node.py", other),
            ("trace mine.toml --to text --out bare", "a scenario or table"),
            ("run mine.toml --record other.toml", written),
            ("run mine.toml --record table.toml", written),
            ("shrink mine.toml --out other.toml", written),
        ],
    );
    let lines = ["run mine.toml --record a.toml", "shrink mine.toml --runs 2 --out a.toml", "run mine.toml --record a.toml"];
    for line in lines.into_iter().chain(["check mine.toml --junit j.out --summary s.md", "trace mine.toml --out t.svg"].repeat(2))
    {
        let output = folder.run(&words(line));
        assert!(output.status < 2, "{line}: {}", output.stderr);
    }
}

#[test]
fn outputs_do_not_share_a_file() {
    let folder = project();
    symlink("figure.svg", folder.path("dangling.csv")).unwrap();
    folder.write("drawing.svg", "<svg/>");
    let (same, part) = ("are the same file", "a part of a stored result");
    assert_eq!(folder.run(&words("run mine.toml --seeds 2 --out result")).status, 1);
    check_refused(
        &folder,
        2,
        &[
            ("shrink mine.toml --out small.svg", same),
            ("shrink mine.toml --out drawing.toml", "drawing.svg is in the way"),
            ("plot mine.toml -o figure.svg --data dangling.csv", same),
            ("check mine.toml --junit a --summary ./a", same),
            ("check mine.toml --junit a --report a", same),
            ("run mine.toml --out new --record new/report.json", part),
            ("plot result --data result/runs.jsonl", part),
            ("trace mine.toml --out result/histories/1.jsonl", part),
        ],
    );
    let redirected = File::create(folder.path("data.csv")).unwrap();
    check(&capture(folder.command(&words("plot mine.toml --data data.csv")).stdout(redirected)), 2, &["standard output", same]);
    if is_thorough() {
        // A file may lie in a folder that the same command creates, and a diagram replaces an earlier one.
        assert_eq!(folder.run(&words("run mine.toml --out new --record new/run.toml")).status, 1);
        assert_eq!(folder.run(&words("check mine.toml --report pages --junit pages/junit.xml")).status, 1);
        assert_eq!(folder.run(&words("check mine.toml --report pages --junit pages/junit.xml")).status, 1);
        assert_eq!(file_names(&folder.path("pages")), ["01-mine.html", "junit.xml"]);
        for _ in 0..2 {
            check(&folder.run(&words("shrink mine.toml --runs 5 --out small.toml")), 0, &[]);
        }
    }
}

#[test]
fn paths_are_checked_before_the_work_begins() {
    let folder = project();
    fs::create_dir(folder.path("folder")).unwrap();
    check_refused(
        &folder,
        4,
        &[
            (&format!("report mine.toml {ENDLESS} --out nowhere/r.html"), "cannot write nowhere/r.html"),
            (&format!("report mine.toml {ENDLESS} --out folder"), "cannot write folder"),
            (&format!("report mine.toml {ENDLESS} --out new/"), "names a folder"),
            (&format!("check mine.toml --all {ENDLESS} --junit nowhere/j.xml"), "cannot write nowhere/j.xml"),
            (&format!("check mine.toml --all {ENDLESS} --report h.edn"), "cannot create the folder h.edn"),
            (&format!("run mine.toml {ENDLESS} --out h.edn/result"), "cannot create the folder h.edn/result"),
            ("plot mine.toml --seeds 9000000 -o p.svg --data nowhere/d.csv", "cannot write nowhere/d.csv"),
            ("table table.toml --seeds 9000000 --plot nowhere/p.svg", "cannot write nowhere/p.svg"),
        ],
    );
}

#[test]
fn outputs_follow_links_keep_modes_and_fill_pipes() {
    let folder = project();
    let expected = folder.run(&words("trace mine.toml")).success();
    folder.write("real/private.svg", "earlier");
    fs::set_permissions(folder.path("real/private.svg"), fs::Permissions::from_mode(0o640)).unwrap();
    for (link, file) in [("link.svg", "real/private.svg"), ("dangling.svg", "real/new.svg")] {
        symlink(file, folder.path(link)).unwrap();
        folder.run(&["trace", "mine.toml", "--out", link]).success();
        assert!(folder.path(link).is_symlink() && folder.read(file) == expected, "{link}");
    }
    let mode = |name: &str| fs::metadata(folder.path(name)).unwrap().permissions().mode() & 0o777;
    assert_eq!(mode("real/private.svg"), 0o640);
    folder.run(&words("run mine.toml --out result"));
    fs::set_permissions(folder.path("result/report.json"), fs::Permissions::from_mode(0o600)).unwrap();
    folder.run(&words("run mine.toml --seeds 2 --out result"));
    assert_eq!(mode("result/report.json"), 0o600);

    let pipe = folder.path("pipe");
    assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    let reader = std::thread::spawn(|| fs::read_to_string(pipe).unwrap());
    folder.run(&words("trace mine.toml --out pipe")).success();
    assert!(fs::metadata(folder.path("pipe")).unwrap().file_type().is_fifo());
    assert_eq!(reader.join().unwrap(), expected);

    folder.write("log", "first\n");
    let log = File::options().append(true).open(folder.path("log")).unwrap();
    capture(folder.command(&words("trace mine.toml --out /dev/stdout")).stdout(log)).success();
    assert_eq!(folder.read("log"), format!("first\n{expected}"));
}

#[test]
fn files_of_the_user_are_not_taken_for_a_result() {
    let run = "run mine.toml --seeds 2 --out out";
    let sweep = "sweep mine.toml --seeds 2 --out out";
    let mut cases = vec![("check mine.toml --report out", "01-mine.html")];
    cases.extend(["report.json", "runs.jsonl", "history.jsonl", "histories/77.jsonl"].map(|name| (run, name)));
    if cfg!(feature = "parquet") {
        cases.extend(
            ["scenario.toml", "scenario.json", "summary.csv", "summary.md", "part-00000.parquet"].map(|name| (sweep, name)),
        );
    }
    for (line, name) in sample(2, cases) {
        let folder = project();
        let refusal = [(line, &*format!("out/{name} is in the way"))];
        folder.write(&format!("out/{name}"), "{\"recorded\": \"in production\"}\n");
        check_refused(&folder, 2, &refusal);
        // The same holds if the file appears beside a result.
        if !name.starts_with("scenario") && !name.starts_with("part") {
            fs::remove_file(folder.path(&format!("out/{name}"))).unwrap();
            assert!(folder.run(&words(line)).status <= 1);
            folder.write(&format!("out/{name}"), "{\"recorded\": \"in production\"}\n");
            check_refused(&folder, 2, &refusal);
        }
    }
}

#[cfg(feature = "parquet")]
#[test]
fn the_report_of_a_sweep_shows_only_the_scenario_that_ran() {
    let folder = project();
    let shown_scenario = || {
        check(&folder.run(&words("report out --out r.html")), 0, &[]);
        folder.read("r.html")
    };
    check(&folder.run(&words("sweep mine.toml --seeds 2 --out out")), 1, &[]);
    let edited = SCENARIO.replace("\"2s\"", "\"77s\"");
    folder.write("out/scenario.toml", &edited);
    assert_contains(&shown_scenario(), &["duration = &quot;2s"]);
    folder.write("mine.toml", &edited);
    assert_contains(&shown_scenario(), &["mine.toml has changed since the sweep"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_killed_command_leaves_the_earlier_result_or_the_new_one() {
    let folder = TestFolder::with("out/notes.txt", "mine");
    let lines = ["--out out --seeds 3", "--out out --seed 9"];
    let results = lines.map(|line| {
        assert_eq!(folder.run(&steady_raft(line)).status, 0);
        contents(&folder.path("out"))
    });
    for attempt in 0..crate::common::effort(8, 30) {
        let mut command = folder.command(&steady_raft(lines[attempt % 2]));
        let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        std::thread::sleep(Duration::from_millis(attempt as u64 * 7));
        child.kill().unwrap();
        child.wait().unwrap();
        assert!(results.contains(&contents(&folder.path("out"))), "attempt {attempt}");
    }
    assert_eq!(folder.run(&steady_raft(lines[0])).status, 0);
    assert_eq!(file_names(&folder.path("out")), ["histories", "notes.txt", "report.json", "runs.jsonl", "scenario.toml"]);
}

/// The command has a file of the folder open only while it writes it, and `/proc` shows that even if the file has no name.
#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow unless the command is optimised"]
fn a_command_that_is_killed_while_it_writes_leaves_no_partial_file() {
    let folder = TestFolder::with("out/notes.txt", "mine");
    let out = folder.path("out").canonicalize().unwrap();
    let line = words("trace gossip/push --out out/t.jsonl");
    for _ in 0..crate::common::effort(1, 10) {
        let mut child = folder.command(&line).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        let descriptors = PathBuf::from(format!("/proc/{}/fd", child.id()));
        let is_partial = |descriptor: PathBuf| {
            fs::read_link(&descriptor).is_ok_and(|file| file.starts_with(&out))
                && fs::metadata(&descriptor).is_ok_and(|file| file.len() > 0)
        };
        let is_writing = || fs::read_dir(&descriptors).into_iter().flatten().flatten().any(|entry| is_partial(entry.path()));
        while child.try_wait().unwrap().is_none() && !is_writing() {
            std::thread::sleep(Duration::from_micros(100));
        }
        child.kill().unwrap();
        child.wait().unwrap();
        // The file is there if it was complete before the kill.
        drop(fs::remove_file(out.join("t.jsonl")));
        // Some file systems have no files without names.
        assert_eq!(folder.run(&words("trace gossip/two-writers --out out/next.svg")).status, 0);
        assert_eq!(file_names(&out), ["next.svg", "notes.txt"]);
    }
}
