//! The values that a search has found, and whether they are all.

use super::Explored;
use crate::outcomes::moments::Occurrence;
use crate::outcomes::{OutcomeQuestion, warn_of_retry};
use quorate_engine::collections::ChunkSet;
use quorate_engine::time::format_duration;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::numbers::count_with_noun;
use quorate_scenario::plan::Plan;

/// A value, with a scenario whose run has it.
#[derive(Clone, Debug)]
pub struct FoundValue {
    pub value: String,
    pub plan: Plan,
    /// Set for a question about any moment.
    pub occurrence: Option<Occurrence>,
    /// Whether only the searched scenario's own run has shown the value.
    pub is_own_run: bool,
}

pub struct FoundOutcomes<'a> {
    pub values: &'a [FoundValue],
    pub is_complete: bool,
    /// The sentences that say how far the list can be trusted.
    pub scope: String,
}

impl<'a> FoundOutcomes<'a> {
    pub fn of(explored: &'a Explored, question: &OutcomeQuestion, is_any_moment: bool, interruption: &str) -> FoundOutcomes<'a> {
        let gap = match explored.verdict() {
            VerdictStatus::Failed => Some("The search stopped at a violation.".to_string()),
            VerdictStatus::Undecided => Some(explored.gaps(interruption).join(" ")),
            _ if explored.coverage.has_reached_depth_bound => Some("explore.depth cuts off some paths.".to_string()),
            _ if explored.coverage.states == 1 => {
                Some("These bounds allow no step, so this is a single run; raise --timers.".to_string())
            }
            _ if explored.outcomes.iter().any(|found| found.occurrence.is_some_and(|shown| !shown.is_lasting())) => Some(
                "Some values last no time, and simultaneous events may combine them into others; disks.sync gives forced writes a duration.".to_string(),
            ),
            _ if explored.outcomes.iter().any(|found| found.is_own_run) => Some(
                "The scenario's own run has values that no path reaches. If its duration cuts it short, raise that; otherwise try more \
                 --timers or --crashes."
                    .to_string(),
            ),
            _ if has_unordered_operations(&explored.plan) => Some(
                "Operations with the same time start in only one order; with network.client-latency, the search reorders them."
                    .to_string(),
            ),
            _ if question.names_first_leader() && explored.plan.settings.first_leader.is_some() => {
                Some("The key first-leader makes the other nodes wait; remove it to ask who can win.".to_string())
            }
            _ if !is_any_moment && question.depends_on_path(&explored.plan) => Some(
                "This measure depends on the path, but a search runs one path to each state, with its own times.".to_string(),
            ),
            _ => None,
        };
        let reach = format!("{} ({})", explored.describe_bounds(), count_with_noun(explored.coverage.states, "state"));
        let scope = match &gap {
            Some(gap) => format!("The list may be incomplete, even {reach}. {gap}"),
            None if is_any_moment => {
                format!("The list is complete {reach}, for values that outlast an instant. Higher bounds may add values.")
            }
            None => format!(
                "The list is complete {reach}. Each path goes on as one run of {}; higher bounds may add values.",
                format_duration(explored.plan.duration)
            ),
        };
        let values = Vec::from_iter(explored.outcomes.iter().map(|found| &found.value));
        let lack = question.explain_lack(&values, &explored.plan, explored.plan.seed);
        let omissions = explored.omissions(false).join(" ");
        let omissions = (!omissions.is_empty()).then(|| format!("Not covered: {omissions}"));
        let retry = (explored.has_retried && question.reads_end(&explored.plan))
            .then(|| format!("On some paths, an attempt failed and the protocol retried it. {}", warn_of_retry(&explored.plan)));
        let scope = Vec::from_iter(lack.into_iter().chain([scope]).chain(retry).chain(omissions)).join(" ");
        FoundOutcomes { values: &explored.outcomes, is_complete: gap.is_none(), scope }
    }
}

/// Seeds shuffle the operations of one instant, but a search starts them in the order of the file.
fn has_unordered_operations(plan: &Plan) -> bool {
    let times = ChunkSet::from_iter(plan.workload.iter().map(|operation| operation.at));
    plan.network.client_latency.is_none() && times.len() < plan.workload.len()
}
