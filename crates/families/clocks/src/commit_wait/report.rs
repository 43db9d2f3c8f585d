//! The checks and metrics of `commit-wait`. A clock that exceeds its bound excuses only the violations that follow.

use super::actor::Server;
use super::anomalies::{self, Anomalies, Reversal};
use super::invariants::{STAMPS_BOUND_TIME, VERSIONS_VISIBLE};
use super::message::Fact;
use super::options::Uncertainty;
use crate::assumptions::excess_drift;
use crate::ns::Ns;
use quorate::history::history;
use quorate::judge::measuring::unless_measuring;
use quorate::judge::{LINEARIZABLE, byzantine_node, judge_linearizable, lost_disk, truncate_history};
use quorate::measurements::ratio;
use quorate::prelude::*;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::seconds;

pub(super) const EXTERNAL_CONSISTENCY: CheckInfo = CheckInfo::new(
    "external-consistency",
    "a write that begins after another was acknowledged has the higher timestamp, whatever their keys",
);
pub(super) const ALARMS_SOUND: CheckInfo = CheckInfo::new(
    "alarms-sound",
    "a node distrusts its clock only if the clock exceeds its bound, and a corrected clock keeps its new bound",
);

/// The number of bad clocks that the evidence lists.
const LISTED_CLOCKS_MAX: usize = 20;

/// The first reading of a node's wall clock that was beyond its bound.
struct BadClock {
    at: Time,
    node: NodeId,
    error: Ns,
    bound: Ns,
}

impl BadClock {
    /// In the order of time.
    fn all_of(run: &RunView<'_, Server>) -> Vec<BadClock> {
        let mut seen = ChunkSet::new();
        let bad_clocks = run.facts.iter().filter_map(|&(at, node, ref fact)| {
            let (Fact::ReadClock { clock, .. } | Fact::Alarm { clock }) = *fact else { return None };
            let is_first = !clock.contains(Ns::of(at.0)) && seen.insert(node);
            is_first.then(|| BadClock { at, node, error: clock.time.error_at(at), bound: clock.error })
        });
        bad_clocks.collect()
    }

    fn describe(&self) -> String {
        format!("the clock of {} was off by {:?}, beyond its bound of {:?}", self.node, self.error, self.bound)
    }
}

pub(super) fn report(run: &RunView<'_, Server>, report: &mut Report) {
    let outcome = &report.outcome;
    let (bad_clocks, anomalies) = (BadClock::all_of(run), anomalies::find(run, outcome));
    let findings = [
        (LINEARIZABLE, unless_measuring(run.job, || judge_history(run, outcome, bad_clocks.first()))),
        (EXTERNAL_CONSISTENCY, judge_timestamps(run, outcome, &anomalies, bad_clocks.first())),
        (ALARMS_SOUND, judge_alarms(run, outcome, &bad_clocks)),
    ];
    report.metrics = measure(run, outcome, &anomalies);
    report.judge_first(findings);
    let outcome = &report.outcome;
    let broken_trust = byzantine_node(outcome).or(lost_disk(outcome));
    let wrong_time = bad_clocks.first().map(BadClock::describe);
    let wrong_time = wrong_time.or_else(|| excess_drift(run.job.setup, outcome, run.options.drift_ppm, outcome.ended));
    report.excuse(&[STAMPS_BOUND_TIME, VERSIONS_VISIBLE], broken_trust);
    report.excuse(&[STAMPS_BOUND_TIME], wrong_time);
    report.evidence = run.details_if_requested(|| {
        json!({
            "stale_reads": anomalies.stale_reads.len(),
            "reversed_writes": anomalies.reversals.len(),
            "bad_clocks": bad_clocks.iter().take(LISTED_CLOCKS_MAX).map(BadClock::describe).collect::<Vec<_>>(),
        })
    });
}

fn judge_history(run: &RunView<'_, Server>, outcome: &Outcome, bad_clock: Option<&BadClock>) -> Finding {
    let history = history(&Server::history(run.options), run, &outcome.operations);
    let held_before = |bad: &&BadClock| !judge_linearizable(&truncate_history(&history, bad.at)).is_refuted();
    let reason = || match run.options.uncertainty {
        Uncertainty::Ignore => Some("the store ignores the error of its clocks".to_string()),
        _ => bad_clock.filter(held_before).map(BadClock::describe),
    };
    judge_linearizable(&history).unless_with(reason).unless(lost_disk(outcome))
}

