//! The entry of the registry: validates a job, simulates it, and builds its report.

use crate::abort::{Abort, Hindsight, repeat_with_hindsight};
use crate::cluster::Shared;
use crate::disks::count_losses;
use crate::events::{CONDUCT, INITIALISES, KEEPS_RUNNING, NO_FLOOD, NodeFact, WELL_FORMED, YIELDS};
use crate::foresight::Foresight;
use crate::input_watch;
use crate::integration::{Test, await_triggered_faults, judge_tests};
use crate::journal::Journal;
use crate::judge::{self, Observation, format_time, separate_sessions, unjudged_checks};
use crate::node::{Life, Node, start_simulation, tell_of_made_up_answers};
use crate::operator::FaultCommands;
use crate::options::{FIELDS, LEADER_QUORUM, Options, declare_rules, invalid};
use crate::own::{self, OWN};
use crate::trace::{add_clocks, describe_operations, rewrite, with_room_for_logs};
use crate::workloads::{self, Clients, Request, history_adapter};
use quorate_check::Verdict;
use quorate_engine::Violation;
use quorate_engine::event_queries::{EventSource, Query};
use quorate_engine::fault::{Behaviour, Corruption, Fault};
use quorate_engine::nemesis::{FaultClass, FaultModel, ProtocolProfile, expand_preset};
use quorate_engine::setup::{Setup, StopCondition, Workload};
use quorate_engine::simulate::Run;
use quorate_engine::trace::{Trace, TraceSelection};
use quorate_engine::{Fact, NodeId};
use quorate_harness::check_info::{CheckInfo, concat_arrays};
use quorate_harness::history::history;
use quorate_harness::hosted::{COMMAND, REAL_TIME, WORKLOAD, leader_quorum_named};
use quorate_harness::job::{Findings, Job, JobError, Report, ReportDetail};
use quorate_harness::judge::{DeclaredChecks, Finding, IntoFinding, apply_rules};
use quorate_harness::options::OptionError;
use quorate_harness::registry::Protocol;
use quorate_harness::run::build_workload;
use quorate_harness::run_view::RunView;
use std::rc::Rc;

const NAME: &str = "program";
pub(crate) const CHECKS: [CheckInfo; 19] =
    concat_arrays([WELL_FORMED, INITIALISES, KEEPS_RUNNING, YIELDS, NO_FLOOD], judge::CHECKS);
const NOT_COPYABLE: JobError = JobError::Unexplorable("a process cannot be copied");

/// The protocol `program`.
pub static PROTOCOLS: [Protocol; 1] = [Protocol {
    name: NAME,
    family: "hosted",
    summary: "Your own program, in any language, that speaks Maelstrom's protocol on standard input and output",
    source: "Kingsbury, Maelstrom: a workbench for writing toy implementations of distributed systems",
    options: FIELDS,
    checks: &CHECKS,
    records: true,
    facts: NodeFact::KINDS,
    metrics: &judge::METRICS,
    is_slow: true,
    has_outside_code: true,
    starts_programs: true,
    has_open_names: true,
    is_opaque: true,
    options_define_test: true,
    has_own_operations: true,
    declare_rules,
    is_unrepeatable: |options| options.flag(REAL_TIME),
    run: &|job| repeat_with_hindsight(|hindsight| run(job, hindsight)),
    explore: &|_, _| Err(NOT_COPYABLE),
    replay: &|_| Err(NOT_COPYABLE),
    trace: &|job, selection| repeat_with_hindsight(|hindsight| trace(job, hindsight, selection.clone())),
    ..Protocol::EMPTY
}];

fn run(job: &Job<'_>, hindsight: &Hindsight) -> Result<Report, Abort> {
    let job = &Job { setup: &complete_setup(job)?, ..*job };
    let (shared, workload) = prepare(job, hindsight, None)?;
    await_triggered_faults(job.setup, &shared, || prepare(job, hindsight, None))?;
    let run = start_simulation(job.setup, &shared, workload, None).complete()?;
    report(job, &shared, run)
}

