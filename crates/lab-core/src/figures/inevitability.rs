//! Plots the share of a failing run's branches that still fail, by the moment of branching, with the run's faults.

use super::{Figure, Width, figure};
use crate::why::Inevitability;
use quorate_engine::time::Time;
use quorate_figure::{Axis, Lane, Mark, Panel, Point, Scale, Series, Unit};
use quorate_scenario::monitoring::fault_periods::fault_periods;
use quorate_scenario::statistics::share_interval;

impl Inevitability {
    /// Draws the run up to its failure. A second panel magnifies the largest rise if that is too steep to read.
    pub fn to_figure(&self) -> Figure {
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
        Figure {
            width: Width::Double,
            ..figure(format!("When the failure of {} became inevitable", self.property()), note, panels)
        }
    }

    fn panel(&self, label: &str, from: Time, until: Time) -> Panel {
        let points = self.moments.range(from..=until).map(|(at, counts)| {
            let interval = share_interval(counts.failed, self.branch_count, 0.95);
            let share = counts.failed as f64 / self.branch_count as f64;
            Point { x: at.seconds(), y: share, interval: Some((interval.low, interval.high)) }
        });
        let name = "continuations that fail";
        let series = Series { name: name.to_string(), in_legend: false, style: 0, mark: Mark::Band, points: points.collect() };
        let lanes = fault_periods(&self.outcome, self.outcome.ended).into_iter().map(|(kind, periods)| {
            let visible = periods.into_iter().filter(|(start, end)| *start <= until && *end >= from);
            let spans = visible.map(|(start, end)| (start.max(from).seconds(), end.min(until).seconds())).collect();
            Lane { name: kind.to_string(), spans }
        });
        Panel {
            x: Axis::new(label, Unit::Seconds, Scale::Linear).with_tight_ends(),
            y: Axis::new(name, Unit::Share, Scale::Linear).including([0.0, 1.0]),
            series: vec![series],
            lanes: lanes.filter(|lane| !lane.spans.is_empty()).collect(),
        }
    }
}
