//! What single-decree Paxos may send and force ("Paxos made simple", §2.2 to §2.5): for each ballot and acceptor, two requests,
//! two answers and two forced records, and then one announcement by the distinguished learner.

use super::learner::VALUES_PER_MESSAGE_MAX;
use super::message::{Message, Record, Timer};
use super::node::{Fact, Paxos};
use super::options::Options;
use super::proposer::BACKOFF_DOUBLINGS_MAX;
use crate::costs::{Exchange, Judge, Model, Need, NodeCosts, Storage, starts_handler};
use crate::paxos::ballot::Ballot;
use crate::paxos::monitor::ProtocolStep;
use quorate::costs::{Cost, CostChecks, CostEvent};
use quorate::machine::Request;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::{Nanos, NodeId, OpId, Time, Wire};

pub(super) const CHECKS: CostChecks<Paxos> = CostChecks::of::<Model<Node>>(&[
    (Cost::Messages, "a request gets one answer, only the winning proposer announces a value, and nobody asks for what it knows"),
    (Cost::Bytes, "messages and records have only their fields, and a learner fetches each value from a peer once"),
    (
        Cost::Syncs,
        "each promise and acceptance is stored and forced once, and decisions are forced only once per catch-up interval",
    ),
    (
        Cost::Retries,
        "no request is repeated before retry-min, and a proposer starts another ballot only after a refusal and backoff-min",
    ),
    (Cost::Idle, "a node asks one peer for missed values in each catch-up interval"),
    (Cost::Delays, "without faults, records are forced at once, and each phase ends as soon as a quorum has answered"),
    (
        Cost::Waits,
        "a repeat has a timer of at most retry-max or the measured round trip, and a new ballot backoff-max, doubled for each earlier refusal",
    ),
]);

type Step<'a> = quorate::costs::Step<'a, Paxos>;

/// What the handler that is running may send, beyond answers and the requests of a ballot.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Allowance {
    #[default]
    Nothing,
    Announcement(u32),
    CatchUpRequest,
    PageFrom(u64),
}

#[derive(Default)]
struct Node {
    allowance: Allowance,
    storage: Storage,
    instances: ChunkMap<u32, Instance>,
    /// The key of each unanswered operation.
    operations: ChunkMap<OpId, u32>,
    /// How much of each peer's list of learned values has arrived.
    cursors: ChunkMap<NodeId, u64>,
    caught_up_at: Time,
    restarted_at: Option<Time>,
    /// If the running handler takes a refusal: how many earlier ballots of that proposer were outbid, at most.
    earlier_refusals: Option<usize>,
    /// The proposer's timer that was set last. A ballot sets its timer just before it logs its promise.
    last_timer_slot: u8,
    keys_by_timer_slot: ChunkMap<u8, u32>,
    /// A proposer's timer that has fired, and was not set again.
    idle_timer_slot: Option<u8>,
}

#[derive(Default)]
struct Instance {
    promised: Ballot,
    accepted: Ballot,
    first_accepted_at: Option<Time>,
    is_chosen: bool,
    client_count: u32,
    /// The ballots of this node that were refused, also by its own acceptor.
    refused: ChunkSet<Ballot>,
    /// The latest phase of this node's proposer.
    phase: Option<Phase>,
}

#[derive(Default)]
struct Phase {
    ballot: Ballot,
    is_second: bool,
    started_at: Time,
    /// For each acceptor that has been asked, when the wait for its answer began.
    asked: ChunkMap<NodeId, Time>,
    answered: ChunkSet<NodeId>,
    /// When the node first knew of a higher ballot.
    outbid_at: Option<Time>,
    is_refused: bool,
}

impl NodeCosts<Paxos> for Node {
    fn has_group_commit(options: &Options) -> bool {
        options.group_commit
    }

    fn exchange(message: &Message) -> Exchange {
        match message {
            Message::Prepare(..) | Message::Accept(..) => Exchange::Request("answers to that proposer"),
            Message::Promise(..) | Message::Accepted(..) | Message::Refuse { .. } => Exchange::Answer("answers to that proposer"),
            Message::CatchUpRequest(_) => Exchange::Request("pages"),
            Message::CatchUpResponse(_) => Exchange::Answer("pages"),
            Message::Chosen(..) => Exchange::Notice,
        }
    }

