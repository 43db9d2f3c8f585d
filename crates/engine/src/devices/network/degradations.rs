//! Degradations: faults that temporarily add loss, delay, duplication, reordering or corruption to some links. A `draw` is the
//! random number from which all of a message's random outcomes are derived.

use crate::base::activations::{Activations, EndedActivations};
use crate::base::latency::Sampler;
use crate::base::link::{DropCause, Endpoints, Transit, TransitCorruption};
use crate::base::random::{lane, mix};
use crate::base::route::{LinkFault, Route};
use crate::base::time::{Nanos, Time};
use crate::config::fault::Degradation;
use crate::config::link_rules::{BurstStates, DUPLICATE_DELAY_LANE, LinkRules, MessageEffects};

/// The active degradations, in order of start.
#[derive(Clone, Debug)]
pub(super) struct Degradations {
    seed: u64,
    active: Vec<ActiveDegradation>,
    /// The number of starts so far. Orders the activations, so that [`EndedActivations::Oldest`] can find the oldest.
    start_count: u64,
}

#[derive(Clone, Debug)]
struct ActiveDegradation {
    /// Links the fault that starts this degradation to the fault that ends it.
    id: u32,
    degradation: Degradation,
    activations: Activations,
    rules: LinkRules,
    median_delay: Nanos,
    /// Salts this degradation's random draws. Derived from the links and the start time rather than from `id`, which changes
    /// when earlier faults are removed from the scenario.
    salt: u64,
    burst_states: BurstStates,
    stats: DegradationStats,
}

/// The passage of a message over one link.
#[derive(Clone, Copy)]
pub(super) struct Hop<'r> {
    pub(super) endpoints: Endpoints,
    /// Differs from `endpoints` if a home replica stands in for its client.
    pub(super) link: Endpoints,
    /// Set for the last hop of a relayed message.
    pub(super) route: Option<&'r Route>,
}

/// The effects of a degradation on messages so far.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct DegradationStats {
    pub(crate) fault_index: usize,
    pub(crate) messages_lost: u64,
    /// Messages that were delayed, duplicated, held back or corrupted.
    pub(crate) messages_changed: u64,
}

impl Degradations {
    pub(super) fn new(seed: u64) -> Degradations {
        Degradations { seed, active: Vec::new(), start_count: 0 }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.active.is_empty()
    }

    /// Starts a degradation. If an identical degradation with this id is already active, adds an activation to it instead.
    pub(super) fn start(&mut self, now: Time, id: u32, degradation: &Degradation, fault_index: usize) {
        self.start_count += 1;
        let is_same = |active: &&mut ActiveDegradation| active.id == id && active.degradation == *degradation;
        if let Some(existing) = self.active.iter_mut().find(is_same) {
            return existing.activations.begin(self.start_count);
        }
        let Degradation { from, to, .. } = degradation;
        let ranges = from.ranges().iter().chain(to.ranges());
        let mut salt = ranges
            .fold(mix(now.0, from.ranges().len() as u64), |salt, &(low, high)| mix(salt, u64::from(low) << 32 | u64::from(high)));
        // Salts also identify active degradations, so they must be unique.
        while self.active.iter().any(|active| active.salt == salt) {
            salt = mix(salt, 1);
        }
        let rules = LinkRules::of_degradation(degradation);
        let stats = DegradationStats { fault_index, messages_lost: 0, messages_changed: 0 };
        let activations = Activations::new(self.start_count);
        let (degradation, burst_states) = (degradation.clone(), BurstStates::new(mix(self.seed, salt)));
        let median_delay = degradation.delay.as_ref().map_or(0, |delay| delay.distribution().median());
        self.active.push(ActiveDegradation { id, degradation, activations, rules, median_delay, salt, burst_states, stats });
    }

    /// Ends activations of the degradations with this id. Returns the statistics of the degradations that became inactive.
    pub(super) fn end(&mut self, id: u32, to_end: EndedActivations) -> Vec<DegradationStats> {
        let mut matching = self.active.iter_mut().filter(|active| active.id == id);
        let ended_salts: Vec<u64> = match to_end {
            EndedActivations::All => matching.map(|active| active.salt).collect(),
            EndedActivations::Oldest => {
                let oldest = matching.by_ref().min_by_key(|active| active.activations.oldest_start_number());
                oldest.and_then(|oldest| oldest.activations.end_oldest().then_some(oldest.salt)).into_iter().collect()
            }
        };
        self.active.extract_if(.., |active| ended_salts.contains(&active.salt)).map(|ended| ended.stats).collect()
    }

