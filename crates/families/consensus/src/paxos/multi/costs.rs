//! What Multi-Paxos may send and force: phase 1 once for each leader, and then only phase 2 ("Paxos made simple", §3), with one
//! forced write for each batch ("Paxos made live", §4.2).

use super::message::{Batch, HeartbeatResponse, Message, Proposals, Record, SharedSnapshot, Slot, Timer, Value};
use super::monitor::Fact;
use super::options::{Options, ReadMode};
use super::server::MultiPaxos;
use crate::costs::{
    ElectionWaits, Exchange, Judge, Leadership, LeadershipLimits, Model, Need, NodeCosts, Snapshots, Storage, starts_handler,
};
use crate::paxos::ballot::Ballot;
use crate::paxos::monitor::ProtocolStep;
use crate::reads::lease_duration_ns;
use quorate::costs::{Cost, CostChecks, CostEvent};
use quorate::retransmission::SMALL_TRANSFER_ENTRIES_MAX;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::{Nanos, NodeId, Time, Wire};

pub(super) const CHECKS: CostChecks<MultiPaxos> = CostChecks::of::<Model<Server>>(&[
    (
        Cost::Messages,
        "a request gets one answer, a command one slot, and an acceptor each proposal once, in batches that are as full as possible",
    ),
    (
        Cost::Bytes,
        "messages and records have only their fields, and no value or snapshot goes to a server that is known not to need it",
    ),
    (
        Cost::Syncs,
        "each promise and acceptance is stored and forced once, decisions are not forced, and snapshots keep their interval",
    ),
    (Cost::Retries, "no proposal is repeated, no ballot starts and no leader resigns before its timeout"),
    (Cost::Idle, "a follower gets one heartbeat for each interval, and one for each batch of reads"),
    (
        Cost::Delays,
        "without faults, commands are proposed, forced and applied as soon as the pipeline, the disk and a quorum allow",
    ),
    (
        Cost::Waits,
        "an election waits at most election-max, doubled for each spoiled attempt, and a repeat or a gap no longer than the measured round trips and reordering justify",
    ),
]);

type Step<'a> = quorate::costs::Step<'a, MultiPaxos>;

/// The reason for the handler that is running.
#[derive(Default)]
enum Cause {
    #[default]
    Start,
    Timer(Timer),
    Message(NodeId, Message),
    Elected,
    Deposed,
    Other,
}

#[derive(Default)]
struct Server {
    cause: Cause,
    storage: Storage,
    snapshots: Snapshots,
    elections: ElectionWaits,
    /// The round of the server's ballot, until it leads or follows.
    campaign: Option<u64>,
    promised: Ballot,
    accepted: ChunkMap<Slot, Ballot>,
    applied: Slot,
    logged_commit: Slot,
    /// The election timer has been restarted then, or later.
    quiet_since: Time,
    /// The servers that have been asked for promises since the last timeout or ballot.
    asked: ChunkSet<NodeId>,
    /// The first slot that each candidate has asked about.
    requested_from: ChunkMap<Ballot, Slot>,
    has_seen_read: bool,
    office: Option<Office>,
}

/// The state of a leader.
#[derive(Default)]
struct Office {
    ballot: Ballot,
    leadership: Leadership,
    followers: ChunkMap<NodeId, Follower>,
    /// For each slot that is not applied yet: when it was proposed, and who has accepted it.
    open_slots: ChunkMap<Slot, (Time, ChunkSet<NodeId>)>,
    /// The last slot of each batch in flight.
    open_batches: ChunkSet<Slot>,
    /// The digests of all commands of this ballot.
    commands: ChunkSet<u64>,
    queued_count: u64,
}

#[derive(Default)]
struct Follower {
    proposed_upto: Slot,
    /// The last chosen slot that it was sent, and the heartbeat round at that time.
    catch_up: (Slot, u64),
    heard_at: Time,
}

fn value_bytes(value: &Value) -> u64 {
    if let Value::Command(command) = value { 1 + command.wire_len() } else { 1 }
}

fn snapshot_bytes(snapshot: &SharedSnapshot) -> u64 {
    8 + snapshot.machine.wire_len()
}

impl NodeCosts<MultiPaxos> for Server {
    fn has_group_commit(options: &Options) -> bool {
        options.group_commit
    }

