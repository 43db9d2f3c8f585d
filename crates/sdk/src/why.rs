//! `quorate why`: shows which faults of a failing run matter, by removing each in turn.

use crate::flags::WhyFlags;
use crate::layout::append_wrapped;
use crate::output::{CliError, Status, print_as};
use crate::panics::hide_caught_panics;
use crate::parallel::run_jobs;
use crate::run::run_error;
use crate::scenario_file;
use quorate_engine::time::format_duration;
use quorate_harness::registry::Registry;
use quorate_lab::shrink::Recurrence;
use quorate_lab::why::{Failures, Influences, LeaveOneOut};
use serde_json::Value;

pub(crate) fn explain_failure(registry: &Registry, flags: &WhyFlags) -> Result<Status, CliError> {
    let plan = scenario_file::load(registry, &flags.file, &flags.set)?;
    crate::programs::require_repetition(&plan, "why")?;
    let seed = flags.seed.unwrap_or(plan.seed);
    let experiment = LeaveOneOut::new(&plan, seed, flags.property.as_deref(), flags.seeds.into())
        .map_err(|failure| run_error(&flags.file, &flags.set, seed, &failure))?;
    let results =
        hide_caught_panics(|| run_jobs(flags.threads, experiment.len(), "runs", |index| Ok(experiment.recurrence(index))))?;
    let influences = experiment.finish(&results.iter().map(|result| *result == Recurrence::Fails).collect::<Vec<_>>());
    let in_seed: Vec<Recurrence> = results.into_iter().step_by(flags.seeds as usize + 1).collect();
    print_as(flags.format, || to_text(&influences, &in_seed), || to_json(&influences, &in_seed))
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
    text
}
