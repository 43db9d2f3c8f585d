//! What EPaxos may cost: a request and its answer for each peer and round, one commit for each peer, and no forced write for it.

use super::message::{Change, FIRST_BALLOT, Id, Message, Patience, Record, Timer, Value, Vote};
use super::monitor::Fact;
use super::options::Settings;
use super::replica::Replica;
use super::waits::Awaited;
use crate::costs::{Exchange, Judge, Model, Need, NodeCosts, Storage, starts_handler};
use quorate::prelude::*;

pub(super) const CHECKS: CostChecks<Replica> = CostChecks::of::<Model<Node>>(&[
    (
        Cost::Messages,
        "a request gets one answer and is repeated only until then; only the replica that decides announces a commit",
    ),
    (Cost::Bytes, "messages and records have only their fields, and a replica fetches only what it has not committed"),
    (Cost::Syncs, "each vote and promise is stored and forced once, and a commit is not forced"),
    (Cost::Retries, "no request is repeated before `resend`, and no instance is recovered before `recovery-timeout`"),
    (Cost::Idle, "a replica sends one heartbeat in each interval, and one to all when it asks for more patience"),
    (Cost::Delays, "without faults, records are forced at once, and the first round ends as soon as a fast quorum has answered"),
    (Cost::Waits, "a repeat waits at most four times `resend`, or as long as the measured round trips justify"),
]);

type Step<'a> = quorate::costs::Step<'a, Replica>;

const ID_BYTES: u64 = 8;
const BALLOT_BYTES: u64 = 12;
const LENGTH_BYTES: u64 = 4;

/// A replica since its last start.
#[derive(Default)]
struct Node {
    storage: Storage,
    is_restarting: bool,
    /// When each request last went to a peer, or `None` once the peer has answered.
    requests: ChunkMap<(NodeId, Awaited), Option<Time>>,
    instances: ChunkMap<Id, Instance>,
    /// The instances whose commits the running handler may announce to all.
    decided: Vec<Id>,
    /// The commit that it may send to a single peer.
    asked_about: Option<(NodeId, Id)>,
    last_heartbeat: Option<Time>,
    is_heartbeat_due: bool,
    latest_patience: Nanos,
    patience_before_handler: Nanos,
}

#[derive(Default)]
struct Instance {
    is_committed: bool,
    changed_at: Time,
    /// The digests of the stored changes.
    changes: ChunkSet<u64>,
    first_answer_count: u32,
    fast_quorum_at: Option<Time>,
}

fn request_of(message: &Message) -> Option<(Id, Awaited)> {
    Some(match *message {
        Message::PreAccept { id, .. } => (id, Awaited::PreAccept(id)),
        Message::Accept { id, ballot, .. } => (id, Awaited::Accept(id, ballot)),
        Message::Recover { id, ballot } => (id, Awaited::Recover(id, ballot)),
        Message::Validate { id, ballot, .. } => (id, Awaited::Validate(id, ballot)),
        _ => return None,
    })
}

fn vector_bytes(vector: &VersionVector) -> u64 {
    LENGTH_BYTES + ID_BYTES * vector.iter().count() as u64
}

fn value_bytes(value: &Value) -> u64 {
    value.command.wire_len() + vector_bytes(&value.deps)
}

impl Node {
    fn is_committed(&self, id: Id) -> bool {
        self.instances.get(&id).is_some_and(|instance| instance.is_committed)
    }

    fn note_message(&mut self, step: &Step<'_>, from: NodeId, message: &Message) {
        self.asked_about = request_of(message).map(|(id, _)| (from, id));
        let Some(awaited) = Awaited::answered_by(message) else { return };
        let is_first = self.requests.get_mut(&(from, awaited)).and_then(Option::take).is_some();
        if let (Awaited::PreAccept(id), true) = (awaited, is_first) {
            let instance = self.instances.entry(id).or_default();
            instance.first_answer_count += 1;
            // A fast quorum is n − e, for the largest e ≤ f with n ≥ 2e + f − 1.
            let tolerated = (step.nodes - 1) / 2;
            let spare = tolerated.min((step.nodes - tolerated).div_ceil(2));
            if instance.first_answer_count + 1 == step.nodes - spare {
                instance.fast_quorum_at = Some(step.at);
            }
        }
    }

    fn judge_message(&mut self, options: &Settings, to: NodeId, message: &Message, judge: &mut Judge<'_>) {
        if let Some((id, awaited)) = request_of(message) {
            judge.require(Cost::Messages, !self.is_committed(id), "it has committed that instance");
            match self.requests.insert((to, awaited), Some(judge.now)) {
                Some(None) => judge.require(Cost::Messages, false, "it has the answer already"),
                Some(Some(sent_at)) => judge.require_wait(Cost::Retries, sent_at, options.resend, "its last copy"),
                None => {}
            }
        }
        match message {
            Message::Commit { id, .. } => {
                let has_reason = self.decided.contains(id) || self.asked_about == Some((to, *id));
                judge.require(Cost::Messages, has_reason, "it has neither just decided that instance, nor been asked about it");
            }
            Message::CatchUp(ids) => {
                judge.require(Cost::Bytes, !ids.iter().any(|id| self.is_committed(*id)), "it has one of those")
            }
            Message::Heartbeat { patience: Patience(patience), .. } => {
                let has_reason = std::mem::take(&mut self.is_heartbeat_due) || *patience > self.patience_before_handler;
                judge.require(Cost::Idle, has_reason, "none is due, and it asks for no more patience than before");
                self.latest_patience = *patience;
            }
            _ => {}
        }
    }

