//! Election by consensus: one instance of Paxos (Lamport, "Paxos made simple", 2001) chooses the leader of each epoch.
//!
//! A node that suspects the leader of epoch e proposes itself for epoch e + 1. Safety needs neither clocks nor timeouts. However,
//! a partitioned leader does not know that its epoch has ended, so its commands must carry the epoch as a fencing token.
//!
//! An acceptor's promise covers all epochs. A node that has lost its disk has forgotten its promises, so it never votes again.

mod durable;
mod monitor;

use super::clients::{Leader, Request};
use super::promises;
use super::report::{self, Guarantees, LEADER_AGREED, UniqueLeader};
use super::role::{Fact, Role};
use super::timing::TimingOptions;
use monitor::{EpochLeaderMonitor, ONE_LEADER_PER_EPOCH};
use quorate::lost_disk::is_disk_lost;
use quorate::options::OptionRules;
use quorate::prelude::*;
use quorate_consensus::paxos::acceptor::Acceptor;
use quorate_consensus::paxos::ballot::{Ballot, Proposal};

type Ctx<'a> = Context<'a, ConsensusNode>;

/// Limits the exponential backoff between ballots, so that an election ends well within the limit of the `leader-agreed` check.
const BACKOFF_EXPONENT_MAX: u32 = 2;

#[derive(Clone, Debug, Options)]
pub struct Options {
    #[option(group)]
    timing: TimingOptions,
    /// Maximum random delay before a node starts a ballot, so that proposers rarely preempt each other.
    #[option(default = "200ms")]
    jitter: Nanos,
    #[option(mistake)]
    mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// A candidate proposes itself even if an acceptor has reported an accepted proposal for the epoch.
    #[variant(caught_by = ONE_LEADER_PER_EPOCH.name)]
    #[exempt(search = "needs two full ballots")]
    ProposesItself,
    /// A node forgets its promises, accepted proposals and decisions when it restarts.
    #[variant(caught_by = ONE_LEADER_PER_EPOCH.name)]
    #[exempt(search = "needs two full ballots")]
    AcceptorAmnesia,
    /// A leader ignores the decisions of later epochs, so it keeps leading after a partition heals.
    #[variant(caught_by = LEADER_AGREED.name)]
    #[exempt(search = "shows only at the end of a run")]
    IgnoresRival,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    /// Phase 1a of Paxos.
    Prepare { epoch: u64, ballot: Ballot },
    /// Phase 1b. `accepted` is the last proposal that the acceptor has accepted for the epoch, if any.
    Promise { ballot: Ballot, accepted: Option<Proposal<NodeId>> },
    /// Phase 2a.
    Accept { epoch: u64, proposal: Proposal<NodeId> },
    /// Phase 2b.
    Accepted { ballot: Ballot },
    /// Rejects a `Prepare` or `Accept`, because the acceptor has promised the higher ballot `promised`.
    Refuse { promised: Ballot },
    /// Announces the chosen leader, or answers a message for an epoch that is already decided.
    Decided { epoch: u64, leader: NodeId },
    #[kind(heartbeat)]
    Heartbeat { epoch: u64 },
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    Promised(Ballot),
    /// (epoch, accepted proposal)
    Accepted(u64, Proposal<NodeId>),
    /// (epoch, chosen leader)
    Decided(u64, NodeId),
    /// The node has lost its disk, and must not vote or propose from now on.
    DiskLost,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    Heartbeat,
    /// Starts a ballot, because the leader has been silent for too long or the previous ballot has timed out.
    Suspect,
}

