//! W1 and W3 with simcore's callback interface. simcore has no network, so the sender draws the latency of its event.

use peers::{HEARTBEAT_INTERVAL_S, LATENCY_S, NODES, SEED, TIMEOUT_S, Workload};
use serde::Serialize;
use simcore::{Event, EventHandler, EventId, Id, Simulation, SimulationContext, cast};
use std::cell::RefCell;
use std::rc::Rc;

#[derive(Clone, Serialize)]
struct Ball {
    hops: u32,
}

#[derive(Clone, Serialize)]
struct Heartbeat {}

#[derive(Clone, Serialize)]
struct SendTimer {}

#[derive(Clone, Serialize)]
struct Timeout {}

struct PingPongNode {
    ctx: SimulationContext,
}

impl EventHandler for PingPongNode {
    fn on(&mut self, event: Event) {
        cast!(match event.data {
            Ball { hops } => {
                peers::count_delivery();
                self.ctx.emit(Ball { hops: hops + 1 }, event.src, self.ctx.gen_range(LATENCY_S));
            }
        })
    }
}

struct HeartbeatNode {
    ctx: SimulationContext,
    recipients: Vec<Id>,
    timeout: EventId,
}

fn start_timeout(ctx: &SimulationContext) -> EventId {
    ctx.emit_self(Timeout {}, ctx.gen_range(TIMEOUT_S))
}

impl EventHandler for HeartbeatNode {
    fn on(&mut self, event: Event) {
        cast!(match event.data {
            Heartbeat {} => {
                peers::count_delivery();
                self.ctx.cancel_event(self.timeout);
                self.timeout = start_timeout(&self.ctx);
            }
            SendTimer {} => {
                for &recipient in &self.recipients {
                    self.ctx.emit(Heartbeat {}, recipient, self.ctx.gen_range(LATENCY_S));
                }
                self.ctx.emit_self(SendTimer {}, HEARTBEAT_INTERVAL_S);
            }
            Timeout {} => {
                self.timeout = start_timeout(&self.ctx);
            }
        })
    }
}

fn main() {
    let (workload, messages) = peers::arguments();
    let mut simulation = Simulation::new(SEED);
    let contexts: Vec<_> = (0..NODES).map(|node| simulation.create_context(node.to_string())).collect();
    let ids: Vec<Id> = contexts.iter().map(SimulationContext::id).collect();
    for (node, ctx) in (0..NODES).zip(contexts) {
        let recipients: Vec<Id> = workload.recipients(node).into_iter().map(|recipient| ids[recipient as usize]).collect();
        let handler: Rc<RefCell<dyn EventHandler>> = match workload {
            Workload::PingPong => {
                ctx.emit(Ball { hops: 0 }, recipients[0], ctx.gen_range(LATENCY_S));
                Rc::new(RefCell::new(PingPongNode { ctx }))
            }
            Workload::Heartbeats => {
                ctx.emit_self(SendTimer {}, ctx.gen_range(0.0..HEARTBEAT_INTERVAL_S));
                Rc::new(RefCell::new(HeartbeatNode { timeout: start_timeout(&ctx), ctx, recipients }))
            }
        };
        simulation.add_handler(node.to_string(), handler);
    }
    peers::measure(|| {
        while peers::delivered() < messages && simulation.step() {}
        peers::delivered()
    });
}
