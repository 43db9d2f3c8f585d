//! Generates histories of any size for benchmarking the checkers. They are linearizable by construction, because each operation
//! takes effect at one instant between its call and its response. The incorrect variants then alter a response.

use quorate_check::history::{
    Access, Act, Answer, Call, History, Init, Model, Operation, Outcome, ReadResult, TimeUnit, Value, ValueTable,
};
use quorate_engine::collections::ChunkMap;

/// The generator splitmix64 (Steele, Lea and Flood, 2014).
struct Random(u64);

impl Random {
    fn new() -> Random {
        Random(0x9e37_79b9_7f4a_7c15)
    }

    /// Returns a number below `bound`. Modulo bias does not matter here.
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut word = self.0;
        word = (word ^ word >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        word = (word ^ word >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        (word ^ word >> 31) % bound
    }
}

/// The process that issued an operation, and the times at which the operation was invoked, took effect and returned.
struct Timing {
    process: i64,
    invoke: i64,
    effect: i64,
    response: i64,
}

/// Generates the timing of operations by ten closed-loop processes, sorted by the time at which they take effect.
fn generate_timings(random: &mut Random, operations: usize) -> Vec<Timing> {
    let mut idle_since: Vec<i64> = (0..10).map(|_| random.below(1_000).cast_signed()).collect();
    let mut timings = Vec::with_capacity(operations);
    for _ in 0..operations {
        let process = (0..idle_since.len()).min_by_key(|process| idle_since[*process]).unwrap_or(0);
        let invoke = idle_since[process] + random.below(100).cast_signed();
        let effect = invoke + random.below(1_000).cast_signed();
        let response = effect + random.below(1_000).cast_signed();
        idle_since[process] = response + 1;
        timings.push(Timing { process: process as i64, invoke, effect, response });
    }
    timings.sort_by_key(|timing| (timing.effect, timing.process));
    timings
}

/// Sorts the operations by the time of their calls, and numbers them.
fn build_history(model: Model, names: ValueTable, timed_operations: Vec<TimedOperation>) -> History {
    let mut operations: Vec<Operation> = timed_operations
        .into_iter()
        .map(|(timing, key, call, answer)| Operation {
            id: 0,
            process: timing.process,
            key,
            call,
            outcome: Outcome::Ok(answer),
            invoke: timing.invoke,
            response: Some(timing.response),
        })
        .collect();
    operations.sort_by_key(|operation| (operation.invoke, operation.process));
    for (operation, id) in operations.iter_mut().zip(0..) {
        operation.id = id;
    }
    let source = "generated for a benchmark".to_string();
    History { model, init: Init::Default, source, time: TimeUnit::Unspecified, operations, names }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reads {
    Correct,
    /// One read near the end returns a value that was overwritten before the read began.
    OneStale,
}

/// Generates concurrent reads, writes and compare-and-set operations on one register with five possible values.
pub(super) fn cas_register(operations: usize, reads: Reads) -> History {
    let mut random = Random::new();
    let mut names = ValueTable::default();
    let values: Vec<Value> = (0..5).map(|value| names.int(value)).collect();
    let mut register_value = Value::NULL;
    let mut timed_operations = Vec::with_capacity(operations);
    for timing in generate_timings(&mut random, operations) {
        let any_value = |random: &mut Random| values[random.below(5) as usize];
        let (call, answer) = match random.below(3) {
            0 => (Call::Read, Answer::Value(register_value)),
            1 => {
                register_value = any_value(&mut random);
                (Call::Write(register_value), Answer::Done)
            }
            _ => {
                let (expected, new) = (any_value(&mut random), any_value(&mut random));
                let swaps = expected == register_value;
                register_value = if swaps { new } else { register_value };
                (Call::Cas { expected, new }, Answer::Flag(swaps))
            }
        };
        timed_operations.push((timing, Value::NULL, call, answer));
    }
    if reads == Reads::OneStale {
        let reads = (0..timed_operations.len()).rev().filter(|index| timed_operations[*index].2 == Call::Read);
        let mut stale_reads = reads.filter_map(|index| Some((index, find_stale_value(&timed_operations, index, &values)?)));
        let (index, value) = stale_reads.nth(3).expect("the history has four reads that can be made stale");
        timed_operations[index].3 = Answer::Value(value);
    }
    build_history(Model::CasRegister, names, timed_operations)
}

/// An operation as (timing, key, call, answer).
type TimedOperation = (Timing, Value, Call, Answer);

/// Finds a value that is certainly stale for the read: every operation that set it ended before a write of another value began,
/// and that write ended before the read began.
fn find_stale_value(timed_operations: &[TimedOperation], read_index: usize, values: &[Value]) -> Option<Value> {
    let (invoke, response) = (timed_operations[read_index].0.invoke, timed_operations[read_index].0.response);
    let sets_value = |call: &Call, value: Value| match call {
        Call::Write(new) | Call::Cas { new, .. } => *new == value,
        _ => false,
    };
    values.iter().copied().find(|value| {
        let setters =
            timed_operations.iter().filter(|(timing, _, call, _)| timing.invoke <= response && sets_value(call, *value));
        let last_response = setters.map(|(timing, ..)| timing.response).max().unwrap_or(0);
        timed_operations.iter().any(|(timing, _, call, _)| {
            matches!(call, Call::Write(other) if other != value) && timing.invoke > last_response && timing.response < invoke
        })
    })
}

/// Generates a key-value history with a violation on each of two keys. The hard key receives concurrent appends from all clients,
/// and no order of the appends explains its final value. On the easy key, a later read returns a value that was never written.
pub(super) fn hard_key_with_violation(clients: usize) -> History {
    let clients = clients as i64;
    let mut names = ValueTable::default();
    let (hard_key, easy_key) = (names.text("hard"), names.text("easy"));
    let mut timed_operations = Vec::new();
    let timing = |process, invoke, response| Timing { process, invoke, effect: invoke, response };
    for client in 0..clients {
        let text = names.text(&format!("{client},"));
        timed_operations.push((timing(client, client, 1_000), hard_key, Call::Append(text), Answer::Done));
    }
    // Only the first append is missing, so the checker must try every order of the others.
    let final_text: String = (1..clients).rev().map(|client| format!("{client},")).collect();
    timed_operations.push((timing(0, 2_000, 3_000), hard_key, Call::Read, Answer::Value(names.text(&final_text))));
    timed_operations.push((timing(1, 2_000, 3_000), easy_key, Call::Write(names.text("a")), Answer::Done));
    timed_operations.push((timing(1, 4_000, 5_000), easy_key, Call::Read, Answer::Value(names.text("b"))));
    build_history(Model::Kv, names, timed_operations)
}

/// Generates serializable list-append transactions. A key is retired after 32 appends, as in Elle's benchmarks.
pub(super) fn list_append(transactions: usize) -> History {
    serial_transactions(Model::ListAppend, 32, transactions)
}

/// Generates serializable transactions on registers. A key is retired after 16 writes. Reads do not reveal the order of writes.
pub(super) fn rw_register(transactions: usize) -> History {
    serial_transactions(Model::RwRegister, 16, transactions)
}

/// Generates transactions of one to four accesses each, from ten processes. Ten keys are active at a time, and a key is retired
/// after `writes_max` writes.
fn serial_transactions(model: Model, writes_max: usize, transactions: usize) -> History {
    const KEYS: u64 = 10;
    let mut random = Random::new();
    let mut names = ValueTable::default();
    let mut keys_in_use: Vec<i64> = (0..KEYS.cast_signed()).collect();
    let mut next_key = KEYS.cast_signed();
    let mut lists: ChunkMap<i64, Vec<Value>> = ChunkMap::new();
    let mut timed_operations = Vec::with_capacity(transactions);
    for timing in generate_timings(&mut random, transactions) {
        let (mut accesses, mut read_results) = (Vec::new(), Vec::new());
        for _ in 0..1 + random.below(4) {
            let key_index = random.below(KEYS) as usize;
            let key = keys_in_use[key_index];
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
                keys_in_use[key_index] = next_key;
                next_key += 1;
            }
        }
        timed_operations.push((timing, Value::NULL, Call::Transaction(accesses.into()), Answer::Found(read_results.into())));
    }
    build_history(model, names, timed_operations)
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_check::history::{read::Reader, write};

    #[test]
    fn generated_histories_can_be_read_back() {
        for history in [
            cas_register(500, Reads::Correct),
            cas_register(500, Reads::OneStale),
            hard_key_with_violation(8),
            list_append(500),
            rw_register(500),
        ] {
            let mut reader = Reader::new(None, u64::MAX);
            for line in write::text(&history).lines() {
                reader.line(line.as_bytes()).expect("the line is valid");
            }
            assert_eq!(reader.finish().map(|read| write::text(&read)), Ok(write::text(&history)));
        }
    }
}
