//! Plots the share of a failing run's branches that still fail, by the moment of branching, with the run's faults.

use super::{Chart, Width};
use crate::why::Inevitability;
use quorate_engine::time::Time;
use quorate_figure::{Axis, Curve, Lane, Mark, Plot, Point, Scale, Unit};
use quorate_scenario::monitoring::fault_periods::fault_periods;
use quorate_scenario::statistics::share_interval;

impl Inevitability {
    /// Draws the run up to its failure. A second panel magnifies the largest rise if that is too steep to read.
    pub fn to_figure(&self) -> Chart {
        let nearby = self.decisive_period().and_then(|(from, until)| {
            let mut moments = self.moments.range(from..=until).map(|(at, _)| *at);
            moments.next().zip(moments.next_back())
        });
        let mut panels = vec![self.panel("moment of branching", Time::ZERO, self.end)];
        let magnified = nearby.filter(|(from, until)| until.since(*from) < self.end.0 / 8);
        panels.extend(magnified.map(|(from, until)| self.panel("moment of branching, around the largest rise", from, until)));
        let (name, seed, count) = (&self.plan.name, self.seed, self.branch_count);
        let note =
            format!("Scenario {name}, seed {seed}. {count} continuations from each moment. Band: 95 % confidence interval.");
        Chart {
            width: Width::Double,
            ..Chart::new(format!("When the failure of {} became inevitable", self.property()), note, panels)
        }
    }

    fn panel(&self, label: &str, from: Time, until: Time) -> Plot {
        let points = self.moments.range(from..=until).map(|(at, counts)| {
            let interval = share_interval(counts.failed, self.branch_count, 0.95);
            let share = counts.failed as f64 / self.branch_count as f64;
            Point::new(at.seconds(), share).with_interval(Some((interval.low, interval.high)))
        });
        let name = "continuations that fail";
        let series = Curve::new(name.to_string(), 0, Mark::Band, points.collect()).with_legend(None);
        let lanes = fault_periods(&self.outcome, self.outcome.ended).into_iter().map(|(kind, periods)| {
            let visible = periods.into_iter().filter(|(start, end)| *start <= until && *end >= from);
            let spans = visible.map(|(start, end)| (start.max(from).seconds(), end.min(until).seconds())).collect();
            Lane { name: kind.to_string(), spans }
        });
        Plot {
            lanes: lanes.filter(|lane| !lane.spans.is_empty()).collect(),
            ..Plot::new(
                Axis::new(label, Unit::Seconds, Scale::Linear).with_tight_ends(),
                Axis::new(name, Unit::Share, Scale::Linear).including([0.0, 1.0]),
                vec![series],
            )
        }
    }
}
