//! Converts a run to a schedule: a scenario that lists every random decision explicitly. Each fault, operation and message fate
//! (delay, loss, duplication) is a separate entry, which can be removed or edited without affecting the others.

pub mod bodies;
pub mod faults;

use crate::run::{RunFailure, record_with_evidence};
use quorate_engine::NodeId;
use quorate_engine::meter::WindowMargins;
use quorate_engine::random::Probability;
use quorate_engine::script::Script;
use quorate_engine::time::Time;
use quorate_engine::workload::{KeyDistribution, ListedOperation, LoadModel, Population, ReplicaChoice};
use quorate_harness::hosted::BODIES;
use quorate_harness::registry::{Protocol, Registry};
use quorate_scenario::plan::{Plan, PopulationEntry, Schedule};
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::schedule::{format_draw, format_fate};
use quorate_scenario::text::sends::mix_of_operations;
use quorate_scenario::text::{Errors, Files, SOURCE_BYTES_MAX, Source};
use serde_json::Value;

/// Selects which random decisions a schedule makes explicit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ScheduleScope {
    /// Only faults, operations and options become explicit. Messages, timers and disks are still randomised by the seed.
    Plan,
    /// Every random decision becomes explicit.
    Run,
}

/// Converts the run with this seed to a schedule. Running the returned plan gives the same digest as the original run.
///
/// # Errors
/// Fails if the original run cannot finish, or if the schedule would be larger than a scenario may be.
pub fn write_out(plan: &Plan, seed: u64, scope: ScheduleScope) -> Result<Plan, RunFailure> {
    write_out_if(plan, seed, scope, &|_| true)
}

/// Like [`write_out`] of the whole run, but fails before any conversion if the script cannot fit into a TOML file.
pub fn write_out_for_file(plan: &Plan, seed: u64) -> Result<Plan, RunFailure> {
    write_out_if(plan, seed, ScheduleScope::Run, &|script| toml_bytes_min(script, plan.nodes) <= SOURCE_BYTES_MAX)
}

fn toml_bytes_min(script: &Script, node_count: u32) -> usize {
    const LINK_BYTES: usize = "[[schedule.messages]]\nfrom = \nto = \nnth = 1\nfate = ''\n".len();
    // Clients are numbered apart from the replicas.
    let digits = |node: NodeId| if node.0 < node_count { node.0.max(1).ilog10() as usize + 1 } else { 1 };
    let links = script.messages.keys().map(|(from, to)| LINK_BYTES + digits(*from) + digits(*to));
    let fates = script.messages.values().flat_map(|fates| fates.values().map(format_fate));
    let draws = script.draws.iter().flat_map(|((draw, _), values)| values.values().map(|value| format_draw(*draw, *value)));
    links.chain(fates.chain(draws).map(|text| text.len() + 1)).sum()
}

fn write_out_if(plan: &Plan, seed: u64, scope: ScheduleScope, fits: &dyn Fn(&Script) -> bool) -> Result<Plan, RunFailure> {
    let plan = &*plan.for_seed(seed);
    let script_bytes_max = if scope == ScheduleScope::Run { SOURCE_BYTES_MAX } else { 0 };
    let (outcome, record, evidence) = record_with_evidence(plan, seed, Some(script_bytes_max))?;
    if scope == ScheduleScope::Run && (outcome.is_script_too_long || !fits(&record.script)) {
        return Err(too_long());
    }
    let (mut bodies, sent) = (bodies::Bodies::of(plan), &evidence[BODIES]);
    let mut operations = vec![Vec::new(); plan.populations.len()];
    let drawn_populations = plan.included_population_indices(seed);
    // Generated operations are numbered after the planned ones.
    for (number, (population, mut operation)) in (plan.workload.len()..).zip(record.operations) {
        bodies.assign(&mut operation.operation, &sent[number]);
        operations[drawn_populations[population as usize]].push(operation);
    }
    let mut explicit_plan = Plan { seed, options: plan.options_of(seed), drawn: Vec::new(), nemesis: None, ..plan.clone() };
    // The schedule is no swarm, but its nodes must recover from the same records.
    if outcome.records_withheld > 0 {
        explicit_plan.settings.withholds_freed_records = true;
    }
    if !sent.is_null() {
        bodies.assign_planned(&mut explicit_plan, sent);
        bodies.store(&mut explicit_plan);
    }
    let mut listed_count = 0;
    for (index, (entry, sent)) in plan.populations.iter().zip(operations).enumerate() {
        if !stays_trace(plan, &entry.population, sent.len()) {
            listed_count += sent.len();
            if listed_count > SOURCE_BYTES_MAX / OPERATION_BYTES_MIN {
                return Err(too_long());
            }
            explicit_plan.populations[index] = with_listed_operations(plan, entry, sent);
        }
    }
    // Keep populations that this seed did not draw, but disable them: removing one could renumber the others.
    for (index, entry) in explicit_plan.populations.iter_mut().enumerate() {
        entry.odds = if drawn_populations.contains(&index) { Probability::always() } else { Probability::never() };
    }
    if plan.window_margins().is_some() {
        // Listed operations start later and end earlier than their population. Shorter margins keep the window where it was.
        let (original_setup, explicit_setup) = (plan.setup(seed), explicit_plan.setup(seed));
        let original = plan.windowed(&original_setup, &outcome).periods;
        let unlimited = with_margins(explicit_plan, None);
        let active = unlimited.windowed(&explicit_setup, &outcome).periods;
        let warm_up = original.first().zip(active.first()).map(|(original, active)| original.0.since(active.0));
        let cool_down = original.last().zip(active.last()).map(|(original, active)| active.1.since(original.1));
        let margins = warm_up.zip(cool_down).map(|(warm_up, cool_down)| WindowMargins::new(warm_up, cool_down));
        explicit_plan = with_margins(unlimited, margins);
    }
    explicit_plan.faults.extend(faults::to_entries(plan, seed, &outcome));
    if scope == ScheduleScope::Run {
        explicit_plan.schedule = Schedule::of_script(record.script);
        explicit_plan.schedule.record(outcome.digest);
    }
    rebuild(&explicit_plan).map_err(|errors| {
        let length = explicit_plan.to_json().to_string().len();
        assert!(length > SOURCE_BYTES_MAX, "the schedule of {} with seed {seed} is invalid: {errors:?}", plan.name);
        too_long()
    })
}

