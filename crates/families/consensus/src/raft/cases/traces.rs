//! Runs Raft test scripts (JSON cases of kind "trace"), whose steps are in prose, such as "isolate 3; elect 2". Each step is
//! split into [`clauses`], which run one by one. After each clause all messages are delivered, unless this clause or the next one
//! names the servers that receive them.

mod clauses;
mod expectations;

use super::cluster::{Cluster, PersistentState, ServerId, id_of, node_of, node_set, test_options};
use super::fields::{CaseResult, Fields, check_equal, parse_number, parse_numbers};
use crate::raft::log::{Index, Term};
use crate::raft::message::{AppendReason, Message, Timer};
use crate::raft::monitor::Fact;
use crate::raft::options::Membership;
use crate::raft::server::Role;
use clauses::{Clause, parse_clauses};
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::workload::AdminCommand;

struct ScriptRun {
    cluster: Cluster,
    /// Maximum number of unacknowledged appends per follower.
    in_flight_max: usize,
    /// The follower whose missing entries the last `CompactPastFollower` clause compacted.
    lagging_follower: Option<ServerId>,
    /// The heartbeats sent in the current step.
    heartbeats: Vec<SentHeartbeat>,
    // The state before the current step.
    commits_before: ChunkMap<ServerId, Index>,
    terms_before: ChunkMap<ServerId, Term>,
    snapshot_installs_before: usize,
    leader_before: Option<ServerId>,
}

struct SentHeartbeat {
    to: ServerId,
    commit: Index,
    /// The highest commit index that the heartbeat may carry.
    commit_max: Index,
}

/// Runs a script, and checks the expectations after each step and at the end.
pub(super) fn run_trace_case(case: &Fields<'_>) -> CaseResult<()> {
    let steps = case.require("steps")?.as_array().ok_or("`steps` must be a list")?;
    let steps: Vec<Fields<'_>> = steps.iter().map(|step| Fields::from_value("step", step)).collect::<CaseResult<_>>()?;
    let mut texts = Vec::new();
    for step in &steps {
        texts.push(step.text("do")?.ok_or("every step needs a `do` field")?);
    }
    let clauses: Vec<Vec<Clause>> = texts.iter().map(|text| parse_clauses(text)).collect::<CaseResult<_>>()?;
    let source = case.text("source")?.unwrap_or_default();
    let mut script =
        ScriptRun::from_setup(&case.object("setup")?, clauses.concat().as_slice(), &format!("{source} {}", texts.join(" ")))?;
    for ((step, text), clauses) in steps.iter().zip(&texts).zip(clauses) {
        script.begin_step();
        let result = script.run_clauses(&clauses).and_then(|()| script.check_expectations(step));
        result.map_err(|error| format!("step {text:?}: {error}"))?;
        step.mark_read("note");
        step.check_all_read()?;
    }
    // The expectations of the script as a whole apply at its end.
    script.check_expectations(case)?;
    script.cluster.check_invariants()
}

