//! W1 and W3 with anysystem's processes and network. Its log of all events cannot be turned off.

use anysystem::{Context, Message, Process, System};
use peers::{HEARTBEAT_INTERVAL_S, LATENCY_S, NODES, SEED, TIMEOUT_S, Workload};

#[derive(Clone)]
struct Node {
    workload: Workload,
    recipients: Vec<String>,
}

fn restart_timeout(ctx: &mut Context) {
    let delay = TIMEOUT_S.start + ctx.rand() * (TIMEOUT_S.end - TIMEOUT_S.start);
    ctx.set_timer("timeout", delay);
}

impl Process for Node {
    /// Starts the node. `on_start` would run before the recipients exist.
    fn on_local_message(&mut self, _: Message, ctx: &mut Context) -> Result<(), String> {
        match self.workload {
            Workload::PingPong => ctx.send(Message::new("BALL", "0"), self.recipients[0].clone()),
            Workload::Heartbeats => {
                let delay = ctx.rand() * HEARTBEAT_INTERVAL_S;
                ctx.set_timer("send", delay);
                restart_timeout(ctx);
            }
        }
        Ok(())
    }

    fn on_message(&mut self, message: Message, from: String, ctx: &mut Context) -> Result<(), String> {
        peers::count_delivery();
        match self.workload {
            Workload::PingPong => {
                let hops = message.data.parse::<u32>().map_err(|error| error.to_string())?;
                ctx.send(Message::new(message.tip, (hops + 1).to_string()), from);
            }
            Workload::Heartbeats => restart_timeout(ctx),
        }
        Ok(())
    }

    fn on_timer(&mut self, timer: String, ctx: &mut Context) -> Result<(), String> {
        if timer == "send" {
            for recipient in &self.recipients {
                ctx.send(Message::new("HEARTBEAT", ""), recipient.clone());
            }
            ctx.set_timer("send", HEARTBEAT_INTERVAL_S);
        } else {
            restart_timeout(ctx);
        }
        Ok(())
    }
}

fn main() {
    let (workload, messages) = peers::arguments();
    let mut system = System::new(SEED);
    system.network().set_delays(LATENCY_S.start, LATENCY_S.end);
    for node in 0..NODES {
        let (name, recipients) = (node.to_string(), workload.recipients(node).iter().map(u32::to_string).collect());
        system.add_node(&name);
        system.add_process(&name, Box::new(Node { workload, recipients }), &name);
    }
    for node in 0..NODES {
        system.send_local_message(&node.to_string(), Message::new("START", ""));
    }
    peers::measure(|| {
        while peers::delivered() < messages && system.step() {}
        peers::delivered()
    });
}
