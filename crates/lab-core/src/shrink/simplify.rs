//! Shrinking passes that simplify values: they try ideal hosts and links, default options, and rounded times.

use super::expressions::has_word;
use super::{Failure, Shrinker, is_degradation};
use quorate_engine::collections::{ChunkMap, ChunkSet, CompactSort};
use quorate_engine::id::NodeSet;
use quorate_engine::latency::{Distribution, RandomDuration};
use quorate_engine::random::Probability;
use quorate_engine::script::Fate;
use quorate_engine::setup::Link;
use quorate_engine::time::{MILLISECOND, Nanos, Time};
use quorate_engine::topology::Topology;
use quorate_engine::workload::{ClientOperation, ListedOperation, LoadModel, Population};
use quorate_harness::options::Field;
use quorate_run::schedule::parse_json_scenario;
use quorate_scenario::arithmetic::NameResolver;
use quorate_scenario::document;
use quorate_scenario::draw::DrawnValue;
use quorate_scenario::expect::alerts::split_alert_metric;
use quorate_scenario::expect::{Claim, DURATION, Expectation, MetricRef};
use quorate_scenario::plan::{Ci, KeyChoice, NetworkPlan, Plan, PlanScope, PopulationEntry};
use quorate_scenario::resolved::option_json;
use quorate_scenario::text::NO_BACKOFF;
use serde_json::Value;
use std::sync::Arc;

/// If a bound needs more times than this, they are not rounded one by one.
const ROUNDED_TIMES_MAX: usize = 32;

/// Removes all expectations except the failing one, and updates the scenario's summary.
pub(super) fn keep_only_property(plan: &mut Plan, failure: &Failure) {
    let property = failure.property.as_str();
    plan.summary = format!("A small run in which {property} fails.");
    plan.teaches = None;
    let check = plan.protocol.all_checks().find(|check| !failure.is_bound && check.name == property);
    // A scenario may expect `converges` even if the protocol declares no such check.
    let is_convergence = |claim: &Claim| property == "converges" && *claim == Claim::Check("converges");
    plan.expectations.retain(|expectation| expectation.name == property || is_convergence(&expectation.claim));
    if let Some(check) = check {
        plan.expectations =
            vec![Expectation { name: property.to_string(), text: check.name.to_string(), claim: Claim::Check(check.name) }];
    }
    // A smaller run must meet the conditions of the bound. It is a scenario of its own, whose cures are overrides.
    plan.set_aside.clear();
    plan.provisos.retain(|(name, proviso)| name == property && check.is_none() && !proviso.conditions.is_empty());
    plan.provisos.iter_mut().for_each(|(_, proviso)| proviso.unchanged = None);
    keep_only_expected_measures(plan);
    if plan.monitoring().is_some()
        && plan.slices.iter().all(|slice| split_alert_metric(&slice.name).is_none() && !plan.is_sampled(slice))
    {
        plan.settings.monitoring = None;
    }
    // Only the scenario's own seed is known to fail, so CI must not try others.
    plan.ci = Ci { seeds: 1, skip: false };
    plan.points = 0;
}

fn keep_only_expected_measures(plan: &mut Plan) {
    let mut texts: Vec<String> = plan.expectations.iter().map(|expectation| expectation.text.clone()).collect();
    let mut needed: Vec<MetricRef> = plan.expectations.iter().filter_map(Expectation::reading).cloned().collect();
    // A measure can use only earlier ones, so one pass from the end finds all indirect uses.
    for measure in std::mem::take(&mut plan.measures).into_iter().rev() {
        if texts.iter().any(|text| has_word(text, &measure.name)) {
            texts.push(measure.text.clone());
            needed.extend(measure.formula.inputs().into_iter().chain(measure.derived_metric().map(|derived| derived.metric)));
            plan.measures.insert(0, measure);
        }
    }
    plan.derived_metrics.retain(|derived| needed.contains(&derived.metric));
    plan.slices.retain(|slice| needed.iter().any(|metric| metric.needs(&slice.name)));
    // A shorter run must be judged by the same bound, so a parameter hides the built-in name.
    let is_hidden = plan.parameters.iter().any(|(name, _)| name == DURATION) || plan.options.get(DURATION).is_some();
    let mut words = texts.iter().flat_map(|text| text.split(|c: char| !(c.is_alphanumeric() || c == '_' || c == '.')));
    if !is_hidden && words.any(|word| word.rsplit("..").next() == Some(DURATION)) {
        let duration = PlanScope::of(plan).scope().value(DURATION).expect("a plan has a duration");
        plan.parameters.push((DURATION.to_string(), duration));
    }
}