/// The progress of this node's ballot for the next epoch.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
enum Phase {
    #[default]
    Idle,
    /// Phase 1 of Paxos. `highest_accepted` has the highest ballot among the proposals that the promises have reported.
    Preparing { promised_by: ChunkSet<NodeId>, highest_accepted: Option<Proposal<NodeId>> },
    /// Phase 2 of Paxos, which proposes `leader`.
    Accepting { accepted_by: ChunkSet<NodeId>, leader: NodeId },
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct ConsensusNode {
    role: Role,
    /// The latest epoch that this node knows to be decided, and its leader.
    latest_decision: Option<(u64, NodeId)>,
    acceptor: Acceptor<u64, NodeId>,
    /// The last ballot that this node has started.
    ballot: Ballot,
    phase: Phase,
    /// The highest ballot round that a `Refuse` has reported. The next ballot must exceed this round.
    highest_rival_round: u64,
    /// The number of ballots that this node has started since it last knew a leader, capped at [`BACKOFF_EXPONENT_MAX`].
    backoff_exponent: u32,
    /// A node that has lost its disk neither votes nor proposes.
    has_lost_disk: bool,
    outbox: Outbox<Message, Leader>,
}

impl ConsensusNode {
    /// The latest decided epoch, or 0 before the first decision.
    fn decided_epoch(&self) -> u64 {
        self.latest_decision.map_or(0, |(epoch, _)| epoch)
    }

    /// How long to wait for a ballot's result: two round trips, doubled after each failed ballot.
    fn ballot_timeout(&self, options: &Options) -> Nanos {
        options.timing.answer_timeout.saturating_mul(2 << self.backoff_exponent)
    }

    /// Starts a ballot for the next epoch. The prepare requests wait until this node's own promise is durable, so that a ballot
    /// is never reused.
    fn start_election(&mut self, ctx: &mut Ctx<'_>) {
        if self.has_lost_disk {
            return self.role.become_waiting(ctx);
        }
        self.role.become_candidate(ctx);
        self.ballot = Ballot::after_round(self.highest_rival_round.max(self.acceptor.promised_ballot().round), ctx.node(), None);
        self.phase = Phase::Preparing { promised_by: ChunkSet::new(), highest_accepted: None };
        self.acceptor.prepare(self.ballot);
        self.outbox.append(ctx, Record::Promised(self.ballot));
        for node in (0..ctx.nodes()).map(NodeId) {
            self.outbox.send(ctx, node, Message::Prepare { epoch: self.decided_epoch() + 1, ballot: self.ballot });
        }
        schedule_candidacy(ctx, self.ballot_timeout(ctx.options()));
        self.backoff_exponent = BACKOFF_EXPONENT_MAX.min(self.backoff_exponent + 1);
    }

    fn handle_prepare(&mut self, ctx: &mut Ctx<'_>, proposer: NodeId, epoch: u64, ballot: Ballot) {
        let promised = self.acceptor.promised_ballot();
        if !self.acceptor.prepare(ballot) {
            return ctx.send(proposer, Message::Refuse { promised });
        }
        if ballot > promised {
            self.outbox.append(ctx, Record::Promised(ballot));
            // Postpone this node's own candidacy, to give the proposer time to finish.
            if !self.role.is_leader() {
                schedule_candidacy(ctx, ctx.options().timing.leader_timeout.max(self.ballot_timeout(ctx.options())));
            }
        }
        let accepted = self.acceptor.accepted_proposal(epoch).cloned();
        self.outbox.send(ctx, proposer, Message::Promise { ballot, accepted });
    }

    fn handle_promise(&mut self, ctx: &mut Ctx<'_>, from: NodeId, accepted: Option<Proposal<NodeId>>) {
        let Phase::Preparing { promised_by, highest_accepted } = &mut self.phase else { return };
        promised_by.insert(from);
        if let Some(accepted) = accepted.filter(|_| ctx.options().mistake != Some(Mistake::ProposesItself)) {
            Proposal::keep_higher(highest_accepted, accepted);
        }
        if promised_by.len() >= majority(ctx.nodes()) as usize {
            let leader = highest_accepted.take().map_or(ctx.node(), |proposal| proposal.value);
            self.phase = Phase::Accepting { accepted_by: ChunkSet::new(), leader };
            let accept =
                Message::Accept { epoch: self.decided_epoch() + 1, proposal: Proposal { ballot: self.ballot, value: leader } };
            ctx.broadcast(accept.clone());
            ctx.send(ctx.node(), accept);
        }
    }

