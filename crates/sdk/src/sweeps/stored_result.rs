//! Reads one side of a comparison: a folder or file written by `quorate run --out`, or the folder of a sweep.

use super::judge::PointExpectations;
use super::read::{Reader, Results};
use crate::loading::{Loader, RunResult};
use crate::terminal::{CliError, PathText};
use quorate_engine::collections::ChunkSet;
use quorate_harness::hosted::intern;
use quorate_harness::job::Findings;
use quorate_lab_core::compare::measured_runs::MeasuredRuns;
use quorate_run::stored::declarations;
use quorate_run::stored::notes::presumed_notes;
use quorate_run::value::RunNotes;
use quorate_run::value::RunRow;
use quorate_scenario::expect::MetricRef;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::metrics;
use quorate_scenario::plan::Plan;
use serde_json::Value;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};

#[derive(Clone)]
pub(crate) enum StoredResult {
    Runs {
        /// The file that holds the scenario.
        report: PathBuf,
        /// Runs in the order of the file.
        rows: Vec<Row>,
        columns: Vec<String>,
        declared: Vec<MetricRef>,
        /// The values of each column, in the order of the runs. `None` if a run does not have the metric.
        values: Vec<Vec<Option<f64>>>,
    },
    Sweep(Box<Results>),
}

/// The values of a metric, in the order of the runs.
pub(super) type Column = Vec<Option<f64>>;

/// The identity and verdict of one run. Its metrics are stored by column.
#[derive(Clone)]
pub(crate) struct Row {
    pub(crate) seed: u64,
    pub(crate) digest: String,
    pub(crate) verdict: String,
    /// The checks that the run judged or left undecided. The sweeps of the first release do not have them.
    checks: Option<Vec<(&'static str, VerdictStatus)>>,
    /// `None` if an earlier release stored the run.
    pub(crate) notes: Option<RunNotes>,
}

impl Row {
    pub(crate) fn of_run(run: RunRow) -> Row {
        let checks = Some(standings_of(&run.checks));
        Row {
            seed: run.seed,
            digest: run.digest.to_string(),
            verdict: run.verdict.name().to_string(),
            checks,
            notes: Some(run.notes),
        }
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.verdict == VerdictStatus::Failed.name()
    }

    pub(crate) fn checks(&self) -> impl Iterator<Item = (&'static str, VerdictStatus)> {
        self.checks.iter().flatten().copied()
    }

    pub(super) fn may_violate(&self, check: &'static str) -> bool {
        self.checks.as_ref().map_or(self.has_failed(), |checks| checks.contains(&(check, VerdictStatus::Failed)))
    }
}

fn standings_of(findings: &Findings) -> Vec<(&'static str, VerdictStatus)> {
    let judged = findings.iter().filter(|finding| finding.status.is_judged());
    judged.map(|finding| (finding.check, VerdictStatus::of_finding(finding))).collect()
}

/// Takes the name of each check, with that of its verdict.
fn standings<'v>(checks: impl Iterator<Item = (&'static str, &'v str)>) -> Vec<(&'static str, VerdictStatus)> {
    let standing = |verdict| match verdict {
        "ok" => Some(VerdictStatus::Held),
        "violation" => Some(VerdictStatus::Failed),
        "unknown" => Some(VerdictStatus::Undecided),
        _ => None,
    };
    checks.filter_map(|(check, verdict)| Some((check, standing(verdict)?))).collect()
}

impl StoredResult {
    /// Tells a result from a scenario, and from any other folder.
    pub(crate) fn is_at(path: &Path) -> bool {
        let is_report = || std::fs::read(path).is_ok_and(|bytes| crate::files::is_report(&bytes));
        ["runs.jsonl", "report.json", "sweep.json"].iter().any(|name| path.join(name).exists())
            || path.is_file() && (path.extension().is_some_and(|extension| extension == "jsonl") || is_report())
    }

