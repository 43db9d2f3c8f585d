//! Resolves the flags of a sweep's figure, reads its values, and writes its title and note. `plots` draws the values.

use super::keys::{caption_of_point, describe_briefly, describe_for_legend, describe_point, key_axis};
use super::layout::{Abscissa, Layout, find_key};
use super::measure::{Read, describe_methods};
use super::plots::{Drawing, group_by_axis};
use super::shown::{Shown, comparison, find_expectation};
use super::source::SweepSource;
use super::values::Values;
use super::verdicts::describe_verdicts;
use super::{MEASURE_DEFAULT, SweepFigureOptions};
use crate::figures::{Appearance, check_measure_count, describe_omissions, format_seed_count, labels, list_places};
use crate::sweep::{Manifest, PointVerdict};
use quorate_check::wording::join_with_and;
use quorate_engine::collections::CompactSort;
use quorate_figure::{Chart, Plot};
use quorate_run::estimate::Estimate;
use quorate_run::report::grid::Footnotes;
use quorate_run::value::MARK;
use quorate_scenario::escape::one_line;
use quorate_scenario::expect::{Expectation, Subject};
use quorate_scenario::metrics::Unit;
use quorate_scenario::metrics::headlines::COST_MESSAGES;
use quorate_scenario::numbers::count_with_noun;
use quorate_scenario::plan::Plan;
use quorate_scenario::suggest::did_you_mean;

/// The plan of a sweep's figure: measures against a key or against another measure.
#[derive(Clone, PartialEq, Debug)]
pub struct SweepChart {
    pub(super) manifest: Manifest,
    pub(super) layout: Layout,
    /// `None` if the horizontal axis shows the key that varies along the lines.
    pub(super) x: Option<Shown>,
    pub(super) y: Vec<Shown>,
    /// The expectations whose bounds are drawn, each with the index in `y` of a measure on the same axis.
    pub(super) bounds: Vec<(String, usize)>,
    /// The expectations whose findings the verdicts must have, beyond those of the scenario.
    pub probes: Vec<Expectation>,
    pub(super) fits_laws: bool,
    pub(super) has_panel_for_each_measure: bool,
    must_x_be_numeric: bool,
}

impl SweepChart {
    /// Resolves `options` against the sweep's keys, metrics and expectations. `options.x` may also be a measure,
    /// and `options.y` a list with commas. Without `options.y`, the figure shows the first rate that is expected, if any.
    ///
    /// # Errors
    /// Fails if a key, metric or expectation does not exist, or if the figure would have too many lines.
    pub fn new(source: SweepSource<'_>, options: &SweepFigureOptions) -> Result<SweepChart, String> {
        let SweepSource { manifest, expectations, .. } = source;
        let keys = || manifest.axes.iter().map(|axis| axis.key.as_str());
        let parse_x = |text: &str| {
            source.parse("--x", text).map_err(|error| match find_key(&manifest.axes, "--x", text) {
                Err(key_error) if !did_you_mean(text, keys()).is_empty() => key_error,
                _ => format!("{error}\n--x also takes a varied key: {}", keys().collect::<Vec<_>>().join(", ")),
            })
        };
        let measured_x = options.x.as_deref().filter(|text| keys().all(|key| key != *text) && keys().len() > 0);
        let x = measured_x.map(parse_x).transpose()?;
        let layout = Layout::new(&manifest.axes, options, if x.is_some() { Abscissa::Measure } else { Abscissa::Key })?;
        let is_rate =
            |expectation: &&Expectation| comparison(expectation).is_some_and(|claim| matches!(claim.subject, Subject::Rate(_)));
        let y = match (options.y.as_deref(), expectations.iter().find(is_rate)) {
            (None, Some(rate)) => vec![Shown::Expectation(rate.clone())],
            (text, _) => source.parse_list("--y", text.unwrap_or_else(|| default_y(source)))?,
        };
        check_measure_count(y.len())?;
        let probes = source.probes(y.iter().chain(&x));
        let bound = |(index, shown): (usize, &Shown)| match shown {
            Shown::Expectation(expectation) if !probes.contains(expectation) => Some((expectation.name.clone(), index)),
            _ => None,
        };
        let bounds = y.iter().enumerate().filter_map(bound).collect();
        Ok(SweepChart {
            bounds,
            probes,
            x,
            y,
            layout,
            manifest: manifest.clone(),
            has_panel_for_each_measure: options.has_panel_for_each_measure(),
            fits_laws: false,
            must_x_be_numeric: false,
        })
    }

