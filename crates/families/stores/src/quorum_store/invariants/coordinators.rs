//! Judges the steps of coordinators. A coordinator goes on in the handler of the answer that completes a quorum, so its last
//! input names the round on which the next step rests.

use super::covers;
use crate::quorum_store::actor::Node;
use crate::quorum_store::level::Quorum;
use crate::quorum_store::message::{Cause, Message, RoundId};
use crate::quorum_store::object::{Request, Response};
use crate::quorum_store::options::{ReadRepair, Settings, Versioning};
use crate::quorum_store::paxos::Proposal;
use crate::quorum_store::row::{Row, Writer};
use crate::steps::require;
use quorate::invariants::{Input, NeverFalls, Reply, Step};
use quorate::prelude::*;
use std::cmp::Reverse;
use std::rc::Rc;

#[derive(Default)]
pub(in crate::quorum_store) struct QuorumsHeard {
    requests: ChunkMap<OpId, Request>,
    /// The rounds on which no step rests yet, by coordinator.
    rounds: ChunkMap<(NodeId, RoundId), Round>,
    /// The number of each coordinator's newest round. A request with no higher number is a repeat.
    newest: ChunkMap<NodeId, u64>,
    /// By key and writer: the highest count in the version vector of any write.
    counts: NeverFalls<(u32, Writer), u32>,
    /// The round that the message in the current handler answers.
    answered: Option<(NodeId, RoundId)>,
}

struct Round {
    request: Message,
    /// The first answer of each node. Only an answer to a read has a row.
    answers: Vec<(NodeId, Option<Row>)>,
    /// The proposal with the highest ballot among the promises, which the serial read inherits.
    accepted: Option<Rc<Proposal>>,
    follows_prepare: bool,
}

impl Round {
    /// In a sloppy quorum, only the first answer of a replica and its stand-ins counts, so none is certain to.
    fn counted_rows(&self, options: &Settings) -> impl Iterator<Item = (NodeId, &Row)> {
        let is_strict = !options.sloppy_quorum || self.follows_prepare;
        self.answers.iter().filter(move |_| is_strict).filter_map(|(from, row)| Some((*from, row.as_ref()?)))
    }

    fn require_included(&self, options: &Settings, value: &Row) -> Result<(), String> {
        let mut rows = self.counted_rows(options);
        rows.try_for_each(|(from, row)| require(covers(value, row), format_args!("{from} has answered with the newer {row:?}")))
    }

    fn require_quorum(&self, step: &Step<'_, Node>, key: u32, quorum: Quorum) -> Result<(), String> {
        let placement = &step.options.placement;
        let replicas = placement.replicas(key);
        let nodes = self.answers.iter().map(|(node, _)| *node);
        let nodes = nodes.filter(|node| step.options.counts_hints() || replicas.contains(node));
        let count_in = |region| nodes.clone().filter(|node| placement.region_of(*node) == region).count();
        let (count, needed) = match quorum {
            Quorum::Total(needed) => (nodes.clone().count(), needed),
            Quorum::Local(needed) => (count_in(placement.region_of(step.node)), needed),
            Quorum::EachRegion(needed) => ((0..placement.region_count()).map(count_in).min().unwrap_or(0), needed),
        };
        require(count >= needed as usize, format_args!("only {count} of the {needed} replicas that it needs have answered"))
    }
}

impl QuorumsHeard {
    fn take_answered(&mut self, node: NodeId, operation: OpId) -> Option<Round> {
        let place = self.answered.filter(|(coordinator, round)| (*coordinator, round.operation) == (node, operation))?;
        self.rounds.remove(&place)
    }

    /// Otherwise replicas would take the write for one that they have seen.
    fn require_new_event(&mut self, step: &Step<'_, Node>, key: u32, value: &Row) -> Result<(), String> {
        let mut has_new_event = false;
        for (writer, count) in value.vector.iter().filter(|((node, _), _)| *node == step.node) {
            has_new_event |= self.counts.highest(&(key, writer)) < Some(&count);
            self.counts.raise((key, writer), count, step.at);
        }
        require(has_new_event || !step.options.versioning.has_siblings(), "its version vector counts no new write of this node")
    }
}

