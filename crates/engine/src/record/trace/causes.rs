//! Finds the cause of each traced event: a receive is caused by its send, and a handler's effects by the event that it handles.

use crate::base::collections::HashMap;
use crate::base::id::{NodeId, OpId};
use crate::base::queue::Key;
use crate::base::time::Time;

/// Identifies a message.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum MessageKey {
    /// A message between replicas: the sender's rank (a permuted node id) and sequence number, from its queue [`Key`].
    Protocol(u32, u32),
    /// A client's request, by its message number.
    Request(u32),
    /// A response to a client, by its message number.
    Response(u32),
    /// A response that is delivered without delay. Later responses to the same operation may reuse the key.
    ImmediateResponse(OpId),
}

impl From<Key> for MessageKey {
    fn from(key: Key) -> MessageKey {
        MessageKey::Protocol(key.rank(), key.sequence())
    }
}

/// An event that caused other events.
#[derive(Clone, Copy)]
pub(super) struct Cause {
    /// The event's index in the trace.
    pub(super) index: u32,
    /// The client operation that led to the event, if any.
    pub(super) operation: Option<OpId>,
    /// Whether the node's twin handles the event.
    pub(super) is_at_twin: bool,
}

/// The recorded events that may still cause later events. The size of this set does not grow with the length of the run.
#[derive(Clone, Default)]
pub(super) struct PendingCauses {
    /// The trace id and the send event of each message in flight. Messages sent before the trace begins are absent.
    pub(super) sent: HashMap<MessageKey, (u32, Cause)>,
    message_count: u32,
    /// For each node, the last event for which a handler was called, and its time.
    last_handled: Vec<Option<(Time, Cause)>>,
    /// The event that requested each pending sync, by node and by the number of records that the sync covers.
    pub(super) sync_requests: HashMap<NodeId, HashMap<u32, Cause>>,
    /// The causes of the sends that wait while their sender signs or verifies, keyed by the number of the delayed send.
    pub(super) delayed_sends: HashMap<u64, Cause>,
}

impl PendingCauses {
    /// The event that `node` is currently handling. Handlers run atomically at one instant, so the last event that a node handled
    /// is the cause of its effects.
    pub(super) fn handled_event(&self, node: NodeId, now: Time) -> Option<Cause> {
        let (at, cause) = (*self.last_handled.get(node.index())?)?;
        (at == now).then_some(cause)
    }

    /// Records that `node` starts to handle `event`.
    pub(super) fn start_handler(&mut self, node: NodeId, now: Time, event: Cause) {
        if self.last_handled.len() <= node.index() {
            self.last_handled.resize(node.index() + 1, None);
        }
        self.last_handled[node.index()] = Some((now, event));
    }

    /// Allocates a message's id in the trace. Ids increase in the order of sending.
    pub(super) fn next_message_id(&mut self) -> u32 {
        self.message_count += 1;
        self.message_count - 1
    }
}
