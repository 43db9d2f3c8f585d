//! `quorate merge`: verifies the parts of a sweep, prints their summary, and draws the figures of its scenario.

use super::figures::{Destination, store_figures, stored_figures};
use crate::flags::MergeFlags;
use crate::loading::Loader;
use crate::sweeps::summary::merge_and_print;
use crate::terminal::{CliError, Status};

pub(crate) fn print_summary(loader: &Loader, flags: &MergeFlags) -> Result<Status, CliError> {
    let status = merge_and_print(loader, flags.summary.format, &flags.summary.columns, &flags.folder, None)?;
    let Some(figures) = stored_figures(loader, &flags.folder)? else { return Ok(status) };
    let destination =
        Destination { folder: &flags.folder, threads: None, format: flags.summary.format, is_sweep: true, joined: &[] };
    store_figures(loader, figures, destination, status)
}
