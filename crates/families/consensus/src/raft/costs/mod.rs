//! What Raft may send and force (Raft paper, figures 2 and 13; Ongaro's thesis, §9.6, §10.2).

mod follower;

use super::by_index::ByIndex;
use super::log::{Entry, Index, Payload, Term};
use super::message::{Append, AppendReason, AppendResult, Chunk, Message, Record, Timer, Vote};
use super::monitor::Fact;
use super::options::{Options, ReadMode};
use super::server::Raft;
use crate::costs::{
    ElectionWaits, Exchange, Judge, Leadership, LeadershipLimits, Model, Need, NodeCosts, Snapshots, Storage, starts_handler,
};
use follower::Follower;
use quorate::costs::{Cost, CostChecks, CostEvent};
use quorate::machine::Request;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::{Nanos, NodeId, OpId, Time, Wire};

pub(super) const CHECKS: CostChecks<Raft> = CostChecks::of::<Model<Server>>(&[
    (
        Cost::Messages,
        "a request gets one answer, a command one entry, and a follower each entry once, in batches that are as full as possible",
    ),
    (
        Cost::Bytes,
        "messages and records have only their fields, and no entry or snapshot goes to a follower that is known not to need it",
    ),
    (Cost::Syncs, "each term, vote and entry is stored and forced once, and a snapshot only after snapshot-every entries"),
    (Cost::Retries, "no entry is repeated, no election starts and no leader resigns before its timeout"),
    (Cost::Idle, "a follower gets one empty heartbeat for each interval, and one for each batch of reads"),
    (
        Cost::Delays,
        "without faults, entries are sent, forced and committed as soon as the pipeline, the disk and a majority allow",
    ),
    (
        Cost::Waits,
        "an election waits at most election-max, doubled for each spoiled attempt, and a repeat or a gap no longer than the measured round trips and reordering justify",
    ),
]);

type Step<'a> = quorate::costs::Step<'a, Raft>;

/// The reason for the handler that is running.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Cause {
    #[default]
    Start,
    Timer(Timer),
    PreVote,
    TimeoutNow,
    LaterTerm,
    /// A request for a vote that a server must ignore while it hears from a leader.
    Challenge,
    Other,
}

#[derive(Default)]
struct Server {
    cause: Cause,
    storage: Storage,
    snapshots: Snapshots,
    elections: ElectionWaits,
    term: Term,
    voted_for: Option<NodeId>,
    /// The term of each entry.
    log: ByIndex<Term>,
    last_index: Index,
    durable_index: Index,
    applied: Index,
    /// The highest index that the server has acknowledged, after its term.
    acknowledged: (Term, Index),
    /// The election timer has been restarted then, or later.
    quiet_since: Time,
    leader_heard_at: Option<Time>,
    /// The servers that have been asked for their votes since the last timeout or candidacy.
    asked: ChunkSet<NodeId>,
    pre_votes: ChunkSet<NodeId>,
    /// The term in which the server is a candidate, until its next timeout.
    campaign: Option<Term>,
    /// Whether the server has seen an operator's command, other members or a replaced disk. The rules that need the members then rest.
    has_seen_change: bool,
    has_seen_read: bool,
    /// One for each command of an operator.
    handovers_allowed: u32,
    /// A leader without a vote hands over unasked.
    has_vote: bool,
    office: Option<Office>,
}

/// The state of a leader.
struct Office {
    leadership: Leadership,
    /// The end of the log at the election.
    inherited_upto: Index,
    followers: ChunkMap<NodeId, Follower>,
    operations: ChunkSet<OpId>,
}

fn entry_bytes(entry: &Entry) -> u64 {
    9 + match &entry.payload {
        Payload::Noop => 0,
        Payload::Command(command) => command.wire_len(),
        Payload::Configuration(configuration) => configuration.wire_len(),
    }
}

fn is_voter(options: &Options, node: NodeId) -> bool {
    node.index() < options.initial_members.voters.len()
}

impl NodeCosts<Raft> for Server {
    fn has_group_commit(options: &Options) -> bool {
        options.group_commit
    }

