//! A handler's draws from distributions. Like [`Context::choose`], each takes one value of the node's random stream, and a
//! schedule records its outcome.

#![warn(missing_docs)]

use crate::base::id::{NodeId, NodeSet};
use crate::base::latency::RandomDuration;
use crate::base::random::Probability;
use crate::base::time::Nanos;
use crate::protocol::actor::Actor;
use crate::protocol::context::Context;

/// The number of floats from 0 up to 1 with equal distances.
const FRACTIONS: u64 = 1 << f64::MANTISSA_DIGITS;

/// The random bits in the middle of their range.
const MIDDLE_DRAW: u64 = 1 << 63;

impl<A: Actor> Context<'_, A> {
    /// Draws a duration, in ns. Exploration tries only the median or, for a mixture, the median of one component.
    pub fn draw(&mut self, duration: &RandomDuration) -> Nanos {
        if let Some(median) = self.choices.explore(self.node, 1, |_| duration.sample(MIDDLE_DRAW)) {
            if duration.sample(0) != duration.sample(u64::MAX) {
                self.choices.mark_coarse();
            }
            return median;
        }
        self.choices.draw(self.node, 0..=Nanos::MAX, |bits| duration.sample(bits))
    }

    /// Draws a uniform number that is at least 0 and below 1. Exploration tries only the smallest and the largest.
    pub fn draw_fraction(&mut self) -> f64 {
        self.choices.mark_coarse();
        self.draw_numerator(&[0, FRACTIONS - 1]) as f64 / FRACTIONS as f64
    }

    /// Draws the numerator of [`Context::draw_fraction`]. Exploration tries these, which must stand for all others.
    pub fn draw_numerator(&mut self, tried: &[u64]) -> u64 {
        let explored = self.choices.explore(self.node, tried.len() as u64, |answer| tried[answer as usize]);
        explored.unwrap_or_else(|| self.choose(FRACTIONS))
    }

    /// Returns `true` with this probability. Exploration tries each possible answer.
    ///
    /// # Panics
    /// If `probability` is not between 0 and 1.
    #[track_caller]
    pub fn chance(&mut self, probability: f64) -> bool {
        let probability = match Probability::from_f64(probability) {
            Ok(probability) => probability,
            Err(invalid) => panic!("{invalid}"),
        };
        let (lowest, highest) = (u64::from(probability.is_always()), u64::from(!probability.is_never()));
        if let Some(outcome) = self.choices.explore(self.node, highest - lowest + 1, |answer| lowest + answer) {
            return outcome == 1;
        }
        self.choices.draw(self.node, lowest..=highest, |bits| probability.happens(bits).into()) == 1
    }

    /// The random bits behind the next calls of [`Context::choose`], for a handler that runs in another process. `None` if a
    /// schedule or a search decides the choices. Looking takes no value of the stream.
    pub fn upcoming_draws<const COUNT: usize>(&self) -> Option<[u64; COUNT]> {
        let choices = &self.choices;
        let draw = |offset: usize| choices.key.draw(self.node.0, choices.counter.wrapping_add(offset as u32));
        (choices.active_script.is_none() && !choices.is_exploring()).then(|| std::array::from_fn(draw))
    }

    /// Picks one of the nodes, each with the same probability. Exploration tries all.
    ///
    /// # Panics
    /// If the set is empty.
    #[track_caller]
    pub fn choose_node(&mut self, nodes: &NodeSet) -> NodeId {
        nodes.nth(self.choose(nodes.len())).expect("the choice is below the number of nodes")
    }
}
