//! `quorate search`: loads the scenario with the values that a search asks for, runs them on all cores, and prints the result.

use crate::command_line::{command_words, wrap_command};
use crate::flags::SearchFlags;
use crate::output::{CliError, Status, print_as, uses_colour};
use crate::parallel::{progress_bar, thread_pool};
use crate::run::run_error;
use crate::scenario_file::{self, SourceTexts};
use crate::version::with_commit;
use indicatif::ProgressBar;
use quorate_harness::registry::Registry;
use quorate_lab::plan::Plan;
use quorate_lab::report::text::Style;
use quorate_lab::run::{RunFailure, SeedResult, run_seed_result};
use quorate_lab::search::{BoundaryQuestion, Budget, Extreme, Goal, SearchError, Simulator, TuningQuestion, find_boundary, tune};
use quorate_lab::text::{self, Override};
use rayon::prelude::*;
use std::path::Path;
use std::sync::Once;

/// Runs a search on the current thread pool.
pub(crate) struct PoolSimulator<'a> {
    /// Loads the scenario with the values of the varied keys.
    pub(crate) load: &'a (dyn Fn(&[Override]) -> Result<Plan, CliError> + Sync),
    pub(crate) progress: ProgressBar,
}

impl Simulator for PoolSimulator<'_> {
    fn load(&self, setting: &[Override]) -> Result<Plan, String> {
        (self.load)(setting).map_err(|error| match &error {
            CliError::InvalidFile(errors, _) if !errors.problems.is_empty() => {
                format!("{}: {}", errors.problems[0].path, errors.problems[0].message)
            }
            _ => error.reason(),
        })
    }

    fn run(&self, jobs: &[(&Plan, u64)]) -> Vec<Result<SeedResult, RunFailure>> {
        let run = |(plan, seed): &(&Plan, u64)| {
            let result = run_seed_result(plan, *seed);
            self.progress.inc(1);
            result
        };
        jobs.par_iter().map(run).collect()
    }
}

pub(crate) fn run_search(registry: &Registry, flags: &SearchFlags) -> Result<Status, CliError> {
    let fixed = scenario_file::overrides(&flags.set)?;
    for range in flags.vary.iter().chain(&flags.largest).chain(&flags.smallest).filter_map(|range| Override::parse(range)) {
        if fixed.iter().any(|change| change.key.trim() == range.key.trim()) {
            return Err(CliError::Input(format!("{} is both searched and in --set; remove one of them", range.key.trim())));
        }
    }
    let (texts, warned) = (SourceTexts::read(&flags.file)?, Once::new());
    let load = |setting: &[Override]| {
        let overrides = [&fixed, setting].concat();
        let plan = scenario_file::parse_and_check(registry, texts.clone(), &flags.file, &overrides, |_| Path::new(""))?;
        warned.call_once(|| scenario_file::warn_once(&text::warnings(&plan, &texts.source(), &overrides)));
        Ok(plan)
    };
    let sets_with = |setting: &[Override]| -> Vec<String> {
        flags.set.iter().cloned().chain(setting.iter().map(|change| format!("{}={}", change.key, change.value))).collect()
    };
    let simulator = PoolSimulator { load: &load, progress: progress_bar(flags.runs.into(), "runs") };
    let to_cli_error = |error: SearchError| match &error {
        // Loading the scenario again gives the error with its position and help.
        SearchError::AlwaysInvalid(setting, _) => load(setting).err().unwrap_or_else(|| CliError::Input(error.to_string())),
        SearchError::Panic(setting, seed, failure) => run_error(&flags.file, &sets_with(setting), *seed, failure),
        _ => CliError::Input(error.to_string()),
    };
    let replay = |setting: &[Override], first_seed: u64, seeds: u64, column: Option<usize>| {
        let mut words = command_words("run", &flags.file, &sets_with(setting), first_seed);
        words.insert(2, format!("--seeds {seeds}"));
        column.map_or_else(|| words.join(" "), |column| wrap_command(&words, column))
    };
    let style = if uses_colour(&std::io::stdout()) { Style::Coloured } else { Style::Plain };
    let mut budget = Budget::of(flags.runs);
    (budget.first_seed, budget.seeds) = (flags.seed, flags.seeds);

    let pool = thread_pool(flags.threads)?;
    let report = match question(flags) {
        Question::Boundary(question) => pool
            .install(|| find_boundary(&question, budget, &simulator))
            .map(|found| (found.verdict(), found.to_text(style, &replay), found.to_json(&replay))),
        Question::Tuning(question) => pool
            .install(|| tune(&question, budget, &simulator))
            .map(|found| (found.verdict(), found.to_text(style, &replay), found.to_json(&replay))),
    };
    simulator.progress.finish_and_clear();
    let (verdict, text, document) = report.map_err(to_cli_error)?;
    print_as(flags.format, || text, || with_commit(document))?;
    Ok(verdict.into())
}

enum Question {
    Boundary(BoundaryQuestion),
    Tuning(TuningQuestion),
}

fn question(flags: &SearchFlags) -> Question {
    let boundary = |extreme, range: &String| {
        let mut question = BoundaryQuestion::new(extreme, range);
        question.confidence = flags.confidence;
        Question::Boundary(question)
    };
    let tuning = |goal, measure: &String| {
        let mut question = TuningQuestion::new(&flags.vary, goal, measure);
        question.method = flags.method;
        Question::Tuning(question)
    };
    match (&flags.largest, &flags.smallest, &flags.minimise, &flags.maximise) {
        (Some(range), ..) => boundary(Extreme::Largest, range),
        (_, Some(range), ..) => boundary(Extreme::Smallest, range),
        (.., Some(measure), _) => tuning(Goal::Minimise, measure),
        (.., Some(measure)) => tuning(Goal::Maximise, measure),
        _ => unreachable!("clap requires one of the four flags"),
    }
}
