//! Sums up a workload without running it.

use quorate_engine::collections::HashSet;
use quorate_engine::time::{Time, seconds};
use quorate_engine::workload::{ClientOperation, KeyDistribution, LoadModel, Population, ReplicaChoice};
use quorate_scenario::plan::Plan;

/// Begins like the weights of a mix, whose last three are all commands.
pub(super) const KINDS: [&str; 10] =
    ["read", "update", "remove", "compare-and-set", "transaction", "lock operation", "command", "clear", "edit", "move"];
const COMMAND: usize = 6;

/// Fewer operations have no meaningful rate.
const OPERATIONS_FOR_RATE_MIN: f64 = 10.0;

#[derive(Default)]
pub(super) struct Summary {
    /// The operations that the scenario lists, by kind.
    pub(super) planned: [u64; KINDS.len()],
    /// The clients that generate or replay operations.
    pub(super) clients: u64,
    /// Those among them that take turns, each at its home replica.
    pub(super) rotating_clients: u64,
    /// The expected share of each kind among the clients' operations.
    pub(super) mix: [f64; KINDS.len()],
    /// False if the shares depend on how fast closed loops run.
    pub(super) knows_shares: bool,
    pub(super) period: (Time, Time),
    /// The expected operations in a second of `period`, without closed loops.
    pub(super) rate: Option<f64>,
    pub(super) has_closed_loop: bool,
    /// The distinct keys that operations have or may draw, without the fresh ones of clients.
    pub(super) keys: u64,
    pub(super) has_fresh_keys: bool,
}

#[derive(Default)]
struct Keys {
    /// Each distinct body counts as a key.
    bodies: HashSet<u32>,
    single: HashSet<u32>,
    /// The first key of each range, and the one after its last.
    ranges: Vec<(u64, u64)>,
}

/// What one population is expected to send.
struct Load {
    period: (Time, Time),
    /// `None` in a closed loop.
    count: Option<f64>,
    shares: [f64; KINDS.len()],
}

impl Summary {
    pub(super) fn of(plan: &Plan) -> Option<Summary> {
        let (mut summary, mut keys, mut loads) = (Summary::default(), Keys::default(), Vec::new());
        let mut listed: Vec<_> = plan.workload.iter().map(|operation| (operation.at, &operation.ask)).collect();
        for population in plan.populations.iter().filter(|entry| !entry.odds.is_never()).map(|entry| &entry.population) {
            if let LoadModel::Listed { operations } = &population.load_model {
                listed.extend(operations.iter().map(|listed| (listed.at, &listed.operation)));
                continue;
            }
            summary.clients += u64::from(population.clients);
            if rotates_over_nodes(plan, population) {
                summary.rotating_clients += u64::from(population.clients);
            }
            loads.push(Load::of(plan, population));
            if population.has_fresh_keys {
                summary.has_fresh_keys = true;
            } else {
                keys.add_population(plan, population);
            }
        }
        listed.iter().for_each(|(_, operation)| summary.planned[keys.add_operation(operation)] += 1);
        let periods = listed.iter().map(|(at, _)| (*at, *at)).chain(loads.iter().map(|load| load.period));
        summary.period = periods.reduce(|all, next| (all.0.min(next.0), all.1.max(next.1)))?;
        // A program's workload may ignore keys, or spell out its requests.
        summary.keys = if plan.protocol.has_own_operations { 0 } else { keys.count() };
        summary.add_loads(&loads, listed.iter().filter(|(at, _)| *at < summary.period.1).count());
        Some(summary)
    }

    /// `listed_count` leaves out the operations at the end of the period, so that one in each second gives a rate of 1.
    fn add_loads(&mut self, loads: &[Load], listed_count: usize) {
        self.has_closed_loop = loads.iter().any(|load| load.count.is_none());
        self.knows_shares = !self.has_closed_loop || loads.iter().all(|load| load.shares == loads[0].shares);
        let weight = |load: &Load| load.count.unwrap_or(1.0).max(1.0);
        let total: f64 = loads.iter().map(weight).sum();
        for (kind, share) in self.mix.iter_mut().enumerate() {
            *share = loads.iter().map(|load| load.shares[kind] * weight(load)).sum::<f64>() / total.max(1.0);
        }
        let count = listed_count as f64 + loads.iter().filter_map(|load| load.count).sum::<f64>();
        let span = self.period.1.since(self.period.0);
        self.rate = (span > 0 && count >= OPERATIONS_FOR_RATE_MIN).then(|| count / seconds(span));
    }
}

