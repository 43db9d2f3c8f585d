//! A test protocol. Each node increments a counter at random intervals, appends it to its log and sends it to its group,
//! regardless of what it receives. Nodes report every event as a fact (a statement that tests and triggers can read). A fault
//! therefore changes only the facts of its node and of the receivers of that node's messages.

use crate::support::simulate_and_replay;
use quorate_engine::fault::ScheduledFault;
use quorate_engine::latency::Distribution;
use quorate_engine::setup::Setup;
use quorate_engine::simulate::Run;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Payload {
    /// The new value of a counter, sent to the whole group.
    Count(u32),
    /// The optional response to `Count`.
    Ack(u32),
}

impl Wire for Payload {
    fn encode(&self, sink: &mut impl Sink) {
        let (tag, number) = match self {
            Payload::Count(number) => (0, number),
            Payload::Ack(number) => (1, number),
        };
        sink.u8(tag);
        sink.u32(*number);
    }
}

/// A forged message adds at least this much to the counter. No genuine counter gets this far.
pub(crate) const FORGED_MIN: u32 = 1_000_000;

impl Message for Payload {
    const KINDS: &'static [MessageKind] = &[MessageKind::protocol("count"), MessageKind::protocol("ack")];

    fn kind(&self) -> usize {
        matches!(self, Payload::Ack(_)).into()
    }

    fn forge(&self, choice: u64) -> Option<Payload> {
        match self {
            Payload::Count(number) => Some(Payload::Count(number + FORGED_MIN + (choice % 1_000) as u32)),
            Payload::Ack(_) => None,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Event {
    Recovered { records: u32 },
    Counted(u32),
    Received { from: NodeId, payload: Payload },
    Synced(u64),
}

impl Fact for Event {
    const KINDS: &'static [FactKind] = &[
        FactKind { name: "counted", summary: "A node increments its counter.", leads: true },
        FactKind { name: "received", summary: "A node receives a message.", leads: false },
        FactKind { name: "synced", summary: "A node's log is on disk.", leads: false },
    ];

    fn kind(&self) -> Option<usize> {
        match self {
            Event::Recovered { .. } => None,
            Event::Counted(_) => Some(0),
            Event::Received { .. } => Some(1),
            Event::Synced(_) => Some(2),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct CounterOptions {
    /// Consecutive nodes form groups of this size, and send their counters only within their group.
    pub(crate) group_size: u32,
    pub(crate) sends_acks: bool,
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Counter {
    count: u32,
}

impl Actor for Counter {
    type Options = CounterOptions;
    type Message = Payload;
    type Timer = SingleTimer;
    type Record = u32;
    type Fact = Event;
    type Request = ();
    type Response = ();
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &CounterOptions) -> Counter {
        Counter { count: 0 }
    }

    fn recover(&mut self, ctx: &mut Context<'_, Counter>, records: &[u32]) {
        self.count = records.last().copied().unwrap_or(0);
        ctx.fact(Event::Recovered { records: records.len() as u32 });
        ctx.set_timer_within(SingleTimer, 50 * MILLISECOND, 150 * MILLISECOND);
    }

    fn timer(&mut self, ctx: &mut Context<'_, Counter>, _: SingleTimer) {
        self.count += 1;
        ctx.fact(Event::Counted(self.count));
        ctx.append(self.count);
        ctx.sync();
        let (me, group_size) = (ctx.node(), ctx.options().group_size);
        for peer in ctx.others().iter().filter(|other| other.0 / group_size == me.0 / group_size) {
            ctx.send(peer, Payload::Count(self.count));
        }
        ctx.set_timer_within(SingleTimer, 50 * MILLISECOND, 150 * MILLISECOND);
    }

    fn message(&mut self, ctx: &mut Context<'_, Counter>, from: NodeId, payload: Payload) {
        if let (Payload::Count(number), true) = (&payload, ctx.options().sends_acks) {
            ctx.send(from, Payload::Ack(*number));
        }
        ctx.fact(Event::Received { from, payload });
    }

    fn synced(&mut self, ctx: &mut Context<'_, Counter>, upto: u64) {
        ctx.fact(Event::Synced(upto));
    }

    fn request(&mut self, ctx: &mut Context<'_, Counter>, operation: OpId, (): ()) {
        ctx.refuse(operation);
    }
}

/// Four nodes form a group, and do not acknowledge messages.
pub(crate) const DEFAULT_OPTIONS: CounterOptions = CounterOptions { group_size: 4, sends_acks: false };

/// A ten-second scenario with latencies from 5 to 15 ms.
pub(crate) fn cluster_setup(nodes: u32, faults: Vec<ScheduledFault>) -> Setup {
    let latency = Distribution::Uniform { low_ns: 5 * MILLISECOND, high_ns: 15 * MILLISECOND };
    Setup { faults, ..Setup::plain(3, nodes, 10 * SECOND, latency) }
}

/// Runs the scenario, and checks that no message appears from nowhere and that the run can be replayed.
pub(crate) fn run_checked(setup: &Setup, options: CounterOptions) -> Run<Counter> {
    let run = simulate_and_replay::<Counter>(setup, &options, Vec::new().into());
    let total = run.outcome.ledger.between_replicas();
    assert!(total.sent + total.duplicated >= total.delivered + total.lost(), "{total:?}");
    run
}

pub(crate) type Facts = Vec<(Time, NodeId, Event)>;

/// Runs four nodes with these faults, and returns their facts and the run.
pub(crate) fn run_with_faults(faults: Vec<ScheduledFault>) -> (Facts, Run<Counter>) {
    let mut run = run_checked(&cluster_setup(4, faults), DEFAULT_OPTIONS);
    (std::mem::take(&mut run.facts), run)
}

/// Asserts that two runs have the same facts, except for those that `is_affected` selects.
#[track_caller]
pub(crate) fn assert_same_except(base: &Facts, faulty: &Facts, is_affected: impl Fn(&(Time, NodeId, Event)) -> bool) {
    let unaffected = |facts: &Facts| facts.iter().filter(|fact| !is_affected(fact)).cloned().collect::<Facts>();
    let (base, faulty) = (unaffected(base), unaffected(faulty));
    assert!(!base.is_empty());
    if let Some(index) = base.iter().zip(&faulty).position(|(left, right)| left != right) {
        panic!("first difference: expected {:?}, got {:?}", base[index], faulty[index]);
    }
    assert_eq!(base.len(), faulty.len());
}

pub(crate) fn events_of_node(facts: &Facts, node: u32) -> impl Iterator<Item = (Time, &Event)> {
    facts.iter().filter(move |fact| fact.1.0 == node).map(|(at, _, event)| (*at, event))
}

pub(crate) fn is_received_from(fact: &(Time, NodeId, Event), sender: u32) -> bool {
    matches!(fact.2, Event::Received { from, .. } if from.0 == sender)
}

/// The arrival of a message that carries the counter value `number`.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Receipt {
    pub(crate) at: Time,
    pub(crate) from: u32,
    pub(crate) to: u32,
    pub(crate) number: u32,
}

pub(crate) fn received(facts: &Facts) -> impl Iterator<Item = Receipt> + '_ {
    facts.iter().filter_map(|(at, receiver, event)| match event {
        Event::Received { from, payload: Payload::Count(number) | Payload::Ack(number) } => {
            Some(Receipt { at: *at, from: from.0, to: receiver.0, number: *number })
        }
        _ => None,
    })
}
