//! Reconstructs, from the facts (events) that nodes reported, when lock holders had valid leases and in which order the protected
//! resource accepted reads and writes. All times are true (simulated) times, not readings of a node's clock.

use super::clocks::{Clock, ClockReadings};
use super::fact::Fact;
use super::faults::NodeFaults;
use super::message::{Access, Lease, LeaseId};
use super::renewal::RenewingNode;
use quorate::prelude::*;
use quorate_check::exclusion::{Section, judge_sections};

/// The period in which a holder could rely on a lease.
#[derive(Clone, Copy, Debug)]
pub(super) struct Tenure {
    pub(super) lease: Lease,
    pub(super) requested_at: Time,
    pub(super) acquired_at: Time,
    /// The earliest of: the release, the holder's crash, and the expiry of the lease on the holder's clock.
    pub(super) ended_at: Time,
}

/// The observations about one key.
#[derive(Default)]
pub(super) struct KeyHistory {
    /// In the order of acquisition.
    pub(super) tenures: Vec<Tenure>,
    /// The accepted reads and writes, in the order of the resource's log.
    pub(super) accesses: Vec<(Time, Access)>,
}

#[derive(Default)]
pub(super) struct Observations {
    pub(super) by_key: BTreeMap<u32, KeyHistory>,
    pub(super) clock_readings: ClockReadings,
    pub(super) rejected_access_count: usize,
}

impl Observations {
    pub(super) fn collect(run: &RunView<'_, RenewingNode>, faults: &NodeFaults) -> Observations {
        let facts = run.facts;
        let mut observations = Observations::default();
        // Collect all clock readings first: converting a lease's expiry to true time needs later readings.
        for &(time, node, fact) in facts {
            match fact {
                Fact::ClockRead(clock, reading) => observations.clock_readings.record(node, clock, time, reading),
                Fact::Requested { elapsed, .. }
                | Fact::Working { elapsed }
                | Fact::Released { elapsed }
                | Fact::Restarted { elapsed } => {
                    observations.clock_readings.record(node, Clock::Elapsed, time, elapsed.cast_signed());
                }
                _ => {}
            }
        }
        // Per holder: the time of the latest request, and the current tenure as (key, index into that key's `tenures`).
        let (mut last_request_times, mut current_tenures) = (BTreeMap::new(), BTreeMap::<NodeId, (u32, usize)>::new());
        let mut access_count = 0;
        for &(time, node, fact) in facts {
            match fact {
                Fact::Requested { .. } => _ = last_request_times.insert(node, time),
                Fact::Acquired { lease, valid_until } => {
                    let drift_ppm_max = || faults.drift_ppm_max(run, node);
                    let expiry =
                        observations.clock_readings.to_true_time(node, valid_until.cast_signed(), drift_ppm_max).max(time);
                    let ended_at = faults.next_crash(node, time).map_or(expiry, |crash| crash.min(expiry));
                    let tenures = &mut observations.by_key.entry(lease.key).or_default().tenures;
                    let current = current_tenures.get(&node).and_then(|&(_, index)| tenures.get_mut(index));
                    if let Some(renewed) = current.filter(|tenure| tenure.lease == lease) {
                        renewed.ended_at = ended_at;
                        continue;
                    }
                    current_tenures.insert(node, (lease.key, tenures.len()));
                    tenures.push(Tenure { lease, requested_at: last_request_times[&node], acquired_at: time, ended_at });
                }
                Fact::Released { .. } | Fact::Restarted { .. } => {
                    if let Some((key, index)) = current_tenures.remove(&node) {
                        let tenure = &mut observations.by_key.entry(key).or_default().tenures[index];
                        tenure.ended_at = tenure.ended_at.min(time);
                    }
                }
                // After a restart, the resource reports its whole log again. Skip the accesses that have already been counted.
                Fact::Recovered { index, .. } if index < access_count => {}
                Fact::Accepted(access) | Fact::Recovered { access, .. } => {
                    observations.by_key.entry(access.lease.key).or_default().accesses.push((time, access));
                    access_count += 1;
                }
                Fact::Rejected(_) => observations.rejected_access_count += 1,
                Fact::Granted(_) | Fact::Working { .. } | Fact::Elected(_) | Fact::Deposed | Fact::ClockRead(..) => {}
            }
        }
        observations
    }

    pub(super) fn tenures(&self) -> impl Iterator<Item = &Tenure> {
        self.by_key.values().flat_map(|history| &history.tenures)
    }
}

/// A read and a write under the same lease, with an `intruding` access under another lease between them.
#[derive(Clone, Copy)]
pub(super) struct Interleaving {
    pub(super) read: (Time, Access),
    pub(super) intruding: (Time, Access),
    pub(super) write: (Time, Access),
}

impl KeyHistory {
    /// Returns (earlier, later) for each tenure that began before an earlier tenure had ended.
    pub(super) fn overlaps(&self) -> Vec<(Tenure, Tenure)> {
        let section = |tenure: Tenure| Section {
            holder: tenure.lease.id.holder.0.into(),
            enter: tenure.acquired_at.0,
            leave: Some(tenure.ended_at.0),
        };
        let mut overlaps = Vec::new();
        let mut latest_ending: Option<Tenure> = None;
        for &tenure in &self.tenures {
            let overlapped = latest_ending.filter(|earlier| judge_sections(&[section(*earlier), section(tenure)]) != Verdict::Ok);
            overlaps.extend(overlapped.map(|earlier| (earlier, tenure)));
            latest_ending = latest_ending.filter(|earlier| earlier.ended_at > tenure.ended_at).or(Some(tenure));
        }
        overlaps
    }

