//! The keys that a search varies, with their ranges.

use super::SearchError;
use super::random::Random;
use super::range::Range;
use super::runner::Runner;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::Override;

pub(super) struct Space {
    pub(super) ranges: Vec<Range>,
    /// The scenario with the first valid setting that was found.
    pub(super) plan: Plan,
}

/// The number of invalid settings after which the scenario or a key is taken to be wrong.
const INVALID_SETTINGS_MAX: usize = 200;

impl Space {
    /// Parses the values of `flag`. Neighbouring values of a key differ by about 10^-digits of its range.
    pub(super) fn parse(flag: &str, texts: &[String], digits: i32, simulator: &dyn Runner) -> Result<Space, SearchError> {
        let mut ranges: Vec<Range> = Vec::new();
        for text in texts {
            let error = |reason: &str| SearchError::Input(format!("{flag} {text}: {reason}"));
            let range = Range::parse(text, digits, &|value| simulator.load(&[value]).is_ok()).map_err(|reason| error(&reason))?;
            if range.key == "seed" {
                return Err(error("a search chooses the seeds itself; use --seed for the first"));
            }
            if ranges.iter().any(|earlier| earlier.key == range.key) {
                return Err(error("this key is varied twice; remove one"));
            }
            ranges.push(range);
        }
        let mut random = Random::new(0);
        let mut first_error = None;
        for attempt in 0..INVALID_SETTINGS_MAX {
            let mut coordinate = || [0.5, 0.0, 1.0].get(attempt).copied().unwrap_or_else(|| random.uniform());
            let setting: Vec<Override> = ranges.iter().map(|range| range.setting_at(coordinate())).collect();
            match simulator.load(&setting).map(Plan::ignoring_changes) {
                Ok(plan) => return Ok(Space { ranges, plan }),
                Err(reason) => _ = first_error.get_or_insert(SearchError::AlwaysInvalid(setting, reason)),
            }
        }
        Err(first_error.expect("every attempt failed"))
    }

    pub(super) fn setting_at(&self, point: &[f64]) -> Vec<Override> {
        self.ranges.iter().zip(point).map(|(range, position)| range.setting_at(*position)).collect()
    }
}
