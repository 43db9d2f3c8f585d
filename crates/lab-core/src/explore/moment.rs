//! Turns a moment of a run into a scenario with `[initial]`.

use super::plans::to_operation_entry;
use crate::outcomes::start::states_at;
use quorate_engine::fault::{Fault, ScheduledFault, UnsyncedTail};
use quorate_engine::setup::StopCondition;
use quorate_engine::state::initial::Initial;
use quorate_engine::state::{Datum, State};
use quorate_engine::{NodeSet, Time};
use quorate_run::run::RunFailure;
use quorate_run::schedule::rebuild;
use quorate_scenario::plan::{OperationEntry, Plan, Schedule};

/// The scenario whose nodes start from their disks as of `at`, with the planned operations from then on.
///
/// # Errors
/// Fails if `[initial]` cannot express those disks.
pub fn starting_at(plan: &Plan, seed: u64, at: Time) -> Result<Plan, RunFailure> {
    let refusal = |reason: &str| RunFailure::new("", format!("--from: {reason}"));
    let mut plan = plan.for_seed(seed).into_owned();
    if plan.protocol.family != "consensus" || plan.protocol.state.is_empty() {
        return Err(refusal("only raft, paxos and multi-paxos can start from a moment; write the state in [initial]"));
    }
    if plan.nemesis.is_some() {
        return Err(refusal(
            "the faults of a nemesis are not known in advance; explore the file that `run --record FILE` writes",
        ));
    }
    if at.0.saturating_add(2) > plan.duration {
        return Err(refusal(&format!("{at} is not before the end of the run")));
    }
    let all = NodeSet::range(0, plan.nodes);
    let mut restarted = Plan { until: StopCondition::Duration, ..plan.clone() };
    restarted.timeline.retain(|fault| fault.at < at);
    restarted.timeline.push(ScheduledFault::new(at, Fault::Crash(all.clone(), UnsyncedTail::Lost)));
    restarted.timeline.push(ScheduledFault::new(at + 1, Fault::Restart(all)));
    let states = states_at(restarted, seed, at + 2)?;

    let variables = plan.protocol.state;
    let is_given =
        |name, value: &Datum| *value != Datum::Null && variables.iter().any(|known| known.name == name && known.is_initial);
    let given = |state: &State| {
        state.iter().filter(|(name, value)| is_given(*name, value)).map(|(name, value)| (name, value.clone())).collect()
    };
    let by_node = states.iter().filter_map(|(node, state)| Some((*node, given(state.as_ref()?)))).collect();
    let later = plan.workload.iter().filter(|operation| operation.at >= at);
    plan.asks =
        later.map(|operation| OperationEntry { at: Time(operation.at.since(at)), ..to_operation_entry(operation) }).collect();
    (plan.faults, plan.schedule) = (Vec::new(), Schedule::default());
    plan.settings.first_leader = None;
    plan.settings.steps.clear();
    plan.settings.initial = Some(Initial { by_node, ..Initial::default() });

    let is_faithful = |plan: &Plan| states_at(plan.clone(), seed, Time::ZERO).is_ok_and(|restored| restored == states);
    rebuild(&plan).ok().filter(is_faithful).ok_or_else(|| {
        refusal(&format!(
            "[initial] cannot express the state at {at}, which may have snapshots, new members or several keys in a log"
        ))
    })
}
