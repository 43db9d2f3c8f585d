//! Judges an allocation from the participants' true values and shares. It knows neither the price nor the market's method.

use super::market::{Share, UnitValues};
use quorate::prelude::*;

/// Enumeration is skipped if there are more ways to split the CPUs.
const SPLIT_COUNT_MAX: u64 = 20_000;

#[derive(Clone, Copy, Debug)]
pub(super) struct Holder {
    pub(super) node: NodeId,
    pub(super) values: UnitValues,
    pub(super) share: Share,
}

impl Holder {
    fn utility(&self) -> i64 {
        self.values.of(self.share)
    }
}

/// Finds a holder of CPUs and a holder of memory that would both gain by an exchange, even one of fractions of units.
pub(super) fn find_trade(holders: &[Holder]) -> Option<(NodeId, NodeId)> {
    let by_rate = |a: &&Holder, b: &&Holder| a.values.compare_rate(b.values);
    let seller = holders.iter().filter(|holder| holder.share.cpus > 0).min_by(by_rate)?;
    let buyer = holders.iter().filter(|holder| holder.share.memory > 0).max_by(by_rate)?;
    by_rate(&seller, &buyer).is_lt().then_some((seller.node, buyer.node))
}

pub(super) fn is_enumerable(holder_count: usize, supply: Share) -> bool {
    let mut binomial = 1;
    (1..holder_count as u64).all(|index| {
        binomial = binomial * (supply.cpus as u64 + index) / index;
        binomial <= SPLIT_COUNT_MAX
    }) && holder_count <= 64
}

/// Finds shares that make no holder worse off, and one better. Tries every split of the CPUs, and gives each holder the least
/// memory that makes up for its loss. The last holder takes the rest.
pub(super) fn find_improvement(holders: &[Holder], supply: Share) -> Option<Vec<Share>> {
    fn extend(holders: &[Holder], left: Share, has_gain: bool) -> Option<Vec<Share>> {
        let (holder, rest) = holders.split_first()?;
        let gain = |share| holder.values.of(share) - holder.utility();
        if rest.is_empty() {
            return (gain(left) >= i64::from(!has_gain)).then(|| vec![left]);
        }
        (0..=left.cpus).find_map(|cpus| {
            let loss = (-gain(Share { cpus, memory: 0 })).max(0) as u64;
            let share = Share { cpus, memory: loss.div_ceil(holder.values.memory.into()) as i64 };
            let left =
                Some(Share { cpus: left.cpus - cpus, memory: left.memory - share.memory }).filter(|left| left.memory >= 0)?;
            Some([vec![share], extend(rest, left, has_gain || gain(share) > 0)?].concat())
        })
    }
    extend(holders, supply, false)
}

/// Finds a holder that prefers another's share to its own. With `up_to_one_unit`, it must do so whichever unit is removed.
pub(super) fn find_envy(holders: &[Holder], up_to_one_unit: bool) -> Option<(Holder, Holder)> {
    let distinct: ChunkMap<Share, &Holder> = holders.iter().map(|holder| (holder.share, holder)).collect();
    let envies = |holder: &Holder, Share { cpus, memory }: Share| {
        let removed = i64::from(up_to_one_unit);
        let remainders = [Share { cpus: (cpus - removed).max(0), memory }, Share { cpus, memory: (memory - removed).max(0) }];
        remainders.into_iter().all(|remainder| holder.values.of(remainder) > holder.utility())
    };
    holders.iter().find_map(|holder| Some((*holder, **distinct.values().find(|other| envies(holder, other.share))?)))
}

