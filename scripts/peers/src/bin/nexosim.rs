//! W1 and W3 with nexosim's models, on one thread. Its ports deliver at once, so the sender first waits for the latency.

use nexosim::model::{Context, Model, schedulable};
use nexosim::ports::Output;
use nexosim::simulation::{EventKey, Mailbox, SimInit};
use nexosim::time::MonotonicTime;
use peers::{HEARTBEAT_INTERVAL_S, LATENCY_S, NODES, SEED, TIMEOUT_S, Workload};
use serde::{Deserialize, Serialize};
use std::ops::Range;
use std::time::Duration;

#[derive(Serialize, Deserialize)]
struct Node {
    plays_ping_pong: bool,
    outputs: Vec<Output<u32>>,
    timeout: Option<EventKey>,
    random_state: u64,
}

#[Model]
impl Node {
    #[nexosim(init)]
    async fn init(&mut self, cx: &Context<Self>) {
        if self.plays_ping_pong {
            return self.send(0, 0, cx);
        }
        // nexosim rejects a delay of 0.
        let first_round = self.draw(1e-9..HEARTBEAT_INTERVAL_S);
        let interval = Duration::from_secs_f64(HEARTBEAT_INTERVAL_S);
        cx.schedule_periodic_event(first_round, interval, schedulable!(Self::send_heartbeats), ()).unwrap();
        self.restart_timeout((), cx);
    }

    fn receive(&mut self, hops: u32, cx: &Context<Self>) {
        peers::count_delivery();
        if self.plays_ping_pong { self.send(0, hops + 1, cx) } else { self.restart_timeout((), cx) }
    }

    fn send(&mut self, output: usize, hops: u32, cx: &Context<Self>) {
        cx.schedule_event(self.draw(LATENCY_S), schedulable!(Self::deliver), (output, hops)).unwrap();
    }

    #[nexosim(schedulable)]
    async fn deliver(&mut self, message: (usize, u32)) {
        self.outputs[message.0].send(message.1).await;
    }

    #[nexosim(schedulable)]
    fn send_heartbeats(&mut self, _: (), cx: &Context<Self>) {
        (0..self.outputs.len()).for_each(|output| self.send(output, 0, cx));
    }

    #[nexosim(schedulable)]
    fn restart_timeout(&mut self, _: (), cx: &Context<Self>) {
        let key = cx.schedule_keyed_event(self.draw(TIMEOUT_S), schedulable!(Self::restart_timeout), ()).unwrap();
        if let Some(previous) = self.timeout.replace(key) {
            previous.cancel();
        }
    }

    /// nexosim has no random numbers. This is a linear congruential generator, of which only the high bits are used.
    fn draw(&mut self, seconds: Range<f64>) -> Duration {
        self.random_state = self.random_state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        let fraction = (self.random_state >> 32) as f64 / (1u64 << 32) as f64;
        Duration::from_secs_f64(seconds.start + fraction * (seconds.end - seconds.start))
    }
}

fn main() {
    let (workload, messages) = peers::arguments();
    let mailboxes: Vec<Mailbox<Node>> = (0..NODES).map(|_| Mailbox::new()).collect();
    let connect = |recipient: u32| {
        let mut output = Output::new();
        output.connect(Node::receive, &mailboxes[recipient as usize]);
        output
    };
    let new_node = |node: u32| Node {
        plays_ping_pong: workload == Workload::PingPong,
        outputs: workload.recipients(node).into_iter().map(connect).collect(),
        timeout: None,
        random_state: SEED + u64::from(node),
    };
    let nodes: Vec<Node> = (0..NODES).map(new_node).collect();
    let mut setup = SimInit::with_num_threads(1);
    for (index, (node, mailbox)) in nodes.into_iter().zip(mailboxes).enumerate() {
        setup = setup.add_model(node, mailbox, &index.to_string());
    }
    let mut simulation = setup.init(MonotonicTime::EPOCH).expect("the models are connected");
    peers::measure(|| {
        while peers::delivered() < messages {
            simulation.step().expect("the workload cannot fail");
        }
        peers::delivered()
    });
}
