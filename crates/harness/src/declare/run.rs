//! The generic functions behind every registry entry. They run a declared protocol, apply the checks common to all protocols, and
//! return plain data.
//!
//! The compiler builds a generic function again for every protocol, so these leave most of their work to functions that are not.
//! The entry points are `inline(never)`, which lets a crate that lists a protocol again use the code of the protocol's own crate.

use crate::declare::declaration::{CheckList, Declaration, OptionsOf, RequestOf};
use crate::declare::{given_values, initial, observed, panics, roles};
use crate::jobs::check_info::CheckInfo;
use crate::jobs::job::{ClientOperation, Job, JobError, Replayed, Report, ReportDetail, ScheduledOperation};
use crate::jobs::options::OptionError;
pub use crate::jobs::options::unknown_variant;
use crate::judging::judge::derived::Judging;
use crate::judging::judge::difference::describe_difference;
use crate::judging::judge::{CasesOfChecks, DeclaredChecks, FinalStates, check_convergence, check_digests};
use crate::judging::objects::Object;
use crate::judging::run_view::RunView;
use crate::judging::{history, judge, liveness};
use quorate_check::history::{History, Model};
use quorate_check::{Verdict, eventual};
use quorate_engine::collections::CompactSort;
use quorate_engine::erased::ErasedJob;
use quorate_engine::exploration::SearchBounds;
use quorate_engine::explore::SearchResult;
use quorate_engine::finding::Status;
use quorate_engine::monitor::UNIQUE_UPDATES;
use quorate_engine::nemesis::{FaultClass, ProtocolProfile, expand_preset};
use quorate_engine::outcome::{CutShort, OperationOutcome};
use quorate_engine::panics::catch_if;
use quorate_engine::rules::{action_checks, monitored_checks};
use quorate_engine::setup::{PlannedOperation, Population, Setup, Workload};
use quorate_engine::simulate::{Run, Simulation};
use quorate_engine::storm_limits::TimerStormLimits;
use quorate_engine::trace::{OperationTexts, Trace, TraceSelection};
use quorate_engine::workload::AdminCommand;
use quorate_engine::{Actor, NodeId, NodeSet};
use std::fmt::Debug;
use std::rc::Rc;

/// A queue of this length takes at least a gigabyte.
const STORM_QUEUE_MAX: u64 = 1 << 25;

/// The message delays of an operation that the contacted replica answers locally: one request and one response.
const ROUND_TRIP_DELAYS: u16 = 2;

/// Whether the contacted replica had to hear from other nodes before it answered.
pub fn needed_others(operation: &OperationOutcome) -> bool {
    operation.completed().is_some() && operation.delays > ROUND_TRIP_DELAYS
}

/// Whether any of the named checks found a violation. If so, the evidence must not claim that the property holds.
pub fn is_refuted(report: &Report, checks: &[&str]) -> bool {
    report.checks.iter().any(|check| checks.contains(&check.name) && matches!(check.verdict, Verdict::Violation(_)))
}

pub const CONVERGES: CheckInfo = CheckInfo::new(
    "converges",
    "live replicas end in the same state, which contains every acknowledged update that the protocol promises to keep, unless a later update superseded it",
);

pub const DIGESTS_MATCH_STATES: CheckInfo =
    CheckInfo::new("verified", "the state digests that replicas publish match their states; checked with --verify");

/// Simulates a job on an engine that is monomorphised for the protocol.
#[inline(never)]
pub fn run<D: Declaration>(job: &Job<'_>) -> Result<Report, JobError> {
    if judges_costs::<D>(job) {
        return run_erased::<D>(job);
    }
    let Prepared { run, setup, options, workload } = prepare::<D>(job, D::options)?;
    let run = Simulation::start(run, &options, workload, None).complete().map_err(JobError::Run)?;
    Ok(report::<D>(&Job { setup: &setup, ..*job }, &options, run))
}

