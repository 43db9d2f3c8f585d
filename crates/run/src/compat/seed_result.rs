//! [`SeedResult`] has no room for findings, so a row that comes back from one reads them from the words of its verdicts.

use crate::measure::RunRow;
use crate::run::SeedResult;

impl SeedResult {
    pub fn into_row(self) -> RunRow {
        let SeedResult { seed, digest, verdict, checks, metrics, slices, latencies, notes } = self;
        RunRow { seed, digest, verdict, checks, findings: Vec::new(), metrics, slices, latencies, notes }
    }

    pub fn to_rows(results: &[SeedResult]) -> Vec<RunRow> {
        results.iter().cloned().map(SeedResult::into_row).collect()
    }
}

impl RunRow {
    pub fn into_released(self) -> SeedResult {
        let RunRow { seed, digest, verdict, checks, metrics, slices, latencies, notes, .. } = self;
        SeedResult { seed, digest, verdict, checks, metrics, slices, latencies, notes }
    }
}
