//! Tests `quorate trace --to otlp`. `scripts/check-otlp` also parses the output with OpenTelemetry's own definitions.

use crate::common::{TestFolder, check, effort, items, json, run, words};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The exported spans by their ids.
fn spans(arguments: &str) -> BTreeMap<String, Value> {
    let export = run(&words(&format!("trace {arguments} --to otlp")));
    check(&export, 0, &[]);
    let mut by_id = BTreeMap::new();
    for span in export.stdout.lines().flat_map(spans_in) {
        assert_eq!(by_id.insert(text(&span, "spanId").to_string(), span), None);
    }
    by_id
}

fn spans_in(request: &str) -> Vec<Value> {
    assert!(request.len() < 20 << 20, "the Collector refuses a request of {} bytes", request.len());
    let request: Value = serde_json::from_str(request).unwrap();
    items(&request["resourceSpans"]).iter().flat_map(|resource| items(&resource["scopeSpans"][0]["spans"])).cloned().collect()
}

fn text<'a>(span: &'a Value, key: &str) -> &'a str {
    span[key].as_str().unwrap_or_default()
}

fn times(span: &Value) -> [u64; 2] {
    ["startTimeUnixNano", "endTimeUnixNano"].map(|key| text(span, key).parse().unwrap())
}

#[test]
fn each_operation_is_one_tree() {
    let scenarios = ["raft/minority-partition", "stores/quorum-store-swarm", "commit/coordinator-crash"];
    for scenario in effort(&scenarios[2..], &scenarios[..]) {
        let (spans, report) = (spans(scenario), json(&["run", scenario, "--format", "json"]));
        let (roots, children): (Vec<&Value>, Vec<&Value>) = spans.values().partition(|span| span["parentSpanId"].is_null());
        let count = |status: &str| report["operations"][status].as_u64().unwrap() as usize;
        let trace_ids: BTreeSet<&str> = roots.iter().map(|root| text(root, "traceId")).collect();
        assert_eq!([roots.len(), trace_ids.len()], [count("ok") + count("refused") + count("unknown"); 2], "{scenario}");
        assert_eq!(roots.iter().filter(|root| root["status"].is_null()).count(), count("ok"), "{scenario}");
        assert!(trace_ids.iter().all(|id| id.len() == 32) && spans.keys().all(|id| id.len() == 16));
        for child in children {
            let parent = &spans[text(child, "parentSpanId")];
            assert_eq!(parent["traceId"], child["traceId"]);
            assert!([times(parent)[0], times(child)[0], times(child)[1]].is_sorted(), "{child}");
        }
    }
}

#[test]
fn the_ancestors_of_a_response_are_its_critical_path() {
    let spans = spans("stores/quorum-store-siblings --set disks.sync=3ms --until 59ms --epoch 1");
    let response = spans.values().find(|span| span["name"] == "response");
    let path = std::iter::successors(response, |span| spans.get(text(span, "parentSpanId")));
    let describe = |span| format!("{} {:?}", text(span, "name"), times(span).map(|nanos| nanos / 1_000_000 - 1_000));
    assert_eq!(
        path.map(describe).collect::<Vec<_>>().join(" < "),
        "response [53, 53] < ack [43, 53] < fsync [40, 43] < write [30, 40] < data [20, 30] < read [10, 20] < request [10, 10] < \
         write [10, 53]"
    );
}

#[test]
fn ids_repeat_only_for_the_same_run() {
    let [first, again, lossy] = ["0", "0", "0.5"].map(|loss| spans(&format!("stores/quorum-store --set network.loss={loss}")));
    assert_eq!(first, again);
    assert!(lossy.keys().all(|id| !first.contains_key(id)));
    assert!(lossy.values().any(|span| span["status"]["message"] == "lost: loss"));
}

#[test]
#[ignore = "slow: it exports more than 20 MiB"]
fn a_large_export_has_several_requests_with_whole_traces() {
    let folder = TestFolder::new();
    let scenario = "schema = 2\nname = 'busy'\nduration = '20s'\nnodes = 5\nprotocol = 'raft'\n\
                    workload.clients = [{ count = 5, rate = '200/s' }]";
    folder.write("busy.toml", scenario);
    let export = folder.run(&words("trace busy.toml --to otlp"));
    check(&export, 0, &["2 requests below 20 MiB"]);
    let trace_ids = |line: &str| BTreeSet::from_iter(spans_in(line).iter().map(|span| text(span, "traceId").to_string()));
    let requests: Vec<BTreeSet<String>> = export.stdout.lines().map(trace_ids).collect();
    assert_eq!(requests.len(), 2);
    assert!(requests[0].is_disjoint(&requests[1]));
}

#[test]
fn useless_requests_are_refused() {
    check(&run(&words("trace stores/quorum-store --to otlp --until 1ns")), 2, &["no recorded event"]);
    check(&run(&words("trace stores/quorum-store --epoch 5")), 2, &["only to --to otlp"]);
}
