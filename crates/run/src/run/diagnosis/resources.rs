//! Finds the disks, hosts and links that limited a run.

use super::options::TunedOptions;
use super::{Diagnosis, Symptom, fails_without_faults, has_faults};
use crate::run::RunReport;
use crate::value::Overloaded;
use quorate_engine::NodeId;
use quorate_engine::NodeSet;
use quorate_engine::collections::CompactSort;
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::meter::InboundQueue;
use quorate_engine::setup::HostGroup;
use quorate_engine::time::{Nanos, seconds};
use quorate_harness::options::Tuning;
use quorate_scenario::expect::RunResults;
use quorate_scenario::metrics::analysis::window::busiest_queue;
use quorate_scenario::numbers::{format_count, format_nanos};

const NODES_LISTED_MAX: usize = 3;
const UTILISATION_MIN: f64 = 0.9;
/// At this load, random arrivals wait twice as long as a write takes.
const DISK_UTILISATION_MIN: f64 = 0.8;
/// Of the messages that a queue has served.
const DROPPED_SHARE_MIN: f64 = 0.05;
/// Fewer jobs are a burst, and no load.
const JOBS_MIN: u64 = 20;

fn has_fault(run: &RunReport<'_>, impairment: Impairment) -> bool {
    run.outcome.faults().episodes().iter().any(|episode| episode.impairment == impairment)
}

fn is_overloaded(run: &RunReport<'_>) -> bool {
    run.metric(Overloaded::METRIC) == Some(1.0)
}

pub(super) fn full_disks(run: &RunReport<'_>, options: &TunedOptions<'_>) -> Option<Diagnosis> {
    let mut stops: Vec<_> = run.outcome.full_disk_stops.iter().collect();
    if stops.is_empty() {
        return None;
    }
    stops.compact_sort_by_key(|(_, at)| **at);
    let listed = stops.iter().take(NODES_LISTED_MAX).map(|(node, at)| format!("{node} at {}", format_nanos(at.0)));
    let mut text = format!("stopped {}", listed.collect::<Vec<_>>().join(", "));
    if stops.len() > NODES_LISTED_MAX {
        text += &format!(" and {} more", format_count((stops.len() - NODES_LISTED_MAX) as u64));
    }
    if run.plan.disks.iter().all(|disks| disks.capacity_bytes.is_none()) {
        let diagnosis = Diagnosis::new(Symptom::FullDisk, text + ", after the fault full-disk", Vec::new());
        return Some(Diagnosis { is_expected: run.plan.nemesis.is_some(), ..diagnosis });
    }
    text += ", for lack of disks.capacity";
    if has_fault(run, Impairment::FullDisk) {
        text += " or after the fault full-disk";
    }
    Some(options.with_cure(Tuning::FreesDisk, Diagnosis::new(Symptom::FullDisk, text, vec!["disks.capacity".into()])))
}

/// With group commit a disk is always busy and still keeps up. Without it, writes queue at the disk or within the protocol.
pub(super) fn busy_disk(run: &RunReport<'_>, options: &TunedOptions<'_>) -> Option<Diagnosis> {
    let (node, disk) = run.outcome.slowest_disk.filter(|(_, disk)| disk.writes >= JOBS_MIN)?;
    let (wait, time) = (disk.waited / disk.writes, disk.busy / disk.writes);
    let window: Nanos = run.outcome.host_load.periods.iter().map(|(from, until)| until.since(*from)).sum();
    let is_saturated = window > 0 && disk.busy as f64 >= DISK_UTILISATION_MIN * window as f64;
    let do_clients_wait = run.metric("op.latency").is_some_and(|latency| latency > 3.0 * seconds(time));
    let has_stalls = run.metric("op.latency").is_some_and(|latency| latency < 2.0 * seconds(disk.longest));
    let detail = if wait / 2 > time {
        format!("waits {} for others", format_nanos(wait))
    } else if is_saturated && do_clients_wait && !options.cures(Tuning::GroupCommit).is_empty() {
        "operations queue for one each".to_string()
    } else if is_saturated && has_stalls && (is_overloaded(run) || fails_without_faults(run)) {
        format!("the longest took {}", format_nanos(disk.longest))
    } else {
        return None;
    };
    let text = format!("the disk of {node}: a forced write takes {} (disks.sync), and {detail}", format_nanos(time));
    let diagnosis = options.with_cure(Tuning::GroupCommit, Diagnosis::new(Symptom::BusyDisk, text, vec!["disks.sync".into()]));
    Some(Diagnosis { is_expected: has_fault(run, Impairment::SlowDisk), ..diagnosis })
}

