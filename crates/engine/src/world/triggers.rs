//! Faults that are triggered by a replica's action: sending or receiving a message, a forced write (`fsync`), or announcing a
//! fact such as "elected". A trigger counts the occurrences of its action, and fires at the configured one, or at each. Where
//! possible the fault is applied immediately, so that a node can crash between two sends of one handler.

use super::{NodeStatus, TimelineEvent, World};
use crate::base::fact::FactKind;
use crate::base::id::NodeId;
use crate::base::message::MessageKind;
use crate::base::random::mix;
use crate::config::fault::{Fault, TriggerEvent};
use crate::config::nemesis::Reactor;
use crate::config::setup::Setup;
use crate::measure::ledger::Observer;
use crate::measure::outcome::FaultRecord;
use crate::protocol::actor::Actor;
use crate::protocol::state_summary::StateSummary;
use crate::world::schedule::Schedule;

/// What waits for each action. Outer vectors are indexed by fact or message kind.
#[derive(Clone, Debug, Default)]
pub(crate) struct Triggers {
    by_fact: Vec<Vec<Waiter>>,
    by_sent_message: Vec<Vec<Waiter>>,
    by_received_message: Vec<Vec<Waiter>>,
    by_started_sync: Vec<Waiter>,
    by_completed_sync: Vec<Waiter>,
    /// For each fault, how often its action has occurred.
    occurrence_counts: Vec<u32>,
    pub(super) reactor: Option<Box<Reactor>>,
    is_stopped: bool,
}

#[derive(Clone, Copy, Debug)]
enum Waiter {
    /// An index into the setup's faults.
    Fault(usize),
    /// An index into the triggered kinds of the nemesis.
    Pattern(usize),
    /// The [coverage](crate::protocol::coverage) of the run, with a hash of the action. As a waiter, it costs other runs nothing.
    Coverage(u64),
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
    pub(super) fn new(run: &Setup, message_kinds: &[MessageKind], fact_kinds: &[FactKind]) -> Triggers {
        let (mut triggers, reactor) = (Triggers::default(), Reactor::new(run));
        let message_names: Vec<&'static str> = message_kinds.iter().map(|kind| kind.name).collect();
        let fact_names: Vec<&'static str> = fact_kinds.iter().map(|kind| kind.name).collect();
        let faults = run.faults.iter().enumerate();
        let faults = faults.filter_map(|(index, fault)| Some((Waiter::Fault(index), fault.trigger.as_ref()?.event)));
        let patterns = (0..).map(Waiter::Pattern).zip(reactor.iter().flat_map(|reactor| reactor.events()));
        let covered = fact_names.iter().map(|name| TriggerEvent::Fact(name));
        let covered = covered.chain(message_names.iter().map(|name| TriggerEvent::Received(name)));
        let covered = (0..).map(|number| Waiter::Coverage(mix(number, 0))).zip(covered);
        for (waiter, event) in covered.take_while(|_| run.settings.records_features).chain(faults).chain(patterns) {
            match event {
                TriggerEvent::Fact(name) => register(&mut triggers.by_fact, &fact_names, name, waiter),
                TriggerEvent::Sent(name) => register(&mut triggers.by_sent_message, &message_names, name, waiter),
                TriggerEvent::Received(name) => register(&mut triggers.by_received_message, &message_names, name, waiter),
                TriggerEvent::SyncStarted => triggers.by_started_sync.push(waiter),
                TriggerEvent::SyncCompleted => triggers.by_completed_sync.push(waiter),
            }
        }
        Triggers { occurrence_counts: vec![0; run.faults.len()], reactor, ..triggers }
    }

    /// Lets no further fault fire.
    pub(super) fn stop(&mut self) {
        self.is_stopped = true;
    }

    pub(super) fn has_send_triggers(&self) -> bool {
        !self.by_sent_message.is_empty()
    }

    pub(super) fn has_receipt_triggers(&self) -> bool {
        !self.by_received_message.is_empty()
    }

    fn waiting_for(&self, action: NodeAction) -> &[Waiter] {
        match action {
            NodeAction::Fact(kind) => self.by_fact.get(kind).map_or(&[], Vec::as_slice),
            NodeAction::Sent(kind) => self.by_sent_message.get(kind).map_or(&[], Vec::as_slice),
            NodeAction::Received(kind) => self.by_received_message.get(kind).map_or(&[], Vec::as_slice),
            NodeAction::Sync => &self.by_started_sync,
            NodeAction::Synced => &self.by_completed_sync,
        }
    }
}

