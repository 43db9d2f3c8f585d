//! `--outcomes`: counts the values over seeds, and reports those of a search.

use super::reproduction::Reproduction;
use crate::built_in::version::with_commit;
use crate::files::write_file;
use crate::flags::{RunFlags, TableFormat};
use crate::loading::{Loader, ScenarioInput, programs};
use crate::resources::parallel::run_jobs;
use crate::running::repetition::warn_unless_repeating;
use crate::sweeps::request::{SweepRequest, key_of};
use crate::sweeps::sets_of_points;
use crate::terminal::{CliError, Status, append_wrapped, labelled_command, print, print_json};
use quorate_engine::Time;
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_lab_core::explore::outcomes::{FoundOutcomes, FoundValue};
use quorate_lab_core::outcomes::moments::{MomentQuestion, Occurrence};
use quorate_lab_core::outcomes::start::describe_assumed_start;
use quorate_lab_core::outcomes::{OutcomeQuestion, warn_of_retry};
use quorate_run::describe::plan_to_toml;
use quorate_run::report::grid::Grid;
use quorate_run::report::steps::describe_steps_of_seed;
use quorate_run::run::{RunFailure, RunSummary};
use quorate_run::value::MARK;
use quorate_run::value::RunRow;
use quorate_scenario::escape::one_line;
use quorate_scenario::expect::{StoppingRule, VerdictStatus};
use quorate_scenario::numbers::count_with_noun;
use quorate_scenario::plan::Plan;
use serde_json::{Value, json};
use std::cmp::Reverse;
use std::path::Path;

const ROWS_MAX: usize = 20;

/// What `--outcomes`, `--any-moment` and `--after` ask.
pub(crate) struct Question {
    asked: String,
    /// `asked`, with the moments at which it is read.
    description: String,
    after: Option<String>,
    reads_end: bool,
    pub(crate) subject: OutcomeQuestion,
    pub(crate) moments: Option<MomentQuestion>,
}

/// The answer of one run.
struct Answer {
    values: Vec<(String, Option<Occurrence>)>,
    stopped_at: Option<Time>,
    /// Whether a retry may have replaced the value of an earlier attempt.
    hides_attempt: bool,
}

impl Question {
    pub(crate) fn parse(asked: &str, is_any_moment: bool, after: Option<&str>, plan: &Plan) -> Result<Question, CliError> {
        let error_of = |flag: &'static str| move |message: String| CliError::Input(format!("{flag}: {message}"));
        let subject = OutcomeQuestion::parse(asked, plan).map_err(error_of("--outcomes"))?;
        let mut moments =
            is_any_moment.then(|| MomentQuestion::new(&subject, plan)).transpose().map_err(error_of("--any-moment"))?;
        if let Some(condition) = after {
            moments = moments.map(|moments| moments.after(condition, plan)).transpose().map_err(error_of("--after"))?;
        }
        let reads_end = !is_any_moment && subject.reads_end(plan);
        let description = match after {
            Some(condition) => format!("at any moment once {condition} has held, {asked}"),
            None if is_any_moment => format!("at any moment, {asked}"),
            None => subject.describe(asked, plan),
        };
        Ok(Question { asked: asked.to_string(), description, after: after.map(String::from), reads_end, subject, moments })
    }

    pub(crate) fn survives_restart(&self, plan: &Plan) -> bool {
        self.moments.as_ref().map_or_else(|| self.subject.survives_restart(), |moments| moments.survives_restart(plan))
    }

    /// The beginning of a report's first sentence.
    fn heading(&self, name: &str) -> String {
        format!("{name}: {}", self.description)
    }

    /// What a reader must know besides the values.
    pub(crate) fn notes(&self, plan: &Plan, seed: u64, value_count: usize, describes_start: bool) -> Vec<String> {
        let unmet = (value_count == 0 && self.after.is_some()).then_some("The condition of --after never held.");
        let earlier = self.reads_end.then_some("Other values may occur before the end; --any-moment lists them.");
        let start = describes_start.then(|| describe_assumed_start(plan, seed)).flatten();
        unmet.into_iter().chain(earlier).map(String::from).chain(start).collect()
    }

