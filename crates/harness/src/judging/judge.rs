//! How protocols are judged. A check states a [`Finding`], and its declaration names the [`Cases`] that it judges.
//! Two rules then apply to all protocols: a check that saw no case
//! is not judged, and neither is [liveness](Finding::stalled) under a lasting fault that prevents it.
//!
//! This file has the history checks of all protocols that replicate the standard state machine ([`crate::machine`]).

mod cases;
mod convergence;
pub(crate) mod derived;
pub(crate) mod difference;
mod leftovers;
mod locks;
pub mod measuring;
mod report;
mod rules;
mod verdict;

use crate::base::constants::const_str_eq;
use crate::blocks::machine::{Access, Object, Request, Response};
use crate::jobs::check_info::{CheckInfo, CheckKind};
use crate::jobs::job::{Job, Report};
use crate::judging::history;
use crate::judging::history::HistoryAdapter;
use crate::judging::run_view::RunView;
use quorate_check::budget::Budget;
use quorate_check::history::{Act, Answer, Call, History, Model, Outcome, ReadResult, Value, ValueTable};
use quorate_check::{checks, durable, linearizable, sessions};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::{Actor, OpId, Time};

pub use cases::{Cases, CasesOfChecks};
pub use convergence::check_published_convergence;
pub(crate) use convergence::{FinalStates, check_convergence, check_digests};
pub(crate) use leftovers::judge_leftovers;
pub use leftovers::{CountLeftovers, Leftovers, NOTHING_LEFT_OVER, Rest};
pub use locks::{LockInterval, lock_intervals_before};
pub use quorate_engine::finding::{Finding, Status};
pub use report::monitored;
pub use report::{CheckName, byzantine_node, first_reason, lost_disk, overdue, require};
pub use rules::{DeclaredChecks, apply_rules};
pub use verdict::{IntoFinding, describe, verdict_of};

pub const LINEARIZABLE: CheckInfo = CheckInfo::new(
    "linearizable",
    "all responses fit one total order of the operations, in which each takes effect between its invocation and its response",
)
.of_kind(CheckKind::Safety);

pub const NOTHING_LOST: CheckInfo = CheckInfo::new(
    "nothing-lost",
    "the final log contains every acknowledged write exactly once, in an order consistent with what clients observed",
);

pub const READS_WERE_WRITTEN: CheckInfo = CheckInfo::new(
    "written",
    "every value read was written to that key; a counter's value is bounded by the additions that must and that may have taken effect",
).of_kind(CheckKind::Safety);

pub const SESSION_GUARANTEES: CheckInfo = CheckInfo::new(
    "session-guarantees",
    "every client reads its own writes, never sees older state than before, and has its writes applied in order",
)
.of_kind(CheckKind::Safety);

pub const STRICT_SERIALIZABLE: CheckInfo =
    CheckInfo::new("strict-serializable", "transactions on lists are strictly serialisable, according to their dependency graph")
        .of_kind(CheckKind::Safety);

pub const MUTUAL_EXCLUSION: CheckInfo =
    CheckInfo::new("mutual-exclusion", "no two clients provably hold the same lock at the same time");

pub const FENCING_TOKENS: CheckInfo =
    CheckInfo::new("fencing-tokens", "every lock holder gets a unique token that is greater than all earlier tokens");

/// Declares a check of the library of histories. It has the kind of its namesake above.
pub const fn info_of_history_check(check: &checks::Check) -> CheckInfo {
    let mut info = CheckInfo::new(check.name, check.summary);
    let mut index = 0;
    while index < CONSISTENCY_CHECKS.len() {
        if const_str_eq(CONSISTENCY_CHECKS[index].name, check.name) {
            info.kind = CONSISTENCY_CHECKS[index].kind;
        }
        index += 1;
    }
    info
}

/// A check that chance can violate accuses a correct run with at most this probability.
pub const FALSE_ALARM_RATE: f64 = 1e-6;

