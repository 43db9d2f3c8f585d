//! A Raft cluster that a test drives step by step: the test starts elections, sends commands, delivers or drops messages, and
//! crashes servers. Servers are numbered from 1, as in the JSON case files.

use super::fields::CaseResult;
use crate::raft::config::{Configuration, Server};
use crate::raft::leader::SendState;
use crate::raft::log::{Entries, Entry, Index, Payload, Position, Term};
use crate::raft::message::{Append, AppendReason, AppendResult, Message, Record, Timer, Vote};
use crate::raft::monitor::Fact;
use crate::raft::monitor::Rule;
use crate::raft::options::{self, Membership, Mistake, Options};
use crate::raft::server::{Raft, Role};
use quorate::job::{Job, ReportDetail};
use quorate::machine::Request;
use quorate::options::Values;
use quorate_engine::bench::{Bench, InFlight};
use quorate_engine::collections::ChunkSet;
use quorate_engine::latency::Distribution;
use quorate_engine::setup::Setup;
use quorate_engine::time::SECOND;
use quorate_engine::workload::AdminCommand;
use quorate_engine::{NodeId, NodeSet, SharedContent};
use std::cell::Cell;
use std::collections::BTreeSet;

/// A test that delivers more messages than this is assumed to be in a livelock, and fails.
const MESSAGES_MAX: usize = 100_000;

thread_local! {
    /// The planted mistake (deliberate bug) that is enabled for every server on this thread, if any.
    pub(super) static MISTAKE: Cell<Option<Mistake>> = const { Cell::new(None) };
}

/// A server's id in the case files, starting at 1.
pub(super) type ServerId = u64;

/// A server's persistent state at the start of a test.
#[derive(Clone, Default)]
pub(super) struct PersistentState {
    pub(super) term: Term,
    pub(super) voted_for: Option<ServerId>,
    /// The term of each log entry.
    pub(super) log: Vec<Term>,
}

/// The servers and the messages in flight between them.
#[derive(Clone)]
pub(super) struct Cluster {
    bench: Bench<Raft>,
    server_count: u64,
    /// Servers that are cut off: messages to and from them are lost.
    pub(super) isolated_servers: ChunkSet<ServerId>,
    /// Servers whose incoming and outgoing messages stay in flight.
    pub(super) delayed_servers: ChunkSet<ServerId>,
    /// Servers whose disks hang.
    pub(super) hung_disks: ChunkSet<ServerId>,
    /// Delivered messages, as (sender, receiver, message).
    pub(super) delivered_messages: Vec<(ServerId, ServerId, Message)>,
    /// Refused votes, as (candidate, term, voter).
    refused_votes: ChunkSet<(ServerId, Term, ServerId)>,
}

pub(super) fn node_of(id: ServerId) -> NodeId {
    NodeId(id.checked_sub(1).expect("servers are numbered from 1") as u32)
}

pub(super) fn id_of(node: NodeId) -> ServerId {
    u64::from(node.0) + 1
}

pub(super) fn noop_entry(term: Term) -> SharedContent<Entry> {
    SharedContent::new(Entry { term, payload: Payload::Noop })
}

/// The options that etcd's tests assume. They differ from the defaults: no pre-vote, no check-quorum, no snapshots, and
/// membership changes by one server at a time.
pub(super) fn test_options(voters: impl IntoIterator<Item = ServerId>, learners: impl IntoIterator<Item = ServerId>) -> Options {
    let setup = Setup::plain(1, 1, SECOND, Distribution::Constant { ns: 0 });
    // The variant "right" enables no planted mistake.
    let values = Values::defaults(options::FIELDS);
    let job = Job { setup: &setup, options: &values, variant: "right", workload: &[], text: None, keep: ReportDetail::Metrics };
    Options {
        pre_vote: false,
        check_quorum: false,
        // The cases come from etcd, whose timers are fixed.
        adaptive_resend: false,
        tolerate_reordering: false,
        candidate_backoff: false,
        takes_snapshots: false,
        snapshot_tail: 0,
        initial_members: Configuration::new(voters.into_iter().map(node_of), learners.into_iter().map(node_of)),
        membership: Membership::SingleServer,
        mistake: MISTAKE.get(),
        ..options::options(&job).expect("the default options are valid")
    }
}

impl Cluster {
    pub(super) fn new(options: &Options, states: Vec<PersistentState>) -> Cluster {
        let to_records = |state: &PersistentState| {
            let entry = |(index, &term): (Index, &Term)| Record::Entry(index, noop_entry(term));
            let term_record = (state.term > 0).then(|| Record::Term(state.term, state.voted_for.map(node_of)));
            term_record.into_iter().chain((1..).zip(&state.log).map(entry)).collect()
        };
        Cluster {
            bench: Bench::new(options, states.iter().map(to_records).collect()),
            server_count: states.len() as u64,
            isolated_servers: ChunkSet::new(),
            delayed_servers: ChunkSet::new(),
            hung_disks: ChunkSet::new(),
            delivered_messages: Vec::new(),
            refused_votes: ChunkSet::new(),
        }
    }

