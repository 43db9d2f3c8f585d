//! The work of links, hosts and disks, and the queues before them.

use super::counted;
use crate::meaning::{Kind, Meaning};
use crate::metric::{Metric, Prominence};
use quorate_engine::time::seconds;
use quorate_harness::measurements::limits::until_last_event;
use quorate_harness::metric_info::{MetricInfo, Nature};

const LOAD: Meaning = Meaning::of(Kind::Other);
const QUEUE: Meaning = LOAD.in_every_run();
const DISK: Meaning = Meaning::of(Kind::Cost).in_every_run();

pub(super) const METRICS: &[Metric] = &[
    Metric::of_number(MetricInfo::seconds("links.wait_mean", "Mean total time that a message was queued at rate-limited network interfaces and links"), QUEUE, |run| run.outcome.link_waits.mean_s().or(Some(0.0))).minor(),
    Metric::of_number(MetricInfo::seconds("links.wait_max", "Longest time that a message was queued at one rate-limited network interface or link"), QUEUE, |run| Some(seconds(run.outcome.link_waits.longest))).minor(),
    Metric::of_number(MetricInfo::ratio("links.utilisation", "Share of the measurement window during which the busiest rate-limited link or network interface was sending"), LOAD, |run| run.window.utilisation(&run.outcome.link_load)).minor().beside_verdicts().labelled("utilisation of the busiest link"),
    Metric::of_number(MetricInfo::seconds("hosts.wait_mean", "Mean time that a message or request waited in the inbox of a host with a processing time"), QUEUE, |run| run.outcome.host_waits.mean_s().or(Some(0.0))).minor(),
    Metric::of_number(MetricInfo::seconds("hosts.wait_max", "Longest time that a message or request waited in the inbox of a host with a processing time"), QUEUE, |run| Some(seconds(run.outcome.host_waits.longest))).minor(),
    Metric::of_number(MetricInfo::harm(Nature::Count, "hosts.overrun", "Number of times that a host crashed because its inbox was full"), QUEUE, |run| counted(run.outcome.overflows)).minor(),
    Metric::of_value(MetricInfo::ratio("hosts.busy_max", "Share of the run during which the busiest host was processing"), QUEUE, |run, _| {
        let busy = run.outcome.busiest_host.map_or(0, |(_, busy)| busy);
        until_last_event(busy as f64 / run.outcome.ended.0.max(1) as f64, run.outcome).into()
    }).minor().labelled("busy time of the busiest host"),
    Metric::of_number(MetricInfo::ratio("hosts.utilisation", "Share of the measurement window during which the busiest host was processing messages or, if that took longer, signatures"), LOAD, |run| run.window.utilisation(run.window.host_load())).minor().beside_verdicts().labelled("utilisation of the busiest host"),
    Metric::of_number(MetricInfo::count("disk.forced_writes", "Forced writes (fsync) to disk"), DISK, |run| counted(run.outcome.ledger.forced_writes)).shown(Prominence::IfPresent).labelled("forced writes"),
    Metric::of_number(MetricInfo::seconds("disk.wait_mean", "Mean time that a forced write queued behind earlier writes, on disks with a write time"), DISK, |run| run.outcome.disk_waits.mean_s().or(Some(0.0))).minor(),
    Metric::of_number(MetricInfo::seconds("disk.wait_max", "Longest time that a forced write queued behind earlier writes, on a disk with a write time"), DISK, |run| Some(seconds(run.outcome.disk_waits.longest))).minor(),
    Metric::of_number(MetricInfo::count("disk.records", "Records appended to disks"), DISK, |run| counted(run.outcome.disks.records)).minor(),
    Metric::of_number(MetricInfo::bytes("disk.bytes", "Size of the records appended to disks, including a header of 12 bytes each"), DISK, |run| counted(run.outcome.disks.bytes)).minor(),
    Metric::of_number(MetricInfo::count("disk.refused", "Records rejected because the disk was full"), DISK, |run| counted(run.outcome.disks.refused)).minor(),
    Metric::of_number(MetricInfo::count("disk.records_lost", "Records lost to crashes, corruption and wiped disks. For real servers: unsynced changes to files that power failures lost"), DISK, |run| counted(run.outcome.disks.records_lost)).minor(),
    Metric::of_number(MetricInfo::count("disk.torn_found", "Records that recovery could not read because a crash had truncated them"), DISK, |run| counted(run.outcome.disks.torn)).minor(),
    Metric::of_number(MetricInfo::count("disk.corrupt_found", "Records that recovery could not read because of flipped bits"), DISK, |run| counted(run.outcome.disks.corrupt)).minor(),
];
