//! Checks mutual exclusion and fencing tokens from the viewpoint of the resource that a lock protects. A holder is assumed to
//! access the resource twice: when it learns of the grant, and just before it first requests the release. With a correct lock,
//! both accesses precede every access by a later holder.

use super::{ServesObject, operations};
use crate::blocks::machine::{Request, Response};
use crate::jobs::job::Report;
use crate::judging::run_view::RunView;
use quorate_check::Verdict;
use quorate_check::exclusion::{Access, Section, judge_fencing, judge_sections};
use quorate_engine::Time;
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_engine::operation_status::OperationStatus;

/// The interval in which a client holds a lock, as observed by clients.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LockInterval {
    pub key: u32,
    pub holder: u32,
    pub token: u64,
    /// When the client learned of the grant, as (time, event number). The event number breaks ties.
    pub acquired_at: (Time, u32),
    /// When the client first requested the release, as (time, event number).
    pub release_requested_at: Option<(Time, u32)>,
}

/// Returns the intervals that began before `end`. If a client gets the same grant repeatedly, the first one counts.
pub fn lock_intervals_before<A: ServesObject>(run: &RunView<'_, A>, report: &Report, end: Time) -> Vec<LockInterval> {
    // Keyed by (lock key, token, holder).
    let mut holds: ChunkMap<(u32, u64, u32), LockInterval> = ChunkMap::new();
    for (_, request, response, outcome) in operations(run, report) {
        if let (Request::Acquire { key, owner }, Some(Response::Granted(token))) = (request, response)
            && let Some(at) = outcome.completed().filter(|at| outcome.status == OperationStatus::Ok && *at < end)
        {
            let acquired_at = (at, outcome.client_event_numbers().1);
            let hold = LockInterval { key: *key, holder: *owner, token: *token, acquired_at, release_requested_at: None };
            let earliest_hold = holds.entry((*key, *token, *owner)).or_insert(hold);
            earliest_hold.acquired_at = earliest_hold.acquired_at.min(acquired_at);
        }
    }
    for (_, request, _, outcome) in operations(run, report) {
        if let Request::Release { key, owner, token } = request
            && let Some(at) = outcome.invoked().filter(|at| *at < end)
            && let Some(hold) = holds.get_mut(&(*key, *token, *owner))
        {
            let requested = (at, outcome.client_event_numbers().0);
            hold.release_requested_at = Some(hold.release_requested_at.map_or(requested, |earlier| earlier.min(requested)));
        }
    }
    holds.into_values().collect()
}

/// Checks that no two clients hold a lock at the same time.
pub(super) fn check_exclusion(holds: &[LockInterval]) -> Verdict {
    check_each_key(holds, |holds| {
        let section = |hold: &LockInterval| {
            let leave = hold.release_requested_at.map(|(at, _)| at.0);
            Section { holder: hold.holder.into(), enter: hold.acquired_at.0.0, leave }
        };
        judge_sections(&holds.iter().map(section).collect::<Vec<Section>>())
    })
}

/// Checks that the fencing tokens of each lock increase, and that each token belongs to one client.
pub(super) fn check_fencing(holds: &[LockInterval]) -> Verdict {
    check_each_key(holds, |holds| {
        let mut accesses: Vec<((Time, u32), Access)> = Vec::new();
        for hold in holds {
            for event in [Some(hold.acquired_at), hold.release_requested_at].into_iter().flatten() {
                let access = Access { holder: hold.holder.into(), token: hold.token, time_ns: event.0.0, accepted: true };
                accesses.push((event, access));
            }
        }
        accesses.compact_sort_by_key(|(event, _)| *event);
        judge_fencing(&accesses.into_iter().map(|(_, access)| access).collect::<Vec<Access>>())
    })
}

/// Applies `judge` to the holds of each lock separately, and returns the first violation.
fn check_each_key(holds: &[LockInterval], judge: impl Fn(&[LockInterval]) -> Verdict) -> Verdict {
    let mut by_key: ChunkMap<u32, Vec<LockInterval>> = ChunkMap::new();
    holds.iter().for_each(|hold| by_key.entry(hold.key).or_default().push(*hold));
    for (key, holds) in by_key {
        if let Verdict::Violation(text) = judge(&holds) {
            return Verdict::Violation(format!("key {key}: {text}"));
        }
    }
    Verdict::Ok
}
