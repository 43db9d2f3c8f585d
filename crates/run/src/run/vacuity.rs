//! Finds what one run has not tested: a fault that struck nothing, a bound that could not be missed, or anything at all.

use super::RunReport;
use super::faults::{describe_step, fault_text};
use super::measure::{fault_times, has_unreported_updates, operations};
use crate::measure::untested::{TestSubject, Untested};
use quorate_check::Verdict;
use quorate_engine::event_queries::EventSource;
use quorate_engine::fault::Fault;
use quorate_engine::message::MessagePurpose;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::FaultRecord;
use quorate_engine::topology::Topology;
use quorate_engine::workload::Access;
use quorate_harness::job::Check;
use quorate_scenario::expect::checks::conduct_checks;
use quorate_scenario::expect::{Claim, Comparator, Comparison, MetricRef, MetricSource, RunResults, Subject};
use quorate_scenario::metrics::Trait;

impl RunReport<'_> {
    /// The number of checks that were judged, whatever their verdicts.
    pub fn judged_check_count(&self) -> usize {
        self.judged_checks().count()
    }

    fn judged_checks(&self) -> impl Iterator<Item = &Check> {
        self.own_checks().filter(|check| !matches!(check.verdict, Verdict::NotJudged(_)))
    }

    pub(super) fn untested(&self) -> Vec<Untested> {
        let mut untested = Vec::from_iter(self.why_nothing_is_judged().map(|reason| Untested::part("checks", reason.into())));
        // A recording lists every fault that its run drew, and many of those have no effect.
        if self.plan.schedule.digest.is_none() {
            untested.extend(self.idle_parts());
        }
        for kind in self.plan.settings.delays_by_kind.keys() {
            let reason = self.why_kind_is_unknown(kind).map(|reason| format!("network.delay-by-kind has no effect: {reason}"));
            untested.extend(reason.map(|reason| Untested::part(format!("delay of {kind}"), reason)));
        }
        for kind in &self.plan.settings.priorities {
            let reason = self.why_kind_is_unknown(kind).map(|reason| format!("network.priorities has no effect: {reason}"));
            untested.extend(reason.map(|reason| Untested::part(format!("priority of {kind}"), reason)));
        }
        for expectation in &self.plan.expectations {
            let subject = || TestSubject::Expectation(expectation.name.clone());
            untested.extend(self.why_vacuous(&expectation.claim).map(|reason| Untested { subject: subject(), reason }));
        }
        untested
    }

    fn why_nothing_is_judged(&self) -> Option<&'static str> {
        let has_any = |name| self.metric(name).is_some_and(|count| count > 0.0);
        let has_only_failures = !has_any("ops.ok") && (has_any("ops.unknown") || has_any("ops.refused"));
        let mut claims = self.plan.expectations.iter().map(|expectation| &expectation.claim);
        if has_only_failures {
            // Code that does nothing behaves well, and meets every bound on its cost.
            let has_case = self.judged_checks().any(|check| conduct_checks().all(|conduct| conduct != check.name));
            let is_tested = has_case || !claims.all(is_met_by_idleness);
            return (!is_tested).then_some("no operation succeeded, so no check had anything to judge");
        }
        let expects_nothing = claims.next().is_none() && self.plan.relative_bounds.is_empty();
        (expects_nothing && self.judged_check_count() == 0).then_some("no check had anything to judge, and nothing is expected")
    }

    fn idle_parts(&self) -> Vec<Untested> {
        let faults = self.faults_without_effect().into_iter().map(|fault| (fault.name, fault.description));
        let changes = (1..).zip(&self.plan.network.changes).filter(|(_, change)| change.at >= self.outcome.ended);
        let changes =
            changes.map(|(number, change)| (format!("change {number}"), format!("{change:#}: the run had already ended")));
        let steps = (1..).zip(self.plan.settings.steps.iter().zip(&self.outcome.step_effects));
        let steps = steps.filter(|(_, (_, effect))| effect.count == 0);
        let steps = steps.map(|(number, (step, effect))| (format!("step {number}"), describe_step(step, effect)));
        let mut parts = Vec::from_iter(faults.chain(self.faults_beside_the_traffic()).chain(changes).chain(steps));
        parts.dedup_by(|(later, _), (earlier, _)| later == earlier);
        parts.into_iter().map(|(name, text)| Untested::part(name, format!("a planned fault never struck: {text}"))).collect()
    }

    /// Why no run like this one could miss the bound.
    fn why_vacuous(&self, claim: &Claim) -> Option<String> {
        let inputs = claim.inputs();
        if self.lacks_update() && inputs.iter().any(|input| Trait::Convergence.is_of(&input.name)) {
            return Some("the replicas had no update to converge on".to_string());
        }
        let is_bounded = |names: &[&str]| inputs.iter().any(|input| names.contains(&&*input.name));
        if is_bounded(&["updates.lost"]) && !self.has_acknowledged_update() {
            return Some("no update was acknowledged, so none could be lost".to_string());
        }
        if is_bounded(&["updates.lost"]) && has_unreported_updates(self.plan, self.whole()) {
            return Some(
                "updates succeeded, but the protocol does not report which it accepted, so no loss would show".to_string(),
            );
        }
        if is_bounded(&["availability.recovery", "reads.recovery", "writes.recovery"]) && !self.has_operation_after_fault() {
            return Some("no operation followed a fault, so there was nothing to recover".to_string());
        }
        let mut kinds = inputs.iter().filter(|_| !demands_zero(claim)).flat_map(|input| self.kinds_selected_by(input));
        kinds.find_map(|kind| self.why_kind_is_unknown(kind))
    }

    fn lacks_update(&self) -> bool {
        // A program has no coverage in any run, and no time without an update.
        !self.plan.protocol.is_opaque
            && self.metric("convergence.time") == Some(0.0)
            && self.metric("convergence.coverage").is_none()
    }

    fn has_acknowledged_update(&self) -> bool {
        let mut writes = operations(self.plan, self.whole(), Access::Write);
        self.whole().convergence.updates.iter().any(|update| update.acknowledged)
            || writes.any(|write| write.status == OperationStatus::Ok)
    }

    fn has_operation_after_fault(&self) -> bool {
        let Some(first_fault) = fault_times(&self.outcome).first().copied() else { return false };
        let mut started = self.outcome.operations.iter().filter(|operation| operation.invoked().is_some());
        started.any(|operation| operation.ended().is_none_or(|ended| ended >= first_fault))
    }

    /// The planned cuts and degradations that met no message, on a topology where the named nodes may never talk to each other. On
    /// a mesh, that is a property of the protocol, which a scenario may mean to show.
    fn faults_beside_the_traffic(&self) -> impl Iterator<Item = (String, String)> {
        let is_sparse = !matches!(self.plan.links.topology, Topology::Mesh) && self.plan.nemesis.is_none();
        let is_of_links = move |record: &&FaultRecord| {
            is_sparse && record.was_applied() && matches!(record.planned.fault, Fault::Partition(..) | Fault::Degrade(..))
        };
        let numbered = (1..).zip(self.outcome.strikes.iter().filter(is_of_links));
        numbered.filter(|(_, record)| record.messages_lost + record.messages_changed == 0).map(|(number, record)| {
            let fault = fault_text::describe_planned(&record.planned, self.plan.protocol.facts);
            (format!("fault of links {number}"), format!("{fault}: no message met it"))
        })
    }

    fn kinds_selected_by(&self, metric: &MetricRef) -> Vec<&'static str> {
        if let MetricSource::Messages(filter) = &metric.of {
            return Vec::from_iter(filter.kind);
        }
        let Some(Ok(measure)) = self.plan.event_measure(metric) else { return Vec::new() };
        let of_messages = measure.query.selections().filter(|selection| selection.source == EventSource::Messages);
        of_messages.flat_map(|selection| selection.kinds.iter().flatten().copied()).collect()
    }

    /// A program declares no kinds of message, so only its runs can show that a name is misspelt.
    fn why_kind_is_unknown(&self, name: &str) -> Option<String> {
        if self.plan.protocol.kinds.iter().any(|kind| kind.name == name) {
            return None;
        }
        let sent = self.outcome.ledger.by_kind().filter(|(kind, counts)| counts.sent > 0 && kind.role != MessagePurpose::Client);
        let sent = Vec::from_iter(sent.map(|(kind, _)| kind.name));
        let listed = if sent.is_empty() { "none".to_string() } else { sent.join(", ") };
        (!sent.contains(&name)).then(|| format!("no node sent a message of the kind {name}; the kinds sent are: {listed}"))
    }
}

fn demands_zero(claim: &Claim) -> bool {
    match claim {
        Claim::Compare(Comparison { subject: Subject::Rate(condition), .. }) => demands_zero(condition),
        Claim::Compare(comparison) => comparison.comparator == Comparator::Equal && comparison.bound == 0.0,
        Claim::Check(_) => false,
    }
}

/// Whether the claim only limits an amount, and is not about the failures of operations.
fn is_met_by_idleness(claim: &Claim) -> bool {
    let Claim::Compare(comparison) = claim else { return false };
    if let Subject::Rate(condition) = &comparison.subject {
        return claim.is_lower_bound() && is_met_by_idleness(condition);
    }
    let counts_operations = |input: &MetricRef| input.name.starts_with("op") || input.name.contains("availability");
    (comparison.comparator.is_upper_bound() || demands_zero(claim)) && !claim.inputs().iter().any(counts_operations)
}
