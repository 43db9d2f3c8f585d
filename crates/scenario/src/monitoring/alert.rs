//! Finds when an alert fires, and compares that with the *incidents* of the run: the periods in which something was really wrong.

use super::SampledRun;
use super::signal::{Signal, Source};
use crate::expect::Comparator;
use quorate_engine::monitoring::Sample;
use quorate_engine::monitoring_settings::AlertRule;
use quorate_engine::time::{Nanos, Time};

#[derive(Clone)]
pub struct Alert {
    pub rule: AlertRule,
    /// The left side of the condition, as written.
    pub metric: String,
    pub signal: Signal,
    pub(super) comparator: Comparator,
    pub threshold: f64,
}

/// What an alert did in one run.
pub struct AlertHistory {
    /// The value over the alert's window at the end of each interval.
    pub values: Vec<Option<f64>>,
    pub firings: Vec<Firing>,
    pub incidents: Vec<Incident>,
}

pub struct Firing {
    pub from: Time,
    pub until: Time,
    pub is_false_alarm: bool,
}

pub struct Incident {
    pub from: Time,
    pub until: Time,
    /// `None` if the alert missed the incident, and 0 if it was already firing.
    pub time_to_fire: Option<Nanos>,
}

type Period = (Time, Time);

impl Alert {
    pub fn evaluate(&self, run: SampledRun<'_>, interval: Nanos) -> AlertHistory {
        let values = self.signal.values(run, (self.rule.window / interval).max(1) as usize);
        let (firings, incidents) = (self.firing_periods(run.samples(), &values), self.incident_periods(run));
        // An evaluation sees only the events before its instant, so an incident explains only later ones.
        let firing = |&(from, until): &Period| {
            let latest = incidents[..incidents.partition_point(|(start, _)| *start < from)].last();
            Firing { from, until, is_false_alarm: latest.is_none_or(|(_, end)| from > *end + self.rule.grace) }
        };
        let incident = |&(from, until): &Period| {
            let next = firings.get(firings.partition_point(|(_, end)| *end <= from));
            let fired_at = next.map(|(start, _)| *start).filter(|start| *start <= until + self.rule.grace);
            Incident { from, until, time_to_fire: fired_at.map(|at| at.since(from)) }
        };
        AlertHistory {
            values,
            firings: firings.iter().map(firing).collect(),
            incidents: incidents.iter().map(incident).collect(),
        }
    }

    /// A period lasts until the first evaluation at which the condition does not hold, or until the end of the run.
    fn firing_periods(&self, samples: &[Sample], values: &[Option<f64>]) -> Vec<Period> {
        let mut periods: Vec<Period> = Vec::new();
        let (mut holds_since, mut was_firing) = (None, false);
        for (now, value) in samples.iter().map(|sample| sample.until).zip(values) {
            let holds = value.is_some_and(|value| self.comparator.holds(value, self.threshold));
            holds_since = holds.then(|| holds_since.unwrap_or(now));
            let is_firing = holds_since.is_some_and(|since| now.since(since) >= self.rule.pending);
            match periods.last_mut() {
                Some((_, until)) if was_firing => *until = now,
                _ if is_firing => periods.push((now, now)),
                _ => {}
            }
            was_firing = is_firing;
        }
        periods
    }

    /// The disjoint periods with a fault, in order. For an alert on violations, the intervals with a violation instead.
    fn incident_periods(&self, run: SampledRun<'_>) -> Vec<Period> {
        let mut periods: Vec<Period> = if self.signal.sources().iter().any(|source| matches!(source, Source::Violations)) {
            run.samples()
                .iter()
                .filter(|sample| run.violations_in(sample) > 0)
                .map(|sample| (sample.from, sample.until))
                .collect()
        } else {
            run.faults().into_iter().flat_map(|(_, periods)| periods).collect()
        };
        periods.sort_unstable();
        periods.dedup_by(|later, earlier| {
            let overlaps = later.0 <= earlier.1;
            if overlaps {
                earlier.1 = earlier.1.max(later.1);
            }
            overlaps
        });
        periods
    }
}

impl AlertHistory {
    /// Whether the condition could be evaluated at least once.
    pub fn has_data(&self) -> bool {
        self.values.iter().any(Option::is_some)
    }

    pub fn false_alarm_count(&self) -> u64 {
        self.firings.iter().filter(|firing| firing.is_false_alarm).count() as u64
    }

    pub fn missed_count(&self) -> u64 {
        self.incidents.iter().filter(|incident| incident.time_to_fire.is_none()).count() as u64
    }

    /// The longest time to fire among the incidents that the alert did not miss.
    pub fn time_to_fire(&self) -> Option<Nanos> {
        self.incidents.iter().filter_map(|incident| incident.time_to_fire).max()
    }

    pub(super) fn firing_time(&self) -> Nanos {
        self.firings.iter().map(|firing| firing.until.since(firing.from)).sum()
    }
}
