//! Samples latencies with integer arithmetic: constant and uniform distributions directly, empirical distributions from their
//! sample list, and continuous distributions from a [`Table`]. Sampling is stateless and cannot fail.

use super::Distribution;
use super::parts::{Part, Shape};
use super::table::Table;
use super::truncated::TruncatedDistribution;
use crate::base::random::{TWO_POW_64, lane, wide_multiply};
use std::cell::RefCell;
use std::sync::Arc;

/// A sampler for a valid distribution.
///
/// Constant and uniform distributions are exact to the nanosecond and need no table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sampler {
    /// The minimum of a constant or uniform distribution.
    low_ns: u64,
    /// The maximum latency minus the minimum: 0 for a constant.
    span_ns: u64,
    /// `None` for constant and uniform distributions, which use the two fields above instead. Clones share the table.
    kind: Option<Arc<SamplerKind>>,
}

#[derive(Debug, PartialEq, Eq)]
enum SamplerKind {
    Table(Table),
    /// The samples of an empirical distribution in ns: sorted and non-empty.
    Samples(Arc<[u64]>),
    Mixture(Mixture),
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Mixture {
    /// The cumulative shares of all components except the last, multiplied by 2^64 to compare them with draws. In ascending order.
    cumulative_shares: Vec<u64>,
    /// Non-empty. No component is itself a mixture, so a single random value selects the component.
    components: Vec<Sampler>,
}

/// The lane (an independent random value derived from a draw) that selects a mixture's component. The latency uses the draw
/// itself, and the network uses the lanes from 1 up.
const COMPONENT_LANE: u32 = 1 << 16;

/// Each thread keeps so many tables, which take 1.5 MB.
const RECENT_TABLES_MAX: usize = 64;

impl Sampler {
    /// Builds a sampler. This takes up to a millisecond per component, so share the result.
    ///
    /// # Panics
    /// If the distribution is invalid. Callers must use [`Distribution::validate`] for input from users.
    pub fn new(distribution: &Distribution) -> Sampler {
        let parts = distribution.valid_parts();
        match &parts[..] {
            [part] => Sampler::from_shape(&part.shape),
            _ => Sampler::with_kind(SamplerKind::Mixture(Mixture::new(&parts))),
        }
    }

    fn from_shape(shape: &Shape) -> Sampler {
        match shape {
            Shape::Uniform { low_ns, high_ns } => Sampler { low_ns: *low_ns, span_ns: high_ns - low_ns, kind: None },
            Shape::Samples(samples_ns) => Sampler::with_kind(SamplerKind::Samples(samples_ns.clone())),
            Shape::Continuous(truncated) => Sampler::with_table(truncated),
        }
    }

    /// A table depends only on its distribution, and the seeds of a scenario mostly use the same ones.
    fn with_table(distribution: &TruncatedDistribution) -> Sampler {
        thread_local! {
            /// The most recently used comes last.
            static RECENT: RefCell<Vec<(TruncatedDistribution, Sampler)>> = const { RefCell::new(Vec::new()) };
        }
        RECENT.with_borrow_mut(|recent| {
            let sampler = match recent.iter().rposition(|(known, _)| known == distribution) {
                Some(index) => recent.remove(index).1,
                None => Sampler::with_kind(SamplerKind::Table(Table::new(|tail, p| distribution.tail_quantile_ns(tail, p)))),
            };
            if recent.len() == RECENT_TABLES_MAX {
                recent.remove(0);
            }
            recent.push((*distribution, sampler.clone()));
            sampler
        })
    }

    fn with_kind(kind: SamplerKind) -> Sampler {
        Sampler { low_ns: 0, span_ns: 0, kind: Some(Arc::new(kind)) }
    }

    /// Maps 64 random bits to a latency in nanoseconds. Except for mixtures, the mapping is monotonic.
    #[inline(always)]
    pub fn sample(&self, draw: u64) -> u64 {
        match &self.kind {
            None => self.low_ns + scale_draw(draw, self.span_ns),
            Some(kind) => kind.sample(draw),
        }
    }

