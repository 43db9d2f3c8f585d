//! A random duration in the configuration of a run: a distribution together with its sampler.

use super::{Distribution, Sampler};
use crate::random::Probability;
use std::sync::{Arc, OnceLock};

/// A distribution of durations with a lazily built sampler. Clones share the sampler, because building its table costs as much as
/// simulating thousands of events.
#[derive(Clone, Debug)]
pub struct RandomDuration {
    distribution: Distribution,
    sampler: Arc<OnceLock<Sampler>>,
    /// Set only by [`crate::fault::Behaviour::twins`], because that enum is released and cannot get a variant.
    stands_for_twins: bool,
    /// Likewise, for [`crate::fault::Behaviour::falsifying`].
    pub(crate) falsifying: Option<Probability>,
}

impl RandomDuration {
    /// The distribution must be valid.
    pub fn new(distribution: Distribution) -> RandomDuration {
        RandomDuration { distribution, sampler: Arc::default(), stands_for_twins: false, falsifying: None }
    }

    pub fn constant(ns: u64) -> RandomDuration {
        RandomDuration::new(Distribution::Constant { ns })
    }

    pub(crate) fn for_twins(period: u64) -> RandomDuration {
        RandomDuration { stands_for_twins: true, ..RandomDuration::constant(period) }
    }

    pub(crate) fn for_falsifying(probability: Probability) -> RandomDuration {
        RandomDuration { falsifying: Some(probability), ..RandomDuration::constant(0) }
    }

    /// The argument of [`RandomDuration::for_twins`]; `None` for all other values.
    pub(crate) fn twins_period(&self) -> Option<u64> {
        match self.distribution {
            Distribution::Constant { ns } if self.stands_for_twins => Some(ns),
            _ => None,
        }
    }

    pub fn distribution(&self) -> &Distribution {
        &self.distribution
    }

    /// # Panics
    /// If the distribution is invalid.
    pub(crate) fn sampler(&self) -> Sampler {
        self.get_or_build().clone()
    }

    /// Maps 64 random bits to a duration in ns. Hot paths should keep the result of [`RandomDuration::sampler`] instead.
    pub(crate) fn sample(&self, draw: u64) -> u64 {
        self.get_or_build().sample(draw)
    }

    fn get_or_build(&self) -> &Sampler {
        self.sampler.get_or_init(|| Sampler::new(&self.distribution))
    }
}

impl From<Distribution> for RandomDuration {
    fn from(distribution: Distribution) -> RandomDuration {
        RandomDuration::new(distribution)
    }
}

impl PartialEq for RandomDuration {
    fn eq(&self, other: &RandomDuration) -> bool {
        self.distribution == other.distribution
            && self.stands_for_twins == other.stands_for_twins
            && self.falsifying == other.falsifying
    }
}
