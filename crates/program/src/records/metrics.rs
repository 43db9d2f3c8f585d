//! Pools the values that programs report under each name, over all nodes and the whole run.

use crate::envelope::{Fields, excerpt};
use quorate_engine::collections::ChunkMap;
use quorate_harness::options::metric_of_table;

pub(super) const KEY: &str = "quorate_metric";

const METRICS_MAX: usize = 200;
const NAME_LENGTH_MAX: usize = 60;

#[derive(Default)]
pub(super) struct Metrics(ChunkMap<String, Totals>);

struct Totals {
    max: f64,
    min: f64,
    sum: f64,
    count: f64,
}

impl Metrics {
    /// The error follows the words "wrote a record that".
    pub(super) fn add(&mut self, record: &str) -> Result<(), String> {
        let fields: Fields<'_> = serde_json::from_str(record)
            .map_err(|_| format!("has no object under {KEY:?}; write {{{KEY:?}: {{\"queue_length\": 7}}}}"))?;
        for (name, value) in fields {
            let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "_.".contains(letter);
            let is_word = |word: &str| word.starts_with(|first: char| first.is_ascii_alphabetic()) && word.chars().all(is_plain);
            if name.len() > NAME_LENGTH_MAX || !name.split('-').all(is_word) {
                let rule =
                    format!("begin it with a letter, and use at most {NAME_LENGTH_MAX} letters, digits, dots and underscores");
                return Err(format!("names a metric {:?}; {rule}", excerpt(&name)));
            }
            let number = value.get().parse::<f64>().ok().filter(|number| number.is_finite());
            let value =
                number.ok_or_else(|| format!("gives the metric {name} the value {}; write a number", excerpt(value.get())))?;
            if self.0.len() == METRICS_MAX && !self.0.contains_key(&name) {
                return Err(format!("names more than {METRICS_MAX} metrics; keep their names constant"));
            }
            let totals = self.0.entry(name).or_insert(Totals { max: value, min: value, sum: 0.0, count: 0.0 });
            (totals.max, totals.min) = (totals.max.max(value), totals.min.min(value));
            totals.sum += value;
            totals.count += 1.0;
        }
        Ok(())
    }

    /// `quorate-scenario` declares these metrics, because their names would be empty columns in the results of other programs.
    pub(super) fn values(&self) -> impl Iterator<Item = (&'static str, f64)> {
        self.0.iter().flat_map(|(name, &Totals { max, min, sum, count })| {
            [
                ("program.max", max),
                ("program.min", min),
                ("program.mean", sum / count),
                ("program.sum", sum),
                ("program.count", count),
            ]
            .map(|(metric, value)| (metric_of_table(metric, name), value))
        })
    }
}
