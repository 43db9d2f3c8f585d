//! Arranges the curves of distributions in plots, and writes the title and the note. Colours tell the groups apart, and dashes the
//! variables.

use super::sample::Pooled;
use super::variable::{Variable, Words};
use super::{DistributionFigure, Samples, Shape};
use crate::figures::group::{captioned_curve, panels};
use crate::figures::labels::{capitalise, unit_label};
use crate::figures::{Chart, Group, format_seed_count, is_overloaded, legend_entry, list_places, scale_for};
use quorate_check::wording::join_with_and;
use quorate_figure::{Axis, Basis, Caption, Curve, Mark, Plot, Scale, Unit};
use quorate_run::value::Unanswered;
use quorate_scenario::numbers::{count_with_noun, format_count};

/// Values that differ by more than this factor get a logarithmic axis.
const LINEAR_RATIO_MAX: f64 = 8.0;

struct Drawing<'d> {
    figure: &'d DistributionFigure,
    groups: &'d [Group<Samples>],
    /// By variable, then by group.
    pooled: Vec<Vec<Pooled>>,
    /// The number of groups in each panel.
    line_count: usize,
}

pub(super) fn draw(figure: &DistributionFigure, groups: &[Group<Samples>]) -> Result<Chart, String> {
    let pool = |(index, variable): (usize, &Variable)| {
        Vec::from_iter(groups.iter().map(|group| group.runs.samples[index].pool(variable.unit)))
    };
    let pooled = Vec::from_iter(figure.variables.iter().enumerate().map(pool));
    for (Variable { text, words, .. }, pooled) in figure.variables.iter().zip(&pooled) {
        if pooled.iter().all(|pooled| pooled.largest().is_none()) {
            let missing_count = pooled.iter().map(|pooled| pooled.count).sum::<u64>();
            let cause =
                if missing_count == 0 { "the runs have none".to_string() } else { format!("all are {}", words.unfinished) };
            return Err(format!("no {} has a value of {text}: {cause}", words.individual));
        }
    }
    let drawing = Drawing { figure, groups, pooled, line_count: groups.len() / panels(groups).count() };
    let plots = drawing.axis_sets().iter().enumerate().flat_map(|(index, set)| drawing.plots(set, index)).collect();
    Ok(Chart::new(drawing.title(), drawing.note(), plots))
}