/// The linearizability search gives up after this many steps. A step is one attempt to linearize an operation.
const SEARCH_STEPS_MAX: u64 = 20_000_000;
/// The check of session guarantees gives up after reading this many 64-bit words. Reading a hundred words takes about as long as
/// one step of the linearizability search.
const SESSION_WORDS_MAX: u64 = 2_000_000_000;
/// The memory that a check may use, in bytes.
const MEMORY_BYTES_MAX: u64 = 1 << 30;

/// An actor that serves requests to the replicated state machine.
pub trait ServesObject: Actor<Request = Request, Response = Response> {}

impl<A: Actor<Request = Request, Response = Response>> ServesObject for A {}

const TOTAL_ORDER_CHECKS: [CheckInfo; 5] =
    [LINEARIZABLE, SESSION_GUARANTEES, STRICT_SERIALIZABLE, MUTUAL_EXCLUSION, FENCING_TOKENS];

/// The checks of [`consistency_findings`].
pub const CONSISTENCY_CHECKS: &[CheckInfo] =
    &[LINEARIZABLE, SESSION_GUARANTEES, STRICT_SERIALIZABLE, MUTUAL_EXCLUSION, FENCING_TOKENS, READS_WERE_WRITTEN];

/// Builds the history of all client operations.
pub fn history<A: ServesObject>(object: Object, run: &RunView<'_, A>, report: &Report) -> History {
    history::history(&history_adapter(object), run, &report.outcome.operations)
}

/// Runs the checks for a protocol that totally orders operations. `holds` are the intervals in which clients held locks. Checks
/// that do not apply to `object` are reported as not judged.
pub fn total_order_findings(object: Object, history: &History, holds: &[LockInterval]) -> Vec<(CheckInfo, Finding)> {
    let linearizable = judge_linearizable(history);
    let sessions = || {
        let is_linearizable = linearizable.status == Status::Held;
        let judge = if is_linearizable { sessions::all_for_linearizable_history } else { sessions::judge_all_guarantees };
        within_budget(SESSION_WORDS_MAX, |budget| judge(history, budget).into_finding())
    };
    let [no_locks, no_lists] = ["the workload has no locks", "the workload has no lists"].map(Finding::not_judged);
    let [session_guarantees, strict] = match object {
        Object::Kv => [sessions(), Finding::not_judged("`linearizable` covers registers and their transactions")],
        Object::ListAppend => [sessions(), judge_history(STRICT_SERIALIZABLE.name, history)],
        Object::Counter => [Finding::not_judged("a counter's value does not reveal which additions it contains"), no_lists],
        Object::Lock => [Finding::not_judged("clients cannot read a lock"), no_lists],
    };
    let [exclusion, fencing] = match object {
        Object::Lock => {
            let in_history = Some(judge_history(MUTUAL_EXCLUSION.name, history)).filter(|finding| finding.status != Status::Held);
            [
                in_history.unwrap_or_else(|| locks::check_exclusion(holds).into_finding()),
                locks::check_fencing(holds).into_finding(),
            ]
        }
        _ => [no_locks.clone(), no_locks],
    };
    TOTAL_ORDER_CHECKS.into_iter().zip([linearizable, session_guarantees, strict, exclusion, fencing]).collect()
}

/// Runs the history check called `name`.
pub fn judge_history(name: &str, history: &History) -> Finding {
    let check = checks::find_check(name).expect("the name must belong to a history check");
    within_budget(SEARCH_STEPS_MAX, |budget| (check.judge)(history, budget).into_finding())
}

