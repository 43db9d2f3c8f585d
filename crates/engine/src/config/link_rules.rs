//! Loss, duplication, reordering and corruption on a link. A link has permanent rules, and a degradation (a network fault) adds
//! temporary ones. Each effect has its own random value, so enabling one effect does not change the outcomes of the others.

use crate::base::collections::HashSet;
use crate::base::id::NodeId;
use crate::base::latency::{RandomDuration, Sampler};
use crate::base::link::TransitCorruption;
use crate::base::random::{Probability, lane, mix};
use crate::base::time::Nanos;
use crate::config::fault::{BurstLoss, Corruption, Degradation};
use crate::config::setup;

/// Each message gets one random number, its `draw`, which determines its latency. Each effect derives an independent value from
/// the draw by calling [`lane`] with one of these indices.
const LOSS_LANE: u32 = 1;
const DUPLICATION_LANE: u32 = 2;
pub(crate) const DUPLICATE_DELAY_LANE: u32 = 3;
const REORDERING_LANE: u32 = 4;
const REORDERING_DELAY_LANE: u32 = 5;
const BURST_TRANSITION_LANE: u32 = 6;
const BURST_LOSS_LANE: u32 = 7;
const CORRUPTION_LANE: u32 = 8;
const UNDETECTED_CORRUPTION_LANE: u32 = 9;
const FORGED_CONTENT_LANE: u32 = 10;
const EXTRA_DELAY_LANE: u32 = 11;
const BURST_START_LANE: u32 = 12;

/// The effects that a link or a degradation may have on a message.
#[derive(Clone, Debug)]
pub(crate) struct LinkRules {
    loss: Probability,
    bursts: Option<BurstLoss>,
    duplication: Probability,
    reordering: Option<(Probability, Sampler)>,
    corruption: Option<Corruption>,
    extra_delay: Option<Sampler>,
}

/// What the rules do to a message that they do not lose.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct MessageEffects {
    /// Delays the message but not its duplicate, so that later messages can overtake it.
    pub(crate) reordering_delay: Nanos,
    pub(crate) extra_delay: Nanos,
    pub(crate) duplicated: bool,
    pub(crate) corruption: Option<TransitCorruption>,
}

impl MessageEffects {
    /// The further delay of a TCP segment; `None` if it is corrupted.
    #[inline]
    pub(crate) fn delay_of_segment(self) -> Option<Nanos> {
        self.corruption.is_none().then(|| self.extra_delay.saturating_add(self.reordering_delay))
    }
}

/// Burst loss follows a two-state (good or bad) Markov chain per link. A link starts bad with the long-run share of that state,
/// so the rate of loss does not depend on how many messages each link carries.
#[derive(Clone, Debug)]
pub(crate) struct BurstStates {
    /// Determines the first state of each link, which therefore needs no memory.
    salt: u64,
    /// (sender, receiver) of the links that are in the other state now. Never iterated, so hash order cannot affect a run.
    flipped: HashSet<(NodeId, NodeId)>,
}

impl BurstStates {
    pub(crate) fn new(salt: u64) -> BurstStates {
        BurstStates { salt, flipped: HashSet::default() }
    }
}

impl LinkRules {
    pub(crate) fn of_link(link: &setup::Link) -> LinkRules {
        LinkRules {
            loss: link.loss,
            bursts: link.bursts,
            duplication: link.duplication,
            reordering: link.reordering.as_ref().map(|rule| (rule.probability, rule.extra.sampler())),
            corruption: link.corruption,
            extra_delay: None,
        }
    }

    pub(crate) fn of_degradation(degradation: &Degradation) -> LinkRules {
        LinkRules {
            loss: degradation.loss,
            bursts: degradation.bursts,
            duplication: degradation.duplication,
            reordering: degradation.reordering.as_ref().map(|rule| (rule.probability, rule.extra.sampler())),
            corruption: degradation.corruption,
            extra_delay: degradation.delay.as_ref().map(RandomDuration::sampler),
        }
    }

    pub(crate) fn is_noop(&self) -> bool {
        self.loss.is_never()
            && self.bursts.is_none()
            && self.duplication.is_never()
            && self.reordering.is_none()
            && self.corruption.is_none()
            && self.extra_delay.is_none()
    }

    pub(crate) fn loses_all(&self) -> bool {
        self.loss.is_always()
    }

