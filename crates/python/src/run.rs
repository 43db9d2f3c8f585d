//! The functions of a class's entry in the registry, and the report of a run.

use crate::abort::Abort;
use crate::class::{CLASSES, Class, lock};
use crate::effects::Effect;
use crate::node::Node;
use crate::objects::{Offer, Request, Response};
use crate::scenario_checks::ScenarioChecks;
use crate::session::{Channel, Mode, Shared};
use crate::worker::Access;
use quorate_engine::convergence::arrivals::HeadlineWaits;
use quorate_engine::convergence::blur::Unseen;
use quorate_engine::erased::ErasedJob;
use quorate_engine::exploration::SearchBounds;
use quorate_engine::explore::SearchResult;
use quorate_engine::nemesis::FaultModel;
use quorate_engine::setup::Setup;
use quorate_engine::storm_limits::TimerStormLimits;
use quorate_engine::trace::TraceSelection;
use quorate_engine::workload::ClientOperation;
use quorate_engine::{FactKind, LeaderQuorum, MessageKind, OpId, Time};
use quorate_harness::declaration::Declaration;
use quorate_harness::history::{HistoryAdapter, describe_operations, history};
use quorate_harness::hosted::{BODIES, FOLDER, PYTHON, PYTHON_CONDUCT, leader_quorum_named};
use quorate_harness::job::{Job, JobError, Report, Traced};
use quorate_harness::judge::measuring::unless_measuring;
use quorate_harness::judge::{Cases, Finding, Status, judge_history, monitored};
use quorate_harness::observed;
use quorate_harness::options::{OptionError, OptionValue};
use quorate_harness::run;
use quorate_harness::run::{CONVERGES, Prepared};
use quorate_harness::run_view::RunView;
use quorate_harness::settings::VALUE_SIZE;
use quorate_program::own::checker::judge_by_command;
use quorate_program::own::checks::judge_expression;

/// A class takes about half a minute to fill a queue of this length.
const STORM_QUEUE_MAX: u64 = 1 << 22;

/// The declaration that all classes share. Its hooks ask the session for what others have as constants.
struct Python;

impl Declaration for Python {
    type Actor = Node;
    type Object = Offer;

    const NAME: &'static str = "a protocol in Python";
    const SUMMARY: &'static str = "";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("its class decides who leads");
    const ANSWERS_FOR_PANICS: bool = false;

    fn converges(session: &Shared) -> bool {
        session.class.description.has_state
    }

    fn leader_quorum(session: &Shared, _: &Setup) -> LeaderQuorum {
        session.class.description.leader_quorum.as_deref().map_or(LeaderQuorum::Unknown, leader_quorum_named)
    }

    fn counts_values(session: &Shared) -> bool {
        session.class.description.counts_values
    }

    fn fault_model(session: &Shared, _: u32) -> FaultModel {
        session.class.fault_model
    }

    fn nemesis_events(session: &Shared) -> (&'static [FactKind], &'static [MessageKind]) {
        let class = session.class;
        (class.protocol.facts, &class.protocol.kinds[..class.description.aimed_message_count])
    }

    fn needs_past(check: &str) -> bool {
        let is_of_present = check == CONVERGES.name || PYTHON_CONDUCT.iter().any(|conduct| conduct.name == check);
        !is_of_present && lock(&CLASSES).iter().any(|class| class.description.applicable_checks().contains(&check))
    }

    fn writes_records(session: &Shared) -> bool {
        session.class.description.has_log
    }

    fn request(session: &Shared, number: u64, operation: &ClientOperation) -> Result<Request, String> {
        match session.class.description.offers {
            Offer::Own => session.operations.request(number, operation).map(Request::Own),
            offer => offer.request(number, operation),
        }
    }

    fn history(session: &Shared) -> HistoryAdapter<Node> {
        HistoryAdapter { model: session.class.description.offers.model_and_guarantees().0, ..HistoryAdapter::of::<Offer>() }
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        // Without this option, the engine would count rounds of one second.
        if !matches!(run.job.options.get("interval"), Some(OptionValue::Duration(_))) {
            report.outcome.convergence.rounds = None;
        }
        if run.job.setup.records && run.options.class.description.offers == Offer::Own {
            let body =
                |(request, _): &(Request, _)| if let Request::Own(own) = request { Some((*own.body).clone()) } else { None };
            report.evidence = serde_json::json!({ BODIES: Vec::from_iter(run.client_calls.iter().map(body)) });
        }
        limit_headlines(run.options, report);
        judge_updates(run, report);
        judge_guarantees(run, report);
        judge_problem(run, report);
        judge_scenario_checks(run, report);
        judge_properties(run, report);
        measure_stability(run.options, report);
        observed::add_metrics(report, &[&run.options.class.observed]);
    }
}

