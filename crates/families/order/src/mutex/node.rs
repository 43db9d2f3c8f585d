//! The actor shared by all mutual exclusion algorithms. It serves client requests for the critical section one at a time.

use super::monitor::{Fact, MutualExclusionMonitor};
use super::options::Mistake;
use super::options::{self, Options};
use super::{AlgorithmContext, MutexAlgorithm};
use quorate::links::inspection::early_arrivals;
use quorate::prelude::*;
use quorate_engine::wait_causes::Delay;
use quorate_engine::waits::{begin_wait, end_wait};
use std::collections::VecDeque;

type Ctx<'a, A> = Context<'a, Node<A>>;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Request {
    /// Asks the node to enter the critical section once.
    Enter,
    /// Asks how many times the node has entered the critical section.
    EntryCount,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Response {
    /// The node has entered the critical section and left it again.
    Done,
    EntryCount(u64),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    /// Ends the node's time in the critical section.
    Leave,
    /// Retransmits unacknowledged messages.
    Resend,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum NodeState {
    /// Neither in the critical section nor waiting for it.
    Idle,
    Waiting,
    InCriticalSection,
    /// The node restarted after a crash and takes no further part.
    Withdrawn,
}

/// A node that runs the mutual exclusion algorithm `A` on behalf of its clients.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Node<A: MutexAlgorithm> {
    links: Links<A::Message>,
    algorithm: A,
    state: NodeState,
    /// Pending `Enter` operations, oldest first. The node is serving the first one.
    pending_operations: VecDeque<OpId>,
    /// Completed operations, kept so that a client retry does not cause a second entry.
    completed_operations: ChunkSet<OpId>,
}

impl<A: MutexAlgorithm> Node<A> {
    fn link_options(ctx: &Ctx<'_, A>) -> LinkOptions<Timer> {
        let options = ctx.options();
        LinkOptions {
            uses_acks: options.links == options::Links::Lossy,
            is_fifo: A::has_fifo_links(options),
            resend_interval: match options.mistake {
                Some(Mistake::ResendsTooSoon) => options.resend_interval / 4,
                Some(Mistake::ResendsTooLate) => options.resend_interval * 2,
                _ => options.resend_interval,
            },
            timer: Timer::Resend,
        }
    }

    /// Runs `handler` on the algorithm and sends the resulting messages. Messages to this node itself are handled immediately.
    fn run_algorithm(&mut self, ctx: &mut Ctx<'_, A>, handler: impl FnOnce(&mut A, &mut AlgorithmContext<'_, A>)) {
        let (node, options) = (ctx.node(), ctx.options());
        let mut algorithm_ctx = AlgorithmContext { node, node_count: ctx.nodes(), options, outbox: VecDeque::new() };
        handler(&mut self.algorithm, &mut algorithm_ctx);
        while let Some((to, message)) = algorithm_ctx.outbox.pop_front() {
            if to == node {
                self.algorithm.handle_message(&mut algorithm_ctx, node, message);
            } else {
                self.links.send(ctx, &Self::link_options(ctx), to, message);
            }
        }
    }

    /// If this node is idle, requests the critical section for the next pending operation. Then enters if the algorithm allows.
    fn request_and_try_enter(&mut self, ctx: &mut Ctx<'_, A>) {
        if self.state == NodeState::Idle && !self.pending_operations.is_empty() {
            self.state = NodeState::Waiting;
            ctx.fact(Fact::Requested);
            self.run_algorithm(ctx, A::request_entry);
        }
        if self.state == NodeState::Waiting && self.algorithm.may_enter(ctx.options()) {
            self.state = NodeState::InCriticalSection;
            self.algorithm.enter();
            end_wait(ctx, self.pending_operations[0]);
            ctx.fact(Fact::Entered);
            ctx.set_timer(Timer::Leave, ctx.options().hold_duration);
        }
    }

    fn leave(&mut self, ctx: &mut Ctx<'_, A>) {
        self.state = NodeState::Idle;
        ctx.fact(Fact::Left);
        if let Some(operation) = self.pending_operations.pop_front() {
            self.completed_operations.insert(operation);
            ctx.reply(operation, Response::Done);
        }
        self.run_algorithm(ctx, A::leave);
    }
}

