//! Searches short random excerpts of the run for a new instance of the failure. Some failures need a precise sequence of events,
//! which any removal from a long run destroys. A few consecutive faults and the operations around them may reproduce that
//! sequence under another seed.

use super::Shrinker;
use super::cut::{truncate_after, truncate_before};
use super::nodes::remove_range;
use super::simplify::quiet_network;
use quorate_engine::collections::CompactSort;
use quorate_engine::random::{Draw, Purpose, RandomStreams, StreamKey};
use quorate_engine::time::{SECOND, Time};
use quorate_scenario::plan::Plan;

/// How many excerpts without faults to try. The number of excerpts doubles with each additional fault.
const RUNS_WITHOUT_FAULTS: u64 = 250;

/// The maximum number of faults in an excerpt.
const FAULTS_MAX: u32 = 4;

/// The smallest cluster that tolerates one failure. Half of the excerpts are reduced to this size.
const SMALL_CLUSTER_NODES: u32 = 3;

/// The original run, from which excerpts are taken.
pub(super) struct OriginalRun<'a> {
    pub(super) plan: &'a Plan,
    /// How many faults the scenario lists explicitly. They precede the random faults in `plan` and are often a deliberate
    /// sequence.
    pub(super) listed_fault_count: usize,
    /// The scenario, which still has the candidate values of each randomised option.
    pub(super) scenario: &'a Plan,
}

impl Shrinker<'_> {
    /// Searches for a failing excerpt with fewer faults than the current best, in order of increasing fault count. Each `round`
    /// draws different excerpts.
    pub(super) fn sample_excerpts(&mut self, original_run: &OriginalRun<'_>, round: u64) {
        if original_run.plan.trace.is_some() || !original_run.plan.network.changes.is_empty() || self.plan.faults.len() < 2 {
            return;
        }
        for fault_count in 0..=FAULTS_MAX {
            let would_improve = self.plan.faults.len() > fault_count as usize;
            let runs = RUNS_WITHOUT_FAULTS << fault_count;
            if !would_improve
                || self.try_scenarios(runs, &|index| original_run.excerpt(fault_count as usize, round * runs + index))
            {
                return;
            }
        }
    }
}

/// A sequential random number generator on top of the engine's counter-based streams.
pub(super) struct Rng {
    key: StreamKey,
    count: u32,
}

impl Rng {
    pub(super) fn new(seed: u64) -> Rng {
        Rng { key: RandomStreams::from_seed(seed).stream(Purpose::Nemesis), count: 0 }
    }

    pub(super) fn below(&mut self, bound: u64) -> u64 {
        self.count += 1;
        Draw(self.key.draw(0, self.count)).below(bound.max(1))
    }

    pub(super) fn coin_flip(&mut self) -> bool {
        self.below(2) == 0
    }
}

impl OriginalRun<'_> {
    /// Draws excerpt number `index`, with `fault_count` consecutive faults and possibly fewer nodes. Half of the excerpts have
    /// fault-free links with constant latency, perfect clocks and zero-latency disks.
    fn excerpt(&self, fault_count: usize, index: u64) -> Plan {
        let mut rng = Rng::new(index);
        let mut plan = Plan { seed: index, ..self.plan.clone() };
        for (name, values) in &self.scenario.drawn {
            let value = &values[rng.below(values.len() as u64) as usize];
            plan.options.set_value(name, value.clone());
        }
        if rng.coin_flip() {
            plan.network = quiet_network(&plan.network);
            plan.regions.clear();
            plan.clocks.clear();
            plan.disks.clear();
        }
        if rng.coin_flip() && self.listed_fault_count >= fault_count {
            plan.faults.truncate(self.listed_fault_count);
        }
        plan.faults.compact_sort_by_key(|entry| entry.at);
        let first = rng.below((plan.faults.len() + 1).saturating_sub(fault_count) as u64) as usize;
        plan.faults = plan.faults.split_off(first);
        plan.faults.truncate(fault_count);
        let start = plan.faults.first().map_or_else(|| Time(rng.below(plan.duration)), |entry| entry.at);
        let ends = plan.faults.iter().map(|entry| entry.earliest_start() + entry.duration.unwrap_or(0));
        let end = ends.max().unwrap_or(start.0) + SECOND;
        truncate_after(&mut plan, end.min(self.plan.duration));
        truncate_before(&mut plan, start.0);
        if plan.regions.is_empty() && plan.network.links.is_empty() && plan.network.matrix.is_none() {
            let nodes = if rng.coin_flip() { SMALL_CLUSTER_NODES } else { rng.below(plan.nodes.into()) as u32 + 1 };
            while plan.nodes > nodes {
                let removed = rng.below(plan.nodes.into()) as u32;
                remove_range(&mut plan, &(removed..removed + 1));
            }
        }
        plan
    }
}
