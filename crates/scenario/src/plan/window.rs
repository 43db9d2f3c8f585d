//! Defines the measurement window: the time in which clients are active, without the warm-up and the cool-down.

use super::Plan;
use crate::metrics::analysis::operations::population_index;
use crate::metrics::analysis::window::{Window, WindowedRun};
use quorate_engine::meter::{MeteredPeriod, WindowMargins};
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::HostGroup;
use quorate_engine::setup::Population;
use quorate_engine::setup::Setup;
use quorate_engine::time::{Nanos, Time};
use quorate_engine::workload::LoadModel;

impl Plan {
    /// The longest time that a run can have between the start and the end of its clients' activity.
    pub(crate) fn active_time(&self) -> Nanos {
        let populations: Vec<Population> = self.populations.iter().map(|entry| entry.population.clone()).collect();
        let (start, end) = span(&self.active_periods(&populations, |_| None));
        end.since(start)
    }

    /// One period for each population and each entry of planned operations, unless it sends at only one instant.
    fn active_periods(&self, populations: &[Population], finished_at: impl Fn(usize) -> Option<Time>) -> Vec<MeteredPeriod> {
        let populations = populations.iter().enumerate().filter_map(|(index, population)| match &population.load_model {
            LoadModel::Listed { operations } => Some((operations.first()?.at, operations.last()?.at, None)),
            _ => match self.request_trace(population).filter(|trace| !trace.times.is_empty()) {
                Some(trace) => {
                    let last = population.from + trace.offset(self.rows_due(population).checked_sub(1)?)?;
                    Some((population.from + trace.offset(0)?, finished_at(index).unwrap_or(last), Some(index)))
                }
                None => Some((population.from, finished_at(index).unwrap_or(population.until), Some(index))),
            },
        });
        let entries = self
            .asks
            .iter()
            .map(|entry| (entry.at, entry.at + u64::from(entry.count - 1).saturating_mul(entry.every.unwrap_or(0)), None));
        let session = self.trace.as_ref().and_then(|_| Some((self.workload.first()?.at, self.workload.last()?.at, None)));
        let periods = populations.chain(entries).chain(session);
        let periods = periods.map(|(from, until, index)| MeteredPeriod::new(from, until.min(Time(self.duration)), index));
        periods.filter(|period| period.from < period.until).collect()
    }

    /// The section `[window]`, if the scenario has one.
    pub fn window_margins(&self) -> Option<WindowMargins> {
        self.settings.window
    }

    /// The window of a run with these populations. `finished_at` takes the index of a population, and returns when it reached its
    /// limit of operations.
    pub fn window(&self, populations: &[Population], finished_at: impl Fn(usize) -> Option<Time>) -> Window {
        let mut periods = self.active_periods(populations, finished_at);
        let WindowMargins { warm_up, cool_down, .. } = self.window_margins().unwrap_or_default();
        let (start, end) = span(&periods);
        let opens = if warm_up > 0 { start + warm_up } else { Time::ZERO };
        let closes = if cool_down > 0 { Time(end.0.saturating_sub(cool_down)) } else { Time::NEVER };
        periods.iter_mut().for_each(|period| (period.from, period.until) = (period.from.max(opens), period.until.min(closes)));
        Window { periods, opens, closes }
    }

    /// A run of this plan, seen through its window.
    pub fn windowed<'r>(&self, setup: &'r Setup, outcome: &'r Outcome) -> WindowedRun<'r> {
        let finished_at = |index: usize| {
            let population = &setup.populations[index];
            let limit = population.operations.map(|limit| u64::from(limit) * u64::from(population.clients));
            let limit = limit.into_iter().chain(self.request_trace(population).map(|trace| u64::from(trace.row_count))).min()?;
            // Generated operations are listed in order of invocation.
            let mut own = outcome.operations.iter().filter(|operation| population_index(setup, operation.client) == Some(index));
            own.nth(usize::try_from(limit - 1).ok()?)?.invoked()
        };
        WindowedRun::new(self.window(&setup.populations, finished_at), setup, outcome)
    }

    /// Whether the warm-up and the cool-down leave any time to measure.
    pub fn has_room_for_window(&self) -> bool {
        self.window_margins().is_none_or(|margins| margins.warm_up.saturating_add(margins.cool_down) < self.active_time())
    }

    /// Whether the scenario limits the speed of a host or a link.
    pub fn has_queues(&self) -> bool {
        self.hosts.iter().any(|hosts| hosts.service.is_some() || hosts.egress.is_some())
            || self.links.links.iter().any(|link| link.bandwidth.is_some())
            || self.limits_transfers()
    }

    /// Whether the scenario has a shared link, or hosts that [limit transfers](HostGroup::limits_transfers).
    pub fn limits_transfers(&self) -> bool {
        !self.links.shared_links.is_empty() || self.hosts.iter().any(HostGroup::limits_transfers)
    }
}

/// The first start and the last end.
fn span(periods: &[MeteredPeriod]) -> (Time, Time) {
    let start = periods.iter().map(|period| period.from).min().unwrap_or_default();
    (start, periods.iter().map(|period| period.until).max().unwrap_or_default())
}
