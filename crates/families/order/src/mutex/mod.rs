//! Distributed mutual exclusion: at most one node is in the critical section, and every request is eventually granted. This
//! module implements four algorithms that need no coordinator:
//!
//! | algorithm | messages per entry | synchronization delay |
//! |---|---|---|
//! | [`lamport`] (1978): every node keeps the same request queue | 3(n-1) | T |
//! | [`ricart_agrawala`] (1981): a reply grants permission and may be deferred | 2(n-1) | T |
//! | [`suzuki_kasami`] (1985): the holder of the token may enter | 0 or n | T |
//! | [`maekawa`] (1985): a node needs the votes of a quorum | about 3(K-1) to 5(K-1) | 2T |
//!
//! The synchronization delay is the time from one node's exit to the next node's entry. T is the delay of a message, and K is the
//! size of a quorum. A node's own vote costs no message.
//!
//! Each algorithm implements [`MutexAlgorithm`], and all share the remaining modules. The actor in [`node`] serves client
//! requests one at a time. [`monitor`] checks every step of a run, and `report` checks the whole history.
//!
//! All algorithms assume reliable links, and Lamport's also assumes FIFO links; [`quorate_harness::links`] provides both. The
//! algorithms also assume that nodes do not crash. Here a restarted node leaves the protocol, because it has forgotten the
//! permissions that it granted. Other nodes may then wait forever, but mutual exclusion still holds.

mod invariants;
pub mod lamport;
mod limits;
pub mod maekawa;
pub mod monitor;
pub mod node;
pub mod options;
mod quorums;
mod report;
pub mod ricart_agrawala;
pub mod suzuki_kasami;

use crate::resending;
use monitor::MUTUAL_EXCLUSION;
use node::{Node, Request, Response};
use options::Options;
use quorate::history;
use quorate::objects::unsupported_message;
use quorate::prelude::*;
use std::collections::VecDeque;
use std::fmt::Debug;
use std::hash::Hash;

pub const LAMPORT: Protocol = Protocol::on_shared_engine::<Node<lamport::Lamport>>();
pub const RICART_AGRAWALA: Protocol = Protocol::on_shared_engine::<Node<ricart_agrawala::RicartAgrawala>>();
pub const SUZUKI_KASAMI: Protocol = Protocol::on_shared_engine::<Node<suzuki_kasami::SuzukiKasami>>();
pub const MAEKAWA: Protocol = Protocol::on_shared_engine::<Node<maekawa::Maekawa>>();

/// A mutual exclusion algorithm, which decides when a node may enter and which messages the node sends. [`Node`] handles clients,
/// links and timers.
pub trait MutexAlgorithm: Clone + Eq + Hash + Debug + 'static {
    /// The algorithm's messages. The enum must embed `LinkKinds`, so that reports count link-layer messages.
    type Message: Message;

    /// `NAME`, `SUMMARY`, `SOURCE` and `SCENARIOS` are copied into the protocol's [`Declaration`].
    const NAME: &'static str;
    const SUMMARY: &'static str;
    const SOURCE: &'static str;
    const SCENARIOS: &'static [&'static str];
    /// The algorithm's planted mistakes: deliberate bugs that the checks must catch.
    const VARIANTS: &'static [Variant];
    /// The checks of the algorithm's steps.
    const ACTION_CHECKS: &'static [ActionCheck<Node<Self>>] = &[];

    /// The cost of an entry according to the paper, for the report.
    fn theoretical_cost(node_count: u32) -> serde_json::Value;

    fn has_fifo_links(_options: &Options) -> bool {
        true
    }

    fn new(node: NodeId, node_count: u32) -> Self;

    /// Starts to acquire the critical section. A node has at most one request at a time.
    fn request_entry(&mut self, ctx: &mut AlgorithmContext<'_, Self>);

    /// Handles a message, which may come from this node itself.
    fn handle_message(&mut self, ctx: &mut AlgorithmContext<'_, Self>, from: NodeId, message: Self::Message);

    /// Whether the node may enter the critical section. Called only after `request_entry`.
    fn may_enter(&self, options: &Options) -> bool;

    /// Called when the node enters the critical section.
    fn enter(&mut self) {}

    /// Called when the node leaves the critical section.
    fn leave(&mut self, ctx: &mut AlgorithmContext<'_, Self>);
}

/// The context passed to an algorithm's handlers. Collects the messages to send.
pub struct AlgorithmContext<'a, A: MutexAlgorithm> {
    pub node: NodeId,
    pub node_count: u32,
    pub options: &'a Options,
    /// The messages to send when the handler returns, each with its receiver.
    outbox: VecDeque<(NodeId, A::Message)>,
}

impl<A: MutexAlgorithm> AlgorithmContext<'_, A> {
    /// Sends to one node. Messages to this node itself bypass the network.
    pub fn send(&mut self, to: NodeId, message: A::Message) {
        self.outbox.push_back((to, message));
    }

    pub fn multicast(&mut self, receivers: impl IntoIterator<Item = NodeId>, message: A::Message) {
        self.outbox.extend(receivers.into_iter().map(|to| (to, message.clone())));
    }

    /// Sends to all other nodes.
    pub fn broadcast(&mut self, message: A::Message) {
        let me = self.node;
        self.multicast((0..self.node_count).map(NodeId).filter(|to| *to != me), message);
    }
}

