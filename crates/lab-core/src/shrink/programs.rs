//! Shrinks the run of a real program. Its runs are slow, so the passes try few seeds. The result is to serve as a regression test, so
//! it gets back what the checks need in order to hold once the program is mended: an end of the faults, time, and final reads.

use super::cut::round_up;
use super::failure::run;
use super::{Shrinker, Shrunk};
use quorate_engine::id::NodeSet;
use quorate_engine::time::{MILLISECOND, Nanos, SECOND, Time};
use quorate_engine::workload::{ListedOperation, LoadModel};
use quorate_harness::hosted::{CHECK, OPERATION, WORKLOAD};
use quorate_run::schedule::parse_json_scenario;
use quorate_scenario::expect::Claim;
use quorate_scenario::plan::{FaultAction, OperationEntry, Plan};
use quorate_scenario::text::ending_fault;
use serde_json::Value;

/// How many seeds to try for a candidate, once its own seed removes nothing more.
const SEEDS: u64 = 4;

/// The key of the named tables with commands that are faults.
const FAULT: &str = "fault";

const WORKLOADS_WITH_FINAL_READS: [&str; 7] = ["broadcast", "g-set", "g-counter", "pn-counter", "kafka", "queue", "watch"];

fn is_read(entry: &OperationEntry) -> bool {
    entry.ask.is_read()
}

impl Shrinker<'_> {
    pub(super) fn shrink_program(mut self) -> Shrunk {
        let start = self.plan.clone();
        // Otherwise later reads would make a right program miss the bound too.
        self.read_gap_max = self.bound_on_reads().map(|_| read_gap(&start));
        self.remove_other_checks();
        self.cut_to_violation();
        self.reduce(1);
        self.reduce(SEEDS);
        while self.merge_operations(SEEDS) || self.vary_operations() {
            self.reduce(SEEDS);
        }
        if !self.cause.failure.is_bound {
            self.script_message_fates(1);
        }
        while self.merge_operations(1) | self.simplify(1) {
            self.reduce(1);
        }
        self.read_gap_max = None;
        self.restore_ending(&start);
        self.finish()
    }

    /// Tries to remove each of a program's tables `fault.NAME`, or else to halve the number of times that its command runs.
    pub(super) fn remove_commands(&mut self, seed_count: u64) -> bool {
        if !self.plan.protocol.starts_programs {
            return false;
        }
        let edit = |plan: &mut Plan, name: &str, times: u64| {
            let mut scenario = plan.to_json();
            let Some(tables) = scenario["protocol"][plan.protocol.name][FAULT].as_object_mut() else { return };
            tables[name]["times"] = times.into();
            tables[name].as_object_mut().into_iter().for_each(|table| table.retain(|key, _| key != "every" || times > 1));
            tables.retain(|other, _| other != name || times > 0);
            *plan = parse_json_scenario(plan, &scenario).unwrap_or_else(|_| plan.clone());
        };
        let mut has_changed = false;
        for name in self.plan.options.table_names(FAULT).collect::<Vec<_>>() {
            let times = self.plan.options.of_table(self.plan.protocol.0.options, FAULT, name).integer("times");
            has_changed |= self.try_change(seed_count, |plan| edit(plan, name, 0))
                || times > 1 && self.try_change(seed_count, |plan| edit(plan, name, times.div_ceil(2)));
        }
        has_changed
    }

    /// The bound, if the failure is one on the time that reads take to agree.
    fn bound_on_reads(&self) -> Option<Nanos> {
        let expectation = self.plan.expectations.iter().find(|expectation| expectation.name == self.cause.failure.property)?;
        let Claim::Compare(comparison) = &expectation.claim else { return None };
        let is_convergence = &*expectation.claim.metric()?.name == "convergence.time";
        (is_convergence && self.plan.protocol.is_opaque && !self.plan.has_probes())
            .then_some((comparison.bound * SECOND as f64) as Nanos)
    }

    /// The other checks of the scenario were written for a whole run, and they take time. A client stays, because it is part of the run.
    fn remove_other_checks(&mut self) {
        let (property, is_bound) = (self.cause.failure.property.clone(), self.cause.failure.is_bound);
        let edit = |plan: &mut Plan, change: &dyn Fn(&mut Value)| {
            let mut scenario = plan.to_json();
            change(&mut scenario["protocol"][plan.protocol.name]);
            scenario["expect"].as_object_mut().into_iter().for_each(|all| all.retain(|name, _| *name == property));
            *plan = parse_json_scenario(plan, &scenario).unwrap_or_else(|_| plan.clone());
        };
        let remove_checks = |options: &mut Value| {
            options
                .get_mut(CHECK)
                .and_then(Value::as_object_mut)
                .into_iter()
                .for_each(|all| all.retain(|name, check| *name == property || check.get("client").is_some()));
        };
        let keeps_settle = has_final_reads(&self.plan);
        let remove_probes = |options: &mut Value| {
            let operations =
                options.get_mut(OPERATION).and_then(Value::as_object_mut).into_iter().flat_map(|all| all.values_mut());
            for operation in operations.filter_map(Value::as_object_mut) {
                if operation.shift_remove("converges").is_some() {
                    operation.insert("read-only".to_string(), true.into());
                }
            }
            let is_idle = |option: &str| option == "probe-every" || option == "settle" && !keeps_settle;
            options.as_object_mut().into_iter().for_each(|all| all.retain(|option, _| !is_idle(option)));
        };
        self.try_change(1, |plan| edit(plan, &remove_checks));
        if !is_bound && self.plan.has_probes() {
            self.try_change(1, |plan| edit(plan, &remove_probes));
        }
    }

    /// `start` is the plan before shrinking.
    fn restore_ending(&mut self, start: &Plan) {
        let Ok(report) = run(&self.plan, self.plan.seed) else { return };
        let convergence = report.outcome.convergence.clone();
        let near_bound = self.bound_on_reads().zip(convergence.last_update).map(|(bound, last_update)| {
            // The read has to be answered within the bound.
            let slowest =
                report.outcome.operations.iter().filter_map(|done| Some(done.completed()?.since(done.invoked()?))).max();
            last_update + bound.saturating_sub(round_up(2 * slowest.unwrap_or(0)).max(bound / 100))
        });
        // The measured time must not get worse, so the read that first saw the agreement stays.
        let agreeing_read =
            report.outcome.operations.iter().find(|read| near_bound.is_some() && read.completed() == convergence.since);
        let agreeing_read = agreeing_read.filter(|_| convergence.since.is_some()).and_then(|read| read.invoked());
        let ends_faults = !self.cause.has_lasting_faults();
        let restore = |plan: &mut Plan, replaces_reads: bool| {
            if ends_faults {
                end_faults(plan);
            }
            let calm_since = calm_since(plan);
            plan.duration = plan.duration.max(round_up(calm_since + start.duration.saturating_sub(self::calm_since(start))));
            let Some(template) = start.asks.iter().rfind(|entry| is_read(entry) && has_final_reads(start)) else { return };
            let from = plan.settings.contacts.clone().unwrap_or_else(|| NodeSet::range(0, plan.nodes));
            let read_at = |at: Time| OperationEntry { at, from: from.clone(), count: 1, every: None, ..template.clone() };
            let settled_at = Time((calm_since + plan.options.duration("settle")).next_multiple_of(100 * MILLISECOND));
            let last_read = plan.asks.iter().filter(|entry| is_read(entry) && entry.count == 1).map(|entry| entry.at).max();
            let last_read = last_read.unwrap_or(settled_at).max(settled_at);
            if replaces_reads {
                plan.asks.retain(|entry| !is_read(entry) || near_bound.is_none() && entry.at < settled_at);
                plan.asks.extend(near_bound.into_iter().chain(agreeing_read.filter(|at| *at < last_read)).map(read_at));
            }
            plan.asks.push(read_at(last_read));
            plan.duration = plan.duration.max(last_read.0 + template.timeout.unwrap_or(SECOND).min(SECOND));
        };
        let candidates = [true, false].map(|replaces_reads| {
            let mut plan = self.plan.clone();
            restore(&mut plan, replaces_reads);
            plan
        });
        _ = candidates.into_iter().any(|candidate| candidate == self.plan || self.try_last_change(|plan| *plan = candidate));
    }
}