/// Simulates a job and records the selected events.
#[inline(never)]
pub fn trace<D: Declaration>(job: &Job<'_>, selection: TraceSelection) -> Result<(Report, Trace), JobError> {
    if judges_costs::<D>(job) {
        return trace_erased::<D>(job, selection);
    }
    let Prepared { run, setup, options, workload } = prepare::<D>(job, D::options)?;
    let describe = |client_calls: &[_]| describe_operations::<D>(&options, client_calls);
    let (run, trace) =
        Simulation::start(run, &options, workload, Some(selection)).complete_trace(describe).map_err(JobError::Run)?;
    Ok((report::<D>(&Job { setup: &setup, ..*job }, &options, run), trace))
}

type ClientCall<A> = (<A as Actor>::Request, Option<<A as Actor>::Response>);

fn describe_operations<D: Declaration>(options: &OptionsOf<D>, client_calls: &[ClientCall<D::Actor>]) -> Vec<OperationTexts> {
    let mut texts = history::describe_operations(&D::history(options), client_calls);
    let requests = Vec::from_iter(client_calls.iter().map(|(request, _)| request));
    for ((text, _), own) in texts.iter_mut().zip(D::describe_requests(&requests).unwrap_or_default()) {
        *text = own;
    }
    texts
}

/// Whether the job expects a check of cost, which only the type-erased engine judges.
fn judges_costs<D: Declaration>(job: &Job<'_>) -> bool {
    !D::Actor::COST_CHECKS.checks().is_empty() && !job.setup.settings.expected_costs.is_empty()
}

/// Like [`run`], but on the type-erased engine that all protocols share.
#[inline(never)]
pub fn run_erased<D: Declaration>(job: &Job<'_>) -> Result<Report, JobError> {
    let Prepared { run, setup, options, workload } = prepare::<D>(job, D::options)?;
    let run = ErasedJob::new::<D::Actor>(run, &options, workload).simulate().map_err(JobError::Run)?;
    Ok(report::<D>(&Job { setup: &setup, ..*job }, &options, run))
}

/// Like [`trace`], but on the type-erased engine that all protocols share.
#[inline(never)]
pub fn trace_erased<D: Declaration>(job: &Job<'_>, selection: TraceSelection) -> Result<(Report, Trace), JobError> {
    let Prepared { run, setup, options, workload } = prepare::<D>(job, D::options)?;
    let describe = |client_calls: &[_]| describe_operations::<D>(&options, client_calls);
    let (run, trace) = ErasedJob::new::<D::Actor>(run, &options, workload).trace(selection, &describe).map_err(JobError::Run)?;
    Ok((report::<D>(&Job { setup: &setup, ..*job }, &options, run), trace))
}

/// Applies all checks to a finished run.
pub fn report<D: Declaration>(job: &Job<'_>, options: &OptionsOf<D>, run: Run<D::Actor>) -> Report {
    let Run { outcome, replicas, answers: client_calls, facts, depths, monitor } = run;
    let byzantine_nodes = outcome.faulty.clone();
    let view = RunView {
        byzantine_nodes: &byzantine_nodes,
        job,
        options,
        replicas: &replicas,
        client_calls: &client_calls,
        facts: &facts,
        causal_depths: &depths,
        monitor: &monitor,
    };
    let mut report =
        Report { outcome, checks: Vec::new(), metrics: Vec::new(), evidence: serde_json::Value::Null, history: None };
    let history = |report: &Report| history::history(&D::history(options), &view, &report.outcome.operations);
    // A handler that has panicked leaves the run half done, so the protocol's judges must not see it.
    if report.outcome.panic().is_none()
        && let Some(panic) = catch_if(D::ANSWERS_FOR_PANICS, &mut || apply_checks::<D>(&view, &mut report, &history))
    {
        report.outcome.cut_short = Some(CutShort::Panic(panic));
    }
    panics::judge(job, &mut report, CheckList::<D>::ALL);
    // This comes last, because `D::report` may replace the list of metrics.
    observed::add_metrics(&mut report, D::OBSERVED);
    liveness::qualify_unanswered(&mut report);
    report.outcome.observations.declare_marks(D::MARKS);
    attach_history(job, &mut report, &history);
    report
}

