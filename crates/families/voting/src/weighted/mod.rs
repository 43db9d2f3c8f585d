//! Votes with weighted quorums: a consistent broadcast in which weights replace the count of nodes.
//!
//! A proposer sends a motion with a value to all nodes. Each node votes for the first value that it receives for the motion, and
//! sends its vote to all. A node passes the motion when more than the share q of the weight has voted for one value.
//!
//! So an attacker blocks motions with the share 1 - q. Beyond 2q - 1, the overlap of two quorums, it can pass two values for its
//! own motion. Beyond q it passes whatever it likes.

mod attacker;
mod invariants;
mod monitor;
mod options;
mod report;
mod weights;

use crate::clients::{Request, Response};
use crate::resend::{RESENT_COUNT_MAX, Resend};
pub(crate) use options::Mistake;
use options::Settings;
use quorate::prelude::*;
use quorate::retransmission::Resends;
use std::{fmt, mem};

type Ctx<'a> = Context<'a, Voter>;

/// The label of a band in a diagram must be static, so only values of one digit are shown.
const PASSED_LABELS: [&str; 10] =
    ["passed 0", "passed 1", "passed 2", "passed 3", "passed 4", "passed 5", "passed 6", "passed 7", "passed 8", "passed 9"];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Wire)]
pub(crate) struct Motion {
    operation: OpId,
    proposer: NodeId,
}

