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
mod stored;
mod values;

use crate::actor::Actor;
use crate::explore::{SearchBounds, SearchResult};
use crate::outcome::RunError;
use crate::replay::{self, Recording};
use crate::setup::{PlannedOperation, Setup, Workload};
use crate::simulate::{self, Run};
use crate::trace::{OperationTexts, Trace, TraceSelection};
pub(crate) use actor::ErasedActor;
pub(crate) use monitor::ErasedMonitor;
pub(crate) use protocol::ErasedProtocol;
use std::rc::Rc;
pub(crate) use values::{ErasedMessage, ErasedValue};

/// An operation's request, and its response if the client got one.
type Exchange<A> = (<A as Actor>::Request, Option<<A as Actor>::Response>);

/// Like [`simulate::simulate`].
///
/// # Errors
/// Returns a [`RunError`] if the run is aborted, for example by a livelock.
pub fn simulate<A: Actor>(setup: &Setup, options: &A::Options, workload: Workload<A::Request>) -> Result<Run<A>, RunError> {
    ErasedJob::new::<A>(setup, options, workload).simulate().map(restore_run)
}

/// Like [`simulate::trace`].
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
    let describe = |exchanges: &[Exchange<ErasedActor>]| describe_operations(&restore_exchanges::<A>(exchanges.to_vec()));
    let (run, trace) = ErasedJob::new::<A>(setup, options, workload).trace(selection, &describe)?;
    Ok((restore_run(run), trace.with_timer_names::<A::Timer>()))
}

/// The same as [`crate::explore::explore`].
pub fn explore<A: Actor>(
    setup: &Setup,
    options: &A::Options,
    workload: Workload<A::Request>,
    bounds: &SearchBounds,
) -> SearchResult {
    ErasedJob::new::<A>(setup, options, workload).explore(bounds)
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
    ErasedJob::new::<A>(setup, options, workload).replay()
}

/// A driver's type-erased arguments. The methods that call drivers are neither generic nor inlined, so they compile only once.
pub(crate) struct ErasedJob<'a> {
    pub(crate) setup: &'a Setup,
    pub(crate) protocol: ErasedProtocol,
    pub(crate) workload: Workload<ErasedValue>,
}

impl ErasedJob<'_> {
    pub(crate) fn new<'a, A: Actor>(setup: &'a Setup, options: &A::Options, workload: Workload<A::Request>) -> ErasedJob<'a> {
        ErasedJob { setup, protocol: ErasedProtocol::new::<A>(options.clone()), workload: erase_workload(workload) }
    }

    #[inline(never)]
    fn simulate(self) -> Result<Run<ErasedActor>, RunError> {
        simulate::simulate(self.setup, &self.protocol, self.workload)
    }

    #[inline(never)]
    fn trace(
        self,
        selection: TraceSelection,
        describe_operations: &dyn Fn(&[Exchange<ErasedActor>]) -> Vec<OperationTexts>,
    ) -> Result<(Run<ErasedActor>, Trace), RunError> {
        simulate::trace(self.setup, &self.protocol, self.workload, selection, describe_operations)
    }

    #[inline(never)]
    fn replay(self) -> Result<(Recording, Option<String>), RunError> {
        replay::replay::<ErasedActor>(self.setup, &self.protocol, self.workload)
    }
}

fn erase_workload<R: values::WireValue>(workload: Workload<R>) -> Workload<ErasedValue> {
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
