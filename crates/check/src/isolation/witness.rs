//! A fast path for register histories: looks for a concrete execution (a witness) that satisfies the isolation level.
//!
//! Reads of registers do not reveal the order of the writes, so the solver's work grows quadratically with the writes to a key.
//! But a real database executes each transaction close to the time of its request, and each read shows which write was the
//! latest. So the linearizability search, which executes the transactions one by one, rarely backtracks. It confirms histories of
//! a hundred thousand transactions in a second. If it finds no execution, the history may still be valid.
//!
//! At serializable levels, a transaction is one atomic step. Under snapshot isolation, it has up to two steps. The start step
//! performs the reads, and stores the transaction's number in a lock register for each key that it will write. The commit step
//! requires those locks to still hold that number, which shows that no other transaction wrote the keys in between. To enforce
//! process order, each process gets a register that holds the number of its latest transaction.

use super::read::accesses;
use super::{KeyOrder, Level};
use crate::budget::Budget;
use crate::history::{Act, History, Operation, Outcome, ReadResult, Value, read_results};
use crate::linearizable::steps::{self, Access, Step};

/// The parameters of one search. Later attempts allow more slack and more steps.
struct Attempt {
    /// How far outside its real-time interval a transaction may execute, in multiples of the average transaction duration. Only
    /// levels that ignore real time allow slack.
    slack: i64,
    steps_per_transaction: u64,
}

const ATTEMPTS: [Attempt; 3] = [
    Attempt { slack: 0, steps_per_transaction: 64 },
    Attempt { slack: 4, steps_per_transaction: 256 },
    Attempt { slack: 32, steps_per_transaction: 1024 },
];

/// Returns whether an execution that satisfies the level was found. If `key_order` assumes anything, the execution must respect
/// real time, which implies every such assumption.
pub(super) fn find_execution(history: &History, level: Level, key_order: KeyOrder, budget: &mut Budget<'_>) -> bool {
    let durations = history.operations.iter().filter_map(|operation| operation.response?.checked_sub(operation.invoke));
    let total_duration: i128 = durations.map(i128::from).sum();
    let average_duration = (total_duration / (1 + history.operations.len() as i128)) as i64 + 1;
    let needs_real_time = level.respects_real_time() || key_order != KeyOrder::Open;
    let attempts = if needs_real_time { &ATTEMPTS[..1] } else { &ATTEMPTS };
    attempts.iter().any(|attempt| {
        let slack = average_duration.saturating_mul(attempt.slack);
        let Some(input) = SearchInput::new(history, level, slack) else { return false };
        let mut trial_budget = budget.sub_budget(attempt.steps_per_transaction * history.operations.len() as u64);
        let result = steps::have_order(&input.initial_values, input.steps, &mut trial_budget);
        // Ignore an exhausted budget here: the caller's next `spend` reports it.
        let _ = budget.spend(trial_budget.steps());
        result == Ok(true)
    })
}

/// The registers are numbered in this order: the keys, their locks (under snapshot isolation), and the process registers.
struct SearchInput {
    initial_values: Vec<Value>,
    steps: Vec<Step>,
}

/// The effect of a transaction on the keys, which are numbered in the order of their first access.
struct Effect {
    /// The external reads, as (key number, value): reads of keys that the transaction has not yet written itself.
    reads: Vec<(u32, Value)>,
    /// The last write to each key.
    writes: Vec<(u32, Value)>,
    /// Whether the transaction reads a key that it does not write.
    reads_unwritten_key: bool,
}

impl SearchInput {
    /// Returns `None` if a read contradicts its transaction's own writes.
    fn new(history: &History, level: Level, slack: i64) -> Option<SearchInput> {
        let mut keys = KeyTable::new(history);
        let observed = observed_values(history);
        // Treat a transaction with an unknown outcome as failed unless some read observed its writes.
        let is_needed = |operation: &&Operation| match operation.outcome {
            Outcome::Ok(_) => true,
            Outcome::Fail => false,
            Outcome::Unknown => accesses(operation).iter().any(|access| match access.act {
                Act::Write(value) => observed.binary_search(&(access.key, value)).is_ok(),
                Act::Read => false,
            }),
        };
        let needed_operations = history.operations.iter().filter(is_needed);
        let effects: Vec<(&Operation, Effect)> =
            needed_operations.map(|operation| Some((operation, keys.effect_of(operation)?))).collect::<Option<_>>()?;
        let key_count = keys.names.len() as u32;
        let mut initial_values: Vec<Value> = keys.names.iter().map(|key| history.initial(*key)).collect();
        if level.is_snapshot() {
            initial_values.extend(keys.names.iter().map(|_| Value::NULL));
        }
        let sessions = if level.respects_sessions() { processes_needing_registers(history, slack) } else { Vec::new() };
        let first_session = initial_values.len() as u32;
        initial_values.extend(sessions.iter().map(|_| Value::NULL));
        let mut latest_in_session = vec![Value::NULL; sessions.len()];
        let mut steps = Vec::with_capacity(effects.len());
        for ((operation, effect), transaction_number) in effects.into_iter().zip(1..) {
            let stamp = Value(transaction_number);
            let mut start: Vec<(u32, Access)> = effect.reads.iter().map(|(key, value)| (*key, Access::Read(*value))).collect();
            let mut commit: Vec<(u32, Access)> = Vec::new();
            let locks = effect.writes.iter().filter(|_| level.is_snapshot()).map(|(key, _)| key_count + key);
            let writes = effect.writes.iter().map(|(key, value)| (*key, Access::Write(*value)));
            start.extend(locks.clone().map(|lock| (lock, Access::Write(stamp))));
            let has_two_steps = level.is_snapshot() && effect.reads_unwritten_key && !effect.writes.is_empty();
            if has_two_steps {
                commit.extend(locks.map(|lock| (lock, Access::Read(stamp))));
            }
            if let Ok(session) = sessions.binary_search(&operation.process) {
                let (register, latest) = (first_session + session as u32, &mut latest_in_session[session]);
                start.push((register, Access::Read(*latest)));
                *latest = stamp;
                let last_step = if has_two_steps { &mut commit } else { &mut start };
                last_step.push((register, Access::Write(stamp)));
            }
            if has_two_steps { &mut commit } else { &mut start }.extend(writes);
            let invoke = operation.invoke.saturating_sub(slack);
            let response = operation.response.map(|response| response.saturating_add(slack));
            for accesses in [start, commit].into_iter().filter(|accesses| !accesses.is_empty()) {
                steps.push(Step { invoke, response, accesses });
            }
        }
        Some(SearchInput { initial_values, steps })
    }
}

