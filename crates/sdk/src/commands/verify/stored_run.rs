//! Verifies the folder of `quorate run --out`.

use super::audit::{Audit, Item};
use super::folder::{check_sources, compare_figures, repeatable, sample_size, with_code_elsewhere};
use crate::files::hash::Hash;
use crate::files::result_folder::{HISTORIES_FOLDER, HISTORY_FILE, REPORT_FILE, RUNS_FILE};
use crate::files::sources::{Flaw, SOURCES_FIELD, read_regular};
use crate::flags::VerifyFlags;
use crate::loading::programs::CLASS_FIELD;
use crate::loading::resolved_paths::forget_places;
use crate::loading::stored_run::{FLAGS_FIELD, RUNS_HASH_FIELD, StoredReport};
use crate::loading::{Loader, RunResult};
use crate::resources::executor::stop_if;
use crate::resources::parallel::stream_jobs;
use crate::running::seed_tally::{SeedRange, SeedRun, SeedTally, take_history};
use crate::sweeps::resume::evenly_spread;
use crate::terminal::{CliError, PathText};
use quorate_lab_core::corrections::Change;
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{ReportDetail, RunReport, Verify, run_seed_with_detail};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::Plan;
use serde_json::Value;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;

/// The fields that all versions store. Each but the first two has named entries.
const STABLE_FIELDS: [&str; 5] = ["digest", "verdict", "checks", "expectations", "metrics"];
/// The fields that describe the command or the folder, and not the runs.
const OWN_FIELDS: [&str; 7] = ["quorate", "commit", "does_not_repeat", CLASS_FIELD, FLAGS_FIELD, SOURCES_FIELD, RUNS_HASH_FIELD];

pub(super) fn verify_result(loader: &Loader, flags: &VerifyFlags, path: &Path) -> Result<Audit, CliError> {
    let report = StoredReport::read(path)?;
    let seeds = report.document["seeds"].as_u64();
    if seeds.is_some_and(|count| count == 0 || report.first_seed.checked_add(count - 1).is_none()) {
        return Err(CliError::Input(format!("{}: its seeds are out of range", path.to_text())));
    }
    let mut audit = Audit::new(&flags.file, &report.document, seeds.unwrap_or(1));
    let sources = report.scenario.as_ref().map(|scenario| &scenario.sources);
    check_sources(&mut audit, sources);
    if audit.has_damage() {
        return Ok(audit);
    }
    let (loader, _code) = with_code_elsewhere(loader, &flags.file, sources)?;
    let plan = match &report.scenario {
        Some(scenario) => scenario.plan(&loader, 0, &report.sets()),
        None => RunResult::read(&loader, path).map(|result| result.plan),
    };
    let Some(plans) = repeatable(&mut audit, plan.map(|plan| vec![plan]))? else { return Ok(audit) };
    let verify = if report.document[FLAGS_FIELD]["verify"] == true { Verify::Always } else { Verify::IfExpected };
    let repetition = Repetition { report: &report, plan: &plans[0], verify };
    if !audit.is_same_build() {
        audit.skip(format!("the fields of {REPORT_FILE} other than {}", STABLE_FIELDS.join(", ")));
    }
    match seeds {
        None => repetition.repeat_one(&mut audit),
        Some(_) => repetition.repeat_many(&mut audit, flags)?,
    }
    compare_figures(&mut audit, &loader, flags.threads)?;
    Ok(audit)
}

struct Repetition<'a> {
    report: &'a StoredReport,
    plan: &'a Plan,
    verify: Verify,
}