/// Marks the headline measures that depend on what the class has not declared.
fn limit_headlines(session: &Shared, report: &mut Report) {
    let Some(headlines) = &mut report.outcome.headlines else { return };
    let update_count = headlines.operations.successful_updates;
    if update_count > 0 && (session.updates.borrow().are_unseen() || session.elements.borrow().hide_lost_writes(update_count)) {
        headlines.waits = Some(HeadlineWaits { unseen: Unseen::ALL, ..HeadlineWaits::default() });
    }
}

/// The engine tracks an update from when a node applies it, so it misses one that none has.
fn judge_updates(run: &RunView<'_, Node>, report: &mut Report) {
    if !run.options.class.description.tracks_updates {
        // Once the node that accepted an update has crashed, nothing tells who holds it.
        let convergence = &mut report.outcome.convergence;
        let unknown = convergence.updates.iter().filter(|update| update.acknowledged && update.holders == 0).count();
        convergence.missing = convergence.missing.saturating_sub(unknown as u32);
        // States that differ do not tell which of several updates they lack.
        if convergence.missing > 1 {
            convergence.missing = 0;
            report.outcome.lags.clear();
        }
        return;
    }
    if report.finding(CONVERGES).is_none_or(|finding| finding.is_refuted()) {
        return;
    }
    let updates = run.options.updates.borrow();
    let is_lost = |(operation, (request, response)): &(OpId, &(Request, Option<Response>))| {
        response.as_ref().is_some_and(|response| request.has_changed_state(response))
            && !updates.by_operation.contains_key(operation)
    };
    if let Some((operation, (request, _))) = (0..).map(OpId).zip(run.client_calls).find(is_lost) {
        let evidence = format!("operation {} {request:?} was acknowledged, but no node has applied it", operation.0);
        report.judge(CONVERGES, Finding::stalled(evidence).about(operation));
        report.outcome.convergence.mark_not_converged();
        report.outcome.messages_to_convergence = None;
    }
}

fn judge_guarantees(run: &RunView<'_, Node>, report: &mut Report) {
    let declared = run.options.class.guarantees.iter().map(|check| check.name);
    let guarantees: Vec<&str> = declared.chain(run.options.checks.guarantees.iter().copied()).collect();
    if guarantees.is_empty() {
        return;
    }
    let history = history(&Python::history(run.options), run, &report.outcome.operations);
    let answers = Cases::Answers.count(run.job, &report.outcome) as usize;
    // Without a read, only `converges` can judge a broadcast.
    let lacks_reads =
        Cases::Reads.count(run.job, &report.outcome) == 0 && run.options.class.description.offers == Offer::Broadcast;
    for check in guarantees {
        let finding = match unless_measuring(run.job, || judge_history(check, &history)) {
            finding if finding.status == Status::Undecided && lacks_reads => Cases::Reads.nothing_seen(),
            finding if finding.cases.is_some() || finding.status == Status::NotJudged => finding,
            finding if finding.status == Status::Held && answers == 0 => Cases::Answers.nothing_seen(),
            finding => finding.with_cases(answers),
        };
        report.judge(check, finding);
    }
}

fn judge_problem(run: &RunView<'_, Node>, report: &mut Report) {
    let Some(problem) = run.options.class.description.offers.problem() else { return };
    let convert = |(request, response): &(Request, Option<Response>)| {
        (request.of_problem().expect("the offer makes the requests"), response.as_ref().and_then(Response::of_problem))
    };
    problem.report(run, &Vec::from_iter(run.client_calls.iter().map(convert)), report);
}

fn judge_scenario_checks(run: &RunView<'_, Node>, report: &mut Report) {
    let ScenarioChecks { expressions, commands, .. } = &run.options.checks;
    if expressions.is_empty() && commands.is_empty() {
        return;
    }
    let entries = crate::history::entries(run.client_calls, &report.outcome);
    for (name, expression) in expressions {
        report.judge(*name, judge_expression(expression, &entries, &report.outcome, false));
    }
    let folder = run.job.options.text(FOLDER);
    for (name, words) in commands {
        // A run of one nanosecond only validates the scenario.
        let judged = match run.job.setup.duration {
            0 | 1 => Ok(Finding::not_judged("the run ended early")),
            _ => judge_by_command(&folder, name, words, &entries),
        };
        report.judge(*name, judged.unwrap_or_else(|error| Abort::Job(error).raise()));
    }
}