fn trace(job: &Job<'_>, hindsight: &Hindsight, selection: TraceSelection) -> Result<(Report, Trace), Abort> {
    let job = &Job { setup: &complete_setup(job)?, ..*job };
    let (shared, workload) = prepare(job, hindsight, Some(&selection))?;
    await_triggered_faults(job.setup, &shared, || prepare(job, hindsight, None))?;
    let describe = |calls: &[_]| describe_operations(shared.options.workload, calls);
    let recorded = with_room_for_logs(&selection);
    let (run, mut trace) = start_simulation(job.setup, &shared, workload, Some(recorded)).complete_trace(describe)?;
    let mut report = report(job, &shared, run)?;
    if let Some(journal) = &shared.state.borrow().journal {
        report.evidence = journal.to_evidence(&shared.options, &report.outcome);
    }
    rewrite(&mut trace, &shared, &report.outcome, selection);
    add_clocks(&mut trace, job.setup);
    Ok((report, trace))
}

/// The job's setup with the leader's quorum and the faults of the nemesis's preset. A program declares no messages, so only its facts
/// trigger faults.
fn complete_setup(job: &Job<'_>) -> Result<Setup, Abort> {
    let options = Options::of_job(job)?;
    let (is_real_time, facts) = (options.is_real_time, NodeFact::kinds(options.has_leaders()));
    let model =
        if is_real_time { FaultModel::CRASH_RECOVERY.without(FaultClass::ClockJumps) } else { FaultModel::CRASH_RECOVERY };
    let mut setup = job.setup.clone();
    expand_preset(&mut setup, ProtocolProfile::new(facts, &[], false, model));
    setup.settings.leader_quorum = leader_quorum_named(job.options.choice(LEADER_QUORUM));
    Ok(setup)
}

/// `traced` is the selection of a run that is traced.
fn prepare(
    job: &Job<'_>,
    hindsight: &Hindsight,
    traced: Option<&TraceSelection>,
) -> Result<(Rc<Shared>, Workload<Request>), Abort> {
    let options = Options {
        wants_records: hindsight.wants_records,
        shows_real_folder: hindsight.needs_real_folder,
        ..Options::of_job(job)?
    };
    refuse_settings(job, &options)?;
    let (name, operations) = (options.workload, options.operations.clone());
    let to_request = move |number, operation: &_| match operations.refusal(operation) {
        Some(reason) => Err(reason),
        None => workloads::request(name, number, operation),
    };
    let workload = build_workload(job, Box::new(to_request)).map_err(Abort::Job)?;
    // A run that only validates the scenario ends before any node starts.
    let starts_programs = job.setup.duration > 1;
    if starts_programs && !options.are_programs_allowed {
        return Err(invalid(COMMAND, "this scenario starts a program; if you trust it, pass --allow-programs").into());
    }
    let clients = Clients::new(&options, job);
    let shared = Rc::new(Shared::new(options, clients, job.setup, traced.is_some(), hindsight.loops.clone()));
    let faults = FaultCommands::of_job(job, &shared.options)?;
    shared.state.borrow_mut().tests = Test::all_of_job(job, faults.last_due(job.setup.duration))?;
    shared.state.borrow_mut().faults = faults;
    shared.state.borrow_mut().foresight = Foresight::new(job.setup, &shared.options, hindsight.fates.as_ref());
    shared.state.borrow_mut().journal = traced.filter(|selection| selection.events_max == 0).cloned().map(Journal::new);
    if starts_programs && (shared.options.start_spread > 0 || shared.options.waits_for_servers()) {
        crate::node::start_up::simulate(job.setup, &shared)?;
    }
    Ok((shared, workload))
}

