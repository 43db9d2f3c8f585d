//! Finds out whether, and when, a run broke a detector's assumptions about links, hosts and clocks.

use crate::timing::describe_drift;
use quorate::liveness::drift_ppb_max;
use quorate::prelude::*;
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::{Link, Setup};
use quorate_engine::time::format_duration;
use quorate_engine::topology::Topology;

/// A reason why a message may have missed the `latency_limit` outside the disturbed periods.
pub(super) fn find_lateness(setup: &Setup, outcome: &Outcome, latency_limit: Nanos) -> Option<String> {
    if latency_limit == 0 {
        return Some("the timeout can expire between two heartbeats".to_string());
    }
    let has_shared_links = !setup.network.shared_links.is_empty();
    if !setup.hosts.is_empty() || has_shared_links || setup.network.links.iter().any(|link| link.bandwidth.is_some()) {
        return Some("messages can wait in queues".to_string());
    }
    if setup.network.topology != Topology::Mesh || !setup.network.changes.is_empty() {
        return Some("the network is not a fixed full mesh".to_string());
    }
    if let Some(reason) = describe_drift(drift_max(setup, outcome)) {
        return Some(reason);
    }
    // The ledger's maximum includes the delays that faults added, so the links' own bound is more useful after such faults.
    let was_degraded = outcome.strikes.iter().any(|record| record.messages_changed > 0);
    let latency = latency_bound(setup).filter(|_| was_degraded).or_else(|| outcome.ledger.delays().quantile(1.0)).unwrap_or(0);
    (latency >= latency_limit).then(|| format!("a latency of {} is too long for these options", format_duration(latency)))
}

fn latency_bound(setup: &Setup) -> Option<Nanos> {
    let settings = &setup.settings;
    let adds_delays = settings.ordered_links || !settings.ordered_classes.is_empty() || !settings.delays_by_kind.is_empty();
    let adds_delays = adds_delays || setup.network.has_tcp();
    let bound = |link: &Link| match link.latency {
        Distribution::Constant { ns } | Distribution::Uniform { high_ns: ns, .. } if link.reordering.is_none() => Some(ns),
        _ => None,
    };
    setup.network.links.iter().try_fold(0, |longest, link| Some(bound(link)?.max(longest))).filter(|_| !adds_delays)
}

/// The largest fraction by which a clock ran fast or slow.
pub(crate) fn drift_max(setup: &Setup, outcome: &Outcome) -> f64 {
    drift_ppb_max(setup, outcome, Time::NEVER) as f64 / 1e9
}
