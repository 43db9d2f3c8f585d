//! The rules that apply to the findings of every protocol, after its own report:
//!
//! 1. A check that saw no case is not judged.
//! 2. A check of liveness is not judged if a fault that prevents progress lasts to the end.
//!
//! Two more rules need further events, so `quorate-run` applies them: a run goes on while a check of liveness is open, and a fault
//! excuses only the violations that it causes.

use super::{
    Cases, CasesOfChecks, FENCING_TOKENS, LINEARIZABLE, MUTUAL_EXCLUSION, NOTHING_LOST, READS_WERE_WRITTEN, SESSION_GUARANTEES,
    STRICT_SERIALIZABLE,
};
use crate::jobs::check_info::CheckInfo;
use crate::jobs::job::{Job, Report};
use quorate_engine::actions::DURABLE_PROMISES;
use quorate_engine::fault::timeline::{FaultTimeline, Impairment, Period};
use quorate_engine::finding::{Finding, Status};
use quorate_engine::outcome::Outcome;
use quorate_engine::{NodeId, Time};

const CHECKS_OF_ANSWERS: [CheckInfo; 7] =
    [LINEARIZABLE, NOTHING_LOST, READS_WERE_WRITTEN, SESSION_GUARANTEES, STRICT_SERIALIZABLE, MUTUAL_EXCLUSION, FENCING_TOKENS];

/// What a protocol's declaration says about its checks.
#[derive(Clone, Copy, Default)]
pub struct DeclaredChecks<'a> {
    pub cases: &'a [CasesOfChecks],
    pub own: &'static [CheckInfo],
    pub guarantees: &'static [&'static str],
    /// The properties of a monitor that sees only facts.
    pub on_facts: &'a [&'static str],
    /// Whether the protocol's fault model has byzantine nodes.
    pub tolerates_liars: bool,
}

impl DeclaredChecks<'_> {
    /// The kinds of cases that a check judges. Empty if nothing says so.
    fn cases_of(&self, check: &str) -> Vec<Cases> {
        let declared: Vec<Cases> =
            self.cases.iter().filter(|(_, checks)| checks.contains(&check)).map(|(cases, _)| *cases).collect();
        let is_shared =
            |own: &CheckInfo| CHECKS_OF_ANSWERS.iter().any(|info| (info.name, info.summary) == (own.name, own.summary));
        if !declared.is_empty() {
            declared
        } else if self.on_facts.contains(&check) {
            vec![Cases::AllFacts]
        } else if self.guarantees.contains(&check) || self.own.iter().any(|own| own.name == check && is_shared(own)) {
            vec![Cases::Answers]
        } else {
            Vec::from_iter((check == DURABLE_PROMISES).then_some(Cases::Records))
        }
    }
}

/// Applies the rules to all checks of a report.
pub fn apply_rules(job: &Job<'_>, report: &mut Report, declared: &DeclaredChecks<'_>) {
    // Most checks of a protocol judge the same cases, and a run may have millions.
    let mut counts: Vec<(Cases, u64)> = Vec::new();
    report.revise_all(|mut finding, outcome| {
        let kinds = declared.cases_of(finding.check);
        let is_counted_by_check = finding.cases.is_some() && kinds == [Cases::AllFacts];
        let kind = kinds.first().copied().filter(|_| !is_counted_by_check);
        if finding.cases.is_none() && !kinds.is_empty() && finding.status != Status::NotJudged {
            let mut count = |kind: &Cases| {
                let known = counts.iter().find(|(known, _)| known == kind).map(|(_, count)| *count);
                known.unwrap_or_else(|| {
                    counts.push((*kind, kind.count(job, outcome)));
                    counts[counts.len() - 1].1
                })
            };
            finding.cases = Some(kinds.iter().map(&mut count).sum());
        }
        excuse_if_obstructed(require_cases(finding, kind, outcome), outcome, declared.tolerates_liars)
    });
}

fn require_cases(finding: Finding, kind: Option<Cases>, outcome: &Outcome) -> Finding {
    if !matches!(finding.status, Status::Held | Status::HeldUnpromised) {
        return finding;
    }
    let is_idle = || outcome.events == 0 && outcome.operations.iter().all(|operation| operation.invoked().is_none());
    match (finding.cases, kind) {
        (Some(0), Some(kind)) => kind.nothing_seen(),
        (Some(0), None) => Finding::nothing_seen("the run has no case for this check"),
        _ if is_idle() && outcome.fact_counts.iter().all(|(_, count)| *count == 0) => {
            Finding::nothing_seen("nothing happened in the run")
        }
        // Nodes start before a fault at time 0, and what they state or send then looks like a case.
        _ if was_always_down(outcome.faults()) => Finding::nothing_seen("no node ever ran"),
        _ => finding,
    }
}

fn was_always_down(faults: &FaultTimeline) -> bool {
    let always = Period { from: Time::ZERO, until: Time::NEVER };
    faults.node_count() > 0 && (0..faults.node_count()).all(|node| faults.last_outage(NodeId(node), Time::NEVER) == Some(always))
}

fn excuse_if_obstructed(mut finding: Finding, outcome: &Outcome, tolerates_liars: bool) -> Finding {
    if !finding.is_liveness || !finding.is_refuted() {
        return finding;
    }
    let faults = outcome.faults();
    let obstacle = faults.obstacle();
    let liar = faults.obstacle_among(&[Impairment::Byzantine]).filter(|_| !tolerates_liars);
    finding.is_obstructed = obstacle.is_some() && liar.is_none();
    finding.unless(obstacle.or(liar))
}
