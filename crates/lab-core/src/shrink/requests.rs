//! Shrinking passes that change the amounts in a program's own requests, so that fewer of them reach a limit.

use super::nodes::remove_range;
use super::sample::Rng;
use super::{Shrinker, count_listed};
use quorate_engine::workload::{ListedOperation, LoadModel};
use quorate_harness::hosted::OPERATION;
use quorate_harness::options::OptionValue;
use quorate_run::schedule::bodies::Bodies;
use quorate_scenario::plan::Plan;
use serde_json::Value;
use std::ops::RangeInclusive;

/// With more operations, merging them would cost many runs and leave the result long.
const MERGED_OPERATIONS_MAX: usize = 40;

/// How many later operations of its node each operation is tried with.
const PARTNERS_MAX: usize = 3;

/// Fewer operations are clear enough, and among more a random change rarely keeps the failure.
const VARIED_OPERATIONS: RangeInclusive<usize> = 6..=16;
const VARIATIONS: u64 = 150;

impl Shrinker<'_> {
    /// Tries to replace two requests to a node by one that asks for as much as both. Returns whether any were merged.
    pub(super) fn merge_operations(&mut self, seed_count: u64) -> bool {
        let (mut has_changed, mut index) = (false, 0);
        while count_listed(&self.plan) <= MERGED_OPERATIONS_MAX
            && let Some(candidate) = merges(&self.plan).into_iter().nth(index)
        {
            if self.try_change(seed_count, |plan| *plan = candidate) {
                has_changed = true;
            } else {
                index += 1;
            }
        }
        has_changed
    }

    /// Tries random plans with one operation less, higher amounts and another seed. Returns whether one was adopted.
    pub(super) fn vary_operations(&mut self) -> bool {
        let (plan, count) = (self.plan.clone(), count_listed(&self.plan));
        let has_amounts = plan.request_bodies().iter().any(|body| !amounts(&plan, body).is_empty());
        let is_worthwhile = has_amounts && VARIED_OPERATIONS.contains(&count) && !self.cause.failure.is_bound;
        is_worthwhile && self.try_scenarios(VARIATIONS, &|index| vary(&plan, Rng::new(index << 8 | count as u64)))
    }
}

fn listed(plan: &Plan) -> impl Iterator<Item = (usize, &[ListedOperation])> {
    plan.populations.iter().enumerate().filter_map(|(index, entry)| match &entry.population.load_model {
        LoadModel::Listed { operations } => Some((index, &operations[..])),
        _ => None,
    })
}

fn vary(original: &Plan, mut rng: Rng) -> Plan {
    let (mut plan, mut all, bodies) = (original.clone(), Bodies::of(original), &original.request_bodies());
    let (removed, mut index) = (rng.below(count_listed(original) as u64), 0);
    for entry in &mut plan.populations {
        let LoadModel::Listed { operations } = &mut entry.population.load_model else { continue };
        operations.retain_mut(|listed| {
            if let Some(mut body) = listed.operation.body(bodies).cloned() {
                for (field, own, range) in amounts(original, &body) {
                    let higher = own.saturating_add_unsigned(rng.below(range.end().abs_diff(own).saturating_add(1)));
                    body[field] = [own, higher, *range.end()][rng.below(3) as usize].into();
                }
                all.assign(&mut listed.operation, &body);
            }
            index += 1;
            index - 1 != removed
        });
    }
    all.store(&mut plan);
    super::remove_idle_clients(&mut plan);
    let names_nodes = !plan.regions.is_empty() || !plan.network.links.is_empty() || !plan.schedule.script.is_empty();
    if plan.nodes > 2 && !names_nodes && rng.coin_flip() {
        let node = rng.below(plan.nodes.into()) as u32;
        remove_range(&mut plan, &(node..node + 1));
    }
    Plan { seed: 1 + rng.below(100), ..plan }
}

/// The plans in which an operation has taken over the amount of a nearby one of the same type and node.
fn merges(plan: &Plan) -> Vec<Plan> {
    let (bodies, mut plans) = (&plan.request_bodies(), Vec::new());
    for (population, operations) in listed(plan) {
        let body = |index: usize| operations[index].operation.body(bodies);
        let is_alike = |first: usize, second: usize| {
            operations[first].to == operations[second].to
                && body(first).zip(body(second)).is_some_and(|(first, second)| first["type"] == second["type"])
        };
        let partners = |first: usize| (first + 1..operations.len()).filter(move |next| is_alike(first, *next)).take(PARTNERS_MAX);
        let pairs = (0..operations.len()).flat_map(|first| partners(first).map(move |second| (first, second)));
        for (kept, removed) in pairs.flat_map(|(first, second)| [(first, second), (second, first)]) {
            for merged in body(kept).zip(body(removed)).into_iter().flat_map(|(kept, removed)| sums(plan, kept, removed)) {
                let (mut plan, mut all) = (plan.clone(), Bodies::of(plan));
                if let LoadModel::Listed { operations } = &mut plan.populations[population].population.load_model {
                    all.assign(&mut operations[kept].operation, &merged);
                    operations.remove(removed);
                }
                all.store(&mut plan);
                plans.push(plan);
            }
        }
    }
    plans
}

/// For each amount of `kept`: the body with the sum of both amounts, as far as the range allows.
fn sums(plan: &Plan, kept: &Value, removed: &Value) -> Vec<Value> {
    let with_sum = |(field, own, range): (String, i64, RangeInclusive<i64>)| {
        let sum = own.saturating_add(removed[&field].as_i64()?).clamp(*range.start(), *range.end());
        let mut merged = kept.clone();
        merged[field] = sum.into();
        (sum != own).then_some(merged)
    };
    amounts(plan, kept).into_iter().filter_map(with_sum).collect()
}

/// The fields of a body that its operation draws from a range of integers, each with its value and its range.
fn amounts(plan: &Plan, body: &Value) -> Vec<(String, i64, RangeInclusive<i64>)> {
    let declared = |name: &str| match plan.options.get(&format!("{OPERATION}.{name}.body")) {
        Some(OptionValue::Data(Value::Object(fields))) if body["type"] == *fields.get("type").unwrap_or(&name.into()) => {
            Some(fields)
        }
        _ => None,
    };
    let amount = |(field, template): (String, Value)| {
        let (own, range) = (body[&field].as_i64()?, template["range"][0].as_i64()?..=template["range"][1].as_i64()?);
        range.contains(&own).then_some((field, own, range))
    };
    plan.options.table_names(OPERATION).filter_map(declared).flatten().filter_map(amount).collect()
}
