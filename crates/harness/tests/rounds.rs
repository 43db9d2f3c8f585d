//! Tests quorum rounds on the engine. Node `i` answers `10 * i` ms after a request, so the answers arrive in the order of the nodes.

use quorate::prelude::*;
use quorate_engine::fault::{Fault, Partition, ScheduledFault};
use quorate_engine::latency::Distribution;
use quorate_engine::setup::{PlannedOperation, Setup};
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::{NodeSet, erased};

#[derive(Clone)]
struct Question {
    members: &'static [u32],
    quorum: Quorum,
    /// The round also waits until the numbers of the answering nodes add up to this.
    weight_min: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
enum Message {
    Ask,
    Answer,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
enum Timer {
    Answer,
    Repeat,
}

#[derive(Clone, PartialEq, Eq, Hash, Default)]
struct Node {
    rounds: Rounds<(), OpId, Message, ()>,
}

impl Actor for Node {
    type Options = Question;
    type Message = Message;
    type Timer = Timer;
    type Record = ();
    type Fact = ();
    type Request = ();
    type Response = Vec<u32>;
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &Question) -> Node {
        Node::default()
    }

    fn recover(&mut self, _: &mut Context<'_, Node>, _: &[()]) {}

    fn request(&mut self, ctx: &mut Context<'_, Node>, operation: OpId, (): ()) {
        let Question { members, quorum, .. } = *ctx.options();
        self.rounds.begin_among(ctx, members.iter().copied().map(NodeId), quorum, (), operation, Message::Ask);
        // Node 6 answers although it may not be a member.
        ctx.send(NodeId(6), Message::Ask);
        ctx.set_timer(Timer::Repeat, SECOND);
    }

    fn message(&mut self, ctx: &mut Context<'_, Node>, from: NodeId, message: Message) {
        if message == Message::Ask {
            return ctx.set_timer(Timer::Answer, u64::from(ctx.node().0 % 6) * 10 * MILLISECOND);
        }
        let is_enough =
            |_: &OpId, answers: &BTreeMap<NodeId, ()>| answers.keys().map(|node| node.0).sum::<u32>() >= ctx.options().weight_min;
        if let Some((operation, answers)) = self.rounds.answer_if(&(), from, (), is_enough) {
            ctx.reply(operation, answers.keys().map(|node| node.0).collect());
        }
    }

    fn timer(&mut self, ctx: &mut Context<'_, Node>, timer: Timer) {
        match timer {
            Timer::Answer => ctx.send(NodeId(0), Message::Answer),
            Timer::Repeat => self.rounds.repeat(ctx),
        }
    }
}

/// Node 0 asks while node 5 is cut off. Returns the nodes whose answers ended the round, and the number of requests that were sent.
fn ask(members: &'static [u32], quorum: Quorum, weight_min: u32) -> (Vec<u32>, u64) {
    let cut_off = NodeSet::one(NodeId(5));
    let sides = Partition::Groups(vec![NodeSet::range(0, 7).without(&cut_off), cut_off]);
    let faults =
        vec![ScheduledFault::new(Time(0), Fault::Partition(0, sides)), ScheduledFault::new(Time(SECOND / 2), Fault::Heal(0))];
    let setup = Setup { clients: 1, faults, ..Setup::plain(1, 7, 3 * SECOND, Distribution::Constant { ns: MILLISECOND }) };
    let operation = PlannedOperation { at: Time(MILLISECOND), client: 0, to: NodeId(0), request: (), timeout: None };
    let run = erased::simulate::<Node>(&setup, &Question { members, quorum, weight_min }, vec![operation].into()).unwrap();
    let (_, requests) = run.outcome.ledger.by_kind().find(|(kind, _)| kind.name == "ask").unwrap();
    (run.answers[0].1.clone().expect("the round must end"), requests.sent - 1)
}

#[test]
fn a_round_ends_with_its_quorum_of_its_members() {
    assert_eq!(ask(&[4, 2, 1, 2], Quorum::Majority, 0), (vec![1, 2], 3));
    assert_eq!(ask(&[1, 2, 3, 4], Quorum::Majority, 0), (vec![1, 2, 3], 4));
    assert_eq!(ask(&[0, 3], Quorum::AtLeast(1), 0).0, [0]);
    assert_eq!(ask(&[1, 2, 3, 4], Quorum::AtLeast(1), 5), (vec![1, 2, 3], 4));
    // Only the node that was cut off is asked again.
    assert_eq!(ask(&[3, 4, 5], Quorum::All, 0), (vec![3, 4, 5], 4));
}

#[test]
#[should_panic = "a round among 2 nodes cannot wait for 3 answers"]
fn a_quorum_that_cannot_be_reached_is_refused() {
    ask(&[1, 2, 2], Quorum::AtLeast(3), 0);
}
