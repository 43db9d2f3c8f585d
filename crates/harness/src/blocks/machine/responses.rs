//! Caches the responses to applied commands, so that a retry is answered without being executed again.

use super::Response;
use super::paged_map::PagedMap;
use quorate_engine::collections::ChunkMap;
use quorate_engine::wire::Sink;
use quorate_engine::{NodeId, OpId, Wire};

/// The number of latest commands whose responses a [`ClientTable`] keeps. The last response of each client is not enough, because
/// a client in an open loop waits for several at once.
const RECENT_RESPONSES: u32 = 1_024;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct ResponseCache {
    /// Keyed by operation id.
    entries: PagedMap<Response>,
    clients: ClientTable,
}

/// Decides which responses to discard. It covers only the commands whose client is known.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct ClientTable {
    /// The client and the operation of the latest commands, in the order of execution.
    recent: PagedMap<(NodeId, OpId)>,
    /// Each client's last operation among those that have left `recent`.
    last_operations: ChunkMap<NodeId, OpId>,
    /// The operations whose responses were discarded, as ranges `first => last`. No two ranges are adjacent.
    discarded: ChunkMap<u32, u32>,
}

impl ResponseCache {
    #[inline]
    pub(super) fn get(&self, operation: OpId) -> Option<&Response> {
        self.entries.get(operation.0)
    }

    /// Whether the operation was inserted, even if its response has been discarded since.
    #[inline]
    pub(super) fn contains(&self, operation: OpId) -> bool {
        self.get(operation).is_some()
            || self.clients.discarded.range(..=operation.0).next_back().is_some_and(|(_, last)| operation.0 <= *last)
    }

    #[inline]
    pub(super) fn insert(&mut self, operation: OpId, response: Response) {
        self.entries.insert(operation.0, response);
    }

    /// Records the client of the operation that was inserted last, and discards a response that has become obsolete.
    pub(super) fn assign_to_client(&mut self, operation: OpId, client: NodeId) {
        if let Some(obsolete) = self.clients.record(client, operation) {
            self.entries.remove(obsolete.0);
            self.clients.mark_discarded(obsolete.0);
        }
    }
}

impl ClientTable {
    /// Records an executed operation. Returns an operation that is no longer recent, nor the last of its client.
    fn record(&mut self, client: NodeId, operation: OpId) -> Option<OpId> {
        self.recent.push((client, operation));
        if self.recent.len() <= RECENT_RESPONSES {
            return None;
        }
        let (client, old) = self.recent.pop_first()?;
        let last = self.last_operations.entry(client).or_insert(old);
        // An operation that the client gave up on may be executed after its successor.
        let obsolete = old.min(*last);
        *last = old.max(*last);
        (obsolete != *last).then_some(obsolete)
    }

    fn mark_discarded(&mut self, operation: u32) {
        let last = self.discarded.remove(&(operation + 1)).unwrap_or(operation);
        match self.discarded.range_mut(..operation).next_back() {
            Some((_, previous_last)) if *previous_last + 1 == operation => *previous_last = last,
            _ => _ = self.discarded.insert(operation, last),
        }
    }
}

impl Wire for ResponseCache {
    fn encode(&self, sink: &mut impl Sink) {
        self.entries.encode(sink);
        // The table counts once it limits the responses, so a short run has the same snapshots with or without it.
        let ClientTable { recent, last_operations, discarded } = &self.clients;
        if !last_operations.is_empty() {
            (recent, last_operations, discarded).encode(sink);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_the_recent_responses_and_the_last_of_each_client() {
        let mut cache = ResponseCache::default();
        // Client 7 makes the operations 0 to 2, of which 1 is executed last. Client 8 makes the others, and 5 never arrives.
        let order = [0, 2, 1, 4, 3].into_iter().chain(6..5_000);
        for number in order {
            cache.insert(OpId(number), Response::Granted(number.into()));
            cache.assign_to_client(OpId(number), NodeId(if number < 3 { 7 } else { 8 }));
        }
        let first_kept = 5_000 - RECENT_RESPONSES - 1;
        for number in 0..5_100 {
            let is_kept = number == 2 || (first_kept..5_000).contains(&number);
            assert_eq!(cache.get(OpId(number)), is_kept.then_some(&Response::Granted(number.into())), "{number}");
            assert_eq!(cache.contains(OpId(number)), number != 5 && number < 5_000, "{number}");
        }
        assert_eq!(cache.clients.discarded, ChunkMap::from([(0, 1), (3, 4), (6, first_kept - 1)]));
    }
}
