//! `quorate replay`: reruns a schedule (a scenario with all random choices recorded), and verifies that the digest is unchanged.

use crate::flags::{ReplayFlags, RunFlags};
use crate::loading::{Loader, ScenarioInput};
use crate::running::run::run_scenario;
use crate::terminal::{CliError, PathText, Status};
use quorate_lab::internal::entry_of;
use quorate_lab::run::simulate;

pub(crate) fn replay_schedule(loader: &Loader, flags: &ReplayFlags) -> Result<Status, CliError> {
    let scenario = ScenarioInput::new(loader, &flags.file, &[]);
    let plan = scenario.load()?;
    crate::loading::programs::require_repetition(&plan, "replay")?;
    let file = flags.file.to_text();
    let Some(recorded) = plan.schedule.digest else {
        let hint = "record one with quorate run FILE --seed N --record OUT";
        return Err(CliError::Input(format!("{file}: this scenario has no recorded digest; {hint}")));
    };
    let digest = simulate(&plan, plan.seed).map_err(|failure| scenario.run_error(plan.seed, &failure))?.digest;
    if digest != recorded {
        let changed = match entry_of(&plan).capabilities.has_outside_code {
            true => format!("the file or {}", crate::loading::programs::code_of(&plan)),
            false => "the file".to_string(),
        };
        return Err(CliError::Input(format!(
            "{file}: the run has digest {digest}, but {recorded} was recorded: {changed} has changed, or another version of quorate wrote it; inspect the run with {}",
            loader.command_start("run", &flags.file).join(" ")
        )));
    }
    run_scenario(scenario, &RunFlags { full: flags.full, format: flags.format.into(), ..RunFlags::default() })
}