fn apply_checks<D: Declaration>(view: &RunView<'_, D::Actor>, report: &mut Report, history: &dyn Fn(&Report) -> History) {
    let RunView { job, options, replicas, client_calls, .. } = *view;
    let request_of = |index: usize| client_calls.get(index).map(|(request, _)| request as &dyn Debug);
    let state_of = |node: usize| replicas[node].as_ref().expect("the node is up").declared_state(options);
    let final_states = D::converges(options).then(|| FinalStates {
        replicas: final_digests(view),
        guarantee: D::Actor::update_guarantee(options),
        request_of: &request_of,
        state_of: &state_of,
    });
    let monitored = monitored_checks::<D::Actor>();
    start_report(job, report, final_states, &monitored);
    action_checks::<D::Actor>().for_each(|check| add_monitored(report, check.name()));
    check_guarantees(job, report, D::GUARANTEES, history);
    if let Some(judging) = Judging::<D::Actor>::of_actor() {
        (judging.at_end)(view, report);
    }
    D::report(view, report);
    if let Some(count) = D::LEFTOVERS {
        report.judge(judge::NOTHING_LEFT_OVER, judge::judge_leftovers(view, count, &report.outcome));
    }
    crate::judging::orders::judge_applied_updates(job, report);
    // Reports name the harm before the step that led to it.
    let is_invariant = |name| action_checks::<D::Actor>().any(|check| check.is_invariant() && check.name() == name);
    list_last(report, &is_invariant);
    add_cost_checks(report);
    let own = CheckList::<D>::OWN;
    add_missing_checks(report, own);
    let on_facts = if D::Actor::monitor_sees_messages(options) { &[] } else { &monitored[..] };
    let tolerates_liars = D::fault_model(options, job.setup.nodes).tolerates(FaultClass::Byzantine);
    let declared = DeclaredChecks { cases: &cases::<D>(), own, guarantees: D::GUARANTEES, on_facts, tolerates_liars };
    judge::apply_rules(job, report, &declared);
    initial::set_aside_checks(job, report, D::needs_past);
    doubt_checks_of_update_ids(report, D::GUARANTEES);
}

/// What each check of the protocol judges.
#[inline(never)]
pub(crate) fn cases<D: Declaration>() -> Vec<CasesOfChecks> {
    [Judging::<D::Actor>::of_actor().map_or(&[][..], |judging| judging.cases), D::CASES].concat()
}

/// Adds the violations that the report lacks, whatever their names, and the `declared` checks that nothing has judged.
fn add_missing_checks(report: &mut Report, declared: &[CheckInfo]) {
    let is_missing = |report: &Report, name: &str| report.checks.iter().all(|check| check.name != name);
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
    let is_reuse = |finding: &judge::Finding| finding.check == UNIQUE_UPDATES && finding.status == Status::Violated;
    if report.outcome.violations.is_empty() || !report.outcome.findings.iter().any(is_reuse) {
        return;
    }
    let uses_ids = |check| [CONVERGES.name, judge::NOTHING_LOST.name].contains(&check) && !history_checks.contains(&check);
    let doubt =
        || judge::Finding::undecided("two updates have the same id, so the loss of one would not show; see unique-updates");
    report.revise_all(|finding, _| if uses_ids(finding.check) { finding.or_else(doubt) } else { finding });
}

fn list_last(report: &mut Report, is_last: &dyn Fn(&'static str) -> bool) {
    report.checks.compact_sort_by_key(|check| is_last(check.name));
}

fn final_digests<A: Actor>(run: &RunView<'_, A>) -> Vec<eventual::Replica> {
    run.live().filter_map(|(replica, actor)| Some(eventual::Replica { replica, digest: actor.replica_digest()? })).collect()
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
        report.judge(name, finding);
    }
}

fn check_guarantees(job: &Job<'_>, report: &mut Report, guarantees: &[&'static str], history: &dyn Fn(&Report) -> History) {
    if !guarantees.is_empty() {
        let history = history(report);
        report.judge_all(
            guarantees
                .iter()
                .map(|name| (*name, judge::measuring::unless_measuring(job, || judge::judge_history(name, &history)))),
        );
    }
}

fn attach_history(job: &Job<'_>, report: &mut Report, history: &dyn Fn(&Report) -> History) {
    report.history = (job.keep >= ReportDetail::History).then(|| history(report));
}

