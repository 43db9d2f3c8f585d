//! Packs spans into `ExportTraceServiceRequest`s of a bounded size, one on each line.

use quorate_engine::NodeId;
use quorate_engine::collections::{ChunkMap, ChunkSet};

/// The OpenTelemetry Collector refuses a larger body by default (`max_request_body_size`).
pub const REQUEST_BYTES_MAX: usize = 20 << 20;

const REQUEST_START: &str = r#"{"resourceSpans":["#;
const REQUEST_END: &str = "]}\n";
const GROUP_END: &str = "]}]}";

pub(super) struct Requests<'r> {
    bytes_max: usize,
    resource_of: &'r dyn Fn(NodeId) -> String,
    /// For each node, the text that precedes its spans in a request.
    group_starts: ChunkMap<NodeId, String>,
    finished: Vec<String>,
    /// The spans of the open request as text, which takes far less memory than their values.
    by_node: ChunkMap<NodeId, Vec<String>>,
    /// An upper bound on the size of the open request.
    bytes: usize,
}

impl<'r> Requests<'r> {
    /// `resource_of` returns JSON. Every span must fit into a request, together with its resource.
    pub(super) fn new(bytes_max: usize, resource_of: &'r dyn Fn(NodeId) -> String) -> Requests<'r> {
        let bytes = REQUEST_START.len() + REQUEST_END.len();
        Requests { bytes_max, resource_of, group_starts: ChunkMap::new(), finished: Vec::new(), by_node: ChunkMap::new(), bytes }
    }

    /// Splits a trace only if it is too large for a request of its own.
    pub(super) fn add_trace(&mut self, spans: Vec<(NodeId, String)>) {
        if !self.has_room_for(&spans) {
            self.close_request();
        }
        for span in spans {
            let single = std::slice::from_ref(&span);
            if !self.has_room_for(single) {
                self.close_request();
            }
            self.bytes += self.added_bytes(single);
            assert!(self.bytes < self.bytes_max, "a span of {} bytes fits into no request", span.1.len());
            self.by_node.entry(span.0).or_default().push(span.1);
        }
    }

    /// Each request ends with a line break.
    pub(super) fn finish(mut self) -> Vec<String> {
        self.close_request();
        self.finished
    }

    fn has_room_for(&mut self, spans: &[(NodeId, String)]) -> bool {
        self.added_bytes(spans) + self.bytes < self.bytes_max
    }

    /// Counts a comma for each span and each group.
    fn added_bytes(&mut self, spans: &[(NodeId, String)]) -> usize {
        let mut new_nodes = ChunkSet::new();
        let mut bytes = 0;
        for (node, span) in spans {
            bytes += span.len() + 1;
            if !self.by_node.contains_key(node) && new_nodes.insert(*node) {
                bytes += self.group_start(*node).len() + GROUP_END.len() + 1;
            }
        }
        bytes
    }

    fn group_start(&mut self, node: NodeId) -> &str {
        let resource_of = self.resource_of;
        self.group_starts.entry(node).or_insert_with(|| {
            format!(r#"{{"resource":{},"scopeSpans":[{{"scope":{{"name":"quorate"}},"spans":["#, resource_of(node))
        })
    }

    fn close_request(&mut self) {
        let mut groups = Vec::new();
        for (node, spans) in std::mem::take(&mut self.by_node) {
            groups.push([self.group_start(node), &spans.join(","), GROUP_END].concat());
        }
        if !groups.is_empty() {
            self.finished.push([REQUEST_START, &groups.join(","), REQUEST_END].concat());
        }
        self.bytes = REQUEST_START.len() + REQUEST_END.len();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    /// Returns the numbers of the trace and of the span, for each span of each request.
    fn pack(bytes_max: usize, trace_sizes: &[u32]) -> Vec<Vec<(u64, u64)>> {
        let resource_of = |node: NodeId| json!({ "node": node.0 }).to_string();
        let mut requests = Requests::new(bytes_max, &resource_of);
        for (trace, size) in trace_sizes.iter().enumerate() {
            requests.add_trace((0..*size).map(|span| (NodeId(span % 3), json!([trace, span]).to_string())).collect());
        }
        let spans_in = |request: &String| {
            assert!(request.len() < bytes_max && request.ends_with('\n'), "{request}");
            let request: Value = serde_json::from_str(request).unwrap();
            let groups = request["resourceSpans"].as_array().unwrap();
            let spans = groups.iter().flat_map(|group| group["scopeSpans"][0]["spans"].as_array().unwrap());
            spans.map(|span| (span[0].as_u64().unwrap(), span[1].as_u64().unwrap())).collect()
        };
        requests.finish().iter().map(spans_in).collect()
    }

    #[test]
    fn requests_stay_below_any_limit_and_have_each_span_once() {
        let sizes = [1, 7, 40, 2, 3];
        let expected: Vec<(u64, u64)> =
            (0..).zip(sizes).flat_map(|(trace, size)| (0..u64::from(size)).map(move |span| (trace, span))).collect();
        for bytes_max in 120..700 {
            let mut spans = pack(bytes_max, &sizes).concat();
            spans.sort_unstable();
            assert_eq!(spans, expected, "{bytes_max}");
        }
    }

    #[test]
    fn a_trace_that_fits_is_not_split() {
        let requests = pack(400, &[5; 20]);
        assert!((2..20).contains(&requests.len()));
        for trace in 0..20 {
            assert_eq!(requests.iter().filter(|spans| spans.iter().any(|span| span.0 == trace)).count(), 1);
        }
    }
}