impl ScriptRun {
    /// Sets up a cluster, inferring the required servers and options from the script's clauses and text.
    fn from_setup(setup: &Fields<'_>, clauses: &[Clause], text: &str) -> CaseResult<ScriptRun> {
        let nodes = setup.number("nodes")?;
        let voters = setup.numbers("voters")?;
        let learners = setup.numbers_aliased(&["learner", "learners"])?.unwrap_or_default();
        let targets = setup.numbers_aliased(&["to", "target"])?.unwrap_or_default();
        let voters = match (nodes, voters) {
            (Some(nodes), None) => (1..=nodes).filter(|id| !learners.contains(id)).collect(),
            (_, Some(voters)) => voters,
            (None, None) => return Err("setup has neither nodes nor voters".into()),
        };
        let added = clauses.iter().flat_map(|clause| match clause {
            Clause::AddVoters(ids) | Clause::AddLearners(ids) | Clause::Replace(_, ids) => ids.clone(),
            _ => Vec::new(),
        });
        let all_ids = voters.iter().chain(&learners).chain(&targets).copied().chain(added).chain(nodes);
        let highest_id = all_ids.max().unwrap_or(0);
        let mut options = test_options(voters.iter().copied(), learners.iter().copied());
        options.check_quorum = setup.flag_aliased(&["check_quorum", "checkquorum"])?.unwrap_or(false);
        options.pre_vote = setup.flag_aliased(&["pre_vote", "prevote"])?.unwrap_or(false);
        options.leader_noop = setup.flag("noop")?.unwrap_or(true);
        let in_flight_max = setup.number_aliased(&["inflight", "max_inflight", "inflights"])?;
        options.pipeline_max = in_flight_max.map_or(options.pipeline_max, |count| count as usize);
        // Accept and ignore these keys, because storage is always asynchronous here.
        for key in ["async_storage", "async_storage_writes"] {
            setup.flag(key)?;
        }
        if setup.flag("step_down_on_removal")? == Some(false) {
            return Err("unsupported setup: a removed leader always steps down".into());
        }
        // "v2" refers to etcd's ConfChangeV2, which uses joint consensus.
        if setup.flag("joint")?.unwrap_or(false) || text.contains("v2") || text.to_lowercase().contains("joint") {
            options.membership = Membership::Joint;
        }
        // Servers take a snapshot every four entries if the script mentions snapshots, and otherwise never.
        if text.to_lowercase().contains("compact") || text.to_lowercase().contains("snapshot") {
            (options.takes_snapshots, options.snapshot_every) = (true, 4);
        }
        let mut states = vec![PersistentState::default(); highest_id as usize];
        let state_index = |key: &str, id: &str| {
            let number = id.parse::<ServerId>().ok().filter(|id| (1..=highest_id).contains(id));
            number.map(|id| id as usize - 1).ok_or_else(|| format!("setup.{key} has the key {id:?}, which is not a server id"))
        };
        for key in ["logs", "log_terms"] {
            for (id, terms) in setup.entries_of(key)? {
                let log = parse_numbers(&format!("setup.{key}.{id}"), terms)?;
                states[state_index(key, id)?] = PersistentState { term: log.last().copied().unwrap_or(0), voted_for: None, log };
            }
        }
        for (id, term) in setup.entries_of("terms")? {
            states[state_index("terms", id)?].term = parse_number("setup.terms", term)?;
        }
        if let Some(term) = setup.number("term")? {
            states.iter_mut().for_each(|state| state.term = state.term.max(term));
        }
        setup.mark_read("note");
        let leader = setup.number("leader")?;
        setup.check_all_read()?;
        let mut script = ScriptRun {
            in_flight_max: options.pipeline_max,
            cluster: Cluster::new(&options, states),
            lagging_follower: None,
            commits_before: ChunkMap::new(),
            heartbeats: Vec::new(),
            terms_before: ChunkMap::new(),
            snapshot_installs_before: 0,
            leader_before: None,
        };
        if let Some(leader) = leader {
            script.elect(leader)?;
        }
        Ok(script)
    }

    /// Remembers the state before a step, so that expectations can detect changes.
    fn begin_step(&mut self) {
        let cluster = &mut self.cluster;
        cluster.delivered_messages.clear();
        self.commits_before = cluster.ids().map(|id| (id, cluster.server(id).commit_index)).collect();
        self.terms_before = cluster.ids().map(|id| (id, cluster.server(id).term)).collect();
        self.snapshot_installs_before = cluster.count_facts(|_, fact| matches!(fact, Fact::Installed { .. }));
        self.leader_before = cluster.leader();
        self.heartbeats.clear();
    }

