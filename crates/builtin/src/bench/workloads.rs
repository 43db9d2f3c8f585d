//! Three minimal protocols that serve as benchmark workloads: ping-pong (W1), gossip (W2) and heartbeats (W3). They run with all
//! per-event work of the engine: message counters (`Ledger`), histogram, digest, and a partition that separates no nodes.

use super::SEED;
use quorate_engine::actor::Actor;
use quorate_engine::context::Context;
use quorate_engine::fault::{Fault, Partition, ScheduledFault};
use quorate_engine::id::{NodeId, NodeSet, OpId};
use quorate_engine::latency::Distribution;
use quorate_engine::ledger::Observer;
use quorate_engine::setup::Setup;
use quorate_engine::stepper::{Stepper, start_stepper};
use quorate_engine::time::{MILLISECOND, SECOND, Time};
use quorate_engine::timers::NoTimer;
use quorate_harness::prelude::{Message, Timer, Wire};

pub(super) fn start<A: Actor<Options = (), Request = ()>, O: Observer + 'static>(nodes: u32) -> Box<dyn Stepper> {
    start_stepper::<A, O>(&setup(nodes), &())
}

/// A network with latencies of 1 to 10 ms. Both groups of the partition contain all nodes, because the engine would
/// ignore a partition with a single group.
pub(super) fn setup(nodes: u32) -> Setup {
    assert!(nodes >= 6, "heartbeats go to five peers, so six nodes are required, got {nodes}");
    let all_nodes = Partition::Groups(vec![NodeSet::range(0, nodes); 2]);
    let latency = Distribution::Uniform { low_ns: MILLISECOND, high_ns: 10 * MILLISECOND };
    let faults = vec![ScheduledFault::new(Time::ZERO, Fault::Partition(0, all_nodes))];
    Setup { faults, ..Setup::plain(SEED, nodes, 1_000_000 * SECOND, latency) }
}

/// The ping-pong message, which counts its hops. The gossip workload reuses it as the rumor.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Message, Wire)]
#[message(own_wire)]
#[wire(untagged)]
pub(super) enum Ball {
    /// Carries the hop count.
    Ball(u32),
}

/// Pairs of nodes bounce messages back and forth forever.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct PingPongNode {
    partner: NodeId,
    received: u32,
}

impl Actor for PingPongNode {
    type Options = ();
    type Message = Ball;
    type Timer = NoTimer;
    type Record = ();
    type Fact = ();
    type Request = ();
    type Response = ();
    type Monitor = ();

    fn new(node: NodeId, nodes: u32, (): &()) -> PingPongNode {
        PingPongNode { partner: NodeId((node.0 ^ 1).min(nodes - 1)), received: 0 }
    }

    fn recover(&mut self, ctx: &mut Context<'_, PingPongNode>, _: &[()]) {
        ctx.send(self.partner, Ball::Ball(0));
    }

    #[inline]
    fn message(&mut self, ctx: &mut Context<'_, PingPongNode>, from: NodeId, Ball::Ball(count): Ball) {
        self.received = self.received.wrapping_add(1);
        ctx.send(from, Ball::Ball(count.wrapping_add(1)));
    }

    fn timer(&mut self, _: &mut Context<'_, PingPongNode>, timer: NoTimer) {
        match timer {}
    }

    fn request(&mut self, ctx: &mut Context<'_, PingPongNode>, operation: OpId, (): ()) {
        ctx.refuse(operation);
    }
}

/// Number of rounds for which a node spreads the rumor after learning it.
const RUMOR_ROUNDS: u8 = 4;

/// Push gossip: a node that learns the rumor sends it to three random nodes immediately, and then every 100 ms for the remaining
/// rounds. The workload terminates.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Gossiper {
    /// Remaining rounds of sending, or `None` until the node learns the rumor.
    rounds_left: Option<u8>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(super) struct NextRound;

impl Gossiper {
    fn send_rumor(&mut self, ctx: &mut Context<'_, Gossiper>, rounds_left: u8) {
        for _ in 0..3 {
            let peers = ctx.neighbours();
            let peer = ctx.choose(u64::from(peers.len())) as u32;
            ctx.send(peers.get(peer), Ball::Ball(1));
        }
        self.rounds_left = Some(rounds_left - 1);
        if rounds_left > 1 {
            ctx.set_timer(NextRound, 100 * MILLISECOND);
        }
    }
}

