//! Compares a protocol's timeouts with the round trips that the run has measured.

use super::options::{TunedOptions, Wait, list_waits};
use super::{Diagnosis, Symptom, fails_without_faults};
use crate::run::RunReport;
use quorate_engine::Nanos;
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::histogram::Histogram;
use quorate_engine::link::DropCause;
use quorate_engine::outcome::Outcome;
use quorate_harness::options::Tuning;
use quorate_scenario::expect::RunResults;
use quorate_scenario::numbers::format_nanos;

/// Healthy elections take at most this many of the longest timeouts.
const TIMEOUTS_PER_ELECTION_MAX: u64 = 5;

/// A time that an answer takes.
#[derive(Clone, Copy)]
pub(super) struct RoundTrip {
    name: &'static str,
    time: Nanos,
    is_exact: bool,
}

impl RoundTrip {
    fn of(name: &'static str, delays: &Histogram, quantile: f64) -> Option<RoundTrip> {
        let time = delays.quantile(quantile)?.saturating_mul(2);
        if delays.quantile(0.0) == delays.quantile(1.0) {
            return Some(RoundTrip { name, time, is_exact: true });
        }
        // A quantile is the end of its bucket. Two digits of the bucket's middle are all that is known.
        let (middle, unit) = (time - time / 48, 10_u64.pow(time.max(10).ilog10() - 1));
        Some(RoundTrip { name, time: (middle + unit / 2) / unit * unit, is_exact: false })
    }

    fn typical(outcome: &Outcome) -> Option<RoundTrip> {
        RoundTrip::of("a round trip", &outcome.ledger.delays(), 0.5)
    }

    fn slow(outcome: &Outcome) -> Option<RoundTrip> {
        RoundTrip::of("a slow round trip", &outcome.ledger.delays(), 0.95)
    }

    /// The typical round trip, and then longer ones, which explain a symptom but are none.
    pub(super) fn all(outcome: &Outcome) -> Vec<RoundTrip> {
        let Some(typical) = RoundTrip::typical(outcome) else { return Vec::new() };
        let with_write = outcome.slowest_disk.map(|(_, disk)| RoundTrip {
            name: "a round trip with a forced write",
            time: typical.time.saturating_add(disk.busy.saturating_add(disk.waited) / disk.writes),
            ..typical
        });
        [Some(typical), with_write, RoundTrip::slow(outcome)].into_iter().flatten().collect()
    }

    pub(super) fn shorter_waits(self, options: &TunedOptions<'_>, tuning: Tuning) -> Vec<Wait> {
        options.waits_below(tuning, self.time.saturating_add(1))
    }

    fn describe(self) -> String {
        format!("{} ({}{})", self.name, if self.is_exact { "" } else { "about " }, format_nanos(self.time))
    }

    pub(super) fn compare(self, waits: &[Wait], outcome: &Outcome) -> String {
        let verb = if waits.len() == 1 { "is" } else { "are" };
        let relation = if waits.iter().all(|(_, wait)| *wait < self.time) { "below" } else { "not above" };
        // With regions, a value just above the typical round trip is still too short.
        let slow = RoundTrip::slow(outcome).filter(|slow| slow.time / 3 > self.time / 2);
        let slow = slow.map_or_else(String::new, |slow| format!(" and {}", slow.describe()));
        format!("{} {verb} {relation} {}{slow}", list_waits(waits), self.describe())
    }
}

pub(super) fn short_timeouts(run: &RunReport<'_>, options: &TunedOptions<'_>) -> Option<Diagnosis> {
    if !options.declares(Tuning::ElectionTimeout) && !options.declares(Tuning::Timeout) {
        return None;
    }
    let has_full_queues = run.outcome.ledger.between_replicas().dropped[DropCause::Queue as usize] > 0;
    let lacks_cause = fails_without_faults(run) && !has_full_queues;
    let round_trips = if lacks_cause { RoundTrip::all(&run.outcome) } else { Vec::from_iter(RoundTrip::typical(&run.outcome)) };
    round_trips.into_iter().find_map(|round_trip| {
        let mut waits = round_trip.shorter_waits(options, Tuning::ElectionTimeout);
        let affects_elections = !waits.is_empty();
        waits.extend(round_trip.shorter_waits(options, Tuning::Timeout));
        if waits.is_empty() {
            return None;
        }
        let mut diagnosis = Diagnosis::new(Symptom::ShortTimeout, round_trip.compare(&waits, &run.outcome), options.keys(&waits));
        if !affects_elections {
            return Some(diagnosis);
        }
        if run.metric("leader.total_gap").is_some() && run.outcome.first_leader.is_none() {
            diagnosis.text += ", and no leader was elected";
        }
        Some(options.with_cure(Tuning::Backoff, diagnosis))
    })
}

/// Finds a long time without a leader in which a majority was able to elect one.
pub(super) fn duelling_candidates(run: &RunReport<'_>, options: &TunedOptions<'_>) -> Option<Diagnosis> {
    run.metric("leader.total_gap")?;
    let (outcome, messages) = (&run.outcome, run.outcome.ledger.between_replicas());
    let episodes = outcome.faults().episodes();
    let has_majority =
        episodes.iter().all(|episode| episode.impairment == Impairment::Crashed) && 2 * episodes.len() < run.plan.nodes as usize;
    let is_lossy = 20 * (messages.lost() - messages.dropped[DropCause::Down as usize]) > messages.sent;
    let limit = outcome.leaderless.total / TIMEOUTS_PER_ELECTION_MAX / (1 + episodes.len() as u64);
    let waits = options.waits_below(Tuning::ElectionTimeout, limit);
    if !has_majority || is_lossy || waits.is_empty() || waits != options.waits_below(Tuning::ElectionTimeout, Nanos::MAX) {
        return None;
    }
    let round_trip = RoundTrip::all(outcome).into_iter().max_by_key(|round_trip| round_trip.time)?;
    let times = waits.iter().map(|(_, wait)| *wait);
    // A rival must time out while a candidate waits for its votes, which is rare if the timeouts lie far apart.
    if times.clone().max()? - times.min()? > round_trip.time.saturating_mul(run.plan.nodes.into()) {
        return None;
    }
    let text = format!(
        "no leader for {}: candidates interrupt each other, since {} leave little room for {}",
        format_nanos(outcome.leaderless.total),
        list_waits(&waits),
        round_trip.describe()
    );
    Some(options.with_cure(Tuning::Backoff, Diagnosis::new(Symptom::DuellingCandidates, text, options.keys(&waits))))
}
