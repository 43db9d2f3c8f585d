//! `quorate why`: shows which faults of a failing run matter, by removing each in turn.

use crate::flags::WhyFlags;
use crate::layout::append_wrapped;
use crate::output::{CliError, Status, print_as};
use crate::parallel::run_jobs;
use crate::run::run_error;
use crate::scenario_file;
use quorate_engine::time::format_duration;
use quorate_harness::registry::Registry;
use quorate_lab::why::{Failures, Influences, LeaveOneOut};

pub(crate) fn explain_failure(registry: &Registry, flags: &WhyFlags) -> Result<Status, CliError> {
    let plan = scenario_file::load(registry, &flags.file, &flags.set)?;
    let seed = flags.seed.unwrap_or(plan.seed);
    let experiment = LeaveOneOut::new(&plan, seed, flags.property.as_deref(), flags.seeds.into())
        .map_err(|failure| run_error(&flags.file, &flags.set, seed, &failure))?;
    let results = run_jobs(flags.threads, experiment.len(), "runs", |index| Ok(experiment.fails(index)))?;
    let influences = experiment.finish(&results);
    print_as(flags.format, || to_text(&influences), || influences.to_json())
}

fn to_text(influences: &Influences) -> String {
    let Influences { property, seed, seeds, failures, faults } = influences;
    let mut text = String::new();
    let heading = format!("{property} fails with seed {seed}. Each row shows whether it still fails when that fault is removed.");
    append_wrapped(&mut text, "", &heading);
    text += &format!("\n  {:<9}  {:<14}  fault\n", "seed", format!("{seeds} others"));
    let row = |failures: &Failures| {
        let seed_result = if failures.in_seed { "fails" } else { "holds" };
        format!("  {seed_result:<9}  {:<14}  ", format!("{} fail", failures.in_others))
    };
    append_wrapped(&mut text, &row(failures), "(with all faults)");
    for influence in faults {
        let duration = influence.duration.map_or(String::new(), |duration| format!(", for {}", format_duration(duration)));
        let fault = format!("{} {}{duration}", influence.at, influence.fault);
        let row_prefix = match &influence.failures_without {
            Some(failures) => row(failures),
            None => format!("  {:<9}  {:<14}  ", "", "needed by others"),
        };
        append_wrapped(&mut text, &row_prefix, &fault);
    }
    text
}