/// Returns the rounded median, which serves as the constant that replaces a random duration.
fn rounded_median(distribution: &Distribution) -> Nanos {
    round_to_one_digit(distribution.quantile(0.5) as Nanos)
}

/// Rounds to one significant digit.
fn round_to_one_digit(nanos: Nanos) -> Nanos {
    let precision = 10u64.pow(nanos.max(1).ilog10());
    (nanos + precision / 2) / precision * precision
}

/// Returns a fault-free full mesh with a constant latency.
pub(super) fn quiet_network(network: &NetworkPlan) -> NetworkPlan {
    let latency = Distribution::Constant { ns: rounded_median(&network.link.latency).max(1) };
    NetworkPlan {
        topology: Topology::Mesh,
        routing: network.routing,
        reroute_after: None,
        // Without TCP, a scripted loss would take a message instead of a segment.
        link: Link { transport: network.link.transport, ..Link::faultless(latency) },
        client_latency: network
            .client_latency
            .as_ref()
            .map(|latency| RandomDuration::constant(rounded_median(latency.distribution()))),
        matrix: None,
        links: Vec::new(),
        changes: Vec::new(),
    }
}

impl Shrinker<'_> {
    /// Tries to make the links, clocks, hosts and disks ideal. Returns whether anything changed.
    pub(super) fn idealise_environment(&mut self, seed_count: u64) -> bool {
        let mut has_changed = self.try_change(seed_count, |plan| {
            plan.network = quiet_network(&plan.network);
            plan.regions.clear();
            plan.faults.retain(|entry| !is_degradation(&entry.action));
        });
        has_changed |= self.try_change(seed_count, |plan| plan.network.client_latency = None);
        has_changed |= self.try_change(seed_count, |plan| plan.clocks.clear());
        has_changed |= self.try_change(seed_count, |plan| plan.hosts.clear());
        has_changed |= self.try_change(seed_count, |plan| plan.disks.clear());
        has_changed
            | self.try_change(seed_count, |plan| {
                for disks in &mut plan.disks {
                    disks.sync = disks.sync.take().map(|sync| RandomDuration::constant(rounded_median(sync.distribution())));
                }
            })
    }

    /// Tries default options, simpler clients and rounder times. Returns whether any change was kept.
    pub(super) fn simplify(&mut self, seed_count: u64) -> bool {
        let (cause, mut has_changed) = (self.cause, false);
        let protocol = self.plan.protocol.0;
        // Any option could be the cause of a missed bound, unless the cause is known. Those of a program say what is tested.
        let keeps_options = cause.is_guessed && cause.failure.is_bound || protocol.has_own_operations;
        let is_free = |field: &&Field| field.table_key().is_none() && !protocol.locates_code(field.name);
        for field in self.plan.protocol.0.options.iter().filter(|field| !keeps_options && is_free(field)) {
            has_changed |= self.try_change(seed_count, |plan| plan.options.set_value(field.name, plan.option_default(field)));
        }
        let options = self.plan.options.clone();
        for (path, _) in options.iter().filter(|(path, _)| !keeps_options && options.is_in_table(path)) {
            has_changed |= self.try_change(seed_count, |plan| plan.options.remove(path));
        }
        for drawn in &cause.drawn {
            has_changed |= self.try_change(seed_count, |plan| undo_draw(plan, drawn));
        }
        has_changed |= self.try_change(seed_count, |plan| {
            plan.populations.iter_mut().for_each(|entry| (entry.population.retries, entry.population.timeout) = (None, None));
        });
        for index in 0..self.plan.populations.len() {
            has_changed |= self.try_change(seed_count, |plan| plan.populations[index].population.retries = None);
            has_changed |= self.try_change(seed_count, |plan| plan.populations[index].population.timeout = None);
            has_changed |= self.try_change(seed_count, |plan| {
                if let Some(retries) = &mut plan.populations[index].population.retries {
                    (retries.backoff, retries.retry_refused, retries.budget) = (NO_BACKOFF, false, None);
                }
            });
        }
        has_changed |= self.try_change(seed_count, merge_clients);
        // In a program's scenario, a key may stand for a body.
        has_changed |= self.plan.settings.request_bodies.is_empty() && self.try_change(seed_count, renumber_keys);
        for step in [100 * MILLISECOND, 10 * MILLISECOND, MILLISECOND] {
            let round = |nanos: Nanos| (nanos + step / 2) / step * step;
            has_changed |= self.try_change(seed_count, |plan| for_each_time(plan, |_, time| *time = round(*time)));
            let time_count = count_times(&self.plan);
            for selected in (0..time_count).filter(|_| !cause.failure.is_bound || time_count <= ROUNDED_TIMES_MAX) {
                let round_one = |index: usize, time: &mut Nanos| {
                    if index == selected {
                        *time = round(*time);
                    }
                };
                has_changed |= self.try_change(seed_count, |plan| for_each_time(plan, round_one));
            }
        }
        has_changed | self.try_change(seed_count, round_message_delays)
    }
}

