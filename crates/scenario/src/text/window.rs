//! Checks `[window]`, the warm-up and the cool-down of the measurement window.

use super::error::ParseResult;
use super::spanned_value::SpannedValue;
use crate::plan::Plan;
use quorate_engine::time::format_duration;

/// Fails if the window is empty in every run.
pub(super) fn check_window(section: &SpannedValue<'_>, plan: &Plan) -> ParseResult<()> {
    let Some(margins) = plan.window_margins().filter(|_| !plan.has_room_for_window()) else { return Ok(()) };
    if plan.active_time() == 0 {
        return Err(section.problem("no clients send over a period of time; add [[workload.clients]], or remove [window]"));
    }
    let longer_margin = section.get(if margins.warm_up >= margins.cool_down { "warm-up" } else { "cool-down" });
    let [warm_up, cool_down, active] = [margins.warm_up, margins.cool_down, plan.active_time()].map(format_duration);
    Err(longer_margin.as_ref().unwrap_or(section).problem(format!(
        "a warm-up of {warm_up} and a cool-down of {cool_down} leave nothing of the {active} in which clients are active; shorten \
         them, or let the clients run longer"
    )))
}
