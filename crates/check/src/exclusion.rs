//! Checks mutual exclusion, using either the responses of a lock service or the accesses to the protected resource.
//!
//! **At the lock** ([`judge_history`], `mutual-exclusion`): a client certainly holds the lock from the response of its acquire to
//! the invocation of its release. Two clients that certainly hold it at the same time are a violation. A release with an unknown
//! outcome may have freed the lock; a failed one did not. A stray release, by a client that may not hold the lock, may free the
//! lock of another client, which then no longer certainly holds it. Acquires with unknown outcomes are ignored. Whether stray
//! releases should succeed, and whether all answers fit into one sequence, is checked by `linearizable`.
//!
//! **At the resource** ([`judge_sections`], [`judge_fencing`]): even a correct lock does not protect a resource from a delayed
//! holder. These checks find overlapping critical sections, and accesses with a fencing token older than one already accepted
//! (Kleppmann, "How to do distributed locking", 2016; Burrows, "The Chubby lock service", 2006, §2.4, which calls the token a
//! sequencer). All checks run in O(n log n) time.

#[cfg(test)]
mod tests;

use crate::budget::{Budget, Exhausted, sorting_steps};
use crate::history::{Call, History, Init, Model, process_name};
use crate::keys::check_each_key;
use crate::verdict::{Judgement, Verdict};
use quorate_collections::{ChunkMap, CompactSort};

/// One execution of the critical section, as observed by the resource.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Section {
    pub holder: u64,
    /// When the holder entered, in ns.
    pub enter: u64,
    /// When the holder left or crashed, in ns. `None` if it is still inside.
    pub leave: Option<u64>,
}

/// An access to a resource that requires fencing tokens.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Access {
    pub holder: u64,
    /// The fencing token. Later grants of the lock have larger tokens.
    pub token: u64,
    /// When the resource received the access, in ns.
    pub time_ns: u64,
    pub accepted: bool,
}

fn find_overlapping_sections(sections: &[Section]) -> Option<(HoldInterval, HoldInterval)> {
    let intervals = sections.iter().map(|section| HoldInterval {
        holder: i128::from(section.holder),
        from: i128::from(section.enter),
        to: section.leave.map_or(i128::MAX, i128::from),
        id: 0,
    });
    find_overlap(intervals.collect())
}

/// When the overlap that [`judge_sections`] reports began, in ns.
pub fn start_of_overlap(sections: &[Section]) -> Option<u64> {
    find_overlapping_sections(sections).and_then(|(_, second)| second.from.try_into().ok())
}

/// Checks that no two sections overlap. A section may begin at the instant at which another ends.
pub fn judge_sections(sections: &[Section]) -> Verdict {
    match find_overlapping_sections(sections) {
        None => Verdict::Ok,
        Some((first, second)) => Verdict::Violation(format!(
            "holder {} entered the critical section at {}, but holder {} had entered at {} and {}",
            second.holder,
            second.from,
            first.holder,
            first.from,
            if first.to == i128::MAX { "never left".to_string() } else { format!("left only at {}", first.to) }
        )),
    }
}

/// Checks that the resource never accepts a token older than one that it has already accepted, and that no two holders share a
/// token. `accesses` must be in the order in which the resource received them.
pub fn judge_fencing(accesses: &[Access]) -> Verdict {
    let mut holder_by_token: ChunkMap<u64, u64> = ChunkMap::new();
    let mut latest_accepted: Option<&Access> = None;
    for access in accesses {
        let first_holder = *holder_by_token.entry(access.token).or_insert(access.holder);
        if first_holder != access.holder {
            return Verdict::Violation(format!(
                "holders {first_holder} and {} both have fencing token {}",
                access.holder, access.token
            ));
        }
        if !access.accepted {
            continue;
        }
        if let Some(latest) = latest_accepted.filter(|latest| latest.token > access.token) {
            return Verdict::Violation(format!(
                "the resource accepted stale token {} from holder {} at {}, after token {} from holder {} at {}",
                access.token, access.holder, access.time_ns, latest.token, latest.holder, latest.time_ns
            ));
        }
        latest_accepted = Some(access);
    }
    Verdict::Ok
}

/// Checks that no two clients certainly held the lock at the same time. Reports the fact `holds` (the number of intervals
/// checked), or for a violation `operations` (both acquires, or only one if the lock was held initially).
pub fn judge_history(history: &History, budget: &mut Budget<'_>) -> Judgement {
    if !matches!(history.model, Model::Mutex | Model::OwnedMutex) {
        return Judgement::unsupported_model("mutual exclusion", history.model);
    }
    check_each_key(history, budget, check_holds)
}

fn check_holds(history: &History, budget: &mut Budget<'_>) -> Result<Judgement, Exhausted> {
    let intervals = hold_intervals(history, budget)?;
    let interval_count = intervals.len();
    let Some((first, second)) = find_overlap(intervals) else {
        return Ok(Judgement::from(Verdict::Ok).with_fact("holds", interval_count));
    };
    let release_note =
        if first.to == i128::MAX { "was never released".to_string() } else { format!("was not released before {}", first.to) };
    let second_id = history.operations[second.id].id;
    if first.from == i128::MIN {
        let evidence = format!(
            "operation {second_id} ({}) acquired the lock by {}, but it was held initially and {release_note}",
            process_name(second.holder),
            second.from
        );
        return Ok(Judgement::violation(evidence, &[second_id]));
    }
    let first_id = history.operations[first.id].id;
    let evidence = format!(
        "operation {second_id} ({}) acquired the lock by {}, but operation {first_id} ({}) had acquired it by {} and it {release_note}",
        process_name(second.holder),
        second.from,
        process_name(first.holder),
        first.from
    );
    Ok(Judgement::violation(evidence, &[first_id, second_id]))
}

