//! [`SeedResult`] has only public fields, and so no room for findings and notes. Released functions convert it at the boundary. A row
//! that comes back reads its findings from the words of its verdicts, and has the notes of an earlier release.

use crate::measure::{RunNotes, RunRow};
use crate::run::{SeedResult, SequentialRuns};

#[easy_ext::ext(SeedResultCompatExt)]
pub impl SeedResult {
    fn into_row(self) -> RunRow {
        let SeedResult { seed, digest, verdict, checks, metrics, slices, latencies } = self;
        RunRow { seed, digest, verdict, checks, findings: Vec::new(), metrics, slices, latencies, notes: RunNotes::unknown() }
    }

    fn to_rows(results: &[SeedResult]) -> Vec<RunRow> {
        results.iter().cloned().map(SeedResult::into_row).collect()
    }
}

impl RunRow {
    pub fn into_released(self) -> SeedResult {
        let RunRow { seed, digest, verdict, checks, metrics, slices, latencies, .. } = self;
        SeedResult { seed, digest, verdict, checks, metrics, slices, latencies }
    }
}

#[doc(hidden)]
impl SequentialRuns<'_> {
    pub fn take(&mut self, result: SeedResult) {
        self.add_run(result);
    }
}