    /// The first seed, and the number of seeds.
    pub(crate) fn seeds(&self) -> (u64, u64) {
        match self {
            StoredResult::Runs { rows, .. } => (rows[0].seed, rows.len() as u64),
            StoredResult::Sweep(results) => (results.manifest.first_seed, results.manifest.seeds),
        }
    }

    /// The command that shows a failing run. A result of `run` does not name its file, so all its runs are repeated.
    pub(crate) fn replay(&self, loader: &Loader, point: &str, seed: u64) -> String {
        match self {
            StoredResult::Runs { report, .. } => {
                format!("{} --out report.html", loader.command_start("report", report).join(" "))
            }
            StoredResult::Sweep(results) => super::replay_command(loader, &results.manifest, results.point_number(point), seed),
        }
    }

    pub(crate) fn open(loader: &Loader, path: &Path) -> Result<StoredResult, CliError> {
        if !path.is_dir() {
            return read_runs(path);
        }
        for name in ["runs.jsonl", "report.json"] {
            let file = path.join(name);
            if file.exists() {
                return read_runs(&file);
            }
        }
        if path.join("sweep.json").exists() {
            crate::built_in::features::require_parquet()?;
            return Results::open(loader, path).map(|results| StoredResult::Sweep(Box::new(results)));
        }
        let hint = "create one with quorate run FILE --seeds N --out DIR or quorate sweep";
        Err(CliError::Input(format!("{}: no result found (runs.jsonl, report.json or sweep.json); {hint}", path.to_text())))
    }

    /// Returns the parameter values of each point of a sweep's grid. Plain runs have a single point, the empty string.
    pub(crate) fn points(&self) -> Vec<String> {
        match self {
            StoredResult::Runs { .. } => vec![String::new()],
            StoredResult::Sweep(results) => (0..results.manifest.points()).map(|point| results.settings(point)).collect(),
        }
    }

    pub(crate) fn columns(&self) -> Vec<String> {
        self.column_names().map(String::from).collect()
    }

    pub(crate) fn column_names(&self) -> impl Iterator<Item = &str> {
        let (of_runs, of_sweep) = match self {
            StoredResult::Runs { columns, .. } => (&columns[..], &[][..]),
            StoredResult::Sweep(results) => (&[][..], &results.manifest.columns[..]),
        };
        of_runs.iter().chain(of_sweep.iter().map(|column| &column.name)).map(String::as_str)
    }

    /// The runs of a point, in the order of the file.
    pub(crate) fn rows(&self, point: &str) -> Result<Vec<Row>, CliError> {
        match self {
            StoredResult::Runs { rows, .. } => Ok(rows.clone()),
            StoredResult::Sweep(results) => {
                let mut rows = Vec::new();
                let (mut reader, end) = reader(results, point, Vec::new());
                while let Some(block) = reader.next(end)? {
                    for (index, (digest, verdict)) in block.digests.iter().zip(&block.verdicts).enumerate() {
                        let row = block.first + index as u64;
                        let (number, seed) = results.manifest.point_and_seed(row);
                        let evidence = reader.evidence()?;
                        let checks = evidence.and_then(|evidence| evidence.checks(number, row)).map(standings_of);
                        let notes = evidence.and_then(|evidence| evidence.notes(number, row));
                        rows.push(Row { seed, digest: digest.to_string(), verdict: verdict.name().to_string(), checks, notes });
                    }
                }
                Ok(rows)
            }
        }
    }

    /// The scenario at a point, if it can still be read.
    pub(crate) fn plan(&self, loader: &Loader, point: &str) -> Option<Plan> {
        match self {
            StoredResult::Runs { report, .. } => RunResult::read_without_warning(loader, report).ok().map(|result| result.plan),
            StoredResult::Sweep(results) => results.plan(results.point_number(point)),
        }
    }

