//! Finds a market equilibrium for two resources with indivisible units and additive values.
//!
//! At a price, a participant is content if it holds only the resource that gives it the most value for money. If all are content
//! and nothing is left over, the allocation is Pareto-efficient (the first welfare theorem). Among such allocations, one is always
//! envy-free up to one unit (Barman, Krishnamurthy and Vaish, "Finding fair and efficient allocations", 2018).

use quorate::prelude::*;
use std::cmp::Ordering;
use std::ops::Range;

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
    /// The candidates in which nobody envies another by more than one unit, each with its largest envy.
    fn fair_candidates(&self) -> impl Iterator<Item = (Candidate, i64)> {
        // With more than an even part of a resource, the pivot would be envied by more than one unit.
        let amounts = |supply: i64, others: usize| match others as i64 {
            0 => supply..supply + 1,
            others => 0..(supply + others) / (others + 1) + 1,
        };
        let count = self.sorted_bids.len();
        let pivots = (0..count).flat_map(move |pivot| amounts(self.supply.cpus, pivot).map(move |cpus| (pivot, cpus)));
        pivots.flat_map(move |(pivot, cpus)| {
            let with_memory = move |memory| Candidate { pivot, pivot_share: Share { cpus, memory } };
            // The fair amounts of memory form an interval. A binary search finds its start.
            let Range { start: mut low, end } = amounts(self.supply.memory, count - 1 - pivot);
            let mut high = end;
            while low < high {
                let middle = (low + high) / 2;
                if self.pivot_needs_memory(with_memory(middle)) { low = middle + 1 } else { high = middle }
            }
            (low..end).map(with_memory).map_while(|candidate| Some((candidate, self.largest_envy(candidate)?)))
        })
    }

    /// Whether there is envy of more than one unit that would shrink if the pivot had more memory.
    fn pivot_needs_memory(&self, candidate: Candidate) -> bool {
        let [far_before, before, pivot, after, _] = self.representatives(candidate);
        let mut pairs = [(pivot, before), (pivot, after), (before, after), (far_before, after)].into_iter();
        pairs.any(|(rank, envied)| {
            let (values, own, other) = (self.sorted_bids[rank], self.share(candidate, rank), self.share(candidate, envied));
            envied != pivot && values.of(other) - values.of(own) > values.of_best_unit(other)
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

    /// Among participants with equal shares, the one next to the pivot envies most. So these five stand for all.
    fn representatives(&self, Candidate { pivot, pivot_share }: Candidate) -> [usize; 5] {
        let last = self.sorted_bids.len() - 1;
        let odd_cpus = (self.supply.cpus - pivot_share.cpus).checked_rem(pivot as i64).unwrap_or(0) as usize;
        let odd_memory = (self.supply.memory - pivot_share.memory).checked_rem((last - pivot) as i64).unwrap_or(0) as usize;
        [
            pivot.saturating_sub(1 + odd_cpus),
            pivot.saturating_sub(1),
            pivot,
            last.min(pivot + 1),
            last.min(pivot + 1 + odd_memory),
        ]
    }

    /// The largest envy, in billionths of the value of the supply. `None` if some envy exceeds one unit.
    fn largest_envy(&self, candidate: Candidate) -> Option<i64> {
        let holders = self.representatives(candidate).map(|rank| (self.sorted_bids[rank], self.share(candidate, rank)));
        let mut largest = 0;
        for (values, own) in holders {
            for (_, other) in holders {
                let envy = values.of(other) - values.of(own);
                if envy > values.of_best_unit(other) {
                    return None;
                }
                largest = largest.max(envy * 1_000_000_000 / values.of(self.supply));
            }
        }
        Some(largest)
    }

    fn fairest(&self) -> Candidate {
        let mut best: Option<(Candidate, i64)> = None;
        for (candidate, envy) in self.fair_candidates() {
            if envy == 0 {
                return candidate;
            }
            best = best.filter(|(_, least)| *least <= envy).or(Some((candidate, envy)));
        }
        best.expect("some equilibrium is envy-free up to one unit").0
    }
}

/// The part at `index` of an amount that is split as evenly as possible. The larger parts come first.
fn even_part(amount: i64, count: usize, index: usize) -> i64 {
    amount / count as i64 + i64::from((index as i64) < amount % count as i64)
}

/// Returns the equilibrium with the least envy or, unless `is_fair`, one that gives everything to one bidder. There must be a bid.
pub(super) fn clear(bids: &[UnitValues], supply: Share, is_fair: bool) -> Allocation {
    let mut order: Vec<usize> = (0..bids.len()).collect();
    order.compact_sort_by(|a, b| bids[*b].compare_rate(bids[*a]));
    let market = Market { sorted_bids: order.iter().map(|index| bids[*index]).collect(), supply };
    let best = if is_fair { market.fairest() } else { Candidate { pivot: 0, pivot_share: supply } };
    let mut shares = vec![supply; bids.len()];
    for (rank, index) in order.into_iter().enumerate() {
        shares[index] = market.share(best, rank);
    }
    Allocation { price: market.sorted_bids[best.pivot], shares, is_envy_free: market.largest_envy(best) == Some(0) }
}

/// An allocation that ignores the bids.
pub(super) fn split_evenly(count: usize, supply: Share) -> Allocation {
    let share = |index| Share { cpus: even_part(supply.cpus, count, index), memory: even_part(supply.memory, count, index) };
    Allocation { price: UnitValues { cpu: 1, memory: 1 }, shares: (0..count).map(share).collect(), is_envy_free: false }
}
