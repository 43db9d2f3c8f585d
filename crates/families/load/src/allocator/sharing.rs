//! Divides the offered room among tenants by progressive filling: the tenant of the lowest rank gets one task, again and again.

use super::message::{Demand, Prices, Real, Tasks, count_of};
use super::options::{Mistake, Settings, Sharing};
use super::placement::Cluster;
use super::resources::Resources;
use quorate::prelude::*;
use std::cmp::Reverse;

/// A priority or bid, and then a share. The lower rank is served first.
pub(super) type Rank = (Reverse<Real>, Real);

/// A tenant's position in one round.
#[derive(Clone, Copy)]
pub(super) struct Claim {
    pub(super) tenant: NodeId,
    pub(super) demand: Demand,
    /// Its tasks from earlier rounds.
    pub(super) kept: u32,
}

impl Claim {
    pub(super) fn list(demands: &ChunkMap<NodeId, Demand>, kept: &Tasks) -> Vec<Claim> {
        demands.iter().map(|(&tenant, &demand)| Claim { tenant, demand, kept: count_of(kept, tenant) }).collect()
    }

    pub(super) fn bid(self) -> f64 {
        self.demand.bid.map_or(0.0, Real::get)
    }

    /// How many tasks the tenant wants to hold at the posted prices or the reserve price.
    pub(super) fn quantity(self, settings: &Settings) -> f64 {
        let need = f64::from(self.demand.need(self.kept));
        match settings.sharing {
            Sharing::Market => need.min(self.bid()),
            Sharing::Auction if self.bid() < settings.reserve_price => 0.0,
            _ => need,
        }
    }

    /// Whether the tenant wants, and may have, more than `held` tasks.
    pub(super) fn wants_more(self, settings: &Settings, held: u32) -> bool {
        let tenant = settings.tenant(self.tenant);
        let part = f64::from(tenant.weight) / settings.total_weight as f64;
        let exceeds_part = || (tenant.task_size() * (held + 1)).dominant_share_of(settings.total) > part;
        f64::from(held) < self.quantity(settings) && !(settings.sharing == Sharing::EqualSplit && exceeds_part())
    }

    /// The rank for the next task of a tenant that has `held` tasks.
    pub(super) fn rank(self, settings: &Settings, held: u32) -> Rank {
        let tenant = settings.tenant(self.tenant);
        let ([cpu, memory], weight) = ((tenant.task_size() * held).shares_of(settings.total), f64::from(tenant.weight));
        // Counting half of the next task favours neither small nor large demands (Sainte-Laguë).
        let satisfied = || (f64::from(held) + 0.5) / self.quantity(settings);
        let (precedence, share) = match settings.sharing {
            Sharing::DominantResource | Sharing::EqualSplit => (0.0, cpu.max(memory) / weight),
            Sharing::MaxMin => (0.0, cpu / weight),
            Sharing::Asset => (0.0, (cpu + memory) / weight),
            Sharing::Priority => (tenant.priority.into(), cpu.max(memory) / weight),
            Sharing::Demand => (0.0, satisfied() / weight),
            Sharing::Market => (0.0, satisfied()),
            Sharing::Auction => (self.bid(), 0.0),
        };
        (Reverse(Real::new(precedence)), Real::new(share))
    }
}

/// Places tasks in `cluster` until none fits. Returns the price of a CPU, if this is an auction.
pub(super) fn fill(settings: &Settings, claims: &[Claim], cluster: &mut Cluster<'_>) -> Option<f64> {
    let is_auction = settings.sharing == Sharing::Auction;
    let entry = |index: usize, held: u32, cluster: &Cluster<'_>| {
        let claim = claims[index];
        let counted = if settings.mistake == Some(Mistake::ForgetsRunningTasks) { held - claim.kept } else { held };
        let turn = cluster.last_served(claim.tenant);
        claim.wants_more(settings, held).then(|| (claim.rank(settings, counted), turn, index, held))
    };
    let mut waiting: ChunkSet<_> = (0..claims.len()).filter_map(|index| entry(index, claims[index].kept, cluster)).collect();
    let (mut lowest_winning_bid, mut highest_rejected_bid) = (None, None);
    while let Some((_, _, index, held)) = waiting.pop_first() {
        if cluster.place(claims[index].tenant) {
            lowest_winning_bid = Some(claims[index].bid());
            waiting.extend(entry(index, held + 1, cluster));
        } else if is_auction || settings.mistake == Some(Mistake::HeadOfLine) {
            // The remaining bids are below the price.
            highest_rejected_bid = Some(claims[index].bid());
            break;
        }
    }
    let price = if settings.mistake == Some(Mistake::FirstPrice) { lowest_winning_bid } else { highest_rejected_bid };
    is_auction.then(|| price.unwrap_or(settings.reserve_price))
}

/// The demand for each resource, as a multiple of `supply`.
pub(super) fn demand_over_supply(settings: &Settings, claims: &[Claim], supply: Resources) -> [f64; 2] {
    let demand = |claim: &Claim, resource: usize| {
        settings.tenant(claim.tenant).task_size().shares_of(supply)[resource] * claim.quantity(settings)
    };
    [0, 1].map(|resource| claims.iter().fold(0.0, |sum, claim| sum + demand(claim, resource)))
}

/// At these prices, all budgets together buy the cluster.
pub(super) fn initial_prices(settings: &Settings) -> Prices {
    settings.total.amounts().map(|amount| Real::new(settings.total_weight as f64 / (2.0 * amount))).into()
}

/// A price changes by at most this factor in a round.
const PRICE_STEP_MAX: f64 = 4.0;
/// The price of a resource in surplus falls until all of it costs this much. From 0 it could never rise again.
const SURPLUS_COST: f64 = 1e-4;

/// One step of Walras's tâtonnement. With equal budgets, its fixed point is the competitive equilibrium from equal incomes.
pub(super) fn adjust_prices(settings: &Settings, (cpu, memory): Prices, claims: &[Claim], supply: Resources) -> Prices {
    let excess = demand_over_supply(settings, claims, supply);
    let adjust = |price: Real, resource: usize| {
        let factor = libm::pow(excess[resource], settings.price_gain).clamp(1.0 / PRICE_STEP_MAX, PRICE_STEP_MAX);
        Real::new((price.get() * factor).max(SURPLUS_COST / supply.amounts()[resource]))
    };
    (adjust(cpu, 0), adjust(memory, 1))
}
