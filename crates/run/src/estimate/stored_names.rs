//! Parses a measure for a stored result, which has only the metrics that its runs measured, and stores it with that result.

use super::Measure;
use quorate_scenario::arithmetic::{Dimension, Node};
use quorate_scenario::expect::{Aggregate, Formula, MetricRef, Names, Place, Term};
use quorate_scenario::metrics;
use quorate_scenario::plan::{Plan, PlanScope};
use serde_json::Value;

pub struct StoredNames {
    columns: Vec<MetricRef>,
    /// The numbers that a sweep varies.
    pub keys: Vec<(MetricRef, Dimension)>,
}

pub struct Refusal {
    pub reason: String,
    /// If the text is valid: its parts that the runs would have to measure.
    pub lacking: Vec<String>,
}

impl From<String> for Refusal {
    fn from(reason: String) -> Refusal {
        Refusal { reason, lacking: Vec::new() }
    }
}

impl StoredNames {
    pub fn new(columns: Vec<MetricRef>) -> StoredNames {
        StoredNames { columns, keys: Vec::new() }
    }

    /// Without the plan, the text can use only stored metrics and varied keys.
    pub fn parse(&self, text: &str, plan: Option<&Plan>) -> Result<Measure, Refusal> {
        let scope = plan.map(PlanScope::of);
        let names = scope.as_ref().map_or(Names::new(Place::Result, None, &[]), |scope| scope.names(Place::Result));
        let measure = Measure::parse(text, names.with_stored(&self.columns, &self.keys)).map_err(|error| error.describe(text))?;
        let is_lacking = |metric: &MetricRef| {
            self.columns.iter().chain(self.keys.iter().map(|(key, _)| key)).all(|own| own.name != metric.name)
        };
        let parts = || measure.formula.parts().filter(|part| part.metric().is_some_and(is_lacking));
        let lacking: Vec<String> = match measure.aggregate {
            Aggregate::Pooled(..) if !plan.is_some_and(Plan::pools_latencies) => vec![text.to_string()],
            Aggregate::EventRate => parts().map(|_| text.to_string()).collect(),
            _ => parts().map(|part| part.text.clone()).collect(),
        };
        let Some(first) = lacking.first() else { return Ok(measure) };
        let alternative = match measure.aggregate {
            Aggregate::Pooled(..) => ", or take a statistic of each run's own quantile, such as mean(op.latency_p99)",
            _ => "",
        };
        Err(Refusal {
            reason: format!("the stored runs did not measure {first}; add it to [measures], and run them again{alternative}"),
            lacking,
        })
    }

    /// Whether the measure may use an entry of `[measures]`, whose dimension only the plan knows.
    pub fn needs_plan(&self, measure: &Measure) -> bool {
        measure.inputs.iter().any(|input| may_be_derived(&input.name) && self.columns.contains(input))
    }
}

impl Measure {
    /// `plan` is the scenario for which the measure was parsed.
    pub fn to_stored(&self, plan: &Plan) -> Value {
        let node = Node::Leaf(Box::new(Term::OverRuns(self.aggregate, self.formula.clone())));
        let whole = Formula { node, dimension: self.dimension, ..self.formula.clone() };
        whole.to_stored(&plan.derived_metrics)
    }

    pub fn from_stored(stored: &Value) -> Option<Measure> {
        Measure::of_formula(&Formula::from_stored(stored)?, Names::new(Place::Result, None, &[])).ok()
    }
}

/// Whether a stored metric can be a named measure, an expected expression or a measure of events. Only those are worth loading the
/// scenario for.
pub fn may_be_derived(name: &str) -> bool {
    let is_of_events = name.split_once('(').is_some_and(|(function, _)| quorate_scenario::events::FUNCTIONS.contains(&function));
    name.starts_with('(')
        || (is_of_events || !name.contains(['.', '(']) && name != "failed")
            && metrics::general_metrics().all(|metric| metric.name != name)
}