/// Explores all schedules of a job within the bounds.
#[inline(never)]
pub fn explore<D: Declaration>(job: &Job<'_>, bounds: &SearchBounds) -> Result<SearchResult, JobError> {
    if let Some(reason) = D::UNEXPLORABLE {
        return Err(JobError::Unexplorable(reason));
    }
    let Prepared { run, options, workload, .. } = prepare::<D>(job, D::options)?;
    Ok(ErasedJob::new::<D::Actor>(run, &options, workload).explore(bounds))
}

/// Simulates a job, replays its schedule, and compares the two executions.
#[inline(never)]
pub fn replay<D: Declaration>(job: &Job<'_>) -> Result<Replayed, JobError> {
    let Prepared { run, options, workload, .. } = prepare::<D>(job, D::options)?;
    let (record, difference) = ErasedJob::new::<D::Actor>(run, &options, workload).replay().map_err(JobError::Run)?;
    Ok(Replayed { steps: record.len() as u64, difference })
}

/// Finds the errors for which a run would refuse the job.
#[inline(never)]
pub fn validate<D: Declaration>(job: &Job<'_>) -> Result<(), JobError> {
    prepare::<D>(job, D::options).map(drop)
}

/// Whether values have a size with the job's options. Invalid options count as `true`, because the run will report them.
#[inline(never)]
pub(crate) fn counts_values<D: Declaration>(job: &Job<'_>) -> bool {
    let Ok(run) = roles::assign(job.setup.clone(), D::ROLES) else { return true };
    D::options(&Job { setup: &run, ..*job }).map_or(true, |options| D::counts_values(&options))
}

/// An actor that never writes to disk has a zero-sized record type.
pub(crate) const fn has_disk<D: Declaration>() -> bool {
    size_of::<<D::Actor as Actor>::Record>() > 0
}

/// The arguments of a driver.
pub struct Prepared<D: Declaration> {
    pub run: Setup,
    /// The run as the declaration sees it in a [`Job`].
    pub setup: Setup,
    pub options: OptionsOf<D>,
    pub workload: Workload<RequestOf<D>>,
}

/// Adds to the job what follows from the protocol: its roles, the faults of the nemesis's preset, and the lies that it must
/// survive.
pub fn prepare<D: Declaration>(
    job: &Job<'_>,
    options_of: impl Fn(&Job<'_>) -> Result<OptionsOf<D>, OptionError>,
) -> Result<Prepared<D>, JobError> {
    let mut run = roles::assign(job.setup.clone(), D::ROLES)?;
    run.settings.is_quiescent = D::IS_QUIESCENT;
    run.settings.catches_panics = D::ANSWERS_FOR_PANICS;
    run.settings.storm_queue_max = Some(STORM_QUEUE_MAX);
    run.settings.timer_storm_limits = Some(TimerStormLimits::COMPILED);
    let has_liars = run.faults.iter().any(|scheduled| scheduled.fault.is_falsifying());
    if has_liars || run.settings.nemesis.as_ref().is_some_and(|nemesis| nemesis.preset.is_some()) {
        let options = options_of(&Job { setup: &run, ..*job }).map_err(JobError::Options)?;
        let (facts, messages) = D::nemesis_events(&options);
        let fault_model = D::fault_model(&options, run.nodes);
        run.settings.has_bold_lies = has_liars && fault_model.tolerates(FaultClass::Byzantine);
        expand_preset(&mut run, ProtocolProfile::new(facts, messages, D::writes_records(&options), fault_model));
    }
    let setup = run.clone();
    let job = &Job { setup: &setup, ..*job };
    let options = options_of(job).map_err(JobError::Options)?;
    crate::declare::settings::check(job, D::NAME, D::FIRST_LEADER_REFUSAL, D::counts_values(&options))
        .map_err(JobError::Options)?;
    let captured_options = options.clone();
    let workload = build_workload(job, Box::new(move |number, operation| D::request(&captured_options, number, operation)))?;
    let is_sum_or_set = <D::Object as Object>::KEYS_ARE_ELEMENTS || D::history(&options).model == Model::Counter;
    given_values::check(job, &workload.planned, D::counts_values(&options) || !is_sum_or_set)?;
    initial::prepare::<D>(&mut run, &options)?;
    let leader_quorum = D::leader_quorum(&options, &run);
    run.settings.leader_quorum = leader_quorum;
    Ok(Prepared { run, setup, options, workload })
}

/// [`Declaration::request`] with the options of a run.
type ToRequest<R> = Box<dyn Fn(u64, &ClientOperation) -> Result<R, String>>;

/// Rejects operations that the protocol does not support before the run starts.
pub fn build_workload<R: 'static>(job: &Job<'_>, to_request: ToRequest<R>) -> Result<Workload<R>, JobError> {
    let mut planned = Vec::with_capacity(job.workload.len());
    let highest_value = given_values::highest(job);
    for (index, scheduled) in job.workload.iter().enumerate() {
        let (number, operation) = given_values::numbered(job, index, highest_value);
        let request = to_request(number, &operation).map_err(|reason| JobError::Workload(index, reason))?;
        let ScheduledOperation { at, client, to, timeout, .. } = *scheduled;
        planned.push(PlannedOperation { at, client, to, request, timeout });
    }
    check_populations(job, &|operation| to_request(0, operation).map(drop))?;
    let make_request = move |number, operation: &ClientOperation| {
        to_request(number + highest_value, operation).expect("every kind of operation was validated before the run")
    };
    Ok(Workload { planned, make: Rc::new(make_request) })
}

