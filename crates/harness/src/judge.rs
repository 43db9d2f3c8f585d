//! The history checks of all protocols that replicate the standard state machine ([`crate::machine`]).

mod locks;

use super::machine::{Access, Object, Request, Response};
use crate::history::{self, HistoryAdapter};
use crate::registry::{Check, CheckInfo, Report};
use crate::run::RunView;
use quorate_check::budget::Budget;
use quorate_check::history::{Act, Answer, Call, History, Model, Outcome, ReadResult, Value, ValueTable};
use quorate_check::{Verdict, checks, durable, linearizable, sessions};
use quorate_engine::outcome::{OperationOutcome, OperationStatus};
use quorate_engine::{Actor, OpId, Time};

pub use locks::{LockInterval, lock_intervals_before};

pub const LINEARIZABLE: CheckInfo = CheckInfo::new(
    "linearizable",
    "all responses fit one total order of the operations, in which each takes effect between its invocation and its response",
);

pub const NOTHING_LOST: CheckInfo = CheckInfo::new(
    "nothing-lost",
    "the final log contains every acknowledged write exactly once, in an order consistent with what clients observed",
);

pub const READS_WERE_WRITTEN: CheckInfo = CheckInfo::new(
    "written",
    "every value read was written to that key; a counter's value is bounded by the additions that must and that may have taken effect",
);

pub const SESSION_GUARANTEES: CheckInfo = CheckInfo::new(
    "session-guarantees",
    "every client reads its own writes, never sees older state than before, and has its writes applied in order",
);

pub const STRICT_SERIALIZABLE: CheckInfo =
    CheckInfo::new("strict-serializable", "transactions on lists are strictly serialisable, according to their dependency graph");

pub const MUTUAL_EXCLUSION: CheckInfo =
    CheckInfo::new("mutual-exclusion", "no two clients provably hold the same lock at the same time");

pub const FENCING_TOKENS: CheckInfo =
    CheckInfo::new("fencing-tokens", "every lock holder gets a unique token that is greater than all earlier tokens");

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

/// Builds the history of all client operations.
pub fn history<A: ServesObject>(object: Object, run: &RunView<'_, A>, report: &Report) -> History {
    history::history(&history_adapter(object), run, &report.outcome.operations)
}

/// Runs the checks for a protocol that totally orders operations. `holds` are the intervals in which clients held locks. Checks
/// that do not apply to `object` are reported as not judged.
pub fn total_order_checks(object: Object, history: &History, holds: &[LockInterval]) -> Vec<Check> {
    let run_check = |info: &CheckInfo| run_history_check(info.name, history);
    let linearizable = check_linearizable(history);
    let sessions = || {
        let judge = if linearizable.verdict == Verdict::Ok {
            sessions::all_for_linearizable_history
        } else {
            sessions::judge_all_guarantees
        };
        Check {
            name: SESSION_GUARANTEES.name,
            verdict: judge(history, &mut Budget::new(SESSION_WORDS_MAX, MEMORY_BYTES_MAX)).verdict,
        }
    };
    let not_judged = |info: &CheckInfo, reason: &str| Check { name: info.name, verdict: Verdict::NotJudged(reason.to_string()) };
    let [no_locks, no_lists] = ["the workload has no locks", "the workload has no lists"];
    let [session_guarantees, strict, exclusion, fencing] = match object {
        Object::Kv => [
            sessions(),
            not_judged(&STRICT_SERIALIZABLE, "`linearizable` covers registers and their transactions"),
            not_judged(&MUTUAL_EXCLUSION, no_locks),
            not_judged(&FENCING_TOKENS, no_locks),
        ],
        Object::ListAppend => [
            sessions(),
            run_check(&STRICT_SERIALIZABLE),
            not_judged(&MUTUAL_EXCLUSION, no_locks),
            not_judged(&FENCING_TOKENS, no_locks),
        ],
        Object::Counter => [
            not_judged(&SESSION_GUARANTEES, "a counter's value does not reveal which additions it contains"),
            not_judged(&STRICT_SERIALIZABLE, no_lists),
            not_judged(&MUTUAL_EXCLUSION, no_locks),
            not_judged(&FENCING_TOKENS, no_locks),
        ],
        Object::Lock => [
            not_judged(&SESSION_GUARANTEES, "clients cannot read a lock"),
            not_judged(&STRICT_SERIALIZABLE, no_lists),
            match run_check(&MUTUAL_EXCLUSION) {
                Check { name, verdict: Verdict::Ok } => Check { name, verdict: locks::check_exclusion(holds) },
                failed => failed,
            },
            Check { name: FENCING_TOKENS.name, verdict: locks::check_fencing(holds) },
        ],
    };
    vec![linearizable, session_guarantees, strict, exclusion, fencing]
}

