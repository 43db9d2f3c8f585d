//! Lists the waits of a run that a bill may cover, each with the step of the wait graph that ends it.

use super::path::Followed;
use super::subject::{ConvergenceStart, Source};
use quorate_engine::collections::ChunkMap;
use quorate_engine::event_queries::Query;
use quorate_engine::events::{EventValues, MeasuredWait, WaitEnd};
use quorate_engine::wait_causes::Delay;
use quorate_engine::waits::{Awaited, MessageName, StepId, WaitGraph};
use quorate_engine::{NodeSet, OpId, Time, UpdateId};
use quorate_run::run::logged::LoggedRun;
use quorate_scenario::metrics::headlines::CATCHUP_TIME;
use quorate_scenario::numbers::count_with_noun;
use quorate_scenario::statistics::LatencyScope;

#[derive(Clone, Copy, Debug)]
pub(super) struct Wait {
    pub(super) from: Time,
    pub(super) until: Time,
    pub(super) end: StepId,
    pub(super) followed: Followed,
}

/// Returns at least one wait and the number of further waits that never ended, or else the reason why there is none.
pub(super) fn list_waits(run: &LoggedRun<'_>, graph: &WaitGraph, source: &Source) -> Result<(Vec<Wait>, u64), String> {
    match source {
        Source::Operation(operation) => match (operation_wait(run, graph, *operation), run.outcome.operations.len()) {
            (Some(wait), _) => Ok((vec![wait], 0)),
            (None, count) if operation.index() < count => Err(format!("the run ended before operation {} began", operation.0)),
            (None, count) => {
                Err(format!("the run has {}, and their numbers start at 0", count_with_noun(count as u64, "operation")))
            }
        },
        Source::Operations(scope) => answered_waits(run, graph, *scope),
        Source::Convergence(start) => Ok((vec![convergence_wait(run, graph, *start)?], 0)),
        Source::Headline(name) => headline_waits(run, graph, name).map_err(|reason| format!("{name} {reason}")),
        Source::Events(name, query) => event_waits(run, graph, query).map_err(|reason| format!("{name} {reason}")),
    }
}

fn operation_wait(run: &LoggedRun<'_>, graph: &WaitGraph, operation: OpId) -> Option<Wait> {
    let (outcome, end) = (run.outcome.operations.get(operation.index())?, *graph.ends.get(&operation)?);
    let until = outcome.ended().unwrap_or(graph.step(end).at);
    Some(Wait { from: outcome.invoked()?, until, end, followed: Followed::Operation(operation) })
}

fn answered_waits(run: &LoggedRun<'_>, graph: &WaitGraph, scope: LatencyScope) -> Result<(Vec<Wait>, u64), String> {
    let is_in_scope = |wait: &Wait| scope == LatencyScope::Run || (run.margins.0..=run.margins.1).contains(&wait.from);
    let (mut waits, mut unanswered) = (Vec::new(), Vec::new());
    for (number, outcome) in (0..).zip(&run.outcome.operations) {
        match operation_wait(run, graph, OpId(number)).filter(is_in_scope) {
            Some(wait) if outcome.completed().is_some() => waits.push(wait),
            Some(_) => unanswered.push(number),
            None => {}
        }
    }
    match unanswered.first() {
        _ if !waits.is_empty() => Ok((waits, unanswered.len() as u64)),
        Some(first) => Err(format!("no operation was answered; --operation {first} shows the attempts of the first")),
        None => Err("the run has no operation to measure".to_string()),
    }
}

fn convergence_wait(run: &LoggedRun<'_>, graph: &WaitGraph, start: ConvergenceStart) -> Result<Wait, String> {
    let convergence = &run.outcome.convergence;
    let until =
        convergence.since.ok_or_else(|| format!("the replicas had not converged when the run ended at {}", run.outcome.ended))?;
    let from = match start {
        ConvergenceStart::Update => convergence.last_update.unwrap_or(Time::ZERO),
        ConvergenceStart::Repair => convergence.last_heal.ok_or("no fault of the run was repaired")?,
        ConvergenceStart::Invocation => run.outcome.operations.last().and_then(|last| last.invoked()).unwrap_or(Time::ZERO),
    };
    let wait = replication_wait(graph, (from.min(until), until), None, None);
    wait.ok_or_else(|| format!("the replicas converged at {until} because a fault excluded one of them"))
}

/// The wait that the last of `replicas` ends by gaining `update`, or else another update, or else a new state.
fn replication_wait(
    graph: &WaitGraph,
    (from, until): (Time, Time),
    update: Option<UpdateId>,
    replicas: Option<&NodeSet>,
) -> Option<Wait> {
    let is_watched =
        |(_, _, step): &&(Time, _, StepId)| replicas.is_none_or(|replicas| replicas.contains(graph.step(*step).node));
    let gains = &graph.gains_by_time;
    let own = update.and_then(|_| gains.range((until, update, 0)..=(until, update, StepId::MAX)).rfind(is_watched));
    match own.or_else(|| gains.range((until, None, 0)..(until + 1, None, 0)).rfind(is_watched)) {
        Some(&(_, update, end)) => Some(Wait { from, until, end, followed: Followed::Update(update) }),
        None => (from == until).then_some(Wait { from, until, end: 0, followed: Followed::Causes }),
    }
}

