//! History generators for the benchmarks; each seed gives the same operations as in version 0.1. Unless an error is planted,
//! the histories are correct by construction, because each operation takes effect between its invocation and its response.

use crate::history::{
    Access, Act, Answer, Call, History, Init, Model, Operation, Outcome, ReadResult, TimeUnit, Value, ValueTable,
};
use crate::test_random::TestRandom;
use quorate_collections::{ChunkMap, CompactSort};

/// The times at which an operation is invoked, takes effect and returns.
struct Span {
    process: i64,
    invoke: i64,
    effect: i64,
    response: i64,
}

/// Generates closed-loop clients: each process invokes an operation soon after its previous one returned. The result is sorted by
/// effect time.
fn random_spans(random: &mut TestRandom, processes: u64, operations: usize) -> Vec<Span> {
    let mut idle_from: Vec<i64> = (0..processes).map(|_| random.below(1_000).cast_signed()).collect();
    let mut spans = Vec::with_capacity(operations);
    for _ in 0..operations {
        let process = (0..idle_from.len()).min_by_key(|process| idle_from[*process]).unwrap_or(0);
        let invoke = idle_from[process] + random.below(100).cast_signed();
        let effect = invoke + random.below(1_000).cast_signed();
        let response = effect + random.below(1_000).cast_signed();
        idle_from[process] = response + 1;
        spans.push(Span { process: process as i64, invoke, effect, response });
    }
    spans.compact_sort_by_key(|span| (span.effect, span.process));
    spans
}

fn history(model: Model, names: ValueTable, timed_operations: Vec<TimedOperation>) -> History {
    let mut operations: Vec<Operation> = timed_operations
        .into_iter()
        .map(|(span, key, call, answer)| Operation {
            id: 0,
            process: span.process,
            key,
            call,
            outcome: Outcome::Ok(answer),
            invoke: span.invoke,
            response: Some(span.response),
        })
        .collect();
    operations.compact_sort_by_key(|operation| (operation.invoke, operation.process));
    for (operation, id) in operations.iter_mut().zip(0..) {
        operation.id = id;
    }
    let source = "generated for benchmarks".to_string();
    History { model, init: Init::Default, source, time: TimeUnit::Unspecified, operations, names }
}

/// Generates concurrent reads, writes and compare-and-sets of five values on one register. If `has_stale_read`, one of the last
/// reads returns a value that was certainly overwritten.
pub fn cas_register(clients: u64, operations: usize, has_stale_read: bool, seed: u64) -> History {
    let mut random = TestRandom::new(seed);
    let mut names = ValueTable::default();
    let values: Vec<Value> = (0..5).map(|value| names.int(value)).collect();
    let mut current = Value::NULL;
    let mut timed_operations = Vec::with_capacity(operations);
    for span in random_spans(&mut random, clients, operations) {
        let random_value = |random: &mut TestRandom| values[random.below(5) as usize];
        let (call, answer) = match random.below(3) {
            0 => (Call::Read, Answer::Value(current)),
            1 => {
                current = random_value(&mut random);
                (Call::Write(current), Answer::Done)
            }
            _ => {
                let (expected, new) = (random_value(&mut random), random_value(&mut random));
                let succeeds = expected == current;
                current = if succeeds { new } else { current };
                (Call::Cas { expected, new }, Answer::Flag(succeeds))
            }
        };
        timed_operations.push((span, Value::NULL, call, answer));
    }
    if has_stale_read {
        let reads = (0..timed_operations.len()).rev().filter(|index| timed_operations[*index].2 == Call::Read);
        let stale = reads.filter_map(|index| Some((index, find_overwritten_value(&timed_operations, index, &values)?))).nth(3);
        let (index, value) = stale.expect("the history is too short to plant a stale read");
        timed_operations[index].3 = Answer::Value(value);
    }
    history(Model::CasRegister, names, timed_operations)
}

/// An operation as (times, key, call, answer).
type TimedOperation = (Span, Value, Call, Answer);

