//! Generates transaction histories for tests by simulating databases with different isolation levels. About half of the small
//! histories are then corrupted at random.

use super::oracle::{Store, read_key, write_key};
use crate::history::{Access, Act, Answer, Call, History, Init, Model, Operation, Outcome, ReadResult, Value};
use crate::test_random::TestRandom;
use crate::testing::HistoryBuilder;

/// How the simulated database isolates transactions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum DatabaseKind {
    /// Executes transactions one after the other.
    Serial,
    /// Reads from a snapshot taken at the start, and aborts if another transaction has written one of its keys since then.
    Snapshot,
    /// Like `Snapshot`, but the snapshot is a randomly chosen earlier state.
    OldSnapshot,
    /// Each access sees the latest committed state.
    ReadCommitted,
    /// Each access sees a randomly chosen committed state.
    Random,
}

const DATABASE_KINDS: [DatabaseKind; 5] =
    [DatabaseKind::Serial, DatabaseKind::Snapshot, DatabaseKind::OldSnapshot, DatabaseKind::ReadCommitted, DatabaseKind::Random];

/// The size of a history. `accesses` is the maximum per transaction; the other fields are totals.
#[derive(Clone, Copy)]
pub(super) struct Size {
    pub(super) transactions: u64,
    pub(super) keys: u64,
    pub(super) accesses: u64,
    pub(super) processes: u64,
}

struct Generator {
    random: TestRandom,
    history: History,
    database_kind: DatabaseKind,
    size: Size,
    /// Whether different writes may use the same value.
    repeats_values: bool,
    /// The committed states, the oldest first.
    states: Vec<Store>,
    /// The keys that each commit wrote.
    commits: Vec<Vec<Value>>,
    values_written: i64,
}

struct OpenTransaction {
    /// The index in the history's operations.
    operation: usize,
    accesses: Vec<Access>,
    /// The index of the state at which the transaction started; `usize::MAX` before it starts.
    start_state: usize,
    /// The state that the transaction's next access sees.
    snapshot: Store,
    own_writes: Vec<Access>,
    results: Vec<ReadResult>,
    /// The number of accesses executed so far.
    executed_count: usize,
    /// Whether the transaction has committed or aborted. Only the response is then still pending.
    is_finished: bool,
}

/// Generates a small history that may contain anomalies.
pub(super) fn history(model: Model, seed: u64) -> History {
    let mut random = TestRandom::new(seed);
    let size = Size {
        transactions: 2 + random.below(5),
        keys: 1 + random.below(3),
        accesses: 1 + random.below(4),
        processes: 1 + random.below(4),
    };
    let database_kind = DATABASE_KINDS[random.below(5) as usize];
    let corruption_count = if random.one_in(2) { 0 } else { 1 + random.below(2) };
    let repeats_values = random.one_in(6);
    let mut generator = Generator { repeats_values, ..Generator::new(model, size, database_kind, random) };
    if model == Model::RwRegister && generator.random.one_in(4) {
        generator.set_initial_value();
    }
    generator.run();
    for _ in 0..corruption_count {
        generator.corrupt();
    }
    generator.history
}

/// Generates a history of a correct database, which is snapshot-isolated if `is_snapshot` and serial otherwise.
pub(super) fn correct_history(model: Model, size: Size, is_snapshot: bool, seed: u64) -> History {
    let database_kind = if is_snapshot { DatabaseKind::Snapshot } else { DatabaseKind::Serial };
    let mut generator = Generator::new(model, size, database_kind, TestRandom::new(seed));
    generator.run();
    generator.history
}

impl Generator {
    fn new(model: Model, size: Size, database_kind: DatabaseKind, random: TestRandom) -> Generator {
        Generator {
            random,
            history: HistoryBuilder::new(model).history,
            database_kind,
            size,
            repeats_values: false,
            states: vec![Store::new()],
            commits: Vec::new(),
            values_written: 0,
        }
    }

