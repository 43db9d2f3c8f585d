//! What follows from the requests and checks that a program's scenario states itself.
//!
//! The run gets a list of all bodies that the workload spells out, and an operation holds an index into that list.

use super::data::parse_data;
use super::error::{ParseResult, Problems};
use super::protocol::ProtocolChoice;
use super::spanned_value::SpannedValue;
use crate::expect::{Claim, Expectation};
use crate::plan::{Plan, PopulationEntry};
use quorate_engine::collections::ChunkSet;
use quorate_engine::workload::LoadModel;
use quorate_harness::hosted::{OPERATION, WORKLOAD};
use quorate_harness::options::OptionValue;
use quorate_harness::run::CONVERGES;

/// The workload that has no requests but the scenario's.
pub(crate) const OWN_WORKLOAD: &str = "own";

/// The bodies of the workload in JSON. They are sorted, so that equal workloads have equal indices.
pub(super) fn collect_bodies(root: &SpannedValue<'_>, choice: Option<&ProtocolChoice>, problems: &mut Problems) -> Vec<String> {
    let (Some(workload), Some(choice)) = (root.get("workload"), choice) else { return Vec::new() };
    let planned = ["updates", "reads"].into_iter().filter_map(|kind| workload.get(kind)).flat_map(|entries| entries.items());
    let sends = workload.list_at("clients").into_iter().flat_map(|clients| clients.list_at("sends"));
    let listed = sends.filter_map(|send| send.get("read").or_else(|| send.get("update")).filter(SpannedValue::is_table));
    let mut bodies = ChunkSet::new();
    for body in planned.filter_map(|entry| entry.get("body")).chain(listed) {
        if !choice.protocol.has_own_operations {
            problems.add(body.problem(
                "only the protocol program takes the body of a request, or a class with offers = \"own\"; name a key instead",
            ));
        }
        bodies.extend(parse_data(&body).ok().map(|body| body.to_string()));
    }
    bodies.into_iter().collect()
}

/// The index of a body in the list of the run.
pub(super) fn parse_body(value: &SpannedValue<'_>) -> ParseResult<u32> {
    // The list is empty if the protocol is unknown, which has been reported.
    let index = value.context.bodies.binary_search(&parse_data(value)?.to_string()).unwrap_or(0);
    Ok(index as u32)
}

/// Makes `own` the workload of a program whose options have operations and name no workload.
pub(super) fn choose_workload(options: &SpannedValue<'_>, choice: &mut ProtocolChoice) {
    if choice.protocol.options_define_test
        && options.get(WORKLOAD).is_none()
        && choice.options.table_names(OPERATION).next().is_some()
    {
        choice.options.set_value(WORKLOAD, OptionValue::Choice(OWN_WORKLOAD));
    }
}

/// Gives the clients without a `mix` the one that follows from the weights of the program's operations.
pub(super) fn weigh_operations(root: &SpannedValue<'_>, choice: &ProtocolChoice, populations: &mut [PopulationEntry]) {
    if !choice.protocol.has_own_operations {
        return;
    }
    let is_program = choice.protocol.options_define_test;
    let built_in = u32::from(is_program && choice.options.choice(WORKLOAD) != OWN_WORKLOAD);
    let (mut reads, mut updates) = (built_in, built_in);
    for name in choice.options.table_names(OPERATION) {
        let values = choice.options.of_table(choice.protocol.options, OPERATION, name);
        let is_read = values.flag("read-only") || is_program && !values.text("converges").is_empty();
        *(if is_read { &mut reads } else { &mut updates }) += values.integer("weight") as u32;
    }
    let written = root.get("workload").map(|workload| workload.list_at("clients")).unwrap_or_default();
    // Without any weight, the default stays, and the protocol says what is missing.
    for (clients, entry) in written.iter().zip(populations).filter(|_| reads + updates > 0) {
        if clients.get("mix").is_none() && !matches!(entry.population.load_model, LoadModel::Listed { .. }) {
            (entry.population.mix.reads, entry.population.mix.updates) = (reads, updates);
        }
    }
}

/// A check that the scenario asks for is expected: it cannot hold by judging nothing, and no lasting fault excuses it.
pub(super) fn expect_own_checks(plan: &mut Plan) {
    let probed = plan.has_probes().then_some(CONVERGES.name);
    let demanded = plan.options.table_names(quorate_harness::hosted::CHECK).filter(|_| plan.checksum_of_class().is_some());
    let own = probed.into_iter().chain(plan.protocol.own_checks.iter().map(|check| check.name));
    let own: Vec<&'static str> = own.chain(demanded).collect();
    for check in own {
        if plan.expectations.iter().all(|expectation| expectation.claim.check() != Some(check)) {
            let mut names = (1..).map(|number| if number == 1 { check.to_string() } else { format!("{check}-{number}") });
            let name = names.find(|name| plan.expectations.iter().all(|expectation| expectation.name != *name));
            plan.expectations.extend(name.map(|name| Expectation { name, text: check.to_string(), claim: Claim::Check(check) }));
        }
    }
}