    pub(crate) fn may_lose(&self) -> bool {
        !self.loss.is_never() || self.bursts.is_some() || self.corruption.is_some()
    }

    pub(crate) fn has_bursts(&self) -> bool {
        self.bursts.is_some()
    }

    /// Whether [`LinkRules::apply`] may affect the message with this draw. Ignores burst loss.
    #[inline]
    pub(crate) fn may_affect_message(&self, draw: u64) -> bool {
        happens(self.loss, draw, LOSS_LANE)
            || happens(self.duplication, draw, DUPLICATION_LANE)
            || self.reordering.as_ref().is_some_and(|(probability, _)| happens(*probability, draw, REORDERING_LANE))
            || self.extra_delay.is_some()
            || self.draw_corruption(draw).is_some()
    }

    /// Draws the effects on a message from one node to another; `None` if it is lost. It must survive `loss_trials` independent
    /// chances of loss.
    #[inline(always)]
    pub(crate) fn apply(
        &self,
        from: NodeId,
        to: NodeId,
        draw: u64,
        loss_trials: u64,
        burst_states: &mut BurstStates,
    ) -> Option<MessageEffects> {
        let lost_in_burst = self.bursts.as_ref().is_some_and(|bursts| bursts.draw_loss(burst_states, (from, to), draw));
        let loss = if loss_trials == 1 { self.loss } else { self.loss.at_least_once_in(loss_trials) };
        if lost_in_burst || happens(loss, draw, LOSS_LANE) {
            return None;
        }
        let reordering_delay = match &self.reordering {
            Some((probability, extra)) if probability.happens(lane(draw, REORDERING_LANE)) => {
                extra.sample(lane(draw, REORDERING_DELAY_LANE))
            }
            _ => 0,
        };
        let extra_delay = self.extra_delay.as_ref().map_or(0, |extra_delay| extra_delay.sample(lane(draw, EXTRA_DELAY_LANE)));
        let duplicated = happens(self.duplication, draw, DUPLICATION_LANE);
        Some(MessageEffects { reordering_delay, extra_delay, duplicated, corruption: self.draw_corruption(draw) })
    }

    /// Draws whether the message is corrupted. The result does not depend on the other effects.
    #[inline]
    pub(crate) fn draw_corruption(&self, draw: u64) -> Option<TransitCorruption> {
        let corruption = self.corruption.filter(|corruption| corruption.probability.happens(lane(draw, CORRUPTION_LANE)))?;
        let is_undetected = corruption.undetected.happens(lane(draw, UNDETECTED_CORRUPTION_LANE));
        Some(if is_undetected {
            TransitCorruption::Undetected(lane(draw, FORGED_CONTENT_LANE))
        } else {
            TransitCorruption::Detected
        })
    }
}

/// Derives no random value for an effect that the link does not have.
#[inline(always)]
fn happens(probability: Probability, draw: u64, lane_number: u32) -> bool {
    !probability.is_never() && probability.happens(lane(draw, lane_number))
}

impl BurstLoss {
    /// Returns whether the link loses this message, and advances the link's state for the next message.
    #[inline(never)]
    fn draw_loss(&self, states: &mut BurstStates, link: (NodeId, NodeId), draw: u64) -> bool {
        let is_flipped = states.flipped.contains(&link);
        let is_bad = self.starts_bad(states.salt, link) != is_flipped;
        let (loss, transition) = if is_bad { (self.loss_bad, self.bad_to_good) } else { (self.loss_good, self.good_to_bad) };
        if transition.happens(lane(draw, BURST_TRANSITION_LANE)) {
            if is_flipped {
                states.flipped.remove(&link)
            } else {
                states.flipped.insert(link)
            };
        }
        loss.happens(lane(draw, BURST_LOSS_LANE))
    }

    fn starts_bad(&self, salt: u64, (from, to): (NodeId, NodeId)) -> bool {
        let (begin, end) = (self.good_to_bad.to_f64(), self.bad_to_good.to_f64());
        let draw = mix(salt, u64::from(from.0) << 32 | u64::from(to.0));
        // The share is undefined only for a link that never changes its state.
        Probability::from_f64(begin / (begin + end)).is_ok_and(|bad_share| bad_share.happens(lane(draw, BURST_START_LANE)))
    }
}
