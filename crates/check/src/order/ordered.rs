//! Finds violations of the ordering properties of a broadcast protocol: FIFO, causal and total order, common prefixes, and
//! sequence numbers. Each `find_*_violation` method describes the first violation, and refers to process 3 as `n3`.

use super::{Action, Delivery, DeliveryIndex, Event, Scope};
use quorate_collections::ChunkMap;

impl DeliveryIndex<'_> {
    pub(super) fn find_fifo_violation(&self, scope: Scope) -> Option<String> {
        // Map each message to its sender's previous broadcast. Checking only this direct predecessor suffices, by induction.
        let mut previous_broadcasts: ChunkMap<u64, u64> = ChunkMap::new();
        let mut latest_broadcasts: ChunkMap<u32, u64> = ChunkMap::new();
        for (index, event) in self.run.events.iter().enumerate() {
            if self.is_first_broadcast(index, event)
                && let Some(previous) = latest_broadcasts.insert(event.process, event.message)
            {
                previous_broadcasts.insert(event.message, previous);
            }
        }
        self.first_deliveries(scope).find_map(|(process, index, message)| {
            let previous = *previous_broadcasts.get(&message)?;
            let order = self.find_wrong_order(process, index, previous)?;
            let (sender, _) = self.broadcasts[&previous];
            Some(format!(
                "FIFO: n{sender} broadcast message {previous} before {message}, but n{process} delivered {message} {order} {previous}"
            ))
        })
    }

    pub(super) fn find_causal_violation(&self, scope: Scope) -> Option<String> {
        // Map each message to its direct causes: the sender's previous broadcast and its deliveries since then. Each cause
        // carries the verb that the evidence uses. By transitivity, checking only the direct causes suffices.
        let mut causes: ChunkMap<u64, Vec<(u64, &str)>> = ChunkMap::new();
        let mut next_causes: ChunkMap<u32, Vec<(u64, &str)>> = ChunkMap::new();
        for (index, event) in self.run.events.iter().enumerate() {
            let next_causes = next_causes.entry(event.process).or_default();
            if self.is_first_broadcast(index, event) {
                causes.insert(event.message, std::mem::replace(next_causes, vec![(event.message, "broadcast")]));
            } else if event.action != Action::Broadcast {
                next_causes.push((event.message, "delivered"));
            }
        }
        self.first_deliveries(scope).find_map(|(process, index, message)| {
            let with_wrong_order =
                |(cause, action): &(u64, _)| Some((*cause, *action, self.find_wrong_order(process, index, *cause)?));
            let (cause, action, order) = causes.get(&message)?.iter().find_map(with_wrong_order)?;
            let (sender, _) = self.broadcasts[&message];
            Some(format!(
                "causal order: n{sender} had {action} message {cause} before it broadcast {message}, but n{process} delivered {message} {order} {cause}"
            ))
        })
    }

    pub(super) fn find_total_order_violation(&self, scope: Scope) -> Option<String> {
        let lists = self.message_lists(scope);
        for (index, (process, messages)) in lists.iter().enumerate() {
            for (other, _) in &lists[..index] {
                // The latest message that both processes delivered, with its delivery index at `other`. These indices must
                // increase.
                let mut latest_common: Option<(usize, u64)> = None;
                for message in messages {
                    let Some(other_index) = self.delivery_index(*other, *message) else { continue };
                    if let Some((_, previous)) = latest_common.filter(|(latest_index, _)| *latest_index > other_index) {
                        return Some(format!(
                            "total order: n{process} delivered message {previous} before {message}, but n{other} delivered {message} before {previous}"
                        ));
                    }
                    latest_common = Some((other_index, *message));
                }
            }
        }
        None
    }

    pub(super) fn find_prefix_violation(&self, scope: Scope) -> Option<String> {
        let lists = self.message_lists(scope);
        let (longest_process, longest_list) =
            lists.iter().max_by_key(|(process, list)| (list.len(), std::cmp::Reverse(*process)))?;
        lists.iter().find_map(|(process, list)| {
            let index = (0..list.len()).find(|index| list[*index] != longest_list[*index])?;
            let (message, longest_message, position) = (list[index], longest_list[index], index + 1);
            Some(format!(
                "prefix: n{process} delivered message {message} at position {position}, but n{longest_process} delivered message {longest_message} there"
            ))
        })
    }

    pub(super) fn find_numbering_violation(&self, scope: Scope) -> Option<String> {
        let numbered_deliveries = |(process, list): (u32, &[Delivery])| {
            let entries = list.iter().filter_map(move |delivery| Some((process, delivery.number?, delivery.message)));
            entries.collect::<Vec<(u32, u64, u64)>>()
        };
        let deliveries: Vec<(u32, u64, u64)> = self.deliveries_in_scope(scope).flat_map(numbered_deliveries).collect();
        let (mut message_by_number, mut number_by_message) = (ChunkMap::new(), ChunkMap::new());
        let mut expected_numbers: ChunkMap<u32, u64> = ChunkMap::new();
        let lowest = deliveries.iter().map(|(_, number, _)| *number).min()?;
        for (process, number, message) in deliveries {
            let (first_process, first_message) = *message_by_number.entry(number).or_insert((process, message));
            if first_message != message {
                return Some(format!(
                    "numbers: n{first_process} gave sequence number {number} to message {first_message}, but n{process} gave it to message {message}"
                ));
            }
            let (first_process, first_number) = *number_by_message.entry(message).or_insert((process, number));
            if first_number != number {
                return Some(format!(
                    "numbers: message {message} has sequence number {first_number} at n{first_process}, but {number} at n{process}"
                ));
            }
            let expected = expected_numbers.entry(process).or_insert(lowest);
            if number != *expected {
                let problem = if number > *expected { "after a gap" } else { "again or out of order" };
                return Some(format!("numbers: n{process} delivered sequence number {number} {problem}; expected {expected}"));
            }
            *expected += 1;
        }
        None
    }

    fn is_first_broadcast(&self, index: usize, event: &Event) -> bool {
        event.action == Action::Broadcast && self.broadcasts[&event.message] == (event.process, index)
    }

    /// The first delivery of each message at each process, as (process, index of the delivery, message).
    fn first_deliveries(&self, scope: Scope) -> impl Iterator<Item = (u32, usize, u64)> {
        self.deliveries_in_scope(scope)
            .flat_map(|(process, list)| (0..).zip(list).map(move |(index, delivery)| (process, index, delivery.message)))
            .filter(|(process, index, message)| self.is_first_delivery(*process, *index, *message))
    }

    /// The distinct messages that each process delivered, in order.
    fn message_lists(&self, scope: Scope) -> Vec<(u32, Vec<u64>)> {
        let mut lists: ChunkMap<u32, Vec<u64>> = ChunkMap::new();
        for (process, _, message) in self.first_deliveries(scope) {
            lists.entry(process).or_default().push(message);
        }
        lists.into_iter().collect()
    }

    /// Checks that `process` delivered the message `earlier` before position `index` of its deliveries. If not, returns the word
    /// for the evidence: "before" if `earlier` was delivered too late, or "without" if it was never delivered.
    fn find_wrong_order(&self, process: u32, index: usize, earlier: u64) -> Option<&'static str> {
        match self.delivery_index(process, earlier) {
            None => Some("without"),
            Some(earlier_index) => (earlier_index >= index).then_some("before"),
        }
    }
}
