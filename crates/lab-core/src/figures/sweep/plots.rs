//! Turns the values of a sweep into plots, one for each unit. Colours and markers tell the lines apart, and dashes the measures.

use super::SweepChart;
use super::keys::{amounts, describe_briefly, name_point};
use super::shown::{Shown, bounded_metric, comparison};
use super::verdicts::{culprits, verdict_marks};
use crate::figures::labels::unit_label;
use crate::figures::legend_entry;
use crate::figures::scaling_law::ScalingLaw;
use crate::sweep::PointVerdict;
use quorate_figure::{Axis, Basis, Bound, Caption, Curve, Mark, NEUTRAL, Plot, Point, Scale};
use quorate_run::estimate::Estimate;
use quorate_scenario::escape::one_line;
use quorate_scenario::metrics::Unit;

/// Times that differ by more than this factor may get a logarithmic axis.
const LINEAR_RATIO_MAX: f64 = 12.0;

/// A planned figure with its values. The lists have one entry for each of its points, or are empty if nothing is known.
pub(super) struct Drawing<'d> {
    pub(super) chart: &'d SweepChart,
    /// The axis of the key that varies along the lines, with the position of each value.
    pub(super) key_axis: Option<(Axis, Vec<f64>)>,
    pub(super) x: Option<&'d [Estimate]>,
    pub(super) y: &'d [Vec<Estimate>],
    /// The CSV has no coordinate for a value that only its mark or its label makes true.
    pub(super) is_for_csv: bool,
    pub(super) overloaded: &'d [bool],
    pub(super) verdicts: &'d [PointVerdict],
}

/// Groups the indices of the measures that can share an axis.
pub(super) fn group_by_axis(measures: &[Shown]) -> Vec<Vec<usize>> {
    let kind = |index: usize| {
        let shown = &measures[index];
        // Plain numbers are comparable only if they count the same thing, as `messages.total` and `messages.dropped` do.
        let counted = shown.metric().filter(|_| shown.unit() == Unit::Count).and_then(|metric| metric.split(['.', '(']).next());
        (shown.unit(), shown.per_second().is_some(), shown.per_second().or(counted))
    };
    let mut groups: Vec<Vec<usize>> = Vec::new();
    for (index, shown) in measures.iter().enumerate() {
        // A formula is there to be compared with the measure before it, and a plain number may be a share.
        let (unit, is_per_second, _) = kind(index);
        let is_modelled = |other: usize| {
            let has_unit = kind(other).0 == unit || (kind(other).0, unit) == (Unit::Ratio, Unit::Count);
            is_formula(shown) && other + 1 == index && has_unit && kind(other).1 == is_per_second
        };
        let modelled = groups.iter().position(|group| group.iter().copied().any(is_modelled));
        match modelled.or_else(|| groups.iter().position(|group| kind(group[0]) == kind(index))) {
            Some(group) => groups[group].push(index),
            None => groups.push(vec![index]),
        }
    }
    groups
}

