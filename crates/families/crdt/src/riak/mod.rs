//! PN-Counters replicated as in Riak (Basho's riak_core and riak_kv). Keys are hashed onto a ring of partitions, each served by a
//! virtual node (*vnode*). A key's counter is stored by the `n-val` vnodes that follow the key's position on the ring. These
//! vnodes form the key's *preference list* (Karger et al., "Consistent hashing and random trees", 1997; DeCandia et al.,
//! "Dynamo", 2007, §4.2 and §4.3). The options `w` and `r` are the write quorum and the read quorum.
//!
//! **Increments.** If the contacted node is in the key's preference list, it handles the increment itself; otherwise it forwards
//! the increment to a node in the list. That vnode durably updates its own entry of the counter, sends the counter to the other
//! vnodes, and responds once `w` vnodes have stored the counter.
//!
//! **Reads** query the whole preference list and return the join of the first `r` states. Read repair then updates stale vnodes.
//!
//! **Anti-entropy.** Every `interval`, a node compares digests with a random peer, and the two exchange the counters that differ.
//!
//! **Actor ids.** A counter has one entry per writer (*actor*), and a merge takes the maximum of each entry. A vnode that lost
//! its disk therefore needs a new actor id. If the vnode counted from zero under its old id, merges would discard its new
//! increments. Riak had this bug (riak_kv issue 679, pull requests 1094 and 1643), which the variant `actor-id-reuse` reproduces.
//!
//! **Lost increments.** With `w = 1`, an acknowledged increment may exist on only one disk, and is lost if that disk fails before
//! the increment is replicated. This is not a violation; the metric `riak.lost_with_disks` sums such increments.
//!
//! | Riak | here |
//! |---|---|
//! | `riak_kv:update_counter` | `start_put` of [`node::RiakNode`] |
//! | `riak_kv:read_counter` | `start_get` of [`node::RiakNode`] |
//! | preference list (`riak_core_apl`) | [`options::Options::preference_list`] |
//! | read repair, active anti-entropy | `try_complete_get`, `timer` of [`node::RiakNode`] |
//! | vnode id and epoch | [`crate::types::dot::Origin`] |
//!
//! Not implemented: sloppy quorums and hinted handoff, nodes that join and leave the ring, and deletion.

mod costs;
mod invariants;
pub mod message;
pub mod monitor;
pub mod node;
pub mod options;
mod report;

use message::{Request, Response};
use monitor::Rule;
use node::RiakNode;
use quorate::history;
use quorate::objects::unsupported_message;
use quorate::options::conditions::custom;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;
use quorate_check::history::Value;
use quorate_epidemic::gossip::options::quiet_rounds;
use quorate_harness::options::reach::{declare_narrower_updates, fewer_copies};

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<RiakCounters>();

struct RiakCounters;

impl Declaration for RiakCounters {
    type Actor = RiakNode;
    type Object = RiakCounters;

    const NAME: &'static str = "riak-counter";
    const FAMILY: &'static str = "crdt";
    const SUMMARY: &'static str = "Riak-style counters on a consistent-hashing ring, with read repair and anti-entropy";
    const SOURCE: &'static str = "Basho riak_kv";
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "crdt/riak.toml",
        "crdt/riak-swarm.toml",
        "crdt/riak-cost-swarm.toml",
        "crdt/riak-stress-swarm.toml",
        "crdt/riak-loss-swarm.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<options::Options>();
        declare_narrower_updates(rules, |job| fewer_copies(job, Self::NAME, "n-val"));
        rules.tunes(ADAPTIVE_RESEND.name, Tuning::AdaptiveResend);
        rules.tunes("interval", Tuning::Period);
        // Anti-entropy picks its peer among all nodes, not among the vnodes of a key.
        let vnodes_meet = custom("5 rounds of anti-entropy per node after the last fault and update", |scope| {
            quiet_rounds(scope) >= 5.0 * f64::from(scope.job.setup.nodes)
        });
        rules.promise(&[Rule::BucketValue.name(), Rule::SurvivorsKept.name()], vnodes_meet);
    }

    fn report(run: &RunView<'_, RiakNode>, report: &mut Report) {
        report::report(run, report);
        report.set_closed_form(costs::closed_form(run, report));
    }
}

/// One counter per key.
impl Object for RiakCounters {
    type Request = Request;
    type Response = Response;

    const MODEL: Model = Model::Counter;
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(_: u64, operation: &ClientOperation) -> Result<Request, String> {
        match *operation {
            ClientOperation::Update { key, amount } => Ok(Request::Add { key, amount }),
            ClientOperation::Remove { key, amount } => Ok(Request::Add { key, amount: -amount }),
            ClientOperation::Read { key } => Ok(Request::Read(key)),
            _ => Err(unsupported_message(operation)),
        }
    }

    fn to_history_call(request: &Request, value_table: &mut ValueTable) -> (Value, Call) {
        match *request {
            Request::Add { key, amount } => (history::intern_key(key, value_table), Call::Increment(amount)),
            Request::Read(key) => (history::intern_key(key, value_table), Call::Read),
        }
    }

    fn to_history_answer(response: &Response, _: &mut ValueTable) -> Option<Answer> {
        Some(match *response {
            Response::Done => Answer::Done,
            Response::Value(value) => Answer::Number(value),
        })
    }
}
