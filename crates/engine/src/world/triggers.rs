//! Faults that are triggered by a replica's action: sending or receiving a message, a forced write (`fsync`), or announcing a
//! fact such as "elected". A trigger counts the occurrences of its action, and fires at the configured one, or at each. Where
//! possible the fault is applied immediately, so that a node can crash between two sends of one handler.

use super::{TimelineEvent, World};
use crate::actor::{Actor, FactKind, MessageKind};
use crate::fault::{Fault, TriggerEvent};
use crate::id::NodeId;
use crate::ledger::Observer;
use crate::schedule::Schedule;
use crate::setup::Setup;

/// The faults that each action triggers, as indices into the setup's faults. Outer vectors are indexed by fact or message kind.
#[derive(Clone, Debug, Default)]
pub(crate) struct Triggers {
    by_fact: Vec<Vec<usize>>,
    by_sent_message: Vec<Vec<usize>>,
    by_received_message: Vec<Vec<usize>>,
    by_started_sync: Vec<usize>,
    by_completed_sync: Vec<usize>,
    /// For each fault, how often its action has occurred.
    occurrence_counts: Vec<u32>,
}

/// An action of a replica that can trigger a fault. The numbers are indices into the protocol's kinds of fact or message.
#[derive(Clone, Copy)]
pub(super) enum NodeAction {
    Fact(usize),
    Sent(usize),
    Received(usize),
    /// The replica requested a forced write.
    Sync,
    /// A forced write completed.
    Synced,
}

impl Triggers {
    /// # Panics
    /// If a trigger names a fact or a message that the protocol does not have.
    pub(super) fn new(setup: &Setup, message_kinds: &[MessageKind], fact_kinds: &[FactKind]) -> Triggers {
        let mut triggers = Triggers { occurrence_counts: vec![0; setup.faults.len()], ..Triggers::default() };
        let message_names: Vec<&str> = message_kinds.iter().map(|kind| kind.name).collect();
        let fact_names: Vec<&str> = fact_kinds.iter().map(|kind| kind.name).collect();
        for (index, scheduled_fault) in setup.faults.iter().enumerate() {
            let Some(trigger) = &scheduled_fault.trigger else { continue };
            match trigger.event {
                TriggerEvent::Fact(name) => register(&mut triggers.by_fact, &fact_names, name, index),
                TriggerEvent::Sent(name) => register(&mut triggers.by_sent_message, &message_names, name, index),
                TriggerEvent::Received(name) => register(&mut triggers.by_received_message, &message_names, name, index),
                TriggerEvent::SyncStarted => triggers.by_started_sync.push(index),
                TriggerEvent::SyncCompleted => triggers.by_completed_sync.push(index),
            }
        }
        triggers
    }

    pub(super) fn has_send_triggers(&self) -> bool {
        !self.by_sent_message.is_empty()
    }

    pub(super) fn has_receipt_triggers(&self) -> bool {
        !self.by_received_message.is_empty()
    }

    fn faults_waiting_for(&self, action: NodeAction) -> &[usize] {
        match action {
            NodeAction::Fact(kind) => self.by_fact.get(kind).map_or(&[], Vec::as_slice),
            NodeAction::Sent(kind) => self.by_sent_message.get(kind).map_or(&[], Vec::as_slice),
            NodeAction::Received(kind) => self.by_received_message.get(kind).map_or(&[], Vec::as_slice),
            NodeAction::Sync => &self.by_started_sync,
            NodeAction::Synced => &self.by_completed_sync,
        }
    }
}

/// Registers a fault under the kind of fact or message with this name.
fn register(faults_by_kind: &mut Vec<Vec<usize>>, names: &[&str], name: &str, fault: usize) {
    let index = names.iter().position(|candidate| *candidate == name);
    let index = index.unwrap_or_else(|| panic!("a trigger waits for \"{name}\", but the protocol has only {names:?}"));
    faults_by_kind.resize(names.len(), Vec::new());
    faults_by_kind[index].push(fault);
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Reports a replica's action to the triggers, which may apply faults.
    #[inline]
    pub(super) fn notify_triggers(&mut self, node: NodeId, action: NodeAction) {
        // Exploration injects its own faults.
        if !self.triggers.faults_waiting_for(action).is_empty() && self.exploration_script.is_none() {
            self.fire_triggers(node, action);
        }
    }

    /// Counts the action for each fault that waits for it, and applies or schedules the faults that fire.
    #[cold]
    #[inline(never)]
    fn fire_triggers(&mut self, node: NodeId, action: NodeAction) {
        for position in 0..self.triggers.faults_waiting_for(action).len() {
            let index = self.triggers.faults_waiting_for(action)[position];
            let scheduled_fault = &self.setup.faults[index];
            let trigger = scheduled_fault.trigger.as_ref().expect("only faults with a trigger are registered");
            if self.now < scheduled_fault.at || trigger.nodes.as_ref().is_some_and(|nodes| !nodes.contains(node)) {
                continue;
            }
            self.triggers.occurrence_counts[index] = self.triggers.occurrence_counts[index].saturating_add(1);
            if trigger.occurrence.is_some_and(|occurrence| occurrence != self.triggers.occurrence_counts[index]) {
                continue;
            }
            // A recovery, such as a restart, runs a handler, which must not happen while another handler's effects are being
            // applied. It therefore goes through the timeline even without a delay.
            if trigger.delay == 0 && !is_recovery(&scheduled_fault.fault) {
                self.handle_timeline_event(TimelineEvent::TriggeredFault(index, node));
            } else {
                self.timeline.add(self.now + trigger.delay, TimelineEvent::TriggeredFault(index, node));
            }
        }
    }
}

/// Whether a fault makes nodes available again, and so runs their handlers.
pub(super) fn is_recovery(fault: &Fault) -> bool {
    matches!(fault, Fault::Restart(_) | Fault::Join(_) | Fault::Resume(_) | Fault::RoomOnDisk(_))
}
