//! What `w` and `r` mean for the messages and replies of a node.

use super::message::{Message, Record, Request, Response};
use super::node::{RiakNode, join_counters};
use super::options::Options;
use crate::types::{Crdt, CrdtConfig, Origin, PnCounter};
use quorate::invariants::Support;
use quorate::prelude::*;
use std::collections::VecDeque;

#[derive(Default)]
pub(super) struct Quorums(ChunkMap<NodeId, Observed>);

#[derive(Default)]
struct Observed {
    /// By key: all that has been on the disk.
    durable: ChunkMap<u32, PnCounter>,
    /// The vnodes that have stored each increment, as far as this node knows.
    stored_on: Support<OpId>,
    /// The forwarded increments that their coordinators have acknowledged.
    acknowledged: ChunkSet<OpId>,
    /// The keys and counters that the node has yet to acknowledge. It does so in their order.
    to_store: VecDeque<(u32, PnCounter)>,
    /// By read number: the answers of other vnodes.
    answers: ChunkMap<u32, ChunkMap<NodeId, PnCounter>>,
    /// The read of the latest answer, unless a client's request has come since.
    current_read: Option<u32>,
}

impl Observed {
    fn note(&mut self, node: NodeId, input: &Input<'_, RiakNode>) {
        let config = CrdtConfig::default();
        match *input {
            Input::Durable(&Record::Increment { request_id, key, amount, generation }) => {
                self.durable.entry(key).or_default().apply(&config, Origin { node, generation }.dot(0), &amount);
                self.stored_on.add(request_id, node);
            }
            Input::Durable(Record::Merged(key, counter)) => self.durable.entry(*key).or_default().merge(&config, counter),
            Input::Message(_, Message::Store(key, counter, Some(_))) => self.to_store.push_back((*key, counter.clone())),
            Input::Message(from, Message::Stored(request)) => self.stored_on.add(*request, from),
            Input::Message(_, Message::ForwardReply(request)) => _ = self.acknowledged.insert(*request),
            Input::Message(from, Message::GetReply { read_number, counter }) => {
                self.current_read = Some(*read_number);
                if let Some(answers) = self.answers.get_mut(read_number) {
                    answers.insert(from, counter.clone());
                }
            }
            Input::Request(..) => self.current_read = None,
            Input::Restart { .. } => (self.to_store, self.answers) = Default::default(),
            _ => {}
        }
    }

    fn check_written(&self, options: &Options, request: OpId) -> Result<(), String> {
        self.stored_on.check(&request, options.write_quorum as usize, "word that the increment is on disk")
    }

    fn check_message(&mut self, options: &Options, message: &Message) -> Result<(), String> {
        match *message {
            Message::ForwardReply(request) => return self.check_written(options, request),
            Message::Get { read_number, .. } => _ = self.answers.entry(read_number).or_default(),
            Message::Stored(_) => {
                if let Some((key, counter)) = self.to_store.pop_front() {
                    let durable = self.durable.entry(key).or_default();
                    if join_counters(durable, &counter) != *durable {
                        return Err(format!("its disk lacks a part of the counter {key} that it was sent"));
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn check_read(&mut self, options: &Options, is_vnode: bool, value: i64) -> Result<(), String> {
        let answers = self.current_read.and_then(|read| self.answers.remove(&read)).unwrap_or_default();
        let count = answers.len() + usize::from(is_vnode);
        if count < options.read_quorum as usize {
            return Err(format!("only {count} of the {} vnodes that it needs have answered", options.read_quorum));
        }
        // A vnode also joins its own counter, which no message shows.
        match answers.values().fold(PnCounter::default(), |all, counter| join_counters(&all, counter)).sum() {
            sum if sum != value && !is_vnode => Err(format!("the join of the answers is {sum}")),
            _ => Ok(()),
        }
    }
}

impl Invariant<RiakNode> for Quorums {
    fn note(&mut self, step: &Step<'_, RiakNode>, input: &Input<'_, RiakNode>) {
        self.0.entry(step.node).or_default().note(step.node, input);
    }

    fn check_message(&mut self, step: &Step<'_, RiakNode>, _: NodeId, message: &Message) -> Result<(), String> {
        self.0.entry(step.node).or_default().check_message(step.options, message)
    }

    fn check_reply(&mut self, step: &Step<'_, RiakNode>, reply: &Reply<'_, RiakNode>) -> Result<(), String> {
        // A liar can make a coordinator mistake one operation for another.
        if !step.byzantine.is_empty() {
            return Ok(());
        }
        let node = self.0.entry(step.node).or_default();
        match (*reply.request, *reply.response) {
            (Request::Read(key), Response::Value(value)) => {
                node.check_read(step.options, step.options.stores(step.node, key), value)
            }
            _ if node.acknowledged.contains(&reply.operation) => Ok(()),
            _ => node.check_written(step.options, reply.operation),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn acknowledgements_and_reads_need_their_quorums() {
        let options = Options {
            ring_size: 3,
            replication_factor: 3,
            write_quorum: 2,
            read_quorum: 2,
            anti_entropy_interval: 1,
            adaptive_resend: false,
            node_count: 3,
            mistake: None,
        };
        let (own, peer, request) = (NodeId(0), NodeId(1), OpId(7));
        let mut node = Observed::default();
        node.note(own, &Input::Durable(&Record::Increment { request_id: request, key: 0, amount: 1, generation: 0 }));
        assert!(node.check_written(&options, request).is_err());
        node.note(own, &Input::Message(peer, &Message::Stored(request)));
        assert_eq!(node.check_written(&options, request), Ok(()));

        let mut counter = PnCounter::default();
        counter.apply(&CrdtConfig::default(), Origin::initial(peer).dot(0), &5);
        node.note(own, &Input::Message(peer, &Message::Store(0, counter.clone(), Some(request))));
        assert!(node.check_message(&options, &Message::Stored(request)).is_err());

        for (vnodes, value, holds) in [(1..2, 5, false), (1..3, 4, false), (1..3, 5, true)] {
            assert_eq!(node.check_message(&options, &Message::Get { read_number: 1, key: 0 }), Ok(()));
            let answer = Message::GetReply { read_number: 1, counter: counter.clone() };
            vnodes.for_each(|vnode| node.note(own, &Input::Message(NodeId(vnode), &answer)));
            assert_eq!(node.check_read(&options, false, value).is_ok(), holds);
        }
    }
}
