//! Remote procedure calls that are repeated until the peer answers or counts as failed. All calls of a node share one timer.

use crate::timing::round_trip;
use quorate::options::conditions::{Condition, custom};
use quorate::prelude::*;
use std::collections::VecDeque;

#[derive(Clone, Copy, Default, Debug, Options)]
pub(crate) struct RpcOptions {
    /// How long a node waits for an answer before it repeats its request.
    #[option(name = "rpc-timeout", default = "500ms", tunes = ResendInterval)]
    pub(crate) timeout: Nanos,
    /// The number of unanswered requests after which the peer counts as failed.
    #[option(name = "rpc-attempts", default = 3, range = 1..=100)]
    pub(crate) attempts: u32,
}

impl RpcOptions {
    /// The time until a silent peer counts as failed.
    pub(crate) fn failure_time(self) -> Nanos {
        self.timeout * u64::from(self.attempts)
    }
}

/// The promise that only faults make a live peer count as failed.
pub(crate) fn awaits_answers() -> Condition {
    custom("rpc-timeout times rpc-attempts above the round trip", |scope| {
        scope.number("rpc-timeout") * scope.number("rpc-attempts") > round_trip(scope)
    })
}

/// An actor that makes calls. It must drain [`Calls::pop_failed`] when [`Caller::RPC_TIMER`] fires.
pub(crate) trait Caller: Actor {
    const RPC_TIMER: Self::Timer;

    fn rpc_options(options: &Self::Options) -> RpcOptions;
}

/// Pairs an answer with its request. Unique for each caller, even across restarts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Wire)]
pub(crate) struct CallId(u64);

/// Padded to the length of a hash, which diagrams leave out.
impl std::fmt::Debug for CallId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:015}", self.0)
    }
}

/// The open calls of a node. `P` is the purpose of a call: the state with which the caller continues.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Calls<M, P> {
    ids: IdGenerator,
    open: ChunkMap<CallId, OpenCall<M, P>>,
    /// Ascending, on the monotonic clock. May include calls that have been answered.
    deadlines: VecDeque<(u64, CallId)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct OpenCall<M, P> {
    to: NodeId,
    request: M,
    attempt_count: u32,
    purpose: P,
}

impl<M, P> Default for Calls<M, P> {
    fn default() -> Self {
        Calls { ids: IdGenerator::default(), open: ChunkMap::new(), deadlines: VecDeque::new() }
    }
}

impl<M: Clone, P> Calls<M, P> {
    pub(crate) fn start<A: Caller<Message = M>>(
        &mut self,
        ctx: &mut Context<'_, A>,
        to: NodeId,
        purpose: P,
        request: impl FnOnce(CallId) -> M,
    ) -> CallId {
        let id = CallId(self.ids.next(ctx));
        if self.deadlines.is_empty() {
            ctx.set_timer(A::RPC_TIMER, A::rpc_options(ctx.options()).timeout);
        }
        self.send(ctx, id, OpenCall { to, request: request(id), attempt_count: 0, purpose });
        id
    }

    fn send<A: Caller<Message = M>>(&mut self, ctx: &mut Context<'_, A>, id: CallId, call: OpenCall<M, P>) {
        ctx.send(call.to, call.request.clone());
        self.deadlines.push_back((ctx.monotonic_clock() + A::rpc_options(ctx.options()).timeout, id));
        self.open.insert(id, OpenCall { attempt_count: call.attempt_count + 1, ..call });
    }

    /// Closes a call. Returns `None` for a duplicated or late answer.
    pub(crate) fn finish<A: Caller>(&mut self, ctx: &mut Context<'_, A>, id: CallId) -> Option<P> {
        let call = self.open.remove(&id)?;
        if self.open.is_empty() {
            self.clear(ctx);
        }
        Some(call.purpose)
    }

    /// Abandons all calls and frees their memory, since most nodes of a large network are idle.
    pub(crate) fn clear<A: Caller>(&mut self, ctx: &mut Context<'_, A>) {
        *self = Calls { ids: self.ids, ..Calls::default() };
        ctx.cancel_timer(A::RPC_TIMER);
    }

    /// Repeats overdue requests, and returns the next call that has no attempts left.
    pub(crate) fn pop_failed<A: Caller<Message = M>>(&mut self, ctx: &mut Context<'_, A>) -> Option<(NodeId, P)> {
        let now = ctx.monotonic_clock();
        while let Some(&(deadline, id)) = self.deadlines.front() {
            if deadline > now && self.open.contains_key(&id) {
                ctx.set_timer(A::RPC_TIMER, deadline - now);
                break;
            }
            self.deadlines.pop_front();
            match self.open.remove(&id) {
                Some(call) if call.attempt_count < A::rpc_options(ctx.options()).attempts => {
                    ctx.repeating(|ctx| self.send(ctx, id, call))
                }
                Some(call) => return Some((call.to, call.purpose)),
                None => {}
            }
        }
        None
    }

    pub(crate) fn awaits(&self, peer: NodeId) -> bool {
        self.open.values().any(|call| call.to == peer)
    }

    pub(crate) fn purposes(&self) -> impl Iterator<Item = &P> {
        self.open.values().map(|call| &call.purpose)
    }
}
