//! Chooses the messages that answer a request.

use crate::request::Request;
use crate::scenario::{Host, Problems, Scenario};
use crate::{controls, many_seeds, one_seed};
use quorate_harness::job::ClientOperation;
use quorate_scenario::plan::Plan;
use serde_json::{Value, json};

pub fn answer(host: &dyn Host, request: &Request, emit: &mut dyn FnMut(Value)) {
    if let Err(Problems(problems)) = run(host, request, emit) {
        emit(json!({ "kind": "problems", "problems": problems }));
    }
}

fn run(host: &dyn Host, request: &Request, emit: &mut dyn FnMut(Value)) -> Result<(), Problems> {
    let mut scenario = Scenario::load(host, request)?;
    let plan = &scenario.plan;
    // Even the warnings may call the protocol's code, which the page has only for one protocol.
    if request.loaded_protocol().is_some_and(|loaded| loaded != plan.protocol.name) {
        emit(json!({ "kind": "needs", "protocol": plan.protocol.name }));
        return Ok(());
    }
    let seed = request.seed()?.unwrap_or(plan.seed);
    if request.part().is_none() {
        emit(json!({
            "kind": "scenario",
            "name": plan.name,
            "summary": plan.summary,
            "teaches": plan.teaches,
            "protocol": plan.protocol.name,
            "variant": plan.variant,
            // JavaScript numbers cannot hold every seed.
            "seed": seed.to_string(),
            "duration": plan.duration,
            "usualRequest": usual_request(plan),
            "warnings": scenario.warnings(),
            "controls": controls::controls(&scenario, seed),
            "file": scenario.file_to_save(),
            "needsFile": scenario.known_name().is_none(),
            "style": quorate_lab_core::figures::dark_page_css("figures"),
        }));
    }
    scenario.steer(seed)?;
    match (request.part(), request.seed_count()?) {
        (Some(part), _) => {
            one_seed::part(&scenario, seed, part).map(|content| emit(json!({ "kind": "part", "content": content })))
        }
        (None, None) => one_seed::run(&scenario, seed, emit),
        (None, Some(count)) => many_seeds::run(&scenario, seed, count, emit),
    }
}

/// The kind of request that the page offers first.
fn usual_request(plan: &Plan) -> &'static str {
    let mix = plan.populations.first().map(|entry| entry.population.mix);
    match plan.workload.first().map(|operation| &operation.ask) {
        Some(ClientOperation::Transaction(_)) => "transaction",
        _ if mix.is_some_and(|mix| mix.transactions > 0) => "transaction",
        _ if mix.is_some_and(|mix| mix.locks > 0) => "lock",
        _ => "update",
    }
}