    /// The name and the text of each entry of `[expect]` that applied at a point, as far as the result has stored them.
    pub(crate) fn expectations(&self, point: &str) -> Result<Vec<[String; 2]>, CliError> {
        match self {
            StoredResult::Runs { report, .. } => {
                let document = read_report(report).unwrap_or_default();
                let entries = ["expectations", "not_compared"].into_iter().filter_map(|key| document[key].as_array()).flatten();
                Ok(entries
                    .filter_map(|entry| Some([entry["name"].as_str()?, entry["text"].as_str()?].map(String::from)))
                    .collect())
            }
            StoredResult::Sweep(results) => {
                let stored = PointExpectations::read(results, &mut results.reader(Vec::new()), results.point_number(point))?;
                Ok(stored.into_iter().flat_map(|stored| stored.applied).map(|it| [it.name, it.text]).collect())
            }
        }
    }

    /// That of a column: from the scenario of a point, or else the stored one, or else that of a known protocol.
    pub(crate) fn declaration(&self, loader: &Loader, name: &str, plan: Option<&Plan>) -> Option<MetricRef> {
        let stored = || match self {
            StoredResult::Runs { declared, .. } => declared.iter().find(|metric| *metric.name == *name).cloned(),
            StoredResult::Sweep(results) => Some(results.manifest.columns.iter().find(|column| column.name == name)?.metric()),
        };
        let of_protocol = || loader.registry.iter().find_map(|protocol| metrics::find(protocol, name)).map(MetricRef::of);
        let metric = plan.and_then(|plan| plan.metric(name)).or_else(stored).or_else(of_protocol)?;
        Some(MetricRef::stored(name, metric.unit, metric.meaning))
    }

    /// Parses a measure, and reads what it needs of the runs of a point, which are `rows`.
    pub(crate) fn measure(
        &self,
        loader: &Loader,
        point: &str,
        rows: &[Row],
        plan: Option<&Plan>,
        text: &str,
        column: &dyn Fn(&str) -> Result<Column, CliError>,
    ) -> Result<MeasuredRuns, CliError> {
        let columns = Vec::from_iter(self.column_names().filter_map(|name| self.declaration(loader, name, plan)));
        let stored = match (self, plan) {
            (StoredResult::Sweep(results), None) => results.stored_measure(results.point_number(point), text),
            _ => None,
        };
        let mut runs = stored.map_or_else(|| MeasuredRuns::new(text, &columns, plan), Ok).map_err(CliError::Input)?;
        let columns = runs.columns.iter().map(|name| column(name)).collect::<Result<Vec<_>, _>>()?;
        runs.add_runs(rows.iter().map(|row| (row.seed, row.notes.as_ref())), &columns, &presumed_notes(plan));
        if runs.needs_latencies() {
            let not_stored =
                || CliError::Input("the result lacks the latencies of single operations; quorate sweep stores them".to_string());
            let StoredResult::Sweep(results) = self else { return Err(not_stored()) };
            let ((mut reader, end), number) = (reader(results, point, Vec::new()), results.point_number(point));
            while let Some(block) = reader.next(end)? {
                let evidence = reader.evidence()?.ok_or_else(not_stored)?;
                (block.first..)
                    .take(block.verdicts.len())
                    .for_each(|row| runs.add_latencies((row % results.manifest.seeds) as usize, evidence, number, row));
            }
        }
        Ok(runs)
    }

    pub(crate) fn column(&self, point: &str, name: &str) -> Result<Column, CliError> {
        let index = self.column_names().position(|column| column == name);
        let index = index.ok_or_else(|| CliError::Input(format!("unknown column {name}")))?;
        Ok(self.read_columns(point, vec![index])?.remove(0))
    }

    /// Takes indices into [`StoredResult::columns`].
    pub(super) fn read_columns(&self, point: &str, indices: Vec<usize>) -> Result<Vec<Column>, CliError> {
        match self {
            StoredResult::Runs { values, .. } => Ok(indices.iter().map(|index| values[*index].clone()).collect()),
            StoredResult::Sweep(results) => {
                let mut columns = vec![Column::new(); indices.len()];
                let (mut reader, end) = reader(results, point, indices);
                while let Some(block) = reader.values(end)? {
                    columns.iter_mut().zip(block).for_each(|(column, cells)| column.extend(cells));
                }
                Ok(columns)
            }
        }
    }
}

