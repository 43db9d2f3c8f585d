//! Counts how many runs reached each feature, and draws features to branch from. Rare features are drawn far more often.

use super::Trial;
use quorate_engine::collections::ChunkMap;
use quorate_engine::random::Draw;
use quorate_engine::time::Time;
use std::sync::Arc;

#[derive(Default, Debug)]
pub(super) struct FeatureTable(ChunkMap<u64, Feature>);

#[derive(Default, Debug)]
struct Feature {
    /// The runs that reached the feature, plus those that branched from it.
    uses: u64,
    /// The latest run that reached the feature after its last branch, and when it did.
    origin: Option<(Arc<Trial>, Time)>,
}

/// The features that have an origin, each with the sum of the weights up to its own.
pub(super) struct Lottery(Vec<(u64, u64)>);

impl FeatureTable {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// `trial` is `None` if no run may branch from this one.
    pub(super) fn add_run(&mut self, features: &[(u64, Time)], trial: Option<Arc<Trial>>) {
        for &(hash, at) in features {
            let feature = self.0.entry(hash).or_default();
            feature.uses += 1;
            if let Some(trial) = trial.as_ref().filter(|trial| trial.branches.last().is_none_or(|last| last.at <= at)) {
                feature.origin = Some((trial.clone(), at));
            }
        }
    }

    /// Weighs each feature by the inverse square of its uses.
    pub(super) fn lottery(&self) -> Lottery {
        let mut total = 0;
        let entry = |(hash, feature): (&u64, &Feature)| {
            total += ((1 << 32) / feature.uses / feature.uses).max(1);
            (*hash, total)
        };
        Lottery(self.0.iter().filter(|(_, feature)| feature.origin.is_some()).map(entry).collect())
    }

    /// Draws a feature, and returns its origin. `None` if there is none yet.
    pub(super) fn pick(&mut self, Lottery(entries): &Lottery, draw: u64) -> Option<(Arc<Trial>, Time)> {
        let ticket = Draw(draw).below(entries.last()?.1);
        let (hash, _) = entries[entries.partition_point(|(_, total)| *total <= ticket)];
        let feature = self.0.get_mut(&hash)?;
        feature.uses += 1;
        feature.origin.clone()
    }
}
