//! Says what the entries of `[[steps]]` did in a run.

use crate::run::faults::describe_step;
use crate::run::simulate;
use quorate_engine::named_steps::{StepAction, StepEffect};
use quorate_engine::outcome::Outcome;
use quorate_scenario::plan::Plan;

pub fn describe_steps(plan: &Plan, outcome: &Outcome) -> Option<String> {
    let steps = plan.settings.steps.iter().zip(&outcome.step_effects);
    let describe = |(step, effect): (_, &StepEffect)| {
        format!("{}{}", if effect.count == 0 { "NO EFFECT: " } else { "" }, describe_step(step, effect))
    };
    let loses = plan.settings.steps.iter().any(|step| matches!(step.action, StepAction::Lose(_)));
    let repair =
        (loses && plan.network.has_tcp()).then(|| "over TCP only the first segment is lost, and TCP sends it again".to_string());
    Some(Vec::from_iter(steps.map(describe).chain(repair)).join("; ")).filter(|text| !text.is_empty())
}

/// For a report of many runs, which keeps no outcomes.
pub fn describe_steps_of_seed(plan: &Plan, seed: u64) -> Option<String> {
    plan.settings.steps.first()?;
    Some(format!("with seed {seed}: {}", describe_steps(plan, &simulate(&plan.for_seed(seed), seed).ok()?)?))
}