fn has_final_reads(plan: &Plan) -> bool {
    WORKLOADS_WITH_FINAL_READS.contains(&plan.options.choice(WORKLOAD))
}

/// The time of the last update, at the latest.
fn last_update(plan: &Plan) -> Nanos {
    let updates = plan.asks.iter().filter(|entry| !is_read(entry));
    let planned = updates.map(|entry| entry.at.0 + entry.every.unwrap_or(0) * u64::from(entry.count - 1));
    let is_update = |listed: &&ListedOperation| !listed.operation.is_read();
    let sent = plan.populations.iter().filter_map(|entry| match &entry.population.load_model {
        LoadModel::Listed { operations } => operations.iter().rfind(is_update).map(|last| last.at.0),
        _ => Some(entry.population.until.0),
    });
    planned.chain(sent).max().unwrap_or(0)
}

/// The time of the last update, or of the end of the last fault.
fn calm_since(plan: &Plan) -> Nanos {
    let faults = plan.faults.iter().map(|entry| entry.earliest_start() + entry.duration.unwrap_or(0));
    faults.chain(plan.nemesis.iter().map(|nemesis| nemesis.until.0)).fold(last_update(plan), Nanos::max)
}

/// Lets the faults that shrinking has left without an end stop where the run now does.
fn end_faults(plan: &mut Plan) {
    if super::cause::count_lasting_faults(&plan.faults) == 0 {
        return;
    }
    for entry in plan.faults.iter_mut().filter(|entry| entry.duration.is_none()) {
        if matches!(&entry.action, FaultAction::Single(fault) if ending_fault(fault).is_some()) {
            entry.duration = Some(plan.duration - entry.earliest_start());
        }
    }
}

/// The time from the last update to the first planned read. Reads cannot show an agreement within it.
pub(super) fn read_gap(plan: &Plan) -> Nanos {
    let first_read = plan.asks.iter().filter(|entry| is_read(entry)).map(|entry| entry.at.0).min();
    first_read.map_or(Nanos::MAX, |at| at.saturating_sub(last_update(plan)))
}
