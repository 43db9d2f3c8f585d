//! Puts the failures of a run into sentences, for stories and the titles of diagrams.

use super::RunReport;
use quorate_scenario::expect::{Claim, Comparison, Expectation, ExpectationVerdict, RunResults, Subject};
use quorate_scenario::metrics::{self, Unit};
use quorate_scenario::statistics::LatencyScope;

impl RunReport<'_> {
    /// Like [`RunReport::failures`], but a missed bound has a sentence where that has only the measured value.
    pub fn explained_failures(&self) -> Vec<(String, String)> {
        self.describe_failures(|expectation, result| self.explain_bound(expectation, result))
    }

    /// Returns `None` if the expectation is not a bound.
    fn explain_bound(&self, expectation: &Expectation, result: &ExpectationVerdict) -> Option<String> {
        let observed = result.observed.as_str();
        let Claim::Compare(Comparison { subject, .. }) = &expectation.claim else { return None };
        let measured = expectation
            .claim
            .metric()
            .filter(|metric| !metric.is_condition())
            .and_then(|metric| Some((metric, self.metric(&metric.name)?)));
        let finding = match (measured, subject) {
            (Some((metric, value)), _) => {
                let info = metrics::for_protocol(self.plan.protocol.0).find(|info| info.name == &*metric.name);
                let meaning = info.map_or(String::new(), |info| noun_phrase(info.summary));
                let is_plural = meaning.split(' ').next().is_some_and(|noun| noun.ends_with('s'));
                if value == 0.0 && metric.unit == Unit::Count && is_plural {
                    format!("after {} there are no {meaning}", self.outcome.ended)
                } else if meaning.is_empty() {
                    format!("{} is {observed}", metric.name)
                } else {
                    let (name, text) = (&metric.name, &expectation.text);
                    return Some(format!("{name} is {observed}, expected {text}; {name} measures {meaning}"));
                }
            }
            (None, Subject::Operations(quantile, LatencyScope::Run)) if result.value.is_some_and(f64::is_finite) => {
                format!("the {quantile} of the operations' latencies is {observed}")
            }
            (None, _) => observed.to_string(),
        };
        Some(format!("{finding}; expected {}", expectation.text))
    }
}

/// The first part of a metric's summary, with a small initial.
fn noun_phrase(summary: &str) -> String {
    let mut letters = summary.split([';', ':']).next().unwrap_or(summary).chars();
    letters.next().into_iter().flat_map(char::to_lowercase).chain(letters).collect()
}
