//! A test protocol whose nodes send messages of any size on command, and report each that they receive.

use crate::support::{crash, fault_at, simulate_and_replay, single_node};
use quorate_engine::fault::{Fault, Partition, ScheduledFault};
use quorate_engine::latency::Distribution;
use quorate_engine::setup::{Bandwidth, HostGroup, PlannedOperation, Setup};
use quorate_engine::simulate::Run;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::transport::{Tcp, Transport, TransportCounts};
use quorate_engine::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Blob {
    pub(crate) number: u32,
    pub(crate) bytes: u64,
    pub(crate) is_urgent: bool,
}

impl Wire for Blob {
    fn encode(&self, sink: &mut impl Sink) {
        sink.add_size_and_digest(self.bytes, self.number.into());
    }
}

impl Message for Blob {
    const KINDS: &'static [MessageKind] = &[MessageKind::protocol("bulk"), MessageKind::protocol("urgent")];

    fn kind(&self) -> usize {
        self.is_urgent.into()
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Order {
    Send(NodeId, Blob),
    Cancel(NodeId, Blob),
}

impl Wire for Order {
    fn encode(&self, sink: &mut impl Sink) {
        sink.u8(matches!(self, Order::Send(..)).into());
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Receipt(u32);

impl Fact for Receipt {
    const KINDS: &'static [FactKind] = &[FactKind { name: "received", summary: "A message was received.", leads: false }];

    fn kind(&self) -> Option<usize> {
        Some(0)
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Writer {
    received: Vec<u32>,
}

impl Actor for Writer {
    type Options = ();
    type Message = Blob;
    type Timer = NoTimer;
    type Record = u32;
    type Fact = Receipt;
    type Request = Order;
    type Response = ();
    type Monitor = ();

    fn new(_: NodeId, _: u32, (): &()) -> Writer {
        Writer { received: Vec::new() }
    }

    fn recover(&mut self, _: &mut Context<'_, Writer>, _: &[u32]) {}

    fn message(&mut self, ctx: &mut Context<'_, Writer>, _: NodeId, blob: Blob) {
        self.received.push(blob.number);
        ctx.fact(Receipt(blob.number));
    }

    fn timer(&mut self, _: &mut Context<'_, Writer>, timer: NoTimer) {
        match timer {}
    }

    fn request(&mut self, ctx: &mut Context<'_, Writer>, operation: OpId, order: Order) {
        match order {
            Order::Send(to, blob) => ctx.send(to, blob),
            Order::Cancel(to, blob) => ctx.cancel_send(to, blob),
        }
        ctx.reply(operation, ());
    }
}

pub(crate) fn mbit(rate: f64) -> Bandwidth {
    Bandwidth { bytes_per_second: (rate * 1e6 / 8.0) as u64, queue_bytes: None }
}

pub(crate) fn cut(number: u32, (from, to): (u32, u32), start_ms: u64, end_ms: u64) -> [ScheduledFault; 2] {
    let partition = Partition::OneWay(single_node(from), single_node(to));
    [fault_at(start_ms, Fault::Partition(number, partition)), fault_at(end_ms, Fault::Heal(number))]
}

pub(crate) fn outage(node: u32, start_ms: u64, end_ms: u64) -> [ScheduledFault; 2] {
    [fault_at(start_ms, crash(single_node(node))), fault_at(end_ms, Fault::Restart(single_node(node)))]
}

/// A full mesh, and the orders that its nodes get.
#[derive(Clone)]
pub(crate) struct Experiment {
    pub(crate) setup: Setup,
    pub(crate) orders: Vec<PlannedOperation<Order>>,
}

impl Experiment {
    pub(crate) fn new(nodes: u32, round_trip_ms: f64, tcp: Tcp) -> Experiment {
        let latency = Distribution::Constant { ns: (round_trip_ms * 0.5e6) as u64 };
        let mut setup = Setup { clients: nodes, ..Setup::plain(1, nodes, 3_600 * SECOND, latency) };
        setup.network.links[0].transport = Transport::Tcp(tcp);
        Experiment { setup, orders: Vec::new() }
    }

    pub(crate) fn with_host(mut self, node: u32, egress: Option<Bandwidth>, ingress: Option<Bandwidth>) -> Experiment {
        self.setup.hosts.push(HostGroup { egress, ingress, ..HostGroup::plain(NodeSet::one(NodeId(node))) });
        self
    }

    pub(crate) fn order(&mut self, at_ms: u64, node: u32, request: Order) {
        self.orders.push(PlannedOperation {
            at: Time(at_ms * MILLISECOND),
            client: node,
            to: NodeId(node),
            request,
            timeout: None,
        });
    }

    /// Messages are numbered like their orders.
    pub(crate) fn send(&mut self, at_ms: u64, (from, to): (u32, u32), bytes: u64) -> Blob {
        let blob = Blob { number: self.orders.len() as u32, bytes, is_urgent: false };
        self.order(at_ms, from, Order::Send(NodeId(to), blob));
        blob
    }

    /// Also checks that the run can be replayed, and that each message has one end.
    pub(crate) fn run(&self) -> Results {
        let run = simulate_and_replay::<Writer>(&self.setup, &(), self.orders.clone().into());
        let total = run.outcome.ledger.between_replicas();
        assert_eq!(total.sent, total.delivered + total.lost(), "{total:?}");
        Results(run)
    }
}

pub(crate) struct Results(pub(crate) Run<Writer>);

impl Results {
    /// The number and the time in ms of each message, in the order of arrival.
    pub(crate) fn arrivals(&self) -> Vec<(u32, f64)> {
        self.0.facts.iter().map(|(at, _, Receipt(number))| (*number, at.0 as f64 / 1e6)).collect()
    }

    pub(crate) fn numbers(&self) -> Vec<u32> {
        self.arrivals().into_iter().map(|(number, _)| number).collect()
    }

    pub(crate) fn times(&self) -> Vec<f64> {
        self.arrivals().into_iter().map(|(_, time)| time).collect()
    }

    pub(crate) fn mean_time(&self) -> f64 {
        self.times().iter().sum::<f64>() / self.0.facts.len() as f64
    }

    pub(crate) fn counts(&self) -> TransportCounts {
        self.0.outcome.ledger.transport.unwrap()
    }
}

#[track_caller]
pub(crate) fn assert_near(actual: f64, expected: f64, tolerance: f64) {
    assert!((actual / expected - 1.0).abs() <= tolerance, "{actual} is not within {tolerance} of {expected}");
}
