//! The bully algorithm (Garcia-Molina, "Elections in a distributed computing system", 1982): the live node with the highest
//! number leads.
//!
//! A candidate asks all higher nodes whether they are up. If one answers, that node takes over the election. Otherwise the
//! candidate tells all lower nodes to halt (stop leading or campaigning), and then announces itself as coordinator. A restarted
//! node holds an election at once, and so takes the leadership from any lower node.
//!
//! The algorithm treats a silent node as crashed. Each side of a partition therefore elects a leader, unless the option `quorum`
//! is on. The algorithm has no terms, so a leader reports its node number as its term.

use super::clients::{Leader, Request};
use super::promises;
use super::report::{self, Guarantees, LEADER_AGREED, ONE_LEADER, ONE_LEADER_IF_SYNCHRONOUS, UniqueLeader};
use super::role::{Fact, Role};
use super::timing::TimingOptions;
use quorate::job::Job;
use quorate::options::{OptionError, OptionRules};
use quorate::prelude::*;
use quorate_engine::time::format_duration;

type Ctx<'a> = Context<'a, BullyNode>;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::validate)]
pub struct Options {
    #[option(group)]
    timing: TimingOptions,
    /// Each node extends its leader timeout by this much per higher node, so that the highest nodes detect a failure first.
    #[option(default = "0s", range = "0s"..="1h")]
    stagger: Nanos,
    /// If true, a leader needs the support of a majority. The original algorithm has no such requirement.
    #[option(name = "quorum", default = false)]
    requires_quorum: bool,
    #[option(mistake)]
    mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// A candidate takes over without halting the lower nodes, so the old leader keeps leading until it learns of the new one.
    #[variant("no-halt", caught_by = ONE_LEADER.name)]
    #[exempt(worlds = "judged only without loss; all nodes restart", search = "shows only at the end of a run")]
    SkipsHalt,
    /// A node that has deferred to a higher node sets no timeout, so it waits forever if no winner is announced.
    #[variant(caught_by = LEADER_AGREED.name)]
    #[exempt(worlds = "judged only without loss; all nodes restart", search = "shows only at the end of a run")]
    WaitsForever,
    /// A leader ignores the heartbeats of a higher leader, so both keep leading after a partition heals.
    #[variant(caught_by = LEADER_AGREED.name)]
    #[exempt(search = "shows only at the end of a run")]
    IgnoresRival,
}

impl Options {
    /// How long a leader keeps leading without hearing from a majority: half of the followers' leader timeout.
    fn quorum_timeout(&self) -> Nanos {
        self.timing.leader_timeout / 2
    }

    fn validate(&mut self, _: &Job<'_>) -> Result<(), OptionError> {
        let confirmation_delay_max = self.timing.heartbeat_interval + self.timing.answer_timeout;
        if self.requires_quorum && self.quorum_timeout() < confirmation_delay_max {
            let leader_timeout_min = format_duration(2 * confirmation_delay_max);
            let message = format!(
                "with `quorum` on, a leader would step down before its heartbeat is answered; write at least \"{leader_timeout_min}\""
            );
            return Err(OptionError { field: "leader-timeout", message });
        }
        Ok(())
    }
}

/// A reply echoes the `round` of its request, so that a stale reply does not count in a later election.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    /// Asks a higher node whether it is up.
    Election { round: u64 },
    /// The sender is up, and takes over the election.
    Answer { round: u64 },
    /// Tells a lower node to stop leading or campaigning.
    Halt { round: u64 },
    /// Acknowledges `Halt`.
    Halted { round: u64 },
    /// The sender has won the election.
    Coordinator,
    #[kind(heartbeat)]
    Heartbeat,
    /// Acknowledges a heartbeat or `Coordinator`. Sent only if the option `quorum` is on.
    #[kind(heartbeat)]
    Confirm,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    Heartbeat,
    /// The current phase has timed out. All phases share this timer, so a new phase cancels the previous timeout.
    Timeout,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
enum Phase {
    /// This node is not taking part in an election.
    #[default]
    Normal,
    /// The node waits for an answer from any higher node.
    Probing,
    /// The node waits until all lower nodes have halted.
    Halting,
    /// The node waits for the announcement of a higher node.
    Deferring,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct BullyNode {
    role: Role,
    phase: Phase,
    /// Identifies this node's current election.
    round: u64,
    round_numbers: IdGenerator,
    /// For a candidate, the nodes that have replied `Halted`. For a leader, the nodes that have sent `Confirm` since the quorum
    /// timer was last restarted.
    supporters: ChunkSet<NodeId>,
}

impl BullyNode {
    fn start_election(&mut self, ctx: &mut Ctx<'_>) {
        self.role.become_candidate(ctx);
        self.round = self.round_numbers.next(ctx);
        let higher_nodes = ctx.node().0 + 1..ctx.nodes();
        if higher_nodes.is_empty() {
            return self.start_halting(ctx);
        }
        self.phase = Phase::Probing;
        ctx.multicast(higher_nodes.map(NodeId), Message::Election { round: self.round });
        ctx.set_timer(Timer::Timeout, ctx.options().timing.answer_timeout);
    }

