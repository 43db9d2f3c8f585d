//! The tables `run`, `nodes` and `window`, which describe the whole run.

use super::table::{EventTable, table};
use crate::run::logged::LoggedRun;
use quorate_engine::actor::UpdateGuarantee;
use quorate_engine::event_log::EventLog;
use quorate_engine::{NodeId, Time};
use quorate_scenario::plan::Plan;

pub(super) fn run(log: &EventLog, run: &LoggedRun<'_>) -> EventTable {
    table! {
        for LoggedRun { plan, seed, outcome, ending, margins: (opens, closes), .. } in std::iter::once(run);
        scenario: Text = plan.name.clone(),
        protocol: Text = plan.protocol.name,
        seed: Unsigned = *seed,
        digest: Text = outcome.digest.to_string(),
        nodes: Integer = plan.nodes,
        duration_ns: Integer = plan.duration,
        end_ns: Integer = ending.at,
        rest_ns: Integer = outcome.end().max(ending.at),
        stopped: Text = ending.cause(),
        round_ns: Integer = log.round,
        keeps: Text = match log.guarantee {
            UpdateGuarantee::All => "all",
            UpdateGuarantee::IfAnyCopySurvives => "surviving",
            UpdateGuarantee::Nothing => "nothing",
        },
        warm_up_end_ns: Integer = *opens,
        cool_down_start_ns: Integer = (*closes != Time::NEVER).then_some(*closes),
    }
}

pub(super) fn nodes(log: &EventLog, plan: &Plan) -> EventTable {
    table! {
        for node in (0..plan.nodes).map(NodeId);
        node: Integer = node,
        role: Text = plan.settings.roles.role_of(node).map(str::to_string),
        region: Text = plan.regions.iter().find(|region| region.nodes.contains(node)).map(|region| region.name.clone()),
        keeps_state: Bool = !log.stateless_nodes.contains(node),
        starts_down: Bool = log.absent_at_start.contains(node),
    }
}

pub(super) fn window(run: &LoggedRun<'_>) -> EventTable {
    table! {
        for &(from, until) in &run.window_periods;
        from_ns: Integer = from,
        until_ns: Integer = until,
    }
}
