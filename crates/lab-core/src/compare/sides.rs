//! The estimates of a measure before and after a change. They cover all paired runs, also those that a test has to leave out.

use super::{ComparisonRules, Finding, MetricComparison};
use quorate_run::estimate::Estimate;
use quorate_run::value::MARK;
use quorate_scenario::statistics::share_interval;
use serde_json::Value;

/// A latency is no better if the share of the operations that no running node has answered rises by more.
const UNSERVED_RISE_MAX: f64 = 0.01;

#[derive(Clone, Debug)]
pub struct Sides(pub(super) [Estimate; 2]);

impl Sides {
    /// The lines that explain the marks, except those on the operations behind a latency.
    pub fn notes(&self) -> Vec<String> {
        self.label(Estimate::notes_on_runs)
    }

    /// Those of [`Sides::notes`] that concern only this measure.
    pub fn remarks(&self) -> Vec<String> {
        self.label(|estimate| Estimate { caveats: Default::default(), ..estimate.clone() }.notes_on_runs())
    }

    /// The others, which concern all values of the runs.
    pub fn caveats(&self) -> Vec<String> {
        self.label(|estimate| estimate.caveats.lines())
    }

    fn label(&self, lines_of: fn(&Estimate) -> Vec<String>) -> Vec<String> {
        let [before, after] = self.0.each_ref().map(lines_of);
        let labelled = |side: &str, lines: &[String]| Vec::from_iter(lines.iter().map(|line| format!("{MARK} {side}: {line}")));
        if before == after {
            labelled("before and after", &after)
        } else {
            [labelled("before", &before), labelled("after", &after)].concat()
        }
    }

    /// Like [`MetricComparison::describe`], with the marks.
    pub fn describe(&self, comparison: &MetricComparison) -> String {
        let [before, after] = &self.0;
        let (old, new) = comparison.means.unzip();
        if before.differs_from(old) || after.differs_from(new) {
            return format!("{} -> {}; in the complete pairs: {}", before.text(), after.text(), comparison.describe());
        }
        comparison.describe_with_marks([before.mark(), after.mark()])
    }

    /// The test leaves out the seeds with an unfinished run, so a change with such runs may only seem better. A regression stands
    /// in any case: the seeds that finished on both sides did get slower.
    pub fn withhold_win(&self, comparison: &mut MetricComparison, rules: &ComparisonRules) {
        let ([before, after], lost, gained) = (&self.0, comparison.lost, comparison.gained);
        let finishes_more = lost + gained > 0 && share_interval(lost, lost + gained, rules.level()).high < 0.5;
        let is_flattered = after.omits_unfinished() || after.coverage.never > before.coverage.never;
        if comparison.finding == Finding::Better && is_flattered && !finishes_more {
            comparison.finding = Finding::NotSignificant;
        }
        if self.is_due_to_outage(comparison) {
            comparison.finding = Finding::NotSignificant;
        }
    }

    /// A latency leaves out the operations that timed out, and a node that is down refuses at once. So an outage can only lower it.
    fn is_due_to_outage(&self, comparison: &MetricComparison) -> bool {
        let [before, after] = self.0.each_ref().map(|side| side.coverage.unserved_share);
        let Some((old, _)) = comparison.means else { return false };
        match comparison.finding {
            Finding::Better => after - before > UNSERVED_RISE_MAX,
            // This is the rise if the operations that are now served had all counted as 0.
            Finding::Worse | Finding::Regression => {
                after < before && comparison.change.low <= old * (before - after) / (1.0 - before)
            }
            _ => false,
        }
    }

    pub fn add_to_json(&self, comparison: &mut Value) {
        comparison["estimate_before"] = self.0[0].to_json();
        comparison["estimate_after"] = self.0[1].to_json();
    }
}
