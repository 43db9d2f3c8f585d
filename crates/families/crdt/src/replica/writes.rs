//! The write path for local operations. A replica prepares the operation, logs it, and syncs the log. Only then does the replica
//! apply the operation, reply to the client and propagate the operation to peers.

use super::super::data::AnyCrdt;
use super::super::types::dot::SEQUENCE_NUMBER_MAX;
use super::super::types::{Clock, Crdt, PrepareContext, PrepareResult, Request};
use super::message::{Envelope, Fact, Message, Record, Response};
use super::node::{Ctx, Replica};
use super::options::{Dissemination, Replication};
use quorate_engine::OpId;
use std::rc::Rc;

/// The operations that are logged but not durable yet. They share one forced write.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct PendingWrite {
    /// Each operation with its client request, which is `None` if the replica issued the operation on its own.
    operations: Vec<(Option<OpId>, Rc<Envelope>)>,
    /// The operations are durable once this many log records are synced.
    pub(super) required_durable_count: u64,
}

/// A recorded edit needs exactly the state that its author saw, so it is forced separately.
pub(super) fn groups_writes(ctx: &Ctx<'_>) -> bool {
    ctx.options().refinements.group_commit && ctx.options().recording.is_none()
}

impl Replica {
    /// Delivers remote operations and starts client requests until neither is possible. Does nothing while a local operation is
    /// being synced, because that operation must be applied to the same state on which it was prepared.
    pub(super) fn make_progress(&mut self, ctx: &mut Ctx<'_>) {
        if self.pending_write.is_some() {
            return;
        }
        while self.pending_write.is_none() {
            let has_delivered = self.deliver_pending(ctx);
            let has_started = match &ctx.options().recording {
                Some(recording) => self.start_recorded_edit(ctx, recording),
                None => self.start_next_request(ctx),
            };
            if !has_delivered && !has_started {
                return;
            }
        }
        while !self.waiting_requests.is_empty() && groups_writes(ctx) {
            self.start_next_request(ctx);
        }
        ctx.sync();
    }

    /// Starts the oldest waiting request. Returns `false` if there is none.
    pub(super) fn start_next_request(&mut self, ctx: &mut Ctx<'_>) -> bool {
        let Some((request_id, request)) = self.waiting_requests.pop_front() else { return false };
        if let Err(reason) = self.start_write(ctx, Some(request_id), &request.data_request) {
            self.refuse(ctx, request_id, reason);
        }
        true
    }

    pub(super) fn refuse(&self, ctx: &mut Ctx<'_>, request_id: OpId, reason: &'static str) {
        ctx.fact(Fact::Refused(reason));
        ctx.refuse(request_id);
    }

    /// Prepares an operation and logs it. The caller starts the sync, after which [`Replica::complete_write`] applies it.
    pub(super) fn start_write(&mut self, ctx: &mut Ctx<'_>, request_id: Option<OpId>, request: &Request) -> PrepareResult<()> {
        let config = &ctx.options().config;
        let mut causal_past = self.version_vector.clone();
        if let Some((_, previous)) = self.pending_write.as_ref().and_then(|write| write.operations.last()) {
            causal_past.extend_to(previous.dot);
            if self.logged_state.is_none() {
                // This is the replica's first group, so `previous` is the only pending operation.
                self.logged_state.insert(Box::new(self.state.clone())).apply(config, previous.dot, &previous.operation);
            }
        }
        let sequence_number = causal_past.count(self.origin) + 1;
        if sequence_number > SEQUENCE_NUMBER_MAX {
            return Err("the replica has run out of operation ids");
        }
        let dot = self.origin.dot(sequence_number);
        let wall_clock = if config.clock == Clock::Lamport { 0 } else { ctx.wall_clock() };
        let mut context = PrepareContext { dot, wall_clock, random_below: &mut |bound| ctx.choose(bound) };
        let prepared = self.state_for_next_write().prepare(config, request, &mut context)?;
        let envelope = Rc::new(Envelope { dot, causal_past, operation: prepared });
        self.report_edit(ctx, &envelope, request);
        self.log_write(ctx, request_id, envelope);
        Ok(())
    }

    /// The state after all pending operations.
    pub(super) fn state_for_next_write(&self) -> &AnyCrdt {
        self.logged_state.as_deref().filter(|_| self.pending_write.is_some()).unwrap_or(&self.state)
    }

    pub(super) fn log_write(&mut self, ctx: &mut Ctx<'_>, request_id: Option<OpId>, envelope: Rc<Envelope>) {
        self.append(ctx, Record::OwnOperation(request_id, Rc::clone(&envelope)));
        let write = self.pending_write.get_or_insert_default();
        write.operations.push((request_id, envelope));
        write.required_durable_count = self.record_count;
    }

    /// Applies the local operations that have become durable, replies to their clients, and propagates them together.
    pub(super) fn complete_write(&mut self, ctx: &mut Ctx<'_>, write: &PendingWrite) {
        for (request_id, envelope) in &write.operations {
            self.apply_own_operation(ctx, *request_id, envelope);
        }
        if ctx.options().dissemination == Dissemination::Direct {
            self.send_to_neighbours(ctx, write);
        }
    }

    fn apply_own_operation(&mut self, ctx: &mut Ctx<'_>, request_id: Option<OpId>, envelope: &Rc<Envelope>) {
        let options = ctx.options();
        if let Some(request_id) = request_id {
            ctx.report_accepted(request_id, envelope.dot.to_update_id());
        }
        ctx.fact(Fact::TookEffect(Rc::clone(envelope), request_id));
        // No acknowledgement would ever free the deltas of a lone replica.
        let delta = (options.replication == Replication::Delta && ctx.nodes() > 1)
            .then(|| self.state.delta(&options.config, envelope.dot, &envelope.operation));
        self.state.apply(&options.config, envelope.dot, &envelope.operation);
        self.version_vector.extend_to(envelope.dot);
        self.handle_state_change(ctx);
        if let Some(data) = delta {
            self.deltas.push(options, (ctx.node(), self.deltas.session), self.with_version_vector(data));
        }
        if options.replication == Replication::Operation {
            self.operations.delivered.insert(envelope.dot, Rc::clone(envelope));
        }
        if let Some(request_id) = request_id {
            ctx.reply(request_id, Response::Done);
        }
    }

    /// Pushes new local operations to all neighbours immediately, as a state, a delta or a list of operations.
    fn send_to_neighbours(&mut self, ctx: &mut Ctx<'_>, write: &PendingWrite) {
        match ctx.options().replication {
            Replication::State => {
                let state = self.snapshot();
                ctx.neighbours().iter().for_each(|peer| ctx.send(peer, Message::Push(state.clone())));
            }
            Replication::Delta => ctx.neighbours().iter().for_each(|peer| self.send_delta(ctx, peer)),
            Replication::Operation => {
                let envelopes = write.operations.iter().map(|(_, envelope)| Rc::clone(envelope)).collect();
                ctx.broadcast(Message::Operations(Rc::new(envelopes)));
            }
        }
    }
}
