//! Runs the fault experiments ("probes") of a comparison: a crash, a partition or a *liar* (a byzantine node). Measures whether
//! clients can still read and write, and finds the strongest *guarantee* (a named set of checks) that the run satisfies.

use super::evidence::{EVIDENCE, is_evidence};
use super::probe::{Cluster, OBSERVED_MS, Probe, scaled};
use super::quantity::ClientGroup;
use super::{Guarantee, QuantityKind};
use quorate_check::Verdict;
use quorate_check::budget::Budget;
use quorate_check::checks::find_check;
use quorate_engine::collections::ChunkMap;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::workload::Access;
use quorate_harness::job::ClientOperation;
use quorate_harness::judge::verdict_of;
use quorate_harness::registry::Protocol;
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{ReportDetail, RunFailure, RunReport, Verify, run_seed_with_detail};
use quorate_run::value::RunRow;
use quorate_scenario::expect::RunResults;
use quorate_scenario::metrics::analysis::sides::{Reachability, Sides};
use quorate_scenario::plan::Plan;

/// The levels of availability, from best to worst: all operations succeed, some succeed, all are refused, or none succeeds and
/// some get no answer. A run's metric is an index into this list.
pub(super) const AVAILABILITY_LEVELS: [&str; 4] = ["works", "partly", "refuses", "waits"];

/// The name of the metric for the strongest guarantee that held, ignoring guarantees that require tolerating a liar.
pub(super) const GUARANTEE_WITHOUT_LIAR: &str = "guarantee.without-liar";

/// Limits for one check of a history. A check that exceeds them neither confirms nor refutes a guarantee.
const CHECK_STEPS_MAX: u64 = 20_000_000;
const CHECK_BYTES_MAX: u64 = 1 << 28;

impl Guarantee {
    /// Whether the guarantee requires runs with a liar, applies to the protocol, and uses only checks that the protocol has.
    pub(super) fn is_tested_with_liar(&self, protocol: &Protocol) -> bool {
        let has_check = |name: &str| protocol.checks.iter().any(|check| check.name == name);
        self.needs_liar && self.applies_to(protocol) && self.check_names().all(has_check)
    }

    /// Whether a check looks only at what the clients saw. The other checks look at the replicas, and say when they saw nothing.
    pub(super) fn rests_on_history(&self) -> bool {
        self.check_names().any(|name| find_check(name).is_some())
    }

    fn applies_to(&self, protocol: &Protocol) -> bool {
        self.protocols.is_empty() || self.protocols.iter().any(|name| name == protocol.name)
    }

    fn check_names(&self) -> impl Iterator<Item = &str> {
        self.checks.iter().map(|check| check.text().trim())
    }
}

/// Lists the checks of all guarantees, from the strongest guarantee to the weakest. A run's metric is an index into this list.
pub(super) fn all_check_names(guarantees: &[Guarantee]) -> Vec<&str> {
    guarantees.iter().flat_map(Guarantee::check_names).collect()
}

/// Runs a fault experiment for one seed. The guarantee metric is the index of the strongest guarantee that held, or
/// `guarantees.len()` if none held.
pub(super) fn run(
    plan: &Plan,
    seed: u64,
    probe: Probe,
    cluster: &Cluster,
    guarantees: &[Guarantee],
) -> Result<RunRow, RunFailure> {
    let report = run_seed_with_detail(plan, seed, Verify::IfExpected, ReportDetail::History, &WantedMetrics::All)?;
    let mut metrics = Vec::new();
    for access in [Access::Read, Access::Write] {
        let mut add_availability = |clients: ClientGroup, includes_home: &dyn Fn(u32) -> bool| {
            let level = availability_level(&report, access, includes_home);
            metrics.push((QuantityKind::Availability(clients, access).name(), level.map(|index| index as f64)));
        };
        if probe == Probe::Crash {
            let sides = Sides::of(plan.nodes, report.whole()).periods.into_iter().flat_map(|period| period.sides);
            let down = sides.filter(|side| side.reachability == Reachability::Down);
            let crashed: Vec<u32> = down.flat_map(|side| side.nodes.iter().map(|node| node.0).collect::<Vec<_>>()).collect();
            // If there was no leader to crash, select no clients: the run says nothing about availability.
            let is_survivor = |home| !crashed.is_empty() && (!crashed.contains(&home) || plan.nodes == 1);
            add_availability(ClientGroup::Survivors, &is_survivor);
        } else {
            add_availability(ClientGroup::Minority, &|home| cluster.is_in_minority(home));
            add_availability(ClientGroup::Majority, &|home| !cluster.is_in_minority(home));
        }
    }

    let protocol = plan.protocol.0;
    let mut verdicts: ChunkMap<&str, Option<bool>> = ChunkMap::new();
    for (metric, allows_liar) in [(QuantityKind::Guarantee.name(), true), (GUARANTEE_WITHOUT_LIAR, false)] {
        let is_candidate = |guarantee: &Guarantee| match guarantee.needs_liar {
            true => allows_liar && guarantee.is_tested_with_liar(protocol),
            false => guarantee.applies_to(protocol),
        };
        let mut holds = |name| *verdicts.entry(name).or_insert_with(|| check_holds(&report, name)) == Some(true);
        let strongest =
            guarantees.iter().position(|guarantee| is_candidate(guarantee) && guarantee.check_names().all(&mut holds));
        metrics.push((metric, Some(strongest.unwrap_or(guarantees.len()) as f64)));
    }
    let weakest_violated = all_check_names(guarantees).iter().rposition(|name| verdicts.get(name) == Some(&Some(false)));
    metrics.push((QuantityKind::ViolatedCheck.name(), weakest_violated.map(|index| index as f64)));
    metrics.push((EVIDENCE, Some(is_evidence(&report, probe).into())));
    Ok(RunRow { metrics, ..report.row() })
}

