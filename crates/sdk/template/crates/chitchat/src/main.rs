//! Runs chitchat on its own sockets and timers, and turns each request into a call. The arguments are this node's address, then all.
use chitchat::{ChitchatConfig, ChitchatId, ProtocolVersion, spawn_chitchat, transport::UdpTransport};
use serde_json::{Value, json};
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, BufReader, stdin};

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let config = ChitchatConfig {
        chitchat_id: ChitchatId::new(arguments[0].as_str(), 0, arguments[0].parse()?),
        cluster_id: "test".to_string(),
        gossip_interval: Duration::from_millis(200),
        listen_addr: arguments[0].parse()?,
        seed_nodes: arguments[1].split(',').map(String::from).collect(),
        failure_detector_config: Default::default(),
        marked_for_deletion_grace_period: Duration::from_secs(3600),
        catchup_callback: None,
        extra_liveness_predicate: None,
        protocol_version: ProtocolVersion::V0,
    };
    let server = spawn_chitchat(config, Vec::new(), &UdpTransport).await?;
    let node = server.chitchat();
    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        let (request, mut node) = (serde_json::from_str::<Value>(&line)?, node.lock().await);
        let kind = request["body"]["type"].as_str().unwrap_or_default();
        let mut body = json!({ "type": format!("{kind}_ok"), "in_reply_to": request["body"]["msg_id"] });
        match kind {
            "read" => {
                let pairs = node.node_states().values().flat_map(|state| state.key_values());
                body["value"] = pairs.map(|(key, _)| key.parse::<u64>()).collect::<Result<Value, _>>()?;
            }
            "add" => node.self_node_state().set(&request["body"]["element"], ""),
            _ => {}
        }
        println!("{}", json!({ "src": request["dest"], "dest": request["src"], "body": body }));
    }
    Ok(())
}
