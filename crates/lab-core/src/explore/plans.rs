//! Derives plans from a scenario: the one that is searched, the schedule of a path, and a plain run.

use quorate_engine::exploration::Exploration;
use quorate_engine::fault::{Behaviour, Fault, ScheduledFault};
use quorate_engine::random::Probability;
use quorate_engine::setup::StopCondition;
use quorate_engine::timetable::Timetable;
use quorate_engine::workload::LoadModel;
use quorate_engine::{NodeSet, Time};
use quorate_harness::candidate_backoff::CANDIDATE_BACKOFF;
use quorate_harness::job::ScheduledOperation;
use quorate_harness::options::OptionValue;
use quorate_harness::retransmission::ADAPTIVE_RESEND;
use quorate_harness::retransmission::reordering::TOLERATE_REORDERING;
use quorate_run::run::RunFailure;
use quorate_run::schedule::{rebuild, with_listed_operations};
use quorate_scenario::plan::{FaultAction, FaultEntry, KeyChoice, OperationEntry, Plan, Schedule};
use quorate_scenario::text::explore::UNSET;
use std::sync::Arc;

/// The operations that populations generate on a path, unless the scenario sets a bound.
const GENERATED_OPERATIONS: u32 = 2;

/// A liar's forgeries are in the schedule. Its fault needs a probability all the same, which must not be 0.
const NEGLIGIBLE: f64 = 1e-12;

/// The operations that a scenario gives its clients with one seed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Operations {
    /// The operations of the workload's lists, and the `sends` of clients.
    pub(super) planned_count: u32,
    /// Whether clients generate further ones.
    pub(super) are_generated: bool,
}

impl Operations {
    pub(super) fn of(plan: &Plan, seed: u64) -> Operations {
        let mut operations = Operations { planned_count: plan.workload.len() as u32, are_generated: false };
        for index in plan.included_population_indices(seed) {
            match &plan.populations[index].population.load_model {
                LoadModel::Listed { operations: sends } => operations.planned_count += sends.len() as u32,
                _ => operations.are_generated = true,
            }
        }
        operations
    }

    /// The most operations on a path, if the scenario sets this `bound`.
    pub(super) fn count_within(self, bound: u32) -> u32 {
        match bound {
            _ if !self.are_generated => bound.min(self.planned_count),
            UNSET => self.planned_count + GENERATED_OPERATIONS,
            _ => bound,
        }
    }
}

/// Fixes what the seed decides, and removes what the search replaces or cannot judge: faults, queues and bounds on metrics.
pub(super) fn for_search(original: &Plan, seed: u64, exploration: &Exploration) -> Result<Plan, RunFailure> {
    if original.trace.is_some() {
        return Err(RunFailure::new("workload.trace", "a recorded session is too long for a search; list a few edits instead"));
    }
    let mut plan = Plan { seed, options: original.options_of(seed), drawn: Vec::new(), nemesis: None, ..original.clone() };
    (plan.until, plan.schedule) = (StopCondition::Duration, Schedule::default());
    plan.faults = liars_fault(original, exploration)?.iter().map(to_fault_entry).collect();
    plan.asks = original.workload.iter().take(exploration.operations as usize).map(to_operation_entry).collect();
    plan.hosts.clear();
    plan.shared_bandwidths = Default::default();
    // These options only postpone messages, and a search tries every timing anyway. Their measurements would keep states apart.
    for flag in [ADAPTIVE_RESEND, CANDIDATE_BACKOFF, TOLERATE_REORDERING] {
        if original.protocol.options.iter().any(|field| field.name == flag.name && field.doc == flag.doc) {
            plan.options.set_value(flag.name, OptionValue::Flag(false));
        }
    }
    plan.network.changes.clear();
    plan.network.reroute_after = None;
    if plan.network.has_tcp() {
        replace_connections(&mut plan);
    }
    plan.clocks.iter_mut().for_each(|clocks| clocks.jumps = None);
    plan.expectations.retain(|expectation| expectation.claim.check().is_some());
    let included = original.included_population_indices(seed);
    for (index, entry) in plan.populations.iter_mut().enumerate() {
        entry.odds = if included.contains(&index) { Probability::always() } else { Probability::never() };
    }
    let settings = &mut plan.settings;
    (settings.window, settings.monitoring, settings.exploration) = (None, None, None);
    settings.late_timers.clear();
    settings.steps.clear();
    // A path lists its operations, which have neither sizes nor service times.
    for trace in settings.request_traces.values_mut().map(Arc::make_mut) {
        (trace.sizes, trace.service_times, trace.mean_size) = (Vec::new(), Vec::new(), None);
    }
    settings.request_traces.retain(|_, trace| !(trace.times.is_empty() && trace.operations.is_empty() && trace.keys.is_empty()));
    rebuild(&plan).map_err(|errors| {
        let problem =
            errors.problems.first().map_or_else(String::new, |problem| format!("{}: {}", problem.path, problem.message));
        RunFailure::new("", format!("the scenario is invalid without its faults and hosts, which a search ignores: {problem}"))
    })
}

