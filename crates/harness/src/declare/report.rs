//! Applies a protocol's checks to a finished run, and those that all protocols have.

use crate::declare::configured::{Declared, declared};
use crate::declare::declaration::{Declaration, OptionsOf};
use crate::declare::{initial, observed, panics};
use crate::jobs::check_info::{CheckInfo, CheckKind};
use crate::jobs::job::{Findings, Job, Report, ReportDetail};
use crate::judging::judge::derived::Judging;
use crate::judging::judge::difference::describe_difference;
use crate::judging::judge::{DeclaredChecks, FinalStates, check_convergence, check_digests};
use crate::judging::run_view::RunView;
use crate::judging::{history, judge, liveness};
use quorate_check::eventual;
use quorate_check::history::History;
use quorate_engine::actor::UpdateGuarantee;
use quorate_engine::collections::CompactSort;
use quorate_engine::finding::Status;
use quorate_engine::monitor::UNIQUE_UPDATES;
use quorate_engine::nemesis::{FaultClass, FaultModel};
use quorate_engine::outcome::{CutShort, Outcome};
use quorate_engine::panics::catch_if;
use quorate_engine::simulate::RunState;
use quorate_engine::state::State;
use quorate_engine::{Actor, NodeId};
use std::fmt::Debug;

pub const CONVERGES: CheckInfo = CheckInfo::new(
    "converges",
    "live replicas end in the same state, which contains every acknowledged update that the protocol promises to keep, unless a later update superseded it",
);

pub const DIGESTS_MATCH_STATES: CheckInfo =
    CheckInfo::new("verified", "the state digests that replicas publish match their states; checked with --verify")
        .of_kind(CheckKind::Safety);

pub(super) fn unjudged(outcome: Outcome) -> Report {
    Report {
        outcome,
        checks: Findings::default(),
        metrics: Vec::new(),
        evidence: serde_json::Value::Null,
        history: None,
        paused: None,
    }
}

/// Passes `judge` the job as the checks see it: with the length that its extensions have given it.
pub(super) fn with_whole_job(job: &Job<'_>, report: &mut Report, judge: &mut dyn FnMut(&Job<'_>, &mut Report)) {
    if job.setup.settings.extensions.is_empty() {
        return judge(job, report);
    }
    let setup = job.setup.without_extensions(report.outcome.end());
    judge(&Job { setup: &setup, ..*job }, report);
}

/// Adds all findings and metrics to an [`unjudged`] report.
pub(super) fn judge_run<D: Declaration>(job: &Job<'_>, options: &OptionsOf<D>, state: &RunState<D::Actor>, report: &mut Report) {
    let byzantine_nodes: Vec<NodeId> = report.outcome.faulty.clone();
    let view = RunView {
        byzantine_nodes: &byzantine_nodes,
        job,
        options,
        replicas: &state.replicas,
        client_calls: &state.answers,
        facts: &state.facts,
        causal_depths: &state.depths,
        monitor: &state.monitor,
    };
    complete_report(job, declared::<D>(), &DeclaredRun::<D>(view), report);
}

/// Hides the types of a [`RunView`], so that the code which judges it is compiled once.
trait FinishedRun {
    fn history(&self, outcome: &Outcome) -> History;
    /// The digests of the live replicas, or `None` if they need not converge.
    fn final_digests(&self) -> Option<Vec<eventual::Replica>>;
    fn update_guarantee(&self) -> UpdateGuarantee;
    fn request(&self, index: usize) -> Option<&dyn Debug>;
    fn state(&self, live_node: usize) -> State;
    fn apply_own_checks(&self, report: &mut Report);
    fn monitor_sees_messages(&self) -> bool;
    fn fault_model(&self) -> FaultModel;
}

struct DeclaredRun<'a, D: Declaration>(RunView<'a, D::Actor>);

