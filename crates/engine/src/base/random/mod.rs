//! All random decisions of a run, derived from its 64-bit seed.
//!
//! The seed gives one key per [`Purpose`] (`keys`), and each key gives two kinds of draws:
//!
//! - *Counter-based draws*, [`StreamKey::draw`], mix the key with a node and a counter. The only state is the counter, which the
//!   caller stores with the node. Each draw has independent *lanes* ([`lane`]), so that one draw can decide loss, latency,
//!   duplication and reordering of a message, and new features do not affect the draws of existing ones.
//! - *Sequential draws*, [`RandomStreams::sequential_generator`], come from a stateful generator, for example for random graphs.
//!
//! [`Draw::below`] makes unbiased choices, [`Probability`] decides with a given probability, [`Permutation`] orders nodes for
//! simultaneous events, and [`Hasher64`] is the stable hasher of digests and maps. [`crate::latency`] samples distributions.
//!
//! There is no global generator, no seed from the operating system, and no floating-point number in a decision. Nothing here is
//! cryptographically secure.
//!
//! Golden tests pin the results of all functions, because any change would alter all published digests.

mod draw;
mod hasher;
mod keys;
mod mixer;
mod permutation;
mod probability;
#[cfg(test)]
mod quality;

pub use draw::Draw;
pub use hasher::{Hasher64, StableHasherBuilder};
pub use keys::{Purpose, RandomStreams};
pub(crate) use mixer::wide_multiply;
pub use mixer::{StreamKey, lane, mix};
pub use permutation::Permutation;
pub(crate) use probability::TWO_POW_64;
pub use probability::{InvalidProbability, Probability};
