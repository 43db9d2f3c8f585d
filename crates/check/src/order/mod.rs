//! Checks the properties of broadcast protocols from the deliveries at each process (Hadzilacos and Toueg, "A modular approach to
//! fault-tolerant broadcasts and related problems", 1994; Défago, Schiper and Urbán, "Total order broadcast and multicast
//! algorithms", ACM Computing Surveys 2004; Cachin, Guerraoui and Rodrigues, "Introduction to Reliable and Secure Distributed
//! Programming", 2011). [`judge`] checks each [`Property`] separately and reports the first violation.
//!
//! A process is either correct or crashed. [`Scope::Correct`] applies a property to correct processes only. [`Scope::All`] gives
//! the uniform variant, which also covers what a process did before it crashed. The liveness properties, validity and agreement,
//! are checked only if the run has settled, that is, if no delivery is pending; otherwise their verdict is unknown. A process
//! that restarts and forgets its deliveries counts as a new process. The ordering properties consider only the first delivery of
//! a message at each process; [`Property::NoDuplication`] covers repeated deliveries.
//!
//! The running time is O(n log n) in the number of events. Total order compares all pairs of processes, so that property is
//! quadratic in the number of processes.

mod ordered;
#[cfg(test)]
mod tests;

use crate::verdict::Verdict;
use quorate_collections::{ChunkMap, ChunkSet};

/// The observations of a run.
#[derive(Clone, Copy, Debug)]
pub struct Run<'a> {
    pub processes: &'a [Process],
    /// The events of each process must be in order, and each broadcast must precede the deliveries of its message.
    pub events: &'a [Event],
    /// Whether all deliveries have happened: no message is in transit and all faults are repaired.
    pub settled: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Process {
    pub process: u32,
    /// Whether the process never crashed.
    pub correct: bool,
}

/// A broadcast or delivery at a process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Event {
    pub process: u32,
    pub message: u64,
    pub action: Action,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action {
    /// The process broadcast the message. Only the first broadcast of a message counts.
    Broadcast,
    Deliver {
        /// The message's sequence number, if the protocol assigns one.
        number: Option<u64>,
    },
}

/// The processes to which a property applies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Scope {
    /// Processes that never crashed.
    Correct,
    /// All processes, including crashed ones. This gives the uniform variant of the property.
    All,
}

/// A property of a broadcast.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Property {
    /// A correct process delivers its own broadcasts. Together with agreement, all correct processes deliver them.
    Validity,
    /// If a process in the scope delivers a message, every correct process does.
    Agreement(Scope),
    /// A process delivers only messages that were previously broadcast.
    NoCreation,
    /// A process delivers each message at most once.
    NoDuplication,
    /// A process delivers a message only after all earlier broadcasts of the same sender.
    Fifo(Scope),
    /// A process delivers a message only after all messages that causally precede it: the messages that the sender had already
    /// broadcast or delivered, and transitively their predecessors.
    Causal(Scope),
    /// If two processes both deliver two messages, they deliver them in the same order. Either process may skip messages.
    TotalOrder(Scope),
    /// Of any two processes, one has delivered a prefix of the other's sequence. This is total order without gaps.
    Prefix(Scope),
    /// Sequence numbers and messages correspond one to one. Each process delivers consecutive numbers, starting with the lowest
    /// number delivered anywhere. A gap before that lowest number is not detected.
    Numbers(Scope),
}

/// Checks the properties in order and reports the first violation.
pub fn judge(run: &Run<'_>, properties: &[Property]) -> Verdict {
    judge_with_names(run, properties, |message| message.to_string())
}

/// Like [`judge`]. `name` says how to call a message.
pub fn judge_with_names(run: &Run<'_>, properties: &[Property], name: fn(u64) -> String) -> Verdict {
    let deliveries = DeliveryIndex::new(run, name);
    if let Some(evidence) = properties.iter().find_map(|property| deliveries.find_violation(*property)) {
        return Verdict::Violation(evidence);
    }
    let is_liveness = |property: &Property| matches!(property, Property::Validity | Property::Agreement(_));
    if !run.settled && properties.iter().any(is_liveness) {
        return Verdict::Unknown("the run ended while deliveries were still pending".to_string());
    }
    Verdict::Ok
}

/// Describes the first violation of a FIFO, causal or total order. `name` says how to call a message.
pub fn find_disorder(run: &Run<'_>, order: Property, name: fn(u64) -> String) -> Option<String> {
    let deliveries = DeliveryIndex::new(run, name);
    match order {
        // This takes linear time, and usually saves the comparison of all pairs of processes.
        Property::TotalOrder(scope) if deliveries.find_prefix_violation(scope).is_none() => None,
        _ => deliveries.find_violation(order),
    }
}

/// Lookup tables for the deliveries and broadcasts of a run.
struct DeliveryIndex<'a> {
    run: &'a Run<'a>,
    name: fn(u64) -> String,
    correct: ChunkSet<u32>,
    /// The deliveries of each process in order. Invariant: has an entry for every process.
    delivered: ChunkMap<u32, Vec<Delivery>>,
    /// The *slot* of each message: its index in `messages`.
    slots: ChunkMap<u64, usize>,
    /// The slot of each event's message.
    event_slots: Vec<usize>,
    messages: Vec<MessageEvents>,
}

#[derive(Default)]
struct MessageEvents {
    /// The process that first broadcast the message, and the index of that event.
    broadcast: Option<(u32, usize)>,
    /// By process, the index in `delivered` of the first delivery.
    first_deliveries: ChunkMap<u32, usize>,
}

