//! Draws the questions and the quantum outcomes of a game from the seed.
//!
//! By Bell's theorem, no actors with only local state can produce the quantum correlation. So the outcomes are sampled centrally,
//! with knowledge of both questions, and each player reads only its own.

use super::options::{Mistake, Settings};
use super::{ALICE, BOB};
use crate::streams::stream;
use quorate_engine::random::Probability;

fn draw(settings: &Settings, purpose: &str, game: u32) -> u64 {
    stream(settings.seed, purpose).draw(0, game)
}

fn draw_bit(settings: &Settings, purpose: &str, game: u32) -> u8 {
    (draw(settings, purpose, game) >> 63) as u8
}

pub(super) fn questions(settings: &Settings, game: u32) -> [u8; 2] {
    ["chsh-alice", "chsh-bob"].map(|purpose| draw_bit(settings, purpose, game))
}

/// Measures the state (|00⟩ + |11⟩)/√2. Each outcome is uniform, and they differ with the probability sin²(α - β).
pub(super) fn outcomes(settings: &Settings, game: u32) -> [u8; 2] {
    let ([x, y], angles) = (questions(settings, game), settings.angles());
    let sine = libm::sin((angles[ALICE][usize::from(x)] - angles[BOB][usize::from(y)]).to_radians());
    let probability = Probability::from_f64(sine * sine).expect("the square of a sine is a probability");
    let differ = u8::from(probability.happens(draw(settings, "chsh-correlation", game)));
    let alice = draw_bit(settings, "chsh-outcome", game);
    match settings.mistake {
        None => [alice, alice ^ differ],
        Some(Mistake::InstantCommunication) => [0, differ],
        Some(Mistake::PerfectCorrelation) => [alice, alice ^ (x & y)],
    }
}
