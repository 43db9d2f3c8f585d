//! Election on a ring (Chang and Roberts, "An improved algorithm for decentralized extrema-finding in circular configurations of
//! processes", 1979): each candidate sends its id to the next node, and nodes forward only the highest id so far. A node that
//! receives its own id becomes the leader, and announces the result around the ring.
//!
//! The paper has one election and no failures. Two additions let the ring replace a leader: elections are numbered by epochs, and
//! a node skips a successor that does not acknowledge a message in time. Each side of a partition therefore closes a ring of its
//! own, and elects a leader.
//!
//! If only crashed nodes are skipped, there is at most one leader. Suppose that node A's candidacy (epoch, id) is greater than
//! node B's. Either A's candidacy passed through B and ended B's, or A was already a candidate and dropped B's. In both cases B
//! cannot also lead.

pub(crate) mod options;

use super::clients::{Leader, Request};
use super::promises;
use super::report::{self, Guarantees, LEADER_AGREED, ONE_LEADER_IF_SYNCHRONOUS, UniqueLeader};
use super::role::{Fact, Role};
use options::{Mistake, Options};
use quorate::options::OptionRules;
use quorate::prelude::*;

type Ctx<'a> = Context<'a, RingNode>;

/// A node's bid for leadership. Candidacies are ordered by epoch, then by id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Wire)]
pub struct Candidacy {
    epoch: u32,
    id: u32,
    /// Distinguishes a restarted node's candidacy from its earlier one in the same epoch, which may still be in flight.
    restart_count: u32,
}

impl Candidacy {
    fn of_this_node(ctx: &Ctx<'_>, epoch: u32) -> Candidacy {
        Candidacy { epoch, id: ctx.options().ids[ctx.node().index()], restart_count: ctx.restarts() }
    }

    /// Encodes the candidacy as the term that a leader reports. A greater epoch or id gives a greater term.
    fn term(self) -> u64 {
        u64::from(self.epoch) << 32 | u64::from(self.id)
    }
}

/// `hop_id` identifies one message from a node to its successor. `Ack` echoes this id.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    /// Carries the greatest candidacy so far around the ring.
    Election { candidacy: Candidacy, hop_id: u64 },
    /// Announces the winner around the ring.
    Elected { candidacy: Candidacy, leader: NodeId, hop_id: u64 },
    /// The paper has no acknowledgements, which serve only to detect a crashed successor.
    Ack { hop_id: u64 },
    #[kind(heartbeat)]
    Heartbeat { candidacy: Candidacy },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    Heartbeat,
    /// Starts an election, because the leader has been silent for too long or the previous election has timed out.
    ElectionTimeout,
    /// The successor has not acknowledged a message in time, so the message is resent to the next node in the ring.
    AckTimeout,
}

/// A message to the successor that has not been acknowledged yet.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct PendingMessage {
    /// The `hop_id` field of `message`, which the acknowledgement echoes.
    hop_id: u64,
    to: NodeId,
    message: Message,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct RingNode {
    role: Role,
    /// The greatest candidacy seen since the node started. Invariant: for a candidate or leader, this is its own candidacy.
    highest_candidacy: Candidacy,
    /// The last winner that this node announced. Each winner is announced only once; otherwise the announcement of a winner that
    /// has crashed would circulate forever.
    last_announced: Candidacy,
    /// The last message to the successor, until the successor acknowledges it. A new message replaces an unacknowledged one.
    pending_message: Option<PendingMessage>,
    hop_ids: IdGenerator,
}

impl RingNode {
    fn start_election(&mut self, ctx: &mut Ctx<'_>, epoch: u32) {
        self.role.become_candidate(ctx);
        self.forward_candidacy(ctx, Candidacy::of_this_node(ctx, epoch));
    }

    fn forward_candidacy(&mut self, ctx: &mut Ctx<'_>, candidacy: Candidacy) {
        self.highest_candidacy = candidacy;
        self.send_to_successor(ctx, |hop_id| Message::Election { candidacy, hop_id });
        ctx.set_timer(Timer::ElectionTimeout, ctx.options().election_timeout());
    }

    /// Wins if this node's own candidacy has come round the ring. Otherwise forwards the received candidacy or this node's own,
    /// whichever is greater. Drops a candidacy that does not exceed `highest_candidacy`.
    fn handle_election(&mut self, ctx: &mut Ctx<'_>, candidacy: Candidacy) {
        if candidacy == self.highest_candidacy && self.role == Role::Candidate {
            self.role.become_leader(ctx, candidacy.term());
            ctx.cancel_timer(Timer::ElectionTimeout);
            ctx.set_timer(Timer::Heartbeat, ctx.options().timing.heartbeat_interval);
            self.announce(ctx, candidacy, ctx.node());
        } else if candidacy > self.highest_candidacy {
            if Candidacy::of_this_node(ctx, candidacy.epoch) > candidacy {
                self.start_election(ctx, candidacy.epoch);
            } else {
                self.role.become_waiting(ctx);
                self.forward_candidacy(ctx, candidacy);
            }
        }
    }

    fn announce(&mut self, ctx: &mut Ctx<'_>, candidacy: Candidacy, leader: NodeId) {
        self.last_announced = candidacy;
        self.send_to_successor(ctx, |hop_id| Message::Elected { candidacy, leader, hop_id });
    }

