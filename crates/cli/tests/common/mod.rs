//! Helpers that run `quorate` as a child process, and that manage temporary folders and golden files.

#![cfg_attr(not(all(target_os = "linux", feature = "parquet")), allow(dead_code, reason = "some tests are left out"))]

use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Errors, Files, Override, Source};
pub(crate) use quorate_testkit::golden::assert_golden;
pub(crate) use quorate_testkit::{effort, is_thorough, sample};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, OnceLock};
use tempfile::TempDir;

/// All `cases` at the full size. Otherwise only the cheap ones.
#[track_caller]
pub(crate) fn select<T>(cases: impl IntoIterator<Item = T>, is_cheap: impl Fn(&T) -> bool) -> Vec<T> {
    let selected: Vec<T> = cases.into_iter().filter(|case| is_thorough() || is_cheap(case)).collect();
    assert!(!selected.is_empty(), "a test without cases asserts nothing");
    selected
}

/// The small size may skip golden files when it compares them, but not when it updates them.
pub(crate) fn covers_all_golden_files() -> bool {
    is_thorough() || quorate_testkit::golden::is_blessing()
}

/// The exit status and the output of a finished process.
pub(crate) struct Output {
    pub(crate) status: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Output {
    /// Parses standard output as JSON.
    #[track_caller]
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.stdout).unwrap_or_else(|error| panic!("{error}: {}{}", self.stdout, self.stderr))
    }

    /// Asserts that the process succeeded and wrote nothing to standard error. Returns standard output.
    #[track_caller]
    pub(crate) fn success(self) -> String {
        self.with_status(0)
    }

    /// Like [`Output::success`], for any status.
    #[track_caller]
    pub(crate) fn with_status(self, status: i32) -> String {
        assert_eq!((self.status, self.stderr.as_str()), (status, ""), "{}", self.stdout);
        self.stdout
    }

    /// Like [`Output::success`], for a test to which the verdict does not matter.
    #[track_caller]
    pub(crate) fn with_any_verdict(self) -> String {
        let status = if [1, 3].contains(&self.status) { self.status } else { 0 };
        self.with_status(status)
    }
}

/// Asserts that the process exited with `status`, did not panic, and printed each of `messages` to standard error.
#[track_caller]
pub(crate) fn check(output: &Output, status: i32, messages: &[&str]) {
    assert_eq!(output.status, status, "stdout: {}\nstderr: {}", output.stdout, output.stderr);
    assert_contains(&output.stderr, messages);
    assert!(!output.stderr.contains("panicked"), "{}", output.stderr);
}

/// Like [`check`], but for the standard output, in which any white space counts as one space.
#[track_caller]
pub(crate) fn assert_says(output: &Output, status: i32, parts: &[&str]) {
    check(output, status, &[]);
    assert_contains(&collapse_whitespace(&output.stdout), parts);
}

#[track_caller]
pub(crate) fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is not in {text:.4000}");
    }
}

#[track_caller]
pub(crate) fn assert_fits_80_columns(text: &str) {
    assert_eq!(text.lines().find(|line| line.chars().count() > 80), None, "a line exceeds 80 columns");
}

/// Asserts that a JSON object has a non-null value for each of the space-separated `keys`.
#[track_caller]
pub(crate) fn assert_has_values(object: &Value, keys: &str) {
    assert_eq!(keys.split(' ').find(|key| object[*key].is_null()), None, "{object}");
}

#[track_caller]
pub(crate) fn items(array: &Value) -> &[Value] {
    array.as_array().unwrap()
}

pub(crate) fn keys(object: &Value) -> Vec<&str> {
    object.as_object().unwrap().keys().map(String::as_str).collect()
}

/// Splits a command line into its arguments. Does not support quoting.
pub(crate) fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

/// Joins the words of a text by single spaces, so that assertions do not depend on where lines wrap.
pub(crate) fn collapse_whitespace(text: &str) -> String {
    words(text).join(" ")
}

/// The sorted names of a folder's entries.
pub(crate) fn file_names(folder: &Path) -> Vec<String> {
    let mut names: Vec<_> =
        fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort_unstable();
    names
}

/// A temporary working directory for commands.
pub(crate) struct TestFolder(TempDir);

