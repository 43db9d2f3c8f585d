//! `quorate why`: shows which faults of a failing run matter, by removing each in turn. With `--when`, shows when the failure
//! became inevitable. For a missed bound on a time, or with `--operation`, shows the critical path.

mod bill;

use crate::files::{check_extension, write_file};
use crate::flags::WhyFlags;
use crate::loading::{Loader, ScenarioInput};
use crate::resources::executor;
use crate::resources::parallel::{check_job_count, progress_bar, run_jobs, thread_pool};
use crate::terminal::{CliError, Status, append_wrapped, hide_caught_panics, labelled_command, print_as};
use quorate_engine::time::format_duration;
use quorate_lab_core::shrink::Recurrence;
use quorate_lab_core::why::{Failures, Inevitability, Influences, LeaveOneOut};
use quorate_scenario::plan::Plan;

use serde_json::Value;
use std::path::Path;

/// The default of `--seeds`.
const SEEDS: u32 = 20;

pub(crate) fn explain_failure(loader: &Loader, flags: &WhyFlags) -> Result<Status, CliError> {
    let scenario = ScenarioInput::new(loader, &flags.file, &flags.set);
    let plan = scenario.load()?.applying_named(flags.property.as_deref());
    crate::loading::programs::require_repetition(&plan, "why")?;
    let seed = flags.seed.unwrap_or(plan.seed);
    flags.plot.iter().try_for_each(|file| check_extension("--plot", file))?;
    if let Some(subject) = &flags.operation {
        return bill::explain_operations(scenario, flags, &plan, seed, subject);
    }
    if flags.when {
        return find_moment(scenario, flags, &plan, seed);
    }
    let prepare = |seed, property: Option<&str>| {
        LeaveOneOut::new(&plan, seed, property, flags.seeds.unwrap_or(SEEDS).into())
            .map_err(|failure| scenario.run_error(seed, &failure))
    };
    let experiment = prepare(seed, flags.property.as_deref()).or_else(|error| {
        let Some((property, seed)) = bill::find_missed_bound(scenario, flags, &plan)? else {
            return bill::refuse_plot(flags).and(Err(error));
        };
        prepare(seed, Some(&property))
    })?;
    let experiment = if flags.seeds.is_some() { experiment } else { experiment.within_budget() };
    let results =
        hide_caught_panics(|| run_jobs(flags.threads, experiment.len(), "runs", |index| Ok(experiment.recurrence(index))))?;
    let influences = experiment.finish(&results.iter().map(|result| *result == Recurrence::Fails).collect::<Vec<_>>());
    let in_seed: Vec<Recurrence> = results.into_iter().step_by(influences.seeds as usize + 1).collect();
    let (mut text, mut document) = (to_text(&influences, &in_seed), to_json(&influences, &in_seed));
    if let Some((bill, key, value)) = bill::explain_bound(scenario, flags, &plan, influences.seed, &influences.property)? {
        document[key] = value;
        text = match influences.faults.is_empty() {
            true if flags.seeds == Some(0) => bill,
            true if influences.seeds == 0 => format!("{bill}\nThe run is long, so other seeds are tried only with --seeds N.\n"),
            true => format!("{bill}\nOther seeds that fail: {} of {}.\n", influences.failures.in_others, influences.seeds),
            false => format!("{bill}\n{text}"),
        };
    }
    print_as(flags.format, || text, || document)
}

fn find_moment(scenario: ScenarioInput<'_>, flags: &WhyFlags, plan: &Plan, seed: u64) -> Result<Status, CliError> {
    let branch_count = u64::from(flags.seeds.unwrap_or(SEEDS));
    check_job_count(branch_count, "continuations")?;
    let mut experiment = Inevitability::new(plan, seed, flags.property.as_deref(), branch_count)
        .map_err(|failure| scenario.run_error(seed, &failure))?;
    let (pool, progress) = (thread_pool(flags.threads)?, progress_bar(Inevitability::MOMENTS_MAX as u64, "moments"));
    while let Some(at) = experiment.next_moment() {
        let run_all = || executor::map(branch_count, |index| experiment.recurrence(at, index));
        let results = hide_caught_panics(|| pool.install(run_all));
        experiment.add_moment(at, &results);
        progress.inc(1);
    }
    progress.finish_and_clear();
    flags.plot.iter().try_for_each(|file| write_file(file, &experiment.to_figure().to_svg()))?;
    // Standard input can be read only once.
    let diagram = experiment.decisive_period().filter(|_| flags.file != Path::new("-")).map(|(from, until)| {
        let mut words = scenario.command_words("trace", seed);
        words.extend([format!("--from {from}"), format!("--until {until}"), "--out moment.svg".to_string()]);
        format!("\n{}", labelled_command("Diagram", &words))
    });
    print_as(flags.format, || experiment.to_text() + &diagram.unwrap_or_default(), || experiment.to_json())
}

/// `in_seed` has the result of the failing seed with all faults, and then without each fault.
fn to_json(influences: &Influences, in_seed: &[Recurrence]) -> Value {
    let mut document = influences.to_json();
    document["with_all"]["result_in_seed"] = in_seed[0].name().into();
    for (index, result) in in_seed[1..].iter().enumerate() {
        if let Value::Object(failures) = &mut document["faults"][index]["without"] {
            failures.insert("result_in_seed".to_string(), result.name().into());
        }
    }
    document
}

fn to_text(influences: &Influences, in_seed: &[Recurrence]) -> String {
    let Influences { property, seed, seeds, failures, faults } = influences;
    let mut text = String::new();
    let heading = format!("{property} fails with seed {seed}. Each row shows whether it still fails when that fault is removed.");
    append_wrapped(&mut text, "", &heading);
    text += &format!("\n  {:<9}  {:<14}  fault\n", "seed", format!("{seeds} others"));
    let row = |failures: &Failures, result: &Recurrence| {
        format!("  {:<9}  {:<14}  ", result.name(), format!("{} fail", failures.in_others))
    };
    append_wrapped(&mut text, &row(failures, &in_seed[0]), "(with all faults)");
    for (influence, result) in faults.iter().zip(&in_seed[1..]) {
        let duration = influence.duration.map_or(String::new(), |duration| format!(", for {}", format_duration(duration)));
        let fault = format!("{} {}{duration}", influence.at, influence.fault);
        let row_prefix = match &influence.failures_without {
            Some(failures) => row(failures, result),
            None => format!("  {:<9}  {:<14}  ", "", "needed by others"),
        };
        append_wrapped(&mut text, &row_prefix, &fault);
    }
    if faults.is_empty() {
        let reason =
            "The run has no fault to remove. Lost or late messages and the errors of clocks do not count as faults here.";
        text.push('\n');
        append_wrapped(&mut text, "", reason);
    }
    text
}
