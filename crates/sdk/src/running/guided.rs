//! `quorate run --guided`: runs the batches of a [`Guide`] until a run fails, and reports that run like any other.

use super::reproduction::Reproduction;
use super::run::{run_command, run_one};
use crate::built_in::version::with_commit;
use crate::flags::{RunFlags, TableFormat};
use crate::loading::ScenarioInput;
use crate::resources::executor::{RESULTS_PER_THREAD, run_until};
use crate::resources::parallel::{progress_bar, thread_pool};
use crate::terminal::{CliError, Format, Status, labelled_command, print_as, report_style};
use quorate_lab_core::guide::{Guide, Trial, TrialResult};
use quorate_run::run::Verify;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::format_branches;
use std::ops::ControlFlow;

pub(crate) fn run_guided(scenario: ScenarioInput<'_>, flags: &RunFlags, plan: &Plan, budget: u32) -> Result<Status, CliError> {
    let mut guide = Guide::new(plan, flags.seed.unwrap_or(plan.seed), budget);
    search(&mut guide, scenario, flags, plan, budget)?;
    if let Some(trial) = guide.example().filter(|_| guide.verdict() == VerdictStatus::Failed) {
        let (sets, flags) = (&sets_of(trial, scenario), RunFlags { seeds: None, guided: false, ..flags.clone() });
        return match run_one(ScenarioInput { sets, ..scenario }, &flags, &trial.plan(plan), trial.seed, None, Some(&guide))? {
            Status::Failed => Ok(Status::Failed),
            _ => Err(CliError::System("the guided run failed, but not when it ran again; examine it with --twice".to_string())),
        };
    }
    let replay = guide.example().map(|trial| {
        let scenario = ScenarioInput { sets: &sets_of(trial, scenario), ..scenario };
        format!("\n{}", labelled_command("Replay", &run_command(scenario, flags, &Reproduction::of_seeds(trial.seed, 1))))
    });
    let text = || guide.to_text(report_style(), flags.full) + &replay.unwrap_or_default();
    let format = if flags.format == TableFormat::Json { Format::Json } else { Format::Text };
    print_as(format, text, || with_commit(guide.to_json())).map(|_| guide.verdict().into())
}

/// The overrides with which `quorate run` repeats one run of the search.
fn sets_of(trial: &Trial, scenario: ScenarioInput<'_>) -> Vec<String> {
    let others = scenario.sets.iter().filter(|set| set.split('=').next().is_none_or(|key| key.trim() != "branches"));
    let branches = format_branches(&trial.branches).map(|branches| format!("branches={branches}"));
    others.cloned().chain(branches).collect()
}

fn search(
    guide: &mut Guide<'_>,
    scenario: ScenarioInput<'_>,
    flags: &RunFlags,
    plan: &Plan,
    budget: u32,
) -> Result<(), CliError> {
    let (pool, progress) = (thread_pool(flags.threads)?, progress_bar(budget.into(), "runs"));
    let verify = if flags.verify { Verify::Always } else { Verify::IfExpected };
    loop {
        let batch = guide.next_batch();
        if batch.is_empty() {
            return Ok(());
        }
        let run = |index: u64| {
            let trial = &batch[index as usize];
            let to_error =
                |failure| ScenarioInput { sets: &sets_of(trial, scenario), ..scenario }.run_error(trial.seed, &failure);
            trial.run(plan, verify).map_err(to_error).inspect(|_| progress.inc(1))
        };
        let mut results = Vec::new();
        let keep = |result| {
            results.push(result);
            Ok(ControlFlow::Continue(()))
        };
        pool.install(|| run_until(batch.len() as u64, RESULTS_PER_THREAD, run, TrialResult::has_failed, keep))?;
        batch.into_iter().zip(&results).for_each(|(trial, result)| guide.add_run(trial, result));
        if results.last().is_some_and(TrialResult::has_failed) {
            return Ok(());
        }
    }
}
