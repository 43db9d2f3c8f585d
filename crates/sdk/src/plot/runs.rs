//! Draws figures of runs. A stored result lacks some of the data that figures need, so its runs are repeated and verified against
//! the stored digest.

use super::{NAMED_BOUND, reject_flags};
use crate::files::protect_input;
use crate::flags::{PlotFlags, PlotKind};
use crate::output::CliError;
use crate::parallel::run_jobs;
use crate::run::run_error;
use crate::scenario_file;
use quorate_engine::outcome::Digest;
use quorate_harness::registry::Registry;
use quorate_lab::figures::{Chart, FigureKind, RunData, combined_digest, default_kind, describe_point, draw};
use quorate_lab::plan::Plan;
use quorate_lab::run::{ReportDetail, RunFailure, Verify, run_seed_with_detail};
use quorate_lab::sweep::{grid, settings};
use quorate_lab::text::{Files, Source, parse_with};
use serde_json::Value;
use std::path::{Path, PathBuf};

/// Maximum number of lines in a figure.
const LINES_MAX: u64 = 6;

/// Runs a scenario for each value of the varied keys, and draws the runs.
pub(super) fn draw_scenario(registry: &Registry, flags: &PlotFlags, path: &Path) -> Result<(Chart, Digest), CliError> {
    reject_flags(flags, "no key is varied (--vary KEY=A,B,C)", &["--x", "--y", "--by", "--at", NAMED_BOUND])?;
    let axes = grid(&flags.vary, &scenario_file::overrides(&flags.set)?).map_err(CliError::Input)?;
    let points: u64 = axes.iter().map(|axis| axis.values.len() as u64).fold(1, u64::saturating_mul);
    if points > LINES_MAX {
        return Err(CliError::Input(format!(
            "the figure would have {points} lines, but the maximum is {LINES_MAX}; vary fewer values"
        )));
    }
    let mut groups = Vec::new();
    let mut plans = Vec::new();
    for point in 0..points {
        let varied: Vec<String> = settings(&axes, point).iter().map(|(key, value)| format!("{key}={value}")).collect();
        let sets = [&flags.set[..], &varied].concat();
        let plan = scenario_file::load(registry, path, &sets)?;
        let first_seed = flags.seed.unwrap_or(plan.seed);
        let run_error = |seed, failure: &RunFailure| run_error(path, &sets, seed, failure);
        let run_data = run_seeds(&plan, first_seed, flags.seeds.unwrap_or(1).into(), flags.threads, &run_error)?;
        groups.push((describe_point(&axes, point), run_data));
        plans.push(plan);
    }
    Ok((draw_figure(flags, &plans[0], &groups)?, result_digest(&groups, flags.seeds.is_some())))
}

/// Repeats the runs of a result and draws them.
pub(super) fn draw_result(registry: &Registry, flags: &PlotFlags, path: &Path) -> Result<(Chart, Digest), CliError> {
    reject_flags(
        flags,
        "this is a stored result",
        &["--seeds", "--seed", "--set", "--vary", "--x", "--y", "--by", "--at", NAMED_BOUND],
    )?;
    let result = RunResult::read(registry, path)?;
    let run_error = |seed, failure: &RunFailure| result.run_error(seed, failure);
    let run_data = run_seeds(&result.plan, result.first_seed, result.seeds.unwrap_or(1), flags.threads, &run_error)?;
    let groups = [(String::new(), run_data)];
    let digest = result_digest(&groups, result.seeds.is_some());
    result.check_digest(digest)?;
    Ok((draw_figure(flags, &result.plan, &groups)?, digest))
}

/// A result of `quorate run --out`, whose runs can be repeated.
pub(crate) struct RunResult {
    path: PathBuf,
    pub(crate) plan: Plan,
    pub(crate) first_seed: u64,
    /// Number of seeds; `None` for the result of a single run.
    pub(crate) seeds: Option<u64>,
    digest: String,
    /// The commit of quorate that wrote the result, if known.
    commit: Option<String>,
}

const RERUN_HINT: &str = "run the scenario again with --out";