    /// Runs all transactions, with random interleaving.
    fn run(&mut self) {
        let process_count = self.size.processes as usize;
        let mut open_transactions: Vec<Option<OpenTransaction>> = (0..process_count).map(|_| None).collect();
        let mut processes: Vec<i64> = (0..process_count as i64).collect();
        let (mut time, mut invoked_count) = (0, 0);
        while invoked_count < self.size.transactions || open_transactions.iter().any(Option::is_some) {
            time += self.random.below(2) as i64;
            let slot = self.random.below(process_count as u64) as usize;
            match open_transactions[slot].take() {
                None if invoked_count < self.size.transactions => {
                    invoked_count += 1;
                    open_transactions[slot] = Some(self.begin_transaction(processes[slot], time));
                }
                None => {}
                Some(mut transaction) => {
                    if transaction.is_finished {
                        if self.end_transaction(transaction, time) {
                            processes[slot] += process_count as i64;
                        }
                    } else {
                        self.advance(&mut transaction);
                        open_transactions[slot] = Some(transaction);
                    }
                }
            }
        }
    }

    fn set_initial_value(&mut self) {
        // No transaction writes the initial value, unless values may repeat.
        let names = &mut self.history.names;
        let (key, value) = (names.text("k0"), names.int(i64::from(self.repeats_values)));
        self.history.init = Init::Keyed(vec![(key, value)]);
        self.states[0].insert(key, vec![value]);
    }

    fn begin_transaction(&mut self, process: i64, time: i64) -> OpenTransaction {
        let accesses: Vec<Access> = (0..1 + self.random.below(self.size.accesses)).map(|_| self.random_access()).collect();
        let call = Call::Transaction(accesses.clone().into());
        let operation = self.history.operations.len();
        let (id, key, outcome) = (operation as i64, Value::NULL, Outcome::Unknown);
        self.history.operations.push(Operation { id, process, key, call, outcome, invoke: time, response: None });
        OpenTransaction {
            operation,
            accesses,
            start_state: usize::MAX,
            snapshot: Store::new(),
            own_writes: Vec::new(),
            results: Vec::new(),
            executed_count: 0,
            is_finished: false,
        }
    }

    fn random_access(&mut self) -> Access {
        // In large histories the set of used keys shifts over time.
        let key = self.random.below(self.size.keys) + self.history.operations.len() as u64 / 200 * self.size.keys;
        let key = self.history.names.text(&format!("k{key}"));
        if self.random.one_in(2) {
            return Access { key, act: Act::Read };
        }
        self.values_written += 1;
        let is_repeated = self.repeats_values && self.random.one_in(2);
        let value = if is_repeated { 1 + self.random.below(3) as i64 } else { self.values_written };
        Access { key, act: Act::Write(self.history.names.int(value)) }
    }

    /// Advances a transaction by one step. Depending on the database, the step executes one access or all of them, commits, or
    /// both.
    fn advance(&mut self, transaction: &mut OpenTransaction) {
        if transaction.start_state == usize::MAX {
            let latest_state = self.states.len() - 1;
            transaction.start_state = match self.database_kind {
                DatabaseKind::OldSnapshot => latest_state - self.random.below(latest_state as u64 + 1) as usize,
                _ => latest_state,
            };
            if matches!(self.database_kind, DatabaseKind::Snapshot | DatabaseKind::OldSnapshot) {
                transaction.snapshot = self.states[transaction.start_state].clone();
                (0..transaction.accesses.len()).for_each(|_| self.execute_access(transaction));
                return;
            }
        }
        match self.database_kind {
            DatabaseKind::Serial => {
                transaction.snapshot = self.states[self.states.len() - 1].clone();
                (0..transaction.accesses.len()).for_each(|_| self.execute_access(transaction));
            }
            DatabaseKind::ReadCommitted | DatabaseKind::Random if transaction.executed_count < transaction.accesses.len() => {
                let state_count = self.states.len();
                let state = if self.database_kind == DatabaseKind::Random {
                    self.random.below(state_count as u64) as usize
                } else {
                    state_count - 1
                };
                transaction.snapshot = self.states[state].clone();
                apply_writes(self.history.model, &mut transaction.snapshot, &transaction.own_writes);
                return self.execute_access(transaction);
            }
            _ => {}
        }
        self.commit(transaction);
    }

    fn execute_access(&mut self, transaction: &mut OpenTransaction) {
        let access = transaction.accesses[transaction.executed_count];
        transaction.executed_count += 1;
        match access.act {
            Act::Write(_) => {
                apply_writes(self.history.model, &mut transaction.snapshot, &[access]);
                transaction.own_writes.push(access);
            }
            Act::Read => transaction.results.push(read_key(self.history.model, &transaction.snapshot, access.key)),
        }
    }

