//! Passes messages to the [tracker of retries](crate::retries), and its results to all that count messages.

use super::{NodeStatus, World};
use crate::actor::Actor;
use crate::events::Occurrence;
use crate::id::NodeId;
use crate::ledger::Observer;
use crate::network::Endpoints;
use crate::retries::RetryCause;
use crate::schedule::Schedule;
use crate::time::Nanos;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Decides whether the message that is about to be routed is a retry. For a multicast over a tree, `to` is the sender.
    #[inline]
    pub(super) fn classify_message(&mut self, kind: usize, (from, to): Endpoints, depth: u16) {
        if S::TIMED && self.retries.start_message(kind) {
            let is_faulty = |node: NodeId| self.nodes[node.index()].status == NodeStatus::Down || !self.byzantine.is_honest(node);
            let unentitled = match depth {
                _ if is_faulty(from) || is_faulty(to) => RetryCause::AfterLoss,
                0 | 1 => RetryCause::Early,
                _ => RetryCause::Prompted,
            };
            self.retries.classify(kind, (from, to), unentitled);
        }
    }

    /// Counts a hop of the message that is being routed. The caller adds it to the trace afterwards.
    #[inline]
    pub(super) fn count_hop(&mut self, kind: usize, (from, to): Endpoints, bytes: u64, delay: Option<Nanos>) {
        let retry = self.retries.outgoing_cause();
        if let Some(cause) = retry {
            self.retries.counts.add(kind, cause, bytes);
            self.sample(|sampler| sampler.current.retried.add(kind, cause, bytes));
            self.recorder.record(|trace| trace.announce_retry(cause));
        }
        self.gather(|| Occurrence::Message { kind, retry, from, to, bytes, delay });
    }
}
