//! Judges the checks that a scenario expects, or that a measure names, although the protocol does not promise them.

use super::continuation::Continuation;
use super::repairs::describe_outage;
use super::rest::WholeRun;
use super::{answered, back_to_normal, has_expectation_on, reruns, run_protocol};
use quorate_check::checks::find_check;
use quorate_engine::outcome::Outcome;
use quorate_harness::initial::NEEDS_PAST;
use quorate_harness::job::{Job, Report, ReportDetail};
use quorate_harness::judge::measuring::unless_measuring;
use quorate_harness::judge::{Cases, Finding, Status, check_published_convergence, judge_history};
use quorate_harness::run::CONVERGES;
use quorate_scenario::expect::checks::CUT_SHORT;
use quorate_scenario::expect::checks::{ANSWERED, BACK_TO_NORMAL, has_hung};
use quorate_scenario::expect::{Claim, Expectation};
use quorate_scenario::plan::Plan;

/// Adds the expected checks that the protocol lacks, and decides those that it left unjudged.
pub(super) fn judge(plan: &Plan, job: &Job<'_>, report: &mut Report) {
    for check in plan.expectations.iter().filter_map(|expectation| expectation.claim.check()) {
        let outcome = &report.outcome;
        let finding = match report.finding(check) {
            Some(finding) if finding.status == Status::NotJudged && has_hung(&report.checks) => continue,
            None if outcome.panic().is_some() && [CONVERGES.name, ANSWERED.name].contains(&check) => {
                Finding::nothing_seen(CUT_SHORT)
            }
            Some(finding) => decide(plan, job, finding, outcome),
            None if check == CONVERGES.name => check_published_convergence(&outcome.convergence),
            None if check == ANSWERED.name => answered::judge(plan, job, outcome),
            None => continue,
        };
        if report.finding(check).is_none_or(|before| before.status != finding.status || finding.is_liveness) {
            report.overrule(check, name_obstacle(finding, outcome));
        }
    }
}

/// Adds the expected checks that repeat the run. Longer runs do without them, because they cannot undo a violation.
pub(super) fn judge_by_repeating(plan: &Plan, job: &Job<'_>, run: &mut WholeRun) {
    let of_reads = plan.protocol.read_checks.iter();
    for check in of_reads.chain([&BACK_TO_NORMAL]).filter(|check| has_expectation_on(plan, check.name)) {
        if run.report.outcome.panic().is_some() {
            run.report.judge(*check, Finding::nothing_seen(CUT_SHORT));
        } else if let Some(finding) = judge_on_request(plan, job, check.name, run) {
            run.report.judge(*check, finding);
        }
    }
}

/// A scenario that expects other things need not outlast the deadlines that the protocol states for its own checks. Otherwise,
/// the advice must stop the clients too, whose updates would move such a deadline.
pub(super) fn skip_pending_deadlines(plan: &Plan, report: &mut Report) {
    let is_pending = |finding: &&Finding| finding.status == Status::TooShort && finding.has_time_left;
    let pending: Vec<Finding> = report.checks.iter().filter(is_pending).cloned().collect();
    let has_expectations = !plan.expectations.is_empty() || !plan.set_aside.is_empty();
    for mut finding in pending {
        finding.needs_quiet_clients = reruns::has_busy_clients(plan);
        finding.reason.extend(reruns::settings_that_stop_clients(plan).map(|setting| format!(", with {setting}")));
        if has_expectations && !has_expectation_on(plan, finding.check) {
            let reason = format!("{}; {}", finding.evidence, finding.reason);
            finding = finding.because(Status::NotJudged, reason);
        }
        report.overrule(finding.check, finding);
    }
}

/// The finding of a check that the scenario expects.
fn decide(plan: &Plan, job: &Job<'_>, finding: Finding, outcome: &Outcome) -> Finding {
    match finding.status {
        Status::Unpromised => {
            let reason = format!("the scenario expects this check, although it is not promised because {}", finding.reason);
            fail_despite(finding, reason)
        }
        Status::HeldUnpromised => finding.because(Status::Held, ""),
        Status::NotJudged if finding.reason != NEEDS_PAST => {
            let generic = match finding.check == CONVERGES.name {
                true => Some(check_published_convergence(&outcome.convergence)),
                false => judge_own_history(plan, job, finding.check),
            };
            generic.filter(|generic| matches!(generic.status, Status::Held | Status::Violated)).unwrap_or(finding)
        }
        _ => finding,
    }
}

