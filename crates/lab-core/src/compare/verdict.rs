//! The verdict on a comparison, with its values before and after.

use super::sides::Sides;
use crate::sweep::PointVerdict;
use quorate_engine::groups::group_in_order;
use quorate_run::estimate::Estimate;
use quorate_run::report::cases::Case;
use quorate_run::report::grid::Grid;
use quorate_run::report::json::{interval_json, number_json};
use quorate_scenario::expect::{BASE, DEFAULT_LEVEL, RelativeBound, VerdictStatus};
use quorate_scenario::metrics::Unit;
use quorate_scenario::numbers::{format_count, format_number, format_value};
use quorate_scenario::statistics::Interval;
use serde_json::{Value, json};

#[derive(Clone, Debug)]
pub struct ComparisonVerdict {
    pub bound: RelativeBound,
    pub verdict: VerdictStatus,
    /// The settings of the point that is bounded.
    pub point: Vec<String>,
    pub remarks: Vec<String>,
    pub worst: Option<WorstPair>,
    pub(super) pairs: u64,
    /// Before and after: those of the reference and of the subject.
    pub(super) values: Option<[f64; 2]>,
    pub(super) estimates: Option<Sides>,
    pub(super) change: Option<Change>,
    pub(super) unit: Unit,
    pub(super) period: &'static str,
    pub(super) seeds_needed: Option<u64>,
}

#[derive(Clone, Debug)]
pub struct WorstPair {
    pub seed: u64,
    /// An expectation that the subject's run of this seed misses.
    pub bound: Option<String>,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Change {
    Ratio(Interval),
    Difference(Interval),
}

impl ComparisonVerdict {
    pub(super) fn new(bound: &RelativeBound) -> ComparisonVerdict {
        let (point, remarks, worst, pairs, values, estimates, change, period, seeds_needed) = Default::default();
        let (bound, verdict, unit) = (bound.clone(), VerdictStatus::Undecided, Unit::Count);
        ComparisonVerdict { bound, verdict, point, remarks, worst, pairs, values, estimates, change, unit, period, seeds_needed }
    }

    /// Lets the comparison hold, for a reason that its text does not give.
    pub(super) fn excuse(&mut self, reason: String) {
        if self.verdict != VerdictStatus::Held {
            (self.verdict, self.seeds_needed, self.worst) = (VerdictStatus::Held, None, None);
            self.remarks.push(reason);
        }
    }

    /// Withdraws the verdict, because the two sides do not measure the same.
    pub fn leave_open(&mut self) {
        (self.verdict, self.seeds_needed, self.worst) = (VerdictStatus::Undecided, None, None);
    }

    /// Whether it is undecided, and no expectation asks for it.
    pub fn is_open_default(&self) -> bool {
        self.verdict == VerdictStatus::Undecided && self.bound.name == self.bound.measure
    }

    /// Whether more seeds may decide the comparison.
    pub fn wants_seeds(&self) -> bool {
        self.verdict == VerdictStatus::Undecided && self.values.is_some()
    }

    /// Such as `failover.time (1.3s -> 2.9s)`.
    pub fn describe_change(&self) -> String {
        let values = self.cells().map_or_else(String::new, |[before, after, _]| format!(" ({before} -> {after})"));
        format!("{}{values}", self.bound.measure)
    }

    fn reference(&self) -> &str {
        self.bound.reference_case.as_deref().unwrap_or(BASE)
    }

    /// Before, after, and the change with its interval. All three cover the same runs.
    fn cells(&self) -> Option<[String; 3]> {
        let estimates = self.estimates.as_ref().map(|sides| sides.0.each_ref());
        let Some((values @ [before, after], change)) = self.values.zip(self.change) else {
            return estimates.map(|[before, after]| [before.text(), after.text(), "-".to_string()]);
        };
        let amount = |value: f64| format_value(value, self.unit) + self.period;
        let (estimate, interval) = match change {
            Change::Ratio(interval) => (after / before, interval),
            Change::Difference(interval) => (after - before, interval),
        };
        let [estimate, low, high] = [estimate, interval.low, interval.high].map(|value| match change {
            _ if !value.is_finite() => "…".to_string(),
            // Adding 0 turns -0 into 0.
            Change::Ratio(_) => format!("{:+.1} %", libm::round((value - 1.0) * 1e3) / 10.0 + 0.0),
            Change::Difference(_) => format!("{}{}", if value < 0.0 { "-" } else { "+" }, amount(value.abs())),
        });
        let [before, after] = [0, 1].map(|side| match estimates.map(|estimates| estimates[side]) {
            Some(estimate) if !estimate.differs_from(Some(values[side])) => estimate.text(),
            estimate => amount(values[side]) + estimate.map_or("", Estimate::mark),
        });
        Some([before, after, if low == high { estimate } else { format!("{estimate} [{low}, {high}]") }])
    }

    /// While the interval is open, only the number of seeds that closes it is known.
    fn describe_need(&self) -> Option<String> {
        let (Change::Ratio(Interval { low, high }) | Change::Difference(Interval { low, high })) = self.change?;
        let qualifier = if low.is_finite() && high.is_finite() { "about" } else { "at least" };
        Some(format!("needs {qualifier} {} seeds", format_count(self.seeds_needed?)))
    }

