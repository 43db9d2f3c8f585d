//! `quorate bench`: runs the benchmarks that come with the built-in protocols.

use crate::flags::BenchFlags;
use crate::output::{CliError, Status, print_as};
use quorate_lab::bundle::BenchmarkRequest;

pub(crate) fn run_benchmarks(flags: &BenchFlags) -> Result<Status, CliError> {
    let Some(run) = crate::bundle::get().run_benchmarks else {
        return Err(CliError::Input("bench needs the built-in protocols; build with the feature \"protocols\"".to_string()));
    };
    let request = BenchmarkRequest {
        name: flags.name.as_deref(),
        quick: flags.quick,
        #[cfg(feature = "parquet")]
        measure_sweep: Some(&|| crate::sweep::overhead::measure(flags.quick, flags.runs)),
        #[cfg(not(feature = "parquet"))]
        measure_sweep: None,
    };
    let (text, document) = run(&request).map_err(CliError::Input)?;
    print_as(flags.format, || text, || document)
}
