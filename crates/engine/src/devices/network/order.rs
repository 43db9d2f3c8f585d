//! Links that deliver messages in the order of sending, as TCP does. A message that would overtake an earlier one arrives with
//! it instead; the sender's sequence numbers then break the tie.

use crate::base::collections::HashMap;
use crate::base::link::{Endpoints, LinkClass, Transit};
use crate::base::time::Time;
use crate::config::setup::Setup;

#[derive(Clone, Debug)]
pub(crate) struct LinkOrder {
    ordered_classes: Vec<LinkClass>,
    /// When the latest message of each ordered link arrives. Only pruned in hash order, which cannot affect a run.
    last_arrivals: HashMap<Endpoints, Time>,
    /// The number of entries at which those of idle links are removed next.
    prune_at: usize,
}

/// Fewer links are not worth a pass.
const PRUNED_LINKS_MIN: usize = 1_024;

impl LinkOrder {
    pub(super) fn new(run: &Setup) -> LinkOrder {
        let ordered = (0..).zip(&run.network.classes).filter(|(_, name)| run.settings.is_ordered(name));
        let ordered_classes = ordered.map(|(index, _)| LinkClass::of(index)).collect();
        LinkOrder { ordered_classes, last_arrivals: HashMap::default(), prune_at: PRUNED_LINKS_MIN }
    }

    #[inline]
    pub(crate) fn covers(&self, class: LinkClass) -> bool {
        self.ordered_classes.contains(&class)
    }

    /// Delays a message until the link's previous message has arrived. Returns the arrival time of that message.
    pub(crate) fn hold_back(&mut self, now: Time, link: Endpoints, transit: &mut Transit) -> Time {
        if self.last_arrivals.len() >= self.prune_at {
            self.forget_idle_links(now);
        }
        let last_arrival = self.last_arrivals.entry(link).or_insert(Time::ZERO);
        let previous = *last_arrival;
        *last_arrival = previous.max(now + transit.delay);
        transit.delay = last_arrival.since(now);
        transit.copy_delay = transit.copy_delay.map(|_| transit.delay);
        previous
    }

    /// A message that has arrived holds no later one back, so memory need only follow the messages in flight.
    #[cold]
    fn forget_idle_links(&mut self, now: Time) {
        self.last_arrivals.retain(|_, arrival| *arrival > now);
        self.prune_at = PRUNED_LINKS_MIN.max(2 * self.last_arrivals.len());
        self.last_arrivals.shrink_to(self.prune_at);
    }

    /// Undoes [`LinkOrder::hold_back`] for the link's latest message, which will never arrive.
    pub(crate) fn withdraw(&mut self, link: Endpoints, arrival: Time, previous: Time) {
        if let Some(last_arrival) = self.last_arrivals.get_mut(&link).filter(|last_arrival| **last_arrival == arrival) {
            *last_arrival = previous;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::NodeId;

    #[test]
    fn only_links_with_a_message_in_flight_are_remembered() {
        let mut order = LinkOrder { ordered_classes: Vec::new(), last_arrivals: HashMap::default(), prune_at: PRUNED_LINKS_MIN };
        let mut delay_of = |now: u64, to: u32, delay: u64| {
            let mut transit = Transit::after(delay);
            order.hold_back(Time(now), (NodeId(0), NodeId(to)), &mut transit);
            transit.delay
        };
        delay_of(0, 0, 1_000_000);
        for to in 1..10_000 {
            assert_eq!(delay_of(to.into(), to, 5), 5);
        }
        assert_eq!(delay_of(10_000, 0, 5), 990_000, "the slow message still holds its link back");
        assert!(order.last_arrivals.len() <= PRUNED_LINKS_MIN);
    }
}