pub(super) fn busy_host(run: &RunReport<'_>) -> Option<Diagnosis> {
    let share = describe_saturation(run, "hosts.utilisation")?;
    let loads = [(&run.outcome.signature_load, true), (&run.outcome.host_load, false)];
    let queues = loads.into_iter().filter_map(|(load, is_signing)| Some((busiest_queue(load)?, is_signing)));
    let (queue, is_signing) = queues.max_by_key(|(queue, _)| queue.busy)?;
    let keys = if is_signing { Vec::new() } else { keys_of_processor(run, queue.node) };
    // Sends do not count as served.
    let may_be_sending = keys.iter().any(|key| key.starts_with("hosts.send"));
    let cause =
        if is_signing { "with signatures (sign-time, verify-time)".to_string() } else { format!("({})", keys.join(", ")) };
    let text = format!("the host of {} {share} {cause}", queue.node);
    (queue.served >= JOBS_MIN || may_be_sending).then(|| Diagnosis::new(Symptom::BusyHost, text, keys))
}

/// The keys that give a node's processor work.
fn keys_of_processor(run: &RunReport<'_>, node: NodeId) -> Vec<String> {
    let plain = HostGroup::plain(NodeSet::one(node));
    let hosts = run.plan.hosts.iter().find(|hosts| hosts.nodes.contains(node)).unwrap_or(&plain);
    let has_service = hosts.service.as_ref().is_some_and(|service| service.distribution().mean() > 0.0)
        || run.plan.hosts.iter().any(|hosts| !hosts.services_by_kind.is_empty());
    let keys = [
        ("hosts.service", has_service || !hosts.has_transfer_time()),
        ("hosts.service-per-byte", hosts.service_per_byte.is_some()),
        ("hosts.send", hosts.send.is_some()),
        ("hosts.send-per-byte", hosts.send_per_byte.is_some()),
    ];
    keys.into_iter().filter(|(_, applies)| *applies).map(|(key, _)| key.to_string()).collect()
}

pub(super) fn busy_link(run: &RunReport<'_>) -> Option<Diagnosis> {
    let load = &run.outcome.link_load;
    let saturated = busiest_queue(load).zip(describe_saturation(run, "links.utilisation"));
    // Bursts can overflow the queue of a link that is idle most of the time.
    let overflowing = || {
        let queue = load.queues.iter().max_by_key(|queue| queue.dropped)?;
        // A queue that is smaller than a message drops it even on an idle link.
        let is_often = queue.dropped >= JOBS_MIN || queue.dropped > queue.served;
        let overflows = is_often && queue.dropped as f64 >= DROPPED_SHARE_MIN * queue.served as f64;
        overflows.then(|| (queue, format!("dropped {} messages at its full queue", format_count(queue.dropped))))
    };
    let (queue, detail) = saturated.or_else(overflowing)?;
    let (subject, key) = match (queue.inbound, queue.to) {
        (Some(InboundQueue::SharedLink(index)), _) => {
            let link = &run.plan.links.shared_links[index as usize];
            (format!("the shared link {}", link.name), link.key)
        }
        (Some(InboundQueue::Ingress), _) => (format!("the incoming interface of {}", queue.node), "hosts.ingress"),
        (None, Some(to)) => (format!("the link from {} to {to}", queue.node), "network.bandwidth"),
        (None, None) => (format!("the network interface of {}", queue.node), "hosts.egress"),
    };
    Some(Diagnosis::new(Symptom::BusyLink, format!("{subject} {detail} ({key})"), vec![key.into()]))
}

/// For an overload that no resource explains.
pub(super) fn full_pipeline(run: &RunReport<'_>, options: &TunedOptions<'_>) -> Option<Diagnosis> {
    if !options.declares(Tuning::InFlightLimit) || !is_overloaded(run) {
        return None;
    }
    let (keys, words) = Some(options.in_effect(Tuning::InFlightLimit)).filter(|(keys, _)| !keys.is_empty())?;
    let text = format!("no disk, host or link has a backlog; the work in flight is limited by {}", words.join(" and "));
    Some(Diagnosis { is_expected: has_faults(&run.outcome), ..Diagnosis::new(Symptom::FullPipeline, text, keys) })
}

fn describe_saturation(run: &RunReport<'_>, metric: &str) -> Option<String> {
    let utilisation = run.metric(metric).filter(|utilisation| *utilisation >= UTILISATION_MIN)?;
    Some(format!("is {} % busy", libm::round(utilisation * 100.0)))
}