/// Rates the availability that clients saw during [`OBSERVED_MS`]. `includes_home` selects the clients by their home (nearest)
/// replica. Returns an index into [`AVAILABILITY_LEVELS`], or `None` if those clients began no operation in that period.
fn availability_level(report: &RunReport<'_>, access: Access, includes_home: &dyn Fn(u32) -> bool) -> Option<usize> {
    let observed = scaled(report.plan, OBSERVED_MS.start)..scaled(report.plan, OBSERVED_MS.end);
    let operations = report.plan.workload.iter().zip(&report.whole().operations).filter(|(planned, _)| {
        let is_from_client = !matches!(planned.ask, ClientOperation::Administer(_));
        is_from_client && planned.ask.access() == access && includes_home(planned.to.0) && observed.contains(&planned.at.0)
    });
    let statuses: Vec<OperationStatus> = operations.map(|(_, operation)| operation.status).collect();
    let count = |wanted: OperationStatus| statuses.iter().filter(|status| **status == wanted).count();
    let level = match count(OperationStatus::Ok) {
        _ if statuses.is_empty() => return None,
        all if all == statuses.len() => "works",
        0 if count(OperationStatus::Refused) == statuses.len() => "refuses",
        0 => "waits",
        _ => "partly",
    };
    AVAILABILITY_LEVELS.iter().position(|other| *other == level)
}

/// Combines the availability levels of several runs. If operations succeeded in only some of the runs, the result is "partly".
pub(super) fn combine_availability(levels: &[usize]) -> Option<usize> {
    const PARTLY: usize = 1;
    let (best, worst) = (*levels.iter().min()?, *levels.iter().max()?);
    Some(if best <= PARTLY { worst.min(PARTLY) } else { worst })
}

/// Whether the named check held, or `None` if it is undecided. Prefers the verdict of the protocol's own check. A protocol skips
/// properties that it does not promise, so this falls back to the generic history checker.
fn check_holds(report: &RunReport<'_>, name: &str) -> Option<bool> {
    // The clients may not have read the write again, but a store that loses it is not linearizable.
    if name == "linearizable" && report.row().metric("updates.lost").is_some_and(|lost| lost > 0.0) {
        return Some(false);
    }
    let decide = |verdict: &Verdict| match verdict {
        Verdict::Ok => Some(true),
        Verdict::Violation(_) => Some(false),
        Verdict::Unknown(_) | Verdict::NotJudged(_) => None,
    };
    report.checks.of(name).and_then(|finding| decide(&verdict_of(finding))).or_else(|| {
        let history = report.history.as_ref().filter(|history| !history.operations.is_empty())?;
        let check = find_check(name).filter(|check| check.models.contains(&history.model))?;
        decide(&(check.judge)(history, &mut Budget::new(CHECK_STEPS_MAX, CHECK_BYTES_MAX)).verdict)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_that_disagree_on_success_combine_to_partly() {
        let index = |level: &&str| AVAILABILITY_LEVELS.iter().position(|other| other == level).unwrap();
        for (runs, combined) in [
            (&["works", "works"][..], Some("works")),
            (&["works", "waits"], Some("partly")),
            (&["partly", "refuses"], Some("partly")),
            (&["refuses", "refuses"], Some("refuses")),
            (&["refuses", "waits"], Some("waits")),
            (&[], None),
        ] {
            let levels: Vec<usize> = runs.iter().map(index).collect();
            assert_eq!(combine_availability(&levels).map(|level| AVAILABILITY_LEVELS[level]), combined, "{runs:?}");
        }
    }
}