    fn exchange(message: &Message) -> Exchange {
        match message {
            Message::RequestVote { .. } => Exchange::Request("votes"),
            Message::Vote(_) => Exchange::Answer("votes"),
            Message::Append(AppendReason::Heartbeat, _) => Exchange::Request("answers to heartbeats"),
            Message::AppendResponse { is_heartbeat: true, .. } => Exchange::Answer("answers to heartbeats"),
            Message::Append(..) => Exchange::Request("answers to appends"),
            Message::AppendResponse { .. } => Exchange::Answer("answers to appends"),
            Message::InstallSnapshot(_) => Exchange::Request("answers to chunks"),
            Message::InstallSnapshotResponse(_) => Exchange::Answer("answers to chunks"),
            Message::TimeoutNow { .. } | Message::Removed { .. } => Exchange::Notice,
        }
    }

    fn message_bytes_max(message: &Message) -> u64 {
        match message {
            Message::RequestVote { .. } => 26,
            Message::Vote(_) => 22,
            Message::Append(AppendReason::Heartbeat, _) => 45,
            Message::Append(_, append) => 45 + append.entries.0.iter().map(|entry| entry_bytes(entry)).sum::<u64>(),
            Message::AppendResponse { result: AppendResult::Matches(_), .. } => 34,
            Message::AppendResponse { .. } => 50,
            Message::InstallSnapshot(chunk) => 42 + chunk.length,
            Message::InstallSnapshotResponse(_) => 41,
            Message::TimeoutNow { .. } => 9,
            Message::Removed { voters, .. } => 17 + voters.wire_len(),
        }
    }

    fn record_bytes_max(record: &Record) -> u64 {
        match record {
            Record::Term(..) => 14,
            Record::Entry(_, entry) => 9 + entry_bytes(entry),
            Record::Snapshot(snapshot) => 25 + snapshot.configuration.wire_len() + snapshot.machine.wire_len(),
            Record::NewGeneration(_) => 9,
        }
    }

    /// A removed server asks the voters that it knows, and also those that it was told about.
    fn may_duplicate(&self, message: &Message) -> bool {
        self.has_seen_change && matches!(message, Message::RequestVote { is_pre_vote: true, .. })
    }

    fn observe(&mut self, step: &Step<'_>, event: CostEvent<'_, Raft>, judge: &mut Judge<'_>) {
        let need_of = |record: &Record| if matches!(record, Record::Entry(..)) { Need::Now } else { Need::BeforeNextAnswer };
        self.storage.observe(event, need_of, judge);
        self.elections.observe(event);
        if starts_handler(event) {
            self.cause = Cause::Other;
        }
        match event {
            CostEvent::Restart => {
                *self = Server { snapshots: self.snapshots.after_restart(), quiet_since: step.at, ..Server::default() }
            }
            CostEvent::Received(from, message) => {
                self.check_backlog(step.options, judge);
                self.receive(step, from, message);
            }
            CostEvent::Request(_, Request::Change(_)) => {
                self.handovers_allowed += 1;
                self.note_change();
            }
            CostEvent::Request(operation, request) if !request.may_change_state() && step.options.read_mode != ReadMode::Log => {
                self.has_seen_read = true;
                self.office.iter_mut().for_each(|office| office.leadership.note_read(operation));
            }
            CostEvent::Replied(operation, _) => self.office.iter_mut().for_each(|office| office.leadership.note_reply(operation)),
            CostEvent::Timer(timer) => self.fire(step.options, timer, judge),
            CostEvent::TimerSet(timer, delay) => self.arm(step, timer, delay, judge),
            CostEvent::Durable(Record::Entry(index, _)) => self.durable_index = *index,
            CostEvent::Sent(to, message) => self.send(step.options, to, message, judge),
            CostEvent::Appended(record) => self.store(step, record, judge),
            CostEvent::Fact(fact) => self.report(step, fact, judge),
            _ => {}
        }
    }
}

impl Server {
    fn note_change(&mut self) {
        self.has_seen_change = true;
        self.office.iter_mut().for_each(|office| office.leadership.limits.followers_needed = None);
    }

    fn follower(&mut self, node: NodeId, term: Term) -> Option<&mut Follower> {
        let office = self.office.as_mut().filter(|_| term == self.term && !self.has_seen_change)?;
        Some(office.followers.entry(node).or_insert_with(|| Follower::new(office.inherited_upto)))
    }

