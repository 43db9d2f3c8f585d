//! Tells whether a fault that lasts to the end of a run explains a violation of liveness.
//!
//! Only an obstacle can excuse the violation: a separation, a stopped node or a full disk. Under any other lasting fault the violation
//! either stands, or the check is undecided. A protocol need not say which nodes and links it needs, so [`Repairs`] find that out.

use super::stranded::{is_explained_by_separation, is_stranded_among_connected};
use super::{is_of_safety, is_unsettled, open_checks, try_longer_runs};
use crate::run::continuation::Continuation;
use crate::run::has_expectation_on;
use crate::run::repairs::{Repairs, Scope, describe_outage, has_heavy_loss};
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::outcome::Outcome;
use quorate_harness::check_info::CheckKind;
use quorate_harness::job::{Job, Report};
use quorate_harness::judge::{Finding, Status};
use quorate_scenario::expect::checks::ANSWERED;

const HOW_TO_DECIDE: &str = "end it with \"for\", or expect the check to demand progress despite it";

/// Excuses the violations that an obstacle explains, and takes the excuse from those that it does not.
pub(in crate::run) fn excuse_violations_that_await_repairs(job: &Job<'_>, report: &mut Report, run: &Continuation<'_>) {
    excuse_if_cured(job, report, run);
    if job.setup.settings.only_measures {
        return;
    }
    let is_obstructed = |finding: &Finding| finding.status == Status::Unpromised && finding.is_obstructed;
    let obstructed: Vec<Finding> = open_findings(report).filter(is_obstructed).collect();
    for finding in obstructed {
        let reviewed = Review { run, job, report }.review_excuse(finding);
        report.overrule(reviewed.check, reviewed);
    }
}

/// The harness has excused the stated violations of liveness under an obstacle. That leaves the nodes that are down, the checks that are
/// undecided, and the bare verdicts, which do not say whether they are about liveness.
fn excuse_if_cured(job: &Job<'_>, report: &mut Report, run: &Continuation<'_>) {
    let mut suspects = open_checks(run.plan, job, report);
    suspects.retain(|finding| finding.status != Status::TooShort && !has_expectation_on(run.plan, finding.check));
    if suspects.is_empty() {
        return;
    }
    let (faults, outage) = (report.outcome.faults(), describe_outage(&report.outcome));
    let has_outage = outage.is_some();
    let liar = || faults.obstacle_among(&[Impairment::Byzantine]).map(|liar| liar.to_string());
    let Some(reason) = faults.obstacle().map(|obstacle| obstacle.to_string()).or(outage).or_else(liar) else { return };
    for finding in suspects.extract_if(.., |finding| finding.status == Status::Undecided) {
        report.overrule(finding.check, Finding::not_judged(format!("{}, and {reason}", finding.reason)));
    }
    let repairs = Repairs::of(job.setup, &report.outcome, Scope::Obstacles);
    suspects.retain(|finding| !repairs.is_empty() && (finding.kind == CheckKind::Unstated || finding.is_liveness && has_outage));
    if suspects.is_empty() {
        return;
    }
    let mut repaired = run.fork().beginning_with(repairs.at_end());
    for (finding, _) in try_longer_runs(&mut repaired, report, suspects, &mut is_unsettled, false).unconfirmed() {
        report.overrule(finding.check, finding.unless(Some(&reason)));
    }
}

/// Makes each violation of liveness undecided that may be due to delay, slowness, partial loss, or a cut that separates no nodes.
pub(super) fn withdraw_hindered_violations(job: &Job<'_>, report: &mut Report, run: &Continuation<'_>) {
    if job.setup.settings.only_measures {
        return;
    }
    let may_wait = |finding: &Finding| match run.plan.protocol.is_opaque {
        true => finding.is_liveness,
        false => finding.is_liveness || finding.kind == CheckKind::Unstated || finding.check == ANSWERED.name,
    };
    let violations: Vec<Finding> =
        open_findings(report).filter(|finding| finding.status == Status::Violated && may_wait(finding)).collect();
    for finding in violations {
        if let Some(doubt) = (Review { run, job, report }).find_doubt(&finding) {
            report.overrule(finding.check, finding.because(Status::Undecided, doubt));
        }
    }
}

