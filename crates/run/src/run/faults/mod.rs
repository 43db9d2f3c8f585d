//! What the faults and steps of a run did, as data and in words.

pub mod fault_text;
pub mod fault_totals;

use quorate_engine::named_steps::{NamedStep, StepAction, StepEffect};
use quorate_scenario::numbers::count_with_noun;

/// Says what an entry of `[[steps]]` did, or why it did nothing.
pub(crate) fn describe_step(step: &NamedStep, effect: &StepEffect) -> String {
    let (verb, choice) = match &step.action {
        StepAction::Lose(choice) => ("lost", choice),
        StepAction::Delay(choice, _) => ("delayed", choice),
        StepAction::Fire { node, timer } if effect.count > 0 => return format!("fired {timer} at {node}"),
        StepAction::Fire { node, timer } => {
            let armed = if effect.armed_timers.is_empty() { "none".to_string() } else { effect.armed_timers.join(", ") };
            return format!("{timer} was not armed at {node} (armed: {armed})");
        }
    };
    let noun = choice.kind.map_or("message".to_string(), |kind| format!("{kind} message"));
    format!("{verb} {}", count_with_noun(effect.count.into(), &noun))
}