fn within_budget(steps_max: u64, judge: impl FnOnce(&mut Budget<'_>) -> Finding) -> Finding {
    judge(&mut Budget::new(steps_max, MEMORY_BYTES_MAX))
}

/// Runs [`total_order_findings`] and [`judge_written`], for [`Report::judge_all`]. The latter is skipped for a linearizable history
/// of registers or lists, because linearizability implies it.
pub fn consistency_findings<A: ServesObject>(object: Object, run: &RunView<'_, A>, report: &Report) -> Vec<(CheckInfo, Finding)> {
    judge_consistency(run.job, object, &history(object, run, report), &lock_intervals_before(run, report, Time::NEVER))
}

fn judge_consistency(job: &Job<'_>, object: Object, history: &History, holds: &[LockInterval]) -> Vec<(CheckInfo, Finding)> {
    let mut findings = measuring::total_order_findings_of(job, object, history, holds);
    let is_implied = matches!(object, Object::Kv | Object::ListAppend) && findings[0].1.status == Status::Held;
    let written = || if is_implied { Finding::default() } else { judge_written(object, history) };
    findings.push((READS_WERE_WRITTEN, measuring::unless_measuring(job, written)));
    findings
}

/// The finding on a property that the protocol does not promise in this run, for the given reason. A violation does not fail the
/// run, unless the scenario expects the check.
pub fn unpromised(result: impl IntoFinding, reason: &str) -> Finding {
    let finding = result.into_finding();
    if finding.is_refuted() { finding.unless(Some(reason)) } else { Finding::not_judged(reason) }
}

/// [`unpromised`] if there is a reason and the check did not hold, so that it is not undecided either.
pub fn unless_held(result: impl IntoFinding, reason: Option<&str>) -> Finding {
    let finding = result.into_finding();
    match reason {
        Some(reason) if finding.status != Status::Held => unpromised(finding, reason),
        _ => finding,
    }
}

/// Unlike [`unpromised`], for a check whose pass is meaningful even without the promise. An expectation or a rate that names the
/// check then counts the run as one in which it held.
pub fn without_promise(result: impl IntoFinding, reason: &str) -> Finding {
    let finding = result.into_finding();
    match finding.status {
        Status::Held => finding.because(Status::HeldUnpromised, reason),
        Status::NothingSeen => finding,
        _ => unpromised(finding, reason),
    }
}

/// Cuts the history off at `end`: later invocations are dropped, and operations with a later response get an unknown outcome.
pub fn truncate_history(history: &History, end: Time) -> History {
    let end = history::picoseconds(end);
    let mut history = history.clone();
    history.operations.retain(|operation| operation.invoke < end);
    for operation in &mut history.operations {
        if operation.response.is_some_and(|response| response >= end) {
            (operation.response, operation.outcome) = (None, Outcome::Unknown);
        }
    }
    history
}

/// Checks that the history is linearizable.
pub fn judge_linearizable(history: &History) -> Finding {
    within_budget(SEARCH_STEPS_MAX, |budget| {
        linearizable::judge(&linearizable::without_easy_keys(history), budget).into_finding()
    })
}

/// Checks that every value that was read had been written.
pub fn judge_written(object: Object, history: &History) -> Finding {
    match object {
        Object::Kv | Object::ListAppend => linearizable::judge_written_values(history).into_finding(),
        Object::Counter => judge_history("counter-bounds", history),
        Object::Lock => Finding::not_judged("a lock holds no values"),
    }
}

/// Returns the writes that may have taken effect, that is, all that were sent and not refused.
pub fn possible_writes<A: ServesObject>(run: &RunView<'_, A>, report: &Report) -> Vec<durable::Write> {
    operations(run, report)
        .filter(|(_, request, _, operation)| request.may_change_state() && operation.status != OperationStatus::Refused)
        .filter_map(|(number, request, _, operation)| {
            let invoke = operation.invoked()?;
            let acknowledged = operation.completed().filter(|_| operation.status == OperationStatus::Ok);
            let answered = acknowledged.map_or_else(String::new, |time| format!(", answered at {time}"));
            let name = format!("client {}'s {request:?} (operation {number}, invoked at {invoke}{answered})", operation.client);
            Some(durable::Write { number, name, invoke: invoke.0, acknowledged: acknowledged.map(|at| at.0) })
        })
        .collect()
}

/// Checks that the surviving log contains every acknowledged write. If no log survived, `log` holds the reason and the check is
/// undecided.
pub fn check_nothing_lost(writes: &[durable::Write], log: Result<&[OpId], String>) -> Finding {
    match log {
        Ok(log) => durable::judge(writes, &log.iter().map(|operation| operation.0).collect::<Vec<u32>>()).into_finding(),
        Err(reason) => Finding::undecided(reason),
    }
}

/// Iterates over all operations as (number, request, response, outcome).
fn operations<'a, A: ServesObject>(
    run: &'a RunView<'_, A>,
    report: &'a Report,
) -> impl Iterator<Item = (u32, &'a Request, Option<&'a Response>, &'a OperationOutcome)> {
    let client_calls = (0..).zip(run.client_calls).zip(&report.outcome.operations);
    client_calls.map(|((number, (request, response)), operation)| (number, request, response.as_ref(), operation))
}

