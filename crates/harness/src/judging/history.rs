//! Turns the client operations of a run into a [`History`], the input of the consistency checkers and of history exports.

use crate::judging::objects::Object;
use crate::judging::run_view::RunView;
use quorate_check::history::{
    Access, Act, Answer, Call, History, Init, Model, Operation, Outcome, ReadResult, TimeUnit, Value, ValueTable,
};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::trace::{OperationTexts, list_briefly, list_entries_briefly};
use quorate_engine::{Actor, Time};
use std::fmt::Debug;

/// Translates a protocol's requests and responses into the calls and answers of a history.
pub struct HistoryAdapter<A: Actor> {
    /// The kind of object that clients access, such as a register or a counter.
    pub model: Model,
    /// Whether the history includes a request. Requests that do not access the object are omitted.
    pub is_in_history: fn(&A::Request) -> bool,
    /// Translates a request into its key (null if the object has no keys) and its call, interning values in the table.
    pub call: fn(&A::Request, &mut ValueTable) -> (Value, Call),
    /// Translates a response into an answer, or into `None` if the operation had no effect.
    pub answer: fn(&A::Response, &mut ValueTable) -> Option<Answer>,
}

impl<A: Actor> HistoryAdapter<A> {
    pub const fn of<O: Object<Request = A::Request, Response = A::Response>>() -> HistoryAdapter<A> {
        HistoryAdapter {
            model: O::MODEL,
            is_in_history: O::is_in_history,
            call: O::to_history_call,
            answer: O::to_history_answer,
        }
    }
}

/// The requests and responses of a run, by operation number. This trait hides their types, so that the functions that read them
/// are compiled once instead of once per protocol.
trait ClientCalls {
    fn is_in_history(&self, index: usize) -> bool;
    fn call(&self, index: usize, names: &mut ValueTable) -> (Value, Call);
    fn has_response(&self, index: usize) -> bool;
    /// `None` if there is no response, or if the operation had no effect.
    fn answer(&self, index: usize, names: &mut ValueTable) -> Option<Answer>;
    fn request(&self, index: usize) -> &dyn Debug;
    fn response(&self, index: usize) -> Option<&dyn Debug>;
}

struct Adapted<'a, A: Actor> {
    adapter: &'a HistoryAdapter<A>,
    client_calls: &'a [(A::Request, Option<A::Response>)],
}

impl<A: Actor> ClientCalls for Adapted<'_, A> {
    fn is_in_history(&self, index: usize) -> bool {
        (self.adapter.is_in_history)(&self.client_calls[index].0)
    }

    fn call(&self, index: usize, names: &mut ValueTable) -> (Value, Call) {
        (self.adapter.call)(&self.client_calls[index].0, names)
    }

    fn has_response(&self, index: usize) -> bool {
        self.client_calls[index].1.is_some()
    }

    fn answer(&self, index: usize, names: &mut ValueTable) -> Option<Answer> {
        (self.adapter.answer)(self.client_calls[index].1.as_ref()?, names)
    }

    fn response(&self, index: usize) -> Option<&dyn Debug> {
        Some(self.client_calls[index].1.as_ref()?)
    }

    fn request(&self, index: usize) -> &dyn Debug {
        &self.client_calls[index].0
    }
}

/// Builds the history of a run, using operation numbers as ids. A process in a history is sequential, so a client with concurrent
/// operations is split into several processes, numbered `client + k * client_count`.
pub fn history<A: Actor>(adapter: &HistoryAdapter<A>, run: &RunView<'_, A>, outcomes: &[OperationOutcome]) -> History {
    build_history(adapter.model, &Adapted { adapter, client_calls: run.client_calls }, outcomes)
}