    fn handle_accept(&mut self, ctx: &mut Ctx<'_>, proposer: NodeId, epoch: u64, proposal: Proposal<NodeId>) {
        if !self.acceptor.accept(epoch, proposal.clone(), 0, None) {
            return ctx.send(proposer, Message::Refuse { promised: self.acceptor.promised_ballot() });
        }
        let ballot = proposal.ballot;
        self.outbox.append(ctx, Record::Accepted(epoch, proposal));
        self.outbox.send(ctx, proposer, Message::Accepted { ballot });
    }

    fn handle_accepted(&mut self, ctx: &mut Ctx<'_>, from: NodeId) {
        let Phase::Accepting { accepted_by, leader } = &mut self.phase else { return };
        accepted_by.insert(from);
        if accepted_by.len() >= majority(ctx.nodes()) as usize {
            let (leader, epoch) = (*leader, self.decided_epoch() + 1);
            ctx.broadcast(Message::Decided { epoch, leader });
            self.handle_decided(ctx, epoch, leader);
        }
    }

    fn handle_decided(&mut self, ctx: &mut Ctx<'_>, epoch: u64, leader: NodeId) {
        if epoch <= self.decided_epoch() || (self.role.is_leader() && ctx.options().mistake == Some(Mistake::IgnoresRival)) {
            return;
        }
        self.store_decision(epoch, leader);
        self.outbox.append(ctx, Record::Decided(epoch, leader));
        if leader == ctx.node() {
            (self.phase, self.backoff_exponent) = (Phase::Idle, 0);
            self.role.become_leader(ctx, epoch);
            ctx.cancel_timer(Timer::Suspect);
            ctx.set_timer(Timer::Heartbeat, ctx.options().timing.heartbeat_interval);
        } else {
            self.follow(ctx, leader);
        }
    }

    /// Records a decision, and discards the accepted proposals of `epoch` and earlier epochs. They are no longer needed, because
    /// requests for those epochs are now answered with the decision.
    fn store_decision(&mut self, epoch: u64, leader: NodeId) {
        self.latest_decision = Some((epoch, leader));
        self.acceptor.remove_below(epoch + 1);
    }

    fn follow(&mut self, ctx: &mut Ctx<'_>, leader: NodeId) {
        (self.phase, self.backoff_exponent) = (Phase::Idle, 0);
        self.role.become_follower(ctx, leader, self.decided_epoch());
        schedule_candidacy(ctx, ctx.options().timing.leader_timeout);
    }

    fn send_decision(&self, ctx: &mut Ctx<'_>, to: NodeId) {
        if let Some((epoch, leader)) = self.latest_decision {
            ctx.send(to, Message::Decided { epoch, leader });
        }
    }
}

/// Sets the timer that starts a ballot after `delay` plus a random jitter.
fn schedule_candidacy(ctx: &mut Ctx<'_>, delay: Nanos) {
    ctx.set_timer_within(Timer::Suspect, delay, delay + ctx.options().jitter);
}

impl Actor for ConsensusNode {
    type Options = Options;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Leader;
    type Monitor = EpochLeaderMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] =
        &[ActionCheck::durable_promises::<durable::OnDisk>(), ActionCheck::leader_actions::<crate::actions::Claims>()];

    quorate_engine::show_fields!();

    fn new(_: NodeId, _: u32, _: &Options) -> ConsensusNode {
        ConsensusNode::default()
    }

