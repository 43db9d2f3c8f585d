//! Shows verdicts in the figure of a sweep: marks the points that did not hold, and draws the value that an expectation judges.

use super::{FAILED, SweepFigure, SweepFigureOptions, parse_measure};
use crate::expect::{Claim, Comparison, Expectation, Subject, VerdictStatus};
use crate::figures::{Figure, error_bar, figure, format_seed_count, legend_entry};
use crate::metrics::Unit;
use crate::report::escape::one_line;
use crate::statistics::share_interval;
use crate::sweep::{Finding, Manifest, PointSummary, PointVerdict};
use quorate_figure::{Axis, Mark, NEUTRAL, Panel, Point, Scale, Series};

/// With more kinds of marks than this, the legend does not name the expectations.
const MARK_KINDS_MAX: usize = 4;

impl SweepFigure {
    /// Like [`SweepFigure::new`], but `options.y` may also be one of `expectations`: its name, `expect.NAME`, or its left side.
    /// Without `options.y`, the figure shows the first rate that is expected, if any.
    ///
    /// # Errors
    /// Like [`SweepFigure::new`].
    pub fn with_expectations(
        manifest: &Manifest,
        options: &SweepFigureOptions,
        expectations: &[Expectation],
    ) -> Result<SweepFigure, String> {
        let is_rate = |claim: &Claim| matches!(claim, Claim::Compare(Comparison { subject: Subject::Rate(_), .. }));
        let without_spaces = |text: &str| text.split_whitespace().collect::<String>();
        let is_metric = parse_measure(manifest, options.y.as_deref()).is_ok();
        let is_chosen = |expectation: &&Expectation| match options.y.as_deref() {
            None => is_rate(&expectation.claim),
            Some(_) if is_metric => false,
            Some(y) => {
                y.strip_prefix("expect.").unwrap_or(y) == expectation.name
                    || without_spaces(y) == without_spaces(left_side(&expectation.text))
            }
        };
        let Some(chosen) = expectations.iter().find(is_chosen) else {
            let names: Vec<_> = expectations.iter().map(|expectation| one_line(&expectation.name)).collect();
            let hint = format!("\n--y also takes the name of an expectation: {}", names.join(", "));
            let add_hint = |error: String| if error.starts_with("--y") && !names.is_empty() { error + &hint } else { error };
            return SweepFigure::new(manifest, options).map_err(add_hint);
        };
        let layout = SweepFigure::new(manifest, &SweepFigureOptions { y: Some(FAILED.to_string()), ..options.clone() })?;
        Ok(SweepFigure { expectation: Some(chosen.name.clone()), ..layout })
    }

    /// Like [`SweepFigure::figure`], with the verdicts on [`SweepFigure::points`]. `verdicts` is empty if they are unknown.
    pub fn figure_with_verdicts(&self, summaries: &[PointSummary], verdicts: &[PointVerdict]) -> Figure {
        let drawn_expectation = self.expectation.as_deref().and_then(|name| self.expectation_figure(name, verdicts));
        let (mut figure, values) = drawn_expectation
            .unwrap_or_else(|| (self.figure(summaries), summaries.iter().map(|summary| Some(self.value(summary)?.0)).collect()));
        figure.panels[0].series.extend(self.verdict_marks(&values, verdicts));
        figure.note += &describe_verdicts(verdicts);
        figure
    }

    /// Draws the value that an expectation compares with its bound, and the bound. Also returns the value at each point.
    fn expectation_figure(&self, name: &str, verdicts: &[PointVerdict]) -> Option<(Figure, Vec<Option<f64>>)> {
        let is_drawn = |finding: &&Finding| finding.is_declared && finding.expectation.name == name;
        let findings: Vec<Option<&Finding>> = verdicts.iter().map(|point| point.findings.iter().find(is_drawn)).collect();
        let Expectation { text, claim, .. } = &findings.iter().flatten().next()?.expectation;
        let subject = left_side(text).split_whitespace().collect::<Vec<_>>().join(" ");
        let (label, unit, level) = match claim {
            Claim::Check(check) => (format!("runs that violate {check}"), Unit::Ratio, None),
            Claim::Compare(Comparison { subject: Subject::EachRun(metric), .. }) => {
                (format!("{subject} in the worst run"), metric.unit, None)
            }
            Claim::Compare(comparison) => (subject, comparison.subject.unit(), comparison.confidence),
        };
        let (x, is_ordered, positions) = self.horizontal_layout();
        let (mut measured, mut bounds) = (Vec::new(), Vec::new());
        for (finding, x) in findings.iter().zip(&positions) {
            let [value, bound] = finding.map_or([None; 2], |finding| self.value_and_bound(finding, *x));
            measured.push(value.filter(|point| point.y.is_finite()));
            bounds.push(bound);
        }
        let line_length = positions.len() / self.lines.len();
        let points_of =
            |all: &[Option<Point>], line: usize| all[line * line_length..][..line_length].iter().flatten().copied().collect();
        let mut series = Vec::new();
        for (index, line) in self.lines.iter().enumerate() {
            let name = if line.is_empty() { label.clone() } else { line.clone() };
            let mark = if is_ordered { Mark::Line } else { Mark::Dots };
            series.push(Series { name, in_legend: true, style: index, mark, points: points_of(&measured, index) });
            let name = if line.is_empty() { "bound".to_string() } else { format!("{line}, bound") };
            series.push(Series {
                name,
                in_legend: false,
                style: NEUTRAL,
                mark: Mark::Formula,
                points: points_of(&bounds, index),
            });
        }
        series.extend(bounds.iter().any(Option::is_some).then(|| legend_entry("bound", Mark::Formula)));
        let (seeds, percent) = (format_seed_count(self.manifest.seeds), libm::round(level.unwrap_or(0.95) * 1e6) / 1e4);
        let mut note = format!("Scenario {}: {seeds} per point; bars: {percent} % intervals.", self.manifest.scenario);
        if measured.contains(&None) {
            note += " Points without a finite value are not drawn.";
        }
        let title = format!("Expectation {} by {}", one_line(name), x.label);
        let y = Axis::new(label, unit.into(), Scale::Linear).including([0.0]);
        let values = measured.iter().map(|point| point.map(|point| point.y)).collect();
        Some((figure(title, note, vec![Panel { x, y, series, lanes: Vec::new() }]), values))
    }