fn event_waits(run: &LoggedRun<'_>, graph: &WaitGraph, query: &Query) -> Result<(Vec<Wait>, u64), &'static str> {
    let mut answers = run.queries.iter().zip(&run.outcome.event_answers);
    let (_, answer) = answers.find(|(asked, _)| *asked == query).ok_or("was not measured")?;
    resolve_waits(run, graph, answer, Some(query))
}

fn headline_waits(run: &LoggedRun<'_>, graph: &WaitGraph, name: &str) -> Result<(Vec<Wait>, u64), &'static str> {
    let headlines = run.outcome.headlines.as_deref().ok_or("was not measured")?;
    let waits = headlines.waits.as_ref().ok_or("was not measured")?;
    let answer = if name == CATCHUP_TIME { &waits.catch_up } else { &waits.propagation };
    if answer.waits.is_none() && answer.count() > 0 {
        return Err("is timed by the protocol itself, which names no steps");
    }
    resolve_waits(run, graph, answer, None)
}

/// Finds the step that ends each wait. A headline measure has no query, and waits for all replicas.
fn resolve_waits(
    run: &LoggedRun<'_>,
    graph: &WaitGraph,
    answer: &EventValues,
    query: Option<&Query>,
) -> Result<(Vec<Wait>, u64), &'static str> {
    if matches!(query, Some(Query::Arrivals { .. })) {
        return Err("has a wait for each replica; ask for spread(…), with node = N for one of them");
    }
    let measured = answer.waits.as_ref().filter(|waits| !waits.is_empty()).ok_or("has no wait that ended in this run")?;
    let (replicas, steps) = match query {
        None => (None, ChunkMap::new()),
        Some(Query::Spread { replicas, .. } | Query::CatchUp { replicas, .. }) => (replicas.as_ref(), ChunkMap::new()),
        Some(query) => (None, steps_of_events(graph, measured, matches!(query, Query::Latencies(_)))),
    };
    let resolve = |&MeasuredWait { from, until, end }: &MeasuredWait| {
        let of_causes = || Some(Wait { from, until, end: (*steps.get(&(until, end))?)?, followed: Followed::Causes });
        match end {
            WaitEnd::Replicated(index) => {
                let update = index.map(|index| run.outcome.convergence.updates[index].update);
                replication_wait(graph, (from, until), update, replicas)
            }
            WaitEnd::Operation(operation) => {
                let own = operation_wait(run, graph, operation).filter(|wait| wait.until == until);
                own.map(|wait| Wait { from, ..wait }).or_else(of_causes)
            }
            _ => of_causes(),
        }
    };
    let waits: Option<Vec<Wait>> = measured.iter().map(resolve).collect();
    Ok((
        waits.ok_or("has a wait that no step of the protocol ends, such as one that ends with a fault")?,
        answer.unfinished_count,
    ))
}

/// Finds the steps of the events that end the waits. The latency of a message or a write ends with its last step.
fn steps_of_events(graph: &WaitGraph, waits: &[MeasuredWait], are_latencies: bool) -> ChunkMap<(Time, WaitEnd), Option<StepId>> {
    let mut steps: ChunkMap<_, _> = waits.iter().map(|wait| ((wait.until, wait.end), None)).collect();
    let facts = graph.facts.iter().map(|(id, kind)| (*id, WaitEnd::Fact(graph.step(*id).node, *kind)));
    let others = (0..).zip(&graph.steps).filter_map(|(id, step)| {
        let is_at_receiver = matches!(step.awaited, Awaited::Message { to, .. } if to == step.node);
        let is_arrival =
            is_at_receiver && matches!(step.delay, Delay::Flight | Delay::LinkOrder | Delay::Transmission | Delay::Reception);
        let is_event = if are_latencies { is_arrival } else { step.delay == Delay::None };
        let end = match step.awaited {
            Awaited::Message { name: MessageName::Protocol(kind), from, to } if is_event => {
                WaitEnd::Message { kind: kind.into(), from, to }
            }
            Awaited::ForcedWrite if is_event || step.delay == Delay::Disk => WaitEnd::ForcedWrite(step.node),
            _ if step.delay == Delay::UntilInvocation => WaitEnd::Operation(graph.operations(step.owners)[0]),
            _ => return None,
        };
        Some((id, end))
    });
    for (id, end) in facts.chain(others) {
        if let Some(step) = steps.get_mut(&(graph.step(id).at, end)) {
            step.get_or_insert(id);
        }
    }
    steps
}
