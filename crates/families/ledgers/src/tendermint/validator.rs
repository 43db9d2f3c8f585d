//! A validator: its state, recovery from the log, and event dispatch.

use super::consensus::HeightState;
use super::gossip::Gossip;
use super::invariants::MESSAGES_VERIFIED;
use super::message::{Commit, Evidence, Message, Record};
use super::monitor::{ChainMonitor, Event, OnDisk};
use super::options::{Mistake, Settings};
use super::votes::VoteSet;
use crate::stakes::Rotation;
use quorate::journal::{Journal, SyncQueue};
use quorate::machine::{Machine, Request, Response};
use quorate::prelude::*;
use quorate_byzantine::vote::SignedRequest;

pub(super) type Ctx<'a> = Context<'a, Validator>;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(super) enum Timeout {
    Propose,
    Prevote,
    Precommit,
    Commit,
    Pull,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Validator {
    pub(super) chain: Vec<Commit>,
    pub(super) machine: Machine,
    pub(super) mempool: ChunkMap<OpId, SignedRequest>,
    pub(super) rotation: Rotation,
    pub(super) current: HeightState,
    /// The votes of the last decided height. Late ones still join the next block's last commit, or reveal an equivocation.
    pub(super) previous_votes: VoteSet,
    /// Evidence against validators that the chain has not convicted yet.
    pub(super) evidence: ChunkMap<NodeId, Evidence>,
    pub(super) convicted: ChunkSet<NodeId>,
    pub(super) gossip: Gossip,
    pub(super) journal: Journal,
    /// Proposals and votes of this validator that wait for the disk.
    pub(super) unsent: SyncQueue<Message>,
}

impl Validator {
    /// The height that is being decided. The first is 1.
    pub(super) fn height(&self) -> u32 {
        self.chain.len() as u32 + 1
    }

    fn replay(&mut self, ctx: &mut Ctx<'_>, record: &Record) {
        match record {
            Record::Signed(_) if ctx.options().has_mistake(Mistake::DoubleSign) => {}
            Record::Signed(vote) => {
                self.current.note_signed(**vote);
                self.store_vote(ctx.options(), vote);
            }
            Record::Vote(vote) => self.store_vote(ctx.options(), vote),
            Record::Proposal(proposal) => self.current.proposals.push(proposal.clone()),
            Record::Commit(commit) => _ = self.extend_chain(ctx, commit.clone()),
        }
    }

    pub(super) fn handle_message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        if message.own_vote().is_some_and(|vote| vote.height == self.height() + 1) {
            return self.current.early_messages.push((from, message));
        }
        match message {
            Message::Proposal(proposal) => self.handle_proposal(ctx, proposal),
            Message::Vote(vote) if from == ctx.node() => self.store_vote(ctx.options(), &vote),
            Message::Vote(vote) => _ = self.verify_and_store(ctx, &vote),
            Message::Status { height, round, has_proposal } => self.handle_status(ctx, from, height, round, has_proposal),
            Message::Gossip { votes, proposal } => {
                votes.iter().for_each(|vote| _ = self.verify_and_store(ctx, vote));
                proposal.into_iter().for_each(|proposal| self.handle_proposal(ctx, proposal));
            }
            Message::Commits(commits) => self.handle_commits(ctx, from, commits),
            Message::Requests(requests) => requests.into_iter().for_each(|request| self.add_to_mempool(ctx, request)),
        }
    }
}

impl Actor for Validator {
    type Options = Settings;
    type Message = Message;
    type Timer = Timeout;
    type Record = Record;
    type Fact = Event;
    type Request = Request;
    type Response = Response;
    type Monitor = ChainMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = &[ActionCheck::durable_promises::<OnDisk>(), MESSAGES_VERIFIED];

    quorate_engine::show_fields!();

    fn new(_: NodeId, node_count: u32, settings: &Settings) -> Validator {
        Validator {
            chain: Vec::new(),
            machine: Machine::new(settings.object),
            mempool: ChunkMap::new(),
            rotation: Rotation::new(node_count),
            current: HeightState::default(),
            previous_votes: VoteSet::default(),
            evidence: ChunkMap::new(),
            convicted: ChunkSet::new(),
            gossip: Gossip::default(),
            journal: Journal::default(),
            unsent: SyncQueue::default(),
        }
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        if ctx.disk_is_new() || ctx.disk_damage().is_some() {
            ctx.fact(Event::DiskDamaged { readable_count: records.len() });
        }
        self.journal = Journal::recovered(records.len());
        records.iter().for_each(|record| self.replay(ctx, record));
        ctx.report_digest(self.machine.digest());
        ctx.set_timer(Timeout::Pull, ctx.options().pull_interval);
        self.make_progress(ctx);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        self.handle_message(ctx, from, message);
        self.make_progress(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        if let Some(response) = self.machine.cached_response(operation) {
            return ctx.reply(operation, response.clone());
        }
        let signed = ctx.signed_request(operation, request);
        self.add_to_mempool(ctx, signed);
        self.make_progress(ctx);
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timeout: Timeout) {
        self.handle_timeout(ctx, timeout);
        self.make_progress(ctx);
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.journal.synced(upto);
        while let Some(message) = self.unsent.pop_durable(&self.journal) {
            ctx.broadcast(message.clone());
            // A validator counts its own vote only now that a crash cannot undo it.
            ctx.send(ctx.node(), message);
        }
        if !self.unsent.is_empty() {
            self.journal.sync_if_idle(ctx);
        }
    }

    fn request_targets(_: &Settings, node_count: u32, _: &Request, _: NodeId, targets: &mut Vec<NodeId>) {
        targets.extend((0..node_count).map(NodeId));
    }

    fn on_replies(settings: &Settings, _: &Request, replies: &[(NodeId, Response)]) -> ClientStep<Self> {
        let Some((_, latest)) = replies.last() else { return ClientStep::Wait };
        let stake = settings.stakes.sum(replies.iter().filter(|(_, response)| response == latest).map(|(node, _)| *node));
        if settings.stakes.exceeds_one_third(stake) { ClientStep::Answer(latest.clone()) } else { ClientStep::Wait }
    }

    fn observed_value(request: &Request, response: &Response) -> Option<(u32, u64)> {
        request.observed_value(response)
    }

    fn forge_response(response: &Response, _: u64) -> Option<Response> {
        quorate_byzantine::forgery::forge_response(response)
    }

    fn signature_costs(settings: &Settings) -> SignatureCosts {
        SignatureCosts { bytes: settings.signature_bytes, sign: settings.sign_time, verify: settings.verify_time }
    }

    fn replica_digest(&self) -> Option<u64> {
        Some(self.machine.compute_digest())
    }

    fn describe_state(&self, _: &Settings) -> Option<String> {
        Some(self.machine.describe())
    }

    fn summary(&self) -> StateSummary {
        let role = if self.current.lock.is_some() { "locked" } else { "validator" };
        StateSummary::new(role, [("height", self.height().into()), ("round", self.current.round.into())])
    }
}