impl Repetition<'_> {
    fn run<'p>(&self, plan: &'p Plan, seed: u64) -> Result<RunReport<'p>, CliError> {
        let report = run_seed_with_detail(plan, seed, self.verify, ReportDetail::History, &WantedMetrics::All);
        report.map_err(|failure| CliError::Input(format!("the run now fails: {failure}")))
    }

    fn repeat_one(&self, audit: &mut Audit) {
        let seed = self.report.first_seed;
        let plan = self.plan.for_seed(seed);
        audit.repeated_runs = 1;
        match self.run(&plan, seed) {
            Ok(mut run) => {
                let history = take_history(&mut run);
                audit.compared_files.push(REPORT_FILE.to_string());
                self.compare(audit, Item::File(REPORT_FILE.to_string()), seed, &self.report.document, &run.to_json());
                compare_history(audit, HISTORY_FILE, history.as_deref());
            }
            Err(error) => self.add_failure(audit, seed, &error),
        }
    }

    fn add_failure(&self, audit: &mut Audit, seed: u64, error: &CliError) {
        audit.add_changes(Item::Run(Vec::new(), seed), self.plan, seed, &[(Some(Change::Refusal), error.reason())]);
    }

    fn repeat_many(&self, audit: &mut Audit, flags: &VerifyFlags) -> Result<(), CliError> {
        let (total, count) = (audit.total_runs, sample_size(audit, flags));
        // The runs may have stopped early.
        let asked = self.report.document[FLAGS_FIELD]["seeds"].as_u64().unwrap_or(total).max(total);
        let seeds = SeedRange { first: self.report.first_seed, count: asked };
        let mut lines = self.open_runs(audit).map(|file| (0u64..).zip(file.lines().map_while(Result::ok)));
        let run = |sample| {
            let index = evenly_spread(sample, count, total);
            Ok((index, SeedRun::of(self.plan, seeds, index, |plan, seed| self.run(plan, seed))))
        };
        let mut tally = (count == total).then(|| SeedTally::new(self.plan));
        let compare = |(index, run): (u64, Result<SeedRun, CliError>)| {
            let seed = seeds.first + index;
            audit.repeated_runs += 1;
            let run = match run {
                Ok(run) => run,
                Err(error) => {
                    self.add_failure(audit, seed, &error);
                    tally = None;
                    return Ok(stop_if(false));
                }
            };
            if let Some(lines) = &mut lines {
                match lines.find(|(number, _)| *number == index).and_then(|(_, line)| serde_json::from_str::<Value>(&line).ok()) {
                    Some(stored) => self.compare(audit, Item::Run(Vec::new(), seed), seed, &stored, &run.row.to_json(self.plan)),
                    None => audit.add_damage(RUNS_FILE, format!("has no line for seed {seed}")),
                }
            }
            compare_history(audit, &format!("{HISTORIES_FOLDER}/{seed}.jsonl"), run.history.as_deref());
            tally.as_mut().map_or(Ok(()), |tally| tally.add(run))?;
            Ok(stop_if(false))
        };
        stream_jobs(flags.threads, count, "seeds", run, compare)?;
        if lines.is_some_and(|mut lines| lines.any(|(number, _)| number >= total)) {
            audit.add_damage(RUNS_FILE, format!("has more runs than {REPORT_FILE}"));
        }
        let Some(tally) = tally else {
            audit.skip(format!("the statistics in {REPORT_FILE}, which need all runs"));
            return Ok(());
        };
        let (summary, _) = tally.summarise()?;
        audit.compared_files.push(REPORT_FILE.to_string());
        self.compare(audit, Item::File(REPORT_FILE.to_string()), seeds.first, &self.report.document, &summary.to_json());
        Ok(())
    }

    /// Also compares the file with its hash. Returns `None` if it cannot be read.
    fn open_runs(&self, audit: &mut Audit) -> Option<BufReader<File>> {
        let path = audit.folder.join(RUNS_FILE);
        let open = || path.is_file().then(|| File::open(&path).ok().map(BufReader::new)).flatten();
        let Some(hash) = open().and_then(|file| Hash::of_stream(file).ok()) else {
            audit.add_damage(RUNS_FILE, Flaw::Missing.describe());
            return None;
        };
        if let Some(stored) = self.report.document.get(RUNS_HASH_FIELD) {
            audit.hashed_files += 1;
            if *stored != hash.to_string() {
                audit.add_damage(RUNS_FILE, Flaw::Changed.describe());
            }
        }
        open()
    }

    /// Compares two reports, or two lines of `runs.jsonl`.
    fn compare(&self, audit: &mut Audit, item: Item, seed: u64, stored: &Value, repeated: &Value) {
        // Parsing may round the last digit of a number, so both sides pass through it.
        let repeated: Value = serde_json::from_str(&repeated.to_string()).expect("a report is JSON");
        let (stored, repeated) = (without_places(stored.clone()), without_places(repeated));
        let mut changes = changed_results(&stored, &repeated);
        if changes.is_empty() && audit.is_same_build() {
            let (own, others) = (fields(&stored), fields(&repeated).filter(|(name, _)| stored.get(name).is_none()));
            let changed =
                own.chain(others).filter(|(name, _)| !OWN_FIELDS.contains(name) && stored.get(name) != repeated.get(name));
            changes.extend(changed.map(|(name, _)| (None, format!("it has another \"{name}\""))));
        }
        audit.add_changes(item, self.plan, seed, &changes);
    }
}

