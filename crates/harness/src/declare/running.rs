//! Takes a simulation to its end and judges it. If the job asks for that, a copy is judged, and the simulation stays ready to go on.

use crate::declare::configured::{Configured, Declared};
use crate::declare::report::{unjudged, with_whole_job};
use crate::jobs::job::{Job, JobError, PausedRun, Report};
use quorate_engine::Actor;
use quorate_engine::erased::{ErasedSimulation, ErasedState};
use quorate_engine::ledger::Ledger;
use quorate_engine::outcome::{Outcome, RunError};
use quorate_engine::setup::Setup;
use quorate_engine::simulate::Simulation;
use std::any::Any;
use std::rc::Rc;

/// A protocol's own engine, or the shared one. See [`Simulation`] for the methods.
pub(super) trait Engine {
    fn run(&mut self) -> Result<(), RunError>;
    fn follow(&mut self, setup: &Setup);
    fn should_pause(&mut self) -> bool;
    fn fork(&self) -> Box<dyn Engine>;
    fn finish(self: Box<Self>, protocol: &dyn Configured, job: &Job<'_>) -> Report;
}

macro_rules! forward_to {
    ($simulation:ident) => {
        fn run(&mut self) -> Result<(), RunError> {
            $simulation::run(self)
        }

        fn follow(&mut self, setup: &Setup) {
            $simulation::follow(self, setup);
        }

        fn should_pause(&mut self) -> bool {
            $simulation::should_pause(self)
        }

        fn fork(&self) -> Box<dyn Engine> {
            Box::new($simulation::fork(self))
        }
    };
}

impl<A: Actor> Engine for Simulation<A, Ledger> {
    forward_to!(Simulation);

    fn finish(self: Box<Self>, protocol: &dyn Configured, job: &Job<'_>) -> Report {
        let (outcome, state) = Simulation::finish(*self).split();
        judge(protocol, job, outcome, &state)
    }
}

impl Engine for ErasedSimulation {
    forward_to!(ErasedSimulation);

    fn finish(self: Box<Self>, protocol: &dyn Configured, job: &Job<'_>) -> Report {
        let (outcome, state) = ErasedSimulation::finish(*self);
        judge_erased(protocol, job, outcome, state)
    }
}

#[inline(never)]
fn judge(protocol: &dyn Configured, job: &Job<'_>, outcome: Outcome, state: &dyn Any) -> Report {
    let mut report = unjudged(outcome);
    with_whole_job(job, &mut report, &mut |job, report| protocol.judge(job, state, report));
    report
}

pub(super) fn judge_erased(protocol: &dyn Configured, job: &Job<'_>, outcome: Outcome, state: ErasedState) -> Report {
    let (mut report, mut state) = (unjudged(outcome), Some(state));
    with_whole_job(job, &mut report, &mut |job, report| {
        protocol.judge_erased(job, state.take().expect("a run is judged once"), report);
    });
    report
}

/// `setup` is the run as the declaration sees it.
#[inline(never)]
pub(super) fn complete(
    engine: Box<dyn Engine>,
    protocol: Rc<dyn Configured>,
    setup: Setup,
    declared: &Declared,
    job: &Job<'_>,
) -> Result<Report, JobError> {
    // A search copies nodes too, so only a protocol that rules it out may be unable to.
    Running { engine, protocol, setup, can_fork: declared.unexplorable.is_none() }.complete(job)
}

struct Running {
    engine: Box<dyn Engine>,
    protocol: Rc<dyn Configured>,
    setup: Setup,
    can_fork: bool,
}

impl Running {
    fn complete(mut self, job: &Job<'_>) -> Result<Report, JobError> {
        self.engine.run().map_err(JobError::Run)?;
        let job = Job { setup: &self.setup, ..*job };
        if !self.can_fork || !self.engine.should_pause() {
            return Ok(self.engine.finish(&*self.protocol, &job));
        }
        let report = self.engine.fork().finish(&*self.protocol, &job);
        Ok(Report { paused: Some(Box::new(self)), ..report })
    }
}

impl PausedRun for Running {
    fn fork(&self) -> Box<dyn PausedRun> {
        let (protocol, setup) = (Rc::clone(&self.protocol), self.setup.clone());
        Box::new(Running { engine: self.engine.fork(), protocol, setup, can_fork: self.can_fork })
    }

    fn resume(mut self: Box<Self>, job: &Job<'_>) -> Result<Report, JobError> {
        self.engine.follow(job.setup);
        self.setup.settings.extensions.clone_from(&job.setup.settings.extensions);
        self.setup.settings.only_measures = job.setup.settings.only_measures;
        self.complete(job)
    }
}
