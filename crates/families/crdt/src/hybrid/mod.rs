//! A hybrid counter: replicas serve increments and reads locally, and periodically agree on a global value by consensus.
//!
//! Each replica adds increments to its own *tally*, a running total. Tallies are keyed by *origin*: a node id and a generation
//! number that changes when the node loses its disk. A tally counts as *committed* once Raft has committed its value.
//!
//! **Fast path.** A replica makes an increment durable, adds it to the tally, and responds. A fast read returns the sum of the
//! committed tallies plus the replica's own later increments, so it misses recent increments at other replicas.
//!
//! **Slow path.** Every `sync-interval`, a replica proposes its tally to an embedded Raft cluster. Raft stores one tally per
//! origin instead of one sum, and a proposal raises a tally by compare-and-set. Late or duplicate proposals therefore have no
//! effect, and increments that arrive during a proposal are included in the next proposal. The variant `reset-loses` is the naive
//! design: it resets the local counter to zero after each commit, which loses those increments.
//!
//! **Linearizable reads** (`reads = "linearizable"`). Replicas acknowledge increments locally, so a linearizable read must
//! contact all replicas, not just a majority. Each replica commits its tally through Raft and reports the tally to the reader.
//! The reader responds once it knows that all reported tallies are committed. The read thus blocks while any replica is down.
//!
//! A replica that lost its disk continues under a new origin. It is no longer a Raft member, but can still propose its tally.
//! Such a replica learns the committed tallies from the replies to its out-of-date proposals.

mod costs;
pub mod message;
pub mod monitor;
pub mod node;
pub mod options;
mod report;
pub mod tally;

use message::{Request, Response};
use node::HybridReplica;
use quorate::objects::unsupported_message;
use quorate::prelude::*;
use quorate_check::history::Value;

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<HybridCounter>();

struct HybridCounter;

impl Declaration for HybridCounter {
    type Actor = HybridReplica;
    type Object = HybridCounter;

    const NAME: &'static str = "hybrid-counter";
    const FAMILY: &'static str = "crdt";
    const SUMMARY: &'static str = "a counter with fast local increments, whose global value is periodically agreed by consensus";
    // The convergence check compares only the committed tallies. Uncommitted local increments may differ between replicas.
    const CONVERGES: bool = true;
    const CASES: &'static [CasesOfChecks] = &[(Cases::Facts(&["elected"]), &["leader-actions"])];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "crdt/hybrid.toml",
        "crdt/hybrid-swarm.toml",
        "crdt/hybrid-cost-swarm.toml",
        "crdt/hybrid-stress-swarm.toml",
        "crdt/hybrid-loss-swarm.toml",
    ];

    fn declare_rules(rules: &mut quorate::options::OptionRules) {
        rules.include::<options::Options>();
    }

    fn report(run: &RunView<'_, HybridReplica>, report: &mut Report) {
        report::report(run, report);
    }
}

/// Clients see a single counter that only grows.
impl Object for HybridCounter {
    type Request = Request;
    type Response = Response;

    const MODEL: Model = Model::Counter;
    // Empty because linearizability depends on the `reads` option; `report` runs that check when it applies.
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(_: u64, operation: &ClientOperation) -> Result<Request, String> {
        match *operation {
            ClientOperation::Update { amount, .. } => u32::try_from(amount)
                .map(Request::Increment)
                .map_err(|_| format!("a hybrid-counter only grows, but the amount is {amount}; use 0 to {}", u32::MAX)),
            ClientOperation::Read { .. } => Ok(Request::Read),
            _ => Err(unsupported_message(operation)),
        }
    }

    fn to_history_call(request: &Request, _: &mut ValueTable) -> (Value, Call) {
        match *request {
            Request::Increment(amount) => (Value::NULL, Call::Increment(i64::from(amount))),
            Request::Read => (Value::NULL, Call::Read),
        }
    }

    fn to_history_answer(response: &Response, _: &mut ValueTable) -> Option<Answer> {
        Some(match *response {
            Response::Done => Answer::Done,
            Response::Value(value) => Answer::Number(value.cast_signed()),
        })
    }
}