impl Actor for Gossiper {
    type Options = ();
    type Message = Ball;
    type Timer = NextRound;
    type Record = ();
    type Fact = ();
    type Request = ();
    type Response = ();
    type Monitor = ();

    fn new(_: NodeId, _: u32, (): &()) -> Gossiper {
        Gossiper { rounds_left: None }
    }

    fn recover(&mut self, ctx: &mut Context<'_, Gossiper>, _: &[()]) {
        if ctx.node() == NodeId(0) {
            self.send_rumor(ctx, RUMOR_ROUNDS);
        }
    }

    #[inline]
    fn message(&mut self, ctx: &mut Context<'_, Gossiper>, _: NodeId, _: Ball) {
        if self.rounds_left.is_none() {
            self.send_rumor(ctx, RUMOR_ROUNDS);
        }
    }

    #[inline]
    fn timer(&mut self, ctx: &mut Context<'_, Gossiper>, NextRound: NextRound) {
        if let Some(rounds_left) = self.rounds_left {
            self.send_rumor(ctx, rounds_left);
        }
    }

    fn request(&mut self, ctx: &mut Context<'_, Gossiper>, operation: OpId, (): ()) {
        ctx.refuse(operation);
    }
}

/// Each node sends a heartbeat to five others every 100 ms, and resets a 300–600 ms timeout on every heartbeat that it receives.
/// The workload never terminates.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct HeartbeatNode {
    timeouts: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message, Wire)]
#[message(own_wire)]
pub(super) enum Heartbeat {
    #[kind(heartbeat)]
    #[wire(tag = 1)]
    Heartbeat,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(super) enum HeartbeatTimer {
    Send,
    Timeout,
}

#[inline]
fn restart_timeout(ctx: &mut Context<'_, HeartbeatNode>) {
    ctx.set_timer_within(HeartbeatTimer::Timeout, 300 * MILLISECOND, 600 * MILLISECOND);
}

impl Actor for HeartbeatNode {
    type Options = ();
    type Message = Heartbeat;
    type Timer = HeartbeatTimer;
    type Record = ();
    type Fact = ();
    type Request = ();
    type Response = ();
    type Monitor = ();

    fn new(_: NodeId, _: u32, (): &()) -> HeartbeatNode {
        HeartbeatNode { timeouts: 0 }
    }

    fn recover(&mut self, ctx: &mut Context<'_, HeartbeatNode>, _: &[()]) {
        ctx.set_timer_within(HeartbeatTimer::Send, 0, 100 * MILLISECOND);
        restart_timeout(ctx);
    }

    #[inline]
    fn message(&mut self, ctx: &mut Context<'_, HeartbeatNode>, _: NodeId, _: Heartbeat) {
        restart_timeout(ctx);
    }

    #[inline]
    fn timer(&mut self, ctx: &mut Context<'_, HeartbeatNode>, timer: HeartbeatTimer) {
        match timer {
            HeartbeatTimer::Send => {
                for step in 1..=5 {
                    let peer = (ctx.node().0 + step) % ctx.nodes();
                    ctx.send(NodeId(peer), Heartbeat::Heartbeat);
                }
                ctx.set_timer(HeartbeatTimer::Send, 100 * MILLISECOND);
            }
            HeartbeatTimer::Timeout => {
                self.timeouts += 1;
                restart_timeout(ctx);
            }
        }
    }

    fn request(&mut self, ctx: &mut Context<'_, HeartbeatNode>, operation: OpId, (): ()) {
        ctx.refuse(operation);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::ledger::Ledger;

    fn run<A: Actor<Options = (), Request = ()>>(nodes: u32) -> (u64, String) {
        let mut simulation = start::<A, Ledger>(nodes);
        while simulation.events() < 50_000 && !simulation.run_events(7_000).unwrap() {}
        (simulation.events(), simulation.digest().to_string())
    }

    #[test]
    fn digests_never_change() {
        for (run, nodes, events, digest) in [
            (run::<PingPongNode> as fn(u32) -> _, 1_000, 56_000, "1f0112f2ccf16a5d362eca0fa9fa9f5c"),
            (run::<Gossiper>, 3_000, 45_000, "0eba2c371ad977841c2c7653fe86dd16"),
            (run::<HeartbeatNode>, 1_000, 56_000, "641e35c65925ecac3ab2865b4596ba99"),
        ] {
            assert_eq!(run(nodes), (events, digest.to_string()));
            assert_eq!(run(nodes), (events, digest.to_string()), "a second run is identical");
        }
    }
}