/// Each holder's utility, relative to that of an exactly equal part of the supply.
pub(super) fn relative_utilities(holders: &[Holder], supply: Share) -> impl Iterator<Item = f64> {
    holders.iter().map(move |holder| holder.utility() as f64 * holders.len() as f64 / holder.values.of(supply) as f64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::coordinator::market::clear;
    use crate::streams::stream;
    use quorate_effort::effort;

    fn holders(values: &[UnitValues], shares: &[Share]) -> Vec<Holder> {
        (0..).zip(values).zip(shares).map(|((node, &values), &share)| Holder { node: NodeId(node), values, share }).collect()
    }

    fn all_allocations(count: usize, supply: Share) -> Vec<Vec<Share>> {
        if count == 1 {
            return vec![vec![supply]];
        }
        let firsts = (0..=supply.cpus).flat_map(|cpus| (0..=supply.memory).map(move |memory| Share { cpus, memory }));
        let with_rest = |first: Share| {
            let left = Share { cpus: supply.cpus - first.cpus, memory: supply.memory - first.memory };
            all_allocations(count - 1, left).into_iter().map(move |rest| [vec![first], rest].concat())
        };
        firsts.flat_map(with_rest).collect()
    }

    fn random_case(seed: u64, count_max: u64, supply_max: u64, value_max: u64) -> (Vec<UnitValues>, Share) {
        let draw = |index, purpose, bound| stream(seed, "market").below(index, purpose, bound) as u32;
        let values = |index| UnitValues { cpu: 1 + draw(index, 0, value_max), memory: 1 + draw(index, 1, value_max) };
        let supply = Share { cpus: (1 + draw(0, 2, supply_max)).into(), memory: draw(0, 3, supply_max + 1).into() };
        ((0..=draw(0, 4, count_max)).map(values).collect(), supply)
    }

    #[test]
    fn the_search_for_an_improvement_agrees_with_a_comparison_of_all_allocations() {
        for seed in 0..100 {
            let (values, supply) = random_case(seed, 3, 3, 5);
            let all = all_allocations(values.len(), supply);
            for shares in &all {
                let holders = holders(&values, shares);
                let dominates = |other: &Vec<Share>| {
                    let gains = || holders.iter().zip(other).map(|(holder, share)| holder.values.of(*share) - holder.utility());
                    gains().all(|gain| gain >= 0) && gains().any(|gain| gain > 0)
                };
                let found = find_improvement(&holders, supply);
                assert_eq!(found.is_some(), all.iter().any(dominates), "{holders:?}");
                assert!(found.is_none_or(|better| dominates(&better) && all.contains(&better) && find_trade(&holders).is_some()));
            }
        }
    }

    #[test]
    fn the_market_is_always_efficient_and_envy_free_up_to_one_unit() {
        for (count_max, supply_max, value_max) in [(4, 5, 3), (6, 8, 9), (40, 60, 9), (10, 30, 1_000)] {
            for seed in 0..effort(100, 1_000) {
                let (values, supply) = random_case(seed, count_max, supply_max, value_max);
                let allocation = clear(&values, supply, true);
                let holders = holders(&values, &allocation.shares);
                let total = |amount: fn(&Share) -> i64| allocation.shares.iter().map(amount).sum();
                assert_eq!(Share { cpus: total(|share| share.cpus), memory: total(|share| share.memory) }, supply);
                assert!(holders.iter().all(|holder| holder.values.is_content(holder.share, allocation.price)), "{holders:?}");
                assert!(count_max > 6 || find_improvement(&holders, supply).is_none(), "{holders:?}");
                assert!(find_trade(&holders).is_none() && find_envy(&holders, true).is_none(), "{holders:?}");
                assert_eq!(allocation.is_envy_free, find_envy(&holders, false).is_none(), "{holders:?}");
            }
        }
    }

    #[test]
    fn one_cpu_for_two_is_wasted_or_envied() {
        let (supply, values) = (Share { cpus: 1, memory: 0 }, [UnitValues { cpu: 1, memory: 1 }; 2]);
        for cpus in [[0, 0], [0, 1], [1, 0]] {
            let holders = holders(&values, &cpus.map(|cpus| Share { cpus, memory: 0 }));
            assert_ne!(find_improvement(&holders, supply).is_some(), find_envy(&holders, false).is_some(), "{cpus:?}");
        }
    }
}