/// Fails an expected check, although its violation has an excuse.
fn fail_despite(mut finding: Finding, excuse: String) -> Finding {
    finding.is_excused = true;
    finding.because(Status::Violated, excuse)
}

/// An expectation on liveness fails even under an obstacle or a cut, and then names it.
fn name_obstacle(finding: Finding, outcome: &Outcome) -> Finding {
    let is_unexplained = finding.status == Status::Violated && finding.is_liveness && finding.reason.is_empty();
    let faults = outcome.faults();
    let obstacle =
        || faults.obstacle().or_else(|| faults.cut()).map(|obstacle| obstacle.to_string()).or_else(|| describe_outage(outcome));
    match is_unexplained.then(obstacle).flatten() {
        Some(obstacle) => fail_despite(finding, obstacle),
        None => finding,
    }
}

/// Returns 1 if the check holds and 0 if it is violated, as an expectation on it would find. The report keeps its verdicts: unlike
/// an expectation, a measure does not make a violation fail the run.
pub(super) fn measure(job: &Job<'_>, run: &mut WholeRun, continuation: &Continuation<'_>, name: &'static str) -> Option<f64> {
    let (plan, may_repeat) = (continuation.plan, !has_hung(&run.report.checks));
    let on_request = || may_repeat.then(|| judge_on_request(plan, job, name, run)).flatten();
    let mut finding = run.report.finding(name).or_else(on_request);
    let is_decided =
        |finding: &Finding| matches!(finding.status, Status::Held | Status::Violated | Status::Undecided | Status::TooShort);
    if may_repeat && !finding.as_ref().is_some_and(is_decided) && !has_expectation_on(plan, name) {
        let expectation = Expectation { name: name.to_string(), text: name.to_string(), claim: Claim::Check(name) };
        let plan = Plan { expectations: vec![expectation], ..plan.clone() };
        let report = &mut run.report;
        let checks = report.checks.clone();
        report.checks.retain(|finding| finding.check == name);
        judge(&plan, job, report);
        finding = report.finding(name);
        if finding.as_ref().is_some_and(Finding::is_refuted) {
            let mut fork = continuation.fork();
            fork.plan = &plan;
            let later = reruns::await_open_checks(job, report, &mut fork, run.rest_time.is_some());
            finding = later.as_ref().unwrap_or(report).finding(name);
        }
        report.checks = checks;
    }
    match finding?.status {
        Status::Held => Some(1.0),
        Status::Violated => Some(0.0),
        _ => None,
    }
}

/// Repeats the run for a check that only runs on request. Returns `None` for any other check.
fn judge_on_request(plan: &Plan, job: &Job<'_>, name: &'static str, run: &WholeRun) -> Option<Finding> {
    if name == BACK_TO_NORMAL.name {
        return Some(back_to_normal::judge(plan, job, run.outcome_at_duration()));
    }
    if plan.protocol.read_checks.iter().any(|check| check.name == name) {
        return Some(judge_own_history(plan, job, name).unwrap_or_else(|| Finding::nothing_seen("no client got an answer")));
    }
    let is_order = plan.protocol.order_checks.iter().any(|check| check.name == name);
    let mut setup = (is_order || plan.protocol.is_cost_check(name)).then(|| job.setup.clone())?;
    let expected = if is_order { &mut setup.settings.expected_orders } else { &mut setup.settings.expected_costs };
    *expected = vec![name];
    let job = Job { setup: &setup, keep: ReportDetail::Metrics, ..job.clone() };
    run_protocol(plan, || (plan.protocol.run)(&job)).ok()?.finding(name)
}

/// Judges the history of the run as `quorate history check` does. Returns `None` if no history check of this name applies. Most
/// runs keep no history, so this repeats the run.
fn judge_own_history(plan: &Plan, job: &Job<'_>, name: &'static str) -> Option<Finding> {
    let models = find_check(name)?.models;
    let report =
        run_protocol(plan, || super::launcher::launch(plan, &Job { keep: ReportDetail::History, ..job.clone() })).ok()?;
    let history = report.history.filter(|history| models.contains(&history.model))?;
    let answer_count = Cases::Answers.count(job, &report.outcome);
    (answer_count > 0 && !history.operations.is_empty())
        .then(|| unless_measuring(job, || judge_history(name, &history)).with_cases(answer_count as usize))
}
