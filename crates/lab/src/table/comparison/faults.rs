//! Measures what clients can do during a fault, and which guarantees their history refutes.

use super::probe::{Cluster, OBSERVED_MS, Probe};
use super::quantity::Clients;
use super::{Guarantee, QuantityKind};
use crate::plan::Plan;
use crate::run::sides::{Reachability, Sides};
use crate::run::{ReportDetail, RunFailure, RunReport, SeedResult, Verify, run_seed_with_detail};
use quorate_check::Verdict;
use quorate_check::budget::Budget;
use quorate_check::checks::find_check;
use quorate_engine::outcome::OperationStatus;
use quorate_engine::time::{MILLISECOND, Nanos};
use quorate_engine::workload::Access;
use quorate_harness::registry::{ClientOperation, Protocol};
use std::collections::BTreeMap;

/// How clients fare, from best to worst. A run reports the index.
pub(super) const AVAILABILITY_WORDS: [&str; 4] = ["works", "partly", "refuses", "waits"];

/// The metric for the strongest guarantee among those that need no run with a liar.
pub(super) const GUARANTEE_WITHOUT_LIAR: &str = "guarantee.without-liar";

/// Limits for one check of a history. A check that exceeds them neither grants nor refutes a guarantee.
const CHECK_STEPS_MAX: u64 = 20_000_000;
const CHECK_BYTES_MAX: u64 = 1 << 28;

impl Guarantee {
    /// Whether runs of this protocol with a liar can earn the guarantee.
    pub(super) fn is_tested_with_liar(&self, protocol: &Protocol) -> bool {
        let has_check = |name: &str| protocol.checks.iter().any(|check| check.name == name);
        self.needs_liar && self.applies_to(protocol) && self.check_names().all(has_check)
    }

    fn applies_to(&self, protocol: &Protocol) -> bool {
        self.protocols.is_empty() || self.protocols.iter().any(|name| name == protocol.name)
    }

    fn check_names(&self) -> impl Iterator<Item = &str> {
        self.checks.iter().map(|check| check.text().trim())
    }
}

/// The checks of all guarantees in their order, so the weakest come last. A run reports an index into this list.
pub(super) fn all_check_names(guarantees: &[Guarantee]) -> Vec<&str> {
    guarantees.iter().flat_map(Guarantee::check_names).collect()
}

/// Runs a probe with a fault. The metric of the guarantee is the index of the strongest one that held, or the number of
/// guarantees if none did.
pub(super) fn run(
    plan: &Plan,
    seed: u64,
    probe: Probe,
    cluster: &Cluster,
    guarantees: &[Guarantee],
) -> Result<SeedResult, RunFailure> {
    let report = run_seed_with_detail(plan, seed, Verify::IfExpected, ReportDetail::History)?;
    let mut metrics = Vec::new();
    for access in [Access::Read, Access::Write] {
        let mut add = |clients: Clients, is_home: &dyn Fn(u32) -> bool| {
            let word = availability(&report, access, is_home);
            metrics.push((QuantityKind::Availability(clients, access).name(), word.map(|index| index as f64)));
        };
        if probe == Probe::Crash {
            let sides = Sides::of(plan.nodes, &report.outcome).periods.into_iter().flat_map(|period| period.sides);
            let down = sides.filter(|side| side.reachability == Reachability::Down);
            let crashed: Vec<u32> = down.flat_map(|side| side.nodes.iter().map(|node| node.0).collect::<Vec<_>>()).collect();
            // If no node crashed, because there was no leader to crash, the run shows nothing.
            add(Clients::Survivors, &|home| !crashed.is_empty() && (!crashed.contains(&home) || plan.nodes == 1));
        } else {
            add(Clients::Minority, &|home| cluster.is_in_minority(home));
            add(Clients::Majority, &|home| !cluster.is_in_minority(home));
        }
    }

    let protocol = plan.protocol.0;
    let mut verdicts: BTreeMap<&str, Option<bool>> = BTreeMap::new();
    for (metric, allows_liar) in [(QuantityKind::Guarantee.name(), true), (GUARANTEE_WITHOUT_LIAR, false)] {
        let is_candidate = |guarantee: &Guarantee| match guarantee.needs_liar {
            true => allows_liar && guarantee.is_tested_with_liar(protocol),
            false => guarantee.applies_to(protocol),
        };
        let strongest = guarantees.iter().position(|guarantee| {
            is_candidate(guarantee)
                && guarantee.check_names().all(|name| *verdicts.entry(name).or_insert_with(|| holds(&report, name)) == Some(true))
        });
        metrics.push((metric, Some(strongest.unwrap_or(guarantees.len()) as f64)));
    }
    let weakest_violated = all_check_names(guarantees).iter().rposition(|name| verdicts.get(name) == Some(&Some(false)));
    metrics.push((QuantityKind::Refuted.name(), weakest_violated.map(|index| index as f64)));
    Ok(SeedResult { metrics, ..report.brief() })
}