/// If a built-in check has the property's name, both must hold.
fn add_property(report: &mut Report, name: &'static str, finding: Finding) {
    if report.finding(name).is_none_or(|built_in| finding.is_refuted() && !built_in.is_refuted()) {
        report.judge(name, finding);
    }
}

/// Judges the class's own properties, and its conduct.
fn judge_properties(run: &RunView<'_, Node>, report: &mut Report) {
    let (session, class) = (run.options, run.options.class);
    let (at_end, change) = session.end();
    if let Some(change) = change {
        crate::sharing::refuse_shared_state(run.job, session, change, &report.outcome);
    }
    let steps = report.outcome.events as usize + run.replicas.len();
    let failed_at_end = |property: &str| {
        at_end.iter().filter_map(|effect| session.violation_of(effect)).find(|violation| violation.property == property)
    };
    let judge = |property: &'static str, report: &Report| {
        let at_end = || {
            failed_at_end(property)
                .map_or_else(Finding::default, |violation| Finding::violated(format!("at the end: {}", violation.evidence)))
        };
        monitored(property, &report.outcome).or_else(at_end).with_cases(steps)
    };
    let (invariants, conduct) = class.monitored.split_at(class.description.invariants.len());
    for property in invariants {
        let finding = judge(property, report);
        add_property(report, property, finding);
    }
    let verdicts =
        at_end.iter().filter_map(|effect| if let Effect::Eventually(evidence) = effect { Some(evidence) } else { None });
    let mut verdicts = verdicts.map(|evidence| evidence.as_ref().map(|evidence| format!("at the end: {evidence}")));
    for property in &class.description.eventually {
        let finding = match verdicts.next() {
            _ if run.live().next().is_none() => Finding::nothing_seen("no node is up at the end"),
            Some(evidence) => Finding::stalled_if(evidence).with_cases(1),
            None => Finding::not_judged("the check has raised an exception"),
        };
        add_property(report, &property.name, finding);
    }
    conduct.iter().for_each(|property| report.judge(*property, judge(property, report)));
    let is_conduct = |property: &str| PYTHON_CONDUCT.iter().any(|check| check.name == property);
    let Some(failure) = report.outcome.violations.iter().find(|violation| is_conduct(violation.broken.property)) else { return };
    report.outcome.ended = failure.at + 1;
    report.outcome.convergence.replicated = false;
    report.outcome.messages_to_convergence = None;
    let checks: Vec<&str> = report.checks.iter().map(|finding| finding.check).filter(|name| !is_conduct(name)).collect();
    for check in checks {
        let is_kept = |finding: &Finding| finding.is_refuted() && class.searched.contains(&check);
        report.revise(
            check,
            |finding| if is_kept(&finding) { finding } else { Finding::nothing_seen("a handler has ended the run") },
        );
    }
}

/// A property that holds at the end may do so by luck, which its relapses reveal.
fn measure_stability(session: &Shared, report: &mut Report) {
    let (description, changes) = (session.class.description, session.property_changes.borrow());
    let calm_since = report
        .outcome
        .operations
        .iter()
        .filter_map(|operation| operation.ended().or(operation.invoked()))
        .fold(report.outcome.faults().timely_since(), Time::max);
    for (index, (property, [since, relapses])) in description.eventually.iter().zip(description.stability_metrics()).enumerate() {
        let own = || changes.iter().filter(|(_, changed, _)| *changed == index);
        let Some(&(last_change, _, holds)) = own().next_back() else { continue };
        let has_held = report.finding(property.name.as_str()).is_some_and(|finding| finding.status == Status::Held);
        // A crash may make it hold, and no handler follows.
        let held_since = if holds { last_change } else { last_change.max(report.outcome.faults().timely_since()) };
        report.metrics.extend(has_held.then_some((since.name, held_since.seconds())));
        report.metrics.push((relapses.name, own().skip(1).filter(|(at, _, holds)| !holds && *at > calm_since).count() as f64));
    }
}