    fn start_halting(&mut self, ctx: &mut Ctx<'_>) {
        if ctx.options().mistake == Some(Mistake::SkipsHalt) {
            return self.start_leading(ctx);
        }
        self.phase = Phase::Halting;
        self.supporters.clear();
        if ctx.node() == NodeId(0) {
            return self.finish_halting(ctx);
        }
        ctx.multicast((0..ctx.node().0).map(NodeId), Message::Halt { round: self.round });
        ctx.set_timer(Timer::Timeout, ctx.options().timing.answer_timeout);
    }

    /// Takes the lead, unless a required majority is missing. Runs once every lower node has halted or is presumed down.
    fn finish_halting(&mut self, ctx: &mut Ctx<'_>) {
        let may_lead = !ctx.options().requires_quorum || self.has_majority(ctx);
        if may_lead { self.start_leading(ctx) } else { self.wait_for_winner(ctx) }
    }

    fn start_leading(&mut self, ctx: &mut Ctx<'_>) {
        self.phase = Phase::Normal;
        self.role.become_leader(ctx, u64::from(ctx.node().0));
        ctx.multicast((0..ctx.node().0).map(NodeId), Message::Coordinator);
        ctx.set_timer(Timer::Heartbeat, ctx.options().timing.heartbeat_interval);
        self.restart_quorum_timer(ctx);
    }

    /// If the option `quorum` is on, sets a new deadline by which a majority must confirm this leader.
    fn restart_quorum_timer(&mut self, ctx: &mut Ctx<'_>) {
        self.supporters.clear();
        if ctx.options().requires_quorum && ctx.nodes() > 1 {
            ctx.set_timer(Timer::Timeout, ctx.options().quorum_timeout());
        } else {
            ctx.cancel_timer(Timer::Timeout);
        }
    }

    /// Whether the supporters, together with this node, are a majority.
    fn has_majority(&self, ctx: &Ctx<'_>) -> bool {
        self.supporters.len() + 1 >= majority(ctx.nodes()) as usize
    }

    /// Waits for another node to win. The timeout allows for the winner's probing and halting, one answer timeout each.
    fn wait_for_winner(&mut self, ctx: &mut Ctx<'_>) {
        self.phase = Phase::Deferring;
        self.role.become_waiting(ctx);
        if ctx.options().mistake == Some(Mistake::WaitsForever) {
            ctx.cancel_timer(Timer::Timeout);
        } else {
            ctx.set_timer(Timer::Timeout, staggered_leader_timeout(ctx) + 2 * ctx.options().timing.answer_timeout);
        }
    }

    fn follows_higher_than(&self, node: NodeId) -> bool {
        self.role.followed_leader().is_some_and(|leader| leader > node)
    }

    fn handle_halt(&mut self, ctx: &mut Ctx<'_>, candidate: NodeId, round: u64) {
        // Ignore the request while following a higher leader: the candidate may be the only node that has lost contact with
        // that leader, and this node must not count towards the majorities of both.
        if ctx.options().requires_quorum && self.follows_higher_than(candidate) {
            return;
        }
        self.wait_for_winner(ctx);
        ctx.send(candidate, Message::Halted { round });
    }

    /// Follows `leader`, unless this node or its current leader is higher. In that case a higher node will depose `leader`.
    fn follow_leader(&mut self, ctx: &mut Ctx<'_>, leader: NodeId) {
        let ignores_rival = self.role.is_leader() && ctx.options().mistake == Some(Mistake::IgnoresRival);
        if leader < ctx.node() || self.follows_higher_than(leader) || ignores_rival {
            return;
        }
        self.phase = Phase::Normal;
        self.role.become_follower(ctx, leader, u64::from(leader.0));
        ctx.set_timer(Timer::Timeout, staggered_leader_timeout(ctx));
        if ctx.options().requires_quorum {
            ctx.send(leader, Message::Confirm);
        }
    }
}

/// How long this node waits for a heartbeat before suspecting the leader. With the option `stagger`, lower nodes wait longer.
fn staggered_leader_timeout(ctx: &Ctx<'_>) -> Nanos {
    let higher_count = u64::from(ctx.nodes() - 1 - ctx.node().0);
    ctx.options().timing.leader_timeout + higher_count * ctx.options().stagger
}

impl Actor for BullyNode {
    type Options = Options;
    type Message = Message;
    type Timer = Timer;
    type Record = ();
    type Fact = Fact;
    type Request = Request;
    type Response = Leader;
    type Monitor = ();

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = &[ActionCheck::leader_actions::<crate::actions::Claims>()];