    fn exchange(message: &Message) -> Exchange {
        match message {
            Message::Prepare(..) => Exchange::Request("answers to prepares"),
            Message::Promise(..) | Message::LeaderHint(_) => Exchange::Answer("answers to prepares"),
            Message::Accept { .. } => Exchange::Request("acceptances"),
            Message::Accepted { .. } => Exchange::Answer("acceptances"),
            Message::Heartbeat { .. } | Message::Chosen(_) | Message::InstallSnapshot(..) => {
                Exchange::Request("reports of progress")
            }
            Message::HeartbeatResponse(_) => Exchange::Answer("reports of progress"),
            Message::CatchUp(_) => Exchange::Request("batches of chosen values"),
            Message::CatchUpResponse { .. } => Exchange::Answer("batches of chosen values"),
            Message::Refuse { .. } => Exchange::Notice,
        }
    }

    fn message_bytes_max(message: &Message) -> u64 {
        let bytes_of =
            |proposals: &Proposals| proposals.iter().map(|(_, proposal)| 20 + value_bytes(&proposal.value)).sum::<u64>();
        match message {
            Message::Prepare(..) => 21,
            Message::Promise(_, accepted) => 17 + bytes_of(accepted),
            Message::Accept { batch, .. } | Message::Chosen(batch) => 33 + batch.values.iter().map(value_bytes).sum::<u64>(),
            Message::Accepted { .. } | Message::Refuse { .. } => 25,
            Message::Heartbeat { .. } => 29,
            Message::HeartbeatResponse(_) => 30,
            Message::InstallSnapshot(_, snapshot) => 13 + snapshot_bytes(snapshot),
            Message::LeaderHint(_) => 5,
            Message::CatchUp(_) => 9,
            Message::CatchUpResponse { snapshot, chosen } => 6 + snapshot.as_ref().map_or(0, snapshot_bytes) + bytes_of(chosen),
        }
    }

    fn record_bytes_max(record: &Record) -> u64 {
        match record {
            Record::Attempted(_) | Record::CommitIndex(_) => 9,
            Record::Promised(_) => 13,
            Record::Accepted(_, proposal) | Record::Chosen(_, proposal) => 21 + value_bytes(&proposal.value),
            Record::Snapshot(snapshot) => 1 + snapshot_bytes(snapshot),
            Record::DiskLost => 1,
        }
    }

    fn observe(&mut self, step: &Step<'_>, event: CostEvent<'_, MultiPaxos>, judge: &mut Judge<'_>) {
        let need_of = |record: &Record| match record {
            Record::Chosen(..) | Record::CommitIndex(_) | Record::Snapshot(_) => Need::Never,
            Record::Attempted(_) | Record::Promised(_) | Record::Accepted(..) | Record::DiskLost => Need::Now,
        };
        self.storage.observe(event, need_of, judge);
        self.elections.observe(event);
        if starts_handler(event) {
            self.cause = Cause::Other;
            self.office.iter().for_each(|office| office.check_backlog(step.options, judge));
        }
        match event {
            CostEvent::Restart => {
                *self = Server { snapshots: self.snapshots.after_restart(), quiet_since: step.at, ..Server::default() }
            }
            CostEvent::Received(from, message) => self.receive(step, from, message),
            CostEvent::Request(operation, request) if !request.may_change_state() && step.options.read_mode != ReadMode::Log => {
                self.has_seen_read = true;
                self.office.iter_mut().for_each(|office| office.leadership.note_read(operation));
            }
            CostEvent::Replied(operation, _) => self.office.iter_mut().for_each(|office| office.leadership.note_reply(operation)),
            CostEvent::Timer(timer) => self.fire(step.options, timer, judge),
            CostEvent::TimerSet(timer, delay) => self.arm(step, timer, delay, judge),
            CostEvent::Sent(to, message) => self.send(step.options, to, message, judge),
            CostEvent::Appended(record) => self.store(step, record, judge),
            CostEvent::Fact(fact) => self.report(step, fact, judge),
            _ => {}
        }
    }
}

impl Server {
    fn arm(&mut self, step: &Step<'_>, timer: Timer, delay: Nanos, judge: &mut Judge<'_>) {
        let options = step.options;
        match timer {
            Timer::Election => {
                self.elections.judge_length(delay, options.election_timeouts(), judge);
                self.elections.judge_restart(true, judge);
            }
            // The first check of a leader still has the timeouts of its campaign.
            Timer::QuorumCheck => {
                self.elections.judge_length(delay, options.election_timeouts(), judge);
                self.elections.note_leader(step, step.options.election_timeouts());
            }
            Timer::Heartbeat => judge.no_longer(delay, options.heartbeat_interval, "heartbeat"),
            // The server has accepted the sender as its leader.
            Timer::LeaderSilence => {
                judge.no_longer(delay, options.election_min, "election-min");
                self.campaign = None;
                self.elections.note_leader(step, step.options.election_timeouts());
            }
        }
    }

