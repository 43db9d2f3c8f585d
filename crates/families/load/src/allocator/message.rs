//! Messages, timers and facts.

use super::options::Settings;
use super::resources::Resources;
use quorate::prelude::*;
use std::fmt;

/// A float that is not negative, held as its bits. These have the same order, and can be hashed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Wire)]
pub(super) struct Real(u64);

impl Real {
    pub(super) fn new(value: f64) -> Real {
        Real(value.abs().to_bits())
    }

    pub(super) fn get(self) -> f64 {
        f64::from_bits(self.0)
    }
}

impl fmt::Debug for Real {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", (self.get() * 1e3).round() / 1e3)
    }
}

/// The number of tasks of each tenant.
pub(super) type Tasks = ChunkMap<NodeId, u32>;

pub(super) fn count_of(tasks: &Tasks, tenant: NodeId) -> u32 {
    tasks.get(&tenant).copied().unwrap_or(0)
}

pub(super) fn merge<'t>(parts: impl IntoIterator<Item = &'t Tasks>) -> Tasks {
    let mut sum = Tasks::new();
    parts.into_iter().flatten().for_each(|(tenant, count)| *sum.entry(*tenant).or_default() += count);
    sum
}

pub(super) fn usage(settings: &Settings, tasks: &Tasks) -> Resources {
    tasks.iter().map(|(tenant, count)| settings.tenant(*tenant).task_size() * *count).sum()
}

/// The prices of a CPU and of a unit of memory, for one round.
pub(super) type Prices = (Real, Real);

pub(super) fn cost((cpu, memory): Prices, resources: Resources) -> f64 {
    cpu.get() * resources.cpu as f64 + memory.get() * resources.memory as f64
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Demand {
    /// How many tasks the tenant wants to have running.
    pub(super) tasks: u32,
    /// How many further tasks it wants to start for clients.
    pub(super) backlog: u32,
    /// In the auction, the bid for a CPU. In the market, the number of tasks that the budget buys.
    pub(super) bid: Option<Real>,
}

impl Demand {
    /// How many tasks the tenant would like to hold if it keeps `kept` from earlier rounds, regardless of prices.
    pub(super) fn need(self, kept: u32) -> u32 {
        self.tasks.max(kept).saturating_add(self.backlog)
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Offer {
    /// Never reused by the machine, not even after a restart.
    pub(super) id: u64,
    /// The tasks that go on running. The rest of the machine is on offer.
    pub(super) kept: Tasks,
    pub(super) previous_load: Real,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub(super) enum Message {
    /// Opens a round. Only the market posts prices.
    Call {
        round: u32,
        prices: Option<Prices>,
    },
    Demand {
        round: u32,
        demand: Demand,
    },
    Offer {
        round: u32,
        offer: Offer,
    },
    Launch {
        tasks: Tasks,
        offer: u64,
    },
    /// From a machine to a tenant.
    Started {
        tasks: u32,
        round: u32,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(super) enum Timer {
    Open,
    Close,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub(super) enum Event {
    /// A tenant stated its demand.
    #[story(skip)]
    Asked { round: u32, demand: Demand },
    /// A machine ended the tasks that were due, and offered its room.
    #[story(skip)]
    Offered { round: u32, kept: Tasks },
    /// The allocator closed a round.
    #[story("closed round {round}")]
    Closed { round: u32, heard_all: bool, prices: Option<Prices> },
    /// A machine launched tasks.
    #[story("launched {tasks}")]
    Launched { round: u32, tasks: Tasks },
}