/// `None` if the file is missing or no JSON, as for a `runs.jsonl` that was copied alone.
pub(crate) fn read_report(file: &Path) -> Option<Value> {
    serde_json::from_slice(&std::fs::read(file).ok()?).ok()
}

/// Returns a reader positioned at the first row of a point, and the row at which the point ends.
fn reader<'r>(results: &'r Results, point: &str, columns: Vec<usize>) -> (Reader<'r>, u64) {
    let rows = results.manifest.rows_of(results.point_number(point));
    let mut reader = results.reader(columns);
    reader.seek(rows.start);
    (reader, rows.end)
}

/// Reads a runs.jsonl, or the report.json of a single run.
fn read_runs(path: &Path) -> Result<StoredResult, CliError> {
    crate::files::protect_input(path)?;
    let file = File::open(path).map_err(|error| CliError::io("read", path, &error))?;
    // Each document is parsed only when the one before it has been reduced to its numbers.
    let documents: Box<dyn Iterator<Item = io::Result<String>>> =
        match path.extension().is_some_and(|extension| extension == "jsonl") {
            true => Box::new(BufReader::new(file).lines()),
            false => Box::new(std::iter::once(io::read_to_string(file))),
        };
    let (mut rows, mut columns, mut values): (_, Vec<String>, Vec<Vec<Option<f64>>>) = (Vec::new(), Vec::new(), Vec::new());
    let mut seeds = ChunkSet::new();
    for (line_number, text) in (1..).zip(documents) {
        let text = text.map_err(|error| match error.kind() {
            io::ErrorKind::InvalidData => CliError::Input(format!("{}:{line_number}: invalid JSON: {error}", path.to_text())),
            _ => CliError::io("read", path, &error),
        })?;
        if text.trim().is_empty() {
            continue;
        }
        let document = serde_json::from_str::<Value>(text.trim_start_matches('\u{feff}'));
        let input_error = |problem: String| CliError::Input(format!("{}:{line_number}: {problem}", path.to_text()));
        let document = document.map_err(|error| input_error(format!("invalid JSON: {error}")))?;
        let text = |key: &str| document[key].as_str().map(str::to_string);
        let required_fields = (document["seed"].as_u64(), text("digest"), text("verdict"), document["metrics"].as_object());
        let (Some(seed), Some(digest), Some(verdict), Some(metrics)) = required_fields else {
            let hint = "to compare many runs, pass the runs.jsonl in the same folder";
            return Err(input_error(format!("not the result of a run: seed, digest, verdict or metrics is missing; {hint}")));
        };
        if !seeds.insert(seed) {
            return Err(input_error(format!("seed {seed} occurs twice")));
        }
        if rows.is_empty() {
            columns = metrics.keys().cloned().collect();
            values = vec![Vec::new(); columns.len()];
        }
        for (column, values) in columns.iter().zip(&mut values) {
            values.push(metrics.get(column).and_then(Value::as_f64));
        }
        let checks = match &document["checks"] {
            Value::Object(all) => {
                Some(standings(all.iter().filter_map(|(name, verdict)| Some((intern(name), verdict.as_str()?)))))
            }
            Value::Array(all) => Some(standings(
                all.iter().filter_map(|check| Some((intern(check["name"].as_str()?), check["verdict"].as_str()?))),
            )),
            _ => None,
        };
        rows.push(Row { seed, digest, verdict, checks, notes: RunNotes::from_json(&document) });
    }
    if rows.is_empty() {
        return Err(CliError::Input(format!("{}: the file contains no runs", path.to_text())));
    }
    let report = if path.ends_with("runs.jsonl") { path.with_file_name("report.json") } else { path.to_path_buf() };
    let declared = declarations::of_report(&read_report(&report).unwrap_or_default());
    Ok(StoredResult::Runs { report, rows, columns, declared, values })
}
