//! The distribution of a metric over seeds, with a seed to open for each part of it.

use quorate_run::report::text::format_value;
use quorate_scenario::metrics::Unit;
use serde_json::{Value, json};

const BINS_MAX: f64 = 20.0;

/// Sorts `(seed, value)` into bins of equal width between the lowest and the highest value. Returns null if no value is finite.
pub(crate) fn histogram(mut runs: Vec<(u64, f64)>, unit: Unit) -> Value {
    runs.retain(|(_, value)| value.is_finite());
    runs.sort_by(|a, b| a.1.total_cmp(&b.1));
    let (Some(&lowest), Some(&highest)) = (runs.first(), runs.last()) else { return Value::Null };
    let span = highest.1 - lowest.1;
    // Each bin of whole numbers covers equally many of them; otherwise an even distribution would look like a comb.
    let is_whole = unit != Unit::Ratio && unit != Unit::Seconds && runs.iter().all(|(_, value)| value.fract() == 0.0);
    let width = if is_whole || span == 0.0 { ((span + 1.0) / BINS_MAX).ceil() } else { span / BINS_MAX };
    let bin_of = |value: f64| ((value - lowest.1) / width).min(BINS_MAX - 1.0) as usize;
    let describe = |(seed, value): (u64, f64)| json!({ "seed": seed.to_string(), "value": format_value(value, unit) });
    let bin = |index: usize| {
        let members =
            &runs[runs.partition_point(|run| bin_of(run.1) < index)..runs.partition_point(|run| bin_of(run.1) <= index)];
        json!({ "count": members.len(), "example": members.get(members.len() / 2).copied().map(describe) })
    };
    let bins: Vec<Value> = (0..=bin_of(highest.1)).map(bin).collect();
    json!({ "lowest": describe(lowest), "highest": describe(highest), "bins": bins })
}