/// Whether the scenario has a drawn value of an option, or of the topology.
pub(super) fn has_drawn_value(scenario: &Value, drawn: &DrawnValue) -> bool {
    (drawn.key.starts_with("protocol.") || drawn.key.starts_with("network."))
        && document::get(scenario, &document::parse_path(&drawn.key)) == Some(&drawn.value)
}

pub(super) fn is_default(plan: &Plan, drawn: &DrawnValue) -> bool {
    let is_default_of =
        |field: &Field| plan.option_key(field.name) == drawn.key && option_json(&plan.option_default(field)) == drawn.value;
    plan.protocol.options.iter().any(is_default_of)
}

/// Puts back the value that the scenario has without the draw.
fn undo_draw(plan: &mut Plan, drawn: &DrawnValue) {
    let mut scenario = plan.to_json();
    if has_drawn_value(&scenario, drawn)
        && !is_default(plan, drawn)
        && let Some(place) = document::entry(&mut scenario, &document::parse_path(&drawn.key))
    {
        *place = drawn.instead_of.clone();
        parse_json_scenario(plan, &scenario).into_iter().for_each(|undone| *plan = undone);
    }
}

/// Merges all populations (groups of clients) into one, and drops the clients that send nothing.
fn merge_clients(plan: &mut Plan) {
    // Each operation is paired with its sender, identified as (population index, client number).
    let mut merged: Vec<((usize, u32), ListedOperation)> = Vec::new();
    for (index, entry) in plan.populations.iter().enumerate() {
        let LoadModel::Listed { operations } = &entry.population.load_model else { return };
        merged.extend(operations.iter().map(|operation| ((index, operation.client), operation.clone())));
    }
    merged.compact_sort_by_key(|(_, operation)| operation.at);
    let mut clients: Vec<(usize, u32)> = Vec::new();
    let operations = merged.into_iter().map(|(client, operation)| {
        let number = clients.iter().position(|known| *known == client).unwrap_or_else(|| {
            clients.push(client);
            clients.len() - 1
        });
        ListedOperation { client: number as u32, ..operation }
    });
    let operations: Vec<ListedOperation> = operations.collect();
    let Some(first) = plan.populations.first() else { return };
    let population = Population {
        number: 0,
        clients: clients.len() as u32,
        homes: NodeSet::range(0, plan.nodes),
        load_model: LoadModel::Listed { operations },
        ..first.population.clone()
    };
    plan.populations = vec![PopulationEntry { name: None, odds: Probability::always(), population }];
}

