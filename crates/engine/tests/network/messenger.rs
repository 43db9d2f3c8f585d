//! A test protocol. Nodes send messages when a client tells them to, and report each received message as a fact (a statement that
//! tests can read).

use crate::support::{constant_ms, simulate_and_replay};
use quorate_engine::setup::{PlannedOperation, Setup};
use quorate_engine::simulate::Run;
use quorate_engine::time::MILLISECOND;
use quorate_engine::*;

/// A message of four bytes plus padding.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Payload {
    pub(crate) kind: PayloadKind,
    pub(crate) number: u32,
    pub(crate) padding: u16,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum PayloadKind {
    OneWay,
    Ping,
    Pong,
}

impl Wire for Payload {
    fn encode(&self, sink: &mut impl Sink) {
        sink.u32(self.number);
        (0..self.padding).for_each(|_| sink.u8(0));
    }
}

impl Message for Payload {
    const KINDS: &'static [MessageKind] =
        &[MessageKind::protocol("one-way"), MessageKind::protocol("ping"), MessageKind::protocol("pong")];

    fn kind(&self) -> usize {
        self.kind as usize
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Command {
    Send(NodeId),
    Broadcast,
    Multicast(Vec<NodeId>),
    /// Pings another node. The operation completes when the pong arrives.
    Call(NodeId),
    ReadClocks,
}

impl Wire for Command {
    fn encode(&self, sink: &mut impl Sink) {
        match self {
            Command::Send(to) | Command::Call(to) => to.encode(sink),
            Command::Multicast(to) => to.encode(sink),
            Command::Broadcast | Command::ReadClocks => {}
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Event {
    Received { from: NodeId, number: u32 },
    ClocksRead { wall: i64, elapsed: u64 },
}

impl Fact for Event {
    const KINDS: &'static [FactKind] = &[FactKind { name: "received", summary: "A message was received.", leads: false }];

    fn kind(&self) -> Option<usize> {
        matches!(self, Event::Received { .. }).then_some(0)
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Messenger {
    received_numbers: Vec<u32>,
}

impl Actor for Messenger {
    /// The number of padding bytes in each message.
    type Options = u16;
    type Message = Payload;
    type Timer = NoTimer;
    type Record = u32;
    type Fact = Event;
    type Request = Command;
    type Response = ();
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &u16) -> Messenger {
        Messenger { received_numbers: Vec::new() }
    }

    fn recover(&mut self, _: &mut Context<'_, Messenger>, _: &[u32]) {}

    fn message(&mut self, ctx: &mut Context<'_, Messenger>, from: NodeId, payload: Payload) {
        self.received_numbers.push(payload.number);
        match payload.kind {
            PayloadKind::OneWay => ctx.fact(Event::Received { from, number: payload.number }),
            PayloadKind::Ping => ctx.send(from, Payload { kind: PayloadKind::Pong, ..payload }),
            PayloadKind::Pong => ctx.reply(OpId(payload.number), ()),
        }
    }

    fn timer(&mut self, _: &mut Context<'_, Messenger>, timer: NoTimer) {
        match timer {}
    }

    fn request(&mut self, ctx: &mut Context<'_, Messenger>, operation: OpId, command: Command) {
        let payload = |kind| Payload { kind, number: operation.0, padding: *ctx.options() };
        match command {
            Command::Call(to) => return ctx.send(to, payload(PayloadKind::Ping)),
            Command::Send(to) => ctx.send(to, payload(PayloadKind::OneWay)),
            Command::Broadcast => ctx.broadcast(payload(PayloadKind::OneWay)),
            Command::Multicast(to) => ctx.multicast(to, payload(PayloadKind::OneWay)),
            Command::ReadClocks => {
                let readings = Event::ClocksRead { wall: ctx.wall_clock(), elapsed: ctx.monotonic_clock() };
                ctx.fact(readings);
            }
        }
        ctx.reply(operation, ());
    }
}

/// A full mesh with a latency of 10 ms, and one client per node.
pub(crate) fn cluster_setup(nodes: u32, seconds: u64) -> Setup {
    Setup { clients: nodes, ..Setup::plain(1, nodes, seconds * time::SECOND, constant_ms(10)) }
}

/// A command that the node's own client issues at `at_ns`, without latency.
pub(crate) fn command(at_ns: u64, node: u32, request: Command) -> PlannedOperation<Command> {
    PlannedOperation { at: Time(at_ns), client: node, to: NodeId(node), request, timeout: None }
}

pub(crate) fn send(at_ms: u64, from: u32, to: u32) -> PlannedOperation<Command> {
    command(at_ms * MILLISECOND, from, Command::Send(NodeId(to)))
}

/// Runs the commands, and checks that no message appears from nowhere and that the run can be replayed.
pub(crate) fn run_checked(setup: &Setup, padding: u16, commands: Vec<PlannedOperation<Command>>) -> Run<Messenger> {
    let run = simulate_and_replay::<Messenger>(setup, &padding, commands.into());
    let total = run.outcome.ledger.between_replicas();
    assert!(total.sent + total.duplicated >= total.delivered + total.lost(), "{total:?}");
    run
}

/// The received messages in order, as (time in ms, receiver, sender).
pub(crate) fn received(run: &Run<Messenger>) -> Vec<(u64, u32, u32)> {
    let receipt = |(at, receiver, event): &(Time, NodeId, Event)| match event {
        Event::Received { from, .. } => Some((at.0 / MILLISECOND, receiver.0, from.0)),
        Event::ClocksRead { .. } => None,
    };
    run.facts.iter().filter_map(receipt).collect()
}