const OPERATION_BYTES_MIN: usize = r#"{"at":"0s","client":0,"to":0,"cas":0}"#.len();

fn too_long() -> RunFailure {
    RunFailure::new("", format!("the schedule has more than {SOURCE_BYTES_MAX} bytes, the limit for a scenario; shorten the run"))
}

/// The most rows of a trace that a schedule converts to `sends`, which take several times the space.
const CONVERTED_ROWS_MAX: usize = 10_000;

/// Whether a population keeps its trace in a schedule. `sends` have neither sizes nor service times.
fn stays_trace(plan: &Plan, population: &Population, sent_count: usize) -> bool {
    let Some(trace) = plan.request_trace(population) else { return false };
    sent_count > CONVERTED_ROWS_MAX
        || !trace.sizes.is_empty()
        || !trace.service_times.is_empty()
        || plan.shares_key_numbers(population)
}

pub fn with_margins(mut plan: Plan, margins: Option<WindowMargins>) -> Plan {
    plan.settings.window = margins;
    plan
}

/// Returns a copy of the population that sends exactly `operations` instead of random ones.
pub fn with_listed_operations(plan: &Plan, entry: &PopulationEntry, operations: Vec<ListedOperation>) -> PopulationEntry {
    let population = Population {
        from: Time::ZERO,
        until: Time(plan.duration),
        operations: None,
        mix: mix_of_operations(&operations),
        load_model: LoadModel::Listed { operations },
        keys: KeyDistribution::Uniform { keys: 1 },
        replica_choice: ReplicaChoice::Home,
        ..entry.population.clone()
    };
    PopulationEntry { population, ..entry.clone() }
}

/// Parses a JSON scenario that was derived from `plan`, using a registry that contains only this plan's protocol.
pub fn parse_json_scenario(plan: &Plan, scenario: &Value) -> Result<Plan, Errors> {
    parse_for_protocol(plan.protocol.0, plan, scenario)
}

/// Like [`parse_json_scenario`], for a scenario that may have another protocol than the plan.
pub fn parse_for_protocol(protocol: &'static Protocol, plan: &Plan, scenario: &Value) -> Result<Plan, Errors> {
    let registry = Registry::new().and(std::slice::from_ref(protocol));
    let text = scenario.to_string();
    parse_with(&registry, &Source { name: plan.name.clone(), bytes: text.as_bytes() }, &[], &Files::of_plan(plan))
}

/// Serialises and reparses an edited plan, which validates it and recomputes its derived fields. A `[window]` for which the edits
/// left no room is removed.
///
/// # Errors
/// Fails if the edits made the plan invalid.
pub fn rebuild(plan: &Plan) -> Result<Plan, Errors> {
    if !plan.has_room_for_window() {
        return rebuild(&with_margins(plan.clone(), None));
    }
    let mut rebuilt = parse_json_scenario(plan, &plan.to_json())?;
    rebuilt.share_sampling_tables(plan);
    Ok(rebuilt)
}