    fn judge_record(&mut self, id: Id, change: &Change, judge: &mut Judge<'_>) {
        let instance = self.instances.entry(id).or_default();
        judge.require(Cost::Syncs, instance.changes.insert(change.wire_digest()), "it has stored that already");
        if matches!(change, Change::Accepted(proposal) if proposal.ballot == FIRST_BALLOT) {
            let is_prompt = instance.fast_quorum_at.is_none_or(|at| at == judge.now);
            judge.require_prompt(is_prompt, "a fast quorum had answered earlier");
        }
        instance.is_committed |= matches!(change, Change::Committed(_));
        instance.changed_at = judge.now;
    }
}

impl NodeCosts<Replica> for Node {
    fn has_group_commit(_: &Settings) -> bool {
        true
    }

    fn exchange(message: &Message) -> Exchange {
        match message {
            Message::PreAccept { .. } => Exchange::Request("pre-acceptances"),
            Message::PreAcceptOk { .. } => Exchange::Answer("pre-acceptances"),
            Message::Accept { .. } => Exchange::Request("acceptances"),
            Message::AcceptOk { .. } => Exchange::Answer("acceptances"),
            Message::Recover { .. } => Exchange::Request("votes"),
            Message::RecoverOk { .. } => Exchange::Answer("votes"),
            Message::Validate { .. } => Exchange::Request("lists of rivals"),
            Message::ValidateOk { .. } => Exchange::Answer("lists of rivals"),
            Message::CatchUp(_) => Exchange::Request("batches of commits"),
            Message::CaughtUp(_) => Exchange::Answer("batches of commits"),
            Message::Commit { .. } | Message::Waiting { .. } | Message::Heartbeat { .. } => Exchange::Notice,
        }
    }

    fn message_bytes_max(message: &Message) -> u64 {
        let in_ballot = ID_BYTES + BALLOT_BYTES;
        1 + match message {
            Message::PreAccept { value, .. } | Message::Commit { value, .. } => ID_BYTES + value_bytes(value),
            Message::PreAcceptOk { deps, .. } => ID_BYTES + vector_bytes(deps),
            Message::Accept { value, .. } | Message::Validate { value, .. } => in_ballot + value_bytes(value),
            Message::AcceptOk { .. } | Message::Recover { .. } => in_ballot,
            Message::RecoverOk { vote: Vote::Neither, .. } => in_ballot + 1,
            Message::RecoverOk { vote: Vote::Fast(value), .. } => in_ballot + 1 + value_bytes(value),
            Message::RecoverOk { vote: Vote::Accepted(last), .. } => in_ballot + 1 + BALLOT_BYTES + value_bytes(&last.value),
            Message::ValidateOk { rivals, .. } => in_ballot + rivals.wire_len(),
            Message::Waiting { .. } => ID_BYTES,
            Message::Heartbeat { committed, .. } => vector_bytes(committed) + 8,
            Message::CatchUp(ids) => LENGTH_BYTES + ID_BYTES * ids.len() as u64,
            Message::CaughtUp(commits) => {
                LENGTH_BYTES + commits.iter().map(|(_, value)| ID_BYTES + value_bytes(value)).sum::<u64>()
            }
        }
    }

    fn record_bytes_max(record: &Record) -> u64 {
        let Record::Instance(_, change) = record else { return 1 };
        let change_bytes = match change {
            Change::PreAccepted(value, deps) => value_bytes(value) + vector_bytes(deps),
            Change::Promised(_) => BALLOT_BYTES,
            Change::Validated(value) | Change::Committed(value) => value_bytes(value),
            Change::Accepted(proposal) => BALLOT_BYTES + value_bytes(&proposal.value),
        };
        2 + ID_BYTES + change_bytes
    }

    fn observe(&mut self, step: &Step<'_>, event: CostEvent<'_, Replica>, judge: &mut Judge<'_>) {
        if starts_handler(event) {
            self.decided.clear();
            self.asked_about = None;
            self.is_restarting = false;
            self.patience_before_handler = self.latest_patience;
        }
        let need_of = |record: &Record| match record {
            Record::Instance(_, Change::Committed(_)) => Need::Never,
            _ => Need::Now,
        };
        self.storage.observe(event, need_of, judge);
        let options = step.options;
        match event {
            CostEvent::Restart => *self = Node { is_restarting: true, ..Node::default() },
            CostEvent::Received(from, message) => self.note_message(step, from, message),
            CostEvent::Sent(to, message) => self.judge_message(options, to, message, judge),
            CostEvent::Appended(Record::Instance(id, change)) => self.judge_record(*id, change, judge),
            CostEvent::Fact(
                Fact::FastCommit { id } | Fact::SlowCommit { id } | Fact::Recovered { id } | Fact::Aborted { id },
            ) => {
                self.decided.push(*id);
            }
            CostEvent::Fact(Fact::Recovering { id }) if !self.is_restarting => {
                if let Some(instance) = self.instances.get(id).filter(|instance| !instance.changes.is_empty()) {
                    judge.require_wait(Cost::Retries, instance.changed_at, options.recovery_timeout, "its last news of it");
                }
            }
            CostEvent::Timer(Timer::Heartbeat) => {
                if let Some(last) = self.last_heartbeat.replace(judge.now) {
                    judge.require_wait(Cost::Idle, last, options.heartbeat, "its last heartbeat");
                }
                self.is_heartbeat_due = true;
            }
            CostEvent::TimerSet(Timer::Heartbeat, delay) => judge.no_longer(delay, options.heartbeat, "heartbeat"),
            CostEvent::TimerSet(Timer::Resend, delay) => {
                judge.no_longer(delay, options.resend.saturating_mul(4), "four times resend")
            }
            _ => {}
        }
    }
}
