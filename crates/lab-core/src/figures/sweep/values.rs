//! Reads what a figure or a table of a sweep shows at each of its points.

use super::measure::{Read, SweepMeasure, share_of_runs};
use super::shown::{Shown, comparison};
use crate::figures::{OVERLOADED_METRIC, is_overloaded};
use crate::sweep::{Manifest, PointVerdict};
use quorate_run::estimate::{Estimate, Statistics};
use quorate_run::value::refused_percent;
use quorate_run::value::{Concern, Unanswered};
use quorate_scenario::statistics::Support;

/// Each list has an entry for every point.
pub(super) struct Values {
    /// A list for each thing that is shown.
    pub(super) estimates: Vec<Vec<Estimate>>,
    pub(super) overloaded: Vec<bool>,
    /// The operations that the first latency omits, if their share is large.
    pub(super) unanswered: Vec<Option<Unanswered>>,
    /// The percentage of refusals among the answers, if it is large.
    pub(super) refused: Vec<Option<f64>>,
}

impl Values {
    /// Reads `count` points, on which `verdicts` are the verdicts if it is not empty.
    pub(super) fn read<E>(
        manifest: &Manifest,
        shown: &[&Shown],
        count: usize,
        verdicts: &[PointVerdict],
        read: Read<'_, E>,
    ) -> Result<Values, E> {
        let scope = shown.iter().find_map(|shown| shown.latency_scope());
        let mut names = vec![OVERLOADED_METRIC, "ops.ok", "ops.refused"];
        names.extend(scope.into_iter().flat_map(Unanswered::metrics_of).filter(|name| !["ops.ok", "ops.refused"].contains(name)));
        let counters: Vec<SweepMeasure> = names.iter().filter_map(|name| SweepMeasure::of_column(manifest, name)).collect();
        let measures = shown.iter().filter_map(|shown| if let Shown::Measure(measure) = shown { Some(&**measure) } else { None });
        let mut lists = read(&counters.iter().chain(measures).collect::<Vec<_>>())?.into_iter();
        let counts: Vec<(&SweepMeasure, Vec<Estimate>)> = counters.iter().zip(&mut lists).collect();
        let total = |name: &str, point: usize| {
            let estimate = counts.iter().find(|(counter, _)| counter.metric() == name).and_then(|(_, list)| list.get(point));
            estimate.map_or(0.0, |estimate| estimate.number().unwrap_or(0.0) * estimate.statistics.count as f64)
        };
        let estimates_of = |shown: &&Shown| {
            let nothing = Estimate::of(Statistics::default(), shown.unit(), Support::Real);
            let mut estimates: Vec<Estimate> = match shown {
                Shown::Measure(_) => lists.next().unwrap_or_default(),
                Shown::Expectation(expectation) => verdicts
                    .iter()
                    .map(|point| judged_value(point, &expectation.name, manifest.seeds).unwrap_or(nothing.clone()))
                    .collect(),
            };
            estimates.resize(count, nothing);
            estimates.into_iter().map(|estimate| Estimate { period: shown.period(), ..estimate }).collect()
        };
        let estimates = shown.iter().map(estimates_of).collect();
        let refused = |point| {
            refused_percent(total("ops.ok", point) / manifest.seeds as f64, total("ops.refused", point) / manifest.seeds as f64)
        };
        Ok(Values {
            estimates,
            overloaded: (0..count)
                .map(|point| is_overloaded(libm::round(total(OVERLOADED_METRIC, point)) as u64, manifest.seeds))
                .collect(),
            unanswered: (0..count).map(|point| Unanswered::in_scope(scope?, |name| total(name, point))).collect(),
            refused: (0..count).map(refused).collect(),
        })
    }
}

/// The value of a check is the share of the runs that violate it.
fn judged_value(point: &PointVerdict, name: &str, runs: u64) -> Option<Estimate> {
    let finding = point.finding(name).or(point.only_measured.iter().find(|finding| finding.expectation.name == name))?;
    if comparison(&finding.expectation).is_none() {
        return Some(Estimate { caveats: point.caveats.concerning(Concern::ANY), ..share_of_runs(finding.verdict.failed, runs) });
    }
    finding.estimate.clone()
}
