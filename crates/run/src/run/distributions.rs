//! Reads the values of a [`Distribution`] from a run.

use super::RunReport;
use quorate_engine::event_queries::Query;
use quorate_engine::observations::Summary;
use quorate_engine::time::Nanos;
use quorate_scenario::events::{Missing, has_unseen_updates};
use quorate_scenario::expect::RunResults;
use quorate_scenario::plan::distribution::{Distribution, DistributionSource};
use quorate_scenario::statistics::{Latencies, Unserved};

impl RunReport<'_> {
    /// The values in ns, bytes or events. `distribution` must be among the plan's.
    ///
    /// # Errors
    /// Fails if the values that this seed has drawn do not suit the measure, or if the run does not see its updates arrive.
    pub fn distribution(&self, distribution: &Distribution) -> Result<Latencies, String> {
        let query = match distribution.source(self.plan)? {
            DistributionSource::Operations(scope) => return Ok(Latencies::select(self.latencies(), scope).into_owned()),
            DistributionSource::Query(query) => *query,
        };
        if (query.period_of_updates().is_some() || matches!(query, Query::CatchUp { .. })) && has_unseen_updates(self.whole()) {
            return Err(Missing::UnseenUpdates.to_string());
        }
        let answer = self.answer_to(&query).expect("the plan has asked the query");
        let unserved = Unserved {
            abandoned_count: answer.unfinished_count - answer.open_waits.count(),
            in_flight: histogram(&answer.open_waits),
            ..Unserved::default()
        };
        Ok(histogram(answer.finished()).with_unserved(unserved))
    }
}

fn histogram(values: &Summary) -> Latencies {
    Latencies::from_counts(values.buckets().map(|(largest, count)| (largest as Nanos, count)))
}
