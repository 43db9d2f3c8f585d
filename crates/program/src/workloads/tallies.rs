//! Counts how each kind of request fared, for the check `succeeds`.

use super::{Reply, Request, Response};
use quorate_engine::NodeId;
use quorate_engine::collections::ChunkMap;

#[derive(Default)]
pub(crate) struct Tally {
    /// The requests that reached a node and could have succeeded.
    pub(crate) attempts: usize,
    pub(crate) has_succeeded: bool,
    pub(crate) last_error: Option<String>,
    /// The node that got the last request.
    pub(crate) last_node: Option<NodeId>,
}

#[derive(Default)]
pub(crate) struct Tallies {
    pub(crate) by_kind: ChunkMap<String, Tally>,
    /// The value of each register after its last acknowledged write.
    registers: ChunkMap<Option<u64>, Option<u64>>,
}

impl Tallies {
    fn tally(&mut self, request: &Request) -> &mut Tally {
        self.by_kind.entry(request.kind().to_string()).or_default()
    }

    pub(super) fn add_request(&mut self, request: &Request, node: NodeId) {
        let tally = self.tally(request);
        tally.attempts += 1;
        tally.last_node = Some(node);
    }

    pub(super) fn add_reply(&mut self, request: &Request, reply: &Reply) {
        let number = |field: &str| request.body[field].as_u64();
        match reply {
            Reply::Error { text, .. } => self.tally(request).last_error = Some(text.clone()),
            Reply::Answer(Response::Mismatch) if self.registers.get(&number("key")) == Some(&number("from")) => {
                self.tally(request).last_error = Some("error 20 or 22, although the key had the expected value".to_string());
            }
            // The client expected an outdated value.
            Reply::Answer(Response::Mismatch) => self.tally(request).attempts -= 1,
            Reply::Answer(_) => {
                self.tally(request).has_succeeded = true;
                self.registers.extend(number("value").or(number("to")).map(|value| (number("key"), Some(value))));
            }
        }
    }
}