    fn message_bytes_max(message: &Message) -> u64 {
        match message {
            Message::Prepare(..) | Message::Accepted(..) => 17,
            Message::Promise(_, _, accepted) => 18 + accepted.as_ref().map_or(0, |proposal| 12 + proposal.value.wire_len()),
            Message::Accept(_, proposal) => 17 + proposal.value.wire_len(),
            Message::Refuse { .. } => 29,
            Message::Chosen(_, command) => 5 + command.wire_len(),
            Message::CatchUpRequest(_) => 9,
            Message::CatchUpResponse(page) => 17 + page.chosen.wire_len(),
        }
    }

    fn record_bytes_max(record: &Record) -> u64 {
        match record {
            Record::Promised(..) => 17,
            Record::Accepted(_, proposal) => 17 + proposal.value.wire_len(),
            Record::Chosen(_, command) => 5 + command.wire_len(),
            Record::DiskLost => 1,
        }
    }

    fn observe(&mut self, step: &Step<'_>, event: CostEvent<'_, Paxos>, judge: &mut Judge<'_>) {
        self.storage.observe(event, |record| if matches!(record, Record::Chosen(..)) { Need::Never } else { Need::Now }, judge);
        if starts_handler(event) {
            self.allowance = Allowance::Nothing;
            self.earlier_refusals = None;
            self.require_timer(judge);
        }
        match event {
            CostEvent::Restart => *self = Node { restarted_at: Some(step.at), caught_up_at: step.at, ..Node::default() },
            CostEvent::Request(operation, &(Request::Read(key) | Request::Cas { key, .. })) => {
                let is_new = self.operations.insert(operation, key).is_none();
                self.instances.entry(key).or_default().client_count += u32::from(is_new);
            }
            CostEvent::Replied(operation, _) => {
                if let Some(key) = self.operations.remove(&operation) {
                    self.instances.entry(key).or_default().client_count -= 1;
                }
            }

            CostEvent::Timer(Timer::CatchUp) => {
                judge.require_wait(Cost::Idle, self.caught_up_at, step.options.catch_up_interval_max / 2, "its last catch-up");
                (self.caught_up_at, self.allowance) = (step.at, Allowance::CatchUpRequest);
                self.storage.await_log();
            }
            CostEvent::Timer(Timer::Proposer(slot)) => self.idle_timer_slot = Some(slot),
            CostEvent::TimerSet(timer, delay) => {
                if let Timer::Proposer(slot) = timer {
                    self.last_timer_slot = slot;
                    self.idle_timer_slot.take_if(|idle| *idle == slot);
                }
                self.arm(step, timer, delay, judge);
            }
            CostEvent::Received(from, message) => self.receive(step.at, from, message),
            CostEvent::Sent(to, message) => self.send(step.options, to, message, judge),
            CostEvent::Appended(record) => self.store(step, record, judge),
            CostEvent::Fact(fact) => self.report(step, fact, judge),
            _ => {}
        }
    }
}

impl Node {
    fn phase(&mut self, key: u32, ballot: Ballot) -> Option<&mut Phase> {
        let instance = self.instances.get_mut(&key).filter(|instance| !instance.is_chosen)?;
        instance.phase.as_mut().filter(|phase| phase.ballot == ballot)
    }

    /// Without a timer, a proposer would wait for ever after a lost message. Call this between handlers.
    fn require_timer(&mut self, judge: &mut Judge<'_>) {
        let Some(key) = self.idle_timer_slot.take().and_then(|slot| self.keys_by_timer_slot.get(&slot)) else { return };
        let is_awaited = self.instances.get(key).is_some_and(|instance| instance.client_count > 0);
        judge.require(Cost::Waits, !is_awaited, format_args!("a client waits for key {key}, whose proposer has no timer"));
    }

