//! The checks and metrics of a run of `outbox`.

use super::actor::OutboxNode;
use super::audit::Audit;
use super::message::{Event, Write};
use super::options::DATABASE;
use crate::service::verdicts::{first_down, unfinished};
use quorate::measurements::limits::loss;
use quorate::measurements::sent_counts_as_json;
use quorate::prelude::*;

const AT_LEAST_ONCE: CheckInfo =
    CheckInfo::new("at-least-once", "the consumers process the event of every committed write, and keep its effect");
const ONLY_COMMITTED: CheckInfo =
    CheckInfo::new("only-committed", "consumers process only events of committed writes, and no write commits twice");
const PROCESSED_ONCE: CheckInfo = CheckInfo::new("processed-once", "no event takes effect twice; promised only with deduplicate");
const ENTITY_ORDER: CheckInfo = CheckInfo::new(
    "entity-order",
    "the events of a key first take effect in the order of their commits; promised only with one request in flight",
);

pub(super) const CHECKS: &[CheckInfo] = &[AT_LEAST_ONCE, ONLY_COMMITTED, PROCESSED_ONCE, ENTITY_ORDER];

#[derive(Clone, Copy, Debug, Metric)]
pub(super) enum Measure {
    /// Events in one request to a consumer.
    #[metric("outbox.request_size")]
    RequestSize,
}

type Run<'a> = RunView<'a, OutboxNode>;

pub(super) fn report(run: &Run<'_>, report: &mut Report) {
    let options = run.options;
    let audit = Audit::new(options, &run.monitor.records);
    let uncommitted = audit.uncommitted.map(|write| format!("{write} was processed, but never committed"));
    let committed_twice = audit.committed_twice.map(|write| format!("{write} was committed twice"));
    let duplicate = audit.duplicates.first().map(|write| format!("{write} took effect twice"));
    let reordered =
        audit.reordered.first().map(|(write, later)| format!("{write} took effect after {later}, which committed later"));
    let lost_disk = audit.has_lost_disk.then_some("a consumer lost its disk");
    let verdicts = [
        (AT_LEAST_ONCE, judge_delivery(run, &audit)),
        (ONLY_COMMITTED, uncommitted.or(committed_twice).into_finding()),
        (PROCESSED_ONCE, duplicate.into_finding().unless((!options.deduplicate).then_some("deduplicate is off"))),
        (
            ENTITY_ORDER,
            reordered.into_finding().unless((options.max_in_flight > 1).then_some("max-in-flight is above 1").or(lost_disk)),
        ),
    ];
    report.judge_all(verdicts);
    report.add_metrics(measure(run, &audit, report));
    report.evidence = run.details_if_requested(
        || json!({ "consumer_count": options.consumers().len(), "messages": sent_counts_as_json(&report.outcome.ledger) }),
    );
}

fn judge_delivery(run: &Run<'_>, audit: &Audit) -> Finding {
    let options = run.options;
    let forgotten = audit.last_values.iter().find_map(|(key, value)| {
        let consumer = options.consumer_of(*key);
        let node = run.replicas[consumer.index()].as_ref().filter(|node| !node.io.awaits_disk())?;
        (node.consumer.values.get(key) != Some(value))
            .then(|| format!("{consumer} processed {value} at key {key} last, but lacks it"))
    });
    let needed_down_node = |write: &Write| {
        let consumer = options.consumer_of(write.key);
        first_down(run.replicas, [DATABASE, options.relay_of(consumer), consumer])
    };
    match audit.undelivered().min_by_key(|write| needed_down_node(write).is_some()) {
        Some(write) if forgotten.is_none() => {
            let (consumer, count) = (options.consumer_of(write.key), audit.undelivered().count());
            unfinished(
                format!("{write} committed, but {consumer} lacks its event ({count} missing in all)"),
                needed_down_node(write),
            )
        }
        _ => forgotten.into_finding(),
    }
}

#[metrics(pub(super) METRICS)]
fn measure(run: &Run<'_>, audit: &Audit, report: &Report) -> MetricSet {
    let (mut commit_times, mut lags) = (ChunkMap::new(), Waits::new(&report.outcome));
    for (time, _, fact) in run.facts {
        match fact {
            Event::Committed(write) => _ = commit_times.insert(write.operation, *time),
            Event::Processed(write) => {
                commit_times.remove(&write.operation).into_iter().for_each(|commit| lags.add(commit, Some(*time)))
            }
            Event::Deduplicated(_) | Event::Replayed | Event::Reset => {}
        }
    }
    lags.add_unfinished(commit_times.into_values());
    let undelivered_count = audit.undelivered().count();
    let events = Units::completed((audit.positions.len() - undelivered_count) as u64).and_undone(undelivered_count as u64);
    let [request_size, ..] = Measure::METRICS[Measure::RequestSize as usize];
    let sent_count = report.outcome.observations.get(request_size.name).map_or(0, |sizes| sizes.sum() as u64);
    /// Mean time from a commit until its event is first processed
    seconds!("outbox.lag", lags.mean());
    /// 99th percentile of the time from a commit until its event is first processed
    seconds!("outbox.lag_p99", lags.percentile(99));
    /// Events sent to consumers, with repeats, per committed event
    number!("outbox.sends", events.per_unit(sent_count));
    /// Committed events
    count!("outbox.events", audit.positions.len());
    /// Committed events that their consumer lacks at the end
    #[harm]
    count!("outbox.undelivered", loss(undelivered_count, &report.outcome));
    /// Repeated events that consumers dropped
    fact_count!("outbox.deduplicated", &report.outcome, "deduplicated");
    /// Repeated events that took effect again
    #[harm]
    count!("outbox.duplicates", audit.duplicates.len());
    /// Events that first took effect after a later one of their key
    #[harm]
    count!("outbox.reordered", audit.reordered.len());
}