    /// Tries to commit. Under snapshot isolation, the transaction aborts if a concurrent one has written any of its keys.
    fn commit(&mut self, transaction: &mut OpenTransaction) {
        transaction.is_finished = true;
        let keys: Vec<Value> = transaction.own_writes.iter().map(|access| access.key).collect();
        let later_commits = &self.commits[transaction.start_state.min(self.commits.len())..];
        let is_snapshot = matches!(self.database_kind, DatabaseKind::Snapshot | DatabaseKind::OldSnapshot);
        let has_write_conflict = is_snapshot && later_commits.iter().flatten().any(|key| keys.contains(key));
        let outcome = &mut self.history.operations[transaction.operation].outcome;
        if has_write_conflict {
            *outcome = Outcome::Fail;
            return;
        }
        *outcome = Outcome::Ok(Answer::Found(std::mem::take(&mut transaction.results).into()));
        if keys.is_empty() {
            return;
        }
        if self.random.one_in(12) {
            // Drop the writes. The client then sees either a failure or no response.
            *outcome = if self.random.one_in(2) { Outcome::Fail } else { Outcome::Unknown };
            return;
        }
        let mut store = self.states[self.states.len() - 1].clone();
        apply_writes(self.history.model, &mut store, &transaction.own_writes);
        self.states.push(store);
        self.commits.push(keys);
        if self.size.transactions > 100 {
            // Old states are no longer read; free their memory.
            let latest_state = self.states.len() - 1;
            if let Some(unused_state) = latest_state.checked_sub(2 * self.size.processes as usize + 40) {
                self.states[unused_state] = Store::new();
            }
            self.drop_oldest_key();
        }
    }

    /// Drops the oldest key once there are many, so that it is not copied into every later state.
    fn drop_oldest_key(&mut self) {
        let last = self.states.len() - 1;
        if self.states[last].len() as u64 > 6 * self.size.keys {
            let oldest = *self.states[last].keys().next().expect("the state has keys");
            self.states[last].remove(&oldest);
        }
    }

    /// Delivers or drops the response. Returns `true` if the outcome is unknown; the client then continues as a new process.
    fn end_transaction(&mut self, transaction: OpenTransaction, time: i64) -> bool {
        let is_response_lost = self.random.one_in(12);
        let operation = &mut self.history.operations[transaction.operation];
        if is_response_lost && operation.is_ok() {
            operation.outcome = Outcome::Unknown;
        }
        operation.response = (operation.outcome != Outcome::Unknown).then_some(time);
        operation.outcome == Outcome::Unknown
    }

    /// Corrupts one read result, or marks a successful transaction as failed.
    fn corrupt(&mut self) {
        let index = self.random.below(self.history.operations.len() as u64) as usize;
        if self.random.one_in(4) {
            if self.history.operations[index].is_ok() {
                self.history.operations[index].outcome = Outcome::Fail;
            }
            return;
        }
        let values: Vec<Value> = (0..self.values_written.min(8)).map(|value| self.history.names.int(value)).collect();
        let Outcome::Ok(Answer::Found(read_results)) = &mut self.history.operations[index].outcome else { return };
        if read_results.is_empty() || values.is_empty() {
            return;
        }
        let position = self.random.below(read_results.len() as u64) as usize;
        let random_value = values[self.random.below(values.len() as u64) as usize];
        read_results[position] = match &read_results[position] {
            ReadResult::Value(_) if self.random.one_in(4) => ReadResult::Value(Value::NULL),
            ReadResult::Value(_) => ReadResult::Value(random_value),
            ReadResult::List(list) => {
                let mut list = list.to_vec();
                match self.random.below(4) {
                    0 => list.push(random_value),
                    1 => list.reverse(),
                    _ => drop(list.pop()),
                }
                ReadResult::List(list.into())
            }
        };
    }
}

fn apply_writes(model: Model, store: &mut Store, accesses: &[Access]) {
    for access in accesses {
        if let Act::Write(value) = access.act {
            write_key(model, store, access.key, value);
        }
    }
}