fn build_history(model: Model, client_calls: &dyn ClientCalls, outcomes: &[OperationOutcome]) -> History {
    let mut names = ValueTable::default();
    let mut processes = Processes::new(outcomes);
    let times = call_times(outcomes);
    let mut sent_indices: Vec<usize> = (0..outcomes.len()).filter(|index| outcomes[*index].invoked().is_some()).collect();
    sent_indices.retain(|index| model != Model::NoHistory && client_calls.is_in_history(*index));
    sent_indices.sort_by_key(|index| (times[*index].0, *index));
    let build_operation = |index: usize| {
        let (outcome, (invoke, end)) = (&outcomes[index], times[index]);
        let (client_outcome, response) = match outcome.status {
            OperationStatus::Ok if client_calls.has_response(index) => {
                (client_calls.answer(index, &mut names).map_or(Outcome::Fail, Outcome::Ok), Some(end))
            }
            OperationStatus::Refused => (Outcome::Fail, Some(end)),
            _ => (Outcome::Unknown, None),
        };
        let process = processes.assign(outcome.client, invoke, response);
        let (key, call) = client_calls.call(index, &mut names);
        Operation { id: index as i64, process, key, call, outcome: client_outcome, invoke, response }
    };
    let operations = sent_indices.into_iter().map(build_operation).collect();
    History { model, init: Init::Default, source: String::new(), time: TimeUnit::Picoseconds, operations, names }
}

/// Formats each operation for traces as a generic call, such as `write 5`, rather than as the protocol's own request type.
pub fn describe_operations<A: Actor>(
    adapter: &HistoryAdapter<A>,
    client_calls: &[(A::Request, Option<A::Response>)],
) -> Vec<OperationTexts> {
    describe_client_calls(&Adapted { adapter, client_calls }, client_calls.len())
}

fn describe_client_calls(client_calls: &dyn ClientCalls, count: usize) -> Vec<OperationTexts> {
    let mut names = ValueTable::default();
    let translate = |index| client_calls.is_in_history(index).then(|| client_calls.call(index, &mut names));
    let calls: Vec<Option<(Value, Call)>> = (0..count).map(translate).collect();
    // Mention keys only if the run uses more than one.
    let mut keys = calls.iter().flatten().map(|(key, _)| *key);
    let first_key = keys.next();
    let has_one_key = keys.all(|key| Some(key) == first_key);
    let mut texts = Vec::with_capacity(count);
    for (index, call) in calls.into_iter().enumerate() {
        let Some((key, call)) = call else {
            let answer = client_calls.response(index).map(|response| format!("{response:?}"));
            texts.push((format!("{:?}", client_calls.request(index)), answer));
            continue;
        };
        let key = if has_one_key || key == Value::NULL { String::new() } else { format!(" at {}", names.describe(key)) };
        let answer = client_calls.answer(index, &mut names).map(|answer| describe_answer(&answer, &names));
        texts.push((format!("{}{key}", describe_call(&call, &names)), answer));
    }
    texts
}

fn describe_call(call: &Call, names: &ValueTable) -> String {
    match call {
        Call::Read => "read".to_string(),
        Call::Write(value) => format!("write {}", names.describe(*value)),
        Call::Cas { expected, new } => format!("write {} if {}", names.describe(*new), names.describe(*expected)),
        Call::Append(value) => format!("append {}", names.describe(*value)),
        Call::Acquire => "acquire".to_string(),
        Call::Release => "release".to_string(),
        Call::Insert(value) => format!("insert {}", names.describe(*value)),
        Call::Take => "take".to_string(),
        Call::Add(value) => format!("add {}", names.describe(*value)),
        Call::Remove(value) => format!("remove {}", names.describe(*value)),
        Call::Contains(value) => format!("has {}", names.describe(*value)),
        Call::Increment(amount) => format!("{amount:+}"),
        Call::Generate => "new id".to_string(),
        Call::Transfer { from, to, amount } => format!("{amount} from {} to {}", names.describe(*from), names.describe(*to)),
        Call::Send(value) => format!("send {}", names.describe(*value)),
        Call::Poll => "poll".to_string(),
        Call::Assign(keys) | Call::Subscribe(keys) => format!("subscribe to {} logs", keys.len()),
        Call::Echo(value) => format!("echo {}", names.describe(*value)),
        Call::Transaction(accesses) => {
            let describe_access = |access: &Access| match access.act {
                Act::Read => format!("read {}", names.describe(access.key)),
                Act::Write(value) => format!("write {} at {}", names.describe(value), names.describe(access.key)),
            };
            format!("transaction [{}]", list_briefly(accesses.iter().map(describe_access)))
        }
    }
}