fn fields(document: &Value) -> impl Iterator<Item = (&str, &Value)> {
    document.as_object().into_iter().flatten().map(|(name, value)| (name.as_str(), value))
}

/// The copy of the scenario has other paths than the original.
fn without_places(mut report: Value) -> Value {
    report.get_mut("scenario").into_iter().for_each(forget_places);
    let files = report.get_mut("data_files").and_then(Value::as_array_mut).into_iter().flatten();
    files.filter_map(Value::as_object_mut).for_each(|file| drop(file.shift_remove("file")));
    report
}

/// The verdicts or values in a field, by name. A report lists checks and expectations, and a line of `runs.jsonl` maps them.
fn entries(field: &Value) -> Vec<(&str, &Value)> {
    let listed = field.as_array().into_iter().flatten().filter_map(|entry| Some((entry["name"].as_str()?, &entry["verdict"])));
    listed.chain(fields(field)).collect()
}

/// Compares what the stored side has in the [`STABLE_FIELDS`]. Another version may have fewer checks, metrics and statistics.
fn changed_results<'v>(stored: &'v Value, repeated: &'v Value) -> Vec<(Option<Change<'v>>, String)> {
    let describe = |name: &str, before: &Value, now: &Value| format!("{name} was {before}, and is {now}").replace('"', "");
    if stored["digest"] != repeated["digest"] {
        return vec![(Some(Change::Run), describe("the digest", &stored["digest"], &repeated["digest"]))];
    }
    let mut changes = Vec::new();
    if stored["verdict"] != repeated["verdict"] {
        let verdicts = [VerdictStatus::Held, VerdictStatus::Failed, VerdictStatus::Undecided];
        let verdict = verdicts.into_iter().find(|verdict| repeated["verdict"] == verdict.name());
        changes.push((verdict.map(Change::Verdict), describe("the verdict", &stored["verdict"], &repeated["verdict"])));
    }
    let kinds: [fn(&'v str) -> Change<'v>; 3] = [Change::Check, Change::Expectation, Change::Metric];
    for (field, kind) in STABLE_FIELDS[2..].iter().zip(kinds) {
        let repeated = entries(&repeated[field]);
        for (name, before) in entries(&stored[field]) {
            let now = repeated.iter().find(|(other, _)| *other == name).map_or(&Value::Null, |(_, value)| value);
            match fields(before).find(|(statistic, value)| now[statistic] != **value) {
                Some((statistic, value)) => {
                    changes.push((Some(kind(name)), describe(&format!("{statistic} of {name}"), value, &now[statistic])));
                }
                None if !before.is_object() && before != now => changes.push((Some(kind(name)), describe(name, before, now))),
                None => {}
            }
        }
    }
    changes
}

fn compare_history(audit: &mut Audit, name: &str, repeated: Option<&str>) {
    let message = match (read_regular(&audit.folder.join(name)), repeated) {
        (None, Some(_)) => "is missing",
        (Some(stored), repeated) if Some(&stored[..]) != repeated.map(str::as_bytes) => "is not the history of the run",
        _ => return,
    };
    audit.add_difference(Item::File(name.to_string()), message);
}
