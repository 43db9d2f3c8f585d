//! How a parameter of the clocks varies across nodes.

use crate::base::random::StreamKey;

/// The distribution of a clock parameter, such as the offset or the drift, across nodes.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Spread {
    /// The same on every node.
    Constant(i64),
    /// Uniform between two bounds, both included.
    Uniform(i64, i64),
    /// Normal(mean, standard deviation), sampled by inverting the CDF.
    Normal(f64, f64),
}

impl Spread {
    /// Zero on every node.
    pub const ZERO: Spread = Spread::Constant(0);

    /// Draws a node's value. `lane` is an index that selects one of several independent values of the same node.
    pub fn draw(&self, key: StreamKey, node: u32, lane: u32) -> i64 {
        self.value_at(key.draw(node, lane))
    }

    /// Maps a uniform 64-bit number to a value of this distribution.
    pub fn value_at(&self, draw: u64) -> i64 {
        match *self {
            Spread::Constant(value) => value,
            Spread::Uniform(low, high) => {
                let width = (i128::from(high) - i128::from(low) + 1) as u128;
                (i128::from(low) + ((u128::from(draw) * width) >> 64) as i128) as i64
            }
            Spread::Normal(mean, deviation) => {
                // Use only 52 bits: with 53, the largest draw would round to 1, whose quantile is infinite.
                let p = ((draw >> 12) as f64 + 0.5) / (1u64 << 52) as f64;
                (mean + deviation * crate::base::latency::normal_quantile(p)) as i64
            }
        }
    }
}
