//! Membership changes by joint consensus (Raft paper, §6; Ongaro's thesis, §4.3) or one server at a time (thesis §4.1). New
//! servers receive the log as non-voters until they have caught up (thesis §4.2.1). A node whose disk was replaced gets a new
//! *generation* number, and joins as a new server.

use super::config::{Configuration, MemberNodes, Server};
use super::leader::{Awaited, PendingChange, Progress};
use super::log::{Entries, Index, Payload};
use super::message::{AppendReason, Message};
use super::monitor::Fact;
use super::options::{Membership, Mistake, Options};
use super::server::{Ctx, Raft, Role};
use quorate::machine::Response;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::leaders::report_voters;
use quorate_engine::workload::AdminCommand;
use quorate_engine::{NodeId, OpId, SharedContent};
use std::collections::BTreeSet;

/// A change is refused if one of its voters stays silent for this many quorum checks, which run once per election timeout.
const UNANSWERED_QUORUM_CHECKS_MAX: u8 = 3;

impl Raft {
    /// Handles an operator's request to the leader: a membership change or a leadership transfer.
    pub(super) fn handle_admin_command(&mut self, ctx: Ctx<'_, '_>, operation: OpId, change: AdminCommand) {
        // A transfer to the current leader is treated as a membership change without effect.
        if let AdminCommand::TransferLeadership(target) = change
            && target != self.me.node
        {
            return self.handle_transfer_request(ctx, operation, target);
        }
        let Role::Leader(leader) = &mut self.role else { return };
        if leader.pending_changes.iter().all(|pending| pending.operation != operation) {
            let last_index_at_request = self.log.last_index();
            let pending = PendingChange { operation, change, last_index_at_request, unanswered_quorum_checks: 0 };
            leader.pending_changes.push_back(pending);
            leader.reconsider_membership();
            self.advance_membership(ctx);
        }
    }

    /// Takes the next step towards the requested membership, if its preconditions hold.
    pub(super) fn advance_membership(&mut self, ctx: Ctx<'_, '_>) {
        loop {
            let Role::Leader(leader) = &self.role else { return };
            // Wait while a configuration is uncommitted, because at most one may be. During a leadership transfer, leave the
            // change to the next leader, because the transfer's target would have to catch up with the new entries.
            if leader.has_settled_membership || self.configuration_index > self.commit_index || leader.transfer.is_some() {
                return;
            }
            match leader.awaited {
                Awaited::Response => return,
                Awaited::CatchUp(server) if self.is_lagging(ctx.options(), server) => return,
                _ => self.set_awaited(Awaited::Unknown),
            }
            if self.has_target_membership() {
                if !self.finish_change(ctx, true) {
                    return;
                }
                continue;
            }
            for node in self.update_followers(ctx) {
                self.send_entries(ctx, node, AppendReason::Retry);
            }
            if self.configuration.is_joint() {
                let next = Configuration { outgoing: BTreeSet::new(), ..self.configuration.clone() };
                return self.append_configuration(ctx, next);
            }
            let members = self.target_members();
            let target = self.target_configuration(&members);
            // Refuse a change that reduces the number of voters to below `voters_min`.
            let has_too_few_voters = members.voters.len() < ctx.options().voters_min.min(self.configuration.voters.len());
            if target.as_ref() == Some(&self.configuration) || has_too_few_voters {
                if !self.finish_change(ctx, !has_too_few_voters) {
                    return;
                }
                continue;
            }
            // Wait until every future member has responded, and every new voter is within one batch of the end of the log.
            let Some(target) = target else { return self.set_awaited(Awaited::Response) };
            let mut new_voters = target.voters.difference(&self.configuration.voters).copied();
            if let Some(server) = new_voters.find(|server| self.is_lagging(ctx.options(), *server)) {
                return self.set_awaited(Awaited::CatchUp(server));
            }
            // Commit an entry of this term first, because an earlier leader may have left a competing uncommitted change (Ongaro,
            // raft-dev, 10 July 2015).
            if !self.has_committed_own_term() && !ctx.options().has_mistake(Mistake::ChangeBeforeOwnTerm) {
                return self.ensure_entry_of_own_term(ctx);
            }
            let next_configuration = match ctx.options().membership {
                // Changes of learners alone need no joint consensus.
                Membership::Joint if self.configuration.voters == target.voters => target,
                Membership::Joint => Configuration { outgoing: self.configuration.voters.clone(), ..target },
                Membership::SingleServer => next_single_step(&self.configuration, target),
            };
            return self.append_configuration(ctx, next_configuration);
        }
    }