    /// Replays the log. A node that was leading does not resume its leadership, but must win a new epoch.
    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        ctx.fact(Fact::Started);
        self.outbox = Outbox::recovered(records);
        let replayed_records = if ctx.options().mistake == Some(Mistake::AcceptorAmnesia) { &[] } else { records };
        for record in replayed_records {
            match record {
                Record::Promised(ballot) => _ = self.acceptor.prepare(*ballot),
                Record::Accepted(epoch, proposal) => _ = self.acceptor.accept(*epoch, proposal.clone(), 0, None),
                Record::Decided(epoch, leader) => self.store_decision(*epoch, *leader),
                Record::DiskLost => self.has_lost_disk = true,
            }
        }
        if !self.has_lost_disk && is_disk_lost(ctx) {
            self.has_lost_disk = true;
            self.outbox.append(ctx, Record::DiskLost);
        }
        if ctx.restarts() == 0 && ctx.first_leader() == Some(ctx.node()) {
            return self.start_election(ctx);
        }
        schedule_candidacy(ctx, ctx.options().timing.leader_timeout);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Prepare { epoch, .. } | Message::Accept { epoch, .. } if epoch <= self.decided_epoch() => {
                self.send_decision(ctx, from)
            }
            Message::Prepare { .. } | Message::Accept { .. } if self.has_lost_disk => {}
            Message::Prepare { epoch, ballot } => self.handle_prepare(ctx, from, epoch, ballot),
            Message::Accept { epoch, proposal } => self.handle_accept(ctx, from, epoch, proposal),
            Message::Promise { ballot, accepted } if ballot == self.ballot => self.handle_promise(ctx, from, accepted),
            Message::Accepted { ballot } if ballot == self.ballot => self.handle_accepted(ctx, from),
            Message::Promise { .. } | Message::Accepted { .. } => {}
            Message::Refuse { promised } => self.highest_rival_round = self.highest_rival_round.max(promised.round),
            Message::Decided { epoch, leader } => self.handle_decided(ctx, epoch, leader),
            Message::Heartbeat { epoch } if epoch < self.decided_epoch() => self.send_decision(ctx, from),
            Message::Heartbeat { epoch } if epoch == self.decided_epoch() => self.follow(ctx, from),
            Message::Heartbeat { epoch } => self.handle_decided(ctx, epoch, from),
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::Heartbeat if self.role.is_leader() => {
                ctx.broadcast(Message::Heartbeat { epoch: self.decided_epoch() });
                ctx.set_timer(Timer::Heartbeat, ctx.options().timing.heartbeat_interval);
            }
            Timer::Heartbeat => {}
            Timer::Suspect => self.start_election(ctx),
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.outbox.synced(ctx, upto);
    }

    /// Halts the node. The report learns of other crashes from the injected faults, so this stop needs an explicit fact.
    fn disk_full(&mut self, ctx: &mut Ctx<'_>, _: u64) {
        ctx.fact(Fact::Stopped);
        ctx.halt();
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        self.role.handle_request(ctx, operation, request);
    }

    fn summary(&self) -> StateSummary {
        self.role.summary(&[("epoch", self.decided_epoch())])
    }
}

impl Declaration for ConsensusNode {
    type Actor = ConsensusNode;
    type Object = Leader;

    const NAME: &'static str = "consensus-election";
    const FAMILY: &'static str = "election";
    const SUMMARY: &'static str = "Paxos chooses the leader of each epoch; a deposed leader may not know it yet";
    const SOURCE: &'static str = "Lamport, \"Paxos Made Simple\", 2001";
    const LEADER_QUORUM: LeaderQuorum = LeaderQuorum::Majority;
    const CHECKS: &'static [CheckInfo] = &[ONE_LEADER_PER_EPOCH, LEADER_AGREED];
    const CASES: &'static [CasesOfChecks] =
        &[(Cases::Facts(&["elected"]), &["one-leader-per-epoch", "leader-agreed", "leader-actions"])];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &["election/consensus-partition.toml", "election/consensus-swarm.toml"];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        promises::declare_consensus(rules);
    }

    fn report(run: &RunView<'_, ConsensusNode>, report: &mut Report) {
        let Options { timing, jitter, .. } = run.options;
        let guarantees = Guarantees {
            unique_leader: UniqueLeader::PerEpoch,
            needs_majority: true,
            non_voter_count: run.live().filter(|(_, node)| node.has_lost_disk).count(),
            attempt_duration_max: timing.leader_timeout + 2 * timing.answer_timeout + jitter,
        };
        report::report(run.job, run.facts, &guarantees, report);
    }
}
