//! The invariant on which all proofs of convergence rest: a replica's set of operations only grows, and never has a gap.

use super::message::{Envelope, Message, Record, Response, Sessions};
use super::node::Replica;
use crate::types::VersionVector;
use quorate::invariants::NeverFalls;
use quorate::prelude::*;
use quorate_epidemic::gossip::options::Reply as ReplyState;
use std::collections::VecDeque;

#[derive(Default)]
pub(crate) struct CausalHistory {
    /// By node: the number of operations that its next state must include. Most nodes of a large run need nothing else.
    operation_counts: Vec<u64>,
    replicas: ChunkMap<NodeId, Observed>,
}

#[derive(Default)]
struct Observed {
    /// The operations on the disk. `None` after a loss of records, until the replica starts a new log.
    logged: Option<VersionVector>,
    /// The requests whose operations are on the disk and not answered yet. A replica answers them in this order.
    durable_requests: VecDeque<OpId>,
    /// A record that is out of order. The replica's next message or reply reports it.
    misplaced_record: Option<String>,
    /// By peer and its session: the deltas that have arrived without a gap.
    received_deltas: NeverFalls<(NodeId, u32), u64>,
    /// By peer and own session: the deltas that the peer has acknowledged.
    acknowledged_deltas: NeverFalls<(NodeId, u32), u64>,
}

impl Observed {
    fn note_record(&mut self, record: &Record, is_recorded_session: bool) {
        if let Record::OwnOperation(request, _) = record {
            self.durable_requests.extend(*request);
        }
        match (record, &mut self.logged) {
            (Record::Generation { continues_log: false, .. }, _) => self.logged = Some(VersionVector::default()),
            (Record::Generation { .. }, _) | (_, None) => {}
            (Record::MergedState(merged), Some(logged)) => logged.merge(&merged.version_vector),
            (Record::OwnOperation(_, envelope) | Record::ReceivedOperation(envelope), Some(logged)) => {
                let Envelope { dot, causal_past, .. } = &**envelope;
                let is_next = dot.number == logged.count(dot.origin) + 1 && logged.covers(causal_past);
                let omits_past = matches!(record, Record::OwnOperation(..)) && !causal_past.covers(logged);
                // A recorded edit has the id and the past that the recording gives it.
                if (!is_next || omits_past) && !is_recorded_session {
                    let list = |vector: &VersionVector| Vec::from_iter(vector.iter().map(|(origin, count)| origin.dot(count)));
                    let (past, logged) = (list(causal_past), list(logged));
                    self.misplaced_record = Some(format!("it has logged {dot}, whose causal past is {past:?}, after {logged:?}"));
                }
                logged.extend_to(*dot);
            }
        }
    }
}

impl CausalHistory {
    fn operation_count(&mut self, step: &Step<'_, Replica>) -> &mut u64 {
        self.operation_counts.resize(step.nodes as usize, 0);
        &mut self.operation_counts[step.node.index()]
    }

    fn check_state(&mut self, step: &Step<'_, Replica>, operations: &VersionVector) -> Result<(), String> {
        let count = operations.operation_count();
        match std::mem::replace(self.operation_count(step), count) {
            earlier if earlier > count => Err(format!("that includes {count} operations, and it had {earlier} before")),
            _ => Ok(()),
        }
    }
}

fn highest(deltas: Option<&NeverFalls<(NodeId, u32), u64>>, peer: NodeId, session: u32) -> u64 {
    deltas.and_then(|deltas| deltas.highest(&(peer, session))).copied().unwrap_or(0)
}

impl Invariant<Replica> for CausalHistory {
    fn note(&mut self, step: &Step<'_, Replica>, input: &Input<'_, Replica>) {
        match *input {
            Input::Durable(record) => {
                self.replicas.entry(step.node).or_default().note_record(record, step.options.recording.is_some());
            }
            Input::Message(peer, &Message::Delta { sessions, after, up_to, .. }) => {
                let received = &mut self.replicas.entry(step.node).or_default().received_deltas;
                if after <= highest(Some(received), peer, sessions.sender) {
                    received.raise((peer, sessions.sender), up_to, step.at);
                }
            }
            Input::Message(peer, &Message::Acknowledge { sessions, up_to }) => {
                self.replicas.entry(step.node).or_default().acknowledged_deltas.raise((peer, sessions.receiver), up_to, step.at);
            }
            Input::Restart { has_lost_records } => {
                let logged = self.replicas.remove(&step.node).and_then(|replica| replica.logged).filter(|_| !has_lost_records);
                *self.operation_count(step) = logged.as_ref().map_or(0, VersionVector::operation_count);
                if logged.is_some() {
                    self.replicas.insert(step.node, Observed { logged, ..Observed::default() });
                }
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Replica>, to: NodeId, message: &Message) -> Result<(), String> {
        let replica = self.replicas.get(&step.node);
        if let Some(reason) = replica.and_then(|replica| replica.misplaced_record.clone()) {
            return Err(reason);
        }
        match message {
            Message::Acknowledge { sessions: Sessions { receiver, .. }, up_to } => {
                match highest(replica.map(|replica| &replica.received_deltas), to, *receiver) {
                    received if received < *up_to => {
                        Err(format!("it has the deltas of {to} without a gap only up to {received}"))
                    }
                    _ => Ok(()),
                }
            }
            Message::Delta { after: 0, delta: Some(state), .. } | Message::Push(state) | Message::PushPull(state) => {
                self.check_state(step, &state.version_vector)
            }
            Message::Delta { sessions: Sessions { sender, .. }, after, .. } => {
                match highest(replica.map(|replica| &replica.acknowledged_deltas), to, *sender) {
                    acknowledged if acknowledged < *after => Err(format!("{to} has acknowledged only up to {acknowledged}")),
                    _ => Ok(()),
                }
            }
            Message::PullReply(state) | Message::PushPullReply(state) if step.options.rounds.reply == ReplyState::Live => {
                self.check_state(step, &state.version_vector)
            }
            Message::VersionVector { vector, .. } => self.check_state(step, vector),
            _ => Ok(()),
        }
    }

    fn check_reply(&mut self, step: &Step<'_, Replica>, reply: &Reply<'_, Replica>) -> Result<(), String> {
        let replica = self.replicas.get(&step.node);
        if let Some(reason) = replica.and_then(|replica| replica.misplaced_record.clone()) {
            return Err(reason);
        }
        // A replica that replays a recording may get its own edit back from a peer.
        if *reply.response != Response::Done || step.options.recording.is_some() {
            return Ok(());
        }
        let durable_requests = &mut self.replicas.entry(step.node).or_default().durable_requests;
        if !std::iter::from_fn(|| durable_requests.pop_front()).any(|request| request == reply.operation) {
            return Err("its disk lacks the operation".to_string());
        }
        Ok(())
    }
}