    /// Follows `leader` unless a greater candidacy is known. Returns whether the leader was accepted.
    fn follow_leader(&mut self, ctx: &mut Ctx<'_>, leader: NodeId, candidacy: Candidacy) -> bool {
        let ignores_rival = self.role.is_leader() && ctx.options().mistake == Some(Mistake::IgnoresRival);
        if candidacy < self.highest_candidacy || leader == ctx.node() || ignores_rival {
            return false;
        }
        self.highest_candidacy = candidacy;
        self.role.become_follower(ctx, leader, candidacy.term());
        ctx.set_timer(Timer::ElectionTimeout, ctx.options().timing.leader_timeout);
        true
    }

    fn send_to_successor(&mut self, ctx: &mut Ctx<'_>, build_message: impl FnOnce(u64) -> Message) {
        let hop_id = self.hop_ids.next(ctx);
        self.send_and_await_ack(ctx, PendingMessage { hop_id, to: successor(ctx, ctx.node()), message: build_message(hop_id) });
    }

    fn send_and_await_ack(&mut self, ctx: &mut Ctx<'_>, pending: PendingMessage) {
        self.pending_message = Some(pending);
        ctx.send(pending.to, pending.message);
        ctx.set_timer(Timer::AckTimeout, ctx.options().timing.answer_timeout);
    }
}

fn successor(ctx: &Ctx<'_>, node: NodeId) -> NodeId {
    NodeId((node.0 + 1) % ctx.nodes())
}

impl Actor for RingNode {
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

    fn new(_: NodeId, _: u32, _: &Options) -> RingNode {
        RingNode::default()
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, _: &[()]) {
        ctx.fact(Fact::Started);
        ctx.set_timer(Timer::ElectionTimeout, ctx.options().timing.leader_timeout);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Election { candidacy, hop_id } => {
                ctx.send(from, Message::Ack { hop_id });
                self.handle_election(ctx, candidacy);
            }
            Message::Elected { candidacy, leader, hop_id } => {
                ctx.send(from, Message::Ack { hop_id });
                if self.follow_leader(ctx, leader, candidacy) && candidacy > self.last_announced {
                    self.announce(ctx, candidacy, leader);
                }
            }
            Message::Ack { hop_id } => {
                if self.pending_message.take_if(|pending| pending.hop_id == hop_id).is_some() {
                    ctx.cancel_timer(Timer::AckTimeout);
                }
            }
            Message::Heartbeat { candidacy } => _ = self.follow_leader(ctx, from, candidacy),
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::Heartbeat if self.role.is_leader() => {
                ctx.broadcast(Message::Heartbeat { candidacy: self.highest_candidacy });
                ctx.set_timer(Timer::Heartbeat, ctx.options().timing.heartbeat_interval);
            }
            Timer::Heartbeat => {}
            Timer::ElectionTimeout => self.start_election(ctx, self.highest_candidacy.epoch + 1),
            Timer::AckTimeout => {
                let Some(pending) = self.pending_message else { return };
                let to = if ctx.options().mistake == Some(Mistake::NeverSkips) { pending.to } else { successor(ctx, pending.to) };
                ctx.repeating(|ctx| self.send_and_await_ack(ctx, PendingMessage { to, ..pending }));
            }
        }
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        self.role.handle_request(ctx, operation, request);
    }

    fn summary(&self) -> StateSummary {
        self.role.summary(&[("epoch", self.highest_candidacy.epoch.into()), ("highest id", self.highest_candidacy.id.into())])
    }
}

impl Declaration for RingNode {
    type Actor = RingNode;
    type Object = Leader;

    const NAME: &'static str = "ring-election";
    const FAMILY: &'static str = "election";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("the node with the highest id always leads");
    const SUMMARY: &'static str =
        "ids travel around a ring, and the node that receives its own id leads; each side of a partition elects its own";
    const SOURCE: &'static str = "Chang and Roberts, \"An Improved Algorithm for Decentralized Extrema-Finding in Circular Configurations of Processes\", 1979";
    const LEADER_QUORUM: LeaderQuorum = LeaderQuorum::NotNeeded;
    const CHECKS: &'static [CheckInfo] = &[ONE_LEADER_IF_SYNCHRONOUS, LEADER_AGREED];
    const TIMED_CHECKS: &'static [&'static str] = &["one-leader"];
    const CASES: &'static [CasesOfChecks] = &[(Cases::Facts(&["elected"]), &["one-leader", "leader-agreed", "leader-actions"])];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] =
        &["election/ring.toml", "election/ring-partition.toml", "election/ring-swarm.toml", "election/ring-network-swarm.toml"];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        promises::declare_synchronous(rules);
    }

    fn report(run: &RunView<'_, RingNode>, report: &mut Report) {
        let guarantees = Guarantees {
            unique_leader: UniqueLeader::IfSynchronous { round_trip_max: run.options.timing.answer_timeout },
            needs_majority: false,
            non_voter_count: 0,
            attempt_duration_max: run.options.election_timeout(),
        };
        report::report(run.job, run.facts, &guarantees, report);
    }
}