/// Registers a waiter under the kind of fact or message with this name.
fn register(by_kind: &mut Vec<Vec<Waiter>>, names: &[&str], name: &str, waiter: Waiter) {
    let index = names.iter().position(|candidate| *candidate == name);
    let index = index.unwrap_or_else(|| panic!("a trigger waits for \"{name}\", but the protocol has only {names:?}"));
    by_kind.resize(names.len(), Vec::new());
    by_kind[index].push(waiter);
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Reports a replica's action to the triggers, which may apply faults.
    #[inline]
    pub(super) fn notify_triggers(&mut self, node: NodeId, action: NodeAction) {
        // Exploration injects its own faults.
        if !self.triggers.waiting_for(action).is_empty() && self.exploration_script.is_none() {
            self.fire_triggers(node, action);
        }
    }

    /// Counts the action for everything that waits for it, and applies or schedules the faults that fire.
    #[cold]
    #[inline(never)]
    fn fire_triggers(&mut self, node: NodeId, action: NodeAction) {
        for position in 0..self.triggers.waiting_for(action).len() {
            match self.triggers.waiting_for(action)[position] {
                Waiter::Fault(_) | Waiter::Pattern(_) if self.triggers.is_stopped => {}
                Waiter::Fault(index) => self.count_for_fault(index, node),
                Waiter::Pattern(index) => self.count_for_pattern(index, node),
                Waiter::Coverage(event) => self.record_feature(node, event),
            }
        }
    }

    /// Adds an event and the node's new state to the coverage, if the run records features.
    pub(super) fn record_feature(&mut self, id: NodeId, event: u64) {
        let (Some(coverage), node) = (&mut self.observations.coverage, &self.nodes[id.index()]) else { return };
        let summary = match node.status {
            NodeStatus::Up => node.actor.summary(),
            NodeStatus::Down => StateSummary::new("down", []),
            NodeStatus::Paused => StateSummary::new("paused", []),
        };
        coverage.set_state(id, &summary);
        coverage.add_event(self.now, id, event);
    }

    fn count_for_fault(&mut self, index: usize, node: NodeId) {
        let scheduled_fault = &self.run.faults[index];
        let trigger = scheduled_fault.trigger.as_ref().expect("only faults with a trigger are registered");
        if self.now < scheduled_fault.at || trigger.nodes.as_ref().is_some_and(|nodes| !nodes.contains(node)) {
            return;
        }
        self.triggers.occurrence_counts[index] = self.triggers.occurrence_counts[index].saturating_add(1);
        if trigger.occurrence.is_none_or(|occurrence| occurrence == self.triggers.occurrence_counts[index]) {
            self.fire(index, node);
        }
    }

    /// Appends the faults of a strike to the setup's faults, and fires them.
    fn count_for_pattern(&mut self, index: usize, node: NodeId) {
        let reactor = self.triggers.reactor.as_mut().expect("only a reactor registers patterns");
        for fault in reactor.react(index, self.now, node, &|node| self.nodes[node.index()].status == NodeStatus::Up) {
            self.fault_records.push(FaultRecord::new(&fault));
            self.run.faults.push(fault);
            self.fire(self.run.faults.len() - 1, node);
        }
    }

    fn fire(&mut self, index: usize, node: NodeId) {
        self.end_calm();
        let scheduled_fault = &self.run.faults[index];
        let delay = scheduled_fault.trigger.as_ref().map_or(0, |trigger| trigger.delay);
        // A recovery, such as a restart, runs a handler, which must not happen while another handler's effects are being applied.
        // It therefore goes through the timeline even without a delay.
        if delay == 0 && !is_recovery(&scheduled_fault.fault) {
            self.handle_timeline_event(TimelineEvent::TriggeredFault(index, node));
        } else {
            self.timeline.add(self.now + delay, TimelineEvent::TriggeredFault(index, node));
        }
    }
}

/// Whether a fault makes nodes available again, and so runs their handlers.
pub(super) fn is_recovery(fault: &Fault) -> bool {
    matches!(fault, Fault::Restart(_) | Fault::Join(_) | Fault::Resume(_) | Fault::RoomOnDisk(_))
}