    fn note_rivalry(&mut self, from: NodeId, message: &Message) {
        let spoiled = match *message {
            Message::Promise(ballot, _) => {
                Some(ballot.round).filter(|round| self.campaign != Some(*round) && self.office.is_none())
            }
            Message::Prepare(..) | Message::Refuse { .. } => self.campaign,
            _ => None,
        };
        spoiled.into_iter().for_each(|round| self.elections.note_spoiled(round));
        if matches!(message, Message::Prepare(ballot, _) if *ballot >= self.promised) {
            self.elections.support(from);
        }
    }

    fn fire(&mut self, options: &Options, timer: Timer, judge: &mut Judge<'_>) {
        self.cause = Cause::Timer(timer);
        match (timer, &mut self.office) {
            (Timer::Heartbeat, Some(office)) => office.leadership.tick(judge),
            (Timer::Election, office) => {
                judge.require(Cost::Retries, office.is_none(), "a leader needs no election");
                judge.require_wait(
                    Cost::Retries,
                    self.quiet_since,
                    options.election_min,
                    "its last election or contact with a leader",
                );
                self.quiet_since = judge.now;
                self.elections.allow_restart();
                self.asked.clear();
            }
            _ => {}
        }
    }

    fn receive(&mut self, step: &Step<'_>, from: NodeId, message: &Message) {
        self.cause = Cause::Message(from, message.clone());
        self.note_rivalry(from, message);
        match (message, &mut self.office) {
            (&Message::Prepare(ballot, first), _) => {
                let lowest = self.requested_from.entry(ballot).or_insert(first);
                *lowest = first.min(*lowest);
                self.storage.await_log();
            }
            (Message::Accept { .. }, _) => self.storage.await_log(),
            (Message::Heartbeat { .. }, _) if step.options.read_mode == ReadMode::Lease => self.storage.await_log(),
            (&Message::Accepted { ballot, first, count }, Some(office)) if ballot == office.ballot => {
                office.leadership.note_response(from, 0, step.at);
                office.note_acceptance(from, first, count.into());
            }
            (Message::HeartbeatResponse(response), Some(office)) if response.ballot == office.ballot => {
                office.leadership.note_response(from, response.round, step.at);
                office.followers.entry(from).or_default().heard_at = step.at;
            }
            _ => {}
        }
    }

    fn send(&mut self, options: &Options, to: NodeId, message: &Message, judge: &mut Judge<'_>) {
        let request = match &self.cause {
            Cause::Message(from, request) if *from == to => Some(request),
            _ => None,
        };
        match (message, request, &mut self.office) {
            (Message::Prepare(_, first), _, office) => {
                judge.require(Cost::Messages, office.is_none() && self.asked.insert(to), "it has asked already");
                judge.require(Cost::Bytes, *first > self.applied, "it knows the value of that slot");
            }
            (Message::Promise(ballot, accepted), ..) => {
                let is_requested = accepted.first().is_none_or(|(slot, _)| Some(slot) >= self.requested_from.get(ballot));
                judge.require(Cost::Bytes, is_requested, "the candidate has asked only about later slots");
            }
            (Message::Accept { batch, .. }, _, Some(office)) => office.send_accept(options, to, batch, &self.cause, judge),
            (Message::Heartbeat { round, leader_commit, .. }, _, Some(office)) => {
                office.leadership.send_round(*round, judge);
                office.leadership.send_heartbeat(to, judge);
                judge.require_prompt(*leader_commit >= self.applied, "it knows later decisions");
            }
            (Message::HeartbeatResponse(response), Some(Message::Heartbeat { leader_commit, .. }), _) => {
                self.quiet_since = judge.now;
                let is_true = response.commit_index >= self.applied && (!response.is_behind || self.applied < *leader_commit);
                judge.require(Cost::Messages, is_true, "it has the values that it asks for");
            }
            (Message::Chosen(batch), Some(Message::HeartbeatResponse(response)), Some(office)) => {
                let last = batch.first + batch.values.len() as Slot - 1;
                judge.require(Cost::Bytes, batch.first > response.commit_index, "the recipient knows the first of those values");
                let is_full = batch.values.len() >= options.batch_max || last >= self.applied;
                judge.require(Cost::Messages, is_full, "the batch has room for more of the missing values");
                office.send_catch_up(to, response, last, judge);
            }
            (Message::InstallSnapshot(_, snapshot), Some(Message::HeartbeatResponse(response)), Some(office)) => {
                self.snapshots.send(response.commit_index, judge);
                office.send_catch_up(to, response, snapshot.last, judge);
            }
            (
                Message::InstallSnapshot(_, snapshot),
                Some(Message::Prepare(_, first) | Message::Accept { batch: Batch { first, .. }, .. }),
                _,
            ) => {
                judge.require(Cost::Bytes, *first <= snapshot.last, "the recipient knows all that the snapshot includes");
            }
            (Message::CatchUpResponse { snapshot, chosen }, Some(Message::CatchUp(first)), _) => {
                if snapshot.is_some() {
                    self.snapshots.send(first.saturating_sub(1), judge);
                }
                judge.require(
                    Cost::Bytes,
                    chosen.iter().all(|(slot, _)| slot >= first),
                    "the recipient has asked only for later slots",
                );
            }
            (Message::CatchUp(first), Some(Message::LeaderHint(_) | Message::CatchUpResponse { .. }), _) => {
                judge.require(Cost::Bytes, *first > self.applied, "it knows the value of that slot");
            }
            (Message::Refuse { ballot, promised }, Some(_), _) => {
                judge.require(Cost::Messages, ballot < promised, "that ballot is high enough")
            }
            (Message::Accepted { .. } | Message::HeartbeatResponse(_) | Message::LeaderHint(_), ..) => {}
            _ => judge.require(Cost::Messages, false, "the recipient has not asked for it"),
        }
    }