fn describe_answer(answer: &Answer, names: &ValueTable) -> String {
    let list = |values: &[Value]| values.iter().map(|value| names.describe(*value)).collect::<Vec<_>>().join(" ");
    match answer {
        Answer::Done => String::new(),
        Answer::Value(value) => names.describe(*value),
        Answer::Flag(flag) => if *flag { "yes" } else { "no" }.to_string(),
        Answer::Number(number) => number.to_string(),
        Answer::Values(values) if values.is_empty() => "nothing".to_string(),
        Answer::Values(values) => list(values),
        Answer::Found(results) => list_briefly(results.iter().map(|result| match result {
            ReadResult::Value(value) => names.describe(*value),
            ReadResult::List(values) => format!("[{}]", list_briefly(values.iter().map(|value| names.describe(*value)))),
        })),
        Answer::Balances(balances) => {
            list_entries_briefly(balances.iter().map(|(account, balance)| (names.describe(*account), balance)))
        }
        Answer::Messages(messages) => format!("{} messages", messages.len()),
    }
}

/// Returns the invocation and response time of each operation, in picoseconds. Events within one nanosecond get increasing
/// offsets, so that a client's next invocation follows its previous response.
fn call_times(outcomes: &[OperationOutcome]) -> Vec<(i64, i64)> {
    // Indexed by the number of the event in the run, which starts at 1. Each entry is (time, operation index, is_response).
    let mut events: Vec<Option<(Time, u32, bool)>> = vec![None; 2 * outcomes.len() + 1];
    for (outcome, index) in outcomes.iter().zip(0..) {
        let (request_event, response_event) = outcome.client_event_numbers();
        if let Some(time) = outcome.invoked() {
            events[request_event as usize] = Some((time, index, false));
        }
        if let Some(time) = outcome.completed() {
            events[response_event as usize] = Some((time, index, true));
        }
    }
    let mut times = vec![(0, i64::MAX); outcomes.len()];
    let (mut previous_time, mut offset_ps) = (Time::NEVER, 0);
    for (event_time, index, is_response) in events.into_iter().flatten() {
        offset_ps = if event_time == previous_time { offset_ps + 1 } else { 0 };
        previous_time = event_time;
        // Cap the offset, so that it never reaches into the next nanosecond.
        let time = picoseconds(event_time).saturating_add(offset_ps.min(999));
        let (invocation, response) = &mut times[index as usize];
        *(if is_response { response } else { invocation }) = time;
    }
    times
}

/// Converts a time to picoseconds, saturating at `i64::MAX` (about 106 days).
pub fn picoseconds(time: Time) -> i64 {
    i64::try_from(time.0).unwrap_or(i64::MAX).saturating_mul(1_000)
}

/// Assigns operations to the sequential processes of the history.
struct Processes {
    by_client: Vec<ClientProcesses>,
}

#[derive(Clone, Default)]
struct ClientProcesses {
    /// The processes that can be reused, as (process, time of its last response).
    reusable: Vec<(i64, i64)>,
    created_count: i64,
}

impl Processes {
    fn new(outcomes: &[OperationOutcome]) -> Processes {
        let clients = outcomes.iter().map(|outcome| outcome.client + 1).max().unwrap_or(0);
        Processes { by_client: vec![ClientProcesses::default(); clients as usize] }
    }

    /// Returns one of the client's processes that is idle at time `invoke`, creating a new process if none is.
    fn assign(&mut self, client: u32, invoke: i64, response: Option<i64>) -> i64 {
        let client_count = self.by_client.len() as i64;
        let ClientProcesses { reusable, created_count } = &mut self.by_client[client as usize];
        let process = match reusable.iter().position(|(_, end)| *end <= invoke) {
            Some(index) => reusable.remove(index).0,
            None => {
                *created_count += 1;
                i64::from(client) + client_count * (*created_count - 1)
            }
        };
        // A process is never reused after an unknown outcome, because that operation may still be in progress.
        reusable.extend(response.map(|end| (process, end)));
        process
    }
}

/// Interns a key as a history value.
pub fn intern_key(key: u32, names: &mut ValueTable) -> Value {
    names.text(&key.to_string())
}

/// Interns a written value. The cast is lossless, because generated values derive from operation numbers and stay below 2^63.
pub fn intern_value(value: u64, names: &mut ValueTable) -> Value {
    names.int(value.cast_signed())
}

/// Interns the value of a register, or returns null for an empty register.
pub fn intern_optional_value(value: Option<u64>, names: &mut ValueTable) -> Value {
    value.map_or(Value::NULL, |value| intern_value(value, names))
}