impl<A: MutexAlgorithm> Actor for Node<A> {
    type Options = Options;
    type Message = Packet<A::Message>;
    type Timer = Timer;
    type Record = ();
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = MutualExclusionMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = A::ACTION_CHECKS;
    const COST_CHECKS: CostChecks<Self> = super::limits::checks();
    const STATE: &'static [StateVariable] = &[
        StateVariable::new("waiting", "The number of requests that the node has not finished."),
        StateVariable::new("is-inside", "Whether the node is in the critical section."),
        StateVariable::new("held-back", "The messages that the link layer keeps from the algorithm until earlier ones arrive."),
    ];

    quorate_engine::show_fields!();

    fn declared_state(&self, options: &Self::Options) -> State {
        let held_back = early_arrivals(&self.links).filter(|_| A::has_fifo_links(options));
        State::default()
            .with("waiting", self.pending_operations.len())
            .with("is-inside", self.state == NodeState::InCriticalSection)
            .with("held-back", Datum::list(held_back.map(|(from, kind)| format!("{kind} from {from}"))))
    }

    fn summary(&self) -> StateSummary {
        let role = match self.state {
            NodeState::Idle => "",
            NodeState::Waiting => "waiting to enter",
            NodeState::InCriticalSection => "in the critical section",
            NodeState::Withdrawn => "withdrawn",
        };
        let values = [("requests", self.pending_operations.len() as u64)];
        StateSummary::new(role, values).highlighted_if(self.state == NodeState::InCriticalSection)
    }

    fn new(node: NodeId, node_count: u32, _: &Options) -> Node<A> {
        Node {
            links: Links::default(),
            algorithm: A::new(node, node_count),
            state: NodeState::Idle,
            pending_operations: VecDeque::new(),
            completed_operations: ChunkSet::new(),
        }
    }

    fn adapts_resends(options: &Options) -> bool {
        options.adaptive_resend
    }

    /// The published algorithms assume no crashes. A restarted node has forgotten which permissions it granted, so it withdraws.
    fn recover(&mut self, ctx: &mut Ctx<'_, A>, _: &[()]) {
        if ctx.restarts() > 0 {
            self.state = NodeState::Withdrawn;
            ctx.fact(Fact::Withdrew);
        }
    }

    fn message(&mut self, ctx: &mut Ctx<'_, A>, from: NodeId, packet: Packet<A::Message>) {
        if self.state == NodeState::Withdrawn {
            return;
        }
        for message in self.links.receive(ctx, &Self::link_options(ctx), from, packet) {
            self.run_algorithm(ctx, |algorithm, algorithm_ctx| algorithm.handle_message(algorithm_ctx, from, message));
            self.request_and_try_enter(ctx);
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_, A>, timer: Timer) {
        match timer {
            Timer::Resend => self.links.resend(ctx, &Self::link_options(ctx)),
            Timer::Leave => {
                self.leave(ctx);
                self.request_and_try_enter(ctx);
            }
        }
    }

    fn request(&mut self, ctx: &mut Ctx<'_, A>, operation: OpId, request: Request) {
        match request {
            _ if self.state == NodeState::Withdrawn => {}
            Request::EntryCount => ctx.reply(operation, Response::EntryCount(self.completed_operations.len() as u64)),
            Request::Enter if self.completed_operations.contains(&operation) => ctx.reply(operation, Response::Done),
            Request::Enter if self.pending_operations.contains(&operation) => {}
            Request::Enter => {
                self.pending_operations.push_back(operation);
                begin_wait(ctx, operation, Delay::Lock);
                self.request_and_try_enter(ctx);
            }
        }
    }
}