    pub(super) fn stats(&self) -> impl Iterator<Item = DegradationStats> + '_ {
        self.active.iter().map(|active| active.stats)
    }

    pub(super) fn meet(&self, route: &mut Route, link: Endpoints) {
        for active in self.active.iter().filter(|active| active.covers(link)) {
            route.meet(LinkFault::Degradation(active.salt));
        }
    }

    pub(super) fn any_names_ends(&self, route: &Route, last_link: Endpoints) -> bool {
        self.active.iter().any(|active| active.names_ends(route, last_link))
    }

    /// Applies the degradations that act on the hop to a message in transit. `link_delay` is the link's normal latency, from which
    /// a duplicate's latency is drawn.
    ///
    /// # Errors
    /// Returns [`DropCause::Loss`] if a degradation drops the message.
    pub(super) fn apply(
        &mut self,
        hop: Hop<'_>,
        draw: u64,
        loss_trials: u64,
        link_delay: &Sampler,
        transit: &mut Transit,
    ) -> Result<(), DropCause> {
        for active in &mut self.active {
            let Some((from, to)) = active.affected_pair(hop) else { continue };
            let draw = active.draw(draw);
            let Some(effects) = active.rules.apply(from, to, draw, loss_trials, &mut active.burst_states) else {
                active.stats.messages_lost += 1;
                return Err(DropCause::Loss);
            };
            let is_duplicated = effects.duplicated && transit.copy_delay.is_none();
            let is_delayed = effects.reordering_delay > 0 || effects.extra_delay > 0;
            // Count a corruption only if earlier corruptions of this message have not already had the same or a stronger effect.
            let (is_detected, is_forged) = match effects.corruption {
                Some(TransitCorruption::Detected) => (transit.corruption != Some(TransitCorruption::Detected), false),
                Some(TransitCorruption::Undetected(_)) => (false, transit.corruption.is_none()),
                None => (false, false),
            };
            active.stats.messages_lost += u64::from(is_detected);
            active.stats.messages_changed += u64::from(is_delayed || is_duplicated || is_forged);
            if is_duplicated {
                transit.copy_delay = Some(link_delay.sample(lane(draw, DUPLICATE_DELAY_LANE)));
            }
            transit.add_delay(effects.extra_delay);
            transit.delay = transit.delay.saturating_add(effects.reordering_delay);
            transit.corruption = combine_corruptions(transit.corruption, effects.corruption);
        }
        Ok(())
    }

    /// The further delay of a TCP segment on a link; `None` if it is lost or corrupted. Either only delays messages. A delay counts
    /// only if the segment `leads` its flight.
    #[inline]
    pub(super) fn apply_to_segment(&mut self, hop: Hop<'_>, draw: u64, leads: bool) -> Option<Nanos> {
        let is_on_link = |active: &&mut ActiveDegradation| active.covers(hop.link);
        let mut on_link = self.active.iter_mut().filter(is_on_link);
        on_link.try_fold(0, |delay: Nanos, active| {
            Some(delay.saturating_add(active.apply_to_segment(hop.endpoints, draw, leads)?))
        })
    }

    /// Like [`Degradations::apply_to_segment`], for the degradations that name only the ends of a relayed message.
    pub(super) fn apply_by_ends(&mut self, route: &Route, last_link: Endpoints, draw: u64) -> Option<Nanos> {
        let ends = (route.origin, last_link.1);
        let mut naming = self.active.iter_mut().filter(|active| active.names_ends(route, last_link));
        naming.try_fold(0, |delay: Nanos, active| Some(delay.saturating_add(active.apply_to_segment(ends, draw, true)?)))
    }

    #[inline]
    pub(super) fn median_delay(&self, link: Endpoints) -> Nanos {
        self.active.iter().filter(|active| active.covers(link)).map(|active| active.median_delay).fold(0, Nanos::saturating_add)
    }

    #[inline]
    pub(super) fn loses_all(&self, link: Endpoints) -> bool {
        self.active.iter().any(|active| active.rules.loses_all() && active.covers(link))
    }

    /// Determines only whether a message is corrupted. Used by replay, which needs neither delays nor losses.
    pub(super) fn draw_corruption(&self, hop: Hop<'_>, draw: u64) -> Option<TransitCorruption> {
        let covering = self.active.iter().filter(|active| active.affected_pair(hop).is_some());
        covering.fold(None, |earlier, active| combine_corruptions(earlier, active.rules.draw_corruption(active.draw(draw))))
    }
}

impl ActiveDegradation {
    fn apply_to_segment(&mut self, (from, to): Endpoints, draw: u64, leads: bool) -> Option<Nanos> {
        let effects = self.rules.apply(from, to, self.draw(draw), 1, &mut self.burst_states);
        let delay = effects.and_then(MessageEffects::delay_of_segment);
        self.stats.messages_changed += u64::from(delay.is_none_or(|delay| leads && delay > 0));
        delay
    }

    /// The pair whose bursts of loss the message shares; `None` if the degradation does not act on this hop.
    fn affected_pair(&self, hop: Hop<'_>) -> Option<Endpoints> {
        if self.covers(hop.link) {
            return Some(hop.endpoints);
        }
        let route = hop.route.filter(|route| self.names_ends(route, hop.link))?;
        Some((route.origin, hop.link.1))
    }

    fn names_ends(&self, route: &Route, last_link: Endpoints) -> bool {
        route.is_named_by_ends(LinkFault::Degradation(self.salt), last_link, |pair| self.covers(pair))
    }

    fn covers(&self, (from, to): Endpoints) -> bool {
        let Degradation { from: senders, to: receivers, both_ways, .. } = &self.degradation;
        let forward = senders.contains(from) && receivers.contains(to);
        forward || (*both_ways && senders.contains(to) && receivers.contains(from))
    }

    /// Derives this degradation's independent random draw from the message's draw.
    fn draw(&self, draw: u64) -> u64 {
        mix(draw, self.salt)
    }
}

/// Combines two corruptions of one message. If the checksum detects either corruption, the result is `Detected`.
pub(super) fn combine_corruptions(
    earlier: Option<TransitCorruption>,
    later: Option<TransitCorruption>,
) -> Option<TransitCorruption> {
    match (earlier, later) {
        (Some(TransitCorruption::Detected), _) | (_, Some(TransitCorruption::Detected)) => Some(TransitCorruption::Detected),
        (Some(first), _) => Some(first),
        (None, later) => later,
    }
}
