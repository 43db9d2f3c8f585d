//! A replica sends a peer only the join of the deltas that the peer has not acknowledged (Almeida et al. 2018, algorithm 2), less
//! what the optimisations of Enes et al. 2019 remove.

use super::super::Replica;
use super::super::message::{Message, Sessions};
use crate::data::AnyCrdt;
use crate::types::Crdt;
use quorate::costs::{Audit, Cost, Step, at_most};
use quorate_engine::collections::ChunkMap;
use quorate_engine::{NodeId, Wire};
use quorate_epidemic::costs::{RepeatAudit, require};
use quorate_epidemic::gossip::options::Partners;

/// One session of a replica.
#[derive(Default)]
pub(super) struct DeltaAudit {
    /// As its messages state it.
    session: Option<u32>,
    /// The deltas from sequence number 2 on, each with the peer and the session from which it came.
    deltas: Vec<(Option<(NodeId, u32)>, AnyCrdt)>,
    peers: ChunkMap<NodeId, Peer>,
}

#[derive(Default)]
struct Peer {
    session: u32,
    acknowledged: u64,
    /// The replica may have discarded the deltas up to this one.
    acknowledged_max: u64,
    unacknowledged: RepeatAudit<u64>,
    has_sent_state: bool,
}

impl DeltaAudit {
    pub(super) fn push(&mut self, source: Option<(NodeId, u32)>, delta: AnyCrdt) {
        self.deltas.push((source, delta));
    }

    /// Notes a message as it arrives, which may be before the replica handles it.
    pub(super) fn note_arrived(&mut self, from: NodeId, message: &Message) {
        // An earlier session numbered its deltas differently.
        if let Message::Acknowledge { sessions, up_to } = message
            && Some(sessions.receiver) == self.session
        {
            self.peers.entry(from).or_default().unacknowledged.close(..=*up_to);
        }
    }

    pub(super) fn note_handled(&mut self, step: &Step<'_, Replica>, from: NodeId, message: &Message) {
        match *message {
            Message::StateRequest => self.peers.entry(from).or_default().acknowledged = 0,
            Message::Acknowledge { sessions, up_to } if Some(sessions.receiver) == self.session => {
                let peer = self.peers.entry(from).or_default();
                if (sessions.sender, up_to) > (peer.session, peer.acknowledged) || !step.options.refinements.tolerate_reordering {
                    (peer.session, peer.acknowledged) = (sessions.sender, up_to);
                }
                peer.acknowledged_max = peer.acknowledged_max.max(up_to);
            }
            _ => {}
        }
    }

    /// Notes that the replica has answered a message of `peer` with an acknowledgement.
    pub(super) fn note_acknowledged(&mut self, peer: NodeId, message: &Message, reply: Sessions) {
        if let Message::Delta { sessions, after: 0, .. } = message
            && sessions.receiver == reply.sender
        {
            self.peers.entry(peer).or_default().has_sent_state = true;
        }
    }

    pub(super) fn has_state_of(&self, peer: NodeId) -> bool {
        self.peers.get(&peer).is_some_and(|peer| peer.has_sent_state)
    }

    /// Judges which deltas a message claims to have. An answer goes to a peer that has restarted, so it is always needed.
    pub(super) fn judge_range(
        &mut self,
        step: &Step<'_, Replica>,
        to: NodeId,
        message: &Message,
        is_answer: bool,
        audit: &mut Audit,
    ) {
        let Message::Delta { sessions, after, up_to, .. } = *message else { return };
        self.session = Some(sessions.sender);
        let (peer, options) = (self.peers.entry(to).or_default(), step.options);
        if !is_answer && peer.unacknowledged.is_open(up_to) {
            peer.unacknowledged.judge_repeat(step, up_to, options.rounds.interval, audit);
        } else {
            peer.unacknowledged.open(up_to, step.at);
        }
        if is_answer {
            return;
        }
        let known = peer.acknowledged;
        audit.judge(Cost::Messages, require(known < up_to, format_args!("{to} has acknowledged all deltas")));
        // The buffer waits only for the acknowledgements of neighbours.
        let may_be_stranger = options.rounds.partners == Partners::Anyone || !step.run.network.changes.is_empty();
        let is_evicted = up_to.saturating_sub(known) > options.delta_buffer_capacity as u64;
        let may_need_state = may_be_stranger || is_evicted || known < peer.acknowledged_max;
        let is_needed = after >= known || after == 0 && may_need_state;
        audit.judge(Cost::Bytes, require(is_needed, format_args!("{to} has acknowledged the deltas up to {known}")));
    }

    /// Needs all deltas of the session.
    pub(super) fn check_content(&self, step: &Step<'_, Replica>, to: NodeId, message: &Message) -> Result<(), String> {
        let Message::Delta { sessions, after, up_to, delta } = message else { return Ok(()) };
        at_most(up_to.saturating_sub(1), self.deltas.len() as u64, "buffered deltas")?;
        let (Some(delta), Some(skipped_count)) = (delta, after.checked_sub(1)) else { return Ok(()) };
        let avoids_source = step.options.refinements.avoid_back_propagation;
        let mut joined = AnyCrdt::new(step.options.kind);
        for (source, delta) in self.deltas.iter().skip(skipped_count as usize) {
            if !(avoids_source && *source == Some((to, sessions.receiver))) {
                joined.merge(&step.options.config, delta);
            }
        }
        at_most(delta.data.wire_len(), joined.wire_len(), "bytes of unacknowledged deltas")
    }
}
