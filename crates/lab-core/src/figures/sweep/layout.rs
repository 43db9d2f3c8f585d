//! Arranges the points of a sweep into lines and panels. One key varies along each line, and the others are fixed, or tell the
//! lines or the panels apart.

use super::SweepFigureOptions;
use super::keys::{amounts, caption_of_point, unquoted};
use crate::figures::Place;
use crate::sweep::{self, Axis};
use quorate_engine::collections::CompactSort;
use quorate_scenario::suggest::did_you_mean;

/// More lines than this are hard to tell apart.
const LINES_MAX: u64 = 8;
/// More panels than this do not fit a page.
const PANELS_MAX: u64 = 16;

/// What the horizontal axis shows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Abscissa {
    /// The key of `--x`, or the first that is free.
    Key,
    /// A measure. The lines follow a key whose values are numbers, preferably rates.
    Measure,
    /// Something within the runs, such as time, so that each line has one point of the grid.
    WithinRuns,
}

/// For a figure with a line for each point: the points that it shows, in its order.
///
/// # Errors
/// Fails if `options` name a key or a value that the grid lacks, or if the lines or the panels would be too many.
pub fn place_points(axes: &[Axis], options: &SweepFigureOptions) -> Result<Vec<(u64, Place)>, String> {
    let layout = Layout::new(axes, options, Abscissa::WithinRuns)?;
    let line_count = layout.line_count() as u64;
    let place = |index: u64| Place {
        line: caption_of_point(&layout.line_keys, index % line_count),
        panel: caption_of_point(&layout.panel_keys, index / line_count),
    };
    Ok(layout.points.iter().copied().zip((0..).map(place)).collect())
}

#[derive(Clone, PartialEq, Debug)]
pub(super) struct Layout {
    /// The key that varies along each line, with its numbers in ascending order. `None` if each line is a single point.
    pub(super) along: Option<Axis>,
    /// There is one line for each combination of the values of these keys.
    pub(super) line_keys: Vec<Axis>,
    /// Likewise for the panels.
    pub(super) panel_keys: Vec<Axis>,
    /// The numbers of the grid points, line by line and panel by panel.
    pub(super) points: Vec<u64>,
}

impl Layout {
    pub(super) fn new(axes: &[Axis], options: &SweepFigureOptions, abscissa: Abscissa) -> Result<Layout, String> {
        if axes.is_empty() && abscissa != Abscissa::WithinRuns {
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
        let panel_axes =
            options.panel_keys().map(|key| find_key(axes, "--panel", key)).collect::<Result<Vec<usize>, String>>()?;
        let is_free = |axis: &usize| fixed_indices[*axis].is_none() && !by_axes.contains(axis) && !panel_axes.contains(axis);
        let free_axes = || (0..axes.len()).filter(is_free);
        let along = match &options.x {
            _ if abscissa == Abscissa::WithinRuns => None,
            _ if abscissa == Abscissa::Measure => {
                let numeric_axes = free_axes().filter_map(|axis| Some((axis, amounts(&axes[axis])?[0].is_per_second)));
                numeric_axes.min_by_key(|(_, is_rate)| !is_rate).map(|(axis, _)| axis)
            }
            Some(key) => Some(find_key(axes, "--x", key)?),
            None => Some(free_axes().next().unwrap_or(0)),
        };
        let fixed_axes = (0..axes.len()).filter(|axis| fixed_indices[*axis].is_some() && axes[*axis].values.len() > 1);
        let uses = [("--x", Vec::from_iter(along)), ("--by", by_axes.clone()), ("--panel", panel_axes.clone())];
        let mut uses = Vec::from_iter(uses.into_iter().flat_map(|(flag, used)| used.into_iter().map(move |axis| (flag, axis))));
        uses.extend(fixed_axes.filter(|axis| panel_axes.contains(axis)).map(|axis| ("--at", axis)));
        for (index, (flag, axis)) in uses.iter().enumerate() {
            if let Some((other_flag, _)) = uses[..index].iter().find(|(_, other)| other == axis) {
                let advice =
                    if options.x.is_none() && *other_flag == "--x" { "; vary another key for the horizontal axis" } else { "" };
                return Err(format!("{} cannot be both {other_flag} and {flag}{advice}", axes[*axis].key));
            }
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
        let panel_keys: Vec<Axis> = panel_axes.iter().map(|axis| axes[*axis].clone()).collect();
        let line_count = count_combinations(&line_keys, "lines", LINES_MAX)?;
        let panel_count = count_combinations(&panel_keys, "panels", PANELS_MAX)?;
        let order = along.map_or(vec![0], |axis| ascending_order(&axes[axis]));
        let mut value_indices: Vec<usize> = fixed_indices.iter().map(|index| index.unwrap_or(0)).collect();
        let mut points = Vec::new();
        let keys = [&panel_keys[..], &line_keys].concat();
        for line in 0..panel_count * line_count {
            for (axis, index) in panel_axes.iter().chain(&line_axes).zip(sweep::value_indices(&keys, line)) {
                value_indices[*axis] = index;
            }
            for index in &order {
                along.into_iter().for_each(|axis| value_indices[axis] = *index);
                points.push(point_number(axes, &value_indices));
            }
        }
        let sorted =
            |axis: &Axis| Axis { values: order.iter().map(|index| axis.values[*index].clone()).collect(), ..axis.clone() };
        Ok(Layout { along: along.map(|axis| sorted(&axes[axis])), line_keys, panel_keys, points })
    }

    /// The number of points of each line.
    pub(super) fn line_length(&self) -> usize {
        self.along.as_ref().map_or(1, |axis| axis.values.len())
    }

    /// The number of lines in each panel.
    pub(super) fn line_count(&self) -> usize {
        self.line_keys.iter().map(|axis| axis.values.len()).product()
    }

    /// The number of points in each panel.
    pub(super) fn panel_size(&self) -> usize {
        self.line_count() * self.line_length()
    }
}

fn count_combinations(keys: &[Axis], noun: &str, limit: u64) -> Result<u64, String> {
    let count = keys.iter().fold(1u64, |count, axis| count.saturating_mul(axis.values.len() as u64));
    if count <= limit {
        return Ok(count);
    }
    let (key, value) = (&keys[0].key, &keys[0].values[0]);
    let alternative = if limit == LINES_MAX && keys.len() > 1 { format!(", or add --panel {key}") } else { String::new() };
    Err(format!(
        "the figure would have {count} {noun}, but the limit is {limit}; select one value with --at {key}={value}{alternative}"
    ))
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
        if axes.is_empty() {
            return format!("{flag} {key}: no key is varied; add --vary {key}=A,B");
        }
        let listed = keys().collect::<Vec<_>>().join(", ");
        format!("{flag} {key}: this sweep does not vary that key{}; it varies {listed}", did_you_mean(key, keys()))
    })
}

/// Converts one value index per axis to the number of the grid point. The last axis varies fastest.
fn point_number(axes: &[Axis], value_indices: &[usize]) -> u64 {
    axes.iter().zip(value_indices).fold(0, |point, (axis, index)| point * axis.values.len() as u64 + *index as u64)
}