/// Refuses what would have no effect on a program, or would make its checks wrong.
fn refuse_settings(job: &Job<'_>, options: &Options) -> Result<(), OptionError> {
    quorate_harness::settings::check(job, NAME, Some("the programs choose it"), false)?;
    let Setup { faults, disks, clocks, populations, until, .. } = job.setup;
    let has_fault = |is_selected: fn(&Fault) -> bool| faults.iter().any(|planned| is_selected(&planned.fault));
    if options.has_machines && options.is_real_time {
        let remedy =
            crate::check_supervisor().map_or_else(|reason| format!("here, {reason}"), |()| "remove real-time".to_string());
        return Err(invalid(REAL_TIME, format!("servers and machines need simulated time, on Linux for x86-64; {remedy}")));
    }
    let has_disk_fault = has_fault(|fault| matches!(fault, Fault::SlowDisk(..) | Fault::FullDisk(_) | Fault::Corrupt(..)));
    if !options.has_disks() && (!disks.is_empty() || has_disk_fault) {
        let remedy = "remove [disks], and the faults of disks other than wipe";
        return Err(invalid(REAL_TIME, format!("in real time, a program's folder is a real one; {remedy}")));
    }
    if disks.iter().any(|disks| disks.capacity_bytes.is_some()) {
        return Err(invalid(COMMAND, "a program's disk has no size; remove capacity, or use the fault full-disk"));
    }
    let mut measured = job.setup.settings.queries().iter().flat_map(Query::selections);
    if !options.has_disks() && measured.any(|selection| selection.source == EventSource::ForcedWrites) {
        return Err(invalid(REAL_TIME, "in real time, a program's folder is a real one, so forced_writes(…) sees nothing"));
    }
    fn is_undetected(corruption: &Option<Corruption>) -> bool {
        corruption.is_some_and(|corruption| !corruption.undetected.is_never())
    }
    let forges = |fault: &Fault| match fault {
        Fault::Byzantine(_, behaviour) => matches!(behaviour, Behaviour::Forging(_) | Behaviour::Equivocating),
        Fault::Degrade(_, degradation) => is_undetected(&degradation.corruption),
        _ => false,
    };
    if has_fault(forges) || job.setup.network.links.iter().any(|link| is_undetected(&link.corruption)) {
        return Err(invalid(
            COMMAND,
            "a program's messages cannot be falsified; remove forging, equivocating and undetected corruption",
        ));
    }
    if has_fault(Fault::is_falsifying) {
        return Err(invalid(COMMAND, "a program's messages cannot be falsified; remove falsifying"));
    }
    if has_fault(|fault| matches!(fault, Fault::Byzantine(_, Behaviour::Twins(_)))) {
        return Err(invalid(COMMAND, "a running program cannot be copied; remove twins"));
    }
    if options.is_real_time && (!clocks.is_empty() || has_fault(|fault| matches!(fault, Fault::ClockJump(..) | Fault::Drift(..))))
    {
        return Err(invalid(
            REAL_TIME,
            "in real time, programs read the machine's clocks; remove [clocks] and the faults of clocks",
        ));
    }
    if *until == StopCondition::Converged {
        return Err(invalid(WORKLOAD, "a program's convergence is known only after the run; remove until = \"converged\""));
    }
    let is_idempotent = ["echo", "unique-ids", "broadcast", "g-set", "lease", OWN].contains(&options.workload);
    if !is_idempotent && populations.iter().any(|population| population.retries.is_some()) {
        return Err(invalid(
            WORKLOAD,
            "a node cannot tell a retry from a new request of this workload; remove the clients' retries",
        ));
    }
    Ok(())
}

/// A run may end before a loop has used up the compute limit.
fn judge_last_spins(shared: &Shared, lives: &[Option<Life>]) -> Finding {
    let spinner = (0..).map(NodeId).zip(lives).find_map(|(node, life)| Some((node, life.as_ref()?.describe_spinner()?)));
    spinner.map_or_else(Finding::default, |(node, words)| Finding::violated(format!("{} {words}", shared.name(node))).on(node))
}

