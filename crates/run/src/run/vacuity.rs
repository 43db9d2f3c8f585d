//! Finds what one run has not tested: a fault that struck nothing, a bound that could not be missed, or anything at all.

use super::RunReport;
use super::faults::fault_text;
use crate::value::{self, RunNote};
use quorate_engine::event_queries::EventSource;
use quorate_engine::fault::Fault;
use quorate_engine::message::MessagePurpose;
use quorate_engine::outcome::FaultRecord;
use quorate_engine::topology::Topology;
use quorate_harness::check_info::CheckKind;
use quorate_harness::judge::Finding;
use quorate_scenario::expect::{Claim, Comparator, Comparison, MetricRef, MetricSource, RunResults, Subject};
use quorate_scenario::metrics::Kind;

impl RunReport<'_> {
    /// The number of checks that were judged, whatever their verdicts.
    pub fn judged_check_count(&self) -> usize {
        self.judged_checks().count()
    }

    fn judged_checks(&self) -> impl Iterator<Item = &Finding> {
        self.own_checks().filter(|finding| finding.status.is_judged())
    }

    pub(super) fn untested(&self) -> Vec<RunNote> {
        let mut untested = Vec::from_iter(self.why_nothing_is_judged().map(|reason| untested_part("checks", reason.into())));
        // A recording lists every fault that its run drew, and many of those have no effect.
        if self.plan.schedule.digest.is_none() {
            untested.extend(self.parts_without_effect());
        }
        for kind in self.plan.settings.delays_by_kind.keys() {
            let reason = self.why_kind_is_unknown(kind).map(|reason| format!("network.delay-by-kind has no effect: {reason}"));
            untested.extend(reason.map(|reason| untested_part(format!("delay of {kind}"), reason)));
        }
        for kind in &self.plan.settings.priorities {
            let reason = self.why_kind_is_unknown(kind).map(|reason| format!("network.priorities has no effect: {reason}"));
            untested.extend(reason.map(|reason| untested_part(format!("priority of {kind}"), reason)));
        }
        for expectation in &self.plan.expectations {
            let subject = || value::Subject::Expectation(expectation.name.clone());
            untested.extend(self.why_vacuous(&expectation.claim).map(|reason| RunNote::untested(subject(), reason)));
        }
        untested
    }

    fn why_nothing_is_judged(&self) -> Option<&'static str> {
        let has_any = |name| self.metric(name).is_some_and(|count| count > 0.0);
        let has_only_failures = !has_any("ops.ok") && (has_any("ops.unknown") || has_any("ops.refused"));
        let mut claims = self.plan.expectations.iter().map(|expectation| &expectation.claim);
        if has_only_failures {
            // Code that does nothing behaves well, and meets every bound on its cost.
            let has_case = self.judged_checks().any(|finding| finding.kind != CheckKind::Conduct);
            let is_tested = has_case || !claims.all(is_met_by_idleness);
            return (!is_tested).then_some("no operation succeeded, so no check had anything to judge");
        }
        let expects_nothing = claims.next().is_none() && self.plan.relative_bounds.is_empty();
        (expects_nothing && self.judged_check_count() == 0).then_some("no check had anything to judge, and nothing is expected")
    }

    fn parts_without_effect(&self) -> Vec<RunNote> {
        let idle = self.idle_parts().into_iter().map(|part| (part.name, part.description));
        let mut parts = Vec::from_iter(idle.chain(self.faults_beside_the_traffic()));
        parts.dedup_by(|(later, _), (earlier, _)| later == earlier);
        parts.into_iter().map(|(name, text)| untested_part(name, format!("a planned fault never struck: {text}"))).collect()
    }

    /// Why no run like this one could miss the bound.
    fn why_vacuous(&self, claim: &Claim) -> Option<String> {
        let inputs = claim.inputs();
        let mut of_inputs = self.circumstances.reasons.iter().filter(|it| inputs.iter().any(|input| *input.name == *it.metric));
        if let Some(reason) = of_inputs.find_map(|it| it.untested) {
            return Some(reason.to_string());
        }
        let mut kinds = inputs.iter().filter(|_| !demands_zero(claim)).flat_map(|input| self.kinds_selected_by(input));
        kinds.find_map(|kind| self.why_kind_is_unknown(kind))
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

fn untested_part(name: impl Into<String>, reason: String) -> RunNote {
    RunNote::untested(value::Subject::Part(name.into()), reason)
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
    let counts_operations = |input: &MetricRef| matches!(input.meaning.kind, Kind::Operations | Kind::Latency);
    (comparison.comparator.is_upper_bound() || demands_zero(claim)) && !claim.inputs().iter().any(counts_operations)
}