impl RunResult {
    /// Reads a JSON report of `quorate run`.
    pub(crate) fn read(registry: &Registry, path: &Path) -> Result<RunResult, CliError> {
        protect_input(path)?;
        let bytes = std::fs::read(path).map_err(|error| CliError::io("read", path, &error))?;
        let input_error = |problem: &str| CliError::Input(format!("{}: {problem}", path.display()));
        let report: Value =
            serde_json::from_slice(&bytes).map_err(|error| input_error(&format!("the file is damaged: {error}")))?;
        let first_seed = report["seed"].as_u64().or(report["first_seed"].as_u64());
        let (Some(first_seed), Some(digest), true) = (first_seed, report["digest"].as_str(), report["scenario"].is_object())
        else {
            return Err(input_error("not a report of quorate run: seed, digest or scenario is missing"));
        };
        let text = report["scenario"].to_string();
        let source = Source { name: path.display().to_string(), bytes: text.as_bytes() };
        let mut plan = parse_with(registry, &source, &[], &Files::default())
            .map_err(|_| input_error(&format!("this version of quorate cannot parse the stored scenario; {RERUN_HINT}")))?;
        if plan.is_hosted() {
            crate::programs::prepare(&mut plan, path.parent().unwrap_or(Path::new("")))
                .map_err(|problem| input_error(&problem))?;
        }
        Ok(RunResult {
            path: path.to_path_buf(),
            plan,
            first_seed,
            seeds: report["seeds"].as_u64(),
            digest: digest.to_string(),
            commit: report["commit"].as_str().map(str::to_string),
        })
    }

    /// Builds an error about this result, with a hint to run the scenario again.
    fn error(&self, problem: &str) -> CliError {
        CliError::Input(format!("{}: {problem}; {RERUN_HINT}", self.path.display()))
    }

    pub(crate) fn run_error(&self, seed: u64, failure: &RunFailure) -> CliError {
        self.error(&format!("seed {seed}: {failure}"))
    }

    /// Compares the digest of the repeated runs with the stored one.
    pub(crate) fn check_digest(&self, digest: Digest) -> Result<(), CliError> {
        if digest.to_string() == self.digest {
            return Ok(());
        }
        if self.plan.is_hosted() {
            return Err(self.error("the runs now have different digests: the program has changed, or does not repeat"));
        }
        let commit_text = self.commit.as_ref().map_or(String::new(), |commit| format!(" ({commit})"));
        Err(self.error(&format!(
            "the runs now have different digests, because another version of quorate{commit_text} wrote the result"
        )))
    }
}

/// Computes the digest as `quorate run` prints it: combined for `--seeds` or several runs, and otherwise that of the single run.
fn result_digest(groups: &[(String, Vec<RunData>)], is_combined: bool) -> Digest {
    let digests: Vec<Digest> = groups.iter().flat_map(|(_, runs)| runs).map(|run| run.digest).collect();
    if is_combined || digests.len() > 1 { combined_digest(&digests) } else { digests[0] }
}

/// Draws the kind of figure that `--kind` selects, or else the default for these runs. Each group is a labelled line.
fn draw_figure(flags: &PlotFlags, plan: &Plan, groups: &[(String, Vec<RunData>)]) -> Result<Chart, CliError> {
    let kind = match flags.kind {
        None => default_kind(plan, &groups[0].1),
        Some(PlotKind::Convergence) => FigureKind::Convergence,
        Some(PlotKind::Latency) => FigureKind::Latency,
        Some(PlotKind::Percentiles) => FigureKind::Percentiles,
        Some(PlotKind::Availability) => FigureKind::Availability,
        Some(PlotKind::Sweep) => {
            return Err(CliError::Input("--kind sweep: no key is varied; add --vary KEY=A,B,C".to_string()));
        }
        Some(PlotKind::Claims | PlotKind::Costs) => {
            return Err(CliError::Input("--kind: only tables have claims and costs; see quorate list tables".to_string()));
        }
    };
    draw(kind, plan, groups).map(Chart::from).map_err(|reason| CliError::Input(format!("{}: {reason}", flags.input.display())))
}

/// Runs consecutive seeds in parallel. On failure, returns the error of the lowest failing seed.
pub(crate) fn run_seeds(
    plan: &Plan,
    first_seed: u64,
    seeds: u64,
    threads: Option<u16>,
    run_error: &(impl Fn(u64, &RunFailure) -> CliError + Sync),
) -> Result<Vec<RunData>, CliError> {
    if first_seed.checked_add(seeds.saturating_sub(1)).is_none() {
        return Err(CliError::Input(format!(
            "{seeds} seeds starting at {first_seed} exceed the largest possible seed, {}",
            u64::MAX
        )));
    }
    run_jobs(threads, seeds, "seeds", |index| {
        let seed = first_seed + index;
        let report = run_seed_with_detail(plan, seed, Verify::IfExpected, ReportDetail::Metrics);
        report.map(|report| RunData::of(&report)).map_err(|failure| run_error(seed, &failure))
    })
}