    /// Makes the chart fit a law to each line.
    ///
    /// # Errors
    /// Fails unless the chart shows one count or size by the number of nodes.
    pub fn with_fitted_laws(self, source: SweepSource<'_>) -> Result<SweepChart, String> {
        let is_parameter =
            |key: &str| (source.plan_at)(0).is_some_and(|plan| plan.parameters.iter().any(|(name, _)| name == key));
        let is_size = |key: &str| key == "nodes" || key.starts_with("parameters.") || is_parameter(key);
        let has_sizes = self.layout.along.as_ref().is_some_and(|along| {
            is_size(&along.key) && along.values.len() >= 3 && along.values.iter().all(|value| value.parse::<f64>().is_ok())
        });
        if self.x.is_some() || !has_sizes {
            return Err("--fit needs at least three numbers of nodes, or of a parameter, on the horizontal axis; write --vary nodes=4,16,64,256".to_string());
        }
        if !matches!(&self.y[..], [only] if matches!(only.unit(), Unit::Count | Unit::Bytes)) {
            return Err("--fit needs a single count or size; write one such as --y messages.total".to_string());
        }
        Ok(SweepChart { fits_laws: true, must_x_be_numeric: true, ..self })
    }

    /// Adds the bounds of the expectations that `appearance` names. Also applies it to a figure without values, so that its errors
    /// show before anything runs.
    ///
    /// # Errors
    /// Fails if an expectation does not exist or bounds nothing that is drawn, and like [`Appearance::restyle`].
    pub fn prepare_for(mut self, appearance: &Appearance, expectations: &[Expectation]) -> Result<SweepChart, String> {
        self.must_x_be_numeric |= appearance.x.is_logarithmic.is_some() || !appearance.x.ranges.is_empty();
        for name in appearance.expectation_bounds() {
            let bounded = || expectations.iter().filter(|expectation| comparison(expectation).is_some());
            let Some(expectation) = find_expectation(expectations, name).filter(|found| comparison(found).is_some()) else {
                let names: Vec<_> = bounded().map(|expectation| one_line(&expectation.name)).collect();
                let known = if names.is_empty() { "the scenario has none".to_string() } else { names.join(", ") };
                return Err(format!("--bound {name}: write a value such as 200ms, or an expectation with a bound: {known}"));
            };
            let judged = Shown::Expectation(expectation.clone());
            let fits = |shown: &Shown| (shown.unit(), shown.per_second()) == (judged.unit(), judged.per_second());
            let same_metric = self.y.iter().position(|shown| fits(shown) && shown.metric() == judged.metric());
            let Some(index) = same_metric.or_else(|| self.y.iter().position(fits)) else {
                return Err(format!("--bound {name}: no vertical axis has the unit of {}; add --y {name}", judged.name()));
            };
            if self.bounds.iter().all(|(drawn, _)| *drawn != expectation.name) {
                self.bounds.push((expectation.name.clone(), index));
            }
        }
        let [mut empty, _] = self.draw::<String>(&[], &mut |_| Ok(Vec::new()))?;
        appearance.add_bounds(&mut empty)?;
        appearance.restyle(&mut empty)?;
        Ok(self)
    }

    /// The numbers of the grid points that are drawn.
    pub fn points(&self) -> &[u64] {
        &self.layout.points
    }

