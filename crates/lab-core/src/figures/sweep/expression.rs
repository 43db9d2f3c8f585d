//! A measure that is computed from the stored rows of a sweep, such as `messages.total / nodes`.

use super::keys::{Amount, amounts};
use crate::sweep::{Column, Manifest};
use quorate_harness::hosted::intern;
use quorate_run::estimate::{Measure, Refusal, StoredNames};
use quorate_scenario::expect::{MetricRef, dimension_of, dimension_per_second};
use quorate_scenario::metrics::{Meaning, Unit};
use quorate_scenario::plan::Plan;

/// Returns the scenario at a point of a sweep, if it is at hand.
pub(super) type PlanAt<'a> = &'a dyn Fn(u64) -> Option<Plan>;

#[derive(Clone, PartialEq, Debug)]
pub(super) struct Expression {
    /// One for all points, or one for each. `None` where the scenario lacks a name, such as an option of another protocol.
    measures: Vec<Option<Measure>>,
    /// The name and the index of each column that is read.
    pub(super) columns: Vec<(String, usize)>,
    keys: Vec<Key>,
}

/// A number that the sweep varies.
#[derive(Clone, PartialEq, Debug)]
struct Key {
    name: &'static str,
    axis: usize,
    values: Vec<Amount>,
}

fn numeric_keys(manifest: &Manifest) -> Vec<Key> {
    let mut keys = Vec::new();
    for (index, axis) in manifest.axes.iter().enumerate() {
        let Some(values) = amounts(axis) else { continue };
        let names = [Some(&*axis.key), axis.key.strip_prefix("parameters.")].into_iter().flatten();
        keys.extend(names.map(|name| Key { name: intern(name), axis: index, values: values.clone() }));
    }
    keys
}

impl Expression {
    pub(super) fn parse(manifest: &Manifest, text: &str, plan_at: PlanAt<'_>) -> Result<Expression, Refusal> {
        let (mut names, keys) = (StoredNames::new(manifest.columns.iter().map(Column::metric).collect()), numeric_keys(manifest));
        for Key { name, values, .. } in &keys {
            let unit =
                [Unit::Seconds, Unit::Bytes].into_iter().find(|unit| values[0].unit == (*unit).into()).unwrap_or(Unit::Count);
            let dimension = if values[0].is_per_second { dimension_per_second(unit) } else { dimension_of(unit) };
            names.keys.push((
                MetricRef::new(
                    name,
                    unit,
                    Meaning { is_signed: values.iter().any(|amount| amount.value < 0.0), ..Meaning::PLAIN },
                ),
                dimension,
            ));
        }
        let measures = match names.parse(text, None) {
            Ok(measure) if !names.needs_plan(&measure) => vec![Some(measure)],
            without_plan if plan_at(0).is_none() => vec![Some(without_plan?)],
            _ => parse_at_points(&names, text, (0..manifest.points()).map(plan_at))?,
        };
        let is_read =
            |name: &str| measures.iter().flatten().flat_map(|measure| &measure.inputs).any(|input| *input.name == *name);
        let columns =
            manifest.columns.iter().map(|column| column.name.clone()).zip(0..).filter(|(name, _)| is_read(name)).collect();
        Ok(Expression { measures, columns, keys })
    }

    /// The measure at the first point that has one. The others have the same statistic and dimension.
    pub(super) fn measure(&self) -> &Measure {
        self.measures.iter().flatten().next().expect("parsing fails if no point has the measure")
    }

    pub(super) fn measure_at(&self, point: u64) -> Option<&Measure> {
        self.measures.get(point as usize).unwrap_or(&self.measures[0]).as_ref()
    }

    pub(super) fn keys_at(&self, manifest: &Manifest, point: u64) -> Vec<(&'static str, Option<f64>)> {
        let value_indices = manifest.value_indices(point);
        self.keys.iter().map(|key| (key.name, Some(key.values[value_indices[key.axis]].value))).collect()
    }
}

fn parse_at_points(
    names: &StoredNames,
    text: &str,
    plans: impl Iterator<Item = Option<Plan>>,
) -> Result<Vec<Option<Measure>>, Refusal> {
    let (mut measures, mut first_refusal) = (Vec::new(), None);
    for plan in plans {
        match names.parse(text, plan.as_ref()) {
            Ok(measure) => measures.push(Some(measure)),
            Err(refusal) if refusal.lacking.is_empty() => {
                first_refusal.get_or_insert(refusal);
                measures.push(None);
            }
            Err(refusal) => return Err(refusal),
        }
    }
    let mut kinds = measures.iter().flatten().map(|measure| (measure.aggregate, measure.dimension));
    match (kinds.next(), first_refusal) {
        (None, Some(refusal)) => Err(refusal),
        (first, _) if kinds.any(|kind| Some(kind) != first) => {
            Err("the points differ in its unit or its statistic".to_string().into())
        }
        _ => Ok(measures),
    }
}