/// An interval in which a holder is certainly in the critical section.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HoldInterval {
    pub(crate) holder: i128,
    pub(crate) from: i128,
    pub(crate) to: i128,
    /// Identifies the interval for the caller.
    pub(crate) id: usize,
}

/// Finds the first two intervals that overlap, the earlier one first. Intervals that only touch do not overlap.
pub(crate) fn find_overlap(mut intervals: Vec<HoldInterval>) -> Option<(HoldInterval, HoldInterval)> {
    // Break ties by end time, because an empty interval may precede a longer interval with the same start.
    intervals.compact_sort_by_key(|interval| (interval.from, interval.to));
    let mut latest_ending: Option<HoldInterval> = None;
    for interval in intervals {
        match latest_ending {
            Some(earlier) if interval.from < earlier.to => return Some((earlier, interval)),
            Some(earlier) if earlier.to > interval.to => {}
            _ => latest_ending = Some(interval),
        }
    }
    None
}

/// A successful acquire and its matching release, if any.
struct Hold {
    interval: HoldInterval,
    /// When the acquire was requested.
    requested: i128,
    release: Option<Release>,
}

/// The intervals in which clients certainly hold the lock.
fn hold_intervals(history: &History, budget: &mut Budget<'_>) -> Result<Vec<HoldInterval>, Exhausted> {
    budget.spend(sorting_steps(history.operations.len()))?;
    // The holds that no release has ended yet, by process.
    let mut unreleased: ChunkMap<i64, Hold> = ChunkMap::new();
    let mut holds: Vec<Hold> = Vec::new();
    let mut stray_releases: Vec<Release> = Vec::new();
    for (index, operation) in history.operations.iter().enumerate().filter(|(_, operation)| operation.is_possible()) {
        let (process, requested) = (operation.process, i128::from(operation.invoke));
        match (&operation.call, operation.response) {
            (Call::Acquire, Some(response)) => {
                let interval = HoldInterval { holder: process.into(), from: response.into(), to: i128::MAX, id: index };
                // If a client acquires again without a release, its earlier hold never ends.
                holds.extend(unreleased.insert(process, Hold { interval, requested, release: None }));
            }
            (Call::Release, response) => {
                let release = Release { invoke: requested, response: response.map_or(i128::MAX, i128::from) };
                match unreleased.remove(&process) {
                    Some(mut hold) => {
                        (hold.interval.to, hold.release) = (requested, Some(release));
                        holds.push(hold);
                    }
                    None => stray_releases.push(release),
                }
            }
            _ => {}
        }
    }
    holds.extend(unreleased.into_values());
    if history.init == Init::Held(true) {
        let interval = HoldInterval { holder: -1, from: i128::MIN, to: i128::MAX, id: 0 };
        holds.push(Hold { interval, requested: i128::MIN, release: None });
    }
    let mut strays = StrayReleases::new(&stray_releases);
    // If a stray release may already have freed a lock, its holder's own release becomes stray too. Repeat until nothing changes.
    loop {
        budget.spend(1 + holds.len() as u64)?;
        let stray_count = stray_releases.len();
        for hold in &mut holds {
            let freed_at = strays.earliest_after(hold.requested);
            stray_releases.extend(hold.release.take_if(|release| freed_at.is_some_and(|freed| freed <= release.response)));
        }
        if stray_releases.len() == stray_count {
            break;
        }
        strays = StrayReleases::new(&stray_releases);
    }
    let truncate_at_stray_release = |Hold { interval, requested, .. }: Hold| {
        let to = strays.earliest_after(requested).map_or(interval.to, |freed| freed.min(interval.to));
        (interval.from <= to).then_some(HoldInterval { to, ..interval })
    };
    Ok(holds.into_iter().filter_map(truncate_at_stray_release).collect())
}

/// A release of the lock. The response is `i128::MAX` if it is unknown.
#[derive(Clone, Copy)]
struct Release {
    invoke: i128,
    response: i128,
}

/// Releases by clients that may not have held the lock.
struct StrayReleases {
    /// The releases sorted by response time. Each `invoke` is replaced by the minimum over this entry and all later entries.
    by_response: Vec<Release>,
}

impl StrayReleases {
    fn new(strays: &[Release]) -> StrayReleases {
        let mut by_response = strays.to_vec();
        by_response.compact_sort_by_key(|release| release.response);
        let mut earliest = i128::MAX;
        for release in by_response.iter_mut().rev() {
            earliest = earliest.min(release.invoke);
            release.invoke = earliest;
        }
        StrayReleases { by_response }
    }

    /// The earliest invocation of a stray release that ended at or after `time`. Such a release may free a lock that was acquired
    /// after `time`.
    fn earliest_after(&self, time: i128) -> Option<i128> {
        let index = self.by_response.partition_point(|release| release.response < time);
        self.by_response.get(index).map(|release| release.invoke)
    }
}