    fn run_clauses(&mut self, clauses: &[Clause]) -> CaseResult<()> {
        for (clause_index, clause) in clauses.iter().enumerate() {
            // Do not deliver messages yet if the next clause limits the servers that receive them.
            let next_limits_delivery = clauses.get(clause_index + 1).is_some_and(Clause::limits_delivery);
            self.run_clause(clause)?;
            if !next_limits_delivery && !matches!(clause, Clause::DeliverAmong(_)) {
                self.cluster.stabilize();
            }
        }
        Ok(())
    }

    /// Makes a server start an election, which it must win.
    fn elect(&mut self, id: ServerId) -> CaseResult<()> {
        self.cluster.forget_leaders();
        self.cluster.campaign(id);
        self.cluster.stabilize();
        check_equal("the leader after the election", self.cluster.leader(), Some(id))
    }

    /// Returns the leader. If there is none, elects the first live voter.
    fn ensure_leader(&mut self) -> CaseResult<ServerId> {
        self.ensure_leader_avoiding(&[])
    }

    /// Like [`Self::ensure_leader`], but elects none of `avoided`.
    fn ensure_leader_avoiding(&mut self, avoided: &[ServerId]) -> CaseResult<ServerId> {
        if let Some(leader) = self.cluster.leader() {
            return Ok(leader);
        }
        let any_id = self.cluster.live_ids().next().ok_or("no server is up")?;
        let voters = Cluster::server_ids(&self.cluster.server(any_id).configuration.voters);
        let candidate = voters.into_iter().find(|id| !avoided.contains(id) && self.cluster.live_ids().any(|live| live == *id));
        let candidate = candidate.ok_or("no live voter is available to elect")?;
        self.elect(candidate)?;
        Ok(candidate)
    }

    /// Returns the server that a clause names, or else the leader.
    fn named_or_leader(&mut self, id: Option<ServerId>) -> CaseResult<ServerId> {
        id.map_or_else(|| self.ensure_leader(), Ok)
    }

    /// If `term` is given, raises the server's term to `term - 1`, so that its next campaign is in `term`.
    fn prepare_campaign(&mut self, id: ServerId, term: Option<Term>) -> CaseResult<()> {
        self.cluster.check_servers_exist(&[id])?;
        let Some(term) = term else { return Ok(()) };
        self.cluster.raise_term(id, term - 1);
        check_equal("the term before the campaign", self.cluster.server(id).term, term - 1)
    }

