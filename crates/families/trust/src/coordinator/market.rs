//! Finds a market equilibrium for two resources with indivisible units and additive values.
//!
//! At a price, a participant is content if it holds only the resource that gives it the most value for money. If all are content
//! and nothing is left over, the allocation is Pareto-efficient (the first welfare theorem). Among such allocations, one is always
//! envy-free up to one unit (Barman, Krishnamurthy and Vaish, "Finding fair and efficient allocations", 2018).

use quorate::prelude::*;
use std::cmp::Ordering;

/// Amounts of both resources. Only a cheating organiser makes a negative one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub(super) struct Share {
    pub(super) cpus: i64,
    pub(super) memory: i64,
}

/// What one unit of each resource is worth to a participant, or what it costs. Both numbers are positive.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct UnitValues {
    pub(super) cpu: u32,
    pub(super) memory: u32,
}

impl UnitValues {
    pub(super) fn of(self, share: Share) -> i64 {
        i64::from(self.cpu) * share.cpus + i64::from(self.memory) * share.memory
    }

    /// Compares how much memory a CPU is worth.
    pub(super) fn compare_rate(self, other: UnitValues) -> Ordering {
        (self.cpu * other.memory).cmp(&(other.cpu * self.memory))
    }

    pub(super) fn is_content(self, share: Share, price: UnitValues) -> bool {
        match self.compare_rate(price) {
            Ordering::Less => share.cpus == 0,
            Ordering::Equal => true,
            Ordering::Greater => share.memory == 0,
        }
    }

    /// The value of the best single unit in a share.
    fn of_best_unit(self, share: Share) -> i64 {
        i64::from(if share.cpus > 0 { self.cpu } else { 0 }.max(if share.memory > 0 { self.memory } else { 0 }))
    }
}

/// The result of a round. `shares` has the order of the bids.
pub(super) struct Allocation {
    pub(super) price: UnitValues,
    pub(super) shares: Vec<Share>,
    pub(super) is_envy_free: bool,
}

/// An equilibrium among participants that are sorted by falling rate. The one at `pivot` sets the price and may hold both
/// resources. Those before it split the other CPUs evenly, and those after it the other memory.
#[derive(Clone, Copy)]
struct Candidate {
    pivot: usize,
    pivot_share: Share,
}

struct Market {
    sorted_bids: Vec<UnitValues>,
    supply: Share,
}

impl Market {
    fn candidates(&self) -> impl Iterator<Item = Candidate> {
        // With more than an even part of a resource, the pivot would be envied by more than one unit.
        let amounts = |supply: i64, others: usize| match others as i64 {
            0 => supply..=supply,
            others => 0..=(supply + others) / (others + 1),
        };
        (0..self.sorted_bids.len()).flat_map(move |pivot| {
            let memories = amounts(self.supply.memory, self.sorted_bids.len() - 1 - pivot);
            let shares =
                amounts(self.supply.cpus, pivot).flat_map(move |cpus| memories.clone().map(move |memory| Share { cpus, memory }));
            shares.map(move |pivot_share| Candidate { pivot, pivot_share })
        })
    }

    /// The odd units go to the participants next to the pivot, which are the first to envy the other side.
    fn share(&self, Candidate { pivot, pivot_share }: Candidate, rank: usize) -> Share {
        let part = |amount, count: usize| even_part(amount, count, rank.abs_diff(pivot) - 1);
        match rank.cmp(&pivot) {
            Ordering::Less => Share { cpus: part(self.supply.cpus - pivot_share.cpus, pivot), memory: 0 },
            Ordering::Equal => pivot_share,
            Ordering::Greater => {
                Share { cpus: 0, memory: part(self.supply.memory - pivot_share.memory, self.sorted_bids.len() - 1 - pivot) }
            }
        }
    }

    /// Whether some envy exceeds one unit, and the largest envy, in billionths of the value of the supply.
    fn envy(&self, candidate: Candidate) -> (bool, i64) {
        // Among participants with equal shares, the one next to the pivot envies most. So five stand for all.
        let Candidate { pivot, pivot_share } = candidate;
        let (before, after) = (pivot as i64, (self.sorted_bids.len() - 1 - pivot) as i64);
        let odd_cpus = (self.supply.cpus - pivot_share.cpus).checked_rem(before).unwrap_or(0) as usize;
        let odd_memory = (self.supply.memory - pivot_share.memory).checked_rem(after).unwrap_or(0) as usize;
        let last = self.sorted_bids.len() - 1;
        let ranks = [pivot.saturating_sub(1 + odd_cpus), pivot.saturating_sub(1), pivot, pivot + 1, pivot + 1 + odd_memory];
        let holders = ranks.map(|rank| (self.sorted_bids[rank.min(last)], self.share(candidate, rank.min(last))));
        let (mut exceeds_unit, mut largest) = (false, 0);
        for (values, own) in holders {
            for (_, other) in holders {
                let envy = values.of(other) - values.of(own);
                if envy > 0 {
                    exceeds_unit |= envy > values.of_best_unit(other);
                    largest = largest.max(envy * 1_000_000_000 / values.of(self.supply));
                }
            }
        }
        (exceeds_unit, largest)
    }
}

/// The part at `index` of an amount that is split as evenly as possible. The larger parts come first.
fn even_part(amount: i64, count: usize, index: usize) -> i64 {
    amount / count as i64 + i64::from((index as i64) < amount % count as i64)
}

/// Returns the equilibrium with the least envy among the first `candidate_count_max`. There must be a bid.
pub(super) fn clear(bids: &[UnitValues], supply: Share, candidate_count_max: usize) -> Allocation {
    let mut order: Vec<usize> = (0..bids.len()).collect();
    order.sort_by(|a, b| bids[*b].compare_rate(bids[*a]));
    let market = Market { sorted_bids: order.iter().map(|index| bids[*index]).collect(), supply };
    let best = market.candidates().take(candidate_count_max).min_by_key(|candidate| market.envy(*candidate));
    let best = best.expect("each bidder is the pivot of a candidate");
    let mut shares = vec![supply; bids.len()];
    for (rank, index) in order.into_iter().enumerate() {
        shares[index] = market.share(best, rank);
    }
    Allocation { price: market.sorted_bids[best.pivot], shares, is_envy_free: market.envy(best).1 == 0 }
}

/// An allocation that ignores the bids.
pub(super) fn split_evenly(count: usize, supply: Share) -> Allocation {
    let share = |index| Share { cpus: even_part(supply.cpus, count, index), memory: even_part(supply.memory, count, index) };
    Allocation { price: UnitValues { cpu: 1, memory: 1 }, shares: (0..count).map(share).collect(), is_envy_free: false }
}
