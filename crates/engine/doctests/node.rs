// The scaffolding that the examples in the documentation include.
//
// An example implements `Handlers` for `Node`, and runs it in a `Cluster`. It may replace any type of `defaults` with its own or
// with one of `samples`, because a named item shadows a glob import. It cannot use the derives: their code names the crate
// `quorate`, and an example that declares that name cannot be compiled together with the others.

use defaults::*;
use quorate_engine::fault::{Fault, ScheduledFault, UnsyncedTail};
use quorate_engine::latency::{Distribution, RandomDuration};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::setup::{DiskGroup, PlannedOperation, Setup};
use quorate_engine::simulate::Run;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::{Actor, Context, Nanos, NodeId, NodeSet, OpId, SingleTimer, Time};

mod defaults {
    pub(super) type Settings = ();
    pub(super) type Message = quorate_engine::NoMessage;
    pub(super) type Fact = ();
    pub(super) type NodeMonitor = ();

    #[derive(Clone, PartialEq, Eq, Hash, Default)]
    pub(super) struct Node;
}

/// These are not the defaults, because an example that does not use them compiles faster.
mod samples {
    use quorate_engine::{MessageKind, Sink, Wire};

    #[derive(Clone, PartialEq, Eq, Hash, Debug)]
    pub(super) enum Message {
        Ping,
        Pong,
        Update(u64),
    }

    impl Wire for Message {
        fn encode(&self, sink: &mut impl Sink) {
            match *self {
                Message::Ping => sink.u8(0),
                Message::Pong => sink.u8(1),
                Message::Update(value) => (2_u8, value).encode(sink),
            }
        }
    }

    impl quorate_engine::Message for Message {
        const KINDS: &'static [MessageKind] = &[MessageKind::protocol("message")];

        fn kind(&self) -> usize {
            0
        }
    }

    #[derive(Clone, PartialEq, Eq, Hash, Debug)]
    pub(super) enum Fact {
        Answered { by: quorate_engine::NodeId },
        Elected { term: u64 },
        TimedOut,
    }

    impl quorate_engine::Fact for Fact {}
}

/// The handlers of `Actor`, with empty defaults.
trait Handlers: Actor {
    fn recover(&mut self, _: &mut Context<'_, Self>, _: &[u64]) {}
    fn message(&mut self, _: &mut Context<'_, Self>, _: NodeId, _: Message) {}
    fn timer(&mut self, _: &mut Context<'_, Self>, _: SingleTimer) {}
    fn request(&mut self, _: &mut Context<'_, Self>, _: OpId, _: u64) {}
}

impl Actor for Node {
    type Options = Settings;
    type Message = Message;
    type Timer = SingleTimer;
    type Record = u64;
    type Fact = Fact;
    type Request = u64;
    type Response = u64;
    type Monitor = NodeMonitor;

    fn new(_: NodeId, _: u32, _: &Settings) -> Node {
        Node::default()
    }

    fn recover(&mut self, ctx: &mut Context<'_, Node>, records: &[u64]) {
        Handlers::recover(self, ctx, records);
    }

    fn message(&mut self, ctx: &mut Context<'_, Node>, from: NodeId, message: Message) {
        Handlers::message(self, ctx, from, message);
    }

    fn timer(&mut self, ctx: &mut Context<'_, Node>, timer: SingleTimer) {
        Handlers::timer(self, ctx, timer);
    }

    fn request(&mut self, ctx: &mut Context<'_, Node>, operation: OpId, request: u64) {
        Handlers::request(self, ctx, operation, request);
    }
}

/// A run of one second. A message between nodes takes 10 ms, a forced write takes 2 ms, and clients have no latency.
struct Cluster {
    setup: Setup,
    operations: Vec<PlannedOperation<u64>>,
}

impl Cluster {
    fn new(nodes: u32) -> Cluster {
        let mut setup = Setup::plain(1, nodes, SECOND, Distribution::Constant { ns: 10 * MILLISECOND });
        let sync = Some(RandomDuration::constant(2 * MILLISECOND));
        setup.disks.push(DiskGroup { nodes: NodeSet::range(0, nodes), sync, capacity_bytes: None });
        Cluster { setup, operations: Vec::new() }
    }

    /// Adds a client that sends one request.
    fn request(mut self, at_ms: u64, to: NodeId, request: u64) -> Cluster {
        let (at, client) = (Time(at_ms * MILLISECOND), self.setup.clients);
        self.operations.push(PlannedOperation { at, client, to, request, timeout: None });
        self.setup.clients += 1;
        self
    }

    /// Faults must be added in order of time.
    fn fault(mut self, at_ms: u64, fault: Fault) -> Cluster {
        self.setup.faults.push(ScheduledFault::new(Time(at_ms * MILLISECOND), fault));
        self
    }

    fn crash(self, at_ms: u64, node: NodeId) -> Cluster {
        self.fault(at_ms, Fault::Crash(NodeSet::one(node), UnsyncedTail::Lost))
    }

    fn restart(self, at_ms: u64, node: NodeId) -> Cluster {
        self.fault(at_ms, Fault::Restart(NodeSet::one(node)))
    }

    /// Uses the precompiled engine, since compiling the engine for each example would take seconds.
    fn run(self, settings: &Settings) -> Run<Node> {
        quorate_engine::erased::simulate(&self.setup, settings, self.operations.into()).expect("the run ends normally")
    }
}
