//! A random duration in the configuration of a run: a distribution together with its sampler.

use super::{Distribution, Sampler};
use std::sync::{Arc, OnceLock};

/// A distribution of durations with a lazily built sampler. Clones share the sampler, because building its table costs as much as
/// simulating thousands of events.
#[derive(Clone, Debug)]
pub struct RandomDuration {
    distribution: Distribution,
    sampler: Arc<OnceLock<Sampler>>,
}

impl RandomDuration {
    /// The distribution must be valid.
    pub fn new(distribution: Distribution) -> RandomDuration {
        RandomDuration { distribution, sampler: Arc::default() }
    }

    pub fn constant(ns: u64) -> RandomDuration {
        RandomDuration::new(Distribution::Constant { ns })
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
    }
}
