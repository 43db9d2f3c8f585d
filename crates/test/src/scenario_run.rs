//! The measurements of one run, for `cargo test` tests of a protocol.

use quorate_engine::panics::NO_PANICS;
use quorate_run::run::RunFailure;
use quorate_run::value::RunRow;
use quorate_scenario::expect::{RunResults, VerdictStatus};
use quorate_scenario::suggest::did_you_mean;

/// One run of a scenario. Created by the methods `run` and `runs` of a test.
#[derive(Clone, Debug)]
pub struct ScenarioRun {
    pub(crate) result: RunRow,
}

impl ScenarioRun {
    /// # Errors
    /// If the protocol has panicked, because the metrics of such a run mean nothing.
    #[doc(hidden)]
    pub fn new(result: RunRow) -> Result<ScenarioRun, RunFailure> {
        match result.check(NO_PANICS) {
            Some(finding) => Err(RunFailure { is_panic: true, ..RunFailure::new("", &finding.evidence) }),
            None => Ok(ScenarioRun { result }),
        }
    }

    pub fn seed(&self) -> u64 {
        self.result.seed
    }

    /// Whether the checks held, and those expectations that a single run can decide.
    pub fn has_held(&self) -> bool {
        self.result.verdict == VerdictStatus::Held
    }

    /// Returns a metric, such as `messages.total` or one of the protocol's own. Times are in seconds, sizes in bytes, and shares
    /// between 0 and 1.
    ///
    /// # Panics
    /// If there is no such metric, or if it has no value in this run.
    #[track_caller]
    pub fn metric(&self, name: &str) -> f64 {
        let Some(value) = self.optional_metric(name) else {
            panic!("{name} has no value in the run with seed {}; optional_metric returns None for such a run", self.seed())
        };
        value
    }

    /// Like [`metric`](Self::metric), but returns `None` if the run has no value, as for a latency if nothing was answered.
    ///
    /// # Panics
    /// If there is no such metric.
    #[track_caller]
    pub fn optional_metric(&self, name: &str) -> Option<f64> {
        if let Some((_, value)) = self.metrics().find(|(known, _)| *known == name) {
            return value;
        }
        if name.contains('(') {
            panic!("{name} was not counted; a run counts messages by a filter only if [expect] uses the same filter");
        }
        let suggestion = did_you_mean(name, self.metrics().map(|(known, _)| known));
        panic!("unknown metric {name:?}{suggestion}\nthe method metrics() and the command list metrics list all metrics")
    }

    /// The names and values of all metrics.
    pub fn metrics(&self) -> impl Iterator<Item = (&str, Option<f64>)> {
        let filtered_counts = self.result.slices.iter().map(|(name, value)| (&**name, *value));
        self.result.metrics.iter().map(|(name, value)| (*name, *value)).chain(filtered_counts)
    }
}
