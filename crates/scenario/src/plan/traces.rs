//! Reads and edits the recorded requests that populations replay.

use super::Plan;
use quorate_engine::setup::Population;
use quorate_engine::workload::{RecordedOperation, RequestTrace};
use serde_json::Value;
use std::sync::Arc;

/// A scenario that quorate writes lists at most this many rows, which fit its size limit. It refers to the file of a longer trace.
pub(crate) const LISTED_ROWS_MAX: u32 = 200_000;

/// A disk fault materialises the record that it hits, with all its values.
pub(crate) const VALUE_BYTES_MAX: u32 = 4 << 20;

impl Plan {
    pub(crate) fn set_request_trace(&mut self, population_index: usize, trace: RequestTrace) {
        let number = self.populations[population_index].population.number;
        self.settings.request_traces.insert(number, Arc::new(trace));
    }

    /// Changes the paths by which [`Plan::to_json`] refers to the files of long traces.
    pub fn relocate_traces(&mut self, relocate: impl Fn(&str) -> String) {
        for index in 0..self.populations.len() {
            let Some(trace) = self.request_trace(&self.populations[index].population) else { continue };
            let Some(mut table) = reference_table(trace) else { continue };
            table["file"] = relocate(table["file"].as_str().unwrap_or_default()).into();
            self.set_request_trace(index, RequestTrace { reference: Some(table.to_string()), ..trace.clone() });
        }
    }

    pub fn request_trace(&self, population: &Population) -> Option<&RequestTrace> {
        self.settings.request_trace(population).map(Arc::as_ref)
    }

    /// The number of rows of the population's trace that are due before it stops; 0 without a trace.
    pub fn rows_due(&self, population: &Population) -> usize {
        let length = population.until.0.saturating_sub(population.from.0);
        self.request_trace(population).map_or(0, |trace| trace.rows_within(length))
    }

    /// Whether the population's trace and another long one number their text keys together. A scenario that refers to the file
    /// of either gets the same numbers only if it refers to both.
    pub fn shares_key_numbers(&self, population: &Population) -> bool {
        let first_key = |population: &Population| reference_table(self.request_trace(population)?)?.get("first-key").cloned();
        let Some(own) = first_key(population) else { return false };
        self.populations.iter().filter(|entry| first_key(&entry.population).as_ref() == Some(&own)).count() > 1
    }

    /// Keeps those rows of a population's trace that are due, and for which `is_kept` holds.
    pub fn retain_rows(&mut self, population_index: usize, mut is_kept: impl FnMut() -> bool) {
        let population = &self.populations[population_index].population;
        let Some(trace) = self.request_trace(population).filter(|_| !self.shares_key_numbers(population)) else { return };
        let rows: Vec<u32> = (0..self.rows_due(population) as u32).filter(|_| is_kept()).collect();
        // The rows of a long trace would not fit into a scenario, whereas its file serves for any number of first rows.
        let is_prefix = rows.len() == self.rows_due(population);
        if rows.len() < trace.row_count as usize && !(is_prefix && rows.len() > LISTED_ROWS_MAX as usize) {
            self.set_request_trace(population_index, select_rows(trace, &rows));
        }
    }
}

/// The table that refers to the file of a long trace.
pub(crate) fn reference_table(trace: &RequestTrace) -> Option<Value> {
    Some(serde_json::from_str(trace.reference.as_ref()?).expect("a reference is JSON"))
}

/// A trace of these rows only. It no longer equals any file.
pub(crate) fn select_rows(trace: &RequestTrace, rows: &[u32]) -> RequestTrace {
    fn select<T: Copy>(column: &[T], rows: &[u32]) -> Vec<T> {
        rows.iter().filter_map(|row| column.get(*row as usize).copied()).collect()
    }
    with_mean_size(RequestTrace {
        row_count: rows.len() as u32,
        times: select(&trace.times, rows),
        operations: select(&trace.operations, rows),
        keys: select(&trace.keys, rows),
        sizes: select(&trace.sizes, rows),
        service_times: select(&trace.service_times, rows),
        speed_ppm: trace.speed_ppm,
        mean_size: None,
        reference: None,
    })
}

pub(crate) fn with_mean_size(trace: RequestTrace) -> RequestTrace {
    let may_write = |row: &usize| trace.operations.get(*row).is_none_or(|operation| *operation == RecordedOperation::Update);
    let rows = (0..trace.sizes.len()).filter(may_write);
    let total: u64 = rows.clone().map(|row| u64::from(trace.sizes[row])).sum();
    let mean = total.checked_div(rows.count() as u64).map(|mean| (mean as u32).min(VALUE_BYTES_MAX));
    RequestTrace { mean_size: mean.map(quorate_engine::wire::ValueSize::new), ..trace }
}
