//! Resolves the texts of `--x`, `--y` and `--columns` against a sweep.

use super::expression::PlanAt;
use super::measure::{SweepMeasure, without_spaces};
use super::shown::{Shown, find_expectation, subject_text};
use crate::sweep::Manifest;
use quorate_run::estimate::Refusal;
use quorate_scenario::arithmetic::list::split_list;
use quorate_scenario::escape::one_line;
use quorate_scenario::expect::{
    Aggregate, Claim, Comparator, Comparison, Expectation, MetricRef, RelativeBound, Statistic, Subject,
};

/// The start of the names of the measures that a flag has added to a scenario.
pub(super) const ADDED_MEASURE: &str = "measures.column_";

/// What the measures of a sweep's figure or table can refer to.
#[derive(Clone, Copy)]
pub struct SweepSource<'a> {
    pub manifest: &'a Manifest,
    pub expectations: &'a [Expectation],
    pub plan_at: PlanAt<'a>,
}

impl<'a> SweepSource<'a> {
    pub fn without_plans(manifest: &'a Manifest, expectations: &'a [Expectation]) -> SweepSource<'a> {
        SweepSource { manifest, expectations, plan_at: &|_| None }
    }

    fn relative_bounds(&self) -> Vec<RelativeBound> {
        let named_axes = self.manifest.axes.iter().enumerate().filter(|(_, axis)| axis.is_named());
        let points = named_axes.flat_map(|(index, _)| self.manifest.points_along(index));
        points.filter_map(self.plan_at).flat_map(|plan| plan.relative_bounds.clone()).collect()
    }

    /// The measures by which the cases are compared.
    pub fn compared_measures(&self) -> Vec<String> {
        let mut measures = Vec::new();
        for bound in self.relative_bounds() {
            if !measures.contains(&bound.measure) && self.resolve(&bound.measure).is_ok() {
                measures.push(bound.measure);
            }
        }
        measures
    }

    /// The arguments of `--set` with which the runs measure all that these lists need.
    pub fn settings_to_measure(&self, lists: &[String]) -> Vec<String> {
        let refusals = lists.iter().flat_map(|list| self.items(list)).filter_map(|text| self.resolve(text).err());
        let is_free = |key: &String| self.manifest.columns.iter().all(|column| *key != format!("measures.{}", column.name));
        let keys = (1..u32::MAX).map(|number| format!("{ADDED_MEASURE}{number}")).filter(is_free);
        refusals.flat_map(|refusal| refusal.lacking).zip(keys).map(|(text, key)| format!("{key}={text}")).collect()
    }

    /// Parses a measure, or one of the expectations: its name, `expect.NAME`, or what it bounds.
    pub(super) fn parse(&self, flag: &str, text: &str) -> Result<Shown, String> {
        // The name of a comparison stands for its measure.
        let compared = || self.relative_bounds().into_iter().find(|bound| bound.name == text.trim_start_matches("expect."));
        let shown = self.resolve(text).or_else(|refusal| self.resolve(&compared().ok_or(refusal)?.measure));
        shown.map_err(|Refusal { reason, .. }| {
            let names: Vec<_> = self.expectations.iter().map(|expectation| one_line(&expectation.name)).collect();
            let hint = format!("\n{flag} also takes the name of an expectation: {}", names.join(", "));
            format!("{flag} {text}: {reason}{}", if names.is_empty() { "" } else { &hint })
        })
    }

    pub(super) fn parse_list(&self, flag: &str, text: &str) -> Result<Vec<Shown>, String> {
        let mut list = Vec::new();
        for item in self.items(text) {
            if item.is_empty() {
                return Err(format!("{flag} {text}: a measure is empty; write one such as op.latency or \"p99(op.latency)\""));
            }
            let shown = self.parse(flag, item)?;
            if list.contains(&shown) {
                return Err(format!("{flag} {item}: this measure appears twice"));
            }
            list.push(shown);
        }
        Ok(list)
    }

    /// The measures or the expectation that one argument of `--columns` names.
    pub fn items<'t>(&self, list: &'t str) -> Vec<&'t str> {
        if find_expectation(self.expectations, list).is_some() { vec![list.trim()] } else { split_list(list).collect() }
    }

    fn resolve(&self, text: &str) -> Result<Shown, Refusal> {
        let is_subject = |expectation: &&Expectation| {
            !expectation.reading().is_some_and(MetricRef::is_derived)
                && without_spaces(text) == without_spaces(subject_text(expectation))
        };
        // Only a statistic of stored metrics hides an expectation.
        if let Some(expectation) = find_expectation(self.expectations, text).or_else(|| self.expectations.iter().find(is_subject))
            && !SweepMeasure::parse(self.manifest, text, &|_| None).is_ok_and(|measure| measure.is_statistic())
        {
            return Ok(Shown::Expectation(expectation.clone()));
        }
        let measure = SweepMeasure::parse(self.manifest, text, self.plan_at)?;
        let subject = match measure.parsed().map(|parsed| (parsed.aggregate, &parsed.inputs[0])) {
            Some((Aggregate::Pooled(quantile, scope), _)) => Subject::Operations(quantile, scope),
            Some((Aggregate::EventRate, _)) if measure.source_columns().len() > 1 => {
                return Err("the points differ in the filter of this rate; divide the count by duration instead"
                    .to_string()
                    .into());
            }
            Some((Aggregate::EventRate, per_hour)) => Subject::Statistic(Statistic::Mean, per_hour.clone()),
            _ => return Ok(Shown::Measure(Box::new(measure))),
        };
        let bound = if subject.pooled().is_some() { f64::INFINITY } else { f64::MAX };
        let claim = Claim::Compare(Comparison { subject, comparator: Comparator::AtMost, bound, confidence: None });
        Ok(Shown::Expectation(Expectation { name: text.to_string(), text: text.to_string(), claim }))
    }

    /// Pooled quantiles and rates of events are no statistics of one column. They are shown as *probes*: expectations that the
    /// scenario lacks and that every value meets. The caller adds their findings to the verdicts.
    pub(super) fn probes<'s>(&self, shown: impl Iterator<Item = &'s Shown>) -> Vec<Expectation> {
        let probe = |shown: &Shown| match shown {
            Shown::Expectation(expectation) if !self.expectations.contains(expectation) => Some(expectation.clone()),
            _ => None,
        };
        shown.filter_map(probe).collect()
    }
}