impl Drawing<'_> {
    /// Groups the indices of the variables that share their axes.
    fn axis_sets(&self) -> Vec<Vec<usize>> {
        let (variables, mut sets) = (&self.figure.variables, Vec::<Vec<usize>>::new());
        for (index, variable) in variables.iter().enumerate() {
            match sets.iter_mut().find(|set| variables[set[0]].can_share_axis(variable)) {
                Some(set) => set.push(index),
                None => sets.push(vec![index]),
            }
        }
        sets
    }

    /// The plots of the variables in `set`: one for each panel, or one for each panel and variable.
    fn plots(&self, set: &[usize], axes_index: usize) -> Vec<Plot> {
        let variables = &self.figure.variables;
        let end = set.iter().flat_map(|index| &self.pooled[*index]).filter_map(Pooled::largest).fold(f64::MIN, f64::max);
        let mut contents = Vec::new();
        for together in set.chunks(if self.figure.has_panel_for_each_measure { 1 } else { set.len() }) {
            let own_caption = self.figure.has_panel_for_each_measure.then(|| caption_of(&variables[together[0]]));
            for ((caption, _), first) in panels(self.groups).zip((0..).step_by(self.line_count)) {
                let caption = caption.join(", ", &own_caption.clone().unwrap_or_default());
                contents.push((caption, self.curves(together, first, end)));
            }
        }
        let all_curves = Vec::from_iter(contents.iter().flat_map(|(_, curves)| curves).cloned());
        let (x, y) = self.axes(set, &all_curves);
        let plot = |(caption, curves)| Plot::new(x.clone(), y.clone(), curves).in_panel(&caption, axes_index);
        contents.into_iter().map(plot).collect()
    }

    fn axes(&self, set: &[usize], curves: &[Curve]) -> (Axis, Axis) {
        let Variable { unit, per_second, words, .. } = &self.figure.variables[set[0]];
        let is_common = set.iter().all(|index| self.figure.variables[*index].words.quantity == words.quantity);
        let label = if is_common { &words.quantity } else { unit_label(*unit, per_second.is_some()) };
        let values = |scale| Axis { per_second: *per_second, ..Axis::new(label, (*unit).into(), scale) };
        match self.figure.shape {
            Shape::Cumulative => (
                values(scale_for(curves, |point| point.x, LINEAR_RATIO_MAX)).with_tight_ends(),
                Axis::new(words.share, Unit::Share, Scale::Linear).including([0.0, 1.0]),
            ),
            Shape::Percentiles => (
                Axis::new(format!("percentile of the {}s", words.individual), Unit::Share, Scale::Nines),
                values(scale_for(curves, |point| point.y, LINEAR_RATIO_MAX)),
            ),
        }
    }

    /// The curves of one plot, which shows the variables `together` in the groups from `first` on.
    fn curves(&self, together: &[usize], first: usize, end: f64) -> Vec<Curve> {
        let (has_lines, has_variables) = (self.line_count > 1, together.len() > 1);
        let do_dashes_name_variables =
            !self.figure.has_panel_for_each_measure && self.axis_sets().len() < self.figure.variables.len();
        let mut curves = Vec::new();
        for &index in together {
            for line in 0..self.line_count {
                let curve = self.curve(index, first + line, has_variables, end);
                curves.push(match (has_lines, has_variables) {
                    (false, true) => Curve { style: index, ..curve },
                    (true, true) => Curve { style: line, dashes: Some(index), ..curve }.listed_if(false),
                    _ => Curve { style: line, dashes: do_dashes_name_variables.then_some(0), ..curve },
                });
            }
        }
        if has_lines && has_variables {
            let colour = |(line, group): (usize, &Group<Samples>)| Curve {
                style: line,
                dashes: Some(0),
                ..legend_entry(&group.place.line.label, Mark::Band)
            };
            let dashes =
                |index: &usize| legend_entry(&self.figure.variables[*index].legend, Mark::Band).with_dashes(Some(*index));
            curves.extend(self.groups[..self.line_count].iter().enumerate().map(colour).chain(together.iter().map(dashes)));
        }
        curves
    }

    fn curve(&self, index: usize, group: usize, names_variable: bool, end: f64) -> Curve {
        let (variable, pooled, Group { place, runs }) =
            (&self.figure.variables[index], &self.pooled[index][group], &self.groups[group]);
        let (mark, (points, missing)) = match self.figure.shape {
            Shape::Cumulative => (Mark::Steps, (pooled.cumulative(end), Vec::new())),
            Shape::Percentiles => (Mark::Band, runs.samples[index].percentiles(pooled, variable.unit)),
        };
        let mut caption = place.line.join(": ", &if names_variable { caption_of(variable) } else { Caption::default() });
        let is_listed = !caption.name.is_empty();
        // One entry of the legend serves all plots, so it can describe a curve only if there is one plot.
        if is_listed && self.groups.len() == self.line_count && self.figure.variables.len() == 1 {
            caption.label.extend(runs.is_overloaded().then_some(" (overloaded)"));
            caption.label.extend(large_share(pooled).map(|share| format!(" ({share} {})", variable.words.unfinished)));
        }
        let curve = captioned_curve(&caption, &format!("all {}s", variable.words.individual), 0, mark, points);
        let mut curve = Curve { missing, ..curve }.listed_if(is_listed);
        if variable.is_of_runs() {
            let cells = [String::new(), pooled.unfinished_count.to_string(), runs.samples[index].undefined_count.to_string()];
            curve.bases =
                vec![Basis { runs: runs.run_count, cells, ..Basis::default() }; curve.points.len() + curve.missing.len()];
        }
        curve
    }

    fn title(&self) -> String {
        let words = Vec::from_iter(self.figure.variables.iter().map(|variable| &variable.words));
        if words.iter().all(|other| other.title == words[0].title) {
            return words[0].title.clone();
        }
        let mut quantities = Vec::from_iter(words.iter().map(|words| words.quantity.clone()));
        quantities.dedup();
        capitalise(&join_with_and(&quantities))
    }

    fn note(&self) -> String {
        let DistributionFigure { scenario, variables, shape, .. } = self.figure;
        let run_count = self.groups[0].runs.run_count;
        let texts = join_with_and(&Vec::from_iter(variables.iter().map(|variable| variable.text.clone())));
        let mut note = format!("Scenario {scenario}: {texts}, {} per curve", format_seed_count(run_count));
        if let ([variable], false) = (&variables[..], variables[0].is_of_runs()) {
            let count = self.pooled[0].iter().map(|pooled| pooled.count).sum();
            note += &format!("; {} in total", count_with_noun(count, variable.words.individual));
        }
        note += if *shape == Shape::Percentiles && run_count > 1 { ". Bands: 95 % intervals." } else { "." };
        note += &self.describe_gaps();
        let overloaded = Vec::from_iter(self.groups.iter().filter(|group| group.runs.is_overloaded()).map(place_of));
        match &overloaded[..] {
            [] => note,
            [place] if place.is_empty() => note + " The system is overloaded: the backlog grows.",
            places => format!("{note} Overloaded, with a growing backlog: {}.", list_places(places)),
        }
    }

    /// Names the curves that lack values, those with the largest share first.
    fn describe_gaps(&self) -> String {
        let (mut unfinished, mut undefined, mut empty, mut has_recent) = (Vec::new(), Vec::new(), Vec::new(), false);
        for (index, (variable, pooled)) in self.figure.variables.iter().zip(&self.pooled).enumerate() {
            let own_caption = if self.figure.variables.len() > 1 { variable.legend.as_str() } else { "" };
            for (group, pooled) in self.groups.iter().zip(pooled) {
                let place = Caption::plain(&place_of(group)).join(", ", &Caption::plain(own_caption)).label;
                let counted = pooled.unfinished_count - pooled.recent_count;
                has_recent |= counted > 0 && pooled.recent_count > 0;
                let undefined_count = group.runs.samples[index].undefined_count;
                if pooled.count > 0 && undefined_count > 0 {
                    undefined.push(with_place(count_with_noun(undefined_count, "run"), &place));
                }
                if pooled.count == 0 {
                    empty.push(place);
                } else if counted > 0 {
                    unfinished.push((counted as f64 / pooled.count as f64, describe_unfinished(pooled, &variable.words, &place)));
                }
            }
        }
        unfinished.sort_by(|(one, _), (other, _)| other.total_cmp(one));
        let mut text = String::new();
        if !unfinished.is_empty() {
            let effect =
                if self.figure.shape == Shape::Cumulative { "Curves end below 100 %" } else { "Ranked above all values" };
            text += &format!(" {effect}: {}.", list_places(&Vec::from_iter(unfinished.into_iter().map(|(_, text)| text))));
        }
        text.extend(has_recent.then_some(" A wait that is open at the end counts only against the times that it has outlasted."));
        text.extend((!undefined.is_empty()).then(|| format!(" Without a value, and left out: {}.", list_places(&undefined))));
        text.extend((!empty.is_empty()).then(|| format!(" No values: {}.", list_places(&empty))));
        text
    }
}

impl Samples {
    fn is_overloaded(&self) -> bool {
        is_overloaded(self.overloaded_count, self.run_count)
    }
}

fn caption_of(variable: &Variable) -> Caption {
    Caption { name: variable.text.clone(), label: variable.legend.clone() }
}

fn place_of(group: &Group<Samples>) -> String {
    group.place.panel.join(", ", &group.place.line).label
}

/// The percentage of the individuals without a value, if it is large.
fn large_share(pooled: &Pooled) -> Option<String> {
    Unanswered::from_counts(pooled.unfinished_count, pooled.count - pooled.unfinished_count).map(Unanswered::percentage)
}

fn describe_unfinished(pooled: &Pooled, words: &Words, place: &str) -> String {
    let counts = format!("{} of {}", format_count(pooled.unfinished_count), count_with_noun(pooled.count, words.individual));
    let share = large_share(pooled).map_or(String::new(), |share| format!(" ({share})"));
    with_place(format!("{counts} {}{share}", words.unfinished), place)
}

fn with_place(text: String, place: &str) -> String {
    if place.is_empty() { text } else { format!("{text} at {place}") }
}
