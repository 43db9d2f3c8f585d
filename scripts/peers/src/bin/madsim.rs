//! W1 and W3 with madsim's tasks and endpoints. madsim delays each send and each receive by a further millisecond, so the same
//! number of messages takes more simulated time.

use madsim::net::Endpoint;
use madsim::rand::{Rng, thread_rng};
use madsim::runtime::Runtime;
use madsim::time::{sleep, sleep_until, timeout};
use peers::{HEARTBEAT_INTERVAL_S, LATENCY_S, NODES, SEED, TIMEOUT_S, Workload};
use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

const TAG: u64 = 0;

/// An address in madsim's simulated network. No real socket is opened.
fn address(node: u32) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::from_bits(Ipv4Addr::new(10, 0, 0, 1).to_bits() + node), 1))
}

async fn play_ping_pong(endpoint: Endpoint, partner: SocketAddr) -> std::io::Result<()> {
    let mut hops = 0u32.to_le_bytes();
    loop {
        endpoint.send_to(partner, TAG, &hops).await?;
        endpoint.recv_from(TAG, &mut hops).await?;
        peers::count_delivery();
        hops = (u32::from_le_bytes(hops) + 1).to_le_bytes();
    }
}

async fn send_heartbeats(endpoint: Endpoint, recipients: Vec<SocketAddr>) -> std::io::Result<()> {
    let mut next_round = Instant::now() + Duration::from_secs_f64(thread_rng().gen_range(0.0..HEARTBEAT_INTERVAL_S));
    loop {
        sleep_until(next_round).await;
        for &recipient in &recipients {
            endpoint.send_to(recipient, TAG, &[]).await?;
        }
        next_round += Duration::from_secs_f64(HEARTBEAT_INTERVAL_S);
    }
}

async fn receive_heartbeats(endpoint: Endpoint) -> std::io::Result<()> {
    loop {
        let limit = Duration::from_secs_f64(thread_rng().gen_range(TIMEOUT_S));
        if let Ok(received) = timeout(limit, endpoint.recv_from(TAG, &mut [])).await {
            received?;
            peers::count_delivery();
        }
    }
}

async fn run_node(workload: Workload, node: u32) -> std::io::Result<()> {
    let endpoint = Endpoint::bind(address(node)).await?;
    let recipients: Vec<_> = workload.recipients(node).into_iter().map(address).collect();
    // A message to an address that is not bound yet would be lost.
    sleep(Duration::from_millis(10)).await;
    match workload {
        Workload::PingPong => play_ping_pong(endpoint, recipients[0]).await,
        Workload::Heartbeats => {
            madsim::task::spawn(send_heartbeats(endpoint.clone(), recipients));
            receive_heartbeats(endpoint).await
        }
    }
}

fn main() {
    let (workload, messages) = peers::arguments();
    let mut config = madsim::Config::default();
    config.net.send_latency = Duration::from_secs_f64(LATENCY_S.start)..Duration::from_secs_f64(LATENCY_S.end);
    let runtime = Runtime::with_seed_and_config(SEED, config);
    for node in 0..NODES {
        let host = runtime.create_node().ip(address(node).ip()).build();
        host.spawn(async move { run_node(workload, node).await.expect("the simulated network has no faults") });
    }
    peers::measure(|| {
        runtime.block_on(async {
            while peers::delivered() < messages {
                sleep(Duration::from_millis(1)).await;
            }
        });
        peers::delivered()
    });
}