pub(crate) fn run(class: &'static Class, job: &Job<'_>) -> Result<Report, JobError> {
    drive(class, job, Mode::default(), &simulate)
}

pub(crate) fn simulate(engine: ErasedJob, job: &Job<'_>, session: &Shared) -> Result<Report, JobError> {
    Ok(run::report::<Python>(job, session, engine.simulate().map_err(JobError::Run)?))
}

pub(crate) fn trace(class: &'static Class, job: &Job<'_>, selection: TraceSelection) -> Result<Traced, JobError> {
    drive(class, job, Mode::default(), &|engine, job, session| {
        let describe = |calls: &[_]| describe_operations(&Python::history(session), calls);
        session.timers.borrow_mut().begin_trace();
        let (run, mut trace) = engine.trace::<Node>(selection.clone(), &describe).map_err(JobError::Run)?;
        session.timers.take().write_into(&mut trace);
        Ok((run::report::<Python>(job, session, run), trace))
    })
}

pub(crate) fn explore(class: &'static Class, job: &Job<'_>, bounds: &SearchBounds) -> Result<SearchResult, JobError> {
    drive(class, job, Mode { is_search: true, watches_globals: true, ..Mode::default() }, &|engine, _, session| {
        let result = engine.explore(bounds);
        if let (_, Some(change)) = session.end() {
            Abort::Input(format!("a handler or an invariant changed {change}")).raise();
        }
        Ok(result)
    })
}

type Driver<'a, T> = &'a dyn Fn(ErasedJob, &Job<'_>, &Shared) -> Result<T, JobError>;

/// Hands a job to a driver once. The error says why the job needs an ordinary worker.
pub(crate) fn run_through<T>(
    class: &'static Class,
    channel: Channel,
    job: &Job<'_>,
    driver: impl Fn(ErasedJob, &Job<'_>, &Shared) -> Result<T, JobError>,
) -> Result<T, String> {
    match Abort::catch(|| attempt(class, job, |session| _ = session.channel.set(channel), &driver)) {
        Ok(Ok(result)) => Ok(result),
        Err(Abort::Input(reason)) => Err(reason),
        Err(Abort::NeedsInputs) => Err("a twin must be rebuilt from its inputs".to_string()),
        _ => Err("the run has no result".to_string()),
    }
}

pub(crate) fn attempt<T>(
    class: &'static Class,
    job: &Job<'_>,
    configure: impl FnOnce(&Shared),
    driver: Driver<'_, T>,
) -> Result<T, JobError> {
    if !job.setup.settings.value_size.is_default() && !class.description.counts_values {
        let message = "the class does not say what carries values; give it a @staticmethod count_client_values(data) that counts \
                       those in a message or record";
        return Err(JobError::Options(OptionError { field: VALUE_SIZE, message: message.to_string() }));
    }
    let mut prepared = Prepared::with_options::<Python>(job, |job| Shared::new(class, job))?;
    let settings = &mut prepared.run.settings;
    settings.is_quiescent = class.protocol.is_quiescent;
    settings.storm_queue_max = Some(STORM_QUEUE_MAX);
    settings.timer_storm_limits = Some(TimerStormLimits::HOSTED);
    let session = prepared.options::<Node>().clone();
    configure(&session);
    let (engine, setup) = prepared.into_erased();
    driver(engine, &Job { setup: &setup, ..*job }, &session)
}

/// Hands a job to a driver, and does so again in another mode if the class turns out to need that.
fn drive<T>(class: &'static Class, job: &Job<'_>, mut mode: Mode, driver: Driver<'_, T>) -> Result<T, JobError> {
    let access = match job.setup.duration {
        _ if mode.is_search => Access::Repeat,
        0 | 1 => Access::Rehearse,
        _ => class.claim_output(job.setup),
    };
    loop {
        let configure = |session: &Shared| {
            session.mode.set(mode);
            session.access.set(access);
        };
        match Abort::catch(|| attempt(class, job, configure, driver)) {
            Ok(result) => return result,
            Err(Abort::ReadsClocks) => mode.has_clocks = true,
            Err(Abort::NeedsInputs) => mode.keeps_inputs = true,
            Err(Abort::Input(message)) => return Err(JobError::Options(OptionError { field: PYTHON, message })),
            Err(Abort::Job(error)) => return Err(error),
            Err(Abort::Machine(message)) => return Err(JobError::Machine(message)),
        }
    }
}