/// Judges the first `message` of a round for a client's `request`, which follows the round `before`.
fn check_next_step(step: &Step<'_, Node>, request: Request, before: Option<&Round>, message: &Message) -> Result<(), String> {
    let (options, serial_quorum) = (step.options, step.options.serial_quorum(request));
    let Some(before) = before else {
        let may_begin = match message {
            Message::Prepare { .. } => true,
            Message::Read { .. } => serial_quorum.is_none(),
            Message::Write { cause: Cause::Write, .. } => serial_quorum.is_none() && options.versioning == Versioning::Clock,
            _ => false,
        };
        return require(may_begin, "no quorum has answered the step before");
    };
    before.require_quorum(step, request.key(), serial_quorum.unwrap_or(options.read_quorum()))?;
    match (&before.request, message) {
        (Message::Prepare { .. }, Message::Read { .. }) => Ok(()),
        (Message::Read { .. }, Message::Write { value, .. }) if serial_quorum.is_none() => {
            before.require_included(options, value)
        }
        (Message::Read { .. }, Message::Propose { proposal, .. }) => {
            before.require_included(options, &proposal.value)?;
            let Some(accepted) = &before.accepted else { return Ok(()) };
            require(covers(&proposal.value, &accepted.value), format_args!("a replica has accepted {:?}", accepted.value))
        }
        (Message::Propose { proposal, .. }, Message::Write { value, .. }) => {
            require(*value == proposal.value, format_args!("it has proposed {:?}", proposal.value))
        }
        _ => Err("it has skipped a step".to_string()),
    }
}

impl Invariant<Node> for QuorumsHeard {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        self.answered = None;
        let (from, id, row, accepted) = match *input {
            Input::Request(operation, request) => {
                self.requests.insert(operation, *request);
                return;
            }
            Input::Message(from, Message::Data { value, round, .. }) => (from, round, Some(value), None),
            Input::Message(from, Message::Promise { accepted, round, .. }) => (from, round, None, accepted.as_ref()),
            Input::Message(from, Message::Ack { round, .. } | Message::Accept { round, .. }) => (from, round, None, None),
            _ => return,
        };
        let Some(round) = self.rounds.get_mut(&(step.node, *id)) else { return };
        self.answered = Some((step.node, *id));
        if round.answers.iter().all(|(node, _)| *node != from) {
            round.answers.push((from, row.cloned()));
            // A purged tombstone can make the copies of one proposal differ, and any of them may count.
            let rank = |proposal: &&Rc<Proposal>| (proposal.ballot, Reverse(proposal.value.versions.last().copied()));
            round.accepted = round.accepted.iter().chain(accepted).max_by_key(rank).cloned();
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, _: NodeId, message: &Message) -> Result<(), String> {
        let (Message::Read { round: id, .. }
        | Message::Write { round: id, .. }
        | Message::Prepare { round: id, .. }
        | Message::Propose { round: id, .. }) = *message
        else {
            return Ok(());
        };
        if self.newest.get(&step.node) >= Some(&id.number) {
            return Ok(());
        }
        self.newest.insert(step.node, id.number);
        // A timer repeats a lost ballot, and is no input.
        let before = if matches!(message, Message::Prepare { .. }) { None } else { self.take_answered(step.node, id.operation) };
        let prepare = before.as_ref().filter(|before| matches!(before.request, Message::Prepare { .. }));
        let accepted = prepare.and_then(|prepare| prepare.accepted.clone());
        let round = Round { request: message.clone(), answers: Vec::new(), accepted, follows_prepare: prepare.is_some() };
        self.rounds.insert((step.node, id), round);
        if let Message::Write { value, key, cause: Cause::Write, .. } = message {
            self.require_new_event(step, *key, value)?;
        }
        self.requests.get(&id.operation).map_or(Ok(()), |request| check_next_step(step, *request, before.as_ref(), message))
    }

    fn check_reply(&mut self, step: &Step<'_, Node>, reply: &Reply<'_, Node>) -> Result<(), String> {
        let (options, request) = (step.options, *reply.request);
        let round = self.take_answered(step.node, reply.operation).ok_or("no quorum has answered it")?;
        let serial_quorum = options.serial_quorum(request);
        let has_written = matches!(reply.response, Response::Done | Response::Swapped);
        let quorum = if has_written { options.write_quorum() } else { serial_quorum.unwrap_or(options.read_quorum()) };
        round.require_quorum(step, request.key(), quorum)?;
        let value = match &round.request {
            Message::Write { value, .. } => value,
            Message::Propose { proposal, .. } if !has_written => &proposal.value,
            Message::Read { .. } if !has_written && serial_quorum.is_none() => {
                let rows = || round.counted_rows(options).map(|(_, row)| row);
                let Some(newest) = rows().max_by_key(|row| row.versions.last()) else { return Ok(()) };
                let agree = rows().all(|row| row == newest);
                require(
                    agree || options.read_repair != ReadRepair::Blocking,
                    "the replicas differ, and it has not written back",
                )?;
                if !agree && options.versioning.has_siblings() {
                    return Ok(());
                }
                newest
            }
            _ => return Err("it has skipped a step".to_string()),
        };
        let is_right = match reply.response {
            Response::Values(values) => *values == value.values(),
            Response::Held(held) => *held == value.values()[0],
            Response::Done | Response::Swapped => true,
        };
        require(is_right, format_args!("its quorum has {value:?}"))
    }
}