fn check_populations(job: &Job<'_>, check_operation: &dyn Fn(&ClientOperation) -> Result<(), String>) -> Result<(), JobError> {
    for (index, population) in job.setup.populations.iter().enumerate() {
        sample_operations(population)
            .iter()
            .try_for_each(check_operation)
            .map_err(|reason| JobError::Population(index, reason))?;
    }
    Ok(())
}

/// Returns one sample of each kind of operation that the population can generate, so that unsupported kinds are rejected before
/// the run.
fn sample_operations(population: &Population) -> Vec<ClientOperation> {
    let mix = &population.mix;
    let (read, update) = (ClientOperation::Read { key: 0 }, ClientOperation::Update { key: 0, amount: 1 });
    let mut samples = Vec::new();
    samples.extend((mix.reads > 0).then(|| read.clone()));
    samples.extend((mix.updates > 0).then(|| update.clone()));
    samples.extend((mix.removes > 0).then_some(ClientOperation::Remove { key: 0, amount: 1 }));
    if mix.cas > 0 {
        samples.extend([None, Some(1)].map(|expected| ClientOperation::CompareAndSet { key: 0, expected }));
    }
    if mix.locks > 0 {
        samples.extend([ClientOperation::Acquire { key: 0, owner: 0 }, ClientOperation::Release { key: 0, owner: 0, token: 1 }]);
    }
    let sample_nodes = || NodeSet::one(NodeId(0));
    samples.extend((mix.joins > 0).then(|| ClientOperation::Administer(AdminCommand::AddMembers(sample_nodes()))));
    samples.extend((mix.leaves > 0).then(|| ClientOperation::Administer(AdminCommand::RemoveMembers(sample_nodes()))));
    samples.extend((mix.transfers > 0).then_some(ClientOperation::Administer(AdminCommand::TransferLeadership(NodeId(0)))));
    if mix.transactions > 0 {
        // Transactions draw reads and updates by their weights in the mix. If both weights are 0, they draw both.
        let has_no_weights = mix.reads | mix.updates == 0;
        let parts: Vec<ClientOperation> = [(read, mix.reads), (update, mix.updates)]
            .into_iter()
            .filter_map(|(part, weight)| (has_no_weights || weight > 0).then_some(part))
            .collect();
        let (shortest, longest) = mix.transaction_length;
        for length in [shortest, longest] {
            let uniform = parts.iter().map(|part| vec![part.clone(); length as usize]);
            let mixed = parts.iter().cycle().take(length as usize).cloned().collect();
            samples.extend(uniform.chain([mixed]).map(ClientOperation::Transaction));
        }
    }
    samples
}
