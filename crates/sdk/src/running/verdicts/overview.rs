//! What the points of an experiment show together: their table, and their comparisons.

use quorate_lab::internal::{ComparisonVerdict, Grid, PointTable};
use serde_json::{Value, json};

pub(crate) struct Overview {
    pub(crate) file: String,
    pub(crate) base: Option<String>,
    /// Says how many points and which seeds ran.
    pub(crate) extent: String,
    pub(crate) table: PointTable,
    /// False if there is one point, whose values the comparisons show.
    pub(crate) shows_table: bool,
    pub(crate) comparisons: Vec<ComparisonVerdict>,
}

impl Overview {
    pub(super) fn heading(&self) -> String {
        let against = self.base.as_ref().map_or(String::new(), |base| format!(" against {base}"));
        format!("{}{against}: {}", self.file, self.extent)
    }

    pub(crate) fn format(&self, format: fn(&Grid) -> String) -> String {
        let table = self.shows_table.then(|| self.table.grid());
        let comparisons = (!self.comparisons.is_empty()).then(|| ComparisonVerdict::tabulate(&self.comparisons));
        table.iter().chain(&comparisons).map(format).collect::<Vec<_>>().join("\n")
    }

    pub(crate) fn to_json(&self) -> Value {
        json!({
            "file": self.file,
            "base": self.base,
            "table": self.table.to_json(),
            "comparisons": self.comparisons.iter().map(ComparisonVerdict::to_json).collect::<Value>(),
        })
    }
}