impl fmt::Debug for Motion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}#{}", self.proposer, self.operation.0)
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = attacker::forge)]
pub(crate) enum Message {
    Propose {
        value: i64,
        motion: Motion,
    },
    #[kind(retry)]
    ProposeAgain {
        value: i64,
        motion: Motion,
    },
    Vote {
        value: i64,
        motion: Motion,
    },
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub(crate) enum Fact {
    /// The node has put a client's value to the vote.
    #[story("proposed {value}")]
    Proposed { motion: Motion, value: i64 },
    /// The node has seen a quorum of votes for one value.
    #[story("passed {value} with {percent} % of the weight")]
    Passed { motion: Motion, value: i64, percent: u8 },
    /// The node has lost its open motions in a crash.
    #[fact(no_trigger)]
    #[story(skip)]
    Restarted,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Tally {
    voters: ChunkSet<NodeId>,
    weight: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Proposal {
    value: i64,
    /// Whether the proposal will have waited for a whole period when the timer fires next.
    is_due: bool,
    /// The periods in a row in which `adaptive-resend` has held back the repeat.
    skipped_periods: u8,
}

/// A motion also waits for crashed voters, so long measurements must not delay its end by much once they are back.
const SKIPPED_PERIODS_MAX: u8 = 3;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Voter {
    own_votes: ChunkMap<Motion, i64>,
    /// This node's motions that have not passed yet.
    proposals: ChunkMap<Motion, Proposal>,
    /// Measures the time until a motion passes.
    resends: Resends<Motion>,
    tallies: ChunkMap<(Motion, i64), Tally>,
    passed: ChunkMap<Motion, i64>,
    outbox: Outbox<Message, Response>,
}

impl Voter {
    fn propose(&mut self, ctx: &mut Ctx<'_>, motion: Motion, value: i64) {
        if let Some(value) = self.passed.get(&motion) {
            return ctx.reply(motion.operation, Response::Value(*value));
        }
        let is_first = self.proposals.is_empty();
        if is_first {
            ctx.set_timer(Resend, ctx.options().resend);
        }
        self.proposals.entry(motion).or_insert(Proposal { value, is_due: is_first, skipped_periods: 0 });
        self.resends.sent(ctx, ctx.node(), motion, ctx.options().resend);
        ctx.fact(Fact::Proposed { motion, value });
        for to in (0..ctx.nodes()).map(NodeId) {
            ctx.send(to, Message::Propose { motion, value: attacker::value_for(ctx.options(), motion, value, to) });
        }
    }

    fn vote(&mut self, ctx: &mut Ctx<'_>, motion: Motion, proposed: i64) {
        if ctx.options().is_attacker(ctx.node()) {
            return attacker::vote(ctx, motion, proposed);
        }
        if let Some(&value) = self.own_votes.get(&motion) {
            return self.outbox.send(ctx, motion.proposer, Message::Vote { motion, value });
        }
        self.own_votes.insert(motion, proposed);
        self.outbox.append(ctx, (motion, proposed));
        for to in (0..ctx.nodes()).map(NodeId) {
            self.outbox.send(ctx, to, Message::Vote { motion, value: proposed });
        }
    }

    fn count_vote(&mut self, ctx: &mut Ctx<'_>, from: NodeId, motion: Motion, value: i64) {
        if self.passed.contains_key(&motion) {
            return;
        }
        let Settings { weights, mistake, .. } = ctx.options();
        let tally = self.tallies.entry((motion, value)).or_default();
        if tally.voters.insert(from) || *mistake == Some(Mistake::CountsDuplicates) {
            tally.weight += match mistake {
                Some(Mistake::CountsHeads) => weights::TOTAL / u64::from(ctx.nodes()),
                _ => weights.of(from),
            };
        }
        let quorum = if *mistake == Some(Mistake::SimpleMajority) { weights::more_than(0.5) } else { weights.quorum };
        if tally.weight < quorum {
            return;
        }
        ctx.fact(Fact::Passed { motion, value, percent: libm::round(100.0 * weights::to_share(tally.weight)) as u8 });
        self.tallies.remove(&(motion, value));
        self.passed.insert(motion, value);
        if self.proposals.remove(&motion).is_some() {
            self.resends.answered(ctx, ctx.node(), motion);
            ctx.reply(motion.operation, Response::Value(value));
        }
    }
}

impl Actor for Voter {
    type Options = Settings;
    type Message = Message;
    type Timer = Resend;
    type Record = (Motion, i64);
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = monitor::VoteMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] =
        &[ActionCheck::durable_promises::<monitor::FirstVotes>(), invariants::VOTES_COUNTED];

    quorate_engine::show_fields!();

    fn new(_: NodeId, _: u32, _: &Settings) -> Voter {
        Voter::default()
    }

    fn adapts_resends(settings: &Settings) -> bool {
        settings.adaptive_resend
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[(Motion, i64)]) {
        self.outbox = Outbox::recovered(records);
        if ctx.options().mistake != Some(Mistake::VoteAmnesia) {
            self.own_votes = records.iter().copied().collect();
        }
        if ctx.restarts() > 0 {
            ctx.fact(Fact::Restarted);
        }
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            Request::Propose(value) => self.propose(ctx, Motion { operation, proposer: ctx.node() }, value),
            _ => ctx.reply(operation, self.passed.values().next_back().copied().map_or(Response::Nothing, Response::Value)),
        }
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            // A liar could otherwise choose the value of an honest node's motion.
            Message::Propose { motion, .. } | Message::ProposeAgain { motion, .. } if from != motion.proposer => {}
            Message::Propose { motion, value } | Message::ProposeAgain { motion, value } => self.vote(ctx, motion, value),
            Message::Vote { motion, value } => self.count_vote(ctx, from, motion, value),
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, _: Resend) {
        for (&motion, proposal) in self.proposals.iter_mut().take(RESENT_COUNT_MAX) {
            if !mem::replace(&mut proposal.is_due, true) {
                continue;
            }
            if proposal.skipped_periods == SKIPPED_PERIODS_MAX {
                self.resends.repeated(ctx, ctx.node(), motion, ctx.options().resend);
            } else if !self.resends.try_resend(ctx, ctx.node(), motion, ctx.options().resend) {
                proposal.skipped_periods += 1;
                continue;
            }
            proposal.skipped_periods = 0;
            let tally = self.tallies.get(&(motion, proposal.value));
            for to in (0..ctx.nodes()).map(NodeId).filter(|node| tally.is_none_or(|tally| !tally.voters.contains(node))) {
                let value = attacker::value_for(ctx.options(), motion, proposal.value, to);
                ctx.send(to, Message::ProposeAgain { motion, value });
            }
        }
        if !self.proposals.is_empty() {
            ctx.set_timer(Resend, ctx.options().resend);
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.outbox.synced(ctx, upto);
    }

    fn summary(&self) -> StateSummary {
        let Some(&value) = self.passed.values().next_back() else { return StateSummary::default() };
        let label = usize::try_from(value).ok().and_then(|digit| PASSED_LABELS.get(digit)).unwrap_or(&"passed");
        StateSummary::new(label, [("motions", self.passed.len() as u64)]).highlighted_if(true)
    }
}
