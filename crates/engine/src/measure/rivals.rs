//! Finds the answers that a leader gives while another node also leads. Such a state may last no simulated time: a paused leader
//! resumes, answers the request that waited for it, and then learns of its successor. Only the order of events reveals it.

use crate::base::collections::ChunkSet;
use crate::base::id::NodeId;
use crate::base::time::Time;

/// A leader answered a client while another running node also led.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ContestedAnswer {
    pub at: Time,
    /// The node that answered.
    pub leader: NodeId,
    /// The lowest of the other leaders.
    pub rival: NodeId,
}

/// The nodes that have announced that they lead, and have neither stepped down nor crashed.
#[derive(Clone, Default, Debug)]
pub(crate) struct RivalLeaders {
    running: ChunkSet<NodeId>,
    paused: ChunkSet<NodeId>,
    /// The leaders that have answered since a leader last joined `running`.
    have_answered: ChunkSet<NodeId>,
    pub(crate) contested_answers: Vec<ContestedAnswer>,
}

impl RivalLeaders {
    pub(crate) fn add(&mut self, node: NodeId, is_paused: bool) {
        self.have_answered.clear();
        self.running.insert(node);
        if is_paused {
            self.pause(node);
        }
    }

    pub(crate) fn remove(&mut self, node: NodeId) {
        self.running.remove(&node);
        self.paused.remove(&node);
    }

    pub(crate) fn pause(&mut self, node: NodeId) {
        self.paused.extend(self.running.take(&node));
    }

    pub(crate) fn resume(&mut self, node: NodeId) {
        if self.paused.remove(&node) {
            self.add(node, false);
        }
    }

    #[inline]
    pub(crate) fn record_answer(&mut self, at: Time, leader: NodeId) {
        if self.running.len() > 1 && self.running.contains(&leader) && self.have_answered.insert(leader) {
            let rival = self.running.iter().find(|node| **node != leader);
            self.contested_answers.extend(rival.map(|&rival| ContestedAnswer { at, leader, rival }));
        }
    }
}