impl<D: Declaration> FinishedRun for DeclaredRun<'_, D> {
    fn history(&self, outcome: &Outcome) -> History {
        history::history(&D::history(self.0.options), &self.0, &outcome.operations)
    }

    fn final_digests(&self) -> Option<Vec<eventual::Replica>> {
        if D::converges(self.0.options) { Some(final_digests(&self.0)) } else { None }
    }

    fn update_guarantee(&self) -> UpdateGuarantee {
        D::Actor::update_guarantee(self.0.options)
    }

    fn request(&self, index: usize) -> Option<&dyn Debug> {
        Some(&self.0.client_calls.get(index)?.0)
    }

    fn state(&self, live_node: usize) -> State {
        self.0.replicas[live_node].as_ref().expect("the node is up").declared_state(self.0.options)
    }

    fn apply_own_checks(&self, report: &mut Report) {
        if let Some(judging) = Judging::<D::Actor>::of_actor() {
            (judging.at_end)(&self.0, report);
        }
        D::report(&self.0, report);
        if let Some(count) = D::LEFTOVERS {
            report.judge(judge::NOTHING_LEFT_OVER, judge::judge_leftovers(&self.0, count, &report.outcome));
        }
    }

    fn monitor_sees_messages(&self) -> bool {
        D::Actor::monitor_sees_messages(self.0.options)
    }

    fn fault_model(&self) -> FaultModel {
        D::fault_model(self.0.options, self.0.job.setup.nodes)
    }
}

fn final_digests<A: Actor>(run: &RunView<'_, A>) -> Vec<eventual::Replica> {
    // A loop compiles faster than iterators, and this is compiled for each protocol.
    let mut digests = Vec::new();
    for (replica, actor) in run.live() {
        if let Some(digest) = actor.replica_digest() {
            digests.push(eventual::Replica { replica, digest });
        }
    }
    digests
}

fn complete_report(job: &Job<'_>, declared: &Declared, run: &dyn FinishedRun, report: &mut Report) {
    // A handler that has panicked leaves the run half done, so the protocol's judges must not see it.
    if report.outcome.panic().is_none()
        && let Some(panic) = catch_if(declared.answers_for_panics, &mut || apply_checks(job, declared, run, report))
    {
        report.outcome.cut_short = Some(CutShort::Panic(panic));
    }
    panics::judge(job, report, declared.all_checks);
    // This comes last, because `Declaration::report` may replace the list of metrics.
    observed::add_metrics(report, declared.observed);
    liveness::qualify_unanswered(report);
    report.outcome.observations.declare_marks(declared.marks);
    report.history = (job.keep >= ReportDetail::History).then(|| run.history(&report.outcome));
}

fn apply_checks(job: &Job<'_>, declared: &Declared, run: &dyn FinishedRun, report: &mut Report) {
    let Declared { guarantees, own_checks: own, .. } = *declared;
    let request_of = |index| run.request(index);
    let state_of = |node| run.state(node);
    let final_states = run.final_digests().map(|replicas| FinalStates {
        replicas,
        guarantee: run.update_guarantee(),
        request_of: &request_of,
        state_of: &state_of,
    });
    let monitored = (declared.monitored_checks)();
    start_report(job, report, final_states, &monitored);
    declared.action_checks.iter().for_each(|check| add_monitored(report, check.name));
    check_guarantees(job, report, guarantees, run);
    run.apply_own_checks(report);
    crate::judging::orders::judge_applied_updates(job, report);
    // Reports name the harm before the step that led to it.
    let invariants = (declared.action_check_names)(true);
    report.checks.compact_sort_by_key(|finding| invariants.contains(&finding.check));
    add_cost_checks(report);
    add_missing_checks(report, own);
    let on_facts = if run.monitor_sees_messages() { &[] } else { &monitored[..] };
    let tolerates_liars = run.fault_model().tolerates(FaultClass::Byzantine);
    let checks = DeclaredChecks { cases: &(declared.cases)(), own, guarantees, on_facts, tolerates_liars };
    judge::apply_rules(job, report, &checks);
    initial::set_aside_checks(job, report, declared.needs_past);
    doubt_checks_of_update_ids(report, guarantees);
}