    /// Runs a clause. The variants of [`Clause`] say what each one does.
    fn run_clause(&mut self, clause: &Clause) -> CaseResult<()> {
        match clause {
            Clause::Elect(id, term) => {
                self.prepare_campaign(*id, *term)?;
                self.elect(*id)?;
            }
            Clause::Campaign(id, term) => {
                self.prepare_campaign(*id, *term)?;
                self.cluster.forget_leaders();
                self.cluster.campaign(*id);
            }
            Clause::CampaignAgainstLeader(id) => self.for_each_server(&[*id], Cluster::campaign)?,
            Clause::QuorumTimeout(id) => {
                let leader = self.named_or_leader(*id)?;
                // Run two quorum checks, because the first check still counts responses from before this clause.
                for _ in 0..2 {
                    self.cluster.drop_all_messages();
                    self.cluster.fire_timer(leader, Timer::Heartbeat);
                    self.cluster.drop_all_messages();
                    self.cluster.fire_timer(leader, Timer::QuorumCheck);
                }
                self.cluster.drop_all_messages();
            }
            Clause::QuorumResponds(id) => {
                let leader = self.named_or_leader(*id)?;
                for _ in 0..2 {
                    self.send_heartbeats(leader)?;
                    self.cluster.stabilize();
                    self.cluster.fire_timer(leader, Timer::QuorumCheck);
                }
            }
            Clause::ExpireAllLeaderContact => self.cluster.forget_leaders(),
            Clause::Heartbeat(id) => {
                let leader = self.named_or_leader(*id)?;
                self.send_heartbeats(leader)?;
            }
            Clause::Propose(id, count) => {
                let leader = self.named_or_leader(*id)?;
                self.cluster.check_servers_exist(&[leader])?;
                (0..*count).for_each(|_| self.cluster.propose(leader));
            }
            Clause::Stabilize => self.cluster.stabilize(),
            Clause::DropAllMessages => self.cluster.drop_all_messages(),
            Clause::DropMessagesOf(ids) => self.deliver_except(ids)?,
            // "propose 2" is ambiguous. If server 2 leads, it proposes one entry; otherwise the leader proposes two.
            Clause::ProposeAmbiguous(number) => {
                let leader = self.ensure_leader()?;
                let count = if leader == *number { 1 } else { *number };
                self.run_clause(&Clause::Propose(Some(leader), count))?;
            }
            Clause::CampaignWithStaleLog(id) => {
                self.run_clause(&Clause::ProposeExcluding(1, vec![*id]))?;
                self.run_clause(&Clause::Campaign(*id, None))?;
            }
            Clause::ProposeExcluding(count, ids) => {
                self.run_clause(&Clause::Propose(None, *count))?;
                self.deliver_except(ids)?;
            }
            Clause::DeliverAmong(ids) => {
                self.cluster.check_servers_exist(ids)?;
                self.cluster.deliver(|from, to, _| ids.contains(&from) && ids.contains(&to));
            }
            Clause::ExpireLeaderContact(ids) => {
                self.for_each_server(ids, |cluster, id| _ = cluster.fire_timer(id, Timer::LeaderSilence))?
            }
            Clause::Unreachable(ids) => {
                self.cluster.check_servers_exist(ids)?;
                self.cluster.drop_messages(|_, to, _| ids.contains(&to));
            }
            Clause::Crash(ids) => self.for_each_server(ids, Cluster::crash)?,
            Clause::CrashLeader => {
                let leader = self.ensure_leader()?;
                self.cluster.crash(leader);
            }
            Clause::Restart(ids) => self.for_each_server(ids, Cluster::restart)?,
            Clause::Isolate(ids) => self.for_each_server(ids, |cluster, id| _ = cluster.isolated_servers.insert(id))?,
            Clause::DelayMessages(ids) => self.for_each_server(ids, |cluster, id| _ = cluster.delayed_servers.insert(id))?,
            Clause::Heal(ids) => {
                self.cluster.check_servers_exist(ids)?;
                let is_healed = |id: &ServerId| ids.is_empty() || ids.contains(id);
                self.cluster.isolated_servers.retain(|id| !is_healed(id));
                self.cluster.delayed_servers.retain(|id| !is_healed(id));
            }
            Clause::AddVoters(ids) => self.send_admin_command(AdminCommand::AddMembers(node_set(ids)))?,
            Clause::AddLearners(ids) => self.send_admin_command(AdminCommand::AddLearners(node_set(ids)))?,
            Clause::Remove(ids) => self.send_admin_command(AdminCommand::RemoveMembers(node_set(ids)))?,
            Clause::RemoveLeader => {
                let leader = self.ensure_leader()?;
                self.send_admin_command(AdminCommand::RemoveMembers(node_set(&[leader])))?;
            }
            Clause::Replace(leaving, joining) => self.start_joint_configuration(leaving, joining)?,
            Clause::ReplicateConfigurationTo(ids) => {
                self.cluster.check_servers_exist(ids)?;
                let leader = self.ensure_leader()?;
                let informed: ChunkSet<ServerId> = ids.iter().copied().chain([leader]).collect();
                self.cluster.deliver(|from, to, _| informed.contains(&from) && informed.contains(&to));
                self.cluster.drop_all_messages();
                let configuration_index = |id| self.cluster.server(id).configuration_index;
                for id in self.cluster.live_ids().filter(|id| *id != leader) {
                    let is_informed = configuration_index(id) == configuration_index(leader);
                    check_equal(&format!("whether server {id} knows the configuration"), is_informed, ids.contains(&id))?;
                }
            }
            Clause::Transfer(target) => {
                self.cluster.check_servers_exist(&[*target])?;
                let leader = self.ensure_leader()?;
                self.send_admin_command(AdminCommand::TransferLeadership(node_of(*target)))?;
                // The script needs the transfer to happen during the joint configuration. Complete the transfer first, because
                // the leader leaves a joint configuration as soon as it commits.
                if self.cluster.server(leader).configuration.is_joint() {
                    self.cluster.deliver(|from, to, _| (from, to) == (leader, *target) || (from, to) == (*target, leader));
                    let is_joint = self.cluster.server(leader).configuration.is_joint();
                    check_equal("whether the old leader is still in the joint configuration", is_joint, true)?;
                }
                self.cluster.stabilize();
            }
            Clause::LeaveJoint => {
                self.cluster.stabilize();
                let leader = self.ensure_leader()?;
                check_equal("whether the configuration is joint", self.cluster.server(leader).configuration.is_joint(), false)?;
            }
            Clause::CompactPastFollower(id) => self.compact_past(*id)?,
            Clause::CommitWithoutNotifying(id) => self.commit_without_notifying(*id)?,
        }
        Ok(())
    }

