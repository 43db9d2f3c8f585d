//! `quorate search`: loads the scenario with the values that a search asks for, runs them on all cores, and prints the result.

use crate::built_in::version::with_commit;
use crate::flags::SearchFlags;
use crate::loading::{Loader, Parser, ScenarioInput, scenario_file};
use crate::resources::parallel::{progress_bar, thread_pool};
use crate::running::repetition::warn_unless_repeating;
use crate::running::seeds::PoolSimulator;
use crate::sweeps::request::refuse_conflicts;
use crate::terminal::{CliError, SourceTexts, Status, print_as, report_style, warn_once, wrap_command};
use quorate_lab_core::search::boundary::find_boundary;
use quorate_lab_core::search::tuning::tune;
use quorate_lab_core::search::{BoundaryQuestion, Budget, Extreme, Goal, SearchError, TuningQuestion};
use quorate_scenario::expect::proviso::NotApplied;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::Override;
use quorate_scenario::text::experiment::Design;
use std::sync::Once;

pub(crate) fn run_search(loader: &Loader, flags: &SearchFlags) -> Result<Status, CliError> {
    let fixed = scenario_file::overrides(&flags.set)?;
    for range in flags.vary.iter().chain(&flags.largest).chain(&flags.smallest).filter_map(|range| Override::parse(range)) {
        if fixed.iter().any(|change| change.key.trim() == range.key.trim()) {
            return Err(CliError::Input(format!("{} is both searched and in --set; remove one of them", range.key.trim())));
        }
    }
    let (texts, warned) = (SourceTexts::read(&flags.file)?, Once::new());
    // Loading reports an invalid scenario.
    let design = Design::of(&texts.source(), &fixed).unwrap_or_default();
    refuse_conflicts(&design, &flags.vary)?;
    let load = |setting: &[Override]| {
        let overrides = [&fixed, setting].concat();
        let plan = Parser::new(loader, &flags.file, &overrides).parse_and_check(texts.clone())?;
        check_comparisons(flags, &plan)?;
        warned.call_once(|| {
            warn_once(&quorate_scenario::scenario::warnings(&plan, &texts.source(), &overrides));
            warn_unless_repeating([&plan]);
        });
        let applied = plan.applied_by_search();
        let left_out = plan.not_applied().into_iter().filter(|entry| !applied.contains(entry));
        warn_once(
            &left_out.map(|entry| format!("warning: not applied at some of the searched values: {entry}")).collect::<Vec<_>>(),
        );
        Ok(plan)
    };
    let sets_with = |setting: &[Override]| -> Vec<String> {
        flags.set.iter().cloned().chain(setting.iter().map(|change| format!("{}={}", change.key, change.value))).collect()
    };
    let simulator = PoolSimulator { load: &load, progress: progress_bar(flags.runs.into(), "runs") };
    let to_cli_error = |error: SearchError| match &error {
        // Loading the scenario again gives the error with its position and help.
        SearchError::AlwaysInvalid(setting, _) => load(setting).err().unwrap_or_else(|| CliError::Input(error.to_string())),
        SearchError::Panic(setting, seed, failure) => {
            ScenarioInput::new(loader, &flags.file, &sets_with(setting)).run_error(*seed, failure)
        }
        _ => CliError::Input(error.to_string()),
    };
    let replay = |setting: &[Override], first_seed: u64, seeds: u64, column: Option<usize>| {
        let mut sets = sets_with(setting);
        // The run must be judged by the same bounds as in the search.
        for NotApplied { name, text, .. } in load(setting).iter().flat_map(Plan::applied_by_search) {
            let start = format!("expect.{name}=");
            sets.retain(|set| !set.starts_with(&start));
            sets.push(start + &text);
        }
        let mut words = ScenarioInput::new(loader, &flags.file, &sets).command_words("run", first_seed);
        words.insert(2, format!("--seeds {seeds}"));
        column.map_or_else(|| words.join(" "), |column| wrap_command(&words, column))
    };
    let mut budget = Budget::of(flags.runs);
    (budget.first_seed, budget.seeds) = (flags.seed, flags.seeds);

    let pool = thread_pool(flags.threads)?;
    let report = match question(flags) {
        Question::Boundary(question) => pool
            .install(|| find_boundary(&question, budget, &simulator))
            .map(|found| (found.verdict(), found.to_text(report_style(), &replay), found.to_json(&replay))),
        Question::Tuning(question) => pool
            .install(|| tune(&question, budget, &simulator))
            .map(|found| (found.verdict(), found.to_text(report_style(), &replay), found.to_json(&replay))),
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

/// A search runs one case alone, so it judges no comparison.
fn check_comparisons(flags: &SearchFlags, plan: &Plan) -> Result<(), CliError> {
    let notes: Vec<String> =
        crate::running::verdicts::unjudged_comparisons(plan).map(|(_, note)| format!("warning: {note}")).collect();
    if !notes.is_empty() && plan.expectations.is_empty() && matches!(question(flags), Question::Boundary(_)) {
        let advice = "to see where they fail, use check --vary";
        return Err(CliError::Input(format!("all expectations are comparisons, which a search does not judge; {advice}")));
    }
    warn_once(&notes);
    Ok(())
}
