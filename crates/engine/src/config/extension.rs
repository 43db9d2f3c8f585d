//! The time that a run goes on for after its duration. Clients start nothing in it, and no fault begins or ends by itself.

use crate::base::time::{Nanos, Time};
use crate::config::fault::{Fault, ScheduledFault};
use crate::config::setup::{Setup, StopCondition};

/// One stretch of that time. It begins where the run has stopped.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Extension {
    /// The latest end.
    pub until: Time,
    /// If set, the extension ends as soon as no [work is open](crate::outcome::OpenWork), or at one of these limits.
    pub rest_limits: Option<RestLimits>,
    /// These faults strike at the start.
    pub repairs: Vec<Fault>,
    /// See [`Settings::lossless_links_from`](crate::setup::Settings::lossless_links_from).
    pub lifts_losses: bool,
    /// Whether all disks get unlimited space.
    pub lifts_disk_capacity: bool,
    /// Whether the run stops judging its invariants.
    pub only_measures: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RestLimits {
    /// The longest time in which no operation ends and no replica catches up.
    pub patience: Nanos,
    /// The limit on the events of the whole run.
    pub event_count_max: u64,
}

impl Extension {
    pub fn until(until: Time) -> Extension {
        Extension { until, ..Extension::default() }
    }

    /// Adds the changes to the setup of a run that has stopped at `start`.
    pub(crate) fn apply(&self, setup: &mut Setup, start: Time) {
        setup.until = StopCondition::Duration;
        setup.faults.extend(self.repairs.iter().map(|fault| ScheduledFault::new(start, fault.clone())));
        if self.lifts_losses {
            setup.settings.lossless_links_from.get_or_insert(start);
        }
        if self.lifts_disk_capacity {
            setup.settings.unlimited_disks_from.get_or_insert(start);
        }
    }
}

/// When the result of a job comes with its simulation, which can then be extended. That takes a copy of the simulation.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Pause {
    #[default]
    Never,
    /// If work is open, or the replicas have not converged.
    IfUnfinished,
    Always,
}

impl Setup {
    /// The plain setup that is closest to this one with its extensions, which have lasted until `end`. Checks take it for the run.
    pub fn without_extensions(&self, end: Time) -> Setup {
        let mut plain = self.clone();
        let duration = Time(self.duration);
        plain.duration = end.0;
        plain.faults.retain(|fault| fault.at < duration);
        for population in &mut plain.populations {
            population.until = population.until.min(duration);
        }
        let mut start = duration;
        for extension in std::mem::take(&mut plain.settings.extensions) {
            extension.apply(&mut plain, start);
            start = extension.until;
        }
        plain
    }
}