/// Finds a value that the read cannot return, because another write falls strictly between all writes of the value and the read.
fn find_overwritten_value(timed_operations: &[TimedOperation], read: usize, values: &[Value]) -> Option<Value> {
    let (invoke, response) = (timed_operations[read].0.invoke, timed_operations[read].0.response);
    let writes_value = |call: &Call, value: Value| match call {
        Call::Write(new) | Call::Cas { new, .. } => *new == value,
        _ => false,
    };
    values.iter().copied().find(|value| {
        let writers = timed_operations.iter().filter(|(span, _, call, _)| span.invoke <= response && writes_value(call, *value));
        let last_write_end = writers.map(|(span, ..)| span.response).max().unwrap_or(0);
        timed_operations.iter().any(|(span, _, call, _)| {
            matches!(call, Call::Write(other) if other != value) && span.invoke > last_write_end && span.response < invoke
        })
    })
}

/// Generates a key-value history with two violations, one expensive to find and one cheap. All clients append to the first key
/// concurrently, and no order of the appends explains the later read. A read of the second key returns a string that was never
/// written.
pub fn hard_and_wrong(clients: i64) -> History {
    let mut names = ValueTable::default();
    let (hard, easy) = (names.text("hard"), names.text("easy"));
    let mut timed_operations = Vec::new();
    let span = |process, invoke, response| Span { process, invoke, effect: invoke, response };
    for client in 0..clients {
        let text = names.text(&format!("{client},"));
        timed_operations.push((span(client, client, 1_000), hard, Call::Append(text), Answer::Done));
    }
    // The read lacks only the first append, so a naive search tries every order.
    let rest: String = (1..clients).rev().map(|client| format!("{client},")).collect();
    timed_operations.push((span(0, 2_000, 3_000), hard, Call::Read, Answer::Value(names.text(&rest))));
    timed_operations.push((span(1, 2_000, 3_000), easy, Call::Write(names.text("a")), Answer::Done));
    timed_operations.push((span(1, 4_000, 5_000), easy, Call::Read, Answer::Value(names.text("b"))));
    history(Model::Kv, names, timed_operations)
}

/// Generates serializable transactions of one to four appends and reads each, from ten processes on ten active keys. A key whose
/// list is full is replaced by a new key.
pub fn list_append(transactions: usize, seed: u64) -> History {
    serial_transactions(Model::ListAppend, 32, transactions, seed)
}

/// Like [`list_append`], also for registers, whose reads do not reveal the order of writes. A key is replaced after `writes_max`
/// writes.
pub fn serial_transactions(model: Model, writes_max: usize, transactions: usize, seed: u64) -> History {
    const KEYS: u64 = 10;
    let mut random = TestRandom::new(seed);
    let mut names = ValueTable::default();
    let mut active_keys: Vec<i64> = (0..KEYS.cast_signed()).collect();
    let mut next_key = KEYS.cast_signed();
    let mut lists: ChunkMap<i64, Vec<Value>> = ChunkMap::new();
    let mut timed_operations = Vec::with_capacity(transactions);
    for span in random_spans(&mut random, 10, transactions) {
        let (mut accesses, mut read_results) = (Vec::new(), Vec::new());
        for _ in 0..1 + random.below(4) {
            let index = random.below(KEYS) as usize;
            let key = active_keys[index];
            let name = names.text(&key.to_string());
            let list = lists.entry(key).or_default();
            if random.below(2) == 0 {
                accesses.push(Access { key: name, act: Act::Read });
                read_results.push(match model {
                    Model::ListAppend => ReadResult::List(list.as_slice().into()),
                    _ => ReadResult::Value(list.last().copied().unwrap_or(Value::NULL)),
                });
            } else {
                let value = names.int(list.len() as i64);
                list.push(value);
                accesses.push(Access { key: name, act: Act::Write(value) });
            }
            if list.len() == writes_max {
                lists.remove(&key);
                active_keys[index] = next_key;
                next_key += 1;
            }
        }
        timed_operations.push((span, Value::NULL, Call::Transaction(accesses.into()), Answer::Found(read_results.into())));
    }
    history(model, names, timed_operations)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{read::Reader, write};

    #[test]
    fn generated_histories_can_be_read_back() {
        for history in [
            cas_register(10, 500, false, 1),
            cas_register(10, 500, true, 1),
            hard_and_wrong(8),
            list_append(500, 1),
            serial_transactions(Model::RwRegister, 16, 500, 1),
        ] {
            let mut reader = Reader::new(None, u64::MAX);
            for line in write::text(&history).lines() {
                reader.line(line.as_bytes()).expect("generated lines are valid");
            }
            assert_eq!(reader.finish().map(|read| write::text(&read)), Ok(write::text(&history)));
        }
    }
}