/// Translates a request into its key and call in a history.
type TranslateRequest = fn(&Request, &mut ValueTable) -> (Value, Call);

/// Translates a response into its answer in a history.
type TranslateResponse = fn(&Response, &mut ValueTable) -> Option<Answer>;

/// Returns the functions that translate the requests and responses of `object` for a history.
pub const fn history_parts(object: Object) -> (TranslateRequest, TranslateResponse) {
    match object {
        Object::Kv | Object::Counter | Object::Lock => (translate_request, translate_response),
        Object::ListAppend => (
            |request, names| match request {
                // The list-append model has only transactions, so wrap single reads and writes in one.
                Request::Read(key) => translate_request(&Request::Transaction(vec![Access::Read(*key)]), names),
                Request::Write(key, value) => translate_request(&Request::Transaction(vec![Access::Write(*key, *value)]), names),
                request => translate_request(request, names),
            },
            |response, names| match response {
                Response::Done => Some(Answer::Found(Box::default())),
                response => translate_response(response, names),
            },
        ),
    }
}

/// The adapter for the object that a scenario's options select.
pub const fn history_adapter<A: ServesObject>(object: Object) -> HistoryAdapter<A> {
    let (call, answer) = history_parts(object);
    let model = match object {
        Object::Kv => Model::MultiRegister,
        Object::ListAppend => Model::ListAppend,
        Object::Counter => Model::Counter,
        Object::Lock => Model::Mutex,
    };
    HistoryAdapter { model, is_in_history: |request| !matches!(request, Request::Change(_)), call, answer }
}

fn translate_request(request: &Request, names: &mut ValueTable) -> (Value, Call) {
    match request {
        Request::Read(key) => (history::intern_key(*key, names), Call::Read),
        Request::Write(key, value) => (history::intern_key(*key, names), Call::Write(history::intern_value(*value, names))),
        Request::Cas { key, expected, value } => {
            let (expected, new) = (history::intern_optional_value(*expected, names), history::intern_value(*value, names));
            (history::intern_key(*key, names), Call::Cas { expected, new })
        }
        Request::Transaction(accesses) => {
            let translate = |access: &Access| {
                let (key, act) = match *access {
                    Access::Read(key) => (key, Act::Read),
                    Access::Write(key, value) => (key, Act::Write(history::intern_value(value, names))),
                };
                quorate_check::history::Access { key: history::intern_key(key, names), act }
            };
            (Value::NULL, Call::Transaction(accesses.iter().map(translate).collect()))
        }
        Request::Add(key, amount) => (history::intern_key(*key, names), Call::Increment(*amount)),
        Request::Acquire { key, .. } => (history::intern_key(*key, names), Call::Acquire),
        Request::Release { key, .. } => (history::intern_key(*key, names), Call::Release),
        Request::Change(_) => unreachable!("histories exclude admin commands"),
    }
}

fn translate_response(response: &Response, names: &mut ValueTable) -> Option<Answer> {
    let mut list = |values: &[u64]| ReadResult::List(values.iter().map(|value| history::intern_value(*value, names)).collect());
    Some(match response {
        Response::Done | Response::Granted(_) => Answer::Done,
        Response::List(values) => Answer::Found(Box::new([list(values)])),
        Response::Lists(lists) => Answer::Found(lists.iter().map(|values| list(values)).collect()),
        Response::Value(value) => Answer::Value(history::intern_optional_value(*value, names)),
        Response::Swapped => Answer::Flag(true),
        // The history format cannot record the actual value after a failed compare-and-set.
        Response::Held(_) => Answer::Flag(false),
        Response::Values(values) => {
            Answer::Found(values.iter().map(|value| ReadResult::Value(history::intern_optional_value(*value, names))).collect())
        }
        Response::Count(sum) => Answer::Number(*sum),
        Response::Busy | Response::NotHeld => return None,
    })
}
