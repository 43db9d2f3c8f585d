//! Links that deliver messages in the order of sending, as TCP does. A message that would overtake an earlier one arrives with
//! it instead; the sender's sequence numbers then break the tie.

use crate::base::collections::HashMap;
use crate::base::link::{Endpoints, LinkClass, Transit};
use crate::base::time::Time;
use crate::config::setup::Setup;

#[derive(Clone, Debug)]
pub(crate) struct LinkOrder {
    ordered_classes: Vec<LinkClass>,
    /// When the latest message of each ordered link arrives. Never iterated, so hash order cannot affect a run.
    last_arrivals: HashMap<Endpoints, Time>,
}

impl LinkOrder {
    pub(super) fn new(run: &Setup) -> LinkOrder {
        let ordered = (0..).zip(&run.network.classes).filter(|(_, name)| run.settings.is_ordered(name));
        LinkOrder { ordered_classes: ordered.map(|(index, _)| LinkClass::of(index)).collect(), last_arrivals: HashMap::default() }
    }

    #[inline]
    pub(crate) fn covers(&self, class: LinkClass) -> bool {
        self.ordered_classes.contains(&class)
    }

    /// Delays a message until the link's previous message has arrived. Returns the arrival time of that message.
    pub(crate) fn hold_back(&mut self, now: Time, link: Endpoints, transit: &mut Transit) -> Time {
        let last_arrival = self.last_arrivals.entry(link).or_insert(Time::ZERO);
        let previous = *last_arrival;
        *last_arrival = previous.max(now + transit.delay);
        transit.delay = last_arrival.since(now);
        transit.copy_delay = transit.copy_delay.map(|_| transit.delay);
        previous
    }

    /// Undoes [`LinkOrder::hold_back`] for the link's latest message, which will never arrive.
    pub(crate) fn withdraw(&mut self, link: Endpoints, arrival: Time, previous: Time) {
        if let Some(last_arrival) = self.last_arrivals.get_mut(&link).filter(|last_arrival| **last_arrival == arrival) {
            *last_arrival = previous;
        }
    }
}
