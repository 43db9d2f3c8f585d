//! Judges the serving side of a replica by the requests and the replies that it has received.

use crate::services::Replica;
use crate::services::messages::{Access, Msg, Request, Status};
use crate::services::options::{Edge, Service};
use quorate::invariants::{Input, Reply, Step};
use quorate::prelude::*;

pub(super) const CHECK: ActionCheck<Replica> = ActionCheck::invariant::<Answers>(
    "answers-earned",
    "a replica answers each request once, and serves it only after its required calls were served; it keeps its queue-limit, \
     passes deadlines on, and takes nothing new while it drains",
);

/// A caller, its call and the number of the attempt.
type AttemptId = (NodeId, u64, u32);

/// The unanswered requests of one operation at a replica that makes calls.
#[derive(Default)]
struct Progress {
    request_count: u32,
    /// The longest time for which one of their callers waits.
    timeout_max: Nanos,
    /// By edge: the served calls on which no answer has relied yet.
    served_counts: Vec<u32>,
}

#[derive(Default)]
struct Server {
    is_draining: bool,
    /// The operation of each unanswered attempt, and the number of its copies.
    open: ChunkMap<AttemptId, (OpId, u32)>,
    /// The attempts that are not idempotent, and whether each was the read of an optimistic one.
    seen: ChunkSet<(AttemptId, bool)>,
    /// The most attempts that were open when a further one arrived.
    open_count_max: usize,
    operations: ChunkMap<OpId, Progress>,
    /// The operation and the edge of each required call that has not been served.
    calls: ChunkMap<u64, (OpId, usize)>,
}

fn is_required(edge: &Edge) -> bool {
    !edge.options.optional && edge.options.probability >= 1.0
}

impl Server {
    fn admit(&mut self, service: &Service, operation: OpId, timeout: Option<Nanos>) {
        if !service.edges.is_empty() {
            let progress = self.operations.entry(operation).or_default();
            progress.request_count += 1;
            progress.timeout_max = progress.timeout_max.max(timeout.unwrap_or(Nanos::MAX));
            progress.served_counts.resize(service.edges.len(), 0);
        }
    }

    fn note_attempt(&mut self, step: &Step<'_, Replica>, from: NodeId, request: &Request) {
        let (settings, id) = (step.options, (from, request.call, request.attempt));
        let is_idempotent = settings.service_of(from).edges[settings.edge_between(from, step.node)].options.idempotent;
        let is_new = is_idempotent || self.seen.insert((id, request.access == Access::Read));
        if is_new && (!self.is_draining || matches!(request.access, Access::Write(_))) {
            self.open_count_max = self.open_count_max.max(self.open.len());
            self.open.entry(id).or_insert((request.work.operation, 0)).1 += 1;
            self.admit(settings.service_of(step.node), request.work.operation, request.timeout);
        }
    }

    fn check_answer(&mut self, step: &Step<'_, Replica>, operation: OpId, is_served: bool) -> Result<(), String> {
        let service = step.options.service_of(step.node);
        let Some(progress) = self.operations.get_mut(&operation) else {
            // A request that waits for its calls may have neither a worker nor a place in the queue, so only these are limited.
            let (count, limit) = (self.open_count_max, service.options.workers as usize + service.options.queue_limit);
            return if count <= limit { Ok(()) } else { Err(format!("it has kept {count} requests, with room for {limit}")) };
        };
        for (edge, count) in service.edges.iter().zip(&mut progress.served_counts) {
            let needed = if is_served && is_required(edge) { edge.options.fanout } else { 0 };
            let callee = step.options.services[edge.callee].name;
            *count = count.checked_sub(needed).ok_or_else(|| format!("{callee} has served {count} of its {needed} calls"))?;
        }
        progress.request_count -= 1;
        if progress.request_count == 0 {
            self.operations.remove(&operation);
        }
        Ok(())
    }

    fn check_call(&mut self, step: &Step<'_, Replica>, to: NodeId, request: &Request) -> Result<(), String> {
        let (service, edge) = (step.options.service_of(step.node), step.options.edge_between(step.node, to));
        if is_required(&service.edges[edge]) {
            self.calls.insert(request.call, (request.work.operation, edge));
        }
        let progress = service.options.enforce_deadlines.then(|| self.operations.get(&request.work.operation)).flatten();
        match progress.filter(|progress| request.timeout.unwrap_or(Nanos::MAX) > progress.timeout_max) {
            Some(progress) => Err(format!("it does not pass on that its caller waits for only {}", Time(progress.timeout_max))),
            None => Ok(()),
        }
    }
}

#[derive(Default)]
struct Answers(Vec<Server>);

impl Answers {
    /// `None` once a node is byzantine.
    fn server(&mut self, step: &Step<'_, Replica>) -> Option<&mut Server> {
        self.0.resize_with(step.nodes as usize, Server::default);
        step.byzantine.is_empty().then(|| &mut self.0[step.node.index()])
    }
}

impl Invariant<Replica> for Answers {
    fn note(&mut self, step: &Step<'_, Replica>, input: &Input<'_, Replica>) {
        let Some(server) = self.server(step) else { return };
        match *input {
            Input::Restart { .. } => *server = Server::default(),
            Input::Request(operation, _) => server.admit(step.options.service_of(step.node), operation, None),
            Input::Message(from, Msg::Call(request) | Msg::Resend(request)) => server.note_attempt(step, from, request),
            Input::Message(_, Msg::Reply { call, status: Status::Served, .. }) => {
                if let Some((operation, edge)) = server.calls.remove(call)
                    && let Some(progress) = server.operations.get_mut(&operation)
                {
                    progress.served_counts[edge] += 1;
                }
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Replica>, to: NodeId, message: &Msg) -> Result<(), String> {
        let Some(server) = self.server(step) else { return Ok(()) };
        match *message {
            Msg::Reply { call, attempt, status } => {
                let id = (to, call, attempt);
                let (operation, count) = server.open.remove(&id).ok_or("it has answered that attempt, or must not take it")?;
                server.open.extend((count > 1).then_some((id, (operation, count - 1))));
                server.check_answer(step, operation, status == Status::Served)
            }
            Msg::Call(ref request @ Request { attempt: 1, access: Access::Plain | Access::Read, .. }) => {
                server.check_call(step, to, request)
            }
            Msg::Draining => {
                server.is_draining = true;
                Ok(())
            }
            Msg::Declined { .. } if !server.is_draining => Err("it does not drain".to_string()),
            Msg::Connected if server.is_draining => Err("it drains".to_string()),
            _ => Ok(()),
        }
    }

    fn check_reply(&mut self, step: &Step<'_, Replica>, reply: &Reply<'_, Replica>) -> Result<(), String> {
        self.server(step).map_or(Ok(()), |server| server.check_answer(step, reply.operation, true))
    }
}
