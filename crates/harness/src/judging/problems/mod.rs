//! Consensus, atomic commit and total-order broadcast, for protocols of your own. The nodes announce each [`Step`] as a fact, and
//! this module judges and measures those facts and the answers to clients.
//!
//! | in | write |
//! |---|---|
//! | the actor | `Request = Request`, `Response = Response`, `Fact = Step` and `Monitor = Judge<Consensus>` |
//! | the declaration | `Object = Consensus`, and its [`Problem::CHECKS`], [`Problem::METRICS`] and [`Problem::report`] |

mod atomic_commit;
mod consensus;
mod finished_run;
pub mod kind;
mod total_order;

use crate::jobs::check_info::CheckInfo;
use crate::jobs::job::{ClientOperation, Report};
use crate::jobs::metric_info::MetricInfo;
use crate::judging::objects::ObjectWithoutHistory;
use crate::judging::run_view::RunView;
use kind::{ProblemKind, StepLog};
use quorate_derive::{Fact, Wire};
use quorate_engine::setup::Setup;
use quorate_engine::{Actor, Monitor, NodeId, PropertyViolation};
use std::marker::PhantomData;

/// What a client asks for.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Request {
    /// The instance of consensus. 0 in the other problems.
    pub key: u32,
    /// The proposal, the transaction or the message. It is unique within a run.
    #[wire(value)]
    pub value: u64,
}

/// The answer to a [`Request`]. To report an abort, refuse the request.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
#[non_exhaustive]
pub enum Response {
    /// Consensus has chosen this value.
    Chosen(#[wire(value)] u64),
    /// The transaction has committed, or every node will deliver the message.
    Done,
}

/// What a node has done for good. It may announce a step again, as after a restart.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
#[non_exhaustive]
pub enum Step {
    /// A node decided a value.
    #[story("decided {value} for key {key}")]
    Decided { key: u32, value: u64 },
    /// A participant voted on a transaction.
    #[story("voted {yes?yes:no} on transaction {transaction}")]
    Voted { transaction: u64, yes: bool },
    /// A participant committed or aborted a transaction.
    #[story("{commit?committed:aborted} transaction {transaction}")]
    Ended { transaction: u64, commit: bool },
    /// A node delivered a message.
    #[story("delivered {message} at position {position}")]
    Delivered { position: u64, message: u64 },
}

/// Implement this for a type of facts that has more than the steps, such as elections.
pub trait AsStep {
    fn as_step(&self) -> Option<Step>;
}

impl AsStep for Step {
    fn as_step(&self) -> Option<Step> {
        Some(*self)
    }
}

/// The checks and metrics of a problem.
pub trait Problem: kind::Sealed {
    /// For [`Declaration::CHECKS`](crate::declaration::Declaration::CHECKS).
    const CHECKS: &'static [CheckInfo] = ProblemKind::of::<Self>().checks();
    /// For [`Declaration::METRICS`](crate::declaration::Declaration::METRICS).
    const METRICS: &'static [MetricInfo] = ProblemKind::of::<Self>().metrics();

    /// For [`Declaration::report`](crate::declaration::Declaration::report).
    fn report<A: Actor<Request = Request, Response = Response, Fact: AsStep, Monitor = Judge<Self>>>(
        run: &RunView<'_, A>,
        report: &mut Report,
    ) {
        ProblemKind::of::<Self>().report(run, run.client_calls, report);
    }
}

macro_rules! problems {
    ($($(#[$doc:meta])* $name:ident;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
        pub struct $name;

        impl kind::Sealed for $name {
            const INDEX: usize = ProblemKind::$name as usize;
        }

        impl Problem for $name {}

        impl ObjectWithoutHistory for $name {
            type Request = Request;
            type Response = Response;

            fn request(number: u64, operation: &ClientOperation) -> Result<Request, String> {
                ProblemKind::$name.request(number, operation)
            }
        }
    )*};
}

problems! {
    /// For each key, all nodes decide one of the proposed values: [`Step::Decided`].
    Consensus;
    /// All nodes vote on a transaction, and commit it only if all have voted yes: [`Step::Voted`] and [`Step::Ended`].
    AtomicCommit;
    /// All nodes deliver all messages in one order, whose positions count from 0: [`Step::Delivered`].
    TotalOrder;
}

/// The monitor that finds a step which contradicts an earlier one.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Judge<P>(StepLog, PhantomData<P>);

impl<A: Actor<Fact: AsStep>, P: Problem> Monitor<A> for Judge<P> {
    const PROPERTIES: &'static [&'static str] = ProblemKind::of::<P>().monitored();

    fn start(&mut self, run: &Setup) {
        self.0 = StepLog::new(run.nodes);
    }

    fn fact(&mut self, _: &A::Options, node: NodeId, fact: &A::Fact) -> Result<(), PropertyViolation> {
        let Some(step) = fact.as_step() else { return Ok(()) };
        assert!(ProblemKind::of::<P>().index_of(step).is_some(), "{step:?} is no step of {:?}", ProblemKind::of::<P>());
        self.0.add(node, step)
    }

    fn byzantine(&mut self, node: NodeId) {
        self.0.ignore(node);
    }
}