impl Drawing<'_> {
    /// The plots of the panel with this caption, whose values the drawing has.
    pub(super) fn plots(&self, panel: &Caption) -> Vec<Plot> {
        let (measures, axis_sets) = (&self.chart.y, group_by_axis(&self.chart.y));
        let shares_plot = |_: &usize, next: &usize| !self.chart.has_panel_for_each_measure || is_formula(&measures[*next]);
        let groups = Vec::from_iter(axis_sets.iter().flat_map(|set| set.chunk_by(shares_plot)).map(<[usize]>::to_vec));
        let samples: Vec<Vec<Option<Point>>> = (0..self.y.len()).map(|measure| self.samples(measure, &groups)).collect();
        let mut plots: Vec<Plot> = Vec::new();
        for group in &groups {
            let axes_index = axis_sets.iter().position(|set| set.contains(&group[0])).expect("the sets have all measures");
            let (mut plot, mut caption) = (self.plot(group, &groups, &samples), panel.clone());
            if self.chart.has_panel_for_each_measure {
                let set = &axis_sets[axes_index];
                let (axis_label, labels) = split_labels(&Vec::from_iter(set.iter().map(|index| &measures[*index])));
                let label = labels[set.iter().position(|index| *index == group[0]).unwrap_or(0)].clone();
                caption = caption.join(", ", &Caption { name: measures[group[0]].name(), label });
                plot.y.label = axis_label;
            }
            if self.chart.fits_laws {
                let is_complete = self.y.iter().flatten().all(|one| one.coverage.never + one.coverage.undefined == 0);
                fit_laws(&mut plot, !self.chart.layout.line_keys.is_empty(), is_complete, &panel.label);
            }
            plots.push(plot.in_panel(&caption, axes_index));
        }
        let plot_of = |measure: usize| groups.iter().position(|group| group.contains(&measure)).unwrap_or(0);
        for (name, measure) in &self.chart.bounds {
            self.add_bound(&mut plots[plot_of(*measure)], name, &samples[*measure]);
        }
        // A verdict is marked once: on the measure that it is about, or else on the first.
        let place = |(index, judged)| {
            let is_culprit = |shown: &Shown| {
                culprits(judged).any(|culprit| match shown {
                    Shown::Expectation(expectation) => expectation.name == culprit.expectation.name,
                    Shown::Measure(_) => {
                        bounded_metric(&culprit.expectation).is_some_and(|metric| Some(metric) == shown.metric())
                    }
                })
            };
            let measure = self.chart.y.iter().position(is_culprit).unwrap_or(0);
            Some((judged, plot_of(measure), samples[measure].get::<usize>(index)?.filter(has_value)?))
        };
        let places: Vec<_> = self.verdicts.iter().enumerate().filter_map(place).collect();
        for (plot, curve) in verdict_marks(&places, self.chart.layout.line_count().max(self.y.len())) {
            plots[plot].curves.push(curve);
        }
        plots
    }

    /// Whether the points of a line have an order, so that they can be connected.
    pub(super) fn is_ordered(&self) -> bool {
        self.chart.layout.along.as_ref().and_then(amounts).is_some()
    }

    /// Returns the sample of a measure at each point that has a finite x. Its y is NaN if the point has no finite value.
    fn samples(&self, measure: usize, groups: &[Vec<usize>]) -> Vec<Option<Point>> {
        let layout = &self.chart.layout;
        let (varied, is_ordered) = (layout.along.as_ref().and_then(amounts), self.is_ordered());
        let (rank, group_size) = groups
            .iter()
            .find_map(|group| Some((group.iter().position(|index| *index == measure)?, group.len())))
            .unwrap_or((0, 1));
        let sample = |index: usize| {
            let (line, step) = (index / layout.line_length(), index % layout.line_length());
            let (x, x_interval) = match self.x {
                Some(values) => self.position_of(&values[index])?,
                None => {
                    // Between names, offset the marks of each curve, so that they do not overlap.
                    let slot = ((line * group_size + rank) as f64 + 0.5) / (layout.line_count() * group_size) as f64;
                    (self.key_axis.as_ref()?.1[step] + if is_ordered { 0.0 } else { slot * 0.6 - 0.3 }, None)
                }
            };
            let (y, interval) = self.position_of(&self.y[measure][index]).unwrap_or((f64::NAN, None));
            let mut sample = Point::new(x, y).with_interval(interval);
            sample.x_interval = x_interval;
            sample.is_overloaded = self.overloaded.get(index) == Some(&true);
            sample.varied =
                varied.as_ref().map(|all| (all[step].value, all[step].axis(String::new(), Scale::Linear).unit_name()));
            Some(sample)
        };
        (0..layout.panel_size()).map(sample).collect()
    }

    /// The finite coordinate of a value, with its bar. That of an unfinished run starts at what it exceeds, and has no end.
    pub(super) fn position_of(&self, estimate: &Estimate) -> Option<(f64, Option<(f64, f64)>)> {
        if self.is_for_csv {
            return Some((estimate.of_all_runs().value.filter(|value| value.is_finite())?, estimate.error_bar()));
        }
        let position = match estimate.number() {
            Some(number) => (number, estimate.error_bar()),
            None => estimate.exceeds().map(|exceeded| (exceeded, Some((exceeded, f64::INFINITY))))?,
        };
        position.0.is_finite().then_some(position)
    }

    fn basis(&self, measure: usize, index: usize) -> Basis {
        let (estimate, mut basis) = (&self.y[measure][index], Basis::default());
        let axis = measured_axis(&self.chart.y[measure], None);
        basis.label.extend(estimate.is_unfinished().then(|| estimate.value_text(|value| axis.format_value(value))));
        basis.label += self.x.map(|x| x[index].mark()).filter(|mark| !mark.is_empty()).unwrap_or(estimate.mark());
        (basis.runs, basis.cells, basis.caveats) = (estimate.coverage.runs, estimate.csv_fields(), Some(estimate.notes()));
        basis.is_infinite = estimate.is_unfinished();
        basis
    }

    /// Draws the measures of one group.
    fn plot(&self, group: &[usize], groups: &[Vec<usize>], samples: &[Vec<Option<Point>>]) -> Plot {
        let SweepChart { layout, y: measures, .. } = self.chart;
        let (label, measure_labels) = split_labels(&group.iter().map(|index| &measures[*index]).collect::<Vec<_>>());
        let mark = if self.is_ordered() { Mark::Line } else { Mark::Dots };
        let has_lines = !layout.line_keys.is_empty();
        // The measures that share their plot, and so need to be told apart.
        let sharing: Vec<usize> = groups.iter().filter(|group| group.len() > 1).flatten().copied().collect();
        let (mut curves, mut dash_entries) = (Vec::new(), Vec::new());
        for (&measure, measure_label) in group.iter().zip(&measure_labels) {
            let (name, rank) = (measures[measure].name(), sharing.iter().position(|index| *index == measure));
            for (line, samples) in samples[measure].chunks(layout.line_length()).enumerate() {
                let [line_name, line_label] = [name_point, describe_briefly].map(|name| name(&layout.line_keys, line as u64));
                let (name, label, style, dashes) = match (has_lines, rank) {
                    (false, _) => (name.clone(), measure_label.clone(), measure, None),
                    (true, None) => (line_name, line_label, line, (!sharing.is_empty()).then_some(0)),
                    (true, Some(_)) if mark == Mark::Line => (format!("{line_name}: {name}"), line_label, line, rank),
                    (true, Some(rank)) => {
                        let style = layout.line_count() * (rank + usize::from(sharing.len() < measures.len())) + line;
                        (format!("{line_name}: {name}"), format!("{line_label}, {measure_label}"), style, None)
                    }
                };
                let placed =
                    samples.iter().zip(line * layout.line_length()..).filter_map(|(sample, index)| Some(((*sample)?, index)));
                let (present, missing): (Vec<_>, Vec<_>) = placed.partition(|(sample, _)| has_value(sample));
                let mut curve = Curve::new(name, style, mark, present.iter().map(|(sample, _)| *sample).collect());
                curve.missing = missing.iter().map(|(sample, _)| sample.x).collect();
                curve.bases = present.iter().chain(&missing).map(|(_, index)| self.basis(measure, *index)).collect();
                curves.push(curve.with_legend(Some(label)).with_dashes(dashes));
            }
            if has_lines && rank.is_some() && mark == Mark::Line {
                dash_entries.push(legend_entry(measure_label, Mark::Band).with_dashes(rank));
            }
        }
        curves.extend(dash_entries);
        let x = match (&self.chart.x, &self.key_axis) {
            (None, Some((axis, _))) => axis.clone(),
            (shown, _) => measured_axis(shown.as_ref().unwrap_or(&measures[0]), None),
        };
        let mut plot = Plot::new(x, measured_axis(&measures[group[0]], Some(label)), curves);
        if measures[group[0]].unit() == Unit::Seconds && (self.x.is_some() || self.overloaded.contains(&true)) {
            plot.y.scale = scale_near_saturation(&plot);
        }
        // The arrow of an unfinished value needs room above it.
        let unfinished = group.iter().flat_map(|index| &self.y[*index]).filter(|estimate| estimate.is_unfinished());
        plot.y.included_values.extend(unfinished.filter_map(|estimate| Some(estimate.coverage.exceeded? * 1.1)));
        plot
    }

    /// Draws the bound of an expectation: across the plot if it is the same at all points, and otherwise along each line.
    fn add_bound(&self, plot: &mut Plot, expectation: &str, samples: &[Option<Point>]) {
        let layout = &self.chart.layout;
        let bound_at = |point: &PointVerdict| Some(comparison(&point.finding(expectation)?.expectation)?.bound);
        let bounds: Vec<Option<f64>> = self.verdicts.iter().map(bound_at).collect();
        let name = if self.chart.bounds.len() == 1 { "bound".to_string() } else { format!("bound of {}", one_line(expectation)) };
        let Some(&first) = bounds.iter().flatten().next() else { return };
        // A curve through a single point would be invisible.
        if bounds.iter().all(|bound| *bound == Some(first)) || bounds.iter().flatten().count() == 1 {
            return plot.bounds.push(Bound::new(name, first, false));
        }
        let length = layout.line_length();
        for (line, (samples, bounds)) in samples.chunks(length).zip(bounds.chunks(length)).enumerate() {
            let sample = |(sample, bound): (&Option<Point>, &Option<f64>)| Some(Point::new(sample.as_ref()?.x, (*bound)?));
            let line = name_point(&layout.line_keys, line as u64);
            let full_name = if line.is_empty() { name.clone() } else { format!("{line}, {name}") };
            let curve = Curve::new(full_name, NEUTRAL, Mark::Formula, samples.iter().zip(bounds).filter_map(sample).collect());
            plot.curves.push(curve.with_legend(Some(name.clone())));
        }
    }
}

