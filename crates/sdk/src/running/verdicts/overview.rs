//! What the points of an experiment show together: their table, and their comparisons.

use quorate_lab::expect::VerdictStatus;
use quorate_lab::internal::{ComparisonVerdict, GATE_ERROR_RATE, Grid, PointTable, count_with_noun};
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
    pub(crate) gate: Option<GateExtent>,
    /// The seeds that a stored base must have for the next look of the gate, or for all seeds that have run. `None` if it has them.
    pub(crate) base_seeds_wanted: Option<u64>,
}

/// The seeds of a gate on the headline measures.
pub(crate) struct GateExtent {
    pub(crate) seeds: u64,
    pub(crate) seed_limit: u64,
}

impl GateExtent {
    fn to_json(&self) -> Value {
        json!({ "seeds": self.seeds, "seed_limit": self.seed_limit,  "error_rate": GATE_ERROR_RATE })
    }
}

impl Overview {
    pub(super) fn heading(&self) -> String {
        let against = self.base.as_ref().map_or(String::new(), |base| format!(" against {base}"));
        format!("{}{against}: {}", self.file, self.extent)
    }

    pub(crate) fn format(&self, format: fn(&Grid) -> String) -> String {
        let table = self.shows_table.then(|| self.table.grid());
        let mut rows = self.comparisons.clone();
        // Against a base, a failure has a line of its own above the table.
        rows.retain(|row| self.base.is_none() || row.verdict != VerdictStatus::Failed);
        let comparisons = (!rows.is_empty()).then(|| ComparisonVerdict::tabulate(&rows));
        table.iter().chain(&comparisons).map(format).collect::<Vec<_>>().join("\n")
    }

    pub(super) fn describe_gate(&self) -> Option<String> {
        let GateExtent { seeds, seed_limit } = self.gate.as_ref()?;
        let advise = |wanted| format!(" It ran out of stored seeds; to go on, store the base with --seeds {wanted} or more.");
        let advice = self.base_seeds_wanted.map_or_else(String::new, advise);
        let limit = count_with_noun(*seed_limit, "seed");
        let percent = GATE_ERROR_RATE * 100.0;
        Some(format!("The gate used {seeds} of at most {limit}, with an error rate of {percent:.0} %.{advice}"))
    }

    pub(crate) fn to_json(&self) -> Value {
        json!({
               "file": self.file,
                          "base": self.base,
                          "table": self.table.to_json(),
                          "comparisons": self.comparisons.iter().map(ComparisonVerdict::to_json).collect::<Value>(),
                          "gate": self.gate.as_ref().map(GateExtent::to_json),
        "base_seeds_wanted": self.base_seeds_wanted,
                      })
    }
}
