//! Compare-and-set by Paxos among the replicas of a key, in the four round trips of Cassandra's lightweight transactions: prepare,
//! read, propose and commit. The commit is an ordinary write, so plain reads and writes work on the same rows.
//!
//! As in CASPaxos (Rystsov 2018), a proposal is the key's whole new state, derived from the latest accepted one. Choosing it
//! therefore also completes an unfinished predecessor. An operation that changes nothing still proposes the state that it saw.

use super::actor::{Ctx, Node};
use super::coordinator::{Step, Task};
use super::level::Quorum;
use super::message::{Message, Record, RoundId};
use super::object::{Request, Response};
use super::options::{Mistake, Versioning};
use super::replica::Replica;
use super::round::{Reply, Round};
use super::row::Row;
use quorate::prelude::*;
use quorate_engine::wait_causes::Delay;
use quorate_engine::waits::{begin_wait, end_wait};
use std::collections::VecDeque;
use std::fmt;
use std::rc::Rc;

/// Ballots follow the wall clock, so that a first attempt usually wins. Safety needs only that they are unique.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Wire)]
pub(super) struct Ballot {
    time: i64,
    node: NodeId,
    number: u64,
}

/// Diagrams show the time in µs and the node.
impl fmt::Debug for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.time / 1_000, self.node.0)
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Proposal {
    pub value: Row,
    pub ballot: Ballot,
    /// The last write of each coordinator that led to this state. A coordinator runs one operation on a key at a time, so after
    /// a lost ballot this tells it whether a rival has completed its write.
    applied: ChunkMap<NodeId, OpId>,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Acceptor {
    pub promised: Option<Ballot>,
    pub accepted: Option<Rc<Proposal>>,
}

impl Acceptor {
    /// Keeps the accepted value from coming back once the tombstone of a later removal is purged.
    pub(super) fn apply_tombstone(&mut self, tombstone: &Row) {
        if let Some(proposal) = self.accepted.as_mut().map(Rc::make_mut) {
            proposal.value = proposal.value.merge(tombstone, Versioning::Clock);
        }
    }
}

impl Replica {
    fn higher_promise(&self, key: u32, ballot: Ballot) -> Option<Ballot> {
        self.acceptors.get(&key)?.promised.filter(|promised| *promised > ballot)
    }

    pub(super) fn handle_prepare(&mut self, ctx: &mut Ctx<'_>, from: NodeId, key: u32, ballot: Ballot, round: RoundId) {
        if let Some(promised) = self.higher_promise(key, ballot) {
            return ctx.send(from, Message::Reject { promised, round });
        }
        self.log(ctx, Record::Promised(key, ballot));
        let accepted = self.acceptors[&key].accepted.clone();
        self.send_when_durable(ctx, from, Message::Promise { key, ballot, accepted, round });
    }

    pub(super) fn handle_propose(&mut self, ctx: &mut Ctx<'_>, from: NodeId, key: u32, proposal: Rc<Proposal>, round: RoundId) {
        let ballot = proposal.ballot;
        if let Some(promised) = self.higher_promise(key, ballot) {
            return ctx.send(from, Message::Reject { promised, round });
        }
        self.log(ctx, Record::Accepted(key, proposal));
        self.send_when_durable(ctx, from, Message::Accept { key, ballot, round });
    }
}

fn quorum_of(ctx: &Ctx<'_>, task: Task) -> Quorum {
    ctx.options().serial_quorum(task.request).expect("only serial operations run Paxos")
}

impl Node {
    pub(super) fn enqueue_serial(&mut self, ctx: &mut Ctx<'_>, task: Task) {
        if let Some(queue) = self.serial_queues.get_mut(&task.request.key()) {
            begin_wait(ctx, task.operation, Delay::Queue);
            return queue.push_back(task);
        }
        self.serial_queues.insert(task.request.key(), VecDeque::new());
        self.prepare(ctx, task, None);
    }

    /// If the operation that has `ended` was serial, starts the next one on its key.
    pub(super) fn start_next_serial(&mut self, ctx: &mut Ctx<'_>, ended: Task) {
        if ctx.options().serial_quorum(ended.request).is_none() {
            return;
        }
        match self.serial_queues.get_mut(&ended.request.key()).and_then(VecDeque::pop_front) {
            Some(task) => self.prepare(ctx, task, None),
            None => _ = self.serial_queues.remove(&ended.request.key()),
        }
    }

    pub(super) fn prepare(&mut self, ctx: &mut Ctx<'_>, task: Task, rival: Option<Ballot>) {
        end_wait(ctx, task.operation);
        let promised = self.replica.acceptors.get(&task.request.key()).and_then(|acceptor| acceptor.promised);
        let time = ctx.wall_clock().max(rival.max(promised).map_or(i64::MIN, |highest| highest.time + 1));
        let ballot = Ballot { time, node: ctx.node(), number: self.ids.next(ctx) };
        self.begin_round(ctx, task, Step::Prepare(ballot), quorum_of(ctx, task), |key, round| Message::Prepare {
            key,
            ballot,
            round,
        });
    }

    pub(super) fn read_serially(&mut self, ctx: &mut Ctx<'_>, task: Task, ballot: Ballot, promises: &Round) {
        let accepted = promises.replies().filter_map(|(_, reply)| match reply {
            Reply::Promise(accepted) if !ctx.options().has(Mistake::IgnoresAccepted) => accepted.as_ref(),
            _ => None,
        });
        let latest = accepted.max_by_key(|proposal| proposal.ballot);
        let (value, applied) = latest.map(|latest| (latest.value.clone(), latest.applied.clone())).unwrap_or_default();
        let step = Step::SerialRead(Proposal { value, ballot, applied });
        self.begin_round(ctx, task, step, quorum_of(ctx, task), |key, round| Message::Read { key, round });
    }

    pub(super) fn propose(&mut self, ctx: &mut Ctx<'_>, mut task: Task, mut proposal: Proposal, reads: &Round) {
        let (options, quorum) = (ctx.options(), quorum_of(ctx, task));
        proposal.value = proposal.value.merge(&reads.merged_row(options), options.versioning);
        let response = proposal.execute(ctx, task);
        let commit_quorum = if matches!(response, Response::Done | Response::Swapped) {
            task.may_take_effect = true;
            Some(options.write_quorum())
        } else if options.has(Mistake::ReadsWithoutProposal) {
            return self.respond(ctx, task, response);
        } else {
            (!reads.all_returned(&proposal.value)).then_some(quorum)
        };
        let step = Step::Propose { response, commit: commit_quorum.map(|quorum| (proposal.value.clone(), quorum)) };
        self.begin_round(ctx, task, step, quorum, |key, round| Message::Propose { proposal: Rc::new(proposal), key, round });
    }
}

impl Proposal {
    /// Applies the request to this state, at most once. The response is valid if the proposal is chosen.
    fn execute(&mut self, ctx: &mut Ctx<'_>, task: Task) -> Response {
        let is_applied = self.applied.get(&ctx.node()) == Some(&task.operation) && !ctx.options().has(Mistake::ComparesTwice);
        let values = self.value.values();
        let response = match task.request {
            Request::Read(_) => return Response::Values(values),
            Request::Cas { expected, .. } if !is_applied && expected != values[0] => return Response::Held(values[0]),
            Request::Cas { .. } => Response::Swapped,
            Request::Write(..) => Response::Done,
        };
        if !is_applied {
            self.value = Row::single(self.value.next_version(ctx.wall_clock(), task.operation, task.request.value()));
            self.applied.insert(ctx.node(), task.operation);
        }
        response
    }
}