/// Classifies the observed operations of the clients at some homes. Returns an index into [`AVAILABILITY_WORDS`], or `None` if
/// there are no such operations.
fn availability(report: &RunReport<'_>, access: Access, is_home: &dyn Fn(u32) -> bool) -> Option<usize> {
    let observed = Nanos::from(OBSERVED_MS.start) * MILLISECOND..Nanos::from(OBSERVED_MS.end) * MILLISECOND;
    let operations = report.plan.workload.iter().zip(&report.outcome.operations).filter(|(planned, _)| {
        let is_of_client = !matches!(planned.ask, ClientOperation::Administer(_));
        is_of_client && planned.ask.access() == access && is_home(planned.to.0) && observed.contains(&planned.at.0)
    });
    let statuses: Vec<OperationStatus> = operations.map(|(_, operation)| operation.status).collect();
    let count = |wanted: OperationStatus| statuses.iter().filter(|status| **status == wanted).count();
    let word = match count(OperationStatus::Ok) {
        _ if statuses.is_empty() => return None,
        all if all == statuses.len() => "works",
        0 if count(OperationStatus::Refused) == statuses.len() => "refuses",
        0 => "waits",
        _ => "partly",
    };
    AVAILABILITY_WORDS.iter().position(|other| *other == word)
}

/// Combines the words of several runs. Runs in which some operations succeeded and runs in which none did give "partly".
pub(super) fn combine_availability(words: &[usize]) -> Option<usize> {
    const PARTLY: usize = 1;
    let (best, worst) = (*words.iter().min()?, *words.iter().max()?);
    Some(if best <= PARTLY { worst.min(PARTLY) } else { worst })
}

/// The verdict of the protocol's own check of this name, or else that of the history checker. A protocol does not judge what it
/// does not promise, but its history can still refute the property. `None` if neither decides.
fn holds(report: &RunReport<'_>, name: &str) -> Option<bool> {
    let decide = |verdict: &Verdict| match verdict {
        Verdict::Ok => Some(true),
        Verdict::Violation(_) => Some(false),
        Verdict::Unknown(_) | Verdict::NotJudged(_) => None,
    };
    report.checks.iter().find(|check| check.name == name).and_then(|check| decide(&check.verdict)).or_else(|| {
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
        let index = |word: &&str| AVAILABILITY_WORDS.iter().position(|other| other == word).unwrap();
        for (runs, combined) in [
            (&["works", "works"][..], Some("works")),
            (&["works", "waits"], Some("partly")),
            (&["partly", "refuses"], Some("partly")),
            (&["refuses", "refuses"], Some("refuses")),
            (&["refuses", "waits"], Some("waits")),
            (&[], None),
        ] {
            let words: Vec<usize> = runs.iter().map(index).collect();
            assert_eq!(combine_availability(&words).map(|word| AVAILABILITY_WORDS[word]), combined, "{runs:?}");
        }
    }
}