    /// Between two handlers, a leader has nothing left that it could do.
    fn check_backlog(&self, options: &Options, judge: &mut Judge<'_>) {
        let Some(office) = self.office.as_ref().filter(|_| !self.has_seen_change) else { return };
        let holds_back = office.followers.values().any(|follower| follower.is_kept_waiting(self.last_index, options));
        judge.require_prompt(!holds_back, "it still holds back entries for which a pipeline has room");
        let next = self.applied.max(office.inherited_upto) + 1;
        let holders = office.followers.iter().filter(|(node, follower)| is_voter(options, **node) && follower.matched >= next);
        let copy_count = holders.count() + usize::from(self.durable_index >= next);
        let lacks_majority = copy_count <= options.initial_members.voters.len() / 2;
        judge.require_prompt(lacks_majority, format_args!("it has not committed entry {next}, which a majority has stored"));
    }

    fn arm(&mut self, step: &Step<'_>, timer: Timer, delay: Nanos, judge: &mut Judge<'_>) {
        let options = step.options;
        match timer {
            Timer::Election => {
                self.elections.expire_backoff(step, options.election_timeouts(), judge);
                self.elections.judge_length(delay, options.election_timeouts(), judge);
                self.elections.judge_restart(delay > options.election_max, judge);
            }
            Timer::QuorumCheck if self.office.is_none() => self.elections.judge_length(delay, options.election_timeouts(), judge),
            Timer::QuorumCheck | Timer::Transfer => judge.no_longer(delay, options.election_max, "election-max"),
            Timer::LeaderSilence => judge.no_longer(delay, options.election_min, "election-min"),
            Timer::Heartbeat => judge.no_longer(delay, options.heartbeat_interval, "heartbeat"),
        }
    }

