//! `--outcomes`: counts the values over seeds, and reports those of a search.

use super::reproduction::Reproduction;
use crate::built_in::version::with_commit;
use crate::files::write_file;
use crate::flags::{RunFlags, TableFormat};
use crate::loading::{Loader, ScenarioInput, programs};
use crate::resources::parallel::run_jobs;
use crate::terminal::{CliError, Status, append_wrapped, labelled_command, print, print_json};
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_lab::describe::plan_to_toml;
use quorate_lab::expect::{StoppingRule, VerdictStatus};
use quorate_lab::internal::MARK;
use quorate_lab::internal::{FoundOutcomes, OutcomeQuestion, RunSummary, count_with_noun, describe_steps_of_seed};
use quorate_lab::plan::Plan;
use quorate_lab::report::escape::one_line;

use serde_json::{Value, json};
use std::cmp::Reverse;
use std::path::Path;

const ROWS_MAX: usize = 20;

pub(crate) fn parse_question(text: &str, plan: &Plan) -> Result<OutcomeQuestion, CliError> {
    OutcomeQuestion::parse(text, plan).map_err(|message| CliError::Input(format!("--outcomes: {message}")))
}

pub(crate) fn count_outcomes(scenario: ScenarioInput<'_>, flags: &RunFlags, asked: &str) -> Result<Status, CliError> {
    if !matches!(flags.format, TableFormat::Text | TableFormat::Json) {
        return Err(CliError::Input("--outcomes is printed as text or json".to_string()));
    }
    let plan = scenario.load()?;
    let (question, first, count) =
        (parse_question(asked, &plan)?, flags.seed.unwrap_or(plan.seed), u64::from(flags.seeds.unwrap_or(1)));
    let runs = run_jobs(flags.threads, count, "seeds", |index| {
        let seed = first.wrapping_add(index);
        question.run(&plan, seed).map_err(|failure| scenario.run_error(seed, &failure))
    })?;
    let (values, results): (Vec<_>, Vec<_>) = runs.into_iter().unzip();
    let summary = RunSummary::of(&plan, &results, StoppingRule::FixedSample);
    let verdict = if flags.seeds.is_some() { summary.verdict } else { results[0].verdict };
    let mut counts = ChunkMap::new();
    values.iter().zip(&results).for_each(|(value, run)| counts.entry(value).or_insert((0_u64, run.seed)).0 += 1);
    let mut rows = Vec::from_iter(counts);
    rows.compact_sort_by_key(|(_, (runs, seed))| (Reverse(*runs), *seed));
    let failed = Vec::from_iter(results.iter().filter(|run| run.verdict == VerdictStatus::Failed).map(|run| run.seed));
    let lack = question.explain_lack(&Vec::from_iter(rows.iter().map(|(value, _)| *value)), &plan, first);
    let steps = describe_steps_of_seed(&plan, first).map(|steps| format!("Steps {steps}."));
    let notes = Vec::from_iter(lack.into_iter().chain(steps));
    if flags.format == TableFormat::Json {
        let values =
            Vec::from_iter(rows.iter().map(|(value, (runs, seed))| json!({ "value": value, "runs": runs, "seed": seed })));
        print_json(&with_commit(
            json!({ "seeds": count, "verdict": verdict.name(), "failed_seeds": failed, "notes": notes, "caveats": summary.caveats.to_json(), "outcomes": { "of": asked, "values": values } }),
        ))?;
    } else {
        let mut text = String::new();
        let (values, runs) = (count_with_noun(rows.len() as u64, "value"), count_with_noun(count, "run"));
        append_wrapped(&mut text, "", &format!("{}: {asked} took {values} in {runs}.", plan.name));
        text += "\n     runs  first seed  value\n";
        rows.iter()
            .take(ROWS_MAX)
            .for_each(|(value, (runs, seed))| append_wrapped(&mut text, &format!("{runs:>9}  {seed:>10}  "), value));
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
        print(&text)?;
    }
    Ok(verdict.into())
}

/// Writes a scenario for each value into `folder`. Returns the report as text and as JSON.
pub(crate) fn report_found(
    loader: &Loader,
    name: &str,
    asked: &str,
    found: &FoundOutcomes<'_>,
    folder: Option<&Path>,
) -> Result<(String, Value), CliError> {
    let (mut text, mut values) = (String::new(), Vec::new());
    let count = count_with_noun(found.values.len() as u64, "value");
    let claim = if found.is_complete { format!("can take {count}") } else { format!("took {count} so far") };
    append_wrapped(&mut text, "", &format!("{name}: {asked} {claim}."));
    text.push('\n');
    folder
        .iter()
        .try_for_each(|folder| std::fs::create_dir_all(folder).map_err(|error| CliError::io("create", folder, &error)))?;
    let path_of = |number: usize| folder.map(|folder| folder.join(format!("outcome-{number}.toml")));
    for (number, (value, plan)) in (1..).zip(found.values) {
        let mut stored = plan.clone();
        path_of(number).iter().for_each(|path| programs::store_folder(&mut stored, path));
        let scenario = format!("# In this run, {} is {}.\n{}", one_line(asked), one_line(value), plan_to_toml(&stored));
        path_of(number).iter().try_for_each(|path| write_file(path, &scenario))?;
        append_wrapped(&mut text, &format!("{:>6}  ", format!("({number})")), value);
        values.push(json!({ "value": value, "scenario": scenario }));
    }
    text.push('\n');
    append_wrapped(&mut text, "", &found.scope);
    text += &match path_of(1).filter(|_| !values.is_empty()) {
        Some(path) => labelled_command("Story", &[loader.command_start("trace", &path), vec!["--to text".to_string()]].concat()),
        None => "--out DIR writes a run for each value.\n".to_string(),
    };
    Ok((text, json!({ "of": asked, "complete": found.is_complete, "scope": found.scope, "values": values })))
}
