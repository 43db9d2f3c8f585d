//! A *variable* is one measure whose distribution a figure shows. This resolves it against a plan, and finds the words for it.

use crate::figures::labels::{capitalise, counted_per_second, expression_label, metric_label};
use quorate_engine::event_queries::{EventSource, Query};
use quorate_run::estimate::Measure;
use quorate_run::run::RunReport;
use quorate_run::value::RunRow;
use quorate_scenario::expect::{Aggregate, ClaimBuilder, Place, Statistic};
use quorate_scenario::metrics::{Meaning, Unit};
use quorate_scenario::monitoring::check_inputs;
use quorate_scenario::plan::distribution::{Distribution, DistributionSource, Individuals};
use quorate_scenario::plan::{Plan, PlanScope};
use quorate_scenario::statistics::Latencies;

pub(in crate::figures) const NO_STATISTIC: &str = "a distribution shows the value of each run; name a metric without a statistic";

#[derive(Clone, PartialEq, Debug)]
pub struct Variable {
    /// As the user wrote it.
    pub(super) text: String,
    /// Its entry in a legend.
    pub(super) legend: String,
    pub(super) unit: Unit,
    pub(super) per_second: Option<&'static str>,
    pub(super) words: Words,
}

/// How a figure speaks of a variable.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Words {
    /// What has a value, in the singular.
    pub(super) individual: &'static str,
    /// The label of the axis of values.
    pub(super) quantity: String,
    /// The label of the axis of shares.
    pub(super) share: &'static str,
    /// Describes the individuals without a value.
    pub(super) unfinished: &'static str,
    pub(super) title: String,
}

/// Reads a variable from the runs of one plan.
#[derive(Clone, Debug)]
pub(super) enum Meter {
    OfRun(Box<Measure>),
    WithinRun(Distribution),
    /// The plan's protocol lacks the measure.
    Absent,
}

/// What one run adds to a distribution.
#[derive(Clone, PartialEq, Debug)]
pub enum Reading {
    /// An unfinished run is infinite.
    OfRun(Option<f64>),
    WithinRun(Latencies),
    Absent,
}

impl Meter {
    /// # Errors
    /// Fails if the run cannot tell the values.
    pub(super) fn read(&self, report: &RunReport<'_>, row: Option<&RunRow>) -> Result<Reading, String> {
        Ok(match self {
            Meter::OfRun(measure) => {
                Reading::OfRun(measure.read(row.expect("a figure over runs has their rows")).and_then(|value| value.listed))
            }
            Meter::WithinRun(distribution) => Reading::WithinRun(report.distribution(distribution)?),
            Meter::Absent => Reading::Absent,
        })
    }
}

impl Variable {
    /// Makes the runs of `plan` measure `text`: for each of the individuals, or without these once for each run.
    ///
    /// # Errors
    /// Fails unless each has its own value. The plan is then unchanged.
    pub(super) fn measure(plan: &mut Plan, text: &str, over: Option<Individuals>) -> Result<(Variable, Meter), String> {
        let scope = PlanScope::of(plan);
        let names = scope.names(Place::Result);
        let formula = names.parse(text).map_err(|error| error.describe(text))?;
        let legend = if names.named(text).is_some() { text.replace('_', " ") } else { text.to_string() };
        if let Some(over) = over {
            let metric =
                formula.metric().ok_or("a distribution within runs takes one measure, without statistics or arithmetic")?;
            let distribution = Distribution { metric: metric.clone(), over };
            let words = Words::within_runs(&distribution.source(plan)?);
            let variable = Variable { text: text.to_string(), legend, unit: metric.unit, per_second: None, words };
            plan.distributions.push(distribution.clone());
            return Ok((variable, Meter::WithinRun(distribution)));
        }
        if formula.over_runs().is_some() {
            return Err(NO_STATISTIC.to_string());
        }
        check_inputs(plan, &formula.inputs())?;
        let metric = ClaimBuilder::new(names).metric(&formula).map_err(|error| error.describe(text))?;
        plan.add_inputs_of(&formula);
        let measure = Measure::new(Aggregate::Statistic(Statistic::Mean), formula);
        Ok((Variable::of_runs(text, metric.unit, metric.meaning), Meter::OfRun(Box::new(measure))))
    }