    fn arm(&self, step: &Step<'_>, timer: Timer, delay: Nanos, judge: &mut Judge<'_>) {
        let options = step.options;
        let is_long = delay > options.retry_max;
        let earlier_refusals = self.earlier_refusals.or_else(|| is_long.then(|| self.refusals_before_own()).flatten());
        match (timer, earlier_refusals) {
            (Timer::CatchUp, _) => judge.no_longer(delay, options.catch_up_interval_max, "catch-up"),
            (Timer::Proposer(_), None) => judge.no_longer(delay, options.retry_max, "retry-max"),
            (Timer::Proposer(_), Some(count)) => {
                let is_on = step.options.candidate_backoff;
                let doublings = if is_on { count.min(BACKOFF_DOUBLINGS_MAX.into()) } else { 0 };
                let source = format_args!("backoff-max, and {doublings} earlier refusals");
                // The same handler may start another ballot.
                judge.no_longer(delay, options.backoff_max.saturating_mul(1 << doublings).max(options.retry_max), source);
            }
        }
    }

    /// The node's own acceptor refuses without a message. This is the most earlier refusals of a ballot that it may be refusing.
    fn refusals_before_own(&self) -> Option<usize> {
        let is_outbid = |instance: &&Instance| instance.phase.as_ref().is_some_and(|phase| phase.ballot < instance.promised);
        let outbid = self.instances.values().filter(|instance| !instance.is_chosen).filter(is_outbid);
        outbid.map(|instance| instance.refused.len().saturating_sub(1)).max()
    }

    fn note_answer(&mut self, key: u32, ballot: Ballot, is_second: bool, acceptor: NodeId) {
        if let Some(phase) = self.phase(key, ballot).filter(|phase| phase.is_second == is_second) {
            phase.answered.insert(acceptor);
        }
    }

    fn receive(&mut self, now: Time, from: NodeId, message: &Message) {
        match *message {
            Message::Prepare(..) | Message::Accept(..) => self.storage.await_log(),
            Message::Promise(key, ballot, _) => self.note_answer(key, ballot, false, from),
            Message::Accepted(key, ballot) => self.note_answer(key, ballot, true, from),
            Message::Refuse { key, ballot, .. } => {
                let refused = &mut self.instances.entry(key).or_default().refused;
                self.earlier_refusals = Some(refused.range(..ballot).count());
                refused.insert(ballot);
                if let Some(phase) = self.phase(key, ballot) {
                    phase.outbid_at.get_or_insert(now);
                    phase.is_refused = true;
                }
            }
            Message::CatchUpRequest(first) => self.allowance = Allowance::PageFrom(first),
            Message::CatchUpResponse(ref page) => {
                let (cursor, end) = (self.cursors.entry(from).or_default(), page.first + page.chosen.len() as u64);
                if (page.first..end).contains(cursor) {
                    *cursor = end;
                    if end < page.total {
                        self.allowance = Allowance::CatchUpRequest;
                    }
                }
            }
            Message::Chosen(..) => {}
        }
    }

    fn send(&mut self, options: &Options, to: NodeId, message: &Message, judge: &mut Judge<'_>) {
        let (key, ballot, is_second) = match *message {
            Message::Prepare(key, ballot) => (key, ballot, false),
            Message::Accept(key, ref proposal) => (key, proposal.ballot, true),
            Message::Chosen(key, _) => {
                return judge.require(
                    Cost::Messages,
                    self.allowance == Allowance::Announcement(key),
                    "its ballot has not just won",
                );
            }
            Message::CatchUpRequest(first) => {
                judge.require(Cost::Idle, std::mem::take(&mut self.allowance) == Allowance::CatchUpRequest, "no catch-up is due");
                return judge.require(Cost::Bytes, Some(&first) >= self.cursors.get(&to), "it has read that part of the list");
            }
            Message::CatchUpResponse(ref page) => {
                let is_requested = matches!(self.allowance, Allowance::PageFrom(first) if page.first >= first.min(page.total));
                judge.require(Cost::Bytes, is_requested, "the recipient has asked only for later values");
                let is_full = page.chosen.len() >= VALUES_PER_MESSAGE_MAX || page.first + page.chosen.len() as u64 >= page.total;
                return judge.require(Cost::Messages, is_full, "the page has room for more");
            }
            Message::Promise(..) | Message::Accepted(..) | Message::Refuse { .. } => return,
        };
        let Some(phase) = self.phase(key, ballot).filter(|phase| phase.is_second == is_second && !phase.is_refused) else {
            return judge.require(Cost::Messages, false, "that phase is over");
        };
        judge.require(Cost::Messages, !phase.answered.contains(&to), "the recipient has answered");
        match phase.asked.get_mut(&to) {
            Some(since) => {
                judge.require_wait(Cost::Retries, std::mem::replace(since, judge.now), options.retry_min, "the last attempt")
            }
            None => _ = phase.asked.insert(to, phase.started_at),
        }
    }