    fn for_each_server(&mut self, ids: &[ServerId], action: impl Fn(&mut Cluster, ServerId)) -> CaseResult<()> {
        self.cluster.check_servers_exist(ids)?;
        ids.iter().for_each(|id| action(&mut self.cluster, *id));
        Ok(())
    }

    /// Delivers the messages in flight except those to or from these servers, which are lost.
    fn deliver_except(&mut self, ids: &[ServerId]) -> CaseResult<()> {
        self.cluster.check_servers_exist(ids)?;
        self.cluster.deliver(|from, to, _| !ids.contains(&from) && !ids.contains(&to));
        self.cluster.drop_messages(|from, to, _| ids.contains(&from) || ids.contains(&to));
        Ok(())
    }

    fn send_admin_command(&mut self, change: AdminCommand) -> CaseResult<()> {
        let leader = self.ensure_leader()?;
        self.cluster.send_admin_command(leader, change);
        Ok(())
    }

    /// Starts a joint configuration, and stops delivering messages as soon as the leader has entered it.
    fn start_joint_configuration(&mut self, leaving: &[ServerId], joining: &[ServerId]) -> CaseResult<()> {
        self.cluster.check_servers_exist(leaving)?;
        self.cluster.check_servers_exist(joining)?;
        let leader = self.ensure_leader()?;
        let voters = Cluster::server_ids(&self.cluster.server(leader).configuration.voters);
        let new_voters: Vec<ServerId> =
            voters.into_iter().filter(|id| !leaving.contains(id)).chain(joining.iter().copied()).collect();
        self.cluster.send_admin_command(leader, AdminCommand::SetMembers(node_set(&new_voters)));
        while !self.cluster.server(leader).configuration.is_joint() {
            if !self.cluster.deliver_round(|_, _, _| true) {
                return Err(format!("leader {leader} never entered a joint configuration"));
            }
        }
        Ok(())
    }

    /// Sends heartbeats and records their commit indices.
    fn send_heartbeats(&mut self, leader: ServerId) -> CaseResult<()> {
        if !self.cluster.fire_timer(leader, Timer::Heartbeat) {
            return Err(format!("server {leader} has no heartbeat timer: it is not the leader, or has no followers"));
        }
        let server = self.cluster.server(leader);
        for sent in self.cluster.in_flight() {
            let Role::Leader(leadership) = &server.role else { continue };
            if let Message::Append(AppendReason::Heartbeat, append) = &sent.message
                && sent.from == node_of(leader)
                && append.round == leadership.reads.latest_round()
            {
                let match_index = leadership.followers.get(sent.to).map_or(0, |follower| follower.match_index);
                let commit_max = server.commit_index.min(match_index);
                self.heartbeats.push(SentHeartbeat { to: id_of(sent.to), commit: append.commit, commit_max });
            }
        }
        Ok(())
    }

