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
    let deliveries = DeliveryIndex::new(run);
    if let Some(evidence) = properties.iter().find_map(|property| deliveries.find_violation(*property)) {
        return Verdict::Violation(evidence);
    }
    let is_liveness = |property: &Property| matches!(property, Property::Validity | Property::Agreement(_));
    if !run.settled && properties.iter().any(is_liveness) {
        return Verdict::Unknown("the run ended while deliveries were still pending".to_string());
    }
    Verdict::Ok
}

/// Lookup tables for the deliveries and broadcasts of a run.
struct DeliveryIndex<'a> {
    run: &'a Run<'a>,
    correct: ChunkSet<u32>,
    /// The deliveries of each process in order. Invariant: has an entry for every process.
    delivered: ChunkMap<u32, Vec<Delivery>>,
    /// The index in `delivered` of the first delivery of each message, by process and message.
    first_deliveries: ChunkMap<u32, ChunkMap<u64, usize>>,
    /// Maps each message to (the process that first broadcast it, the index of that event).
    broadcasts: ChunkMap<u64, (u32, usize)>,
}

#[derive(Clone, Copy)]
struct Delivery {
    message: u64,
    number: Option<u64>,
}

impl<'a> DeliveryIndex<'a> {
    fn new(run: &'a Run<'a>) -> DeliveryIndex<'a> {
        let correct = run.processes.iter().filter(|process| process.correct).map(|process| process.process).collect();
        let mut delivered: ChunkMap<u32, Vec<Delivery>> =
            run.processes.iter().map(|process| (process.process, Vec::new())).collect();
        let mut first_deliveries: ChunkMap<u32, ChunkMap<u64, usize>> = ChunkMap::new();
        let mut broadcasts = ChunkMap::new();
        for (index, event) in run.events.iter().enumerate() {
            match event.action {
                Action::Broadcast => drop(broadcasts.entry(event.message).or_insert((event.process, index))),
                Action::Deliver { number } => {
                    let list = delivered.entry(event.process).or_default();
                    first_deliveries.entry(event.process).or_default().entry(event.message).or_insert(list.len());
                    list.push(Delivery { message: event.message, number });
                }
            }
        }
        DeliveryIndex { run, correct, delivered, first_deliveries, broadcasts }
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
    fn delivery_index(&self, process: u32, message: u64) -> Option<usize> {
        self.first_deliveries.get(&process)?.get(&message).copied()
    }

    fn is_first_delivery(&self, process: u32, index: usize, message: u64) -> bool {
        self.delivery_index(process, message) == Some(index)
    }

    fn find_validity_violation(&self) -> Option<String> {
        if !self.run.settled {
            return None;
        }
        let is_undelivered = |event: &&Event| {
            event.action == Action::Broadcast
                && self.correct.contains(&event.process)
                && self.delivery_index(event.process, event.message).is_none()
        };
        let Event { process, message, .. } = self.run.events.iter().find(is_undelivered)?;
        Some(format!("validity: n{process} broadcast message {message} and never delivered it"))
    }

    fn find_agreement_violation(&self, scope: Scope) -> Option<String> {
        if !self.run.settled {
            return None;
        }
        let mut required_messages: ChunkMap<u64, u32> = ChunkMap::new();
        for (process, list) in self.deliveries_in_scope(scope) {
            for delivery in list {
                required_messages.entry(delivery.message).or_insert(process);
            }
        }
        self.correct.iter().find_map(|process| {
            let (message, deliverer) =
                required_messages.iter().find(|(message, _)| self.delivery_index(*process, **message).is_none())?;
            let crash_note = if self.correct.contains(deliverer) { "" } else { " before it crashed" };
            Some(format!("agreement: n{deliverer} delivered message {message}{crash_note}, but n{process} never did"))
        })
    }

    fn find_unbroadcast_delivery(&self) -> Option<String> {
        self.run.events.iter().enumerate().filter(|(_, event)| event.action != Action::Broadcast).find_map(|(index, event)| {
            let problem = match self.broadcasts.get(&event.message) {
                Some((_, broadcast_index)) if *broadcast_index < index => return None,
                Some((sender, _)) => format!("n{sender} had not yet broadcast"),
                None => "was never broadcast".to_string(),
            };
            Some(format!("no creation: n{} delivered message {}, which {problem}", event.process, event.message))
        })
    }

    fn find_duplicate_delivery(&self) -> Option<String> {
        self.deliveries_in_scope(Scope::All).find_map(|(process, list)| {
            let repetition = (0..list.len()).find(|index| !self.is_first_delivery(process, *index, list[*index].message))?;
            let message = list[repetition].message;
            let first_index = self.delivery_index(process, message)?;
            Some(format!(
                "no duplication: n{process} delivered message {message} twice, at positions {} and {}",
                first_index + 1,
                repetition + 1
            ))
        })
    }
}

// Aliases for compatibility with version 0.1.
#[doc(hidden)]
pub use self::Action as What;
