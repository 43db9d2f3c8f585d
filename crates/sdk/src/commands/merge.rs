//! `quorate merge`: verifies the parts of a sweep, and prints their summary.

use crate::flags::MergeFlags;
use crate::loading::Loader;
use crate::sweeps::summary::merge_and_print;
use crate::terminal::{CliError, Status};

pub(crate) fn print_summary(loader: &Loader, flags: &MergeFlags) -> Result<Status, CliError> {
    merge_and_print(loader, flags.summary.format, &flags.summary.columns, &flags.folder)
}
