//! Chooses the waits that a bill covers: those that the user names, or those behind a missed bound.

use quorate_engine::OpId;
use quorate_engine::event_queries::Query;
use quorate_scenario::events::EventStatistic;
use quorate_scenario::expect::{Claim, Comparison, Expectation, MetricRef, Subject};
use quorate_scenario::metrics::Unit;
use quorate_scenario::metrics::headlines::{CATCHUP_TIME, PROPAGATION_MAX, PROPAGATION_P50};
use quorate_scenario::metrics::{Kind, Statistic};
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::{LatencyScope, Quantile};
use std::str::FromStr;
use std::sync::Arc;

/// What a bill explains.
#[derive(Clone, PartialEq, Debug)]
pub struct BillSubject {
    pub(super) source: Source,
    pub(super) part: Part,
    /// A latency that the protocol measures by itself, for which the operations stand in.
    pub(super) replaced_metric: Option<Arc<str>>,
}

#[derive(Clone, PartialEq, Debug)]
pub(super) enum Source {
    Operation(OpId),
    /// The answered ones.
    Operations(LatencyScope),
    Convergence(ConvergenceStart),
    /// With the name of the measure.
    Events(String, Box<Query>),
    /// The name of a headline measure of propagation or of catching up.
    Headline(&'static str),
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum ConvergenceStart {
    Update,
    Repair,
    Invocation,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Part {
    All,
    Fastest,
    Slowest,
    SlowestHundredth,
    /// The one wait whose length is the quantile.
    At(Quantile),
}

impl FromStr for BillSubject {
    type Err = String;

    fn from_str(text: &str) -> Result<BillSubject, String> {
        let part = match (text, text.parse()) {
            (_, Ok(number)) => return Ok(BillSubject::operation(OpId(number))),
            ("all", _) => Part::All,
            ("slowest", _) => Part::Slowest,
            ("tail", _) => Part::SlowestHundredth,
            _ => return Err("write the number of an operation, slowest, all, or tail for the slowest hundredth".to_string()),
        };
        Ok(BillSubject::new(Source::Operations(LatencyScope::Run), part))
    }
}

impl BillSubject {
    fn new(source: Source, part: Part) -> BillSubject {
        BillSubject { source, part, replaced_metric: None }
    }

    pub(crate) fn operation(operation: OpId) -> BillSubject {
        BillSubject::new(Source::Operation(operation), Part::All)
    }

    pub(crate) fn convergence(start: ConvergenceStart) -> BillSubject {
        BillSubject::new(Source::Convergence(start), Part::All)
    }

    /// Whether the bill covers all operations in place of a protocol's own metric, whose waits are unknown.
    pub fn is_substitute(&self) -> bool {
        self.replaced_metric.is_some()
    }

    /// `None` unless the expectation bounds a latency, convergence or the time between events.
    pub fn of_expectation(plan: &Plan, expectation: &Expectation) -> Option<BillSubject> {
        BillSubject::of_claim(plan, &expectation.claim)
    }

    fn of_claim(plan: &Plan, claim: &Claim) -> Option<BillSubject> {
        let Claim::Compare(Comparison { subject, .. }) = claim else { return None };
        match subject {
            Subject::Rate(condition) => BillSubject::of_claim(plan, condition),
            &Subject::Operations(quantile, scope) => Some(BillSubject::new(Source::Operations(scope), Part::At(quantile))),
            _ => claim.inputs().iter().find_map(|metric| BillSubject::of_metric(plan, metric)),
        }
    }

    fn of_metric(plan: &Plan, metric: &MetricRef) -> Option<BillSubject> {
        if let Some(measure) = plan.event_measure(metric) {
            let measure = measure.ok().filter(|measure| measure.unit == Unit::Seconds)?;
            let part = match measure.statistic {
                EventStatistic::Min => Part::Fastest,
                EventStatistic::Max => Part::Slowest,
                EventStatistic::Quantile(quantile) => Part::At(quantile),
                EventStatistic::Count | EventStatistic::Unfinished | EventStatistic::Sum | EventStatistic::Mean => Part::All,
            };
            return Some(BillSubject::new(Source::Events(measure.name, Box::new(measure.query)), part));
        }
        let operations = |part| BillSubject::new(Source::Operations(metric.meaning.scope), part);
        let headline = |name, part| BillSubject::new(Source::Headline(name), part);
        Some(match &*metric.name {
            // Probes see a program's state, but not the step that changed it.
            PROPAGATION_P50 | PROPAGATION_MAX | CATCHUP_TIME if plan.protocol.is_opaque => return None,
            PROPAGATION_P50 => headline(PROPAGATION_P50, Part::At(Quantile::P50)),
            PROPAGATION_MAX => headline(PROPAGATION_MAX, Part::Slowest),
            CATCHUP_TIME => headline(CATCHUP_TIME, Part::Slowest),
            "convergence.time" | "convergence.rounds" => BillSubject::convergence(ConvergenceStart::Update),
            "convergence.after_heal" => BillSubject::convergence(ConvergenceStart::Repair),
            _ if metric.meaning.kind == Kind::Latency => operations(match metric.meaning.statistic {
                Statistic::Quantile(quantile) => Part::At(quantile),
                Statistic::Max => Part::Slowest,
                Statistic::Min => Part::Fastest,
                Statistic::Mean | Statistic::StandardDeviation => Part::All,
            }),
            _ if metric.unit == Unit::Seconds && metric.meaning.kind == Kind::OfAnswers => {
                BillSubject { replaced_metric: Some(metric.name.clone()), ..operations(Part::All) }
            }
            _ => return None,
        })
    }
}

impl Part {
    /// `sorted` begins with the shortest wait, and is not empty.
    pub(super) fn select<T>(self, sorted: &[T]) -> &[T] {
        let count = sorted.len();
        match self {
            Part::All => sorted,
            Part::Fastest => &sorted[..1],
            Part::Slowest => &sorted[count - 1..],
            Part::SlowestHundredth => &sorted[count - count.div_ceil(100)..],
            Part::At(quantile) => &sorted[quantile.rank(count as u64) as usize - 1..][..1],
        }
    }
}
