//! The parameters and the measurement that the programs in `bin/` share. The workloads are those of
//! `crates/builtin/src/bench/workloads.rs`:
//!
//! - W1: pairs of nodes bounce two messages back and forth.
//! - W3: every node sends a heartbeat to the next five nodes, and restarts a random timeout on each heartbeat that it receives.

use rustix::time::{ClockId, clock_gettime};
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

pub const SEED: u64 = 1;
pub const NODES: u32 = 1_000;
pub const LATENCY_S: Range<f64> = 0.001..0.010;
pub const HEARTBEAT_INTERVAL_S: f64 = 0.1;
pub const TIMEOUT_S: Range<f64> = 0.3..0.6;

#[derive(Clone, Copy, PartialEq)]
pub enum Workload {
    PingPong,
    Heartbeats,
}

impl Workload {
    /// The nodes to which `node` sends.
    pub fn recipients(self, node: u32) -> Vec<u32> {
        match self {
            Workload::PingPong => vec![node ^ 1],
            Workload::Heartbeats => (1..=5).map(|step| (node + step) % NODES).collect(),
        }
    }
}

/// Reads the command line: the workload and the number of messages to deliver.
pub fn arguments() -> (Workload, u64) {
    const USAGE: &str = "usage: PROGRAM W1|W3 MESSAGES";
    let mut arguments = std::env::args().skip(1);
    let workload = match arguments.next().as_deref() {
        Some("W1") => Workload::PingPong,
        Some("W3") => Workload::Heartbeats,
        _ => panic!("{USAGE}"),
    };
    (workload, arguments.next().and_then(|messages| messages.parse().ok()).expect(USAGE))
}

static DELIVERED: AtomicU64 = AtomicU64::new(0);

/// All simulators run on one thread, so a load and a store suffice. An atomic addition would slow them down.
#[inline]
pub fn count_delivery() {
    DELIVERED.store(delivered() + 1, Relaxed);
}

#[inline]
pub fn delivered() -> u64 {
    DELIVERED.load(Relaxed)
}

/// Prints the number of delivered messages, which `simulate` returns, and the processor seconds that it took.
pub fn measure(simulate: impl FnOnce() -> u64) {
    let start = processor_seconds();
    let delivered = simulate();
    println!("{delivered} {}", processor_seconds() - start);
}

fn processor_seconds() -> f64 {
    let now = clock_gettime(ClockId::ProcessCPUTime);
    now.tv_sec as f64 + now.tv_nsec as f64 / 1e9
}