    fn store(&mut self, step: &Step<'_>, record: &Record, judge: &mut Judge<'_>) {
        let is_new = match record {
            Record::Attempted(round) => {
                self.campaign = Some(*round);
                let is_first_leader = matches!(self.cause, Cause::Start) && step.run.settings.first_leader == Some(step.node);
                let is_due = is_first_leader || matches!(self.cause, Cause::Timer(Timer::Election) | Cause::Deposed);
                judge.require(Cost::Retries, is_due, "neither a timeout nor the loss of its leadership calls for a ballot");
                self.cause = Cause::Other;
                self.asked.clear();
                true
            }
            Record::Promised(ballot) => *ballot > std::mem::replace(&mut self.promised, *ballot),
            Record::Accepted(slot, proposal) => {
                self.quiet_since = step.at;
                self.promised = self.promised.max(proposal.ballot);
                self.accepted.insert(*slot, proposal.ballot) != Some(proposal.ballot)
            }
            Record::Chosen(slot, _) => {
                self.accepted.remove(slot);
                *slot > self.applied
            }
            Record::CommitIndex(slot) => *slot > std::mem::replace(&mut self.logged_commit, *slot),
            Record::Snapshot(snapshot) => {
                self.accepted = self.accepted.split_off(&(snapshot.last + 1));
                return self.snapshots.store(snapshot.last, judge);
            }
            Record::DiskLost => true,
        };
        judge.require(Cost::Syncs, is_new, "its log says so already");
    }

    fn report(&mut self, step: &Step<'_>, fact: &Fact, judge: &mut Judge<'_>) {
        let options = step.options;
        match (fact, &mut self.office) {
            (Fact::Step(ProtocolStep::Requested(command)), Some(office)) => {
                judge.require(Cost::Messages, office.commands.insert(*command), "that command has a slot already");
                office.queued_count += 1;
            }
            (Fact::Step(ProtocolStep::Proposed { instance, value, .. }), Some(office)) => {
                let is_needed = *instance > self.applied && (office.queued_count > 0 || matches!(self.cause, Cause::Elected));
                judge.require(Cost::Messages, is_needed, "no request needs that slot");
                office.queued_count = office.queued_count.saturating_sub(1);
                office.commands.extend(*value);
                office.open_slots.insert(*instance, (step.at, ChunkSet::new()));
                if step.nodes == 1 {
                    office.open_batches.insert(*instance); // no message shows the batches
                }
            }
            (Fact::Step(ProtocolStep::Accepted { instance, ballot, .. }), Some(office)) if *ballot == office.ballot => {
                office.note_acceptance(step.node, *instance, 1);
            }
            (Fact::Applied { slot, .. }, office) => {
                self.applied = *slot;
                if let Some(office) = office {
                    office.open_slots.remove(slot);
                    office.open_batches.remove(slot);
                }
            }
            (Fact::Snapshot { slot, .. }, _) => {
                self.snapshots.take(*slot, Some(options.snapshot_every).filter(|every| *every > 0), options.snapshot_tail, judge)
            }
            (Fact::Installed { slot, .. }, _) => {
                judge.require(Cost::Syncs, *slot > std::mem::replace(&mut self.applied, *slot), "it has applied those slots");
                self.snapshots.install(*slot);
            }
            (Fact::Elected(ballot), _) => {
                self.campaign = None;
                let Options { heartbeat_interval, election_min, election_max, drift_ppm, .. } = *options;
                let lease = if options.read_mode == ReadMode::Lease { lease_duration_ns(election_min, drift_ppm) } else { 0 };
                let followers_needed = Some(step.options.quorums.phase_2(step.nodes) - 1);
                let limits = LeadershipLimits { heartbeat_interval, election_max, lease, followers_needed };
                let leadership = Leadership::new(limits, step.at, self.has_seen_read);
                (self.office, self.cause) = (Some(Office { ballot: *ballot, leadership, ..Office::default() }), Cause::Elected);
            }
            (Fact::Deposed(_), Some(office)) => {
                match &self.cause {
                    Cause::Message(_, Message::Refuse { .. } | Message::InstallSnapshot(..)) => self.cause = Cause::Deposed,
                    Cause::Message(_, request) if matches!(Server::exchange(request), Exchange::Request(_)) => {}
                    _ if self.storage.is_stalled(step.at, options.election_max) => {}
                    _ => office.leadership.resign(judge),
                }
                (self.office, self.quiet_since) = (None, step.at);
                self.elections.allow_restart();
            }
            _ => {}
        }
    }
}