    /// Returns the figure, and the source of its CSV. `verdicts` are those on [`SweepChart::points`], or empty if they are unknown.
    ///
    /// # Errors
    /// The first error of `read`.
    pub fn draw<E>(&self, verdicts: &[PointVerdict], read: Read<'_, E>) -> Result<[Chart; 2], E> {
        let values =
            Values::read(&self.manifest, &Vec::from_iter(self.y.iter().chain(&self.x)), self.points().len(), verdicts, read)?;
        Ok([false, true].map(|is_for_csv| self.draw_values(&values, verdicts, is_for_csv)))
    }

    fn draw_values(&self, values: &Values, verdicts: &[PointVerdict], is_for_csv: bool) -> Chart {
        let (y, x) = values.estimates.split_at(self.y.len());
        let along = self.layout.along.as_ref().map(|key| if is_for_csv { key.without_labels() } else { key.clone() });
        let key_axis = along.map(|key| key_axis(&key, self.must_x_be_numeric));
        let drawing = Drawing {
            chart: self,
            key_axis,
            x: x.first().map(Vec::as_slice),
            y,
            is_for_csv,
            overloaded: &values.overloaded,
            verdicts,
        };
        let plots = self.plots_of_panels(&drawing);
        let note =
            self.operations_note(values) + &self.note(&drawing) + &describe_verdicts(verdicts) + &self.caveats_note(values);
        let mut chart = Chart::new(format!("{} by {}", self.subject(), plots[0].x.label), note, plots);
        // `--legend` still finds the entries under their plain names.
        for line in 0..self.layout.line_count() as u64 {
            let [plain, shown] = [describe_briefly, describe_for_legend].map(|describe| describe(&self.layout.line_keys, line));
            chart.renamed.extend((plain != shown).then_some((plain, shown)));
        }
        chart
    }

    /// `all` has the values of all panels.
    fn plots_of_panels(&self, all: &Drawing<'_>) -> Vec<Plot> {
        let size = self.layout.panel_size();
        let plots_of = |panel: usize| {
            let points = panel * size..(panel + 1) * size;
            let y = Vec::from_iter(all.y.iter().map(|estimates| estimates[points.clone()].to_vec()));
            let drawing = Drawing {
                key_axis: all.key_axis.clone(),
                x: all.x.map(|estimates| &estimates[points.clone()]),
                y: &y,
                overloaded: &all.overloaded[points.clone()],
                verdicts: all.verdicts.get(points).unwrap_or_default(),
                ..*all
            };
            drawing.plots(&caption_of_point(&self.layout.panel_keys, panel as u64))
        };
        (0..self.points().len() / size).flat_map(plots_of).collect()
    }

    /// The start of the title.
    fn subject(&self) -> String {
        if let [Shown::Expectation(expectation)] = &self.y[..]
            && !self.probes.contains(expectation)
        {
            return format!("Expectation {}", one_line(&expectation.name));
        }
        let mut quantities: Vec<String> = Vec::new();
        for index in group_by_axis(&self.y).concat() {
            let quantity = match &self.y[..] {
                [Shown::Measure(measure)] if labels::latency_statistic(measure.metric()).is_none() => measure.quantity_label(),
                y => y[index].quantity_and_statistic().0,
            };
            if !quantities.contains(&quantity) {
                quantities.push(quantity);
            }
        }
        labels::capitalise(&join_with_and(&quantities))
    }