/// Renumbers the keys used by operations as 0, 1, 2, …, preserving their order. All added keys become one further key, and so do
/// all fresh ones.
fn renumber_keys(plan: &mut Plan) {
    let mut keys = ChunkSet::new();
    for_each_key(plan, &mut |choice, key| {
        keys.insert((choice, *key));
    });
    let numbers: ChunkMap<(KeyChoice, u32), u32> = keys.into_iter().zip(0..).collect();
    for_each_key(plan, &mut |choice, key| *key = numbers[&(choice, *key)]);
    plan.asks.iter_mut().for_each(|entry| entry.key_choice = KeyChoice::Given);
}

fn for_each_key(plan: &mut Plan, change: &mut impl FnMut(KeyChoice, &mut u32)) {
    plan.asks.iter_mut().for_each(|entry| for_each_key_in(&mut entry.ask, &mut |key| change(entry.key_choice, key)));
    for entry in &mut plan.populations {
        if let LoadModel::Listed { operations } = &mut entry.population.load_model {
            operations
                .iter_mut()
                .for_each(|listed| for_each_key_in(&mut listed.operation, &mut |key| change(KeyChoice::Given, key)));
        }
    }
}

fn for_each_key_in(operation: &mut ClientOperation, change: &mut impl FnMut(&mut u32)) {
    match operation {
        ClientOperation::Update { key, .. }
        | ClientOperation::Remove { key, .. }
        | ClientOperation::Clear { key }
        | ClientOperation::Read { key }
        | ClientOperation::CompareAndSet { key, .. }
        | ClientOperation::Acquire { key, .. }
        | ClientOperation::Release { key, .. } => change(key),
        ClientOperation::Transaction(parts) => {
            for part in parts {
                for_each_key_in(part, change);
            }
        }
        // These operations have no key to renumber. The keys of `Move` identify tree nodes and must not change.
        ClientOperation::Edit { .. }
        | ClientOperation::Move { .. }
        | ClientOperation::Administer(_)
        | ClientOperation::Body { .. } => {}
    }
}

/// Rounds the delays of scripted messages.
fn round_message_delays(plan: &mut Plan) {
    let round = |fate: &mut Fate| {
        if let Ok(transit) = fate {
            transit.delay = round_to_one_digit(transit.delay);
            transit.copy_delay = transit.copy_delay.map(round_to_one_digit);
        }
    };
    let script = Arc::make_mut(&mut plan.schedule.script);
    script.messages.values_mut().flat_map(|fates| fates.values_mut()).for_each(round);
}

fn count_times(plan: &Plan) -> usize {
    let mut count = 0;
    for_each_time(&mut plan.clone(), |_, _| count += 1);
    count
}

/// Calls `change(index, time)` for every operation time, fault time and fault duration. Discards a changed value that would lie
/// outside the run.
fn for_each_time(plan: &mut Plan, mut change: impl FnMut(usize, &mut Nanos)) {
    let (end, mut index) = (plan.duration, 0);
    let mut change_next = |time: &mut Nanos, low: Nanos, high: Nanos| {
        let mut changed = *time;
        change(index, &mut changed);
        index += 1;
        if (low..=high).contains(&changed) {
            *time = changed;
        }
    };
    let mut change_instant = |at: &mut Time| change_next(&mut at.0, 0, end - 1);
    for entry in &mut plan.asks {
        change_instant(&mut entry.at);
    }
    for entry in &mut plan.populations {
        if let LoadModel::Listed { operations } = &mut entry.population.load_model {
            operations.iter_mut().for_each(|operation| change_instant(&mut operation.at));
            operations.compact_sort_by_key(|operation| operation.at);
        }
    }
    for entry in &mut plan.faults {
        change_instant(&mut entry.at);
    }
    for entry in &mut plan.faults {
        let time_left = end.saturating_sub(entry.earliest_start());
        if let Some(duration) = &mut entry.duration {
            *duration = (*duration).min(time_left);
            change_next(duration, 1, time_left);
        }
    }
}