/// The logical time of a request, with the node id as a tie-breaker (Lamport 1978, "the total ordering").
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Timestamp {
    /// The logical clock value or sequence number, depending on the algorithm.
    pub clock: u64,
    pub node: NodeId,
}

const SECTIONS_DISJOINT: &str = "sections-apart";
const NO_STARVATION: &str = "served";

impl<A: MutexAlgorithm> Declaration for Node<A> {
    type Actor = Node<A>;
    type Object = CriticalSection;

    const NAME: &'static str = A::NAME;
    const FAMILY: &'static str = "order";
    const UPDATES_WAIT_FOR_TIMER: bool = true;
    const SUMMARY: &'static str = A::SUMMARY;
    const SOURCE: &'static str = A::SOURCE;
    const CHECKS: &'static [CheckInfo] = &[
        CheckInfo::new(MUTUAL_EXCLUSION, "at every step, at most one node is in the critical section"),
        CheckInfo::new(SECTIONS_DISJOINT, "no two critical sections overlap in the recorded history"),
        CheckInfo::new(
            NO_STARVATION,
            "no node waits forever while the critical section is free; not judged if a node is left waiting after a crash",
        ),
    ];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["entered"]), &["mutual-exclusion", "sections-apart", invariants::PERMISSIONS]),
        (Cases::Facts(&["asked"]), &["served"]),
    ];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const VARIANTS: &'static [Variant] = A::VARIANTS;
    const SCENARIOS: &'static [&'static str] = A::SCENARIOS;

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        resending::declare(rules, "resend");
        rules.promise(&[NO_STARVATION], crate::promises::messages_arrive());
    }

    fn report(run: &RunView<'_, Node<A>>, report: &mut Report) {
        report::report(run, report);
    }
}

/// The client-visible object: a counter of entries into the critical section. Each node counts only its own entries, so reads are
/// left out of the history.
pub struct CriticalSection;

impl Object for CriticalSection {
    type Request = Request;
    type Response = Response;

    const MODEL: Model = Model::Counter;
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(_: u64, operation: &ClientOperation) -> Result<Request, String> {
        Ok(match operation {
            ClientOperation::Update { .. } => Request::Enter,
            ClientOperation::Read { .. } => Request::EntryCount,
            _ => return Err(unsupported_message(operation)),
        })
    }

    fn is_in_history(request: &Request) -> bool {
        *request == Request::Enter
    }

    fn to_history_call(_: &Request, value_table: &mut ValueTable) -> (Value, Call) {
        (history::intern_key(0, value_table), Call::Increment(1))
    }

    fn to_history_answer(_: &Response, _: &mut ValueTable) -> Option<Answer> {
        Some(Answer::Done)
    }
}