    fn run(&self, plan: &Plan, seed: u64) -> Result<(Answer, RunRow), RunFailure> {
        let Some(moments) = &self.moments else {
            let (value, has_retried, row) = self.subject.run(plan, seed)?;
            return Ok((
                Answer { values: vec![(value, None)], stopped_at: None, hides_attempt: has_retried && self.reads_end },
                row,
            ));
        };
        let (run, row) = moments.run(plan, seed, Time::NEVER)?;
        let values = run.values.into_iter().map(|(value, occurrence)| (value, Some(occurrence))).collect();
        Ok((Answer { values, stopped_at: run.stopped_at, hides_attempt: false }, row))
    }
}

fn describe_value(value: &str, occurrence: Option<Occurrence>, is_own_run: bool) -> String {
    match (occurrence, is_own_run) {
        (Some(occurrence), true) => format!("{value} ({} of the scenario's own run)", occurrence.describe()),
        (Some(occurrence), false) => format!("{value} ({})", occurrence.describe()),
        (None, true) => format!("{value} (in the scenario's own run, without faults)"),
        (None, false) => value.to_string(),
    }
}

fn with_occurrence(mut row: Value, occurrence: Option<Occurrence>) -> Value {
    if let Some(Occurrence { from, until }) = occurrence {
        row["from_ns"] = from.0.into();
        row["until_ns"] = until.0.into();
    }
    row
}

fn describe_retries(plan: &Plan, answers: &[Answer], results: &[RunRow]) -> Option<String> {
    let seed = results[answers.iter().position(|answer| answer.hides_attempt)?].seed;
    let count = answers.iter().filter(|answer| answer.hides_attempt).count();
    let runs = count_with_noun(answers.len() as u64, "run");
    Some(format!(
        "In {count} of {runs} (first seed {seed}), an attempt failed and the protocol retried it. {}",
        warn_of_retry(plan)
    ))
}

/// The outcomes of one scenario, or of one point of a grid.
struct Counted {
    verdict: VerdictStatus,
    /// The runs, the first seed and the value, as a table has them.
    rows: Vec<[String; 3]>,
    notes: Vec<String>,
    text: String,
    document: Value,
}

pub(crate) fn count_outcomes(loader: &Loader, flags: &RunFlags, asked: &str) -> Result<Status, CliError> {
    if !matches!(flags.format, TableFormat::Text | TableFormat::Json) {
        return Err(CliError::Input("--outcomes is printed as text or json".to_string()));
    }
    let counted = match flags.vary.is_empty() {
        true => count(ScenarioInput::new(loader, &flags.file, &flags.set), flags, asked)?,
        false => count_over_grid(loader, flags, asked)?,
    };
    if flags.format == TableFormat::Json { print_json(&with_commit(counted.document)) } else { print(&counted.text) }?;
    Ok(counted.verdict.into())
}

fn count_over_grid(loader: &Loader, flags: &RunFlags, asked: &str) -> Result<Counted, CliError> {
    let request = SweepRequest::read(&flags.file, &flags.set, &flags.vary, &[])?;
    let keys = request.vary.iter().map(|axis| key_of(axis));
    let mut grid = Grid::new(keys.chain([asked, "runs", "first seed", "verdict"]));
    let (mut verdict, mut points, mut notes) = (VerdictStatus::Held, Vec::new(), Vec::new());
    for sets in sets_of_points(&request)? {
        let mut point = count(ScenarioInput::new(loader, &flags.file, &sets).with_texts(&request.texts), flags, asked)?;
        let settings = &sets[flags.set.len()..];
        for [runs, seed, value] in point.rows {
            let values = settings.iter().filter_map(|set| Some(set.split_once('=')?.1.to_string()));
            grid.add_row(values.chain([value, runs, seed, point.verdict.name().to_string()]));
        }
        notes.extend(point.notes.into_iter().map(|note| (settings.join(" "), note)));
        verdict = verdict.max(point.verdict);
        point.document["vary"] = settings.into();
        points.push(point.document);
    }
    for (place, note) in &notes {
        let is_everywhere = notes.iter().filter(|(_, other)| other == note).count() == points.len();
        grid.add_note(if is_everywhere { note.clone() } else { format!("{place}: {note}") });
    }
    let document = json!({ "verdict": verdict.name(), "points": points });
    Ok(Counted { verdict, rows: Vec::new(), notes: Vec::new(), text: grid.to_text(), document })
}

