//! [`SeedResult`] has only public fields, so its additions travel in a private field of its [`Latencies`].

use crate::run::SeedResult;
use crate::seed_additions::SeedAdditions;
use crate::statistics::Latencies;

impl SeedResult {
    /// Empty if a caller has built the result, or replaced its latencies.
    pub(crate) fn additions(&self) -> &SeedAdditions {
        self.latencies.carried.as_deref().unwrap_or(const { &SeedAdditions { findings: Vec::new() } })
    }

    pub(crate) fn additions_mut(&mut self) -> &mut SeedAdditions {
        self.latencies.carried.get_or_insert_default()
    }

    /// Unlike an assignment to the field, keeps the additions.
    pub(crate) fn replace_latencies(&mut self, mut latencies: Latencies) -> Latencies {
        latencies.carried = self.latencies.carried.take();
        std::mem::replace(&mut self.latencies, latencies)
    }

    /// Unlike a move out of the field, leaves the additions behind.
    pub(crate) fn take_latencies(&mut self) -> Latencies {
        self.replace_latencies(Latencies::default())
    }

    /// Unlike a clone of the field, leaves the additions behind.
    pub(crate) fn clone_latencies(&self) -> Latencies {
        let mut latencies = self.latencies.clone();
        latencies.carried = None;
        latencies
    }
}

impl PartialEq for Latencies {
    fn eq(&self, other: &Latencies) -> bool {
        self.counts().eq(other.counts()) && self.narrower_window() == other.narrower_window()
    }
}

impl Eq for Latencies {}