    pub(in crate::figures) fn of_runs(text: &str, unit: Unit, meaning: Meaning) -> Variable {
        let quantity = if text.contains(['(', ' ']) { expression_label(text) } else { metric_label(text) };
        let words = Words::new("run", &quantity, "runs with at most this value", "unfinished", &capitalise(&quantity));
        Variable { text: text.to_string(), legend: quantity, unit, per_second: counted_per_second(meaning), words }
    }

    /// The latency of all operations.
    pub(in crate::figures) fn of_operations() -> Variable {
        let text = Individuals::Operations.default_measure().to_string();
        Variable { legend: text.clone(), text, unit: Unit::Seconds, per_second: None, words: Words::of_operations() }
    }

    pub(super) fn is_of_runs(&self) -> bool {
        self.words.individual == "run"
    }

    /// Plain numbers are comparable only if they count the same thing, as `messages.total` and `messages(kind = append)` do.
    pub(super) fn can_share_axis(&self, other: &Variable) -> bool {
        let kind = |variable: &Variable| (variable.unit, variable.per_second.is_some(), variable.words.individual);
        let [counted, counted_by_other] = [self, other].map(|variable| variable.text.split(['.', '(']).next());
        let counts_the_same = counted == counted_by_other || self.words == other.words;
        kind(self) == kind(other) && (self.unit != Unit::Count || counts_the_same)
    }
}

impl Words {
    fn new(individual: &'static str, quantity: &str, share: &'static str, unfinished: &'static str, title: &str) -> Words {
        Words { individual, quantity: quantity.to_string(), share, unfinished, title: title.to_string() }
    }

    fn of_operations() -> Words {
        let share = "operations answered within this time";
        Words::new("operation", "latency", share, "unanswered", "How long clients wait for answers")
    }

    fn within_runs(source: &DistributionSource) -> Words {
        let DistributionSource::Query(query) = source else { return Words::of_operations() };
        let since = |is_since_request| if is_since_request { "time since the request" } else { "time since the update began" };
        let of_nodes = |quantity: &str| {
            Words::new("node", quantity, "nodes with at most this value", "", &format!("{} by node", capitalise(quantity)))
        };
        match &**query {
            Query::Waits(events) if events.source == EventSource::Operations => Words::of_operations(),
            Query::Waits(events) if events.source == EventSource::Messages => {
                let share = "messages that arrive within this time";
                Words::new("message", "latency", share, "lost or still queued", "How long messages take")
            }
            Query::Waits(_) => {
                let share = "forced writes that end within this time";
                Words::new("forced write", "latency", share, "unfinished", "How long forced writes take")
            }
            Query::Sizes(_) => Words::new("message", "size", "messages of at most this size", "", "How large messages are"),
            Query::SentBytes => of_nodes("bytes sent"),
            Query::Totals { events, is_of_bytes, is_by_receiver, .. } => {
                let counted = match events.source {
                    EventSource::Messages if *is_of_bytes => "bytes",
                    EventSource::Messages => "messages",
                    EventSource::ForcedWrites => return of_nodes("forced writes"),
                    EventSource::Operations => return of_nodes("operations"),
                    EventSource::Facts => return of_nodes("protocol events"),
                    EventSource::Faults => return of_nodes("faults"),
                };
                of_nodes(&format!("{counted} {}", if *is_by_receiver { "addressed to it" } else { "sent" }))
            }
            Query::Arrivals { is_since_request, .. } => {
                let share = "replicas that have got the update";
                Words::new("arrival", since(*is_since_request), share, "missing", "When updates reach the replicas")
            }
            Query::Spread { is_since_request, .. } => {
                let share = "updates that have spread";
                Words::new("update", since(*is_since_request), share, "unfinished", "How long updates take to spread")
            }
            _ => Words::new("wait", "time", "waits that end within this time", "unfinished", "How long the waits last"),
        }
    }
}
