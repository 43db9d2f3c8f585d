//! Tests how traces show stalled TCP connections.

use crate::common::{TestFolder, assert_contains, items};
use serde_json::{Value, json};

/// The leader's next heartbeats leave at 120 ms, and the first retransmission after the heal at 780 ms.
const SCENARIO: &str = r#"
name = "cut"
seed = 1
duration = "1s"
nodes = 2
protocol = "raft"
first-leader = 0
network = { latency = "10ms", transport = "tcp" }
faults = [{ at = "100ms", until = "500ms", partition = { isolate = 0 } }]
"#;

fn trace(flags: &str) -> String {
    TestFolder::with("cut.toml", SCENARIO).run_line(&format!("trace cut.toml {flags}")).with_any_verdict()
}

fn page_data(flags: &str) -> Value {
    let page = trace(&format!("--to html {flags}"));
    let (_, rest) = page.split_once("id=\"data\">").unwrap();
    serde_json::from_str(rest.split_once("</script>").unwrap().0).unwrap()
}

#[test]
fn a_page_has_the_stalls_of_its_period() {
    let data = page_data("");
    assert_eq!(data["stalls"][0], json!({ "sender": 0, "receiver": 1, "from": 120_000_000, "until": 780_000_000 }));
    assert!(!items(&data["stalledMessages"]).is_empty());
    assert_eq!(page_data("--until 100ms").get("stalls"), None);
}

#[test]
fn a_page_without_tcp_has_no_field_about_it() {
    let data = page_data("--set network.transport=datagram");
    assert_eq!(["stalls", "stalledMessages", "pendingMessages", "hasTcp"].map(|key| data.get(key)), [None; 4]);
}

#[test]
fn a_message_is_pending_if_its_stall_outlasts_the_run() {
    let data = page_data("--set duration=600ms");
    assert_eq!(data["stalls"][0]["until"], u64::MAX);
    assert!(items(&data["pendingMessages"]).contains(&data["stalledMessages"][0]));
    assert_contains(&trace("--set duration=600ms"), &["stalled to n1", "not delivered by the end of the run"]);
}

#[test]
fn exports_list_stalls() {
    let header: Value = serde_json::from_str(trace("--to jsonl").lines().next().unwrap()).unwrap();
    assert_eq!(header["stalls"][0], json!({ "from": "n0", "to": "n1", "since_ns": 120_000_000, "until_ns": 780_000_000 }));
    assert_contains(&trace("--to text"), &["The connection from n0 to n1 is stalled from 120 ms until 780 ms."]);
}