    /// Starts three empty servers and elects server 1.
    pub(super) fn led_by_server_1(options: &Options) -> Cluster {
        let mut cluster = Cluster::new(options, vec![PersistentState::default(); 3]);
        cluster.campaign(1);
        cluster.stabilize();
        assert_eq!(cluster.leader(), Some(1));
        cluster
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = ServerId> + use<> {
        1..=self.server_count
    }

    pub(super) fn check_servers_exist(&self, ids: &[ServerId]) -> CaseResult<()> {
        let missing = ids.iter().find(|id| !(1..=self.server_count).contains(*id));
        missing.map_or(Ok(()), |id| Err(format!("server {id} does not exist")))
    }

    pub(super) fn live_ids(&self) -> impl Iterator<Item = ServerId> {
        self.ids().filter(|id| self.bench.is_up(node_of(*id)))
    }

    pub(super) fn server(&self, id: ServerId) -> &Raft {
        self.bench.replica(node_of(id))
    }

    /// Completes all pending writes except on hung disks, and runs all pending client events.
    pub(super) fn complete_local_work(&mut self) {
        let mut steps_left = MESSAGES_MAX;
        while self.ids().any(|id| !self.hung_disks.contains(&id) && self.bench.complete_write(node_of(id)))
            || self.bench.run_client_event()
        {
            steps_left = steps_left.checked_sub(1).expect("livelock: writes and client events never stop");
        }
    }

    pub(super) fn in_flight(&self) -> Vec<InFlight<Message>> {
        self.bench.in_flight()
    }

    /// Drops the messages in flight for which `matches(from, to, message)` is true.
    pub(super) fn drop_messages(&mut self, matches: impl Fn(ServerId, ServerId, &Message) -> bool) {
        for sent in self.in_flight() {
            if matches(id_of(sent.from), id_of(sent.to), &sent.message) {
                self.bench.drop_message(sent.from, sent.number);
            }
        }
    }

    pub(super) fn drop_all_messages(&mut self) {
        self.drop_messages(|_, _, _| true);
    }

    /// Delivers matching messages, including newly sent ones, until none are left. Other messages stay in flight.
    pub(super) fn deliver(&mut self, matches: impl Fn(ServerId, ServerId, &Message) -> bool) {
        while self.deliver_round(&matches) {}
    }

    /// Delivers the matching messages that are in flight now. Returns whether there were any.
    pub(super) fn deliver_round(&mut self, matches: impl Fn(ServerId, ServerId, &Message) -> bool) -> bool {
        self.complete_local_work();
        let isolated_servers = self.isolated_servers.clone();
        self.drop_messages(|from, to, _| isolated_servers.contains(&from) || isolated_servers.contains(&to));
        let mut has_delivered = false;
        for sent in self.in_flight() {
            let (from, to) = (id_of(sent.from), id_of(sent.to));
            if self.delayed_servers.contains(&from) || self.delayed_servers.contains(&to) || !matches(from, to, &sent.message) {
                continue;
            }
            has_delivered = true;
            self.record_delivery(from, to, &sent.message);
            self.bench.deliver(sent.from, sent.number);
            self.complete_local_work();
        }
        has_delivered
    }

    /// Delivers all messages until none are left.
    pub(super) fn stabilize(&mut self) {
        self.deliver(|_, _, _| true);
    }

    fn record_delivery(&mut self, from: ServerId, to: ServerId, message: &Message) {
        assert!(self.delivered_messages.len() < MESSAGES_MAX, "livelock: the servers never stop sending messages");
        if let Message::Vote(Vote { term, is_granted: false, is_pre_vote: false, .. }) = message {
            self.refused_votes.insert((to, *term, from));
        }
        self.delivered_messages.push((from, to, message.clone()));
    }

    /// Delivers a message that the test has built, as if `from` had sent it.
    pub(super) fn inject(&mut self, from: ServerId, to: ServerId, message: Message) {
        self.record_delivery(from, to, &message);
        self.bench.inject(node_of(from), node_of(to), message);
        self.complete_local_work();
    }

    /// Injects a vote response for the receiver's current term.
    pub(super) fn inject_vote(&mut self, from: ServerId, to: ServerId, is_granted: bool) {
        let term = self.server(to).term;
        self.inject(from, to, Message::Vote(Vote { term, generation: 0, is_granted, is_pre_vote: false, leader: None }));
    }

    /// Injects a heartbeat, as if `from` were the leader of `term`.
    pub(super) fn inject_heartbeat(&mut self, from: ServerId, to: ServerId, term: Term, commit: Index) {
        let index = commit.min(self.server(to).log.last_index());
        let previous = Position { term: self.server(to).log.term(index).unwrap_or(0), index };
        let append = Append { term, previous, entries: SharedContent::new(Entries::default()), commit, round: 0 };
        self.inject(from, to, Message::Append(AppendReason::Heartbeat, append));
    }

    pub(super) fn inject_append_response(&mut self, from: ServerId, to: ServerId, term: Term, result: AppendResult) {
        self.inject(from, to, Message::AppendResponse { term, result, round: 0, generation: 0, is_heartbeat: false });
    }

    /// Fires a timer. Returns `false` if it is not armed.
    pub(super) fn fire_timer(&mut self, id: ServerId, timer: Timer) -> bool {
        let fired = self.bench.fire_timer(node_of(id), timer);
        self.complete_local_work();
        fired
    }

    /// Lets every server time out on its leader, so that all servers may grant votes again.
    pub(super) fn forget_leaders(&mut self) {
        for id in self.ids() {
            self.fire_timer(id, Timer::LeaderSilence);
        }
    }

    /// Fires a server's election timer.
    pub(super) fn campaign(&mut self, id: ServerId) {
        self.fire_timer(id, Timer::Election);
    }

    /// Raises a server's term to `term` by injecting a rejected pre-vote that names no leader.
    pub(super) fn raise_term(&mut self, id: ServerId, term: Term) {
        if term > self.server(id).term {
            let sender = if id == 1 { self.server_count.min(2) } else { 1 };
            let refusal = Vote { term, generation: 0, is_granted: false, is_pre_vote: true, leader: None };
            self.inject(sender, id, Message::Vote(refusal));
        }
    }

    pub(super) fn crash(&mut self, id: ServerId) {
        self.bench.crash(node_of(id));
        self.drop_messages(|from, _, _| from == id);
    }

    pub(super) fn restart(&mut self, id: ServerId) {
        self.bench.restart(node_of(id));
        self.complete_local_work();
    }

    /// Sends a client's write to a server.
    pub(super) fn propose(&mut self, id: ServerId) {
        self.bench.send_request(node_of(id), Request::Write(0, 1));
        self.complete_local_work();
    }

    pub(super) fn send_admin_command(&mut self, id: ServerId, change: AdminCommand) {
        self.bench.send_request(node_of(id), Request::Change(change));
        self.complete_local_work();
    }

    /// The leader of the highest term that has a live leader.
    pub(super) fn leader(&self) -> Option<ServerId> {
        self.live_ids().filter(|id| self.server(*id).leading_term().is_some()).max_by_key(|id| self.server(*id).term)
    }

    /// A server's role as etcd's tests define it. In etcd a candidate steps down once a majority has rejected it, whereas this
    /// implementation waits for the election timeout. Such a candidate is therefore reported as a follower.
    pub(super) fn role(&self, id: ServerId) -> &'static str {
        match &self.server(id).role {
            Role::Leader(_) => "leader",
            Role::Follower => "follower",
            Role::PreCandidate(_) => "pre-candidate",
            Role::Candidate(_) if self.can_still_win(id) => "candidate",
            Role::Candidate(_) => "follower",
        }
    }

