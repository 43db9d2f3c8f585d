//! Counts events in the ledger, which also hashes them for the run's digest, and tells the tracker of retries about losses.

use super::{Content, Sent, StatusChange, WorldEvent};
use crate::base::id::NodeId;
use crate::base::link::{DropCause, LinkClass};
use crate::base::queue::Key;
use crate::config::fault::timeline::Impairment;
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::record::trace::MessageHeader;
use crate::world::World;
use crate::world::schedule::Schedule;

/// These constants are hashed into a node's event digest, to distinguish the kinds of event.
const TIMER_MARK: u64 = 1 << 56;
const SYNCED_MARK: u64 = 2 << 56;

impl StatusChange {
    pub(in crate::world) fn mark(self) -> u64 {
        match self {
            StatusChange::Crash => 4 << 56,
            StatusChange::Restart => 5 << 56,
            StatusChange::Pause => 6 << 56,
            StatusChange::Resume => 7 << 56,
        }
    }
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    #[cfg_attr(not(unoptimised), inline(always))]
    pub(super) fn count(&mut self, event: WorldEvent<'_, A>) {
        use WorldEvent::*;
        match event {
            Sent(sent) => self.count_sent(sent),
            Relaying => self.observer.on_relay(),
            Copied { original, class, delay, is_queued, .. } => match self.observer.ledger_mut().filter(|_| is_queued) {
                Some(ledger) => ledger.counts_mut(original.kind.into(), class).duplicated += 1,
                None => self.observer.on_duplicate(original.kind.into(), class, delay),
            },
            Delivered { key, to, class, depth, message, .. } => {
                self.nodes[to.index()].count_delivery(&mut self.observer, key, class, depth, message);
                self.events += 1;
            }
            RequestDelivered { header, class: Some(_), .. } | ResponseDelivered { header, class: Some(_) } => {
                self.observer.on_client_delivery(header.kind.into());
            }
            Dropped { header, class: Some(class), cause, arrival } => self.count_loss(header, class, cause, arrival),
            RequestDelivered { class: None, .. } | ResponseDelivered { class: None, .. } | Dropped { class: None, .. } => {}
            TimerFired(node, index) => {
                self.add_to_digest(node, TIMER_MARK | u64::from(index));
                self.events += 1;
            }
            SyncRequested { node, .. } => self.observer.on_sync(&mut self.nodes[node.index()].observer_state),
            SyncNotified { node, records } => self.add_to_digest(node, SYNCED_MARK | u64::from(records)),
            Status(node, change) => self.count_status(node, change),
            OperationStarted(_) => self.open_operation_count += 1,
            OperationEnded(_) => self.open_operation_count -= 1,
            SyncCompleted { .. } | Fact(..) | ApplyingFault(_) | FaultApplied { .. } | Reported(..) => {}
        }
    }

    #[cfg_attr(not(unoptimised), inline(always))]
    fn count_sent(&mut self, sent: Sent<'_, A>) {
        let Some(class) = sent.class else { return };
        let kind = usize::from(sent.header.kind);
        let state = match sent.content {
            Content::Request(..) => &mut O::Node::default(),
            Content::Message(..) | Content::Response(..) => &mut self.nodes[sent.header.from.index()].observer_state,
        };
        self.observer.on_send(state, kind, class, || sent.bytes, sent.final_delay());
        if let Some(cause) = self.retry_cause(&sent) {
            self.retries.counts.add(kind, cause, sent.bytes);
        }
        if let Err(cause) = sent.delay {
            self.count_loss(sent.header, class, cause, None);
        }
    }

    #[inline]
    fn count_loss(&mut self, header: MessageHeader, class: LinkClass, cause: DropCause, arrival: Option<Key>) {
        self.observer.on_drop(header.kind.into(), class, cause);
        self.retries.lose(header.kind.into(), (header.from, header.to), arrival);
    }

    fn count_status(&mut self, node: NodeId, change: StatusChange) {
        self.add_to_digest(node, change.mark());
        let (impairment, begins) = match change {
            StatusChange::Crash => (Impairment::Crashed, true),
            StatusChange::Restart => (Impairment::Crashed, false),
            StatusChange::Pause => (Impairment::Paused, true),
            StatusChange::Resume => (Impairment::Paused, false),
        };
        if S::TIMED {
            self.fault_log.add_status(self.now, node, impairment, begins);
        }
    }

    #[cfg_attr(not(unoptimised), inline(always))]
    pub(in crate::world) fn add_to_digest(&mut self, id: NodeId, mark: u64) {
        self.observer.on_event(&mut self.nodes[id.index()].observer_state, self.now.0, mark);
    }
}
