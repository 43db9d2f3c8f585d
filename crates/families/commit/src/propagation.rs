//! Times propagation and catching up. The replicas of a transaction are its participants, which hold it once they have applied it.

use crate::{CommitActor, Fact, TxId};
use quorate::prelude::*;
use quorate_engine::convergence::arrivals::HeadlineWaits;
use quorate_engine::fault::timeline::Period;
use quorate_engine::headlines::Headlines;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;

/// A participant's time from its yes vote, or from a restart with that vote, until it applied the commit.
struct Lag {
    tx: TxId,
    node: NodeId,
    period: Period,
}

/// By transaction, and then by time.
fn lags_of_commits<A: CommitActor>(run: &RunView<'_, A>, is_committed: impl Fn(&TxId) -> bool) -> Vec<Lag> {
    let (mut lags, mut open) = (Vec::new(), ChunkMap::new());
    for &(at, node, ref fact) in run.facts {
        match *fact {
            Fact::Voted { tx, yes: true } => _ = open.entry((tx, node)).or_insert(at),
            Fact::Applied { tx, commit } => {
                let period = Period { from: open.remove(&(tx, node)).unwrap_or(at), until: at };
                lags.extend(commit.then_some(Lag { tx, node, period }));
            }
            _ => {}
        }
    }
    let unfinished = open.into_iter().filter(|((tx, _), _)| is_committed(tx));
    lags.extend(unfinished.map(|((tx, node), from)| Lag { tx, node, period: Period { from, until: Time::NEVER } }));
    lags.compact_sort_by_key(|lag| lag.tx);
    lags
}

/// The first of the `times` at which each participant has applied the transaction or is `excused`.
fn first_time(lags: &[&Lag], times: impl Iterator<Item = Time>, is_excused: impl Fn(NodeId, Time) -> bool) -> Option<Time> {
    let is_done = |at: &Time| lags.iter().all(|lag| lag.period.until <= *at || is_excused(lag.node, *at));
    times.chain(lags.iter().map(|lag| lag.period.until)).filter(|at| *at != Time::NEVER).filter(is_done).min()
}

fn propagation_end(lags: &[Lag], outcome: &Outcome) -> Option<Time> {
    let faults = outcome.faults();
    if faults.episodes().is_empty() {
        return lags.iter().map(|lag| lag.period.until).max().filter(|at| *at != Time::NEVER);
    }
    let is_first = |(index, lag): &(usize, &Lag)| lags[..*index].iter().all(|earlier| earlier.node != lag.node);
    let first_lags = Vec::from_iter(lags.iter().enumerate().filter(is_first).map(|(_, lag)| lag));
    let first_applied = lags[0].period.until;
    let crashes = faults.outages().map(|(_, outage)| outage.from).filter(|at| *at >= first_applied);
    first_time(&first_lags, crashes, |node, at| !faults.is_up(node, at))
}

fn catch_up_end(repair: Time, due: &[&Lag], headlines: &Headlines) -> Option<Time> {
    let disconnections = due.iter().flat_map(|lag| headlines.disconnections(lag.node)).filter(|at| *at >= repair);
    first_time(due, disconnections.chain([repair]), |node, at| !headlines.is_connected(node, at))
}

pub(super) fn add_waits<A: CommitActor>(run: &RunView<'_, A>, outcome: &mut Outcome, is_committed: impl Fn(&TxId) -> bool) {
    let Some(headlines) = outcome.headlines.as_deref() else { return };
    let operation_of = |lag: &Lag| {
        let (request, _) = run.client_calls.get(lag.tx.operation.index())?;
        let is_update = request.0.iter().any(|access| access.is_write());
        outcome.operations.get(lag.tx.operation.index()).filter(|operation| is_update && operation.status == OperationStatus::Ok)
    };
    let (lags, mut waits) = (lags_of_commits(run, is_committed), HeadlineWaits::default());
    for of_transaction in lags.chunk_by(|one, other| one.tx == other.tx) {
        if let Some(request) = operation_of(&of_transaction[0]).and_then(|operation| operation.invoked()) {
            waits.propagation.add_wait(request, propagation_end(of_transaction, outcome));
        }
    }
    for &repair in headlines.repairs.iter().filter(|_| waits.propagation.count() > 0) {
        let is_acknowledged =
            |lag: &&Lag| operation_of(lag).and_then(|operation| operation.completed()).is_some_and(|at| at <= repair);
        let open = lags.iter().filter(|lag| lag.period.from <= repair && repair < lag.period.until);
        waits.catch_up.add_wait(repair, catch_up_end(repair, &Vec::from_iter(open.filter(is_acknowledged)), headlines));
    }
    outcome.headlines.iter_mut().for_each(|headlines| headlines.waits = Some(std::mem::take(&mut waits)));
}