fn is_formula(shown: &Shown) -> bool {
    matches!(shown, Shown::Measure(measure) if measure.is_formula())
}

fn has_value(sample: &Point) -> bool {
    sample.y.is_finite()
}

/// Times rise steeply even before a point counts as overloaded, which would flatten the other curves on a linear axis.
fn scale_near_saturation(plot: &Plot) -> Scale {
    let samples = || plot.curves.iter().flat_map(|curve| &curve.points).filter(|sample| !sample.is_overloaded);
    let (smallest, largest) = samples().fold((f64::INFINITY, 0.0), |(low, high), sample| (sample.y.min(low), sample.y.max(high)));
    if smallest > 0.0 && largest > LINEAR_RATIO_MAX * smallest { Scale::Log } else { Scale::Linear }
}

fn measured_axis(shown: &Shown, label: Option<String>) -> Axis {
    let label = label.unwrap_or_else(|| shown.label());
    let mut axis = Axis::new(label, shown.unit().into(), Scale::Linear).including([0.0]);
    (axis.per_second, axis.is_measured) = (shown.per_second(), true);
    axis
}

/// Returns the label of the axis that the measures share, and the label of each for the legend.
fn split_labels(measures: &[&Shown]) -> (String, Vec<String>) {
    let (quantities, statistics): (Vec<String>, Vec<Option<String>>) =
        measures.iter().map(|shown| shown.quantity_and_statistic()).unzip();
    let is_distinct = |labels: &Vec<String>| (1..labels.len()).all(|index| !labels[..index].contains(&labels[index]));
    let labels = Some(measures.iter().map(|shown| shown.label()).collect()).filter(is_distinct);
    let labels: Vec<String> = labels.unwrap_or_else(|| measures.iter().map(|shown| shown.name()).collect());
    if measures.len() == 1 {
        return (labels[0].clone(), labels);
    }
    if quantities.iter().all(|quantity| *quantity == quantities[0]) {
        return (quantities[0].clone(), statistics.into_iter().collect::<Option<_>>().filter(is_distinct).unwrap_or(labels));
    }
    (unit_label(measures[0].unit(), measures[0].per_second().is_some()).to_string(), labels)
}