    /// Proposes commands until the leader's snapshot includes entries that a slow follower still needs, then lets it catch up.
    fn compact_past(&mut self, follower: Option<ServerId>) -> CaseResult<()> {
        let leader = self.ensure_leader()?;
        let preferred = follower.or(self.cluster.delayed_servers.iter().chain(&self.cluster.isolated_servers).next().copied());
        let slow_follower = preferred
            .or_else(|| self.cluster.live_ids().filter(|id| *id != leader).last())
            .ok_or("compaction needs a live follower to lag behind, but there is none")?;
        self.cluster.check_servers_exist(&[slow_follower])?;
        self.lagging_follower = Some(slow_follower);
        let was_isolated = self.cluster.isolated_servers.contains(&slow_follower);
        self.cluster.delayed_servers.insert(slow_follower);
        // Fill the follower's window of unacknowledged appends, then continue until the entries that it needs are compacted.
        for _ in 0..100 {
            self.cluster.propose(leader);
            self.cluster.deliver(|from, to, _| from != slow_follower && to != slow_follower);
            let next_needed = self.cluster.server(slow_follower).log.last_index() + 1;
            let in_flight = self.cluster.in_flight().iter().filter(|sent| sent.to == node_of(slow_follower)).count();
            if self.cluster.server(leader).log.base().index > next_needed && (was_isolated || in_flight >= self.in_flight_max) {
                break;
            }
        }
        let snapshot_index = self.cluster.server(leader).log.base().index;
        let follower_last_index = self.cluster.server(slow_follower).log.last_index();
        if snapshot_index <= follower_last_index {
            return Err(format!(
                "the leader compacted only up to index {snapshot_index}, and server {slow_follower} has {follower_last_index} entries"
            ));
        }
        // Half of the messages arrive late, and the rest are lost.
        self.cluster.delayed_servers.remove(&slow_follower);
        let to_follower = self.cluster.in_flight().into_iter().filter(|sent| sent.to == node_of(slow_follower));
        for lost in to_follower.skip(self.in_flight_max / 2) {
            self.cluster
                .drop_messages(|from, to, message| (from, to) == (id_of(lost.from), slow_follower) && *message == lost.message);
        }
        self.cluster.stabilize();
        for _ in 0..2 {
            self.send_heartbeats(leader)?;
            self.cluster.stabilize();
        }
        Ok(())
    }

    /// Commits an entry such that `follower` stores the entry but does not learn that it is committed.
    fn commit_without_notifying(&mut self, follower: ServerId) -> CaseResult<()> {
        self.cluster.check_servers_exist(&[follower])?;
        let leader = self.ensure_leader_avoiding(&[follower])?;
        // First, the follower learns everything that is committed so far.
        self.send_heartbeats(leader)?;
        self.cluster.stabilize();
        self.heartbeats.clear();
        let commit_before = self.cluster.server(follower).commit_index;
        self.cluster.propose(leader);
        self.cluster.deliver(|_, to, message| {
            to != follower || !matches!(message, Message::Append(_, append) if append.commit > commit_before)
        });
        self.cluster.drop_messages(|_, to, _| to == follower);
        let (leader_server, follower_server) = (self.cluster.server(leader), self.cluster.server(follower));
        check_equal("whether the follower has the leader's log", follower_server.log == leader_server.log, true)?;
        if follower_server.commit_index >= leader_server.commit_index {
            return Err(format!(
                "expected the commit index of server {follower} ({}) to be below that of leader {leader} ({})",
                follower_server.commit_index, leader_server.commit_index
            ));
        }
        self.commits_before.insert(follower, follower_server.commit_index);
        Ok(())
    }
}
