//! The actor, with the gateway, the replication between sites and the operator. `owner` has the path of an edit.

use super::clock::{HybridClock, Stamp};
use super::document::{Document, Version};
use super::invariants::{CLOCKS_LEARN, DECISIONS_CAUSED};
use super::message::{Case, Fact, Message, Record, Routed, Timer};
use super::object::{Request, Response};
use super::options::{Mistake, Settings, Strategy};
use super::owner::Edits;
use super::promises::OnDisk;
use super::transport::{Topic, Transport};
use super::{Ctx, OPERATOR};
use crate::log_audit::DurableLogs;
use quorate::deadlines::TimerQueue;
use quorate::prelude::*;
use std::rc::Rc;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Node {
    pub(super) clock: HybridClock,
    pub(super) transport: Transport,
    pub(super) documents: ChunkMap<u32, Document>,
    pub(super) edits: Edits,
    /// The timestamp of each finished edit, or `None` if it was rejected.
    pub(super) results: ChunkMap<OpId, Option<Stamp>>,
    /// The operator's open cases, each with the node that asked.
    deciding: TimerQueue<(Case, NodeId), Timer>,
    approved: ChunkSet<Case>,
}

impl Actor for Node {
    type Options = Settings;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = DurableLogs<Record>;

    const ACTION_CHECKS: &'static [ActionCheck<Node>] =
        &[ActionCheck::durable_promises::<OnDisk>(), CLOCKS_LEARN, DECISIONS_CAUSED];

    quorate_engine::show_fields!();

    fn new(_: NodeId, _: u32, _: &Settings) -> Node {
        Node {
            clock: HybridClock::default(),
            transport: Transport::new(),
            documents: ChunkMap::new(),
            edits: Edits::new(),
            results: ChunkMap::new(),
            deciding: TimerQueue::new(Timer::Decide),
            approved: ChunkSet::new(),
        }
    }

    fn adapts_resends(settings: &Settings) -> bool {
        settings.adaptive_resend
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        self.transport.outbox = Outbox::recovered(records);
        for record in records {
            self.apply(ctx, record);
        }
        if ctx.options().mistake == Some(Mistake::OwnerForgetsEdits) {
            self.results.clear();
        }
        let siblings: Vec<Rc<Version>> = self.documents.values().flat_map(|document| &document.siblings).cloned().collect();
        for version in siblings {
            if version.dot.author == ctx.node() {
                self.replicate(ctx, &version);
            }
            self.escalate_conflict(ctx, version.key);
        }
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        let (options, gateway, stamp) = (ctx.options(), ctx.node(), self.clock.tick(ctx));
        let routed = Routed { request, stamp, schema: options.schema_of(gateway), operation, gateway, based_on: None };
        self.transport.ask(ctx, Topic::Request(operation), options.local_owner(gateway, request.key), Message::Route(routed));
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Route(routed) => self.handle_route(ctx, routed),
            Message::Written { stamp, operation } => {
                self.clock.learn(ctx, stamp);
                self.answer_client(ctx, operation, Some(Response::Done));
            }
            Message::Rejected { operation } => self.answer_client(ctx, operation, None),
            Message::Found { items, operation } => self.answer_client(ctx, operation, Some(Response::Found(items))),
            Message::Replicate(version) => self.handle_replicate(ctx, from, version),
            Message::Stored { key, number } => {
                if number >= self.document(key).vector.count(ctx.node()) {
                    self.transport.mark_answered(ctx, Topic::Replica { key, peer: from });
                }
            }
            Message::Escalate(case) => self.handle_escalate(ctx, from, case),
            Message::Approve(case) => self.handle_approve(ctx, case),
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::EditDone => self.finish_edit(ctx),
            Timer::Resend => ctx.repeating(|ctx| self.transport.resend(ctx)),
            Timer::Decide => {
                let (case, owner) = self.deciding.pop(ctx);
                self.log(ctx, Record::Approved(case));
                self.transport.outbox.send(ctx, owner, Message::Approve(case));
            }
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.transport.outbox.synced(ctx, upto);
    }

    fn summary(&self) -> StateSummary {
        let role = match self.edits.activity() {
            Some(activity) => activity,
            None if self.deciding.first().is_some() => "deciding",
            None if self.documents.values().any(Document::has_conflict) => "concurrent versions",
            None => return StateSummary::default(),
        };
        StateSummary::new(role, []).highlighted_if(true)
    }

