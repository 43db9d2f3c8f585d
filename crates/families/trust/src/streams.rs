//! Random streams for the parts of a run that no node draws, such as private values.

use quorate_engine::Wire;
use quorate_engine::random::{StreamKey, mix};

/// The seed is mixed, because keys that differ only in their low bits yield the same draws in another order.
pub(crate) fn stream(seed: u64, purpose: &str) -> StreamKey {
    StreamKey::new(mix(seed, purpose.wire_digest()), mix(purpose.wire_digest(), seed))
}
