//! Shows verdicts in the figure of a sweep: marks the points that did not hold, and counts them in the note.

use crate::sweep::{PointVerdict, not_applied_note};
use quorate_figure::{Curve, Mark, NEUTRAL, Point};
use quorate_run::judge::ExpectationResult;
use quorate_scenario::escape::one_line;
use quorate_scenario::expect::VerdictStatus;

/// With more kinds of marks than this, the legend does not name the expectations.
const MARK_KINDS_MAX: usize = 4;

/// The expectations and checks that decide the verdict on a point.
pub(super) fn culprits(point: &PointVerdict) -> impl Iterator<Item = &ExpectationResult> {
    point.findings.iter().filter(|finding| finding.verdict.standing == point.verdict)
}

/// Names a verdict with its culprits, as in `failed: soon`.
fn name_with_culprits(point: &PointVerdict) -> String {
    let names: Vec<_> = culprits(point).map(|finding| one_line(&finding.expectation.name)).collect();
    format!("{}: {}", point.verdict.name(), names.join(" and "))
}

/// Puts crosses on the points that failed, and rings on the undecided ones. Each point comes with the index of its plot and its
/// sample. Returns the curves with the indices of their plots. Their styles start at `first_free_style`.
pub(super) fn verdict_marks(points: &[(&PointVerdict, usize, Point)], first_free_style: usize) -> Vec<(usize, Curve)> {
    let marks_named = |name_of: fn(&PointVerdict) -> String| {
        let mut marks: Vec<(usize, Curve)> = Vec::new();
        for (judged, plot, sample) in points.iter().filter(|(judged, ..)| judged.verdict != VerdictStatus::Held) {
            let name = name_of(judged);
            let sample = Point { interval: None, x_interval: None, ..*sample };
            if let Some((_, curve)) = marks.iter_mut().find(|(index, curve)| index == plot && curve.name == name) {
                curve.points.push(sample);
                continue;
            }
            let mark = if judged.verdict == VerdictStatus::Failed { Mark::Crosses } else { Mark::Rings };
            let style = match marks.iter().find(|(_, curve)| curve.name == name) {
                Some((_, curve)) => curve.style,
                None if marks.iter().any(|(_, curve)| curve.mark == mark) => first_free_style + marks.len(),
                None => NEUTRAL,
            };
            marks.push((*plot, Curve::new(name, style, mark, vec![sample])));
        }
        marks
    };
    let marks = marks_named(name_with_culprits);
    if marks.len() <= MARK_KINDS_MAX { marks } else { marks_named(|judged| judged.verdict.name().to_string()) }
}

/// Returns a sentence to append to the note. It is empty if the scenario expects nothing and no check failed.
pub(super) fn describe_verdicts(verdicts: &[PointVerdict]) -> String {
    let not_applied = not_applied_note(verdicts).map_or_else(String::new, |note| format!(" {note}"));
    if verdicts.iter().all(|point| point.findings.is_empty()) {
        return not_applied;
    }
    let describe = |status: VerdictStatus| {
        let count = verdicts.iter().filter(|point| point.verdict == status).count();
        (count > 0).then(|| format!("{count} {}", status.name()))
    };
    let counts = [VerdictStatus::Held, VerdictStatus::Failed, VerdictStatus::Undecided].into_iter().filter_map(describe);
    format!(" Points: {}.{not_applied}", counts.collect::<Vec<_>>().join(", "))
}
