//! Reads a result of `quorate run --out`, so that its runs can be repeated.

use super::programs;
use super::python::{Bases, with_chosen_class};
use super::scenario_file::{Loader, files_of_report_in};
use super::stored_scenario::StoredScenario;
use crate::files::protect_input;
use crate::files::sources::Sources;
use crate::terminal::{CliError, PathText, SourceTexts, warn_once};
use quorate_engine::outcome::Digest;
use quorate_lab_core::corrections::{Change, Correction};
use quorate_run::run::RunFailure;
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Source, required_traces};
use serde_json::Value;
use std::path::{Path, PathBuf};

/// The field of a stored report with the flags that its runs depend on: `set`, `seeds` and `verify`.
pub(crate) const FLAGS_FIELD: &str = "flags";
/// The field of a stored report with the hash of `runs.jsonl`.
pub(crate) const RUNS_HASH_FIELD: &str = "runs_sha256";

/// The `report.json` of `quorate run --out`. Reading it starts no code of the user.
pub(crate) struct StoredReport {
    pub(crate) document: Value,
    pub(crate) first_seed: u64,
    /// `None` if an earlier version wrote the report.
    pub(crate) scenario: Option<StoredScenario>,
}

impl StoredReport {
    pub(crate) fn read(path: &Path) -> Result<StoredReport, CliError> {
        protect_input(path)?;
        let bytes = std::fs::read(path).map_err(|error| CliError::io("read", path, &error))?;
        let input_error = |problem: &str| CliError::Input(format!("{}: {problem}", path.to_text()));
        let document: Value =
            serde_json::from_slice(&bytes).map_err(|error| input_error(&format!("the file is damaged: {error}")))?;
        let first_seed = document["seed"].as_u64().or(document["first_seed"].as_u64());
        let Some(first_seed) = first_seed.filter(|_| document["digest"].is_string() && document["scenario"].is_object()) else {
            return Err(input_error("not a report of quorate run: seed, digest or scenario is missing"));
        };
        let (folder, version) = (path.parent().unwrap_or(Path::new("")), document["quorate"].as_str().unwrap_or_default());
        let scenario = Sources::of_document(&document, path)?.map(|sources| StoredScenario::new(folder, sources, version));
        Ok(StoredReport { document, first_seed, scenario })
    }

    /// The arguments of `--set` with which the copy of the scenario gives the runs.
    pub(crate) fn sets(&self) -> Vec<String> {
        let sets = self.document[FLAGS_FIELD]["set"].as_array().into_iter().flatten();
        sets.filter_map(Value::as_str).map(String::from).collect()
    }
}

/// A result of `quorate run --out`, whose runs can be repeated.
pub(crate) struct RunResult {
    path: PathBuf,
    pub(crate) plan: Plan,
    pub(crate) first_seed: u64,
    /// Number of seeds; `None` for the result of a single run.
    pub(crate) seeds: Option<u64>,
    digest: String,
    has_changed_class: bool,
    version: Option<String>,
    /// The commit of quorate that wrote the result, if known.
    commit: Option<String>,
}

const RERUN_HINT: &str = "run the scenario again with --out";

impl RunResult {
    /// Reads a JSON report of `quorate run`.
    pub(crate) fn read(loader: &Loader, path: &Path) -> Result<RunResult, CliError> {
        let result = RunResult::read_without_warning(loader, path)?;
        if result.has_changed_class {
            let change = "the class has changed since this result was stored, and its checks and metrics are computed again";
            warn_once(&[format!("{}: warning: {change}", path.to_text())]);
        }
        Ok(result)
    }

    /// For a caller that repeats no run.
    pub(crate) fn read_without_warning(loader: &Loader, path: &Path) -> Result<RunResult, CliError> {
        let StoredReport { document: report, first_seed, scenario } = StoredReport::read(path)?;
        let input_error = |problem: &str| CliError::Input(format!("{}: {problem}", path.to_text()));
        let text = report["scenario"].to_string();
        let source = Source { name: path.to_text(), bytes: text.as_bytes() };
        let texts = SourceTexts::generated(&source.name, text.clone());
        let folder = path.parent().unwrap_or(Path::new(""));
        let sources = scenario.as_ref().map(|scenario| &scenario.sources);
        // The report has all other inputs itself, so it may be moved alone.
        let needs_copies = report.get(programs::CLASS_FIELD).is_some() || !required_traces(&source, &[]).is_empty();
        sources.filter(|_| needs_copies).map_or(Ok(()), |sources| sources.require_inputs(folder))?;
        let bases = Bases { scenario: loader.stored_code.as_deref().unwrap_or(folder), ..Bases::beside(path) };
        let (registry, class_base) = with_chosen_class(loader, &texts, &[], bases)?;
        // Earlier versions kept the paths of the command line.
        let files = files_of_report_in(&source, if sources.is_some() { folder } else { Path::new("") });
        let mut plan = parse_with(&registry, &source, &[], &files)
            .map_err(|_| input_error(&format!("this version of quorate cannot parse the stored scenario; {RERUN_HINT}")))?;
        class_base.into_iter().for_each(|base| programs::move_folder(&mut plan, base, loader.permission));
        if plan.protocol.starts_programs {
            programs::prepare(&mut plan, folder, loader.permission, |problem| input_error(&problem))?;
        }
        Ok(RunResult {
            has_changed_class: plan.checksum_of_class().is_some_and(|checksum| report[programs::CLASS_FIELD] != checksum),
            path: path.to_path_buf(),
            plan,
            first_seed,
            seeds: report["seeds"].as_u64(),
            digest: report["digest"].as_str().unwrap_or_default().to_string(),
            version: report["quorate"].as_str().map(str::to_string),
            commit: report["commit"].as_str().map(str::to_string),
        })
    }

    /// Builds an error about this result, with a hint to run the scenario again.
    fn error(&self, problem: &str) -> CliError {
        CliError::Input(format!("{}: {problem}; {RERUN_HINT}", self.path.to_text()))
    }

    pub(crate) fn run_error(&self, seed: u64, failure: &RunFailure) -> CliError {
        self.error(&format!("seed {seed}: {failure}"))
    }

    /// Compares the digest of the repeated runs with the stored one.
    pub(crate) fn check_digest(&self, digest: Digest) -> Result<(), CliError> {
        if digest.to_string() == self.digest {
            return Ok(());
        }
        if self.plan.protocol.has_outside_code {
            let code = programs::code_of(&self.plan);
            return Err(self.error(&format!("the runs now have different digests: {code} has changed, or does not repeat")));
        }
        let commit_text = self.commit.as_ref().map_or(String::new(), |commit| format!(" ({commit})"));
        let corrections = Correction::behind(&[Change::Run], self.version.as_deref(), &self.plan, self.first_seed);
        let corrected: String = corrections.iter().map(|correction| format!("; corrected since is {correction}")).collect();
        Err(self.error(&format!(
            "the runs now have different digests, because another version of quorate{commit_text} wrote the result{corrected}"
        )))
    }
}