    /// The value of a check is the share of the runs that violate it.
    fn value_and_bound(&self, Finding { expectation, verdict, .. }: &Finding, x: f64) -> [Option<Point>; 2] {
        let runs = self.manifest.seeds;
        match &expectation.claim {
            Claim::Check(_) => {
                let interval = error_bar(share_interval(verdict.failed, runs, 0.95));
                [Some(Point { x, y: verdict.failed as f64 / runs as f64, interval }), None]
            }
            Claim::Compare(comparison) => [
                verdict.value.map(|y| Point { x, y, interval: verdict.interval.and_then(error_bar) }),
                Some(Point { x, y: comparison.bound, interval: None }),
            ],
        }
    }

    /// Puts crosses on the points that failed, and rings on the undecided ones.
    fn verdict_marks(&self, values: &[Option<f64>], verdicts: &[PointVerdict]) -> Vec<Series> {
        let (_, _, positions) = self.horizontal_layout();
        let marks_named = |name_of: fn(&PointVerdict) -> String| {
            let mut marks: Vec<Series> = Vec::new();
            for ((x, y), judged) in positions.iter().zip(values).zip(verdicts) {
                let Some(y) = y.filter(|y| y.is_finite() && judged.verdict != VerdictStatus::Held) else { continue };
                let (name, point) = (name_of(judged), Point { x: *x, y, interval: None });
                if let Some(series) = marks.iter_mut().find(|series| series.name == name) {
                    series.points.push(point);
                    continue;
                }
                let mark = if judged.verdict == VerdictStatus::Failed { Mark::Crosses } else { Mark::Rings };
                let is_taken = marks.iter().any(|series| series.mark == mark);
                let style = if is_taken { self.lines.len() + marks.len() } else { NEUTRAL };
                marks.push(Series { name, in_legend: true, style, mark, points: vec![point] });
            }
            marks
        };
        let marks = marks_named(|judged| {
            let culprits = judged.findings.iter().filter(|finding| finding.verdict.standing == judged.verdict);
            let names: Vec<_> = culprits.map(|finding| one_line(&finding.expectation.name)).collect();
            format!("{}: {}", judged.verdict.name(), names.join(" and "))
        });
        if marks.len() <= MARK_KINDS_MAX { marks } else { marks_named(|judged| judged.verdict.name().to_string()) }
    }
}

/// Returns a sentence to append to the note. It is empty if the scenario expects nothing and no check failed.
fn describe_verdicts(verdicts: &[PointVerdict]) -> String {
    if verdicts.iter().all(|point| point.findings.is_empty()) {
        return String::new();
    }
    let describe = |status: VerdictStatus| {
        let count = verdicts.iter().filter(|point| point.verdict == status).count();
        (count > 0).then(|| format!("{count} {}", status.name()))
    };
    let counts = [VerdictStatus::Held, VerdictStatus::Failed, VerdictStatus::Undecided].into_iter().filter_map(describe);
    format!(" Points: {}.", counts.collect::<Vec<_>>().join(", "))
}

/// The text of an expectation before its comparator, such as `rate(convergence.time <= 3s)`.
fn left_side(text: &str) -> &str {
    let mut depth = 0;
    let end = text.find(|character| {
        depth += i32::from(character == '(') - i32::from(character == ')');
        depth == 0 && matches!(character, '<' | '>' | '=')
    });
    text[..end.unwrap_or(text.len())].trim()
}
