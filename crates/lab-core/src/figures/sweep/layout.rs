//! Arranges the points of a sweep into lines. One key varies along each line, and the others are fixed or tell the lines apart.

use super::SweepFigureOptions;
use super::keys::{amounts, unquoted};
use crate::sweep::{self, Axis};
use quorate_engine::collections::CompactSort;
use quorate_scenario::suggest::did_you_mean;

/// More lines than this are hard to tell apart.
const LINES_MAX: u64 = 8;

#[derive(Clone, PartialEq, Debug)]
pub(super) struct Layout {
    /// The key that varies along each line, with its numbers in ascending order. `None` if each line is a single point.
    pub(super) along: Option<Axis>,
    /// There is one line for each combination of the values of these keys.
    pub(super) line_keys: Vec<Axis>,
    /// The numbers of the grid points, line by line.
    pub(super) points: Vec<u64>,
}

impl Layout {
    /// If `is_x_measured`, `options.x` names no key, and the lines follow a key whose values are numbers, preferably rates.
    pub(super) fn new(axes: &[Axis], options: &SweepFigureOptions, is_x_measured: bool) -> Result<Layout, String> {
        if axes.is_empty() {
            return Err("this sweep varies no key, so there is no horizontal axis; run it with --vary KEY=A,B,C".to_string());
        }
        // `fixed_indices[axis]` is the index of the value that the axis is fixed to, or `None` if the axis varies in the figure.
        let mut fixed_indices: Vec<Option<usize>> = axes.iter().map(|axis| (axis.values.len() == 1).then_some(0)).collect();
        for text in &options.at {
            let (key, value) = text.split_once('=').ok_or_else(|| format!("--at {text}: write --at KEY=VALUE"))?;
            let axis = find_key(axes, "--at", key)?;
            let values = &axes[axis].values;
            let index = values.iter().position(|known| unquoted(known) == unquoted(value));
            fixed_indices[axis] = Some(index.ok_or_else(|| {
                let suggestion = did_you_mean(value, values.iter().map(String::as_str).filter(|_| axes[axis].is_named()));
                format!("--at {text}: {key} has the values {}{suggestion}", values.join(", "))
            })?);
        }
        let by_axes = options.by.iter().map(|key| find_key(axes, "--by", key)).collect::<Result<Vec<usize>, String>>()?;
        let free_axes = || (0..axes.len()).filter(|axis| fixed_indices[*axis].is_none() && !by_axes.contains(axis));
        let along = match &options.x {
            _ if is_x_measured => {
                let numeric_axes = free_axes().filter_map(|axis| Some((axis, amounts(&axes[axis])?[0].is_per_second)));
                numeric_axes.min_by_key(|(_, is_rate)| !is_rate).map(|(axis, _)| axis)
            }
            Some(key) => Some(find_key(axes, "--x", key)?),
            None => Some(free_axes().next().unwrap_or(0)),
        };
        if let Some(axis) = along.filter(|axis| by_axes.contains(axis)) {
            return Err(format!("{} cannot be both --x and --by", axes[axis].key));
        }
        let other_free_axes: Vec<usize> = free_axes().filter(|axis| Some(*axis) != along).collect();
        let line_axes = match (by_axes.is_empty(), other_free_axes.first()) {
            (true, _) => other_free_axes,
            (false, None) => by_axes,
            (false, Some(other)) => {
                let (key, value) = (&axes[*other].key, &axes[*other].values[0]);
                return Err(format!("{key} also varies: add --by {key} for one line per value, or --at {key}={value} to fix it"));
            }
        };
        let line_keys: Vec<Axis> = line_axes.iter().map(|axis| axes[*axis].clone()).collect();
        let line_count: u64 = line_keys.iter().map(|axis| axis.values.len() as u64).product();
        if line_count > LINES_MAX {
            let (key, value) = (&line_keys[0].key, &line_keys[0].values[0]);
            return Err(format!(
                "the figure would have {line_count} lines, but the limit is {LINES_MAX}; select one value with --at {key}={value}"
            ));
        }
        let order = along.map_or(vec![0], |axis| ascending_order(&axes[axis]));
        let mut value_indices: Vec<usize> = fixed_indices.iter().map(|index| index.unwrap_or(0)).collect();
        let mut points = Vec::new();
        for line in 0..line_count {
            for (axis, index) in line_axes.iter().zip(sweep::value_indices(&line_keys, line)) {
                value_indices[*axis] = index;
            }
            for index in &order {
                along.into_iter().for_each(|axis| value_indices[axis] = *index);
                points.push(point_number(axes, &value_indices));
            }
        }
        let sorted =
            |axis: &Axis| Axis { values: order.iter().map(|index| axis.values[*index].clone()).collect(), ..axis.clone() };
        Ok(Layout { along: along.map(|axis| sorted(&axes[axis])), line_keys, points })
    }

    /// The number of points of each line.
    pub(super) fn line_length(&self) -> usize {
        self.along.as_ref().map_or(1, |axis| axis.values.len())
    }

    pub(super) fn line_count(&self) -> usize {
        self.points.len() / self.line_length()
    }
}

/// Returns the indices of the values, sorted by their numbers if they have any.
fn ascending_order(axis: &Axis) -> Vec<usize> {
    let mut order: Vec<usize> = (0..axis.values.len()).collect();
    if let Some(amounts) = amounts(axis) {
        order.compact_sort_by(|one, other| amounts[*one].value.total_cmp(&amounts[*other].value));
    }
    order
}

pub(super) fn find_key(axes: &[Axis], flag: &str, key: &str) -> Result<usize, String> {
    let keys = || axes.iter().map(|axis| axis.key.as_str());
    keys().position(|known| known == key).ok_or_else(|| {
        let listed = keys().collect::<Vec<_>>().join(", ");
        format!("{flag} {key}: this sweep does not vary that key{}; it varies {listed}", did_you_mean(key, keys()))
    })
}

/// Converts one value index per axis to the number of the grid point. The last axis varies fastest.
fn point_number(axes: &[Axis], value_indices: &[usize]) -> u64 {
    axes.iter().zip(value_indices).fold(0, |point, (axis, index)| point * axis.values.len() as u64 + *index as u64)
}