    /// Whether a candidate would win with the votes of all servers that have not yet refused.
    fn can_still_win(&self, id: ServerId) -> bool {
        let (mut cluster_copy, term) = (self.clone(), self.server(id).term);
        for voter in self.ids().filter(|voter| *voter != id && !self.refused_votes.contains(&(id, term, *voter))) {
            cluster_copy.inject_vote(voter, id, true);
        }
        cluster_copy.server(id).leading_term() == Some(term)
    }

    /// The leader's replication state for a follower, using etcd's names.
    pub(super) fn replication_state(&self, leader: ServerId, follower: ServerId) -> Option<&'static str> {
        let Role::Leader(leadership) = &self.server(leader).role else { return None };
        Some(match leadership.followers.get(node_of(follower))?.send_state {
            SendState::Probe { .. } => "probe",
            SendState::Replicate { .. } => "replicate",
            SendState::Snapshot { .. } => "snapshot",
        })
    }

    /// The terms of the entries in a server's log, excluding compacted entries.
    pub(super) fn log_terms(&self, id: ServerId) -> Vec<Term> {
        self.server(id).log.iter().map(|(_, entry)| entry.term).collect()
    }

    pub(super) fn committed_terms(&self, id: ServerId) -> Vec<Term> {
        let server = self.server(id);
        server.log.iter().filter(|(index, _)| *index <= server.commit_index).map(|(_, entry)| entry.term).collect()
    }

    /// Converts a configuration's servers to the ids of the case files.
    pub(super) fn server_ids(servers: &BTreeSet<Server>) -> ChunkSet<ServerId> {
        servers.iter().map(|server| id_of(server.node)).collect()
    }

    pub(super) fn count_facts(&self, matches: impl Fn(ServerId, &Fact) -> bool) -> usize {
        self.bench.facts().filter(|(node, fact)| matches(id_of(*node), fact)).count()
    }

    /// Checks the safety properties (Raft paper, figure 3). Ignores `majority-on-disk`, as injected votes are never persisted.
    pub(super) fn check_invariants(&self) -> CaseResult<()> {
        let violation = self.bench.violations().iter().find(|violation| violation.broken.property != Rule::MajorityOnDisk.name());
        violation.map_or(Ok(()), |violation| Err(format!("invariant violated: {violation:?}")))
    }
}

pub(super) fn node_set(ids: &[ServerId]) -> NodeSet {
    NodeSet::from_ranges(ids.iter().map(|id| (node_of(*id).0, node_of(*id).0 + 1)))
}
