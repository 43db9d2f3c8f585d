//! `quorate run --guided`: runs the batches of a [`Guide`] until a run fails, and reports that run like any other.

use crate::command_line::wrap_command;
use crate::flags::RunFlags;
use crate::output::{CliError, Status, print_as};
use crate::parallel::{progress_bar, run_until_error, thread_pool};
use crate::reproduction::Reproduction;
use crate::run::{run_command, run_error, run_one};
use crate::version::with_commit;
use quorate_lab::expect::VerdictStatus;
use quorate_lab::guide::{Guide, Trial};
use quorate_lab::plan::Plan;
use quorate_lab::report::text::Style;
use quorate_lab::run::Verify;
use quorate_lab::text::format_branches;

pub(crate) fn run_guided(flags: &RunFlags, plan: &Plan, first_seed: u64, budget: u32, style: Style) -> Result<Status, CliError> {
    let mut guide = Guide::new(plan, first_seed, budget);
    search(&mut guide, flags, plan, budget)?;
    if let Some(trial) = guide.example().filter(|_| guide.verdict() == VerdictStatus::Failed) {
        return match run_one(&flags_of(trial, flags), &trial.plan(plan), trial.seed, style, None, Some(&guide))? {
            Status::Failed => Ok(Status::Failed),
            _ => Err(CliError::System("the guided run failed, but not when it ran again; examine it with --twice".to_string())),
        };
    }
    let replay = guide.example().map(|trial| {
        let words = run_command(&flags_of(trial, flags), &Reproduction::of_seeds(trial.seed, 1));
        format!("\n  {:<13}{}\n", "Replay", wrap_command(&words, 15))
    });
    let text = || guide.to_text(style, flags.full) + &replay.unwrap_or_default();
    print_as(flags.format, text, || with_commit(guide.to_json())).map(|_| guide.verdict().into())
}

fn search(guide: &mut Guide<'_>, flags: &RunFlags, plan: &Plan, budget: u32) -> Result<(), CliError> {
    let (pool, progress) = (thread_pool(flags.threads)?, progress_bar(budget.into(), "runs"));
    let verify = if flags.verify { Verify::Always } else { Verify::IfExpected };
    loop {
        let batch = guide.next_batch();
        if batch.is_empty() {
            return Ok(());
        }
        // A failing run counts as an error, so that later runs are skipped.
        let run = |index: u64| match batch[index as usize].run(plan, verify) {
            Ok(result) if !result.has_failed() => Ok(result),
            last => Err(last),
        };
        let results = pool.install(|| run_until_error(0..batch.len() as u64, |index| run(index).inspect(|_| progress.inc(1))));
        for (trial, result) in batch.into_iter().zip(results) {
            let to_error = |failure| run_error(&flags.file, &flags_of(&trial, flags).set, trial.seed, &failure);
            let result = result.or_else(|last| last).map_err(to_error)?;
            guide.add_run(trial, &result);
            if result.has_failed() {
                return Ok(());
            }
        }
    }
}

/// The flags with which `quorate run` repeats one run of the search.
fn flags_of(trial: &Trial, flags: &RunFlags) -> RunFlags {
    let others = flags.set.iter().filter(|set| set.split('=').next().is_none_or(|key| key.trim() != "branches"));
    let branches = format_branches(&trial.branches).map(|branches| format!("branches={branches}"));
    RunFlags { set: others.cloned().chain(branches).collect(), seeds: None, guided: false, ..flags.clone() }
}