impl TestFolder {
    pub(crate) fn new() -> TestFolder {
        TestFolder(tempfile::tempdir().unwrap())
    }

    /// Creates a folder with one file.
    pub(crate) fn with(name: &str, content: impl AsRef<[u8]>) -> TestFolder {
        let folder = TestFolder::new();
        folder.write(name, content);
        folder
    }

    /// Creates a folder with the scenario `hostile.toml` and the table `table.toml`. `text` fills their free-text fields, and
    /// `name` names the table's row and column. Both arguments are quoted TOML strings.
    pub(crate) fn with_hostile_texts(text: &str, name: &str) -> TestFolder {
        let scenario = format!(
            "schema = 1\nname = \"hostile\"\nsummary = {text}\nteaches = {text}\nduration = \"5s\"\nnodes = 4\n\n[protocol.gossip]\n\n\
             [[workload.updates]]\nat = \"1s\"\nfrom = 1\n\n\
             [expect]\n{text} = \"messages.total <= \\n 1\"\nsome = \"messages.total >= 2\"\n"
        );
        let table = format!(
            "schema = 1\nname = \"table\"\nsummary = {text}\nsource = {text}\nnote = {text}\nscenario = \"hostile.toml\"\nseeds = 1\n\n\
             [[columns]]\nname = {name}\n\n[[rows]]\nname = {name}\nnote = {text}\nmeasure = \"messages.total\"\nclaimed = 5\n"
        );
        let folder = TestFolder::with("hostile.toml", scenario);
        folder.write("table.toml", table);
        folder
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub(crate) fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    pub(crate) fn command(&self, args: &[&str]) -> Command {
        let mut command = quorate(args);
        command.current_dir(self.0.path());
        command
    }

    pub(crate) fn run(&self, args: &[&str]) -> Output {
        capture(&mut self.command(args))
    }

    /// Splits the arguments as a shell does.
    pub(crate) fn run_line(&self, line: &str) -> Output {
        self.run(&Vec::from_iter(shlex::split(line).unwrap().iter().map(String::as_str)))
    }

    /// Runs a command with `--format json`, and parses its output.
    #[track_caller]
    pub(crate) fn json(&self, args: &[&str]) -> Value {
        self.run(&[args, &["--format", "json"]].concat()).json()
    }
}

/// The root folder of the repository.
pub(crate) fn root() -> PathBuf {
    dunce::canonicalize(Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")).unwrap()
}

/// A path as quorate prints it, and as a TOML string can hold it.
pub(crate) fn with_slashes(path: &Path) -> String {
    path.to_str().unwrap().replace(std::path::MAIN_SEPARATOR, "/")
}

/// Reads a file of the repository. Follows links that git has checked out as plain files, which hold the path of their target.
pub(crate) fn read_through_links(path: &Path) -> String {
    let text = fs::read_to_string(path).unwrap();
    let is_link = text.starts_with("../") && !text.contains('\n');
    if is_link { read_through_links(&path.with_file_name(text)) } else { text }
}

/// Those of the named variables that this process has.
pub(crate) fn variables(names: &[&'static str]) -> Vec<(&'static str, std::ffi::OsString)> {
    names.iter().filter_map(|name| Some((*name, std::env::var_os(name)?))).collect()
}

/// Returns the absolute path of a file below `scenarios/`.
pub(crate) fn scenario(name: &str) -> String {
    with_slashes(&root().join("scenarios").join(name))
}

/// The arguments that run `raft/steady`, followed by `flags`. The small size shortens the run, and drops its expectations.
pub(crate) fn steady_raft(flags: &str) -> Vec<&str> {
    let shorter = effort("--set duration=2s --set workload.clients[0].until=1200ms --set expect={}", "");
    ["run raft/steady", shorter, flags].map(words).concat()
}

/// The command under test. `QUORATE_TESTED` names another build by its absolute path, so that .ci/run can run slow tests without
/// optimising the test programs.
pub(crate) fn executable() -> &'static str {
    static PATH: OnceLock<String> = OnceLock::new();
    PATH.get_or_init(|| match std::env::var_os("QUORATE_TESTED") {
        Some(path) => path.into_string().expect("QUORATE_TESTED must be UTF-8"),
        None => env!("CARGO_BIN_EXE_quorate").to_string(),
    })
}

/// Prepares a `quorate` command that runs in the repository root with an empty environment.
pub(crate) fn quorate(args: &[&str]) -> Command {
    let mut command = Command::new(executable());
    command.args(args).current_dir(root()).env_clear().stdin(Stdio::null());
    if cfg!(windows) {
        // Without these, system libraries fail to load, and the temporary folder is read-only.
        command.envs(variables(&["SystemRoot", "TMP", "TEMP"]));
        // The tests expect suggested commands in the syntax of a POSIX shell.
        command.env("SHELL", "sh");
    }
    command
}

/// Runs a command to completion, and captures its output.
pub(crate) fn capture(command: &mut Command) -> Output {
    let output = command.output().unwrap();
    Output {
        status: output.status.code().expect("the command was killed by a signal"),
        stdout: String::from_utf8(output.stdout).unwrap(),
        stderr: String::from_utf8(output.stderr).unwrap(),
    }
}

pub(crate) fn run(args: &[&str]) -> Output {
    capture(&mut quorate(args))
}

/// Runs `quorate`, asserts that standard error is empty, and parses standard output as JSON.
#[track_caller]
pub(crate) fn json(args: &[&str]) -> Value {
    let output = run(args);
    assert!(output.stderr.is_empty(), "{args:?}: {}", output.stderr);
    output.json()
}

/// Like [`scenarios`], without those of a million nodes. Only a thorough test includes the other large ones.
pub(crate) fn fast_scenarios() -> Vec<String> {
    let large = [
        "crdt/ten-thousand.toml",
        "gossip/bench.toml",
        "membership/ten-thousand.toml",
        "order/channels-load.toml",
        "order/sequencer-load.toml",
    ];
    let is_fast = |name: &String| !name.ends_with("/million.toml") && effort(!large.contains(&name.as_str()), true);
    scenarios().into_iter().filter(is_fast).collect()
}

/// What `quorate show` prints for a file. The tests that read this share one call for each file.
pub(crate) fn shown(file: &str) -> String {
    static TEXTS: Mutex<BTreeMap<String, Arc<OnceLock<String>>>> = Mutex::new(BTreeMap::new());
    let text = Arc::clone(TEXTS.lock().unwrap().entry(file.to_string()).or_default());
    let show = || {
        let output = run(&["show", file]);
        check(&output, 0, &[]);
        output.stdout
    };
    text.get_or_init(show).clone()
}

/// All scenario files, relative to `scenarios/` and sorted.
pub(crate) fn scenarios() -> Vec<String> {
    toml_files().into_iter().filter(|name| !name.starts_with("tables/") && !name.starts_with("classic/")).collect()
}

/// All tables, relative to `scenarios/` and sorted.
pub(crate) fn tables() -> Vec<String> {
    toml_files().into_iter().filter(|name| name.starts_with("tables/")).collect()
}

fn toml_files() -> Vec<String> {
    let scenarios_folder = root().join("scenarios");
    let mut names = Vec::new();
    let mut pending_folders = vec![scenarios_folder.clone()];
    while let Some(folder) = pending_folders.pop() {
        for entry in fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                pending_folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "toml") {
                names.push(with_slashes(path.strip_prefix(&scenarios_folder).unwrap()));
            }
        }
    }
    names.sort_unstable();
    names
}

/// The entries of `list protocols`. The tests share one call.
pub(crate) fn listed_protocols() -> &'static [Value] {
    static PROTOCOLS: OnceLock<Value> = OnceLock::new();
    items(PROTOCOLS.get_or_init(|| json(&["list", "protocols", "--format", "json"])))
}

/// The entries of `list protocols`, without the one that needs a program to start. `tests/programs` covers that.
pub(crate) fn simulated_protocols() -> Vec<serde_json::Value> {
    listed_protocols().iter().filter(|protocol| protocol["name"] != "program").cloned().collect()
}

/// Parses a scenario of a built-in protocol.
pub(crate) fn parse_scenario(source: &Source<'_>, overrides: &[Override], files: &Files) -> Result<Plan, Errors> {
    parse_with(&quorate_protocols::registry::builtin(), source, overrides, files)
}
