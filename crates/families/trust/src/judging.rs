//! Helpers for the options, checks and reports of the protocols that face attackers.

use quorate::judge::not_promised;
use quorate::liveness::settling_time;
use quorate::prelude::*;
use quorate_engine::outcome::Outcome;

pub(crate) const NO_LEADER: Option<&str> = Some("it has no leader");

/// A protocol that repeats its messages must make progress on links that lose up to this share of them.
pub(crate) const TOLERATED_LOSS: f64 = 0.2;

pub(crate) fn validate(holds: bool, field: &'static str, message: impl FnOnce() -> String) -> Result<(), OptionError> {
    if holds { Ok(()) } else { Err(OptionError { field, message: message() }) }
}

pub(crate) fn require(holds: bool, check: CheckInfo, evidence: impl FnOnce() -> String) -> Result<(), PropertyViolation> {
    if holds { Ok(()) } else { Err(PropertyViolation { property: check.name, evidence: evidence() }) }
}

pub(crate) fn add_check(report: &mut Report, check: CheckInfo, violation: Option<String>) {
    report.checks.push(Check { name: check.name, verdict: violation.map_or(Verdict::Ok, Verdict::Violation) });
}

/// If there is a `reason`, turns violations of `checks` into "not judged", and keeps their evidence.
pub(crate) fn excuse(report: &mut Report, checks: &[CheckInfo], reason: Option<&str>) {
    let Some(reason) = reason else { return };
    for check in &mut report.checks {
        if matches!(check.verdict, Verdict::Violation(_)) && checks.iter().any(|info| info.name == check.name) {
            check.verdict = not_promised(&check.verdict, reason);
        }
    }
}

/// A fault that can make an honest node contradict itself.
pub(crate) fn dishonesty(outcome: &Outcome) -> Option<&'static str> {
    let lost_disk = (outcome.disks.wiped + outcome.disks.corrupt > 0).then_some("a disk lost durable records");
    lost_disk.or((!outcome.faulty.is_empty()).then_some("a node was byzantine"))
}

/// A fault that may keep running nodes from hearing each other until the end.
pub(crate) fn obstacle(job: &Job<'_>, outcome: &Outcome) -> Option<&'static str> {
    let is_lossy = job.setup.network.links.iter().any(|link| link.loss.to_f64() > TOLERATED_LOSS || link.bursts.is_some());
    let lasting_fault = settling_time(&outcome.strikes).is_none().then_some("a fault lasts until the end");
    lasting_fault.or(is_lossy.then_some("the links lose many messages"))
}

/// Adds the mean of `values` as a metric, unless there are none.
pub(crate) fn add_mean(report: &mut Report, metric: MetricInfo, values: impl IntoIterator<Item = impl Into<f64>>) {
    let (sum, count) = values.into_iter().fold((0.0, 0.0), |(sum, count), value| (sum + value.into(), count + 1.0));
    report.metrics.extend((count > 0.0).then(|| (metric.name, sum / count)));
}