/// Replaces each line of a cost by the number of nodes with the common law that fits it closely, if there is one. A free exponent
/// would also fit a logarithm or a bounded cost.
fn fit_laws(plot: &mut Plot, has_lines: bool, is_complete: bool, panel_label: &str) {
    let mut laws = Vec::new();
    for curve in &mut plot.curves {
        let points = curve.points.clone();
        if !has_lines {
            (curve.name, curve.legend) = ("measured".to_string(), Some("measured".to_string()));
        }
        // Each panel has its own laws, and all share the legend.
        if !panel_label.is_empty() {
            curve.legend = curve
                .legend
                .as_ref()
                .map(|line| if has_lines { format!("{panel_label}, {line}") } else { panel_label.to_string() });
        }
        // Large systems are the likeliest to run out of time, so a fit to the remaining runs would be too flat.
        let Some(law) = ScalingLaw::fit_with_constant(&points).filter(|_| is_complete) else {
            let reason = if is_complete { ": no common law fits" } else { ": no fit, as runs lack a value" };
            curve.legend.iter_mut().chain([&mut curve.name]).for_each(|name| *name += reason);
            continue;
        };
        let samples = law.curve(&points);
        laws.push(Curve::new(format!("{}, fitted law", curve.name), curve.style, Mark::Formula, samples).with_legend(None));
        curve.mark = Mark::Dots;
        curve.legend.iter_mut().chain([&mut curve.name]).for_each(|name| *name += &format!(": {}", law.text()));
    }
    if !laws.is_empty() {
        plot.curves.push(legend_entry("fitted law", Mark::Formula));
        plot.curves.extend(laws);
    }
}