    fn store(&mut self, step: &Step<'_>, record: &Record, judge: &mut Judge<'_>) {
        let (Record::Promised(key, _) | Record::Accepted(key, _) | Record::Chosen(key, _)) = record else { return };
        let instance = self.instances.entry(*key).or_default();
        let is_new = match record {
            Record::Promised(_, ballot) => {
                if ballot.proposer == step.node.0 {
                    instance.start_ballot(step, *ballot, self.restarted_at, judge);
                    self.keys_by_timer_slot.insert(self.last_timer_slot, *key);
                }
                *ballot > std::mem::replace(&mut instance.promised, *ballot)
            }
            Record::Accepted(_, proposal) => {
                instance.first_accepted_at.get_or_insert(step.at);
                instance.promised = instance.promised.max(proposal.ballot);
                proposal.ballot > std::mem::replace(&mut instance.accepted, proposal.ballot)
            }
            _ => !std::mem::replace(&mut instance.is_chosen, true),
        };
        judge.require(Cost::Syncs, is_new, "its log says so already");
        if let Some(phase) = instance.phase.as_mut().filter(|phase| phase.ballot < instance.promised) {
            phase.outbid_at.get_or_insert(step.at);
            instance.refused.insert(phase.ballot);
        }
    }

    fn report(&mut self, step: &Step<'_>, fact: &Fact, judge: &mut Judge<'_>) {
        match *fact {
            Fact::Step(ProtocolStep::Promised { scope, ballot }) => self.note_answer(scope as u32, ballot, false, step.node),
            Fact::Step(ProtocolStep::Accepted { scope, ballot, .. }) => self.note_answer(scope as u32, ballot, true, step.node),
            Fact::Step(ProtocolStep::Proposed { instance, ballot, .. }) => {
                let Some(phase) = self.phase(instance as u32, ballot) else { return };
                judge.require(Cost::Messages, !phase.is_second, "it has proposed in that ballot already");
                judge.require_prompt(
                    phase.answered.len() <= step.options.quorums.phase_1(step.nodes),
                    "a quorum had promised earlier",
                );
                *phase = Phase { ballot, is_second: true, started_at: step.at, outbid_at: phase.outbid_at, ..Phase::default() };
            }
            Fact::Decided { key } => {
                let Some(phase) = self.instances.get_mut(&key).and_then(|instance| instance.phase.take()) else { return };
                judge.require_prompt(
                    phase.answered.len() <= step.options.quorums.phase_2(step.nodes),
                    "a quorum had accepted earlier",
                );
                self.allowance = Allowance::Announcement(key);
            }
            _ => {}
        }
    }
}

impl Instance {
    fn start_ballot(&mut self, step: &Step<'_>, ballot: Ballot, restarted_at: Option<Time>, judge: &mut Judge<'_>) {
        judge.require(Cost::Messages, !self.is_chosen, "it knows the chosen value");
        // A ballot that finds nothing to propose ends after phase 1.
        let has_ended = |phase: &Phase| !phase.is_second && phase.answered.len() >= step.options.quorums.phase_1(step.nodes);
        let unfinished = self.phase.as_ref().filter(|phase| !has_ended(phase));
        judge.require(Cost::Retries, unfinished.is_none_or(|phase| phase.outbid_at.is_some()), "its last ballot can still win");
        if let Some(outbid_at) = unfinished.and_then(|phase| phase.outbid_at) {
            judge.require_wait(Cost::Retries, outbid_at, step.options.backoff_min, "the higher ballot");
        }
        if self.client_count == 0 {
            match restarted_at.or(self.first_accepted_at) {
                Some(since) => judge.require_wait(Cost::Retries, since, step.options.catch_up_interval_max / 2, "its acceptance"),
                None => judge.require(Cost::Messages, false, "neither a client nor an accepted value waits for a decision"),
            }
        }
        self.phase = Some(Phase { ballot, started_at: step.at, ..Phase::default() });
    }
}
