//! Reports events to the [`Gatherer`], if the run has queries about them, and to the sampler of a monitored run.

use super::{StatusChange, WorldEvent};
use crate::base::fact::Fact as _;
use crate::base::time::Time;
use crate::measure::events::{EventValues, Gatherer, Occurrence};
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::world::World;
use crate::world::schedule::Schedule;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    pub(crate) fn start_gathering(&mut self) {
        let Some(asked) = &self.run.settings.event_queries else { return };
        self.convergence.track_arrivals(&asked.queries, asked.measures_headlines);
        self.recorder.waits(|_| self.convergence.keep_headline_waits());
        if !asked.queries.is_empty() {
            let (messages, facts) = (A::message_kinds(&self.options), A::fact_kinds(&self.options));
            let gatherer = self.gatherer.insert(Gatherer::start(asked, messages, facts));
            self.recorder.waits(|_| gatherer.keep_waits());
        }
    }

    #[cfg_attr(not(unoptimised), inline(always))]
    pub(super) fn gather(&mut self, event: WorldEvent<'_, A>) {
        use WorldEvent::*;
        let occurrence = match event {
            _ if self.gatherer.is_none() => return,
            Sent(sent @ super::Sent { class: Some(class), .. }) if class.joins_replicas() => Occurrence::Message {
                kind: sent.header.kind.into(),
                retry: self.retry_cause(&sent),
                from: sent.header.from,
                to: sent.header.to,
                class,
                bytes: sent.bytes,
                delay: sent.final_delay(),
            },
            SyncRequested { node, .. } => Occurrence::SyncStarted(node),
            SyncCompleted { node, requested_at } => Occurrence::SyncEnded { node, requested_at },
            Fact(node, fact) => match fact.kind() {
                Some(kind) => Occurrence::Fact(node, kind),
                None => return,
            },
            FaultApplied { changed: Some(fault), .. } => Occurrence::Fault(fault),
            Status(node, StatusChange::Crash) => Occurrence::Status(node, "crash"),
            Status(node, StatusChange::Restart) => Occurrence::Status(node, "restart"),
            Status(node, StatusChange::Pause) => Occurrence::Status(node, "pause"),
            Status(node, StatusChange::Resume) => Occurrence::Status(node, "resume"),
            OperationStarted(id) | OperationEnded(id) => Occurrence::Operation {
                id,
                outcome: &self.operations.outcomes[id.index()],
                generated: &self.operations.accesses,
                is_refused_while_down: self.operations.refused_while_down.contains(&id),
            },
            Sent(_) | Relaying | Copied { .. } | Delivered { .. } | RequestDelivered { .. } | ResponseDelivered { .. } => return,
            Dropped { .. } | TimerFired(..) | SyncNotified { .. } | ApplyingFault(_) | FaultApplied { .. } | Reported(..) => {
                return;
            }
        };
        if let Some(gatherer) = &mut self.gatherer {
            gatherer.add(self.now, self.leaders.leader(), &occurrence, &mut self.convergence);
        }
    }

    pub(crate) fn finish_gathering(&mut self, end: Time) -> Vec<EventValues> {
        let Some(gatherer) = &mut self.gatherer else { return Vec::new() };
        let operations = (&self.operations.outcomes[..], &self.operations.accesses[..]);
        gatherer.add_open_operations(self.timeline.end(), self.leaders.leader(), operations, &mut self.convergence);
        gatherer.answer_with_sent_bytes(&mut self.nodes.iter().map(|node| O::node_totals(&node.observer_state).bytes));
        gatherer.finish(&mut self.convergence, &self.operations.outcomes, end)
    }

    /// The sampler reads the other counts from the ledger at the end of each interval.
    #[cfg_attr(not(unoptimised), inline(always))]
    pub(super) fn sample_event(&mut self, event: WorldEvent<'_, A>) {
        use WorldEvent::*;
        let now = self.now;
        match event {
            _ if self.sampler.is_none() => {}
            Sent(sent) => {
                if let Some(cause) = self.retry_cause(&sent) {
                    self.sample(|sampler| sampler.current.retried.add(sent.header.kind.into(), cause, sent.bytes));
                }
            }
            Fact(_, fact) => self.sample(|sampler| fact.kind().into_iter().for_each(|kind| sampler.count_fact(kind))),
            OperationStarted(_) => self.sample(|sampler| sampler.current.started += 1),
            OperationEnded(operation) => {
                if let Some(sampler) = &mut self.sampler {
                    sampler.end_operation(now, operation, &self.operations.outcomes[operation.index()]);
                }
            }
            Relaying | Copied { .. } | Delivered { .. } | RequestDelivered { .. } | ResponseDelivered { .. } | Dropped { .. } => {
            }
            TimerFired(..) | SyncRequested { .. } | SyncCompleted { .. } | SyncNotified { .. } => {}
            ApplyingFault(_) | FaultApplied { .. } | Status(..) | Reported(..) => {}
        }
    }
}
