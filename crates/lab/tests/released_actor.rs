//! Tests backward compatibility: the engine still calls an actor that overrides trait items by their names in version 0.1.

use quorate_engine::latency::Distribution;
use quorate_engine::setup::Setup;
use quorate_engine::simulate::{Exchange, simulate};
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::workload::{Planned, Workload};
use quorate_engine::{Actor, Content, Context, Embeds, Heard, Kind, Message, NoTimer, NodeId, OpId, Role, Sink, Time, Wire};
use std::rc::Rc;

const NODES: u32 = 3;

/// Answers a request with the request plus the node's number. A client asks all nodes in two rounds and adds up the last answers.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Adder;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Hello(Content<u32>);

impl Wire for Hello {
    fn encode(&self, sink: &mut impl Sink) {
        sink.known(4, self.0.digest());
    }
}

impl Message for Hello {
    const KINDS: &'static [Kind] = &Kind::after::<1>(&[], &[Kind { name: "hello", role: Role::Heartbeat }]);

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
        ctx.multicast(ctx.peers().iter(), Hello(Content::new(7)));
    }

    fn message(&mut self, _: &mut Context<'_, Adder>, _: NodeId, Hello(content): Hello) {
        assert!(content.same(&content.clone()));
    }

    fn timer(&mut self, _: &mut Context<'_, Adder>, _: NoTimer) {}

    fn request(&mut self, ctx: &mut Context<'_, Adder>, operation: OpId, request: u32) {
        // `SPEAKS` is false, so this reply must not reach the client.
        ctx.embed::<Adder, ()>(|inner| inner.reply(operation, 1_000));
        ctx.rejoin(operation);
        ctx.reply(operation, request + ctx.node().0);
    }

    fn ask((): &(), nodes: u32, _: &u32, _: NodeId, to: &mut Vec<NodeId>) {
        to.extend((0..nodes).map(NodeId));
    }

    fn heard((): &(), request: &u32, answers: &[(NodeId, u32)]) -> Heard<Adder> {
        match request {
            _ if answers.len() < NODES as usize => Heard::Wait,
            0 => Heard::Next(10),
            _ => Heard::Answer(answers.iter().map(|(_, answer)| answer).sum()),
        }
    }

    fn told(_: &u32, response: &u32) -> Option<(u32, u64)> {
        Some((0, u64::from(*response)))
    }
}

impl Embeds<Adder> for Adder {
    const SPEAKS: bool = false;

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
fn an_actor_with_the_released_names_runs() {
    let setup = Setup { clients: 1, ..Setup::plain(1, NODES, SECOND, Distribution::Constant { ns: MILLISECOND }) };
    let planned = vec![Planned { at: Time(MILLISECOND), client: 0, to: NodeId(0), request: 0, timeout: None }];
    let run = simulate::<Adder>(&setup, &(), Workload { planned, make: Rc::new(|_, _| 0) }).unwrap();
    assert_eq!(run.answers, [(0, Some(10 + 11 + 12))]);
    assert!(matches!(run.history().next(), Some(Exchange { answer: Some(33), .. })));
    assert_eq!((run.depths.len(), run.outcome.ledger.between_replicas().sent), (0, 6));
}
