//! Finds violations of the ordering properties of a broadcast protocol: FIFO, causal and total order, common prefixes, and
//! sequence numbers. Each `find_*_violation` method describes the first violation, and refers to process 3 as `n3`.

use super::{Action, Delivery, DeliveryIndex, Event, Scope};
use quorate_collections::ChunkMap;

impl DeliveryIndex<'_> {
    pub(super) fn find_fifo_violation(&self, scope: Scope) -> Option<String> {
        // Map each message to its sender's previous broadcast. Checking only this direct predecessor suffices, by induction.
        let mut previous_broadcasts = vec![None; self.messages.len()];
        let mut latest_broadcasts: ChunkMap<u32, (u64, usize)> = ChunkMap::new();
        for (index, event, slot) in self.events() {
            if self.is_first_broadcast(index, slot) {
                previous_broadcasts[slot] = latest_broadcasts.insert(event.process, (event.message, slot));
            }
        }
        self.first_deliveries(scope).find_map(|(process, index, Delivery { message, slot, .. })| {
            let (previous, previous_slot) = previous_broadcasts[slot]?;
            let order = self.find_wrong_order(process, index, previous_slot)?;
            let (sender, _) = self.messages[previous_slot].broadcast?;
            let [previous, message] = [previous, message].map(self.name);
            Some(format!(
                "FIFO: n{sender} broadcast message {previous} before {message}, but n{process} delivered {message} {order} {previous}"
            ))
        })
    }

    pub(super) fn find_causal_violation(&self, scope: Scope) -> Option<String> {
        // Map each message to its direct causes: the sender's previous broadcast and its deliveries since then. A cause is the
        // index of an event. By transitivity, checking only the direct causes suffices.
        let mut causes: Vec<Vec<usize>> = vec![Vec::new(); self.messages.len()];
        let mut next_causes: ChunkMap<u32, Vec<usize>> = ChunkMap::new();
        for (index, event, slot) in self.events() {
            let next_causes = next_causes.entry(event.process).or_default();
            if self.is_first_broadcast(index, slot) {
                causes[slot] = std::mem::replace(next_causes, vec![index]);
            } else if event.action != Action::Broadcast {
                next_causes.push(index);
            }
        }
        self.first_deliveries(scope).find_map(|(process, index, Delivery { message, slot, .. })| {
            let with_wrong_order = |cause: &usize| Some((*cause, self.find_wrong_order(process, index, self.event_slots[*cause])?));
            let (cause_index, order) = causes[slot].iter().find_map(with_wrong_order)?;
            let Event { process: sender, message: cause, action } = self.run.events[cause_index];
            let action = if action == Action::Broadcast { "broadcast" } else { "delivered" };
            let [cause, message] = [cause, message].map(self.name);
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
                for Delivery { message, slot, .. } in messages {
                    let Some(other_index) = self.delivery_index(*other, *slot) else { continue };
                    if let Some((_, previous)) = latest_common.filter(|(latest_index, _)| *latest_index > other_index) {
                        let [previous, message] = [previous, *message].map(self.name);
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
            let index = (0..list.len()).find(|index| list[*index].slot != longest_list[*index].slot)?;
            let (message, longest_message, position) = (list[index].message, longest_list[index].message, index + 1);
            Some(format!(
                "prefix: n{process} delivered message {message} at position {position}, but n{longest_process} delivered message {longest_message} there"
            ))
        })
    }

    pub(super) fn find_numbering_violation(&self, scope: Scope) -> Option<String> {
        let deliveries = || {
            self.deliveries_in_scope(scope)
                .flat_map(|(process, list)| list.iter().filter_map(move |delivery| Some((process, delivery.number?, *delivery))))
        };
        let mut message_by_number = ChunkMap::new();
        let mut number_by_slot = vec![None; self.messages.len()];
        let mut expected_numbers: ChunkMap<u32, u64> = ChunkMap::new();
        let lowest = deliveries().map(|(_, number, _)| number).min()?;
        for (process, number, Delivery { message, slot, .. }) in deliveries() {
            let (first_process, first_message) = *message_by_number.entry(number).or_insert((process, message));
            if first_message != message {
                return Some(format!(
                    "numbers: n{first_process} gave sequence number {number} to message {first_message}, but n{process} gave it to message {message}"
                ));
            }
            let (first_process, first_number) = *number_by_slot[slot].get_or_insert((process, number));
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

    fn is_first_broadcast(&self, index: usize, slot: usize) -> bool {
        self.messages[slot].broadcast.is_some_and(|(_, first_index)| first_index == index)
    }

    /// The first delivery of each message at each process, as (process, index of the delivery, delivery).
    fn first_deliveries(&self, scope: Scope) -> impl Iterator<Item = (u32, usize, Delivery)> {
        self.deliveries_in_scope(scope)
            .flat_map(|(process, list)| (0..).zip(list).map(move |(index, delivery)| (process, index, *delivery)))
            .filter(|(_, _, delivery)| delivery.is_first)
    }

    /// The distinct messages that each process delivered, in order.
    fn message_lists(&self, scope: Scope) -> Vec<(u32, Vec<Delivery>)> {
        let mut lists: ChunkMap<u32, Vec<Delivery>> = ChunkMap::new();
        for (process, _, delivery) in self.first_deliveries(scope) {
            lists.entry(process).or_default().push(delivery);
        }
        lists.into_iter().collect()
    }

    /// Checks that `process` delivered the slot `earlier` before position `index` of its deliveries. If not, returns the word
    /// for the evidence: "before" if `earlier` was delivered too late, or "without" if it was never delivered.
    fn find_wrong_order(&self, process: u32, index: usize, earlier: usize) -> Option<&'static str> {
        match self.delivery_index(process, earlier) {
            None => Some("without"),
            Some(earlier_index) => (earlier_index >= index).then_some("before"),
        }
    }
}
