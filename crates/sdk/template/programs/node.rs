//! A node for the `broadcast` workload: every value that one node accepts must reach all nodes.
//!
//! Messages are JSON lines on standard input and output. Standard error is the log.
//! The node answers clients at once, and sends each value to each peer until the peer acknowledges it.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{io, thread};

use serde_json::{Value, from_value, json};

#[derive(Default)]
struct Node {
    id: String,
    /// In memory only: a crash loses them.
    values: BTreeSet<i64>,
    /// By peer.
    unacknowledged: BTreeMap<String, BTreeSet<i64>>,
}

impl Node {
    fn send(&self, dest: &str, body: Value) {
        println!("{}", json!({"src": self.id, "dest": dest, "body": body}));
    }

    fn learn(&mut self, value: i64, src: &str) {
        if self.values.insert(value) {
            // Standard error has no buffer: formatting first makes the line one system call.
            let line = format!("learned {value} from {src}\n");
            eprint!("{line}");
            for pending in self.unacknowledged.values_mut() {
                pending.insert(value);
            }
        }
    }

    /// Returns the reply, if the message needs one.
    fn handle(&mut self, src: &str, body: &mut Value) -> serde_json::Result<Option<Value>> {
        let kind: String = from_value(body["type"].take())?;
        Ok(Some(match kind.as_str() {
            "init" => {
                self.id = from_value(body["node_id"].take())?;
                let nodes: Vec<String> = from_value(body["node_ids"].take())?;
                let peers = nodes.into_iter().filter(|peer| *peer != self.id);
                self.unacknowledged = peers.map(|peer| (peer, self.values.clone())).collect();
                json!({"type": "init_ok"})
            }
            // The topology is only advice: this node talks to all others.
            "topology" => json!({"type": "topology_ok"}),
            "broadcast" => {
                self.learn(from_value(body["message"].take())?, src);
                json!({"type": "broadcast_ok"})
            }
            "read" => json!({"type": "read_ok", "messages": self.values}),
            // No part of the workload: scenario.toml declares this operation.
            "has" => json!({"type": "has_ok", "found": self.values.contains(&from_value(body["message"].take())?)}),
            "gossip" => {
                let values: Vec<i64> = from_value(body["messages"].take())?;
                for &value in &values {
                    self.learn(value, src);
                }
                json!({"type": "gossip_ok", "messages": values})
            }
            "gossip_ok" => {
                let values: BTreeSet<i64> = from_value(body["messages"].take())?;
                if let Some(pending) = self.unacknowledged.get_mut(src) {
                    pending.retain(|value| !values.contains(value));
                }
                return Ok(None);
            }
            _ => json!({"type": "error", "code": 10, "text": format!("{kind} is not supported")}),
        }))
    }
}

fn gossip(node: &Mutex<Node>) {
    let random = RandomState::new(); // Randomly keyed, so its hashes serve as random numbers.
    for round in 0..u64::MAX {
        // A longer interval saves messages and adds latency. Jitter keeps the nodes out of step.
        thread::sleep(Duration::from_millis(600 + random.hash_one(round) % 400));
        let node = node.lock().expect("the main thread panicked");
        for (peer, pending) in &node.unacknowledged {
            if !pending.is_empty() {
                node.send(peer, json!({"type": "gossip", "messages": pending}));
            }
        }
    }
}

fn main() -> io::Result<()> {
    let node = Arc::new(Mutex::new(Node::default()));
    let shared = Arc::clone(&node);
    thread::spawn(move || gossip(&shared));
    for line in io::stdin().lines() {
        let mut message: Value = serde_json::from_str(&line?)?;
        let src: String = from_value(message["src"].take())?;
        let mut node = node.lock().expect("the gossip thread panicked");
        if let Some(mut reply) = node.handle(&src, &mut message["body"])? {
            if let Some(id) = message["body"].get("msg_id") {
                reply["in_reply_to"] = id.clone();
            }
            node.send(&src, reply);
        }
    }
    Ok(())
}
