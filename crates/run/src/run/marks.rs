//! Counts in how many runs each mark of `Context::reached` was reached.

use quorate_engine::collections::ChunkMap;
use serde_json::{Value, json};

/// For each mark, the number of runs that reached it.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct MarkTally(pub(crate) ChunkMap<&'static str, u64>);

impl MarkTally {
    /// Adds the [marks](quorate_engine::observations::Observations::marks) of one run.
    pub fn add_run(&mut self, marks: &[(&'static str, u64)]) {
        marks.iter().for_each(|(mark, count)| *self.0.entry(mark).or_default() += u64::from(*count > 0));
    }

    /// Adds the key `marks` to a JSON report, unless the protocol has none.
    pub fn add_to_json(&self, report: &mut Value) {
        if !self.0.is_empty() {
            report["marks"] = self.0.iter().map(|(mark, runs)| json!({ "name": mark, "runs": runs })).collect();
        }
    }
}
