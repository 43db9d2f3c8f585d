//! Checks that a serial read settles the writes that timed out before it: either the read shows such a write, or the write never
//! takes effect. Linearizability does not demand this, because it lets a write without an answer take effect at any later time.
//!
//! A client may give up while its coordinator goes on, so a write counts as timed out only after its last proposal.

use super::actor::Node;
use super::checks::describe;
use super::key_history::{Access, KeyHistory};
use super::promises::Excuse;
use quorate::judge::without_promise;
use quorate::prelude::*;

pub(super) const SERIAL_READS_SETTLE: CheckInfo = CheckInfo::new(
    "serial-reads-settle",
    "a write through Paxos that timed out never appears after a later serial read, or failed compare-and-set, has missed it",
);

pub(super) fn judge(run: &RunView<'_, Node>, keys: &[KeyHistory<'_>], excuse: Excuse) -> Finding {
    let is_serial = |access: &&Access<'_>| run.options.serial_quorum(access.request).is_some();
    let (mut case_count, mut violation) = (0, None);
    for key in keys {
        let serial_reads: Vec<&Access<'_>> = key.reads.iter().filter(is_serial).collect();
        if serial_reads.is_empty() {
            continue;
        }
        let last_reads: ChunkMap<Option<u64>, &Access<'_>> = key.reads.iter().map(|read| (read.values()[0], read)).collect();
        let removal_count = key.writes.iter().filter(|write| write.request.value().is_none()).count();
        for write in key.writes.iter().filter(|write| write.response.is_none()) {
            let Some(proposed_at) = run.monitor.of(write.operation).and_then(|traffic| traffic.proposed_at) else { continue };
            let (value, first) = (write.request.value(), serial_reads.partition_point(|read| read.invoked <= proposed_at));
            // A read of nothing does not tell which of several removals it shows.
            if first == serial_reads.len() || value.is_none() && removal_count > 1 {
                continue;
            }
            case_count += 1;
            let Some(shown) = last_reads.get(&value).filter(|shown| value.is_some() || is_serial(shown)) else { continue };
            // A plain read may be stale, so it proves something only if the serial read returned an older value.
            let has_missed = |read: &&&Access<'_>| {
                let is_conclusive = is_serial(shown) || key.is_newer(write, read.values(), read.end);
                read.end < shown.begin && read.values() != [value] && is_conclusive
            };
            if let Some(read) = serial_reads[first..].iter().take_while(|read| read.begin < shown.begin).find(has_missed) {
                violation.get_or_insert_with(|| describe_late_write(key.key, write, read, shown));
            }
        }
    }
    if case_count == 0 {
        return Finding::not_judged("no serial read followed a write through Paxos that timed out");
    }
    excuse.into_iter().fold(violation.into_finding().with_cases(case_count), without_promise)
}

fn describe_late_write(key: u32, write: &Access<'_>, missing: &Access<'_>, showing: &Access<'_>) -> String {
    let name = write.request.value().map_or("the removal".to_string(), |value| format!("the write of {value}"));
    format!(
        "key {key}: {name} began at {} and timed out; the serial read at {} then returned {}, but the read at {} returned {}",
        write.invoked,
        missing.invoked,
        describe(missing.values()),
        showing.invoked,
        describe(showing.values())
    )
}