fn report(job: &Job<'_>, shared: &Rc<Shared>, run: Run<Node>) -> Result<Report, Abort> {
    let Run { mut outcome, replicas, answers: calls, facts, depths, monitor } = run;
    let state = &mut *shared.state.borrow_mut();
    if let Some(error) = state.error.take() {
        return Err(error);
    }
    if let Some(ended) = outcome.violations.first().filter(|violation| violation.broken.property == KEEPS_RUNNING.name) {
        shared.options.refuse_missing(&ended.broken.evidence)?;
    }
    state.foresight.confirm(&outcome)?;
    count_losses(&mut outcome, state.lost_change_count, state.torn_write_count);
    state.progression.tell_if_nobody_or_everybody_led();
    if outcome.violations.is_empty() && job.setup.duration > 1 {
        shared.tell_of_unseen_damage(&outcome);
        state.faults.tell_of_idle_commands(shared.seed, outcome.ended);
    }
    outcome.ledger.replace_kinds(state.kinds.all());
    let view = RunView {
        byzantine_nodes: &[],
        job,
        options: shared,
        replicas: &replicas,
        client_calls: &calls,
        facts: &facts,
        causal_depths: &depths,
        monitor: &monitor,
    };
    let options = &shared.options;
    let mut history = history(&history_adapter(options.workload), &view, &outcome.operations);
    separate_sessions(&mut history, &calls);
    let is_up: Vec<bool> =
        (0..).zip(&replicas).map(|(node, actor)| actor.is_some() && options.has_command(NodeId(node))).collect();
    let run = judge::Run {
        options,
        outcome: &outcome,
        calls: &calls,
        history: &history,
        drained_history: Default::default(),
        is_up: &is_up,
        state,
        setup: job.setup,
        is_faultless: shared.is_faultless,
    };
    let readiness = if outcome.violations.is_empty() { run.judge_readiness(shared) } else { Verdict::Ok };
    let (checks, mut metrics) = match outcome.violations.is_empty() {
        true => (run.checks(&readiness), run.metrics(state.clients.message_count)),
        false => (unjudged_checks(options.workload), Vec::new()),
    };
    metrics.extend(state.faults.metrics());
    // No model of histories has leases or watches.
    let has_history = job.keep >= ReportDetail::History && ![OWN, "lease", "watch"].contains(&options.workload);
    let drained_history = (has_history && options.workload == "queue").then(|| run.history_with_drains().clone());
    let diagnosis = state.diagnosis.clone().unwrap_or_default();
    let own::Judgement { findings, convergence: probed, evidence } = own::judge(job, shared, &run, &facts)?;
    Observation::of(&run, probed, &facts).add_to(&mut outcome);
    // The first violation has ended the run.
    let violation = outcome.violations.first().cloned();
    outcome.ended = violation.as_ref().map_or(outcome.ended, |violation| violation.at + 1);
    let judge_conduct = |name: &'static str| match violation.as_ref().filter(|violation| violation.broken.property == name) {
        Some(Violation { at, node, broken }) => {
            (name, Finding::violated(format!("at {}, {}{diagnosis}", format_time(*at), broken.evidence)).at(*at).on(*node))
        }
        None if name == YIELDS.name && violation.is_none() => (name, judge_last_spins(shared, &state.lives)),
        None => (name, if name == INITIALISES.name { readiness.clone().into_finding() } else { Finding::default() }),
    };
    let history = has_history.then(|| drained_history.unwrap_or(history));
    let mut report = Report { outcome, checks: Findings::default(), metrics, evidence, history, paused: None };
    report.judge_all(CONDUCT.map(judge_conduct).map(|(name, finding)| (name, finding.with_cases(job.setup.nodes as usize))));
    // A scenario with tests needs no workload.
    if state.tests.is_empty() || (0..job.setup.nodes).any(|node| options.has_command(NodeId(node))) {
        report.judge_all(checks);
    }
    report.judge_all(judge_tests(&mut state.tests, shared, &report.outcome));
    report.judge_all(findings);
    report.judge_all(shared.judge_outside_paths(&state.outside_paths));
    shared.records.add_to(&mut report, shared, &facts);
    apply_rules(job, &mut report, &DeclaredChecks { cases: judge::CASES, ..DeclaredChecks::default() });
    tell_of_made_up_answers(shared);
    input_watch::offer(|| shared.inputs());
    Ok(report)
}