    /// Returns (earlier, later) for each tenure that was requested after an earlier one began, but did not get a higher token.
    pub(super) fn token_regressions(&self) -> Vec<(Tenure, Tenure)> {
        let mut regressions = Vec::new();
        // `highest_so_far[i]` is the tenure with the highest token in `tenures[..=i]`.
        let mut highest_so_far: Vec<Tenure> = Vec::with_capacity(self.tenures.len());
        for &tenure in &self.tenures {
            let earlier_count = self.tenures.partition_point(|earlier| earlier.acquired_at < tenure.requested_at);
            let earlier = highest_so_far[..earlier_count].last().filter(|earlier| earlier.lease.token >= tenure.lease.token);
            regressions.extend(earlier.map(|earlier| (*earlier, tenure)));
            let higher = highest_so_far.last().copied().filter(|earlier| earlier.lease.token > tenure.lease.token);
            highest_so_far.push(higher.unwrap_or(tenure));
        }
        regressions
    }

    /// The critical sections, as (index of a lease's first read, index of that lease's write) in `accesses`.
    fn sections(&self) -> Vec<(usize, usize)> {
        let mut first_read_indices: BTreeMap<LeaseId, usize> = BTreeMap::new();
        let section = |(index, (_, access)): (usize, &(Time, Access))| {
            let read = *first_read_indices.entry(access.lease.id).or_insert(index);
            access.write.map(|_| (read, index))
        };
        self.accesses.iter().enumerate().filter_map(section).collect()
    }

    /// Finds the critical sections that were interrupted by an access under another lease. Only sections that end in an accepted
    /// write count, because a read alone has no effect.
    pub(super) fn interleavings(&self) -> Vec<Interleaving> {
        let interleaving = |(read, write): (usize, usize)| {
            let id = self.accesses[write].1.lease.id;
            let intruding = *self.accesses[read..write].iter().find(|(_, access)| access.lease.id != id)?;
            Some(Interleaving { read: self.accesses[read], intruding, write: self.accesses[write] })
        };
        self.sections().into_iter().filter_map(interleaving).collect()
    }

    pub(super) fn write_count(&self) -> usize {
        self.accesses.iter().filter(|(_, access)| access.write.is_some()).count()
    }

    /// Counts the writes that the final value does not include. A write survives if it is the last write, or if a surviving
    /// write's critical section read the written value.
    pub(super) fn lost_update_count(&self) -> usize {
        let sections = self.sections();
        // Start at the last section, and repeatedly step to the last section that wrote before the current section's read.
        let (mut surviving_count, mut remaining) = (0, &sections[..]);
        while let Some(&(read, _)) = remaining.last() {
            surviving_count += 1;
            remaining = &remaining[..remaining.partition_point(|(_, write)| *write < read)];
        }
        sections.len() - surviving_count
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lease(holder: u32, token: u64) -> Lease {
        Lease { key: 0, id: LeaseId { holder: NodeId(holder), number: 1 }, token }
    }

    #[test]
    fn interleavings_and_lost_updates_follow_from_the_order_of_accesses() {
        // A lower-case letter is a holder's read, and the upper-case letter is the same holder's write.
        for (order, interleavings, lost_updates) in
            [("aAbB", 0, 0), ("abB", 0, 0), ("abA", 1, 0), ("abAB", 2, 1), ("abBA", 1, 1), ("abBcCA", 1, 2), ("abBcAC", 2, 1)]
        {
            let access = |letter: char| {
                let write = letter.is_uppercase().then_some((OpId(0), 0));
                (Time::ZERO, Access { lease: lease(letter.to_ascii_lowercase().into(), 0), write })
            };
            let history = KeyHistory { tenures: Vec::new(), accesses: order.chars().map(access).collect() };
            assert_eq!((history.interleavings().len(), history.lost_update_count()), (interleavings, lost_updates), "{order}");
        }
    }

    #[test]
    fn overlaps_and_regressions_follow_from_times_and_tokens() {
        // Each tenure is (requested, acquired, ended, token).
        for (tenures, overlaps, regressions) in [
            (&[(0, 1, 5, 1), (4, 5, 9, 2)][..], 0, 0),
            (&[(0, 1, 5, 1), (3, 4, 9, 1)], 1, 1),
            (&[(0, 1, 9, 7), (2, 3, 4, 2), (5, 6, 7, 3)], 2, 2),
            (&[(1, 2, 3, 2), (0, 4, 5, 1)], 0, 0),
        ] {
            let tenure = |&(requested, acquired, ended, token): &(u64, u64, u64, u64)| Tenure {
                lease: lease(0, token),
                requested_at: Time(requested),
                acquired_at: Time(acquired),
                ended_at: Time(ended),
            };
            let history = KeyHistory { tenures: tenures.iter().map(tenure).collect(), accesses: Vec::new() };
            assert_eq!((history.overlaps().len(), history.token_regressions().len()), (overlaps, regressions), "{tenures:?}");
        }
    }
}
