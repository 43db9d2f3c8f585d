//! Lists the assertions of Python scripts. Other SDKs declare theirs at the start, but without a catalogue the Python SDK says
//! nothing of an assertion that never runs. Its own scanner makes one, outside the simulation.

use super::assertions::KEY;
use super::environment::contains;
use crate::envelope::{Fields, excerpt};
use crate::logging::print_note;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_host::Launch;
use serde_json::Value;
use std::ffi::OsString;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};

/// If a scenario sets this, the SDK writes that catalogue itself.
const CATALOGUE_VARIABLE: &str = "ANTITHESIS_ASSERTION_CATALOG";

/// An interpreter that has the SDK.
pub(super) struct Python {
    /// The program and its first arguments.
    words: Vec<OsString>,
    environment: Vec<(OsString, OsString)>,
}

/// Whether the value of a record `antithesis_sdk` comes from the Python SDK.
pub(super) fn is_python_sdk(record: &str) -> bool {
    serde_json::from_str::<Value>(record).is_ok_and(|record| record["language"]["name"] == "Python")
}

impl Python {
    /// The interpreter that one of a node's programs is or names, or else `python3`. `None` if no catalogue is needed.
    pub(super) fn among(launches: &[Launch]) -> Option<Python> {
        let named = launches.iter().find_map(|launch| Some((interpreter_of(&launch.program)?, launch)));
        let (words, launch) = named.or_else(|| Some((vec!["python3".into()], launches.first()?)))?;
        let mut environment = launch.environment.clone();
        environment.retain(|(name, _)| !name.as_encoded_bytes().starts_with(b"ANTITHESIS_"));
        launch.environment.iter().all(|(name, _)| name != CATALOGUE_VARIABLE).then_some(Python { words, environment })
    }

    /// The assertions in those scripts that import the SDK, except for installed packages. Each script is scanned once.
    pub(super) fn catalogue(&self, scripts: &ChunkSet<PathBuf>) -> Vec<String> {
        static ENTRIES: Mutex<ChunkMap<PathBuf, Vec<String>>> = Mutex::new(ChunkMap::new());
        let is_library = |path: &Path| {
            path.iter().any(|part| part == "site-packages" || part == "dist-packages")
                || path.ancestors().any(|folder| folder.ends_with("antithesis") && folder.join("_internal").is_dir())
        };
        let is_python =
            |path: &Path| path.extension().is_some_and(|extension| extension == "py") || interpreter_of(path).is_some();
        let imports_sdk = |path: &Path| path.is_absolute() && contains(path, "antithesis") && is_python(path);
        let mut entries = ENTRIES.lock().unwrap_or_else(PoisonError::into_inner);
        let mut catalogue = Vec::new();
        for script in scripts.iter().filter(|path| imports_sdk(path) && !is_library(path)) {
            let scan = || {
                self.scan(script).unwrap_or_else(|reason| {
                    let (script, effect) = (script.display(), "so those that never run are not judged");
                    print_note(&format!("note: cannot list the assertions in {script}, {effect}: {reason}\n"));
                    Vec::new()
                })
            };
            catalogue.extend_from_slice(entries.entry(script.clone()).or_insert_with(scan));
        }
        catalogue
    }

    fn scan(&self, script: &Path) -> Result<Vec<String>, String> {
        let mut command = Command::new(&self.words[0]);
        command.args(&self.words[1..]).args(["-m", "antithesis.catalog"]).arg(script).stdin(Stdio::null());
        command.env_clear().envs(self.environment.iter().cloned()).current_dir(script.parent().unwrap_or(script));
        let output = command.output().map_err(|error| error.to_string())?;
        if !output.status.success() {
            return Err(excerpt(String::from_utf8_lossy(&output.stderr).lines().last().unwrap_or_default()));
        }
        let entry = |line: &str| Some(serde_json::from_str::<Fields<'_>>(line).ok()?.get(KEY)?.get().to_string());
        Ok(String::from_utf8_lossy(&output.stdout).lines().filter_map(entry).collect())
    }
}

/// The program if it is Python, or the words of its `#!` line if those name Python.
fn interpreter_of(program: &Path) -> Option<Vec<OsString>> {
    if program.file_name()?.to_str()?.starts_with("python") {
        return Some(vec![program.into()]);
    }
    let mut start = Vec::new();
    File::open(program).ok()?.take(256).read_to_end(&mut start).ok()?;
    let line = String::from_utf8_lossy(&start).lines().next()?.strip_prefix("#!")?.to_string();
    line.contains("python").then(|| line.split_whitespace().map(OsString::from).collect())
}
