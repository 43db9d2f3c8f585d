//! Validates a job, and adds what follows from its protocol: the roles, the faults of the nemesis's preset, and the lies that the
//! protocol must survive.

use crate::declare::configured::{Configured, Declared, declared, with_options};
use crate::declare::declaration::{Declaration, OptionsOf};
use crate::declare::workload::build_workload;
use crate::declare::{given_values, initial, roles, settings};
use crate::jobs::job::{Job, JobError};
use crate::jobs::options::OptionError;
use quorate_engine::Actor;
use quorate_engine::erased::{ErasedJob, ErasedValue};
use quorate_engine::nemesis::{FaultClass, expand_preset};
use quorate_engine::setup::{Setup, Workload};
use quorate_engine::storm_limits::TimerStormLimits;
use std::rc::Rc;

/// A queue of this length takes at least a gigabyte.
const STORM_QUEUE_MAX: u64 = 1 << 25;

/// The arguments of a driver.
pub struct Prepared {
    pub run: Setup,
    /// The run as the declaration sees it in a [`Job`].
    pub(super) setup: Setup,
    pub(super) protocol: Rc<dyn Configured>,
    pub(super) workload: Workload<ErasedValue>,
}

impl Prepared {
    /// Prepares a job whose options do not come from [`Declaration::options`].
    pub fn with_options<D: Declaration>(
        job: &Job<'_>,
        options_of: impl Fn(&Job<'_>) -> Result<OptionsOf<D>, OptionError>,
    ) -> Result<Prepared, JobError> {
        prepare_with(job, declared::<D>(), &|job| options_of(job).map(with_options::<D>))
    }

    /// # Panics
    /// If the job is for another actor.
    pub fn options<A: Actor>(&self) -> &A::Options {
        self.protocol.options().downcast_ref().expect("the options are those of the job's actor")
    }

    /// The job for the shared engine, and the run as the declaration sees it.
    pub fn into_erased(self) -> (ErasedJob, Setup) {
        (ErasedJob { run: self.run, protocol: self.protocol.erase(), workload: self.workload }, self.setup)
    }
}

pub(super) fn prepare(job: &Job<'_>, declared: &Declared) -> Result<Prepared, JobError> {
    prepare_with(job, declared, &declared.configure)
}

type Configure<'a> = &'a dyn Fn(&Job<'_>) -> Result<Rc<dyn Configured>, OptionError>;

fn prepare_with(job: &Job<'_>, declared: &Declared, configure: Configure<'_>) -> Result<Prepared, JobError> {
    let mut run = roles::assign(job.setup.clone(), declared.roles)?;
    run.settings.is_quiescent = declared.is_quiescent;
    run.settings.catches_panics = declared.answers_for_panics;
    run.settings.storm_queue_max = Some(STORM_QUEUE_MAX);
    run.settings.timer_storm_limits = Some(TimerStormLimits::COMPILED);
    let has_liars = run.faults.iter().any(|scheduled| scheduled.fault.is_falsifying());
    if has_liars || run.settings.nemesis.as_ref().is_some_and(|nemesis| nemesis.preset.is_some()) {
        let protocol = configure(&Job { setup: &run, ..*job }).map_err(JobError::Options)?;
        let profile = protocol.profile(run.nodes);
        run.settings.has_bold_lies = has_liars && profile.model.tolerates(FaultClass::Byzantine);
        expand_preset(&mut run, profile);
    }
    let setup = run.clone();
    let job = &Job { setup: &setup, ..*job };
    let protocol = configure(job).map_err(JobError::Options)?;
    settings::check(job, declared.name, declared.first_leader_refusal, protocol.counts_values()).map_err(JobError::Options)?;
    let captured = Rc::clone(&protocol);
    let workload = build_workload(job, Box::new(move |number, operation| captured.request(number, operation)))?;
    given_values::check(job, &workload.planned, protocol.counts_values() || !protocol.is_sum_or_set())?;
    initial::prepare(&mut run, declared, &*protocol)?;
    run.settings.leader_quorum = protocol.leader_quorum(&run);
    Ok(Prepared { run, setup, protocol, workload })
}
