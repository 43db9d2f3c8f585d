//! `quorate replay`: reruns a schedule (a scenario with all random choices recorded), and verifies that the digest is unchanged.

use crate::command_line::command_start;
use crate::flags::{ReplayFlags, RunFlags};
use crate::output::{CliError, Status};
use crate::run::{run_error, run_scenario};
use crate::scenario_file;
use quorate_harness::registry::Registry;
use quorate_lab::run::simulate;

pub(crate) fn replay_schedule(registry: &Registry, flags: &ReplayFlags) -> Result<Status, CliError> {
    let plan = scenario_file::load(registry, &flags.file, &[])?;
    crate::programs::require_repetition(&plan, "replay")?;
    let file = flags.file.display();
    let Some(recorded) = plan.schedule.digest else {
        let hint = "record one with quorate run FILE --seed N --record OUT";
        return Err(CliError::Input(format!("{file}: this scenario has no recorded digest; {hint}")));
    };
    let digest = simulate(&plan, plan.seed).map_err(|failure| run_error(&flags.file, &[], plan.seed, &failure))?.digest;
    if digest != recorded {
        let (changed, command) = (
            if plan.protocol.capabilities().starts_programs { "the file or the program" } else { "the file" },
            command_start("run", &flags.file),
        );
        return Err(CliError::Input(format!(
            "{file}: the run has digest {digest}, but {recorded} was recorded: {changed} has changed, or another version of quorate wrote it; inspect the run with {}",
            command.join(" ")
        )));
    }
    run_scenario(registry, &RunFlags::of_file(flags.file.clone(), flags.full, flags.format))
}
