//! The checks, metrics and evidence of a run of `tao`.

use super::actor::TaoNode;
use super::layout::Region;
use crate::caching::audit::{Access, Audit, COHERENT, INVALIDATED, WRITES_KEPT, describe};
use crate::caching::level::Level;
use crate::caching::metrics;
use quorate::judge::READS_WERE_WRITTEN;
use quorate::judge::unless_held;
use quorate::prelude::*;

const READ_YOUR_WRITES: CheckInfo = CheckInfo::new(
    "read-your-writes",
    "a client reads its acknowledged writes or newer ones; promised only at the follower through which it wrote",
);

pub(super) const CHECKS: &[CheckInfo] = &[READ_YOUR_WRITES, INVALIDATED, COHERENT, WRITES_KEPT, READS_WERE_WRITTEN];

type Run<'a> = RunView<'a, TaoNode>;

pub(super) fn report(run: &Run<'_>, report: &mut Report) {
    let audit = Audit::new(run, report, run.monitor);
    let regions = &run.options.layout.regions;
    let missed = find_missed_writes(&audit, |access| Some(access.client));
    let missed_at_follower = find_missed_writes(&audit, |access| Some((access.client, access.node?)));
    let (first_missed, excuse) = match missed_at_follower.first() {
        Some(first) => (Some(first), (!run.options.track_writes).then_some("track-writes is off")),
        None => (missed.first(), Some("the client changed its follower")),
    };
    let evidence = first_missed.map(|(read, write)| {
        let value = describe(write.value);
        read.violation(&format!(", which is older than its own write of {value}, acknowledged at {}", write.completed))
    });
    let is_database_down = regions.iter().any(|region| run.replicas[region.database().index()].is_none());
    report.judge_all([
        (READ_YOUR_WRITES, unless_held(evidence.into_finding(), excuse)),
        (INVALIDATED, audit.judge_invalidations()),
        (
            COHERENT,
            unless_held(
                judge_copies(run, &audit),
                is_database_down.then_some("a database is down at the end").or(quorate::judge::byzantine_node(&report.outcome)),
            ),
        ),
        (WRITES_KEPT, audit.judge_writes()),
    ]);
    report.judge(READS_WERE_WRITTEN, audit.judge_reads());
    report.add_metrics(measure(run, &audit, missed.len(), report));
    let describe_region = |(index, region): (usize, &Region)| {
        json!({
            "is_master": index == 0 || run.options.spread_masters,
            "database": region.database().0,
            "leaders": (0..run.options.leaders).map(|key| region.leader(key).0).collect::<Vec<_>>(),
            "follower_count": region.nodes.len(),
        })
    };
    report.evidence =
        run.details_if_requested(|| json!({ "regions": Vec::from_iter(regions.iter().enumerate().map(describe_region)) }));
}

#[metrics(pub(super) METRICS)]
fn measure(run: &Run<'_>, audit: &Audit<'_>, missed_count: usize, report: &Report) -> MetricSet {
    group!(metrics::METRICS, metrics::measure(run, audit, report));
    /// Reads that returned an older version than their client had written, at any follower
    #[harm]
    count!("tao.own_writes_missed", missed_count);
}

/// Pairs each read with the newest earlier write of its session, if the read returned an older version.
fn find_missed_writes<'a, S: Ord>(audit: &'a Audit<'_>, session_of: fn(&Access) -> Option<S>) -> Vec<(&'a Access, &'a Access)> {
    let acknowledgements = audit.writes.iter().map(|write| (write.event_numbers.1, true, write));
    let mut events: Vec<_> = acknowledgements.chain(audit.reads.iter().map(|read| (read.event_numbers.0, false, read))).collect();
    events.compact_sort_by_key(|(number, ..)| *number);
    let mut newest_writes: ChunkMap<(S, u32), &Access> = ChunkMap::new();
    let mut missed = Vec::new();
    for (_, is_write, access) in events {
        let Some(place) = session_of(access).map(|session| (session, access.key)) else { continue };
        match newest_writes.get(&place).filter(|write| write.version > access.version) {
            Some(write) if !is_write => missed.push((access, *write)),
            None if is_write => _ = newest_writes.insert(place, access),
            _ => {}
        }
    }
    missed
}

fn judge_copies(run: &Run<'_>, audit: &Audit<'_>) -> Finding {
    let cached = run.live().flat_map(|(id, node)| node.caches.iter().flat_map(Level::rows).map(move |copy| (id, copy)));
    let databases = run.live().filter(|(id, _)| run.options.layout.region_of(NodeId(*id)).database() == NodeId(*id));
    let stored = databases.flat_map(|(id, node)| audit.rows.keys().map(move |key| (id, (*key, node.database.row(*key)))));
    audit.judge_copies(stored.chain(cached), &run.live().flat_map(|(_, node)| node.feed.pending_keys()).collect())
}
