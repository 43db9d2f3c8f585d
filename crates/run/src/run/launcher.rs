//! Lets the command run a job with the help of another process. A job has no text, so that process builds it again from the plan.

use super::event_measures::EventMeasures;
use crate::methods::*;
use crate::plan::Plan;
use quorate_harness::registry::{Job, JobError, Report};
use std::sync::OnceLock;

/// Must return what the protocol's own function `run` would, or `None` to leave the job to that function.
pub type Launcher = fn(&Plan, &Job<'_>) -> Option<Result<Report, JobError>>;

/// The released functions that run a seed take no launcher.
static LAUNCHER: OnceLock<Launcher> = OnceLock::new();

/// Offers the launcher each measured run of outside code from now on.
pub fn install_launcher(launcher: Launcher) {
    LAUNCHER.get_or_init(|| launcher);
}

pub(super) fn launch(plan: &Plan, job: &Job<'_>) -> Result<Report, JobError> {
    let launcher = LAUNCHER.get().filter(|_| plan.entry().capabilities.has_outside_code);
    launcher.and_then(|launcher| launcher(plan, job)).unwrap_or_else(|| (plan.protocol.run)(job))
}

/// Passes `action` a job with the same events as the one that a launcher gets for this plan and seed.
pub fn with_launched_job(plan: &Plan, seed: u64, action: &mut dyn FnMut(&Job<'_>)) {
    let mut setup = plan.setup(seed);
    EventMeasures::of(plan).ask(&mut setup);
    action(&plan.job(&setup, &plan.options_of(seed)));
}