/// An open loop deals its operations to the clients round robin, so a node's arrivals are more regular than the rate suggests.
fn rotates_over_nodes(plan: &Plan, population: &Population) -> bool {
    matches!(population.load_model, LoadModel::Open { .. })
        && population.replica_choice == ReplicaChoice::Home
        && population.clients > 1
        && population.homes.len() > 1
        && !population.is_one_at_a_time
        && plan.request_trace(population).is_none()
}

impl Load {
    fn of(plan: &Plan, population: &Population) -> Load {
        let trace = plan.request_trace(population);
        let rows = trace.map(|_| plan.rows_due(population));
        let mut shares = [0.0; KINDS.len()];
        match trace.zip(rows).filter(|(trace, rows)| !trace.operations.is_empty() && *rows > 0) {
            Some((trace, rows)) => trace.operations.iter().take(rows).for_each(|kind| shares[*kind as usize] += 1.0),
            None => (0..).zip(population.mix.weights()).for_each(|(kind, weight)| shares[COMMAND.min(kind)] += f64::from(weight)),
        }
        let total: f64 = shares.iter().sum();
        let mut load =
            Load { period: (population.from, population.until), count: None, shares: shares.map(|weight| weight / total) };
        let last_row = rows.unwrap_or(0).saturating_sub(1);
        if let Some((first, last)) = trace.and_then(|trace| trace.offset(0).zip(trace.offset(last_row))) {
            load.period = (population.from + first, population.from + last);
            load.count = Some(last_row as f64);
        } else if let LoadModel::Open { interval } = &population.load_model {
            let gap = interval.distribution().mean().max(1.0);
            let limit = population.operations.map(|each| f64::from(each) * f64::from(population.clients));
            let limit = limit.into_iter().chain(rows.map(|rows| rows as f64)).fold(f64::INFINITY, f64::min);
            load.period.1 = population.until.min(population.from + (limit * gap) as u64);
            load.count = Some(load.period.1.since(population.from) as f64 / gap);
        }
        load
    }
}

impl Keys {
    /// Returns the operation's index in [`KINDS`].
    fn add_operation(&mut self, operation: &ClientOperation) -> usize {
        let (kind, key) = match operation {
            ClientOperation::Read { key } => (0, Some(key)),
            ClientOperation::Update { key, .. } => (1, Some(key)),
            ClientOperation::Remove { key, .. } => (2, Some(key)),
            ClientOperation::CompareAndSet { key, .. } => (3, Some(key)),
            ClientOperation::Transaction(parts) => {
                parts.iter().for_each(|part| _ = self.add_operation(part));
                (4, None)
            }
            ClientOperation::Acquire { key, .. } | ClientOperation::Release { key, .. } => (5, Some(key)),
            ClientOperation::Administer(_) => (COMMAND, None),
            ClientOperation::Clear { key } => (7, Some(key)),
            ClientOperation::Edit { .. } => (8, None),
            ClientOperation::Move { key, .. } => (9, Some(key)),
            ClientOperation::Body { index, is_read } => {
                self.bodies.insert(*index);
                (if *is_read { 0 } else { 1 }, None)
            }
        };
        self.single.extend(key);
        kind
    }

    fn add_population(&mut self, plan: &Plan, population: &Population) {
        if let Some(trace) = plan.request_trace(population).filter(|trace| !trace.keys.is_empty()) {
            self.single.extend(trace.keys.iter().take(plan.rows_due(population)));
        } else if population.mix.weights()[..COMMAND].iter().any(|weight| *weight > 0) {
            let first = u64::from(population.first_key);
            let count = match &population.keys {
                KeyDistribution::Uniform { keys } => *keys,
                KeyDistribution::Zipf(zipf) => zipf.keys(),
            };
            self.ranges.push((first, first + u64::from(count)));
        }
    }

    fn count(mut self) -> u64 {
        self.ranges.extend(self.single.iter().map(|key| (u64::from(*key), u64::from(*key) + 1)));
        self.ranges.sort_unstable();
        let (mut count, mut counted_until) = (self.bodies.len() as u64, 0);
        for (first, end) in self.ranges {
            count += end.saturating_sub(first.max(counted_until));
            counted_until = end.max(counted_until);
        }
        count
    }
}
