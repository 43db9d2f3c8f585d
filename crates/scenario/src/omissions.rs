//! The names and the words of the marks on single values. A note says what is amiss in the run, and what to change.

use crate::numbers::{count_with_noun, format_count, format_nanos};
pub use quorate_engine::omissions::{Limit, Omission, Share, ShareKind};
use quorate_engine::time::{Nanos, SECOND, seconds};
use serde_json::{Value, json};

/// In the order of their declaration, each with its name in JSON.
pub const LIMITS: [(Limit, &str, &str); 22] = [
    (Limit::LowerBound, "lower-bound", "the run ended first, so this is too low; raise duration, or end the faults"),
    (Limit::LargestSample, "estimate", "the samples may have missed a peak; lower monitoring.interval"),
    (Limit::RarelyIdle, "rarely-idle", "too little rest to tell work from idle traffic; let the run go on after the work"),
    (Limit::ClientsPaused, "clients-paused", "too low if the outage outlasted the requests; keep asking until service is back"),
    (Limit::DeclinedUpdates, "declined-updates", "overdrafts and no votes count as unserved; send updates that can commit"),
    (Limit::TooManyOverwrites, "too-many-overwrites", "too many overwrites; name spread(since = request) in [measures]"),
    (
        Limit::UnseenUpdates,
        "unseen-updates",
        "the states do not show single updates; define applied_requests in a class, or held_updates in a library",
    ),
    (Limit::OverlappedUpdates, "overlapped-updates", "probes cannot time the updates that overlapped; space them out"),
    (Limit::UnknownCauses, "unknown-causes", "only an estimate, because probes decide what is work; compare messages.total too"),
    (Limit::HeldBack, "held-back", "a fault that lasts to the end may only hold this back; let it end"),
    (Limit::LastFaultOnly, "last-fault-only", "only the last fault or repair counts; see failover.time and catchup.time"),
    (Limit::EndedQuiet, "ended-quiet", "the last event came before the end of the duration; see ops.goodput"),
    (Limit::NoSuccess, "no-success", "no operation that this is about succeeded; check the workload and the faults"),
    (Limit::NoInterval, "no-interval", "the protocol has no rounds, so these are seconds; see convergence.time"),
    (Limit::ReadsDiffer, "reads-differ", "the replicas still read different values at the end; add a slow read"),
    (Limit::NewChains, "new-chains", "after a loss, a timeout may have restarted the count; see op.latency"),
    (Limit::StateMovesOn, "state-moves-on", "blocks without requests count too; compare at the same load and duration"),
    (Limit::CutOffLeader, "cut-off-leader", "a leader that was cut off counts as running; see failover.leader"),
    (Limit::OneLeader, "one-leader", "only one of several leaders counts; see failover.time"),
    (Limit::NamedLinks, "omits-named-links", "the links of network.links do not count; select them by their names"),
    (Limit::ByReplica, "by-replica", "selected by the replica that answered; for the place of the client, write client = …"),
    (Limit::EarlierDefinition, "earlier-definition", "an earlier release measured this in another way; run it again"),
];

/// Likewise. The words follow a percentage.
pub const SHARES: [(ShareKind, &str, &str); 4] = [
    (ShareKind::UndoneWork, "undone-work", "of the work was aborted or not completed; see cost.messages and availability"),
    (ShareKind::Refusals, "includes-refusals", "of the operations that it divides by were refused; see cost.messages"),
    (ShareKind::IdleTraffic, "includes-idle", "of the traffic was idle, and counts too; see cost.messages"),
    (ShareKind::Repairs, "omits-repairs", "of the messages repaired losses, and do not count; see cost.messages"),
];

pub fn to_json(omission: Omission) -> Value {
    match omission {
        Omission::UpperBound(resolution) => json!({ "is": "upper-bound", "resolution": seconds(resolution) }),
        Omission::UnfinishedWaits { count, total, oldest } => {
            json!({ "is": "partial", "unfinished": count, "waits": total, "oldest": oldest.map(seconds) })
        }
        Omission::Share(Share { kind, count, total }) => json!({ "is": SHARES[kind as usize].1, "count": count, "of": total }),
        Omission::Limit(limit) => json!({ "is": LIMITS[limit as usize].1 }),
    }
}

/// A name that this release no longer has stands for an earlier definition.
pub fn from_json(stored: &Value) -> Option<Omission> {
    let time = |key: &str| stored[key].as_f64().map(|seconds| libm::round(seconds * SECOND as f64) as Nanos);
    let name = stored["is"].as_str()?;
    Some(match (name, SHARES.iter().find(|(_, known, _)| *known == name)) {
        ("upper-bound", _) => Omission::UpperBound(time("resolution")?),
        ("partial", _) => {
            let (count, total) = (stored["unfinished"].as_u64()?, stored["waits"].as_u64()?);
            Omission::UnfinishedWaits { count, total, oldest: time("oldest") }
        }
        (_, Some(&(kind, ..))) => {
            Omission::Share(Share { kind, count: stored["count"].as_u64()?, total: stored["of"].as_u64()? })
        }
        _ => {
            let known = LIMITS.iter().find(|(_, known, _)| *known == name);
            Omission::Limit(known.map_or(Limit::EarlierDefinition, |(limit, ..)| *limit))
        }
    })
}

pub fn note_on(omission: Omission) -> String {
    match omission {
        Omission::UpperBound(resolution) => {
            format!("up to {} too high; read or probe more often", format_nanos(resolution))
        }
        Omission::UnfinishedWaits { count, total, oldest } => {
            let age = oldest.map_or_else(String::new, |age| format!(", after up to {}", format_nanos(age)));
            let waits = count_with_noun(total, "wait");
            format!("{} of {waits} had not ended{age}; let the run go on after the work and the faults", format_count(count))
        }
        // This rounds down, so that 100 % means all.
        Omission::Share(Share { kind, count, total }) => {
            format!("{} % {}", u128::from(count) * 100 / u128::from(total.max(1)), SHARES[kind as usize].2)
        }
        Omission::Limit(limit) => LIMITS[limit as usize].2.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_mark_loads_as_it_was_stored() {
        let shares = SHARES.map(|(kind, ..)| Omission::Share(Share { kind, count: 1, total: 3 }));
        let times = [Omission::UpperBound(123_456_789), Omission::UnfinishedWaits { count: 1, total: 3, oldest: Some(7) }];
        for omission in LIMITS.map(|(limit, ..)| Omission::Limit(limit)).into_iter().chain(shares).chain(times) {
            assert_eq!(from_json(&to_json(omission)), Some(omission));
        }
        assert_eq!(from_json(&json!({ "is": "omits-cut-off" })), Some(Omission::Limit(Limit::EarlierDefinition)));
    }
}
