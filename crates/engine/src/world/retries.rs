//! Passes messages to the [tracker of retries](crate::retries).

use super::{NodeStatus, World};
use crate::base::chain::Chain;
use crate::base::id::NodeId;
use crate::base::link::Endpoints;
use crate::measure::ledger::Observer;
use crate::measure::retries::RetryCause;
use crate::protocol::actor::Actor;
use crate::world::schedule::Schedule;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Decides whether the message that is about to be routed is a retry. For a multicast over a tree, `to` is the sender.
    /// Returns its chain, which for a retry continues that of the original.
    #[inline]
    #[must_use]
    pub(super) fn classify_message(&mut self, kind: usize, (from, to): Endpoints, chain: Chain) -> Chain {
        if S::TIMED && self.retries.start_message(kind) {
            let is_faulty = |node: NodeId| self.nodes[node.index()].status == NodeStatus::Down || !self.byzantine.is_honest(node);
            let unentitled = match chain.depth() {
                _ if is_faulty(from) || is_faulty(to) => RetryCause::AfterLoss,
                0 | 1 => RetryCause::Early,
                _ => RetryCause::Prompted,
            };
            self.retries.classify(kind, (from, to), unentitled);
            if let Some(meter) = self.headlines.as_ref().filter(|_| self.retries.is_sending_repeat()) {
                return chain.with_full_depth(chain.full_depth().max(meter.traffic.depth_of_original(kind, from)));
            }
        }
        chain
    }
}