    fn fire(&mut self, options: &Options, timer: Timer, judge: &mut Judge<'_>) {
        self.check_backlog(options, judge);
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
                self.pre_votes.clear();
                self.campaign = None;
            }
            _ => {}
        }
    }

    fn receive(&mut self, step: &Step<'_>, from: NodeId, message: &Message) {
        let term = match *message {
            Message::Append(_, Append { term, .. }) | Message::InstallSnapshot(Chunk { term, .. }) => {
                self.storage.await_log();
                if term >= self.term {
                    (self.quiet_since, self.leader_heard_at) = (step.at, Some(step.at));
                    self.elections.note_leader(step, step.options.election_timeouts());
                }
                term
            }
            Message::RequestVote { term, is_pre_vote, is_transfer, .. } => {
                self.storage.await_log();
                if !is_voter(step.options, from) {
                    self.note_change();
                }
                // A vote from before a restart is not known here.
                if !is_pre_vote && term == self.term && self.voted_for.is_none_or(|candidate| candidate == from) {
                    self.elections.support(from);
                }
                if term > self.term && (is_pre_vote || (step.options.check_quorum && !is_transfer)) {
                    self.cause = Cause::Challenge;
                    return;
                }
                term
            }
            Message::Vote(Vote { is_pre_vote: true, is_granted: true, .. }) => {
                self.pre_votes.insert(from);
                self.cause = Cause::PreVote;
                return;
            }
            Message::Vote(Vote { term, is_pre_vote, is_granted, .. }) => {
                let is_useful = is_granted && self.campaign == Some(term) && term == self.term;
                if !is_pre_vote && !is_useful && self.office.is_none() {
                    self.elections.note_spoiled(term);
                }
                term
            }
            Message::AppendResponse { term, result, round, generation, .. } => {
                if let Some(follower) = self.responder(step, from, term, round, generation) {
                    follower.note_result(result, step.at);
                }
                term
            }
            Message::InstallSnapshotResponse(ref response) => {
                if let Some(follower) = self.responder(step, from, response.term, response.round, response.generation) {
                    follower.note_chunk_response(response, step.at);
                }
                response.term
            }
            Message::TimeoutNow { term } => {
                self.cause = Cause::TimeoutNow;
                term
            }
            Message::Removed { .. } => return self.note_change(),
        };
        if term > self.term {
            self.cause = Cause::LaterTerm;
        }
    }

    fn responder(&mut self, step: &Step<'_>, from: NodeId, term: Term, round: u64, generation: u64) -> Option<&mut Follower> {
        if generation > 0 {
            self.note_change();
        }
        if term == self.term && is_voter(step.options, from) {
            self.office.as_mut()?.leadership.note_response(from, round, step.at);
        }
        self.follower(from, term)
    }

    fn send(&mut self, options: &Options, to: NodeId, message: &Message, judge: &mut Judge<'_>) {
        let (is_tick, snapshots) = (self.cause == Cause::Timer(Timer::Heartbeat), self.snapshots);
        if let (Message::Append(_, Append { round, .. }) | Message::InstallSnapshot(Chunk { round, .. }), Some(office)) =
            (message, &mut self.office)
        {
            office.leadership.send_round(*round, judge);
            let is_member = self.has_seen_change || options.initial_members.members().any(|server| server.node == to);
            judge.require(Cost::Messages, is_member, "the recipient is no member");
        }
        match *message {
            Message::Append(AppendReason::Heartbeat, _) => {
                self.office.iter_mut().for_each(|office| office.leadership.send_heartbeat(to, judge))
            }
            Message::Append(_, ref append) => {
                let (count, batch_max) = (append.entries.0.len() as u64, options.batch_max as u64);
                judge.require_prompt(append.commit >= self.applied, "it has committed later entries");
                judge.at_most(Cost::Bytes, count, batch_max, "entries");
                let is_full = count >= batch_max || append.previous.index + count >= self.last_index;
                judge.require(Cost::Messages, is_full, "the batch has room for more of the waiting entries");
                if let Some(follower) = self.follower(to, append.term) {
                    follower.send_append(append, is_tick, options, judge);
                }
            }
            Message::InstallSnapshot(ref chunk) => {
                judge.require(
                    Cost::Messages,
                    chunk.is_last || chunk.length >= options.chunk_bytes,
                    "the chunk has room for more",
                );
                if let Some(follower) = self.follower(to, chunk.term) {
                    follower.send_chunk(chunk, is_tick, snapshots, judge);
                }
            }
            Message::RequestVote { term: 0, .. } => {
                judge.require(
                    Cost::Messages,
                    self.cause == Cause::Timer(Timer::Election),
                    "the learner has not missed its leader",
                );
            }
            Message::RequestVote { is_pre_vote, .. } if !self.has_seen_change => {
                judge.require(Cost::Messages, is_voter(options, to), "the recipient has no vote");
                judge.require(Cost::Messages, self.asked.insert(to), "it has asked already");
                let is_due = !is_pre_vote || (options.pre_vote && self.cause == Cause::Timer(Timer::Election));
                judge.require(Cost::Messages, is_due, "no pre-vote is due");
            }
            Message::Vote(Vote { is_pre_vote: true, is_granted: true, .. }) => self.support_candidate(options, judge),
            Message::TimeoutNow { .. } if self.has_vote && self.cause != Cause::Timer(Timer::QuorumCheck) => {
                judge.require(Cost::Messages, self.handovers_allowed > 0, "no operator has asked for another handover");
                self.handovers_allowed = self.handovers_allowed.saturating_sub(1);
            }
            Message::AppendResponse { term, result: AppendResult::Matches(index), .. } => {
                self.acknowledged = self.acknowledged.max((term, index))
            }
            // The response to a deposed leader has round 0.
            Message::AppendResponse { term, result: AppendResult::Conflicts { hint, .. }, round: 1.., .. } => {
                judge.require(
                    Cost::Bytes,
                    term != self.acknowledged.0 || hint.index >= self.acknowledged.1,
                    "it has acknowledged later entries than its hint",
                );
            }
            _ => {}
        }
    }

    fn support_candidate(&self, options: &Options, judge: &mut Judge<'_>) {
        judge.require(Cost::Retries, self.office.is_none(), "it is the leader");
        if let Some(heard_at) = self.leader_heard_at {
            judge.require_wait(Cost::Retries, heard_at, options.election_min, "its last contact with a leader");
        }
    }

    fn store(&mut self, step: &Step<'_>, record: &Record, judge: &mut Judge<'_>) {
        match *record {
            Record::Term(term, voted_for) => {
                judge.require(Cost::Syncs, (term, voted_for) != (self.term, self.voted_for), "neither has changed");
                if self.cause == Cause::Challenge {
                    self.support_candidate(step.options, judge);
                }
                (self.term, self.voted_for) = (term, voted_for);
                if let Some(candidate) = voted_for.filter(|candidate| *candidate != step.node) {
                    self.elections.support(candidate);
                }
                if voted_for.is_some() && !step.options.candidate_backoff {
                    self.quiet_since = step.at;
                }
            }
            Record::Entry(index, ref entry) => {
                judge.require(Cost::Syncs, self.log.get(index) != Some(&entry.term), "it has that entry already");
                self.log.truncate_from(index);
                self.log.insert(index, entry.term);
                let Some(office) = &mut self.office else { return };
                let is_needed = match &entry.payload {
                    Payload::Command(command) => {
                        (command.request.may_change_state() || step.options.read_mode == ReadMode::Log)
                            && office.operations.insert(command.operation)
                    }
                    Payload::Noop => index == office.inherited_upto + 1 || self.has_seen_change,
                    Payload::Configuration(_) => self.has_seen_change,
                };
                judge.require(Cost::Messages, is_needed, "no request needs a further entry");
            }
            Record::Snapshot(ref snapshot) => {
                self.snapshots.store(snapshot.last.index, judge);
                self.log.remove_upto(snapshot.last.index);
            }
            Record::NewGeneration(_) => self.note_change(),
        }
    }

    fn report(&mut self, step: &Step<'_>, fact: &Fact, judge: &mut Judge<'_>) {
        let options = step.options;
        let followers_needed = (!self.has_seen_change).then_some(options.initial_members.voters.len() / 2);
        match *fact {
            Fact::Started { term, last_included, .. } => (self.term, self.last_index) = (term, last_included),
            Fact::Stored { index, .. } => self.last_index = index,
            Fact::Applied { index, .. } => self.applied = index,
            Fact::Configured(ref configuration) => {
                self.has_vote = configuration.voters.iter().any(|server| server.node == step.node);
                if **configuration != options.initial_members {
                    self.note_change();
                }
            }
            Fact::Snapshot { last, .. } => {
                self.snapshots.take(last, options.takes_snapshots.then_some(options.snapshot_every), options.snapshot_tail, judge)
            }
            Fact::Installed { last, keeps_suffix, .. } => {
                judge.require(Cost::Syncs, last.index > self.applied, "it has applied those entries");
                self.snapshots.install(last.index);
                if !keeps_suffix {
                    (self.log, self.last_index, self.durable_index) = (ByIndex::default(), last.index, 0);
                }
            }
            Fact::Candidate(term) => {
                self.campaign = Some(term);
                self.elections.allow_restart();
                let is_due = match self.cause {
                    Cause::Start => step.run.settings.first_leader == Some(step.node),
                    Cause::Timer(Timer::Election) | Cause::PreVote => {
                        !options.pre_vote || Some(self.pre_votes.len()) >= followers_needed
                    }
                    cause => cause == Cause::TimeoutNow,
                };
                judge.require(Cost::Retries, is_due, "no timeout, pre-vote or transfer calls for an election");
                self.quiet_since = step.at;
                self.asked.clear();
                // A learner campaigns only to commit its entries, and then hands over.
                self.has_seen_change |= !self.has_vote;
            }
            Fact::Elected(_) => {
                self.elections.note_leader(step, step.options.election_timeouts());
                let lease = if options.read_mode == ReadMode::Lease { options.lease_duration() } else { 0 };
                let Options { heartbeat_interval, election_max, .. } = *options;
                let limits = LeadershipLimits { heartbeat_interval, election_max, lease, followers_needed };
                let leadership = Leadership::new(limits, step.at, self.has_seen_read);
                self.office = Some(Office {
                    leadership,
                    inherited_upto: self.last_index,
                    followers: ChunkMap::new(),
                    operations: ChunkSet::new(),
                });
                self.storage.await_log();
            }
            Fact::Deposed(_) => {
                self.campaign = None;
                self.elections.allow_restart();
                let is_excused = self.cause == Cause::LaterTerm
                    || self.has_seen_change
                    || self.storage.is_stalled(step.at, options.election_max);
                if let Some(office) = self.office.take().filter(|_| !is_excused) {
                    office.leadership.resign(judge);
                }
                (self.quiet_since, self.leader_heard_at) = (step.at, None);
            }
            _ => {}
        }
    }
}
