//! The Erdős-Rényi model G(n, p): each pair of nodes is linked with probability p (Gilbert, "Random graphs", Annals of
//! Mathematical Statistics 30, 1959). The gap between consecutive edges is geometrically distributed, so a single draw skips all
//! unlinked pairs (Batagelj and Brandes, "Efficient generation of large random networks", Physical Review E 71, 036113, 2005,
//! algorithm 1). The running time is therefore linear in nodes plus edges rather than quadratic in nodes.

use super::{Edge, TopologyRng};
use libm::{log, log1p};
use rand_chacha::rand_core::Rng;

pub(super) fn erdos_renyi(nodes: u32, probability: f64, rng: &mut TopologyRng<impl Rng>) -> Vec<Edge> {
    let mut edges = Vec::new();
    if probability <= 0.0 {
        return edges;
    }
    let log_unlinked = log1p(-probability);
    // Enumerate the pairs (lower, upper) in the order (0, 1), (0, 2), (1, 2), (0, 3), …; there are `upper` pairs per `upper`.
    let (mut upper, mut lower) = (1, 0_u64);
    loop {
        lower = lower.saturating_add(draw_gap(log_unlinked, rng));
        while upper < nodes && lower >= u64::from(upper) {
            lower -= u64::from(upper);
            upper += 1;
        }
        if upper >= nodes {
            return edges;
        }
        edges.push((lower as u32, upper));
        lower += 1;
    }
}

/// Draws the number of pairs to skip before the next edge, which is at least k with probability (1 - p)^k. `log_unlinked` is
/// ln(1 - p). The uniform variate has 53 bits and is never 0, so gaps are capped at 37 / p; larger gaps have probability 10^-16.
fn draw_gap(log_unlinked: f64, rng: &mut TopologyRng<impl Rng>) -> u64 {
    let uniform = ((rng.draw() >> 11) + 1) as f64 / (1_u64 << 53) as f64;
    // At p = 1, the divisor is minus infinity and the result 0. Large results saturate.
    (log(uniform) / log_unlinked) as u64
}