/// Runs the history check called `name`.
pub fn run_history_check(name: &'static str, history: &History) -> Check {
    let check = checks::find_check(name).expect("the name must belong to a history check");
    Check { name, verdict: (check.judge)(history, &mut Budget::new(SEARCH_STEPS_MAX, MEMORY_BYTES_MAX)).verdict }
}

/// Runs [`total_order_checks`] and [`check_reads_were_written`]. The latter is skipped for a linearizable history of registers or
/// lists, because linearizability implies it.
pub fn consistency_checks<A: ServesObject>(object: Object, run: &RunView<'_, A>, report: &Report) -> Vec<Check> {
    check_consistency(object, &history(object, run, report), &lock_intervals_before(run, report, Time::NEVER))
}

fn check_consistency(object: Object, history: &History, holds: &[LockInterval]) -> Vec<Check> {
    let mut checks = total_order_checks(object, history, holds);
    let is_linearizable = checks.iter().any(|check| check.name == LINEARIZABLE.name && check.verdict == Verdict::Ok);
    checks.push(match object {
        Object::Kv | Object::ListAppend if is_linearizable => Check { name: READS_WERE_WRITTEN.name, verdict: Verdict::Ok },
        _ => check_reads_were_written(object, history),
    });
    checks
}

/// The verdict on a property that the protocol does not promise in this run, for the given reason. A violation does not fail the
/// run, unless the scenario expects the check.
pub fn not_promised(verdict: &Verdict, reason: &str) -> Verdict {
    Verdict::NotJudged(match verdict {
        Verdict::Violation(evidence) => format!("violated, but not promised because {reason}: {evidence}"),
        _ => reason.to_string(),
    })
}

/// Begins the reason of a check that a protocol has run and found to hold, but does not promise.
#[doc(hidden)]
pub const HELD_WITHOUT_PROMISE: &str = "held, but not promised";

/// Like [`not_promised`], for a check whose pass is meaningful even without the promise. An expectation or a rate that names the
/// check then counts the run as one in which it held.
pub fn judged_without_promise(verdict: &Verdict, reason: &str) -> Verdict {
    match verdict {
        Verdict::Ok => Verdict::NotJudged(format!("{HELD_WITHOUT_PROMISE} because {reason}")),
        _ => not_promised(verdict, reason),
    }
}

/// Returns the reason and the evidence if the verdict is a violation that [`not_promised`] has excused.
pub fn unpromised_violation(verdict: &Verdict) -> Option<&str> {
    let Verdict::NotJudged(reason) = verdict else { return None };
    reason.strip_prefix("violated, but ")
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
pub fn check_linearizable(history: &History) -> Check {
    let mut budget = Budget::new(SEARCH_STEPS_MAX, MEMORY_BYTES_MAX);
    Check {
        name: LINEARIZABLE.name,
        verdict: linearizable::judge(&linearizable::without_easy_keys(history), &mut budget).verdict,
    }
}

/// Checks that every value that was read had been written.
pub fn check_reads_were_written(object: Object, history: &History) -> Check {
    let verdict = match object {
        Object::Kv | Object::ListAppend => linearizable::judge_written_values(history),
        Object::Counter => run_history_check("counter-bounds", history).verdict,
        Object::Lock => Verdict::NotJudged("a lock holds no values".to_string()),
    };
    Check { name: READS_WERE_WRITTEN.name, verdict }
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

/// Checks that the surviving log contains every acknowledged write. If no log survived, `log` holds the reason and the verdict is
/// unknown.
pub fn check_nothing_lost(writes: &[durable::Write], log: Result<&[OpId], String>) -> Check {
    let verdict = match log {
        Ok(log) => durable::judge(writes, &log.iter().map(|operation| operation.0).collect::<Vec<u32>>()),
        Err(reason) => Verdict::Unknown(reason),
    };
    Check { name: NOTHING_LOST.name, verdict }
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
