//! Writes events to the trace, the event log and the wait graph of a traced run.

use super::{Content, ReplicaReport, Sent, StatusChange, WorldEvent};
use crate::base::activations::EndedActivations;
use crate::base::id::{NodeId, UpdateId};
use crate::base::link::LinkClass;
use crate::base::message::Message;
use crate::base::timers::Timer;
use crate::measure::ledger::Observer;
use crate::protocol::actor::{Actor, TimerRole};
use crate::protocol::state_summary::StateSummary;
use crate::record::event_log::{LogEntry, MessageBody};
use crate::record::trace::{MessageContent, MessageHeader, TraceEventKind};
use crate::world::World;
use crate::world::deliver::continuation_number;
use crate::world::schedule::Schedule;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    #[cold]
    #[inline(never)]
    pub(super) fn record(&mut self, event: WorldEvent<'_, A>) {
        use WorldEvent::*;
        let (now, recorder) = (self.now, &mut self.recorder);
        match event {
            Sent(sent) => self.record_sent(sent),
            Relaying => recorder.log(|log| log.add(now, LogEntry::Relaying)),
            Copied { original, copy, delay, .. } => {
                recorder.record(|trace| trace.add_copy(now, original.from, original.message, copy, now + delay));
            }
            Delivered { key, from, to, message, .. } => {
                recorder.record(|trace| trace.add_receive(now, MessageHeader::new(key.into(), (from, to), message.kind())));
            }
            RequestDelivered { header, .. } | ResponseDelivered { header, .. } => {
                recorder.record(|trace| trace.add_receive(now, header));
            }
            Dropped { header, cause, .. } => recorder.record(|trace| trace.add_loss(now, header.to, header.message, cause)),
            TimerFired(node, index) => self.record_timer(node, index),
            SyncRequested { node, records, chain } => {
                recorder.log(|log| log.add_sync(now, node, records, chain));
                recorder.record(|trace| trace.add_sync_request(now, node, records));
            }
            SyncCompleted { node, .. } => {
                recorder.log(|log| log.add(now, LogEntry::SyncCompleted(node)));
                recorder.waits(|waits| waits.complete_write(now, node));
            }
            SyncNotified { node, records } => recorder.record(|trace| trace.add_synced(now, node, records)),
            Fact(node, fact) => {
                recorder.log(|log| log.add_fact(now, node, fact));
                recorder.record(|trace| trace.add_fact(now, node, fact));
            }
            ApplyingFault(fault) => recorder.record(|trace| trace.add_fault(now, fault)),
            FaultApplied { changed, ended } => recorder.log(|log| {
                let ends_all = ended == EndedActivations::All;
                log.add(now, LogEntry::FaultApplied { changed: changed.cloned().map(Box::new), ends_all });
            }),
            Status(node, change) => self.record_status(node, change),
            OperationStarted(operation) => {
                let outcome = &self.operations.outcomes[operation.index()];
                recorder.log(|log| log.add(now, LogEntry::OperationStarted(operation, outcome.to)));
                recorder.waits(|waits| waits.invoke(now, NodeId(self.run.nodes + outcome.client), operation));
            }
            OperationEnded(operation) => {
                recorder.log(|log| log.add(now, LogEntry::OperationEnded(operation)));
                recorder.waits(|waits| waits.close_operation(operation));
            }
            Reported(node, report) => self.record_report(node, report),
        }
    }

    fn record_sent(&mut self, sent: Sent<'_, A>) {
        let (now, header) = (self.now, sent.header);
        if let Some(cause) = self.retry_cause(&sent) {
            self.recorder.record(|trace| trace.announce_retry(cause));
        }
        let arrival = sent.delay.map(|delay| now + delay);
        let crosses_link = sent.class.is_some_and(|class| class != LinkClass::LOCAL);
        self.recorder.log(|log| {
            let body = match sent.content {
                Content::Message(message, chain) => MessageBody::of(message, chain),
                Content::Request(operation, _) => MessageBody::Request(operation),
                Content::Response(operation, _) => MessageBody::Response(operation),
            };
            log.add_message(now, header, crosses_link.then_some(sent.bytes), arrival, body);
        });
        let content = || match sent.content {
            Content::Message(message, _) => MessageContent::Message(message.clone()),
            Content::Request(operation, number) => {
                MessageContent::Request(operation, self.operations.request(operation, number).clone())
            }
            Content::Response(operation, body) => MessageContent::Response(operation, body.clone()),
        };
        self.recorder.record(|trace| trace.add_send(now, header, arrival, content));
    }

    fn record_timer(&mut self, node: NodeId, index: u8) {
        let role = A::timer_role(A::Timer::from_index(index.into()));
        self.recorder.waits(|waits| waits.fire_timer(self.now, node, index, role));
        self.recorder.record(|trace| match role {
            TimerRole::Event => trace.add_timer(self.now, node, index),
            TimerRole::Silent => {}
            TimerRole::Continuation => trace.resume_send(self.now, node, continuation_number(node)),
        });
    }

    fn record_status(&mut self, node: NodeId, change: StatusChange) {
        let kind = match change {
            StatusChange::Crash => TraceEventKind::Crash,
            StatusChange::Restart => TraceEventKind::Restart,
            StatusChange::Pause => TraceEventKind::Pause,
            StatusChange::Resume => TraceEventKind::Resume,
        };
        self.recorder.record(|trace| trace.add_status(self.now, node, kind));
        if change == StatusChange::Crash {
            // Clear the state that the trace shows for the node.
            self.recorder.record(|trace| trace.add_state(self.now, node, StateSummary::default()));
        }
    }

    fn record_report(&mut self, node: NodeId, report: ReplicaReport) {
        let (now, recorder) = (self.now, &mut self.recorder);
        match report {
            ReplicaReport::Published(digest) => recorder.record(|trace| trace.add_publication(now, node, digest)),
            ReplicaReport::Withdrew => {
                recorder.log(|log| log.add(now, LogEntry::Withdrew(node)));
                recorder.waits(|waits| waits.publish(now, node, None));
            }
            ReplicaReport::Accepted(operation, update) => {
                recorder.log(|log| log.add(now, LogEntry::Accepted(node, operation, update)));
                recorder.waits(|waits| waits.gain(now, node, Some(update)));
            }
            ReplicaReport::Holds { origin, first, last } => {
                recorder.log(|log| log.add(now, LogEntry::Holds { node, origin, first, last }));
                recorder
                    .waits(|waits| (first..=last).for_each(|number| waits.gain(now, node, Some(UpdateId { origin, number }))));
            }
            ReplicaReport::Superseded { old, new } => {
                recorder.log(|log| log.add(now, LogEntry::Superseded { node, old, new }));
                recorder.waits(|waits| [old, new].into_iter().for_each(|update| waits.gain(now, node, Some(update))));
            }
        }
    }
}