fn judge_timestamps(
    run: &RunView<'_, Server>,
    outcome: &Outcome,
    anomalies: &Anomalies,
    bad_clock: Option<&BadClock>,
) -> Finding {
    let Some(Reversal { first, second, began, ended }) = anomalies.reversals.first() else { return Finding::default() };
    let evidence = format!(
        "the write of {} to key {} has the timestamp {:?}, but it began at {began}, after the write of {} to key {} was \
         acknowledged with the timestamp {:?}",
        second.value, second.key, second.stamp, first.value, first.key, first.stamp
    );
    let reason = match run.options.uncertainty {
        Uncertainty::CommitWait => bad_clock.filter(|bad| bad.at <= *ended).map(BadClock::describe),
        _ => Some("writes do not wait".to_string()),
    };
    Finding::violated(evidence).at(*began).unless(reason).unless(lost_disk(outcome))
}

fn judge_alarms(run: &RunView<'_, Server>, outcome: &Outcome, bad_clocks: &[BadClock]) -> Finding {
    for &(at, node, ref fact) in run.facts {
        let (action, clock) = match *fact {
            Fact::Alarm { clock } if clock.contains(Ns::of(at.0)) => ("distrusts a clock", clock),
            Fact::ReadClock { corrected: Some(clock), .. } if !clock.contains(Ns::of(at.0)) => ("uses a corrected clock", clock),
            _ => continue,
        };
        let (error, bound) = (clock.time.error_at(at), clock.error);
        let evidence = format!("at {at} on {node}: {node} {action} that is off by {error:?}, with a bound of {bound:?}");
        let bad_count = bad_clocks.partition_point(|bad| bad.at <= at);
        let outvoted = (bad_count > run.options.bad_clocks_max()).then(|| format!("{bad_count} clocks exceeded their bounds"));
        let reason = outvoted.or_else(|| excess_drift(run.job.setup, outcome, run.options.drift_ppm, at));
        return Finding::violated(evidence).at(at).on(node).unless(reason);
    }
    Finding::default()
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, Server>, outcome: &Outcome, anomalies: &Anomalies) -> Measurements {
    let Anomalies { read_count, write_count, ref stale_reads, ref reversals } = *anomalies;
    let restart_count = run.facts.iter().filter(|(_, _, fact)| matches!(fact, Fact::Restarted { .. })).count();
    let alarms = run.facts.iter().filter(|(_, _, fact)| matches!(fact, Fact::Alarm { .. }));
    let alarms: ChunkSet<(NodeId, Time)> = alarms.map(|(at, node, _)| (*node, *at)).collect();
    let detection_times = outcome.clock_bounds.iter().filter_map(|clock| {
        let broken = clock.broken?;
        alarms.range((clock.node, broken)..=(clock.node, Time::NEVER)).next().map(|(_, at)| *at - broken)
    });
    let last_reversal = reversals.last().filter(|_| run.options.uncertainty == Uncertainty::CommitWait).map(|last| last.began);
    let last_anomaly = stale_reads.last().copied().max(last_reversal).unwrap_or(Time::ZERO);
    /// Share of the answered reads that missed a write which was acknowledged before they began
    #[harm]
    share!("timestamp.stale_reads", ratio(stale_reads.len() as u64, read_count));
    /// Share of the answered writes whose timestamp is not above that of every write acknowledged before they began
    #[harm]
    share!("timestamp.reversed_writes", ratio(reversals.len() as u64, write_count));
    /// Restarts per answered read
    number!("timestamp.restarts", ratio(restart_count as u64, read_count));
    /// Times that a node found its clock beyond the bound
    count!("clock.alarms", alarms.len());
    /// The longest time from a clock first exceeding clocks.bound to its node's next alarm, among the nodes that raised one
    seconds!("clock.detection_time", detection_times.max().map(seconds));
    /// When the last stale read or, with commit wait, reversed write began; 0 if there was none
    seconds!("timestamp.last_anomaly", (read_count + write_count > 0).then(|| last_anomaly.seconds()));
}