fn count(scenario: ScenarioInput<'_>, flags: &RunFlags, asked: &str) -> Result<Counted, CliError> {
    let plan = scenario.load()?;
    let question = Question::parse(asked, flags.any_moment, flags.after.as_deref(), &plan)?;
    let (first, count) = (flags.seed.unwrap_or(plan.seed), u64::from(flags.seeds.unwrap_or(1)));
    warn_unless_repeating(flags.seeds.map(|_| &plan));
    let runs = run_jobs(flags.threads, count, "seeds", |index| {
        let seed = first.wrapping_add(index);
        question.run(&plan, seed).map_err(|failure| scenario.run_error(seed, &failure))
    })?;
    let (answers, results): (Vec<_>, Vec<_>) = runs.into_iter().unzip();
    let summary = RunSummary::of(&plan, &results, StoppingRule::FixedSample);
    let verdict = if flags.seeds.is_some() { summary.verdict } else { results[0].verdict };
    let mut counts = ChunkMap::new();
    for (answer, run) in answers.iter().zip(&results) {
        for (position, (value, occurrence)) in answer.values.iter().enumerate() {
            counts.entry(value).or_insert((0_u64, run.seed, *occurrence, position)).0 += 1;
        }
    }
    let mut rows = Vec::from_iter(counts);
    rows.compact_sort_by_key(|(_, (runs, seed, occurrence, position))| {
        (Reverse(*runs), *seed, occurrence.map(|shown| shown.from), *position)
    });
    let failed = Vec::from_iter(results.iter().filter(|run| run.verdict == VerdictStatus::Failed).map(|run| run.seed));
    let lack = question.subject.explain_lack(&Vec::from_iter(rows.iter().map(|(value, _)| *value)), &plan, first);
    let steps = describe_steps_of_seed(&plan, first).map(|steps| format!("Steps {steps}."));
    let stops = Vec::from_iter(answers.iter().filter_map(|answer| answer.stopped_at));
    let unread = stops.iter().min().map(|earliest| {
        let runs = count_with_noun(stops.len() as u64, "run");
        format!("Values from {earliest} on may be missing: {runs} had too many values or too much state to read to the end.")
    });
    let warnings = lack.into_iter().chain(unread).chain(describe_retries(&plan, &answers, &results));
    let notes = Vec::from_iter(warnings.chain(question.notes(&plan, first, rows.len(), true)).chain(steps));
    let values = Vec::from_iter(rows.iter().map(|(value, (runs, seed, occurrence, _))| {
        with_occurrence(json!({ "value": value, "runs": runs, "seed": seed }), *occurrence)
    }));
    let document = json!({ "seeds": count, "verdict": verdict.name(), "failed_seeds": failed, "notes": notes, "caveats": summary.caveats.to_json(), "outcomes": { "of": asked, "values": values, "any_moment": flags.any_moment, "after": flags.after } });
    let mut text = String::new();
    let (values, runs) = (count_with_noun(rows.len() as u64, "value"), count_with_noun(count, "run"));
    append_wrapped(&mut text, "", &format!("{} took {values} in {runs}.", question.heading(&plan.name)));
    text += "\n     runs  first seed  value\n";
    for (value, (runs, seed, occurrence, _)) in rows.iter().take(ROWS_MAX) {
        append_wrapped(&mut text, &format!("{runs:>9}  {seed:>10}  "), &describe_value(value, *occurrence, false));
    }
    text.extend(
        (rows.len() > ROWS_MAX).then(|| format!("  and {} rarer values, which --format json has\n", rows.len() - ROWS_MAX)),
    );
    text += "\nSeeds show what is likely; explore --outcomes lists what is possible.\n";
    notes.iter().for_each(|note| append_wrapped(&mut text, "", note));
    summary.caveats.lines().iter().for_each(|line| append_wrapped(&mut text, &format!("{MARK} "), line));
    if verdict != VerdictStatus::Held {
        text.push('\n');
        append_wrapped(&mut text, "", &format!("{}: {}", verdict.name().to_uppercase(), summary.overview().reason));
        text += &labelled_command("Details", &Reproduction::of_seeds(first, count).command("run", scenario));
    }
    let row = |(value, (runs, seed, occurrence, _)): &(&String, (u64, u64, _, _))| {
        [runs.to_string(), seed.to_string(), describe_value(value, *occurrence, false)]
    };
    let rarer = (rows.len() > ROWS_MAX).then(|| format!("--format json has {} rarer values.", rows.len() - ROWS_MAX));
    let notes = notes.into_iter().chain(rarer).chain(summary.caveats.lines()).collect();
    Ok(Counted { verdict, rows: rows.iter().take(ROWS_MAX).map(row).collect(), notes, text, document })
}

