//! The Scuttlebutt actor.

use super::checks::GapMonitor;
use super::message::{Delta, Fact, Message, Restarts, Round, Write};
use super::options::{Mistake, Options};
use super::selection::select_deltas;
use super::store::Store;
use crate::entry_log::{EntryLog, Record};
use quorate::objects::register::{Request, Response};
use quorate::prelude::*;
use quorate_engine::trace::list_briefly;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Node {
    store: Store,
    /// The sum of the hashes of the stored deltas.
    hash: u64,
    /// The highest version that this node has seen or assigned.
    clock: u32,
    log: EntryLog<Write>,
}

pub(super) type Ctx<'a> = Context<'a, Node>;

fn restarts_of(ctx: &Ctx<'_>) -> Restarts {
    Some(ctx.restarts()).filter(|count| *count > 0)
}

impl Node {
    pub(super) fn has_lost_disk(&self) -> bool {
        self.log.has_lost_disk()
    }

    /// Returns whether the delta was new. `operation` is `None` if it comes from a peer.
    fn apply(&mut self, ctx: &mut Ctx<'_>, delta: Delta, operation: Option<OpId>) -> bool {
        if !self.store.is_new(delta.id) {
            return false;
        }
        match operation {
            Some(operation) => ctx.report_accepted(operation, delta.id),
            None => ctx.report_applied(delta.id),
        }
        self.clock = self.clock.max(delta.id.number);
        self.hash = self.hash.wrapping_add(delta.wire_digest());
        if let Some(old) = self.store.insert(delta) {
            self.hash = self.hash.wrapping_sub(old.wire_digest());
            ctx.report_superseded(old.id, delta.id);
        }
        true
    }

    /// `restarts` is this node's count at the time of the digest that the deltas answer.
    fn merge(&mut self, ctx: &mut Ctx<'_>, deltas: &[Delta], restarts: Restarts) {
        if restarts != restarts_of(ctx) && ctx.options().mistake != Some(Mistake::AcceptsOldAnswers) {
            return;
        }
        let old_hash = self.hash;
        for delta in deltas {
            if self.apply(ctx, *delta, None) {
                ctx.fact(Fact::Learned(*delta));
            }
        }
        if self.hash != old_hash {
            ctx.report_digest(self.hash);
        }
    }
}

impl Actor for Node {
    type Options = Options;
    type Message = Message;
    type Timer = Round;
    type Record = Record<Write>;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = GapMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::checks::ACTION_CHECKS;
    const COST_CHECKS: CostChecks<Self> = super::costs::CHECKS;
    const STATE: &'static [StateVariable] = &[
        StateVariable::new("versions", "By owner, the highest version that the node has: its digest."),
        StateVariable::new("data", "By key, the value with the highest version among all owners."),
    ];

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Options) -> State {
        State::default()
            .with("versions", Datum::map(self.store.digest().iter().map(|id| (id.origin, id.number))))
            .with("data", Datum::map(self.store.values()))
    }

    fn new(_: NodeId, _: u32, _: &Options) -> Node {
        Node::default()
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record<Write>]) {
        for (operation, delta) in self.log.recover(ctx, records) {
            self.apply(ctx, delta, Some(operation));
        }
        ctx.fact(Fact::Started(self.store.deltas().copied().collect()));
        ctx.report_digest(self.hash);
        ctx.set_timer_within(Round, 1, ctx.options().interval);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            Request::Write(..) if self.has_lost_disk() => ctx.refuse(operation),
            Request::Write(key, value) => {
                self.clock = self.clock.saturating_add(1);
                let id = UpdateId { origin: ctx.node(), number: self.clock };
                self.log.append(ctx, (operation, Delta { id, key, value }));
            }
            Request::Read(key) => ctx.reply(operation, Response::Value(self.store.read(key))),
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        for (operation, delta) in self.log.synced(ctx, upto) {
            if self.apply(ctx, delta, Some(operation)) {
                ctx.fact(Fact::Wrote(delta));
                ctx.report_digest(self.hash);
                ctx.reply(operation, Response::Done);
            }
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, _: Round) {
        let neighbours = ctx.neighbours();
        if !neighbours.is_empty() {
            let peer = neighbours.get(ctx.choose(neighbours.len().into()) as u32);
            ctx.send(peer, Message::Digest { versions: self.store.digest(), restarts: restarts_of(ctx) });
        }
        ctx.set_timer(Round, ctx.options().interval);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Digest { versions, restarts: peer_restarts } => {
                let deltas = select_deltas(ctx, &self.store, &versions);
                ctx.send(
                    from,
                    Message::Reply { deltas, versions: self.store.digest(), restarts: restarts_of(ctx), peer_restarts },
                );
            }
            Message::Reply { deltas, versions, restarts, peer_restarts } => {
                self.merge(ctx, &deltas, peer_restarts);
                let deltas = select_deltas(ctx, &self.store, &versions);
                if !deltas.is_empty() {
                    ctx.send(from, Message::Deltas { deltas, peer_restarts: restarts });
                }
            }
            Message::Deltas { deltas, peer_restarts } => self.merge(ctx, &deltas, peer_restarts),
        }
    }

    fn describe_state(&self, _: &Options) -> Option<String> {
        Some(format!("{{{}}}", list_briefly(self.store.deltas().map(|delta| delta.id))))
    }

    fn replica_digest(&self) -> Option<u64> {
        Some(self.store.deltas().map(Delta::wire_digest).fold(0, u64::wrapping_add))
    }
}