    /// The latency if it is constant, so that callers can skip the draw.
    pub fn constant(&self) -> Option<u64> {
        (self.kind.is_none() && self.span_ns == 0).then_some(self.low_ns)
    }
}

impl SamplerKind {
    #[inline]
    fn sample(&self, draw: u64) -> u64 {
        match self {
            SamplerKind::Table(table) => table.sample(draw),
            SamplerKind::Samples(_) | SamplerKind::Mixture(_) => self.sample_without_table(draw),
        }
    }

    /// Separate from [`SamplerKind::sample`], so that the inlined code stays small.
    #[inline(never)]
    fn sample_without_table(&self, draw: u64) -> u64 {
        match self {
            SamplerKind::Samples(samples_ns) => samples_ns[scale_draw(draw, samples_ns.len() as u64 - 1) as usize],
            SamplerKind::Mixture(mixture) => mixture.component(lane(draw, COMPONENT_LANE)).sample(draw),
            SamplerKind::Table(_) => unreachable!("tables are handled by the caller"),
        }
    }
}

impl Mixture {
    fn new(parts: &[Part]) -> Mixture {
        let mut cumulative_share = 0.0;
        let add_share = |part: &Part| {
            cumulative_share += part.share;
            (cumulative_share * TWO_POW_64) as u64
        };
        // The last component takes the rest, so that rounding errors leave no gap.
        let cumulative_shares = parts[..parts.len() - 1].iter().map(add_share).collect();
        Mixture { cumulative_shares, components: parts.iter().map(|part| Sampler::from_shape(&part.shape)).collect() }
    }

    fn component(&self, draw: u64) -> &Sampler {
        &self.components[self.cumulative_shares.partition_point(|&end| end <= draw)]
    }
}

/// Maps `draw` onto `0..=span` as `draw` * (`span` + 1) / 2^64, without overflow. The bias is at most 2^-64.
#[inline]
fn scale_draw(draw: u64, span: u64) -> u64 {
    let product = wide_multiply(draw, span);
    let (_, carry) = (product as u64).overflowing_add(draw);
    (product >> 64) as u64 + u64::from(carry)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sampler(distribution: Distribution) -> Sampler {
        Sampler::new(&distribution)
    }

    #[test]
    fn constant_latencies_ignore_the_draw() {
        for ns in [0, 1, 5_000_000, u64::MAX] {
            let constant = sampler(Distribution::Constant { ns });
            assert_eq!([0, 1 << 63, u64::MAX].map(|draw| constant.sample(draw)), [ns; 3]);
            assert_eq!(constant.constant(), Some(ns));
        }
        assert_eq!(sampler(Distribution::Uniform { low_ns: 1, high_ns: 2 }).constant(), None);
    }

    #[test]
    fn a_table_is_built_again_only_after_many_others() {
        let table = |mean_ns| sampler(Distribution::Exponential { mean_ns }).kind.unwrap();
        let first = table(1_000);
        assert!(Arc::ptr_eq(&first, &table(1_000)));
        assert!((1..=RECENT_TABLES_MAX as u64).all(|more| table(1_000 + more) != first));
        let again = table(1_000);
        assert!(again == first && !Arc::ptr_eq(&again, &first));
    }

    #[test]
    fn uniform_latencies_are_equally_likely() {
        let die = sampler(Distribution::Uniform { low_ns: 1, high_ns: 6 });
        let mut counts = [0; 7];
        for draw in 0..6_000 {
            counts[die.sample(draw * (u64::MAX / 6_000)) as usize] += 1;
        }
        assert!(counts[1..].iter().all(|count| (999..=1_001).contains(count)) && counts[0] == 0, "{counts:?}");
    }

    #[test]
    fn uniform_latencies_include_their_bounds() {
        for (low_ns, high_ns) in [(0, 0), (0, 1), (7, 7), (1_000_000, 10_000_000), (0, u64::MAX), (u64::MAX, u64::MAX)] {
            let uniform = sampler(Distribution::Uniform { low_ns, high_ns });
            assert_eq!((uniform.sample(0), uniform.sample(u64::MAX)), (low_ns, high_ns));
        }
    }

    #[test]
    #[should_panic(expected = "the lower bound, 2ns, is above the upper bound, 1ns")]
    fn invalid_parameters_panic() {
        sampler(Distribution::Uniform { low_ns: 2, high_ns: 1 });
    }
}
