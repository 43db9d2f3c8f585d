//! Judges a run of `multi-region` by its clients' operations. Every property is checked, and the options decide whether a
//! violation fails the run.

use super::actor::Replica;
use super::message::Fact;
use super::options::{Merge, Writes};
use super::write_order::{Scope, Write, WriteOrder};
use crate::client_calls::ClientCall;
use crate::staleness;
use crate::sums::{COUNTED_ONCE, Stage, Sums};
use quorate::judge::Status;
use quorate::judge::measuring::unless_measuring;
use quorate::judge::{self, LINEARIZABLE};
use quorate::machine::Response;
use quorate::measurements::{mean, mean_of};
use quorate::prelude::*;

const REGIONAL_READS: CheckInfo = CheckInfo::new(
    "regional-reads",
    "a read returns only what was written, and reflects every write that its own replica had acknowledged",
);
const GLOBAL_READS: CheckInfo = CheckInfo::new("global-reads", "a read reflects every write that any replica had acknowledged");
pub(super) const CHECKS: &[CheckInfo] = &[REGIONAL_READS, GLOBAL_READS, LINEARIZABLE, COUNTED_ONCE];

const NO_OVERLAP: &str = "a read need not meet a replica that has the write";

type Run<'a> = RunView<'a, Replica>;

pub(super) fn report(run: &RunView<'_, Replica>, report: &mut Report) {
    let calls = ClientCall::list(run.client_calls, &report.outcome);
    if run.options.merge == Merge::Crdt {
        judge_counters(run, &calls, report)
    } else {
        judge_registers(run, &calls, report)
    }
    report.evidence = run.details_if_requested(|| {
        let held = |name: &str| report.checks.has(name, Status::Held);
        json!({
            "architecture": "active_active",
            "writes": { "latency_ms": latency_sec(&calls, true).map(|sec| sec * 1e3), "coordination": run.options.writes != Writes::Local },
            "reads": { "latency_ms": latency_sec(&calls, false).map(|sec| sec * 1e3), "corrected": corrected_share(run) },
            "conflict_resolution": run.job.options.choice("merge"),
            "observed": {
                "read_your_writes_within_region": held(REGIONAL_READS.name),
                "read_your_writes_across_regions": held(GLOBAL_READS.name),
                "converged": held("converges"),
            },
        })
    });
}

fn judge_counters(run: &RunView<'_, Replica>, calls: &[ClientCall<'_>], report: &mut Report) {
    let sums = Sums::of(calls);
    let regional = sums.find_wrong_read(calls, |key, call| sums.local_for(key, call));
    let global = sums.find_wrong_read(calls, |key, call| sums.before(key, Stage::Acknowledged, call.invoked));
    report.judge_all([
        (REGIONAL_READS, regional.into_finding()),
        (GLOBAL_READS, global.into_finding().unless((!run.options.quorums_overlap()).then_some(NO_OVERLAP))),
        (LINEARIZABLE, Finding::not_judged("replicas see the additions to a counter in different orders")),
        (COUNTED_ONCE, sums.check_final_sums(run, |replica, key| replica.values.sum(key))),
    ]);
    report.add_metrics(measure(run, calls, None, &sums.read_ages(calls), report));
}

fn judge_registers(run: &RunView<'_, Replica>, calls: &[ClientCall<'_>], report: &mut Report) {
    let options = run.options;
    let history = quorate::history::history(&Replica::history(options), run, &report.outcome.operations);
    let wall_clock = (options.merge == Merge::LwwWallClock).then_some("wall clocks order the writes");
    let not_global = wall_clock.or((!options.quorums_overlap()).then_some(NO_OVERLAP));
    let has_retry = calls.iter().any(|call| call.request.may_change_state() && call.replica.is_none());
    let not_linearizable = not_global
        .or((!options.is_linearizable()).then_some("local reads see a write at different times"))
        .or(has_retry.then_some("a client repeated a write, which may then take effect twice"));

    let writes = WriteOrder::of(calls);
    let first_miss = |scope| {
        calls
            .iter()
            .find_map(|read| Some(Finding::violated(describe_miss(read, writes.missed_by(read, scope)?)).at(read.invoked)))
            .into_finding()
    };
    let unwritten = quorate_check::linearizable::judge_written_values(&history).into_finding();
    report.judge_all([
        (REGIONAL_READS, unwritten.or_else(|| first_miss(Scope::Region).unless(wall_clock))),
        (GLOBAL_READS, first_miss(Scope::World).unless(not_global)),
        (LINEARIZABLE, judge::unless_held(unless_measuring(run.job, || judge::judge_linearizable(&history)), not_linearizable)),
        (COUNTED_ONCE, Finding::not_judged("the keys are registers")),
    ]);
    let lost = calls.iter().filter_map(|read| writes.missed_by(read, Scope::Region)).map(|write| write.value);
    let lost_count = lost.collect::<ChunkSet<u64>>().len();
    report.add_metrics(measure(run, calls, Some(lost_count), &staleness::read_ages(&history), report));
}

#[metrics(pub(super) METRICS)]
fn measure(run: &Run<'_>, calls: &[ClientCall<'_>], lost: Option<usize>, ages: &[Option<Nanos>], report: &Report) -> MetricSet {
    /// Mean latency of the answered writes
    latency!("region.write_latency", latency_sec(calls, true));
    /// Mean latency of the answered reads
    latency!("region.read_latency", latency_sec(calls, false));
    /// Share of the confirmed reads whose result differs from the tentative, local one
    share!("region.corrected_reads", corrected_share(run));
    /// Acknowledged writes to a register after which their own replica still returned a value that it had shown before
    #[harm]
    count!("region.lost_writes", lost);
    group!(staleness::METRICS, staleness::measure(run.job, ages, report));
}

fn latency_sec(calls: &[ClientCall<'_>], is_write: bool) -> Option<f64> {
    mean(calls.iter().filter(|call| call.request.may_change_state() == is_write).filter_map(ClientCall::latency_sec))
}

fn corrected_share(run: &Run<'_>) -> Option<f64> {
    mean_of(run.facts.iter().map(|(_, _, fact)| matches!(fact, Fact::Corrected { .. })))
}

fn describe_miss(read: &ClientCall<'_>, missed: Write) -> String {
    let result = if let Some(Response::Value(Some(value))) = read.response {
        format!("the older value {value}")
    } else {
        "nothing".to_string()
    };
    let Write { key, value, replica, completed, .. } = missed;
    format!(
        "{replica} acknowledged the write of {value} to key {key} at {completed}, but a read at {} returned {result}",
        read.invoked
    )
}
