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
use crate::measure::headlines::{HeadlineMeter, Headlines};
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::world::schedule::Schedule;
use crate::world::{NodeStatus, World};

/// `generated` holds the kinds of the operations that follow the planned ones.
fn is_read(run: &Setup, generated: &[Access], operation: OpId) -> bool {
    let planned = run.settings.event_queries.as_ref().map_or(&[][..], |asked| &asked.planned_accesses);
    planned.get(operation.index()).or_else(|| generated.get(operation.index() - planned.len())) == Some(&Access::Read)
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    pub(crate) fn start_headlines(&mut self) {
        if self.run.settings.event_queries.as_ref().is_some_and(|asked| asked.measures_headlines) {
            assert!(S::TIMED, "only a simulation measures the headlines");
            let kinds = A::message_kinds(&self.options);
            self.headlines = Some(HeadlineMeter::start(&self.run, kinds, &self.absent, &mut self.convergence));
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

    #[cfg_attr(not(unoptimised), inline(always))]
    pub(super) fn measure_headlines(&mut self, event: WorldEvent<'_, A>) {
        use WorldEvent::*;
        let Some(meter) = self.headlines.as_mut().filter(|_| S::TIMED) else { return };
        let (now, convergence, operations) = (self.now, &mut self.convergence, &self.operations);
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
                fact.leadership().into_iter().for_each(|change| meter.change_leadership(now, node, change));
                fact.observed_state().into_iter().for_each(|(part, value)| meter.observe_state(now, node, part, value));
            }
            FaultApplied { changed: Some(fault), ended } => {
                meter.apply_fault(now, fault, ended, self.absent.len() as u32, convergence);
                if matches!(fault, Fault::Heal(_) | Fault::Mend(_)) {
                    meter.note_repair(now, convergence);
                }
            }
            Status(node, StatusChange::Crash) => meter.crash(now, node, convergence),
            Status(node, StatusChange::Pause) => meter.pause(now, node, convergence),
            Status(node, StatusChange::Restart | StatusChange::Resume) => {
                meter.set_running(now, node, true, convergence);
                meter.note_repair(now, convergence);
            }
            OperationStarted(operation) => {
                let is_read = is_read(&self.run, &operations.accesses, operation);
                meter.start_operation(now, operation, operations.outcomes[operation.index()].to, is_read);
            }
            OperationEnded(operation) => {
                meter.end_operation(now, operation, &operations.outcomes[operation.index()], convergence)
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
        Some(Box::new(meter.finish(
            end,
            is_quiet,
            has_lost_messages,
            armed_timers,
            &self.operations.outcomes,
            &mut self.convergence,
        )))
    }
}
