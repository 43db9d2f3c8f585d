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

use crate::base::erased_values::{ErasedValue, WireValue};
use crate::config::setup::{PlannedOperation, Setup, Workload};
use crate::drivers::replay;
use crate::drivers::replay::Recording;
use crate::drivers::simulate::{Run, Simulation};
use crate::drivers::stepper::Stepper;
use crate::measure::ledger::Ledger;
use crate::measure::outcome::RunError;
use crate::protocol::actor::Actor;
use crate::record::trace::{OperationTexts, Trace, TraceSelection};
pub(crate) use actor::ErasedActor;
pub(crate) use monitor::ErasedMonitor;
pub(crate) use protocol::ErasedProtocol;
use std::rc::Rc;

/// An operation's request, and its response if the client got one.
type Exchange<A> = (<A as Actor>::Request, Option<<A as Actor>::Response>);

type Describe<'a, A> = &'a dyn Fn(&[Exchange<A>]) -> Vec<OperationTexts>;

/// Like [`crate::simulate::simulate`].
///
/// # Errors
/// Returns a [`RunError`] if the run is aborted, for example by a livelock.
pub fn simulate<A: Actor>(setup: &Setup, options: &A::Options, workload: Workload<A::Request>) -> Result<Run<A>, RunError> {
    ErasedJob::new::<A>(setup.clone(), options, workload).simulate()
}

/// Like [`crate::simulate::trace`].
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
    pub(crate) run: Setup,
    pub(crate) protocol: ErasedProtocol,
    pub(crate) workload: Workload<ErasedValue>,
}

/// `A` must be the same in all calls for one job.
impl ErasedJob {
    pub fn new<A: Actor>(run: Setup, options: &A::Options, workload: Workload<A::Request>) -> ErasedJob {
        ErasedJob { run, protocol: ErasedProtocol::new::<A>(options.clone()), workload: erase_workload(workload) }
    }

    pub fn simulate<A: Actor>(self) -> Result<Run<A>, RunError> {
        self.simulate_erased().map(restore_run)
    }

    pub fn trace<A: Actor>(self, selection: TraceSelection, describe: Describe<'_, A>) -> Result<(Run<A>, Trace), RunError> {
        let (run, trace) = self.trace_erased(selection, &|exchanges| describe(&restore_exchanges::<A>(exchanges.to_vec())))?;
        Ok((restore_run(run), trace.with_timer_names::<A::Timer>()))
    }

    #[inline(never)]
    pub(crate) fn start_stepper(self) -> Box<dyn Stepper> {
        Box::new(Simulation::<ErasedActor, Ledger>::start(self.run, &self.protocol, self.workload, None))
    }

    #[inline(never)]
    fn simulate_erased(self) -> Result<Run<ErasedActor>, RunError> {
        Simulation::start(self.run, &self.protocol, self.workload, None).complete()
    }

    #[inline(never)]
    fn trace_erased(
        self,
        selection: TraceSelection,
        describe: Describe<'_, ErasedActor>,
    ) -> Result<(Run<ErasedActor>, Trace), RunError> {
        Simulation::start(self.run, &self.protocol, self.workload, Some(selection)).complete_trace(describe)
    }

    #[inline(never)]
    pub fn replay(self) -> Result<(Recording, Option<String>), RunError> {
        replay::replay_run::<ErasedActor>(self.run, &self.protocol, self.workload)
    }
}

fn erase_workload<R: WireValue>(workload: Workload<R>) -> Workload<ErasedValue> {
    let Workload { planned, make: make_request } = workload;
    let erase = |PlannedOperation { at, client, to, request, timeout }| PlannedOperation {
        at,
        client,
        to,
        request: ErasedValue::new::<R>(request),
        timeout,
    };
    Workload {
        planned: planned.into_iter().map(erase).collect(),
        make: Rc::new(move |number, operation| ErasedValue::new(make_request(number, operation))),
    }
}

fn restore_run<A: Actor>(run: Run<ErasedActor>) -> Run<A> {
    Run {
        outcome: run.outcome,
        replicas: run.replicas.into_iter().map(|replica| replica.map(ErasedActor::into_inner)).collect(),
        answers: restore_exchanges::<A>(run.answers),
        facts: run.facts.into_iter().map(|(at, node, fact)| (at, node, fact.into_inner())).collect(),
        depths: run.depths,
        monitor: run.monitor.into_inner::<A>(),
    }
}

fn restore_exchanges<A: Actor>(exchanges: Vec<Exchange<ErasedActor>>) -> Vec<Exchange<A>> {
    exchanges.into_iter().map(|(request, response)| (request.into_inner(), response.map(ErasedValue::into_inner))).collect()
}
