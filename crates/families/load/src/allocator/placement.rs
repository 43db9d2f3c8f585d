//! Chooses the machine for each task of a round.

use super::message::{Message, Offer, Real, Tasks, usage};
use super::options::{Placement, Settings};
use super::resources::Resources;
use quorate::prelude::*;

/// Whose turn it is, among machines and among tenants. This lasts from round to round. A machine's turns recur in virtual time.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Turns {
    now: Real,
    next: ChunkMap<NodeId, Real>,
    placed_count: u64,
    last_served: ChunkMap<NodeId, u64>,
}

impl Turns {
    /// A machine that was full or down cannot save up turns.
    fn next_of(&self, machine: NodeId) -> Real {
        self.next.get(&machine).copied().unwrap_or_default().max(self.now)
    }

    fn take(&mut self, machine: NodeId, weight: u64) {
        self.now = self.next_of(machine);
        self.next.insert(machine, Real::new(self.now.get() + 1.0 / weight as f64));
    }
}

struct Candidate<'a> {
    machine: NodeId,
    offer: &'a Offer,
    free: Resources,
    placed: Tasks,
}

/// The machines that have made an offer in this round.
pub(super) struct Cluster<'a> {
    settings: &'a Settings,
    candidates: Vec<Candidate<'a>>,
    turns: &'a mut Turns,
}

impl<'a> Cluster<'a> {
    pub(super) fn new(settings: &'a Settings, offers: &'a ChunkMap<NodeId, Offer>, turns: &'a mut Turns) -> Cluster<'a> {
        let candidates = offers.iter().map(|(&machine, offer)| {
            let free = settings.capacity(machine) - usage(settings, &offer.kept);
            Candidate { machine, offer, free, placed: Tasks::new() }
        });
        Cluster { settings, candidates: candidates.collect(), turns }
    }

    /// The serial number of the tenant's latest task, which breaks ties.
    pub(super) fn last_served(&self, tenant: NodeId) -> Option<u64> {
        self.turns.last_served.get(&tenant).copied()
    }

    /// Places one task of the tenant. Returns `false` if no machine has room.
    pub(super) fn place(&mut self, tenant: NodeId) -> bool {
        let (settings, size) = (self.settings, self.settings.tenant(tenant).task_size());
        let with_room = self.candidates.iter_mut().filter(|candidate| candidate.free.holds(size));
        let Some(best) = with_room.min_by_key(|candidate| candidate.score(settings, self.turns)) else { return false };
        best.free = best.free - size;
        *best.placed.entry(tenant).or_default() += 1;
        self.turns.placed_count += 1;
        self.turns.last_served.insert(tenant, self.turns.placed_count);
        match settings.placement {
            Placement::RoundRobin => self.turns.take(best.machine, 1),
            Placement::WeightedRoundRobin => self.turns.take(best.machine, settings.capacity(best.machine).cpu),
            Placement::BestFit | Placement::LeastLoaded | Placement::LeastLoadedStale => {}
        }
        true
    }

    /// The answer to each offer.
    pub(super) fn into_launches(self) -> impl Iterator<Item = (NodeId, Message)> {
        let launch = |Candidate { machine, offer, placed, .. }| (machine, Message::Launch { tasks: placed, offer: offer.id });
        self.candidates.into_iter().map(launch)
    }
}

impl Candidate<'_> {
    /// The lowest score wins, and among equals the first machine.
    fn score(&self, settings: &Settings, turns: &Turns) -> Real {
        let capacity = settings.capacity(self.machine);
        match settings.placement {
            Placement::BestFit => Real::new(self.free.shares_of(settings.total).iter().sum()),
            Placement::RoundRobin | Placement::WeightedRoundRobin => turns.next_of(self.machine),
            Placement::LeastLoaded => Real::new((capacity - self.free).dominant_share_of(capacity)),
            Placement::LeastLoadedStale => self.offer.previous_load,
        }
    }
}
