//! Tests a client that asks in two rounds, against an actor that drops the replies of the actor that it embeds.

use quorate_engine::latency::Distribution;
use quorate_engine::setup::Setup;
use quorate_engine::simulate::{HistoryEntry, simulate};
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::workload::{PlannedOperation, Workload};
use quorate_engine::{
    Actor, ClientStep, Context, Embeds, Message, MessageKind, MessagePurpose, NoTimer, NodeId, OpId, SharedContent, Sink, Time,
    Wire,
};
use std::rc::Rc;

const NODES: u32 = 3;

/// Answers a request with the request plus the node's number. A client asks all nodes in two rounds and adds up the last answers.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Adder;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Hello(SharedContent<u32>);

impl Wire for Hello {
    fn encode(&self, sink: &mut impl Sink) {
        sink.add_size_and_digest(4, self.0.digest());
    }
}

impl Message for Hello {
    const KINDS: &'static [MessageKind] =
        &MessageKind::concat::<1>(&[], &[MessageKind { name: "hello", role: MessagePurpose::Heartbeat }]);

    fn kind(&self) -> usize {
        0
    }
}

impl Actor for Adder {
    type Options = ();
    type Message = Hello;
    type Timer = NoTimer;
    type Record = ();
    type Fact = ();
    type Request = u32;
    type Response = u32;
    type Monitor = ();

    fn new(_: NodeId, _: u32, (): &()) -> Adder {
        Adder
    }

    fn recover(&mut self, ctx: &mut Context<'_, Adder>, _: &[()]) {
        ctx.multicast(ctx.neighbours().iter(), Hello(SharedContent::new(7)));
    }

    fn message(&mut self, _: &mut Context<'_, Adder>, _: NodeId, Hello(content): Hello) {
        assert!(content.shares_allocation_with(&content.clone()));
    }

    fn timer(&mut self, _: &mut Context<'_, Adder>, _: NoTimer) {}

    fn request(&mut self, ctx: &mut Context<'_, Adder>, operation: OpId, request: u32) {
        // `FORWARDS_REPLIES_AND_REPORTS` is false, so this reply must not reach the client.
        ctx.embed::<Adder, ()>(|inner| inner.reply(operation, 1_000));
        ctx.attribute_to(operation);
        ctx.reply(operation, request + ctx.node().0);
    }

    fn request_targets((): &(), nodes: u32, _: &u32, _: NodeId, to: &mut Vec<NodeId>) {
        to.extend((0..nodes).map(NodeId));
    }

    fn on_replies((): &(), request: &u32, answers: &[(NodeId, u32)]) -> ClientStep<Adder> {
        match request {
            _ if answers.len() < NODES as usize => ClientStep::Wait,
            0 => ClientStep::Next(10),
            _ => ClientStep::Answer(answers.iter().map(|(_, answer)| answer).sum()),
        }
    }
}

impl Embeds<Adder> for Adder {
    const FORWARDS_REPLIES_AND_REPORTS: bool = false;

    fn inner_options(options: &()) -> &() {
        options
    }
    fn wrap_message(inner: Hello) -> Hello {
        inner
    }
    fn wrap_timer(inner: NoTimer) -> NoTimer {
        inner
    }
    fn wrap_record((): ()) {}
    fn wrap_fact((): ()) -> Option<()> {
        None
    }
    fn wrap_response(inner: u32) -> u32 {
        inner
    }
}

#[test]
fn only_the_replies_of_the_outer_actor_reach_the_client() {
    let setup = Setup { clients: 1, ..Setup::plain(1, NODES, SECOND, Distribution::Constant { ns: MILLISECOND }) };
    let planned = vec![PlannedOperation { at: Time(MILLISECOND), client: 0, to: NodeId(0), request: 0, timeout: None }];
    let run = simulate::<Adder>(&setup, &(), Workload { planned, make: Rc::new(|_, _| 0) }).unwrap();
    assert_eq!(run.answers, [(0, Some(10 + 11 + 12))]);
    assert!(matches!(run.history().next(), Some(HistoryEntry { answer: Some(33), .. })));
    assert_eq!((run.depths.len(), run.outcome.ledger.between_replicas().sent), (0, 6));
}