    quorate_engine::show_fields!();

    fn new(_: NodeId, _: u32, _: &Options) -> BullyNode {
        BullyNode::default()
    }

    /// A restarted node starts an election at once. At the start of the run, a node first waits for the leader timeout.
    fn recover(&mut self, ctx: &mut Ctx<'_>, _: &[()]) {
        ctx.fact(Fact::Started);
        if ctx.restarts() > 0 { self.start_election(ctx) } else { ctx.set_timer(Timer::Timeout, staggered_leader_timeout(ctx)) }
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Election { round } => {
                ctx.send(from, Message::Answer { round });
                if self.phase == Phase::Normal && !self.role.is_leader() {
                    self.start_election(ctx);
                }
            }
            Message::Answer { round } if self.phase == Phase::Probing && round == self.round => self.wait_for_winner(ctx),
            Message::Halt { round } => self.handle_halt(ctx, from, round),
            Message::Halted { round } if self.phase == Phase::Halting && round == self.round => {
                self.supporters.insert(from);
                // All lower nodes have halted: node i has i lower nodes.
                if self.supporters.len() == ctx.node().index() {
                    self.finish_halting(ctx);
                }
            }
            Message::Coordinator | Message::Heartbeat => self.follow_leader(ctx, from),
            Message::Confirm if self.role.is_leader() => {
                self.supporters.insert(from);
                if self.has_majority(ctx) {
                    self.restart_quorum_timer(ctx);
                }
            }
            Message::Answer { .. } | Message::Halted { .. } | Message::Confirm => {}
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match (timer, self.phase) {
            (Timer::Heartbeat, _) if self.role.is_leader() => {
                ctx.broadcast(Message::Heartbeat);
                ctx.set_timer(Timer::Heartbeat, ctx.options().timing.heartbeat_interval);
            }
            (Timer::Heartbeat, _) => {}
            (Timer::Timeout, Phase::Normal | Phase::Deferring) => self.start_election(ctx),
            (Timer::Timeout, Phase::Probing) => self.start_halting(ctx),
            (Timer::Timeout, Phase::Halting) => self.finish_halting(ctx),
        }
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        self.role.handle_request(ctx, operation, request);
    }

    fn summary(&self) -> StateSummary {
        self.role.summary(&[])
    }
}

impl Declaration for BullyNode {
    type Actor = BullyNode;
    type Object = Leader;

    const NAME: &'static str = "bully";
    const FAMILY: &'static str = "election";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("the highest node that is up always leads");
    const SUMMARY: &'static str = "the highest node that answers in time leads; each side of a partition elects its own";
    const SOURCE: &'static str = "Garcia-Molina, \"Elections in a Distributed Computing System\", 1982";
    const LEADER_QUORUM: LeaderQuorum = LeaderQuorum::NotNeeded;
    const CHECKS: &'static [CheckInfo] = &[ONE_LEADER_IF_SYNCHRONOUS, LEADER_AGREED];
    const TIMED_CHECKS: &'static [&'static str] = &["one-leader"];
    const CASES: &'static [CasesOfChecks] = &[(Cases::Facts(&["elected"]), &["one-leader", "leader-agreed", "leader-actions"])];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "election/bully.toml",
        "election/bully-partition.toml",
        "election/cost.toml",
        "election/bully-swarm.toml",
        "election/bully-network-swarm.toml",
        "museum/bully-partition.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        promises::declare_synchronous(rules);
    }

    fn report(run: &RunView<'_, BullyNode>, report: &mut Report) {
        let Options { timing, stagger, requires_quorum, .. } = run.options;
        let guarantees = Guarantees {
            unique_leader: UniqueLeader::IfSynchronous { round_trip_max: timing.answer_timeout },
            needs_majority: *requires_quorum,
            non_voter_count: 0,
            attempt_duration_max: timing.leader_timeout + 2 * timing.answer_timeout + u64::from(run.job.setup.nodes) * stagger,
        };
        report::report(run.job, run.facts, &guarantees, report);
    }
}
