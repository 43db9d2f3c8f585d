//! `quorate run`: runs a scenario with one seed or many, and prints a report.

use crate::flags::RunFlags;
use crate::loading::{Loader, ScenarioInput};
use crate::running::run::run_scenario;
use crate::terminal::{CliError, Status};

pub(crate) fn run_file(loader: &Loader, flags: &RunFlags) -> Result<Status, CliError> {
    run_scenario(ScenarioInput::new(loader, &flags.file, &flags.set), flags)
}
