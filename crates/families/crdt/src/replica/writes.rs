//! The write path for local operations. A replica prepares the operation, logs it, and syncs the log. Only then does the replica
//! apply the operation, reply to the client and propagate the operation to peers.

use super::super::types::dot::SEQUENCE_NUMBER_MAX;
use super::super::types::{Clock, Crdt, PrepareContext, PrepareResult, Request};
use super::message::{Envelope, Fact, Message, Record, Response};
use super::node::{Ctx, Replica};
use super::options::{Dissemination, Replication};
use quorate_engine::OpId;
use std::rc::Rc;

/// An operation that has been logged but is not durable yet.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct PendingWrite {
    /// The client request that caused the operation. `None` if the replica issued the operation on its own.
    pub(super) request_id: Option<OpId>,
    pub(super) envelope: Rc<Envelope>,
    /// The operation is durable once this many log records are synced.
    pub(super) required_durable_count: u64,
}

impl Replica {
    /// Delivers remote operations and starts client requests until neither is possible. Does nothing while a local operation is
    /// being synced, because that operation must be applied to the same state on which it was prepared.
    pub(super) fn make_progress(&mut self, ctx: &mut Ctx<'_>) {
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

    /// Prepares an operation, logs it, and starts a sync. The operation takes effect later, in [`Replica::complete_write`].
    pub(super) fn start_write(&mut self, ctx: &mut Ctx<'_>, request_id: Option<OpId>, request: &Request) -> PrepareResult<()> {
        let sequence_number = self.version_vector.count(self.origin) + 1;
        if sequence_number > SEQUENCE_NUMBER_MAX {
            return Err("the replica has run out of operation ids");
        }
        let (dot, config) = (self.origin.dot(sequence_number), &ctx.options().config);
        let wall_clock = if config.clock == Clock::Lamport { 0 } else { ctx.wall_clock() };
        let mut context = PrepareContext { dot, wall_clock, random_below: &mut |bound| ctx.choose(bound) };
        let prepared = self.state.prepare(config, request, &mut context)?;
        let envelope = Rc::new(Envelope { dot, causal_past: self.version_vector.clone(), operation: prepared });
        self.report_edit(ctx, &envelope, request);
        self.log_and_sync_write(ctx, request_id, envelope);
        Ok(())
    }

    pub(super) fn log_and_sync_write(&mut self, ctx: &mut Ctx<'_>, request_id: Option<OpId>, envelope: Rc<Envelope>) {
        self.append(ctx, Record::OwnOperation(request_id, Rc::clone(&envelope)));
        ctx.sync();
        self.pending_write = Some(Box::new(PendingWrite { request_id, envelope, required_durable_count: self.record_count }));
    }

    /// Applies a local operation that has become durable, replies to the client, and propagates the operation.
    pub(super) fn complete_write(&mut self, ctx: &mut Ctx<'_>, request_id: Option<OpId>, envelope: Rc<Envelope>) {
        let options = ctx.options();
        if let Some(request_id) = request_id {
            ctx.report_accepted(request_id, envelope.dot.to_update_id());
        }
        ctx.fact(Fact::TookEffect(Rc::clone(&envelope), request_id));
        let delta = (options.replication == Replication::Delta)
            .then(|| self.state.delta(&options.config, envelope.dot, &envelope.operation));
        self.state.apply(&options.config, envelope.dot, &envelope.operation);
        self.version_vector.extend_to(envelope.dot);
        self.handle_state_change(ctx);
        if let Some(data) = delta {
            self.deltas.push(options, (ctx.node(), self.deltas.session), self.with_version_vector(data));
        }
        if options.replication == Replication::Operation {
            self.operations.delivered.insert(envelope.dot, Rc::clone(&envelope));
        }
        if let Some(request_id) = request_id {
            ctx.reply(request_id, Response::Done);
        }
        if options.dissemination == Dissemination::Direct {
            self.send_to_neighbours(ctx, &envelope);
        }
    }

    /// Pushes a new local operation to all neighbours immediately, as a state, a delta or an operation.
    fn send_to_neighbours(&mut self, ctx: &mut Ctx<'_>, envelope: &Rc<Envelope>) {
        match ctx.options().replication {
            Replication::State => {
                let state = self.snapshot();
                ctx.neighbours().iter().for_each(|peer| ctx.send(peer, Message::Push(state.clone())));
            }
            Replication::Delta => ctx.neighbours().iter().for_each(|peer| self.send_delta(ctx, peer)),
            Replication::Operation => ctx.broadcast(Message::Operations(Rc::new(vec![Rc::clone(envelope)]))),
        }
    }
}
