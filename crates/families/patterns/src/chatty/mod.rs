//! The chatty protocol, an anti-pattern. A client's request is a *job* that consists of *items*, and a coordinator sends the
//! items to a worker one at a time, with eight messages per item ([`message::Step`]). There are two remedies. Pipelining
//! (`mode = "pipelined"`) overlaps the items, which saves time but no messages. Batching (`mode = "batch"`) saves both. In every
//! mode, each item is processed exactly once despite retransmissions.
//!
//! Node 0 is the worker. Every node, including node 0, coordinates the jobs of its own clients. An item counts as processed once
//! it is on the worker's disk. A coordinator that crashes forgets its jobs; when the client retries with the same operation id,
//! the worker recognises the items that it has already processed.

pub mod coordinator;
pub mod message;
pub mod monitor;
pub mod node;
pub mod options;
mod report;
pub mod worker;

use super::sums::{Request, Sums};
use monitor::{FINISHED_IMPLIES_PROCESSED, PROCESSED_ONCE};
use node::Node;
use options::Options;
use quorate::prelude::*;

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<ChattyWorker>();

struct ChattyWorker;

impl Declaration for ChattyWorker {
    type Actor = Node;
    type Object = Sums<()>;

    const NAME: &'static str = "chatty-worker";
    const FAMILY: &'static str = "patterns";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("node 0 is always the worker");
    const SUMMARY: &'static str =
        "sends a job's items to a worker: one at a time with eight messages each, pipelined, or in one batch";
    const CONVERGES: bool = true;
    const LEADER_QUORUM: LeaderQuorum = LeaderQuorum::NotNeeded;
    const CHECKS: &'static [CheckInfo] = &[
        CheckInfo::new(PROCESSED_ONCE, "no item is processed more than once, however often it is sent"),
        CheckInfo::new(
            FINISHED_IMPLIES_PROCESSED,
            "when a coordinator reports a job as finished, the worker has all items of that job on disk",
        ),
    ];
    const CASES: &'static [CasesOfChecks] =
        &[(Cases::Facts(&["processed"]), &["processed-once"]), (Cases::Facts(&["finished"]), &["finished-is-processed"])];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &["patterns/chatty.toml", "patterns/chatty-swarm.toml"];

    /// Records only additions in the history, because a read may see part of an unfinished job.
    fn history(_: &Options) -> HistoryAdapter<Node> {
        HistoryAdapter { is_in_history: |request| matches!(request, Request::Add { .. }), ..HistoryAdapter::of::<Sums<()>>() }
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        report::report(run, report);
    }
}
