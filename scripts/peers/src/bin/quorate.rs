//! W1 and W3 exactly as `quorate bench` runs them, with the ledger and the digest.

extern crate quorate_harness as quorate;

#[allow(dead_code, reason = "the file also defines W2")]
#[path = "../../../../crates/builtin/src/bench/workloads.rs"]
mod workloads;

use peers::{NODES, SEED, Workload};
use quorate_engine::Actor;
use quorate_engine::ledger::Ledger;
use quorate_engine::simulate::Simulation;

fn main() {
    match peers::arguments() {
        (Workload::PingPong, messages) => run::<workloads::PingPongNode>(messages),
        (Workload::Heartbeats, messages) => run::<workloads::HeartbeatNode>(messages),
    }
}

fn run<A: Actor<Options = (), Request = ()>>(messages: u64) {
    let mut simulation = Simulation::<A, Ledger>::new(&workloads::setup(NODES), &(), Vec::new());
    peers::measure(|| {
        let mut delivered = 0;
        while delivered < messages {
            // Timers are events too, so this never delivers too many messages.
            simulation.run_events(messages - delivered).expect("the workload cannot fail");
            delivered = simulation.ledger().between_replicas().delivered;
        }
        delivered
    });
}
