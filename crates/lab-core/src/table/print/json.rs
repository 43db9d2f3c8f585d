//! Formats a table's report as JSON.

use crate::table::report::RowReport;
use crate::table::{Cell, CellVerdict, FailedCheck, TableReport};
use quorate_run::report::json::{interval_json, number_json};
use quorate_scenario::metrics::unit_name;
use serde_json::{Value, json};

impl TableReport {
    /// Values are in the unit of their metric; missing ones are null.
    pub fn to_json(&self) -> Value {
        let data = self.to_data();
        let mut document = json!({
            "quorate": env!("CARGO_PKG_VERSION"),
            "table": self.name,
            "summary": self.summary,
            "question": self.question,
            "answer": data.answer(),
            "source": self.source,
            "word": self.source_kind.name(),
            "note": self.note,
            "parameters": self.setting.parameters_json(),
            "overrides": self.setting.overrides_json(),
            "runs": self.runs,
            "columns": self.columns,
            "rows": data.rows.iter().map(|row| self.row_json(row)).collect::<Vec<Value>>(),
        });
        self.comparison.iter().for_each(|comparison| comparison.extend_json(self, &mut document));
        document
    }

    fn row_json(&self, row: &RowReport) -> Value {
        let cells: Vec<Value> = row.cells.iter().map(cell_json).collect();
        let mut json = json!({ "name": row.name, "measure": row.measure, "note": row.note, "cells": cells });
        json["basis"] = json!(row.basis().name());
        if let Some(fit) = &row.growth {
            json["growth"] = json!({ "claimed": fit.claimed.text(), "exponent": cell_json(&fit.cell) });
        }
        // A table of published bugs also stores each value directly in the row, under the name of its column.
        if self.is_museum {
            for (column, cell) in self.columns.iter().zip(&row.cells) {
                let claimed = cell.claimed.as_ref().map(|(value, _)| *value);
                json[column] = json!(cell.measured.or(claimed).map(number_json));
            }
        }
        json
    }
}

fn cell_json(cell: &Cell) -> Value {
    let failed_check = |FailedCheck { name, failed, first_failed_seed }: &FailedCheck| json!({ "name": name, "failed": failed, "first_failed_seed": first_failed_seed });
    let provenance = cell.provenance.as_ref();
    let mut json = json!({
        "claimed": cell.claimed.as_ref().map(|(value, _)| number_json(*value)),
        "closed_form": cell.closed_form.map(number_json),
        "measured": cell.measured.map(number_json),
        "interval": cell.interval.map(interval_json),
        "verdict": cell.verdict.map(CellVerdict::name),
        "note": (!cell.notes.is_empty()).then(|| cell.notes.join("; ")),
        "overloaded": cell.is_overloaded,
        "unit": cell.unit.map(unit_name),
        "tolerance": cell.tolerance,
        "failed_checks": cell.failed_checks.iter().map(failed_check).collect::<Vec<Value>>(),
        "scenario": provenance.map(|runs| &runs.scenario),
        "parameters": provenance.map(|runs| runs.setting.parameters_json()),
        "set": provenance.map(|runs| &runs.set),
        "seeds": provenance.map(|runs| runs.seeds),
        "first_seed": provenance.map(|runs| runs.first_seed),
        "digest": provenance.map(|runs| runs.digest.to_string()),
    });
    if let Some(estimate) = &cell.estimate {
        json["estimate"] = estimate.to_json();
    }
    json
}
