//! Says where expectations that held show less than a reader would take them to.

use super::RunSummary;
use crate::judge::check_tally::failure_rate_bound;
use quorate_engine::event_queries::Query;
use quorate_engine::latency::{Distribution, RandomDuration};
use quorate_engine::nemesis::{FaultKind, TargetNodes};
use quorate_scenario::expect::{Claim, Comparison, Subject, VerdictStatus};
use quorate_scenario::metrics::Unit;
use quorate_scenario::numbers::{count_with_noun, format_value};
use quorate_scenario::plan::Plan;

/// More seeds are a deliberate choice.
const FEW_SEEDS_MAX: u64 = 20;

/// Follows the name of a measure.
pub const STARTS_AT_REPLICA: &str = "counts from when the first replica holds an update, which some protocols delay; spread(since = request) counts from the request";

/// One clause for each reservation.
pub fn reservations(report: &RunSummary<'_>) -> Vec<String> {
    let (mut notes, mut may_miss, mut has_constant_time) = (Vec::new(), false, false);
    for (expectation, _) in report.expectations().filter(|(_, verdict)| verdict.standing == VerdictStatus::Held) {
        let Claim::Compare(Comparison { subject, .. }) = &expectation.claim else { continue };
        for metric in expectation.claim.inputs() {
            let Some(values) = report.summary_of(&metric.name) else { continue };
            may_miss |= values.min < values.max && matches!(subject, Subject::EachRun(_));
            has_constant_time |= values.min == values.max && metric.unit == Unit::Seconds;
            let query = report.plan.event_measure(&metric).and_then(Result::ok).map(|measure| measure.query);
            let unanswered = report.summary_of("ops.unknown").map_or(0, |unknown| unknown.max as u64);
            if unanswered > 0 && query.as_ref().and_then(Query::period_of_updates).is_some() {
                let operations = count_with_noun(unanswered, "operation");
                notes.push(format!("{} counts only acknowledged updates, and a run left {operations} unanswered", metric.name));
            }
            let latency =
                report.summary_of("op.latency").map(|latency| latency.max).filter(|latency| *latency > values.max / 10.0);
            if let (Some(Query::Spread { is_since_request: false, .. }), Some(latency)) = (query, latency) {
                notes.push(format!(
                    "operations take {}, but {} {STARTS_AT_REPLICA}",
                    format_value(latency, Unit::Seconds),
                    metric.name
                ));
            }
        }
    }
    let has_any = |name| report.summary_of(name).is_some_and(|count| count.max > 0.0);
    if report.verdict == VerdictStatus::Held && !has_any("ops.ok") && (has_any("ops.unknown") || has_any("ops.refused")) {
        notes.push("no operation succeeded; to demand service, bound availability".to_string());
    }
    notes.extend(narrower_check(report));
    notes.extend(fixed_nemesis(report.plan).filter(|_| has_constant_time && report.seeds > 1).map(str::to_string));
    if may_miss && report.verdict == VerdictStatus::Held && report.seeds <= FEW_SEEDS_MAX {
        let (seeds, percent) = (report.seeds, (100.0 * failure_rate_bound(report.seeds)).ceil());
        notes.push(format!(
            "after {seeds} seeds, up to {percent} % of all runs may still miss a bound; --seeds 300 makes that 1 %"
        ));
    }
    notes
}

/// States the rule of an expected check that held beside an unpromised violation, because its name may suggest that it covers both.
fn narrower_check(report: &RunSummary<'_>) -> Option<String> {
    let mut unjudged = report.checks.iter().filter(|check| check.not_judged == report.seeds);
    let violated = unjudged.find(|check| check.unpromised_violation().is_some())?.name;
    let mut held = report.expectations().filter(|(_, verdict)| verdict.standing == VerdictStatus::Held);
    let name = held.find_map(|(expectation, _)| expectation.claim.check())?;
    let rule = report.plan.protocol.checks.iter().find(|check| check.name == name)?.summary;
    Some(format!("{name} does not cover {violated}, which fails only if [expect] names it; {name} means: {rule}"))
}

/// Seeds that all have the same faults look like a search, and are none.
fn fixed_nemesis(plan: &Plan) -> Option<&'static str> {
    let nemesis =
        plan.nemesis.as_ref().filter(|nemesis| !nemesis.swarm && !nemesis.kinds.is_empty() && plan.settings.nemesis.is_none())?;
    let is_constant = |time: &RandomDuration| matches!(time.distribution(), Distribution::Constant { .. });
    let has_choice =
        |kind: &FaultKind| matches!(&kind.targets, TargetNodes::Nodes(nodes) if nodes.len() > kind.node_count.into());
    let is_fixed = |kind: &FaultKind| is_constant(&kind.interval) && is_constant(&kind.duration) && !has_choice(kind);
    nemesis.kinds.iter().all(is_fixed).then_some(
"every seed has its faults at the same times; for random ones, write a range, such as every = { uniform = [\"1s\", \"3s\"] }")
}