    fn reads_clocks(_: &Settings) -> bool {
        true
    }
}

impl Node {
    pub(super) fn document(&mut self, key: u32) -> &mut Document {
        self.documents.entry(key).or_default()
    }

    /// Applies and appends a record if it is new, and returns whether it was.
    pub(super) fn log(&mut self, ctx: &mut Ctx<'_>, record: Record) -> bool {
        let is_new = self.apply(ctx, &record);
        if is_new {
            self.transport.outbox.append(ctx, record);
        }
        is_new
    }

    fn apply(&mut self, ctx: &Ctx<'_>, record: &Record) -> bool {
        match record {
            Record::Version(version) => {
                self.clock.learn(ctx, version.stamp);
                if let Some((operation, _)) = version.origin.filter(|_| version.dot.author == ctx.node()) {
                    self.results.insert(operation, Some(version.stamp));
                }
                self.document(version.key).insert(version)
            }
            Record::Rejected(operation) => self.results.insert(*operation, None).is_none(),
            Record::Approved(case) => self.approved.insert(*case),
        }
    }

    fn answer_client(&mut self, ctx: &mut Ctx<'_>, operation: OpId, response: Option<Response>) {
        if self.transport.mark_answered(ctx, Topic::Request(operation)) {
            match response {
                Some(response) => ctx.reply(operation, response),
                None => ctx.refuse(operation),
            }
        }
    }

    pub(super) fn replicate(&mut self, ctx: &mut Ctx<'_>, version: &Rc<Version>) {
        for peer in ctx.options().owners(version.key).filter(|owner| *owner != version.dot.author) {
            self.transport.ask(ctx, Topic::Replica { key: version.key, peer }, peer, Message::Replicate(version.clone()));
        }
    }

    fn handle_replicate(&mut self, ctx: &mut Ctx<'_>, author: NodeId, version: Rc<Version>) {
        let (key, number) = (version.key, version.dot.number);
        if self.log(ctx, Record::Version(version)) && self.document(key).has_conflict() {
            ctx.fact(Fact::WriteWriteConflict { items: self.document(key).value(ctx.options()) });
            self.escalate_conflict(ctx, key);
        }
        match ctx.options().mistake {
            Some(Mistake::StoredBeforeSync) => ctx.send(author, Message::Stored { key, number }),
            _ => self.transport.outbox.send(ctx, author, Message::Stored { key, number }),
        }
        self.start_edit(ctx, key);
    }

    /// Whether the document's edits wait for the operator.
    pub(super) fn is_frozen(&self, options: &Settings, key: u32) -> bool {
        options.strategy == Strategy::Escalate && self.documents.get(&key).is_some_and(Document::has_conflict)
    }

    /// Only the home site escalates, since two merges would conflict again.
    fn escalate_conflict(&mut self, ctx: &mut Ctx<'_>, key: u32) {
        if self.is_frozen(ctx.options(), key) && ctx.options().home(key) == ctx.node() {
            let number = self.document(key).vector.count(ctx.node()) + 1;
            self.escalate(ctx, Case::Merge { key, number });
        }
    }

    pub(super) fn escalate(&mut self, ctx: &mut Ctx<'_>, case: Case) {
        if !self.transport.is_asking(Topic::Case(case)) {
            self.transport.ask(ctx, Topic::Case(case), OPERATOR, Message::Escalate(case));
        }
    }

    fn handle_escalate(&mut self, ctx: &mut Ctx<'_>, owner: NodeId, case: Case) {
        if self.approved.contains(&case) {
            self.transport.outbox.send(ctx, owner, Message::Approve(case));
        } else if !self.deciding.contains((case, owner)) {
            let delay = ctx.draw(&ctx.options().operator_delay);
            self.deciding.set(ctx, (case, owner), delay);
        }
    }

    fn handle_approve(&mut self, ctx: &mut Ctx<'_>, case: Case) {
        if self.transport.mark_answered(ctx, Topic::Case(case)) {
            match case {
                Case::Policy(operation) => self.enqueue_approved(ctx, operation),
                Case::Merge { key, .. } => self.write_merge(ctx, key),
            }
        }
    }
}