    /// Whether neither the configuration nor the set of followers must change. This saves building the target for each response
    /// while a change waits for its confirmation.
    fn has_target_membership(&self) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        let configuration = &self.configuration;
        let other_members = || configuration.members().filter(|server| *server != self.me);
        !configuration.is_joint()
            && configuration.learners.is_disjoint(&configuration.voters)
            && leader.pending_changes.front().is_none_or(|pending| configuration.fulfils(&pending.change))
            && other_members().all(|server| leader.progress_of(server).is_some())
            && other_members().count() == leader.followers.iter().count()
    }

    fn is_lagging(&self, options: &Options, server: Server) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        leader.match_index_of(self.me, server) + (options.batch_max as Index) < self.log.last_index()
    }

    fn set_awaited(&mut self, awaited: Awaited) {
        if let Role::Leader(leader) = &mut self.role {
            leader.awaited = awaited;
        }
    }

    /// Confirms the first pending change if `is_successful`, and otherwise refuses the change. Returns whether a change
    /// was removed from the queue. If the queue is empty, a leader that no longer votes transfers leadership (thesis §4.2.2).
    fn finish_change(&mut self, ctx: Ctx<'_, '_>, is_successful: bool) -> bool {
        let Role::Leader(leader) = &mut self.role else { return false };
        if let Some(&PendingChange { operation, last_index_at_request, .. }) = leader.pending_changes.front() {
            // If nothing has committed since the request (the change had no effect), this leader may be deposed without knowing.
            // Commit a new entry before confirming.
            if is_successful && self.commit_index <= last_index_at_request {
                if self.log.last_index() <= last_index_at_request {
                    self.append_noop(ctx);
                }
                return false;
            }
            leader.pending_changes.pop_front();
            match is_successful {
                true => ctx.reply(operation, Response::Done),
                false => ctx.refuse(operation),
            }
            return true;
        }
        leader.has_settled_membership = true;
        if !self.configuration.is_voter(self.me)
            && let Some(successor) = self.choose_successor()
        {
            self.start_transfer(ctx, successor, None);
        }
        false
    }

    /// Appends and replicates a configuration, which takes effect immediately.
    fn append_configuration(&mut self, ctx: Ctx<'_, '_>, next: Configuration) {
        self.append_entry(ctx, Payload::Configuration(next));
        self.update_followers(ctx);
        self.replicate_to_all(ctx);
    }

    /// The current members with the first pending change, if any, applied.
    fn target_members(&self) -> MemberNodes {
        let mut members = MemberNodes::from_configuration(&self.configuration);
        if let Role::Leader(leader) = &self.role
            && let Some(pending) = leader.pending_changes.front()
        {
            members.apply(&pending.change);
        }
        members
    }

    /// Resolves node ids to their current generations. Returns `None` if some node has never responded.
    fn target_configuration(&self, members: &MemberNodes) -> Option<Configuration> {
        let Role::Leader(leader) = &self.role else { return None };
        let generation =
            |node| if node == self.me.node { Some(self.me.generation) } else { leader.followers.get(node)?.generation };
        let server = |&node: &NodeId| Some(Server { node, generation: generation(node)? });
        let servers = |nodes: &BTreeSet<NodeId>| nodes.iter().map(server).collect::<Option<BTreeSet<Server>>>();
        let (voters, learners) = (servers(&members.voters)?, servers(&members.learners)?);
        Some(Configuration { voters, outgoing: BTreeSet::new(), learners })
    }

    /// Recomputes the set of followers: members, joining nodes, and removed members until their removal commits. Returns the
    /// nodes that were added.
    pub(super) fn update_followers(&mut self, ctx: Ctx<'_, '_>) -> Vec<NodeId> {
        let MemberNodes { voters, learners } = self.target_members();
        let mut generations: ChunkMap<NodeId, Option<u64>> =
            voters.into_iter().chain(learners).map(|node| (node, None)).collect();
        for server in self.configuration.members() {
            let generation = generations.entry(server.node).or_default();
            *generation = (*generation).max(Some(server.generation));
        }
        generations.remove(&self.me.node);
        let last_index = self.log.last_index();
        let Role::Leader(leader) = &mut self.role else { return Vec::new() };
        let is_configuration_committed = self.configuration_index <= self.commit_index;
        let removed: Vec<NodeId> = leader
            .followers
            .iter()
            .map(|(node, _)| node)
            .filter(|node| is_configuration_committed && !generations.contains_key(node))
            .collect();
        let added: Vec<NodeId> = generations.keys().copied().filter(|node| leader.followers.get(*node).is_none()).collect();
        for node in &added {
            leader.followers.insert(*node, Progress::new(generations[node], last_index));
        }
        for node in removed {
            // Send a last heartbeat, so that the node learns that its removal is committed.
            self.send_heartbeat(ctx, node, &SharedContent::new(Entries::default()));
            let Role::Leader(leader) = &mut self.role else { return Vec::new() };
            // If the node lags and was never sent the new configuration, send `Removed`. Otherwise the node would consider itself
            // a member until its election timeout.
            if leader.followers.remove(node).is_some_and(|progress| progress.next_index <= self.configuration_index) {
                self.notify_if_removed(ctx, node);
            }
        }
        added
    }

    /// Called at each quorum check with the servers that responded since the previous check. Refuses the first pending change if
    /// a voter of the requested configuration has been silent for too long.
    pub(super) fn refuse_stalled_change(&mut self, ctx: Ctx<'_, '_>, responders: &ChunkSet<Server>) {
        if !matches!(&self.role, Role::Leader(leader) if !leader.pending_changes.is_empty()) {
            return;
        }
        let is_silent = |node: &NodeId| *node != self.me.node && responders.iter().all(|server| server.node != *node);
        let has_silent_voter = self.target_members().voters.iter().any(is_silent);
        if self.configuration_index > self.commit_index || self.configuration.is_joint() {
            return;
        }
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(pending) = leader.pending_changes.front_mut() else { return };
        pending.unanswered_quorum_checks = if has_silent_voter { pending.unanswered_quorum_checks + 1 } else { 0 };
        if pending.unanswered_quorum_checks >= UNANSWERED_QUORUM_CHECKS_MAX {
            ctx.refuse(pending.operation);
            leader.pending_changes.pop_front();
            leader.awaited = Awaited::Unknown;
            self.advance_membership(ctx);
        }
    }

    /// Returns the configuration in effect at `index`, as (index of its log entry, configuration).
    pub(super) fn configuration_at(&self, options: &Options, index: Index) -> (Index, Configuration) {
        let in_log = self.log.iter().rev().find_map(|(entry_index, entry)| match &entry.payload {
            Payload::Configuration(configuration) if entry_index <= index => Some((entry_index, configuration.clone())),
            _ => None,
        });
        let in_snapshot =
            || self.snapshot.as_ref().map(|snapshot| (snapshot.configuration_index, snapshot.configuration.clone()));
        // A server that lost its disk does not know the other members.
        let initial = || if self.me.generation == 0 { options.initial_members.clone() } else { Configuration::default() };
        in_log.or_else(in_snapshot).unwrap_or_else(|| (0, initial()))
    }

    /// "A server always uses the latest configuration in its log, regardless of whether the entry is committed" (§6).
    pub(super) fn adopt_configuration(&mut self, ctx: Ctx<'_, '_>) {
        let options = ctx.options();
        let (configuration_index, latest) = self.configuration_at(options, self.log.last_index());
        let includes_this_server = |configuration: &Configuration| configuration.members().any(|server| server == self.me);
        self.configuration_index = configuration_index;
        let was_removed =
            self.removed_as_of.is_some_and(|removed| configuration_index <= removed) && includes_this_server(&latest);
        self.configuration = if was_removed {
            Configuration::default()
        } else if options.has_mistake(Mistake::ConfigOnCommit) {
            self.configuration_at(options, self.commit_index).1
        } else {
            latest
        };
        if matches!(self.role, Role::Leader(_)) {
            report_voters(ctx, self.configuration.voting_nodes());
        }
        ctx.fact(Fact::Configured(Box::new(self.configuration.clone())));
        let is_member = includes_this_server(&self.configuration);
        // Only members take part in the simulator's convergence check: enter or leave that check.
        match is_member {
            true if !self.is_member => {
                ctx.report_digest(self.machine.digest());
                self.machine.report_applied_updates(ctx);
            }
            false if self.is_member => ctx.exclude_from_convergence(),
            _ => {}
        }
        self.is_member = is_member;
    }

    /// Whether this server may campaign. A non-voter may still be needed as leader in two cases: its removal is not yet committed
    /// (thesis §4.2.2), or its log has uncommitted entries, so that it would refuse its vote to every candidate that lacks them.
    pub(super) fn may_start_election(&self, ctx: Ctx<'_, '_>) -> bool {
        let previous_configuration = || self.configuration_at(ctx.options(), self.configuration_index - 1).1;
        self.configuration.is_voter(self.me)
            || (self.configuration_index > self.commit_index
                && self.removed_as_of.is_none_or(|removed_index| removed_index < self.configuration_index)
                && previous_configuration().is_voter(self.me))
            || (self.log.last_index() > self.commit_index && !self.configuration.voters.is_empty())
    }

    /// Called when the configuration entry at `index` has been committed and applied.
    pub(super) fn handle_configuration_committed(&mut self, ctx: Ctx<'_, '_>, index: Index) {
        if ctx.options().has_mistake(Mistake::ConfigOnCommit) {
            self.adopt_configuration(ctx);
        }
        if let Role::Leader(leader) = &mut self.role {
            leader.reconsider_membership();
            ctx.fact(Fact::Reconfigured(index));
        }
    }

    /// Sends `Removed` if `node` is not a member. The node may be unaware of its removal, because leaders do not replicate to
    /// removed nodes.
    pub(super) fn notify_if_removed(&self, ctx: Ctx<'_, '_>, node: NodeId) {
        // The initial configuration proves no removal, nor does the empty one of a server that has itself been removed.
        let knows_members = self.configuration_index > 0 && !self.configuration.voters.is_empty();
        if knows_members && self.configuration.members().all(|server| server.node != node) {
            let voters = self.configuration.voters.iter().map(|server| server.node).collect();
            ctx.send(node, Message::Removed { configuration_index: self.configuration_index, commit: self.commit_index, voters });
        } else if let Some(configuration_index) = self.removed_as_of.filter(|_| self.configuration.voters.is_empty()) {
            // `node` may know no current member. With a commit index of 0, the message only tells it whom else to ask.
            let voters = self.known_voters.iter().copied().filter(|voter| *voter != node).collect();
            ctx.send(node, Message::Removed { configuration_index, commit: 0, voters });
        }
    }

    /// Redirects a client from this non-member to a voter. Chooses at random, because some known voters may be gone.
    pub(super) fn redirect_to_voter(&self, ctx: Ctx<'_, '_>, operation: OpId) {
        let voters = self.configuration.voters.iter().map(|server| server.node);
        let known_voters: Vec<NodeId> = match self.known_voters.is_empty() {
            true => voters.filter(|node| *node != self.me.node).collect(),
            false => self.known_voters.iter().copied().collect(),
        };
        if known_voters.is_empty() {
            return ctx.refuse(operation);
        }
        let choice = ctx.choose(known_voters.len() as u64);
        ctx.redirect(operation, known_voters[choice as usize]);
    }

    /// Handles `Removed`: the sender's configuration excludes this server. The message is ignored if this server has a newer
    /// configuration. If the removal is not known to be committed, this server only remembers `voters`, to ask them too
    /// in its next pre-vote.
    pub(super) fn handle_removed(&mut self, ctx: Ctx<'_, '_>, config_index: Index, commit: Index, voters: BTreeSet<NodeId>) {
        let has_newer_configuration = self.configuration_index > config_index && self.configuration_index > commit;
        if has_newer_configuration || self.leading_term().is_some() {
            return;
        }
        self.known_voters.extend(voters);
        // Until its removal is committed, this server may still be needed as a leader.
        if config_index > commit || !self.is_member {
            return;
        }
        self.removed_as_of = self.removed_as_of.max(Some(commit));
        self.adopt_configuration(ctx);
        self.become_follower(ctx, None);
    }
}

/// Returns the next configuration towards `target`, changing at most one voter (thesis §4.1). A server that lost its disk can no
/// longer vote, so it is removed before its replacement is added. Otherwise, additions come before removals.
fn next_single_step(current: &Configuration, target: Configuration) -> Configuration {
    let mut next = current.clone();
    let mut additions = target.voters.difference(&current.voters);
    let mut removals = current.voters.difference(&target.voters);
    let is_replaced = |server: &&Server| target.voters.iter().any(|successor| successor.node == server.node);
    if let Some(server) = removals.clone().find(is_replaced) {
        next.voters.remove(server);
    } else if let Some(server) = additions.next() {
        next.voters.insert(*server);
        next.learners.retain(|learner| learner.node != server.node);
    } else if let Some(server) = removals.next() {
        next.voters.remove(server);
        next.learners.extend(target.learners.get(server));
    } else {
        next.learners = target.learners;
    }
    next
}