    /// Such as `2.6s against 2s of push: +30.0 % [+21.2 %, +39.5 %]`.
    fn observed(&self) -> String {
        let values = self.cells().map(|[before, after, change]| {
            let change = self.change.map_or_else(String::new, |_| format!(": {change}"));
            format!("{after} against {before} of {}{change}", self.reference())
        });
        let needed = self.describe_need();
        values.into_iter().chain(needed).chain(self.remarks.iter().cloned()).chain(self.notes()).collect::<Vec<_>>().join("; ")
    }

    fn notes(&self) -> Vec<String> {
        self.estimates.as_ref().map(Sides::notes).unwrap_or_default()
    }

    pub fn to_case(&self) -> Case {
        let (text, expectation) = (self.bound.text.clone(), Some(self.bound.name.clone()));
        Case { text, expectation, standing: self.verdict, observed: self.observed(), seed: self.worst.as_ref().map(|it| it.seed) }
    }

    /// Counts the comparison among the expectations of the point that it bounds.
    pub fn add_to(&self, point: &mut PointVerdict) {
        point.add_comparison(&self.bound.name, &self.bound.text, self.verdict, self.observed());
        point.first_failed_seed = point.first_failed_seed.or(self.worst.as_ref().map(|worst| worst.seed));
    }

    pub fn to_json(&self) -> Value {
        let (ratio, difference) = match self.change {
            Some(Change::Ratio(interval)) => (Some(interval), None),
            Some(Change::Difference(interval)) => (None, Some(interval)),
            None => (None, None),
        };
        let mut comparison = json!({
            "name": self.bound.name,
            "text": self.bound.text,
            "vary": self.point,
            "measure": self.bound.measure,
            "against": self.reference(),
            "verdict": self.verdict.name(),
            "before": self.values.map(|[before, _]| number_json(before)),
            "after": self.values.map(|[_, after]| number_json(after)),
            "ratio_interval": ratio.map(interval_json),
            "difference_interval": difference.map(interval_json),
            "level": self.bound.rule.level,
            "pairs": self.pairs,
            "seeds_needed": self.seeds_needed,
            "worst_seed": self.worst.as_ref().map(|worst| worst.seed),
            "remarks": self.remarks,
        });
        self.estimates.iter().for_each(|sides| sides.add_to_json(&mut comparison));
        comparison
    }

    /// One row for each comparison, with those of one name together.
    pub fn tabulate(all: &[ComparisonVerdict]) -> Grid {
        let mut grid = Grid::new(["comparison", "at", "before", "after", "change", "verdict"]);
        let shared_level = all.first().map(|first| first.bound.rule.level).filter(|level| {
            all.iter().all(|one| one.bound.rule.level == *level) && all.iter().any(|one| one.bound.name != all[0].bound.name)
        });
        let mut marked: Vec<(String, String)> = Vec::new();
        let mut firsts: Vec<&RelativeBound> = Vec::new();
        for one in all {
            if firsts.iter().all(|first| first.name != one.bound.name) {
                firsts.push(&one.bound);
            }
        }
        let bounds = Vec::from_iter(firsts.iter().filter_map(|first| without_measure(first)));
        let usual_bound = bounds.iter().copied().find(|bound| bounds.iter().filter(|other| *other == bound).count() > 2);
        usual_bound.iter().for_each(|bound| grid.add_note(format!("A row without a bound has {bound}.")));
        for one in firsts.iter().flat_map(|first| all.iter().filter(|one| one.bound.name == first.name)) {
            let (RelativeBound { name, text, measure, rule, .. }, point) = (&one.bound, one.point.join(" "));
            let [before, after, change] = one.cells().unwrap_or_else(|| ["-"; 3].map(String::from));
            let has_usual_bound = usual_bound.is_some() && without_measure(&one.bound) == usual_bound;
            let label = if name == measure && !has_usual_bound { text } else { name };
            if label != text && !has_usual_bound {
                grid.add_note(format!("{name}: {text}"));
            }
            if rule.level != DEFAULT_LEVEL {
                let subject = if shared_level.is_some() { String::new() } else { format!(" of {name}") };
                grid.add_note(format!("The intervals{subject} are at {} %.", format_number(rule.level * 100.0)));
            }
            if !one.remarks.is_empty() {
                grid.add_note(format!("{}: {}", format!("{name} {point}").trim_end(), one.remarks.join("; ")));
            }
            if let Some(sides) = &one.estimates {
                let place = format!("{name} {point}").trim_end().to_string();
                marked.extend(sides.remarks().into_iter().map(|remark| (remark, place.clone())));
                sides
                    .caveats()
                    .iter()
                    .for_each(|line| grid.add_note(if point.is_empty() { line.clone() } else { format!("{line} ({point})") }));
            }
            let needed = one.describe_need().map_or(String::new(), |need| format!(": {need}"));
            grid.add_row([label.clone(), point, before, after, change, format!("{}{needed}", one.verdict.name())]);
        }
        group_in_order(marked).iter().for_each(|(remark, places)| grid.add_note(format!("{remark} ({})", places.join(", "))));
        grid.without_empty_columns()
    }
}

/// As in `<= 1.1 * base`, if the bound has no name of its own.
fn without_measure(bound: &RelativeBound) -> Option<&str> {
    bound.text.strip_prefix(&bound.measure).filter(|_| bound.name == bound.measure).map(str::trim_start)
}
