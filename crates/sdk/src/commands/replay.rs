//! `quorate replay`: reruns a schedule (a scenario with all random choices recorded), and verifies that the digest is unchanged.

use crate::flags::{ReplayFlags, RunFlags};
use crate::loading::programs::code_of;
use crate::loading::{Loader, ScenarioInput};
use crate::running::inputs::{VERSION, changes, describe_changes, stored_in, with_inputs};
use crate::running::repetition::is_own_crate;
use crate::running::run::run_scenario;
use crate::terminal::{CliError, PathText, Status, print_to_stderr};
use quorate_lab_core::corrections::{Change, Correction};
use quorate_run::run::simulate;

pub(crate) fn replay_schedule(loader: &Loader, flags: &ReplayFlags) -> Result<Status, CliError> {
    let scenario = ScenarioInput::new(loader, &flags.file, &[]);
    let plan = scenario.load()?;
    crate::loading::programs::require_repetition(&plan, "replay")?;
    let file = flags.file.to_text();
    let Some(recorded) = plan.schedule.digest else {
        let hint = "record one with quorate run FILE --seed N --record OUT";
        return Err(CliError::Input(format!("{file}: this scenario has no recorded digest; {hint}")));
    };
    let (outcome, now) = with_inputs(|| simulate(&plan, plan.seed));
    let digest = outcome.map_err(|failure| scenario.run_error(plan.seed, &failure))?.digest;
    if digest != recorded {
        let before = stored_in(&plan);
        let mismatch = format!("{file}: the run has digest {digest}, but {recorded} was recorded");
        let advice = format!("inspect the run with {}", loader.command_start("run", &flags.file).join(" "));
        // The recording of a program also has the version among its inputs.
        let is_other_version_only = before.is_empty() || changes(&before, &now).iter().map(|change| change.name).eq([VERSION]);
        let corrections = Correction::behind(&[Change::Run], plan.schedule.version.as_deref(), &plan, plan.seed);
        if is_other_version_only && !corrections.is_empty() {
            let lines: String = corrections.iter().map(|correction| format!("  - {correction}\n")).collect();
            print_to_stderr(&format!(
                "undecided: {mismatch}. If an earlier version wrote the file, a correction can explain this:\n{lines}{advice}\n"
            ));
            return Ok(Status::Undecided);
        }
        let cause = match plan.protocol.has_outside_code {
            _ if !changes(&before, &now).is_empty() => "its inputs have changed".to_string(),
            true if !before.is_empty() => {
                "this file was edited, or something has changed that it does not list, such as the names in a folder".to_string()
            }
            true => format!("the file or {} has changed, or another version of quorate wrote it", code_of(&plan)),
            false if is_own_crate(&plan) => {
                "the file or the protocol's code has changed, or that code does not repeat, which run --twice shows".to_string()
            }
            false => "the file has changed, or another version of quorate wrote it".to_string(),
        };
        if !before.is_empty() {
            print_to_stderr(&format!("note: the recording gives another run here. {}", describe_changes(&plan, &before, &now)));
        }
        return Err(CliError::Input(format!("{mismatch}: {cause}; {advice}")));
    }
    run_scenario(scenario, &RunFlags { full: flags.full, format: flags.format.into(), ..RunFlags::default() })
}