/// Replaces TCP with links that keep the order, unless priorities change it. A schedule can then give each message any delay.
fn replace_connections(plan: &mut Plan) {
    let (network, settings) = (&mut plan.network, &mut plan.settings);
    let keeps_order = std::mem::take(&mut settings.priorities).is_empty();
    let usual = std::mem::take(&mut network.link.transport);
    let mut orders = std::collections::BTreeMap::new();
    for entry in &mut network.links {
        let is_tcp = entry.options.transport.take().unwrap_or(usual).is_tcp();
        *orders.entry(entry.name.clone()).or_insert(true) &= if is_tcp { keeps_order } else { settings.is_ordered(&entry.name) };
    }
    settings.ordered_classes = orders;
    if usual.is_tcp() {
        settings.ordered_links = keeps_order;
    }
}

/// If lies are allowed, makes the nodes that the scenario's byzantine faults name byzantine from the start.
fn liars_fault(plan: &Plan, exploration: &Exploration) -> Result<Option<ScheduledFault>, RunFailure> {
    if exploration.lies == 0 {
        return Ok(None);
    }
    let liars = plan.timeline.iter().fold(NodeSet::default(), |liars, scheduled| match &scheduled.fault {
        Fault::Byzantine(nodes, _) => liars.union(nodes),
        _ => liars,
    });
    if liars.is_empty() {
        return Err(RunFailure::new(
            "explore.lies",
            "no node can lie; name the liars in a fault, such as byzantine = { nodes = 0, … }",
        ));
    }
    let probability = Probability::from_f64(NEGLIGIBLE).expect("the constant is a probability");
    Ok(Some(ScheduledFault::new(Time::ZERO, Fault::Byzantine(liars, Behaviour::Forging(probability)))))
}

fn to_fault_entry(ScheduledFault { at, fault, .. }: &ScheduledFault) -> FaultEntry {
    FaultEntry {
        at: *at,
        trigger: None,
        duration: None,
        target: None,
        flapping: None,
        action: FaultAction::Single(fault.clone()),
    }
}

pub(super) fn to_operation_entry(ScheduledOperation { at, to, ask, timeout, .. }: &ScheduledOperation) -> OperationEntry {
    OperationEntry {
        at: *at,
        from: NodeSet::one(*to),
        count: 1,
        every: None,
        timeout: *timeout,
        ask: ask.clone(),
        key_choice: KeyChoice::Given,
    }
}

/// The searched scenario with its own times, in which no client starts more operations than a path may have.
pub(super) fn for_plain_run(searched: &Plan, operation_count: u32) -> Plan {
    let mut plan = searched.clone();
    for entry in &mut plan.populations {
        let limit = &mut entry.population.operations;
        *limit = Some(limit.map_or(operation_count, |limit| limit.min(operation_count)));
    }
    plan
}

/// What follows a path in its schedule. Unless that is nothing, the remaining planned operations start, and the run goes on without
/// further faults for the scenario's duration.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Continuation {
    Nothing,
    WithRestarts,
    WithoutRestarts,
}

/// The schedule that takes a path. The plan can be run as it is; [`rebuild`] validates it.
pub(super) fn for_path(searched: &Plan, timetable: &Timetable, continuation: Continuation) -> Plan {
    let Timetable { end, resumption, down, .. } = timetable;
    let mut plan = searched.clone();
    plan.duration = if continuation == Continuation::Nothing { end.0 } else { resumption.0.saturating_add(searched.duration) };
    plan.timeline.extend(timetable.faults.iter().cloned());
    if continuation == Continuation::WithRestarts && !down.is_empty() {
        plan.timeline.push(ScheduledFault::new(*resumption, Fault::Restart(down.clone())));
    }
    plan.faults = plan.timeline.iter().map(to_fault_entry).collect();
    let starts = timetable.planned_starts.iter().copied().chain((resumption.0..).map(Time));
    plan.workload.iter_mut().zip(starts).for_each(|(operation, at)| operation.at = at);
    plan.asks = plan.workload.iter().filter(|operation| operation.at.0 < plan.duration).map(to_operation_entry).collect();
    let mut generated = vec![Vec::new(); plan.populations.len()];
    let included = searched.included_population_indices(searched.seed);
    for (population, operation) in &timetable.generated_operations {
        generated[included[*population as usize]].push(operation.clone());
    }
    plan.populations =
        searched.populations.iter().zip(generated).map(|(entry, sent)| with_listed_operations(&plan, entry, sent)).collect();
    plan.schedule = Schedule::of_script(timetable.script.clone());
    plan.settings.late_timers = timetable.late_timers.clone();
    plan
}