    fn note(&self, drawing: &Drawing<'_>) -> String {
        let mut names = join_with_and(&Vec::from_iter(self.y.iter().map(Shown::name)));
        names.extend(self.x.iter().map(|x| format!(" against {}", x.name())));
        names.extend(self.x.as_ref().and(self.layout.along.as_ref()).map(|along| format!(", as {} grows", along.key)));
        let mut levels: Vec<String> = self.y.iter().chain(&self.x).map(|shown| shown.confidence_percent().to_string()).collect();
        levels.dedup();
        let (seeds, levels) = (format_seed_count(self.manifest.seeds), levels.join(" and "));
        let estimates = drawing.y.iter().flatten().chain(drawing.x.into_iter().flatten());
        let (exception, has_bars) = (describe_methods(estimates.clone()), estimates.clone().any(|one| one.error_bar().is_some()));
        let bars =
            if self.manifest.seeds > 1 || has_bars { format!("; bars: {levels} % intervals{exception}") } else { String::new() };
        let mut note = format!("Scenario {}: {names}, {seeds} per point{bars}.", self.manifest.scenario);
        if self.x.is_none() && drawing.is_ordered() && drawing.key_axis.as_ref().is_some_and(|(axis, _)| axis.has_names()) {
            note += " The horizontal axis is not to scale.";
        }
        if drawing.x.into_iter().flatten().zip(0..).any(|(estimate, _)| drawing.position_of(estimate).is_none()) {
            note += " Points without a finite x are not drawn.";
        }
        match drawing.overloaded.iter().filter(|is_overloaded| **is_overloaded).count() as u64 {
            0 => note,
            count => format!("{note} Overloaded, with a growing backlog: {}.", count_with_noun(count, "point")),
        }
    }

    /// Names the values that fall on an unfinished run, and explains the marks.
    fn caveats_note(&self, values: &Values) -> String {
        let (mut unfinished, mut footnotes) = (Vec::new(), Footnotes::default());
        for (shown, estimates) in self.y.iter().chain(&self.x).zip(&values.estimates) {
            let name = if values.estimates.len() > 1 { shown.heading() } else { String::new() };
            for (estimate, point) in estimates.iter().zip(self.points()).filter(|(estimate, _)| estimate.is_unfinished()) {
                let place = describe_point(&self.manifest.axes, *point);
                unfinished.push(format!("{name} {} at {place}", estimate.text()).trim_start().to_string());
            }
            if estimates.iter().any(|estimate| !estimate.notes_on_runs().is_empty()) {
                Estimate::pooled_notes(estimates).into_iter().for_each(|note| footnotes.add(&name, note));
            }
        }
        let unfinished = (!unfinished.is_empty()).then(|| format!(" Beyond the end of the run: {}.", list_places(&unfinished)));
        unfinished.into_iter().chain(footnotes.lines().iter().map(|line| format!(" {MARK}\u{a0}{line}."))).collect()
    }

    /// If the figure shows a latency, names the points with many unanswered operations, and the one with the most refusals.
    fn operations_note(&self, values: &Values) -> String {
        let place = |point: &u64| describe_point(&self.manifest.axes, *point);
        let mut unanswered: Vec<_> =
            self.points().iter().zip(&values.unanswered).filter_map(|(point, share)| Some((point, (*share)?))).collect();
        unanswered.compact_sort_by(|(_, one), (_, other)| other.share().total_cmp(&one.share()));
        let places = unanswered.iter().map(|(point, share)| format!("{} at {}", share.percentage(), place(point)));
        let mut note = describe_omissions(&places.collect::<Vec<_>>());
        let refused = self.points().iter().zip(&values.refused).filter_map(|(point, percent)| Some((point, (*percent)?)));
        if let Some((point, percent)) = refused.max_by(|one, other| one.1.total_cmp(&other.1))
            && self.y.iter().chain(&self.x).any(|shown| shown.latency_scope().is_some())
        {
            note += &format!("Latency includes refusals: up to {percent} %, at {}. ", place(point));
        }
        if note.is_empty() { note } else { format!("{MARK} {note}") }
    }
}

/// The cost of an operation if the scenario has any, and if the sweep has measured it.
fn default_y(source: SweepSource<'_>) -> &'static str {
    let is_measured = source.manifest.columns.iter().any(|column| column.name == COST_MESSAGES);
    let has_cost = |plan: &Plan| !plan.protocol.is_opaque && (!plan.workload.is_empty() || !plan.populations.is_empty());
    if is_measured && (source.plan_at)(0).is_some_and(|plan| has_cost(&plan)) { COST_MESSAGES } else { MEASURE_DEFAULT }
}
