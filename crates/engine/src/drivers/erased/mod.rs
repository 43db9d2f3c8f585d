//! Runs any protocol on one precompiled copy of the engine.
//!
//! The engine is generic over the actor, so the compiler normally builds it again for every protocol, which takes several
//! seconds each time. The functions of this module erase the types instead: they wrap the actor, its messages and its other
//! values in trait objects. The results are the same, but each message costs a few indirect calls, and an allocation
//! unless it is small.

mod actions;
mod actor;
mod monitor;
mod protocol;
mod values;

pub use crate::base::erased_values::ErasedValue;
use crate::config::setup::{Setup, Workload};
use crate::drivers::replay;
use crate::drivers::replay::Recording;
use crate::drivers::simulate::{Run, Simulation};
use crate::drivers::stepper::Stepper;
use crate::measure::ledger::Ledger;
use crate::measure::outcome::{Outcome, RunError};
use crate::protocol::actor::Actor;
use crate::record::trace::{OperationTexts, Trace, TraceSelection};
pub(crate) use actor::ErasedActor;
pub(crate) use monitor::ErasedMonitor;
pub use protocol::ErasedProtocol;
use values::Exchange;
pub use values::{ErasedAnswers, ErasedState};

type Describe<'a, A> = &'a dyn Fn(&[Exchange<A>]) -> Vec<OperationTexts>;

/// Like [`crate::simulate::simulate`].
///
/// # Errors
/// Returns a [`RunError`] if the run is aborted, for example by a livelock.
pub fn simulate<A: Actor>(setup: &Setup, options: &A::Options, workload: Workload<A::Request>) -> Result<Run<A>, RunError> {
    ErasedJob::new::<A>(setup.clone(), options, workload).simulate()
}

/// Like [`simulate()`], but also records a trace of the selected events. Tracing changes neither the result nor the digest.
/// `describe_operations` formats the request and the response of each operation.
///
/// # Errors
/// See [`simulate()`].
pub fn trace<A: Actor>(
    setup: &Setup,
    options: &A::Options,
    workload: Workload<A::Request>,
    selection: TraceSelection,
    describe_operations: &dyn Fn(&[Exchange<A>]) -> Vec<OperationTexts>,
) -> Result<(Run<A>, Trace), RunError> {
    ErasedJob::new::<A>(setup.clone(), options, workload).trace(selection, describe_operations)
}

/// Like [`replay::replay`].
///
/// # Errors
/// Returns the [`RunError`] if the simulation that is to be replayed fails.
pub fn replay<A: Actor>(
    setup: &Setup,
    options: &A::Options,
    workload: Workload<A::Request>,
) -> Result<(Recording, Option<String>), RunError> {
    ErasedJob::new::<A>(setup.clone(), options, workload).replay()
}

/// A driver's type-erased arguments. The methods that call drivers are neither generic nor inlined, so they compile only once.
pub struct ErasedJob {
    pub run: Setup,
    pub protocol: ErasedProtocol,
    /// The requests must be those of `protocol`.
    pub workload: Workload<ErasedValue>,
}

/// `A` must be the same in all calls for one job.
impl ErasedJob {
    pub fn new<A: Actor>(run: Setup, options: &A::Options, workload: Workload<A::Request>) -> ErasedJob {
        ErasedJob { run, protocol: ErasedProtocol::new::<A>(options.clone()), workload: Workload::erase::<A>(workload) }
    }

    pub fn simulate<A: Actor>(self) -> Result<Run<A>, RunError> {
        let mut simulation = self.start();
        simulation.run()?;
        let (outcome, state) = simulation.finish();
        Ok(Run::join(outcome, state.restore()))
    }

    pub fn trace<A: Actor>(self, selection: TraceSelection, describe: Describe<'_, A>) -> Result<(Run<A>, Trace), RunError> {
        let (outcome, state, trace) = self.trace_erased(selection, &|answers| describe(&answers.restore()))?;
        Ok((Run::join(outcome, state.restore()), trace))
    }

    #[inline(never)]
    pub(crate) fn start_stepper(self) -> Box<dyn Stepper> {
        Box::new(self.start().0)
    }

    #[inline(never)]
    pub fn start(self) -> ErasedSimulation {
        ErasedSimulation(Simulation::start(self.run, &self.protocol, self.workload, None))
    }

    #[inline(never)]
    pub fn trace_erased(
        self,
        selection: TraceSelection,
        describe: &dyn Fn(ErasedAnswers) -> Vec<OperationTexts>,
    ) -> Result<(Outcome, ErasedState, Trace), RunError> {
        let simulation = Simulation::start(self.run, &self.protocol, self.workload, Some(selection));
        let (run, mut trace) = simulation.complete_trace(|answers| describe(ErasedAnswers(answers.to_vec())))?;
        (self.protocol.name_timers)(&mut trace);
        let (outcome, state) = run.split();
        Ok((outcome, ErasedState(state), trace))
    }

    #[inline(never)]
    pub fn replay(self) -> Result<(Recording, Option<String>), RunError> {
        replay::replay_run::<ErasedActor>(self.run, &self.protocol, self.workload)
    }
}

/// A [`Simulation`] on the shared engine, with the same methods. They are not inlined, so they compile only once.
pub struct ErasedSimulation(Simulation<ErasedActor, Ledger>);

impl ErasedSimulation {
    #[inline(never)]
    pub fn run(&mut self) -> Result<(), RunError> {
        self.0.run()
    }

    #[inline(never)]
    pub fn follow(&mut self, setup: &Setup) {
        self.0.follow(setup);
    }

    #[inline(never)]
    pub fn should_pause(&mut self) -> bool {
        self.0.should_pause()
    }

    #[inline(never)]
    pub fn fork(&self) -> ErasedSimulation {
        ErasedSimulation(self.0.fork())
    }

    #[inline(never)]
    pub fn finish(self) -> (Outcome, ErasedState) {
        let (outcome, state) = self.0.finish().split();
        (outcome, ErasedState(state))
    }
}
