//! A finished run, as the checks and the reports of a protocol see it.

use crate::jobs::job::{Job, ReportDetail};
use quorate_engine::{Actor, NodeId};

/// The view of a finished run from which a protocol writes its part of the report. The engine's outcome is in the
/// [`Report`](crate::job::Report).
pub struct RunView<'a, A: Actor> {
    /// Nodes that were byzantine at any time, in ascending order.
    pub byzantine_nodes: &'a [NodeId],
    pub job: &'a Job<'a>,
    pub options: &'a A::Options,
    /// The final state of each node, or `None` if it is down.
    pub replicas: &'a [Option<A>],
    /// Indexed by operation: the request, and the response if there was one.
    pub client_calls: &'a [(A::Request, Option<A::Response>)],
    /// The facts (events) that actors reported, in order, each with its time and node. Only those declared as
    /// `not_stored` or `monitor_only` are omitted, however long the run is.
    pub facts: &'a [(quorate_engine::Time, NodeId, A::Fact)],
    /// For each fact, the length of the longest chain of messages that led to it.
    pub causal_depths: &'a [u16],
    /// The monitor in its final state. It has seen all facts, including those omitted from `facts`.
    pub monitor: &'a A::Monitor,
}

impl<A: Actor> RunView<'_, A> {
    /// Builds the JSON for [`Report::evidence`](crate::job::Report::evidence) only if the job asks for it, because that is a
    /// significant part of the cost of a short run.
    pub fn details_if_requested(&self, evidence: impl FnOnce() -> serde_json::Value) -> serde_json::Value {
        if self.job.keep >= ReportDetail::Evidence { evidence() } else { serde_json::Value::Null }
    }

    /// Replicas that are up and were never byzantine.
    pub fn live(&self) -> impl Iterator<Item = (u32, &A)> {
        let running = self.replicas.iter().zip(0..).filter_map(|(replica, node)| replica.as_ref().map(|replica| (node, replica)));
        running.filter(|(node, _)| self.byzantine_nodes.binary_search(&NodeId(*node)).is_err())
    }
}
