//! Predicts whether a worker's cached value of a key will be out of date at the commit.

use super::Ctx;
use super::options::Prediction;
use quorate::prelude::*;

const SCORE_MAX: u8 = 3;
const CONFLICT_SCORE_MIN: u8 = 2;
/// One conflict is enough to change the prediction for a new key.
const INITIAL_SCORE: u8 = 1;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Predictor {
    scores: ChunkMap<u32, u8>,
}

impl Predictor {
    pub(super) fn expects_conflict(&self, ctx: &mut Ctx<'_>, key: u32) -> bool {
        let options = ctx.options();
        match options.predictor {
            Prediction::History => self.scores.get(&key).is_some_and(|score| *score >= CONFLICT_SCORE_MIN),
            Prediction::Classifier => (key < options.hot_keys) == ctx.chance(options.accuracy),
            Prediction::Optimistic => false,
            Prediction::Pessimistic => true,
        }
    }

    pub(super) fn learn(&mut self, key: u32, had_conflict: bool) {
        let score = self.scores.entry(key).or_insert(INITIAL_SCORE);
        *score = if had_conflict { SCORE_MAX.min(*score + 1) } else { score.saturating_sub(1) };
    }
}