/// Returns the sorted (key, value) pairs that were read. Only transactions with an unknown outcome need them, so the list is
/// empty if there are no such transactions.
fn observed_values(history: &History) -> Vec<(Value, Value)> {
    let mut observed = Vec::new();
    if history.operations.iter().any(|operation| operation.outcome == Outcome::Unknown) {
        for operation in history.operations.iter().filter(|operation| operation.is_ok()) {
            let reads = accesses(operation).iter().filter(|access| access.act == Act::Read);
            for (access, result) in reads.zip(read_results(operation.answer())) {
                observed.extend(if let ReadResult::Value(value) = result { Some((access.key, *value)) } else { None });
            }
        }
    }
    observed.sort_unstable();
    observed
}

/// Returns, in ascending order, the processes that need a register to enforce process order. Without slack, real time already
/// orders the transactions of a process, unless one was invoked at the instant when the previous one returned.
fn processes_needing_registers(history: &History, slack: i64) -> Vec<i64> {
    let entry = |operation: &Operation| (operation.process, operation.invoke, operation.response.unwrap_or(i64::MAX));
    let mut by_process: Vec<(i64, i64, i64)> = history.operations.iter().map(entry).collect();
    by_process.sort_unstable();
    let needs_register = |pair: &&[(i64, i64, i64)]| pair[0].0 == pair[1].0 && (slack > 0 || pair[0].2 >= pair[1].1);
    let mut processes: Vec<i64> = by_process.windows(2).filter(needs_register).map(|pair| pair[0].0).collect();
    processes.dedup();
    processes
}

/// Numbers the keys, and remembers the latest write to each.
struct KeyTable {
    names: Vec<Value>,
    /// Maps a key's [`Value::index`] to its number.
    numbers: Vec<Option<u32>>,
    /// For each key, (id of the latest transaction that wrote it, index of the write in [`Effect::writes`]).
    latest_writes: Vec<(i64, usize)>,
}

impl KeyTable {
    fn new(history: &History) -> KeyTable {
        KeyTable { names: Vec::new(), numbers: vec![None; history.names.count()], latest_writes: Vec::new() }
    }

    fn number(&mut self, key: Value) -> u32 {
        *self.numbers[key.index()].get_or_insert_with(|| {
            self.names.push(key);
            self.latest_writes.push((0, usize::MAX));
            self.names.len() as u32 - 1
        })
    }

    /// Returns `None` if a read contradicts the transaction's own writes.
    fn effect_of(&mut self, operation: &Operation) -> Option<Effect> {
        let mut effect = Effect { reads: Vec::new(), writes: Vec::new(), reads_unwritten_key: false };
        let mut results = read_results(operation.answer()).iter();
        for access in accesses(operation) {
            let key = self.number(access.key);
            let (writer, index) = self.latest_writes[key as usize];
            let own_write = effect.writes.get_mut(index).filter(|_| writer == operation.id);
            match (access.act, own_write) {
                (Act::Write(value), Some(write)) => write.1 = value,
                (Act::Write(value), None) => {
                    self.latest_writes[key as usize] = (operation.id, effect.writes.len());
                    effect.writes.push((key, value));
                }
                (Act::Read, own_write) => match (results.next(), own_write) {
                    // The results of reads are known only if the transaction succeeded.
                    (None, _) => {}
                    (Some(ReadResult::Value(value)), Some((_, written))) if value == written => {}
                    (Some(ReadResult::Value(value)), None) => effect.reads.push((key, *value)),
                    _ => return None,
                },
            }
        }
        let is_written = |key: u32| {
            let (writer, index) = self.latest_writes[key as usize];
            writer == operation.id && index < effect.writes.len()
        };
        effect.reads_unwritten_key = effect.reads.iter().any(|(key, _)| !is_written(*key));
        Some(effect)
    }
}