/// The findings that a later event could change.
fn open_findings(report: &Report) -> impl Iterator<Item = Finding> {
    let outcome = &report.outcome;
    let open = report.checks.iter().filter(|finding| finding.status != Status::Held);
    open.filter(|finding| outcome.cut_short.is_none() && !is_of_safety(outcome, finding)).cloned()
}

struct Review<'r, 'a> {
    run: &'r Continuation<'a>,
    job: &'r Job<'r>,
    report: &'r Report,
}

impl Review<'_, '_> {
    /// An obstacle excuses the nodes that it stops or separates, and the nodes that wait for those.
    fn review_excuse(&self, excused: Finding) -> Finding {
        let paths = self.report.outcome.faults().final_paths();
        let is_stranded = is_stranded_among_connected(&excused, &self.report.outcome, &paths);
        if !is_stranded && is_explained_by_separation(&excused, &self.report.outcome, &paths) {
            return excused;
        }
        let repairs = || Repairs::of(self.job.setup, &self.report.outcome, Scope::Obstacles);
        let obstacle = excused.reason.clone();
        // Some checks excuse a single crash, and others have a case only with it.
        let mut candidates =
            self.report.outcome.faults().obstacle().map(|_| repairs()).into_iter().chain(repairs().with_all_crashes());
        if candidates.any(|repairs| self.persists(&excused, self.run.with_setup(repairs.without_faults()), is_violated)) {
            return excused.because(Status::Violated, format!("{obstacle}, but the check is violated without that too"));
        }
        let stays_stranded = |later: &Finding, outcome: &Outcome| is_stranded_among_connected(later, outcome, &paths);
        let persists_in = |run: Continuation<'_>| self.persists(&excused, run, stays_stranded);
        if is_stranded && persists_in(self.run.fork().beginning_with(repairs().at_end())) && persists_in(self.run.fork()) {
            let doubt = format!("{obstacle}, but replicas that reach each other differ too, and stay so; {HOW_TO_DECIDE}");
            return excused.because(Status::Undecided, doubt);
        }
        excused
    }

    /// Why the violation may not be the protocol's fault, and what would tell.
    fn find_doubt(&self, violation: &Finding) -> Option<String> {
        let faults = self.report.outcome.faults();
        // A scenario that expects the check demands progress despite every cut.
        let is_expected = has_expectation_on(self.run.plan, violation.check);
        let cut = faults.cut().filter(|_| !is_expected);
        let doubt = match (&cut, faults.hindrance()) {
            (Some(cut), _) if faults.obstacle().is_none() => {
                format!("{cut}; it separates no nodes, but the protocol may need those links; {HOW_TO_DECIDE}")
            }
            (_, Some(hindrance)) => {
                format!("{hindrance}, and longer runs cannot tell slow from stuck; end it with \"for\", or weaken it")
            }
            _ if has_heavy_loss(self.job.setup) => {
                "the links lose so many messages that longer runs cannot tell slow from stuck; lower their loss".to_string()
            }
            _ => return None,
        };
        let repairs = Repairs::of(self.job.setup, &self.report.outcome, if is_expected { Scope::Hindrances } else { Scope::All });
        // A protocol must make up for a message that is lost by chance, but it may rely on its links. A bare verdict may be about safety.
        let must_recover = cut.is_none() || violation.kind == CheckKind::Unstated;
        let repaired = || self.run.fork().beginning_with(repairs.at_end());
        let never_recovers = || self.persists(violation, repaired(), |later, _| later.status == Status::Violated);
        let stands = must_recover && never_recovers()
            || self.persists(violation, self.run.with_setup(repairs.without_faults()), is_violated);
        (!stands).then_some(doubt)
    }

    /// Whether the check has the flaw however long the run goes on.
    fn persists(&self, finding: &Finding, mut run: Continuation<'_>, has_flaw: impl Fn(&Finding, &Outcome) -> bool) -> bool {
        let suspect = finding.clone().because(Status::Violated, "");
        let mut is_seen = false;
        let mut is_flawed = |later: &Finding, outcome: &Outcome| {
            is_seen = true;
            has_flaw(later, outcome)
        };
        let unconfirmed = try_longer_runs(&mut run, self.report, vec![suspect], &mut is_flawed, false).unconfirmed();
        is_seen && unconfirmed.is_empty()
    }
}

/// Nodes may be down even without the faults, such as those that full disks stop.
fn is_violated(finding: &Finding, outcome: &Outcome) -> bool {
    finding.status == Status::Violated && describe_outage(outcome).is_none()
}