impl Office {
    fn note_acceptance(&mut self, acceptor: NodeId, first: Slot, count: u64) {
        for (_, (_, acceptors)) in self.open_slots.range_mut(first..first + count) {
            acceptors.insert(acceptor);
        }
    }

    /// Between two handlers, a leader has nothing left that it could do.
    fn check_backlog(&self, options: &Options, judge: &mut Judge<'_>) {
        let is_busy = self.queued_count == 0 || self.open_batches.len() >= options.pipeline_max;
        judge.require_prompt(is_busy, "it still holds back commands for which the pipeline has room");
        if let Some((slot, (_, acceptors))) = self.open_slots.first_key_value() {
            let lacks_quorum = Some(acceptors.len()) <= self.leadership.limits.followers_needed;
            judge.require_prompt(lacks_quorum, format_args!("it has not applied slot {slot}, which a quorum has accepted"));
        }
    }

    fn send_accept(&mut self, options: &Options, to: NodeId, batch: &Batch, cause: &Cause, judge: &mut Judge<'_>) {
        let (follower, count) = (self.followers.entry(to).or_default(), batch.values.len() as u64);
        judge.require(Cost::Messages, count > 0, "it has no values");
        judge.at_most(Cost::Bytes, count, options.batch_max as u64, "values");
        if batch.first > follower.proposed_upto {
            follower.proposed_upto = batch.first + count - 1;
            self.open_batches.insert(follower.proposed_upto);
            let is_full = batch.values.len() >= options.batch_max || self.queued_count == 0;
            judge.require(Cost::Messages, is_full, "the batch has room for more of the waiting commands");
            if !matches!(cause, Cause::Elected) {
                judge.at_most(Cost::Messages, self.open_batches.len() as u64, options.pipeline_max as u64, "batches in flight");
            }
            let is_read = |value: &Value| matches!(value, Value::Command(command) if !command.request.may_change_state());
            return judge.require(
                Cost::Messages,
                options.read_mode == ReadMode::Log || !batch.values.iter().any(is_read),
                "a read needs no slot",
            );
        }
        judge.require(Cost::Messages, matches!(cause, Cause::Timer(Timer::Heartbeat)), "those values are on their way");
        for slot in batch.first..batch.first + count {
            let open = self.open_slots.get(&slot).filter(|(_, acceptors)| !acceptors.contains(&to));
            judge.require(Cost::Bytes, open.is_some(), format_args!("the recipient or a quorum has accepted slot {slot}"));
            if let Some(&(proposed_at, _)) = open {
                judge.require_wait(Cost::Retries, proposed_at, options.heartbeat_interval, "the proposal");
                let is_affordable = count <= SMALL_TRANSFER_ENTRIES_MAX || follower.heard_at >= proposed_at;
                judge.require(Cost::Retries, is_affordable, "no later answer shows that so many values were lost");
            }
        }
    }

    /// Judges chosen values or a snapshot up to the slot `last`, which answer `response`.
    fn send_catch_up(&mut self, to: NodeId, response: &HeartbeatResponse, last: Slot, judge: &mut Judge<'_>) {
        let follower = self.followers.entry(to).or_default();
        let (sent_upto, round) = std::mem::replace(&mut follower.catch_up, (last, self.leadership.round));
        judge.require(Cost::Messages, response.is_behind, "the recipient is not behind");
        judge.require(
            Cost::Retries,
            response.commit_index >= sent_upto || response.round > round,
            "those values may still be on their way",
        );
    }
}