/// Adds the violations that the report lacks, whatever their names, and the `declared` checks that nothing has judged.
fn add_missing_checks(report: &mut Report, declared: &[CheckInfo]) {
    let is_missing = |report: &Report, name: &str| report.checks.of(name).is_none();
    for index in 0..report.outcome.violations.len() {
        let property = report.outcome.violations[index].broken.property;
        if is_missing(report, property) {
            add_monitored(report, property);
        }
    }
    // Only `--verify` asks for the check of digests.
    for check in declared.iter().filter(|check| check.name != DIGESTS_MATCH_STATES.name) {
        if is_missing(report, check.name) {
            let reason = "the protocol declares this check, but nothing judged it; judge it in `Declaration::report`, \
                with `Finding::not_judged` if it does not apply";
            report.judge(*check, judge::Finding::undecided(reason));
        }
    }
}

/// A check that follows updates by their ids cannot see the loss of one whose id another has. Checks of the history use no ids.
fn doubt_checks_of_update_ids(report: &mut Report, history_checks: &[&str]) {
    if report.outcome.violations.is_empty() || !report.checks.has(UNIQUE_UPDATES, Status::Violated) {
        return;
    }
    let uses_ids = |check| [CONVERGES.name, judge::NOTHING_LOST.name].contains(&check) && !history_checks.contains(&check);
    let doubt =
        || judge::Finding::undecided("two updates have the same id, so the loss of one would not show; see unique-updates");
    report.revise_all(|finding, _| if uses_ids(finding.check) { finding.or_else(doubt) } else { finding });
}

/// Starts a report with the checks of convergence and of the monitor's `properties`. `final_states` is `None` if the protocol
/// need not converge.
fn start_report(job: &Job<'_>, report: &mut Report, final_states: Option<FinalStates<'_>>, properties: &[&'static str]) {
    if let Some(final_states) = &final_states {
        let finding = check_convergence(final_states, &report.outcome);
        if !matches!(finding.status, Status::Held | Status::NothingSeen) {
            report.outcome.convergence.mark_not_converged();
            report.outcome.messages_to_convergence = None;
            if job.keep >= ReportDetail::Evidence {
                report.outcome.state_difference = describe_difference(&final_states.replicas, final_states.state_of);
            }
        }
        report.judge(CONVERGES, finding);
    }
    // A protocol that does not converge may publish no digests.
    if job.setup.verify && (final_states.is_some() || report.outcome.verified > 0) {
        report.judge(DIGESTS_MATCH_STATES, check_digests(&report.outcome));
    }
    properties.iter().for_each(|property| add_monitored(report, property));
    // This property applies to every protocol. Report it only if it is violated.
    if report.outcome.violations.iter().any(|violation| violation.broken.property == UNIQUE_UPDATES) {
        add_monitored(report, UNIQUE_UPDATES);
    }
}

fn add_monitored(report: &mut Report, property: &'static str) {
    report.judge(property, judge::monitored(property, &report.outcome));
}

fn add_cost_checks(report: &mut Report) {
    for seen in report.outcome.cost_cases.clone() {
        let (name, case_count) = (seen.check, seen.cases.unwrap_or(0) as usize);
        let finding = seen.or_else(|| judge::monitored(name, &report.outcome).with_cases(case_count));
        report.judge(CheckInfo::new(name, "").of_kind(CheckKind::Cost), finding);
    }
}

fn check_guarantees(job: &Job<'_>, report: &mut Report, guarantees: &[&'static str], run: &dyn FinishedRun) {
    if !guarantees.is_empty() {
        let history = run.history(&report.outcome);
        report.judge_all(
            guarantees
                .iter()
                .map(|name| (*name, judge::measuring::unless_measuring(job, || judge::judge_history(name, &history)))),
        );
    }
}
