//! What the points of an experiment show together: their table, and their comparisons.

use quorate_lab_core::compare::looks::{GATE_ERROR_RATE, share_that_may_be_missed};
use quorate_lab_core::compare::verdict::ComparisonVerdict;
use quorate_lab_core::figures::sweep::point_table::PointTable;
use quorate_run::report::grid::Grid;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::numbers::count_with_noun;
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
}

/// The seeds of a check against a base.
pub(crate) struct GateExtent {
    pub(crate) seeds: u64,
    pub(crate) seed_limit: u64,
    pub(crate) verdict: VerdictStatus,
    /// The seeds that a stored base must have for the gate's next step. `None` if it has them.
    pub(crate) base_seeds_wanted: Option<u64>,
}

impl GateExtent {
    /// `has_compared` is false if a comparison was withdrawn, so that any change may have been missed.
    fn describe(&self, has_compared: bool) -> String {
        let (seeds, limit) = (self.seeds, count_with_noun(self.seed_limit, "seed"));
        let mut text =
            format!("The gate used {seeds} of at most {limit}, with an error rate of {:.0} %.", GATE_ERROR_RATE * 100.0);
        if self.verdict == VerdictStatus::Held && has_compared {
            let percent = (share_that_may_be_missed(seeds) * 1e3).ceil() / 10.0;
            text += &format!(" It may have missed a change in under {percent} % of runs.");
        }
        if let Some(wanted) = self.base_seeds_wanted.filter(|_| self.verdict != VerdictStatus::Failed) {
            text += &format!(" It ran out of stored seeds; to go on, store the base with --seeds {wanted} or more.");
        }
        text
    }

    fn to_json(&self) -> Value {
        let may_miss = share_that_may_be_missed(self.seeds);
        json!({ "seeds": self.seeds, "seed_limit": self.seed_limit, "error_rate": GATE_ERROR_RATE, "may_miss": may_miss })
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
        let has_compared = self.comparisons.iter().all(|comparison| comparison.verdict == VerdictStatus::Held);
        self.gate.as_ref().filter(|_| !self.comparisons.is_empty()).map(|gate| gate.describe(has_compared))
    }

    pub(crate) fn to_json(&self) -> Value {
        json!({
            "file": self.file,
            "base": self.base,
            "table": self.table.to_json(),
            "comparisons": self.comparisons.iter().map(ComparisonVerdict::to_json).collect::<Value>(),
            "gate": self.gate.as_ref().map(GateExtent::to_json),
            "base_seeds_wanted": self.gate.as_ref().and_then(|gate| gate.base_seeds_wanted),
        })
    }
}