#[derive(Clone, Copy)]
struct Delivery {
    message: u64,
    slot: usize,
    number: Option<u64>,
    /// Whether the process had not delivered the message before.
    is_first: bool,
}

impl<'a> DeliveryIndex<'a> {
    fn new(run: &'a Run<'a>, name: fn(u64) -> String) -> DeliveryIndex<'a> {
        let correct = run.processes.iter().filter(|process| process.correct).map(|process| process.process).collect();
        let mut delivered: ChunkMap<u32, Vec<Delivery>> =
            run.processes.iter().map(|process| (process.process, Vec::new())).collect();
        let mut slots = ChunkMap::new();
        let mut event_slots = Vec::with_capacity(run.events.len());
        let mut messages = Vec::new();
        for (index, event) in run.events.iter().enumerate() {
            let slot = *slots.entry(event.message).or_insert(messages.len());
            if slot == messages.len() {
                messages.push(MessageEvents::default());
            }
            event_slots.push(slot);
            match event.action {
                Action::Broadcast => _ = messages[slot].broadcast.get_or_insert((event.process, index)),
                Action::Deliver { number } => {
                    let list = delivered.entry(event.process).or_default();
                    let first_index = *messages[slot].first_deliveries.entry(event.process).or_insert(list.len());
                    list.push(Delivery { message: event.message, slot, number, is_first: first_index == list.len() });
                }
            }
        }
        DeliveryIndex { run, name, correct, delivered, slots, event_slots, messages }
    }

    fn find_violation(&self, property: Property) -> Option<String> {
        match property {
            Property::Validity => self.find_validity_violation(),
            Property::Agreement(scope) => self.find_agreement_violation(scope),
            Property::NoCreation => self.find_unbroadcast_delivery(),
            Property::NoDuplication => self.find_duplicate_delivery(),
            Property::Fifo(scope) => self.find_fifo_violation(scope),
            Property::Causal(scope) => self.find_causal_violation(scope),
            Property::TotalOrder(scope) => self.find_total_order_violation(scope),
            Property::Prefix(scope) => self.find_prefix_violation(scope),
            Property::Numbers(scope) => self.find_numbering_violation(scope),
        }
    }

    fn is_in_scope(&self, scope: Scope, process: u32) -> bool {
        scope == Scope::All || self.correct.contains(&process)
    }

    /// The deliveries of each process in the scope.
    fn deliveries_in_scope(&self, scope: Scope) -> impl Iterator<Item = (u32, &[Delivery])> {
        let lists = self.delivered.iter().map(|(process, list)| (*process, &list[..]));
        lists.filter(move |(process, _)| self.is_in_scope(scope, *process))
    }

    /// The index of the first delivery of a message at a process.
    fn delivery_index(&self, process: u32, slot: usize) -> Option<usize> {
        self.messages[slot].first_deliveries.get(&process).copied()
    }

    /// Each event with its index and the slot of its message.
    fn events(&self) -> impl Iterator<Item = (usize, &Event, usize)> {
        self.run.events.iter().enumerate().map(|(index, event)| (index, event, self.event_slots[index]))
    }

    fn find_validity_violation(&self) -> Option<String> {
        if !self.run.settled {
            return None;
        }
        let is_undelivered = |(_, event, slot): &(usize, &Event, usize)| {
            event.action == Action::Broadcast
                && self.correct.contains(&event.process)
                && self.delivery_index(event.process, *slot).is_none()
        };
        let (_, Event { process, message, .. }, _) = self.events().find(is_undelivered)?;
        Some(format!("validity: n{process} broadcast message {} and never delivered it", (self.name)(*message)))
    }

    fn find_agreement_violation(&self, scope: Scope) -> Option<String> {
        if !self.run.settled {
            return None;
        }
        let first_deliverer =
            |slot: usize| self.messages[slot].first_deliveries.keys().find(|process| self.is_in_scope(scope, **process));
        let required_messages: Vec<_> =
            self.slots.iter().filter_map(|(message, slot)| Some((*message, *slot, *first_deliverer(*slot)?))).collect();
        self.correct.iter().find_map(|process| {
            let (message, _, deliverer) =
                required_messages.iter().find(|(_, slot, _)| self.delivery_index(*process, *slot).is_none())?;
            let crash_note = if self.correct.contains(deliverer) { "" } else { " before it crashed" };
            Some(format!(
                "agreement: n{deliverer} delivered message {}{crash_note}, but n{process} never did",
                (self.name)(*message)
            ))
        })
    }

    fn find_unbroadcast_delivery(&self) -> Option<String> {
        self.events().filter(|(_, event, _)| event.action != Action::Broadcast).find_map(|(index, event, slot)| {
            let problem = match self.messages[slot].broadcast {
                Some((_, broadcast_index)) if broadcast_index < index => return None,
                Some((sender, _)) => format!("n{sender} had not yet broadcast"),
                None => "was never broadcast".to_string(),
            };
            Some(format!("no creation: n{} delivered message {}, which {problem}", event.process, (self.name)(event.message)))
        })
    }

    fn find_duplicate_delivery(&self) -> Option<String> {
        self.deliveries_in_scope(Scope::All).find_map(|(process, list)| {
            let repetition = list.iter().position(|delivery| !delivery.is_first)?;
            let Delivery { message, slot, .. } = list[repetition];
            let first_index = self.delivery_index(process, slot)?;
            Some(format!(
                "no duplication: n{process} delivered message {} twice, at positions {} and {}",
                (self.name)(message),
                first_index + 1,
                repetition + 1
            ))
        })
    }
}
