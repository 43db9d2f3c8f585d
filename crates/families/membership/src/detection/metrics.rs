//! The speed, the errors and the cost of a failure detector.

use super::timeline::{Crash, FalseSuspicion, Findings, Timeline};
use quorate::measurements::limits::since_last_fault;
use quorate::measurements::sent_counts_as_json;
use quorate::prelude::*;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::seconds;

const SECONDS_PER_HOUR: f64 = 3_600.0;
const ITEMS_SHOWN_MAX: usize = 10;

#[metrics(pub(crate) METRICS)]
pub(super) fn measure(timeline: &Timeline<'_>, outcome: &Outcome) -> MetricSet {
    let findings = &timeline.findings;
    let per_member_second = |amount: f64| (findings.member_seconds > 0.0).then(|| amount / findings.member_seconds);
    let false_suspicions = findings.false_suspicions.len() as f64;
    /// Longest time from a crash until no view lists the member; missing if a crash is not yet detected at the end
    seconds!("detection.time", longest(findings, |crash| crash.dropped_by_all));
    /// Longest time from a crash until some member suspects it
    seconds!("detection.first_suspicion", longest(findings, |crash| crash.first_suspicion));
    /// Times that a member's own detector suspected a member that was up, even if paused or cut off
    count!("detection.false_suspicions", false_suspicions);
    /// Times that a member was declared dead while it was up; a verdict that spreads by gossip counts once
    #[harm]
    count!("detection.false_convictions", findings.local_false_convictions + findings.shared_false_convictions.len());
    /// Bytes sent per member and second
    bytes!("membership.traffic", per_member_second(outcome.ledger.between_replicas().bytes as f64));
    /// Time from the last fault or heal until every view lists exactly the members that are up, and stays so
    seconds!(
        "membership.settled",
        since_last_fault(findings.correct_since.map(|since| seconds(since.since(outcome.faults().calm_since()))), outcome)
    );
    /// Longest time from a crash until some member declares it
    seconds!("detection.first_conviction", longest(findings, |crash| crash.first_conviction));
    /// False suspicions per member and hour
    number!("detection.false_per_member_hour", per_member_second(false_suspicions * SECONDS_PER_HOUR));
    /// Crashes after which the member returned, or all others crashed, before all had noticed
    #[harm]
    count!("detection.missed", findings.closed_crashes.iter().filter(|crash| crash.dropped_by_all.is_none()).count());
}

/// The longest time until a stage of detection, or `None` if a crash has yet to reach that stage.
fn longest(findings: &Findings, stage: fn(&Crash) -> Option<Nanos>) -> Option<f64> {
    let open: Vec<Nanos> = findings.open_crashes.values().map(stage).collect::<Option<_>>()?;
    findings.closed_crashes.iter().filter_map(stage).chain(open).max().map(seconds)
}

pub(super) fn evidence(timeline: &Timeline<'_>, outcome: &Outcome) -> serde_json::Value {
    let findings = &timeline.findings;
    let crashes = findings.closed_crashes.iter().chain(findings.open_crashes.values()).map(|crash| {
        json!({
            "member": format!("{:?}", crash.member),
            "at_sec": crash.at.seconds(),
            "suspected_after_sec": crash.first_suspicion.map(seconds),
            "convicted_after_sec": crash.first_conviction.map(seconds),
            "dropped_by_all_after_sec": crash.dropped_by_all.map(seconds),
        })
    });
    let suspicions = findings.false_suspicions.iter().map(|FalseSuspicion { at, observer, member, .. }| {
        json!({ "at_sec": at.seconds(), "observer": observer.to_string(), "member": format!("{member:?}") })
    });
    json!({
        "first_crashes": crashes.take(ITEMS_SHOWN_MAX).collect::<Vec<_>>(),
        "first_false_suspicions": suspicions.take(ITEMS_SHOWN_MAX).collect::<Vec<_>>(),
        "messages": sent_counts_as_json(&outcome.ledger),
    })
}