/// Writes a scenario for each value into `folder`. Returns the report as text and as JSON.
pub(crate) fn report_found(
    loader: &Loader,
    name: &str,
    question: &Question,
    found: &FoundOutcomes<'_>,
    notes: &[String],
    folder: Option<&Path>,
) -> Result<(String, Value), CliError> {
    let (mut text, mut values) = (String::new(), Vec::new());
    let count = count_with_noun(found.values.len() as u64, "value");
    let claim = if found.is_complete { format!("can take {count}") } else { format!("took {count} so far") };
    append_wrapped(&mut text, "", &format!("{} {claim}.", question.heading(name)));
    text.push('\n');
    folder
        .iter()
        .try_for_each(|folder| std::fs::create_dir_all(folder).map_err(|error| CliError::io("create", folder, &error)))?;
    let path_of = |number: usize| folder.map(|folder| folder.join(format!("outcome-{number}.toml")));
    for (number, FoundValue { value, plan, occurrence, is_own_run }) in (1..).zip(found.values) {
        let described = describe_value(value, *occurrence, *is_own_run);
        let mut stored = plan.clone();
        path_of(number).iter().for_each(|path| programs::store_folder(&mut stored, path));
        let scenario =
            format!("# In this run, {} is {}.\n{}", one_line(&question.asked), one_line(&described), plan_to_toml(&stored));
        path_of(number).iter().try_for_each(|path| write_file(path, &scenario))?;
        append_wrapped(&mut text, &format!("{:>6}  ", format!("({number})")), &described);
        values.push(with_occurrence(json!({ "value": value, "scenario": scenario }), *occurrence));
    }
    text.push('\n');
    append_wrapped(&mut text, "", &found.scope);
    notes.iter().for_each(|note| append_wrapped(&mut text, "", note));
    // Among moments, the first value is usually that of the start.
    let number = if question.moments.is_some() { values.len() } else { 1 };
    text += &match path_of(number).filter(|_| !values.is_empty()) {
        Some(path) => {
            let mut words = loader.command_start("trace", &path);
            words.push("--to text".to_string());
            words.extend(found.values[number - 1].occurrence.map(|shown| format!("--until {}", shown.until.max(shown.from + 1))));
            labelled_command("Story", &words)
        }
        None => "--out DIR writes a run for each value.\n".to_string(),
    };
    let document = json!({
        "of": question.asked,
        "complete": found.is_complete,
        "scope": found.scope,
        "values": values,
        "any_moment": question.moments.is_some(),
        "after": question.after,
        "notes": notes,
    });
    Ok((text, document))
}
