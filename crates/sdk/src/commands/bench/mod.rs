//! `quorate bench`: runs the benchmarks that come with the built-in protocols, or those of programs and classes.

mod overhead;
mod programs;
mod python;

use crate::built_in::features::needs_protocols;
use crate::flags::BenchFlags;
use crate::loading::Loader;
use crate::terminal::{CliError, Status, print_as};
use quorate_lab_core::bundle::BenchmarkRequest;

pub(crate) fn run_benchmarks(loader: &Loader, flags: &BenchFlags) -> Result<Status, CliError> {
    if flags.name.as_deref() == Some(programs::NAME) {
        return programs::measure_all(loader, flags);
    }
    if flags.name.as_deref() == Some(python::NAME) {
        return python::measure_class(loader, flags);
    }
    if let Some(subject) = flags.subjects.first() {
        return Err(CliError::Input(format!(
            "unexpected {subject:?}; name one benchmark, and scenarios only after {} or {}",
            programs::NAME,
            python::NAME
        )));
    }
    let Some(run) = crate::built_in::bundle::get().run_benchmarks else {
        return Err(needs_protocols("bench"));
    };
    let measure_sweep: &dyn Fn() -> _ = &|| overhead::measure(flags.quick, flags.runs);
    let request = BenchmarkRequest {
        name: flags.name.as_deref(),
        quick: flags.quick,
        measure_sweep: cfg!(feature = "parquet").then_some(measure_sweep),
    };
    let (text, document) = run(&request).map_err(CliError::Input)?;
    print_as(flags.format, || text, || document)
}
