//! The simulator behind the playground in `web/`. The page sends a request as JSON, and [`answer`] replies with a stream of JSON
//! messages, so that the page can show each part as soon as it is known. Nothing is kept between requests: the page cancels a
//! run, or recovers from a panic, by starting a fresh instance.
//!
//! | `kind` of message | when | content |
//! |---|---|---|
//! | `problems` | instead of all further messages | the command's error messages, with their lines |
//! | `needs` | instead of all further messages, if the request's `loaded` names another protocol | the scenario's protocol |
//! | `scenario` | after parsing | name, summary, warnings and controls |
//! | `run` | for one seed | verdict, metrics, figures, costs, full report and command |
//! | `diagram` | after `run` | the space-time diagram |
//! | `seed` | for each of many seeds | its verdict |
//! | `seeds` | after the last `seed` | verdict, distributions, full report and command |

#[cfg(target_family = "wasm")]
mod allocator;
mod controls;
#[cfg(target_family = "wasm")]
mod exports;
mod histogram;
mod ladder;
mod many_seeds;
mod one_seed;
mod request;
mod scenario;

use quorate_lab::report::text::Overview;
use request::Request;
use scenario::{Problems, Scenario};
use serde_json::{Value, json};

/// Answers a request by passing messages to `emit`.
///
/// # Panics
/// If the request lacks the shape that `web/pane.js` gives it. Anything that a user can type yields `problems` instead.
pub fn answer(request: &[u8], emit: &mut dyn FnMut(Value)) {
    if let Err(Problems(problems)) = run(&Request::parse(request), emit) {
        emit(json!({ "kind": "problems", "problems": problems }));
    }
}

fn run(request: &Request, emit: &mut dyn FnMut(Value)) -> Result<(), Problems> {
    let scenario = Scenario::load(request)?;
    let plan = &scenario.plan;
    // Even the warnings may call the protocol's code, which the page has only for one protocol.
    if request.loaded_protocol().is_some_and(|loaded| loaded != plan.protocol.name) {
        emit(json!({ "kind": "needs", "protocol": plan.protocol.name }));
        return Ok(());
    }
    let seed = request.seed()?.unwrap_or(plan.seed);
    emit(json!({
        "kind": "scenario",
        "name": plan.name,
        "summary": plan.summary,
        "teaches": plan.teaches,
        "protocol": plan.protocol.name,
        "variant": plan.variant,
        // JavaScript numbers cannot hold every seed.
        "seed": seed.to_string(),
        "warnings": scenario.warnings(),
        "controls": controls::controls(&scenario),
        "file": scenario.file_to_save(),
        "style": quorate_lab::figures::dark_page_css("figures"),
    }));
    match request.seed_count()? {
        None => one_seed::run(&scenario, seed, emit),
        Some(count) => many_seeds::run(&scenario, seed, count, emit),
    }
}

fn overview_json(overview: &Overview) -> Value {
    json!({ "reason": overview.reason, "evidence": overview.evidence, "facts": overview.facts })
}
