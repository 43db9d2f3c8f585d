//! Reports events to the [`HeadlineMeter`], if the run has one.

use super::{Content, StatusChange, WorldEvent};
use crate::base::chain::{Chain, Work};
use crate::base::fact::Fact as _;
use crate::base::id::OpId;
use crate::base::link::LinkClass;
use crate::base::time::Time;
use crate::base::timers::Slots;
use crate::config::fault::Fault;
use crate::config::setup::Setup;
use crate::config::workload::Access;
use crate::measure::headlines::{Ending, HeadlineMeter, Headlines};
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::world::schedule::Schedule;
use crate::world::{NodeStatus, World};
use std::ops::Range;

/// `generated` holds the kinds of the operations that follow the planned ones.
fn is_read(run: &Setup, generated: &[Access], operation: OpId) -> bool {
    let planned = run.settings.event_queries.as_ref().map_or(&[][..], |asked| &asked.planned_accesses);
    planned.get(operation.index()).or_else(|| generated.get(operation.index() - planned.len())) == Some(&Access::Read)
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    pub(super) fn measures_headlines(&self) -> bool {
        self.run.settings.event_queries.as_ref().is_some_and(|asked| asked.measures_headlines)
    }

    /// Call this after [`World::start_connectivity`].
    pub(crate) fn start_headlines(&mut self) {
        if self.measures_headlines() {
            assert!(S::TIMED, "only a simulation measures the headlines");
            let connectivity = self.connectivity.as_deref().expect("a run with headline measures has a connectivity");
            let kinds = A::message_kinds(&self.options);
            self.headlines = Some(HeadlineMeter::start(&self.run, kinds, connectivity, &mut self.convergence));
        }
    }

    /// Decides what the message of this kind, or with `None` the forced write, at the end of `chain` is for.
    #[cfg_attr(not(unoptimised), inline(always))]
    pub(in crate::world) fn classify_work(&self, chain: Chain, kind: Option<usize>) -> Chain {
        self.headlines.as_ref().map_or(chain, |meter| chain.with_work(meter.traffic.classify(chain, kind)))
    }

    pub(in crate::world) fn work_of_request(&self, operation: OpId) -> Work {
        match &self.headlines {
            None => Work::IDLE,
            Some(meter) if meter.is_read(operation) => Work::READ_REQUEST,
            Some(_) => Work::UPDATE_REQUEST,
        }
    }

    /// `reconnected` are the nodes whose connection the event may have changed.
    #[cfg_attr(not(unoptimised), inline(always))]
    pub(super) fn measure_headlines(&mut self, event: WorldEvent<'_, A>, reconnected: Range<u32>) {
        use WorldEvent::*;
        let Some(meter) = self.headlines.as_mut().filter(|_| S::TIMED) else { return };
        let (now, convergence, operations) = (self.now, &mut self.convergence, &self.operations);
        let connectivity = || self.connectivity.as_deref().expect("a run with headline measures has a connectivity");
        match event {
            Sent(sent) => match sent.content {
                Content::Message(_, chain) if sent.class.is_some_and(LinkClass::joins_replicas) => {
                    let header = sent.header;
                    meter.traffic.count_message(now, chain, header.kind.into(), header.from, sent.bytes);
                }
                Content::Response(operation, _) => meter.send_response(now, sent.header.from, operation),
                Content::Message(..) | Content::Request(..) => {}
            },
            RequestDelivered { header, operation, .. } => {
                if operations.outcomes[operation.index()].ended().is_none() {
                    meter.receive_request(now, header.to, operation);
                }
            }
            SyncRequested { chain, .. } => meter.traffic.count_sync(now, chain.work()),
            Fact(node, fact) => {
                if let Some((part, value)) = fact.observed_state() {
                    meter.observe_state(now, node, part, value, connectivity());
                }
            }
            FaultApplied { changed: Some(fault), .. } => {
                meter.note_fault(now, fault);
                meter.apply_connections(now, reconnected, connectivity(), convergence);
                if matches!(fault, Fault::Heal(_) | Fault::Mend(_)) {
                    meter.note_repair(now, convergence);
                }
            }
            Status(node, change @ (StatusChange::Crash | StatusChange::Pause)) => {
                meter.note_stop(now, node, matches!(change, StatusChange::Crash));
                meter.apply_connections(now, reconnected, connectivity(), convergence);
            }
            Status(_, StatusChange::Restart | StatusChange::Resume) => {
                meter.apply_connections(now, reconnected, connectivity(), convergence);
                meter.note_repair(now, convergence);
            }
            OperationStarted(operation) => {
                let is_read = is_read(&self.run, &operations.accesses, operation);
                meter.start_operation(now, operation, operations.outcomes[operation.index()].to, is_read);
            }
            OperationEnded(operation) => {
                meter.end_operation(now, operation, &operations.outcomes[operation.index()], connectivity(), convergence)
            }
            Reported(..) => meter.update_lag(now, convergence),
            TimerFired(node, timer) => meter.traffic.rest.note_firing(now, node, timer),
            Relaying | Copied { .. } | Delivered { .. } | ResponseDelivered { .. } | Dropped { .. } => {}
            SyncCompleted { .. } | SyncNotified { .. } | ApplyingFault(_) | FaultApplied { changed: None, .. } => {}
        }
    }

    pub(crate) fn finish_headlines(&mut self, end: Time, is_quiet: bool) -> Option<Box<Headlines>> {
        let meter = self.headlines.take()?;
        let has_lost_messages = self.observer.ledger().is_some_and(|ledger| ledger.between_replicas().lost() > 0);
        let running = self.nodes.iter().filter(|node| node.status == NodeStatus::Up);
        let timers = running.flat_map(|node| node.timers.slots().iter().enumerate());
        let armed_timers = timers.fold(0, |mask, (index, slot)| mask | u64::from(slot.is_armed()) << index);
        let ending = Ending { at: end, is_quiet, has_lost_messages, armed_timers, ..meter.state_at_end() };
        Some(Box::new(meter.finish(ending, &self.operations.outcomes, &self.leaders, &mut self.convergence)))
    }
}
