//! Lets the command run a job with the help of another process. A job has no text, so that process builds it again from the plan.

use super::event_measures::EventMeasures;
use quorate_harness::job::{Job, JobError, Report};
use quorate_scenario::plan::Plan;

pub(super) fn launch(plan: &Plan, job: &Job<'_>) -> Result<Report, JobError> {
    // The plan does not say how the run goes on.
    match plan.protocol.launcher.filter(|_| job.setup.settings.extensions.is_empty()) {
        Some(launcher) => launcher(job, &|| plan.to_json().to_string()),
        None => (plan.protocol.run)(job),
    }
}

/// Passes `action` a job with the same events as the one that a launcher gets for this plan and seed.
pub fn with_launched_job(plan: &Plan, seed: u64, action: &mut dyn FnMut(&Job<'_>)) {
    let mut setup = plan.setup(seed);
    EventMeasures::of(plan).ask(&mut setup);
    action(&plan.job(&setup, &plan.options_of(seed)));
}
