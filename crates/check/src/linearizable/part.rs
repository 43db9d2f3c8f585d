//! Splits a history into *parts*: subhistories whose linearizability can be checked independently, usually one per key. Also
//! creates the search for each part.

use super::object::{Object, ObjectGroup};
use super::objects::removal_times::RemovalTimes;
use super::objects::{counter, lock, register, sequence, set, text};
use super::order::{CandidateOrder, ProgramOrder, RealTime, Times};
use super::search::{DynSearch, Entry, Search};
use super::shortcut;
use crate::history::{Access, Act, Answer, Call, History, Init, Model, Operation, ReadResult, Value, read_results};

mod lookahead;

/// The constraints on an order of operations.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum OrderConstraint {
    /// An operation that began after another had ended comes after it (linearizability).
    RealTime,
    /// The operations of each process keep their order (sequential consistency).
    ProgramOrder,
}

/// A part of a history that can be checked independently.
pub(super) struct Part<'a> {
    pub(super) history: &'a History,
    pub(super) constraint: OrderConstraint,
    /// The keys that the part's operations access, sorted.
    pub(super) keys: Vec<Value>,
    /// Operations that may have taken effect, by index in the history.
    pub(super) operations: Vec<u32>,
}

/// Splits a history into independent parts. In real-time order each key is a part (locality, Herlihy and Wing), unless
/// transactions connect several keys. Program order has no locality, so the whole history is one part.
pub(super) fn split(history: &History, constraint: OrderConstraint) -> Vec<Part<'_>> {
    let operations = || history.operations.iter().zip(0u32..).filter(|(operation, _)| operation.is_possible());
    let mut groups = KeyUnionFind(Vec::new());
    for (operation, _) in operations() {
        let mut keys = keys(operation);
        if let Some(first_key) = keys.next() {
            groups.root(first_key);
            keys.for_each(|key| groups.union_keys(first_key, key));
        }
    }
    let all_keys: Vec<Value> = groups.keys().collect();
    if constraint == OrderConstraint::ProgramOrder {
        all_keys.windows(2).for_each(|pair| groups.union_keys(pair[0], pair[1]));
    }
    // The root of a group is its smallest key, so it is visited first and creates the group's part.
    let mut parts: Vec<Part<'_>> = Vec::new();
    let mut part_indices = vec![0; groups.0.len()];
    for key in all_keys {
        let root = groups.root(key);
        if root == key {
            part_indices[root.index()] = parts.len();
            parts.push(Part { history, constraint, keys: Vec::new(), operations: Vec::new() });
        }
        parts[part_indices[root.index()]].keys.push(key);
    }
    for (operation, index) in operations() {
        if let Some(key) = keys(operation).next() {
            parts[part_indices[groups.root(key).index()]].operations.push(index);
        }
    }
    parts
}

/// A union-find structure that stores the parent of each key at the key's index. Invariant: no parent has a greater index than
/// its child.
struct KeyUnionFind(Vec<Option<Value>>);

impl KeyUnionFind {
    fn keys(&self) -> impl Iterator<Item = Value> {
        (0..).zip(&self.0).filter(|(_, parent)| parent.is_some()).map(|(number, _)| Value(number))
    }

    /// Finds the root of a key's group, which is its smallest key, with path compression. A new key becomes a group of its own.
    fn root(&mut self, key: Value) -> Value {
        if self.0.len() <= key.index() {
            self.0.resize(key.index() + 1, None);
        }
        let mut root = key;
        loop {
            let parent = *self.0[root.index()].get_or_insert(root);
            if parent == root {
                break;
            }
            root = parent;
        }
        let mut key = key;
        while key != root {
            key = self.0[key.index()].replace(root).expect("every key on the path has a parent");
        }
        root
    }

    fn union_keys(&mut self, key: Value, other_key: Value) {
        let (key, other_key) = (self.root(key), self.root(other_key));
        self.0[key.max(other_key).index()] = Some(key.min(other_key));
    }
}

/// The keys that an operation accesses.
pub(super) fn keys(operation: &Operation) -> impl Iterator<Item = Value> + '_ {
    let (single_key, accesses): (Option<Value>, &[Access]) = match &operation.call {
        Call::Transaction(accesses) => (None, accesses),
        _ => (Some(operation.key), &[]),
    };
    single_key.into_iter().chain(accesses.iter().map(|access| access.key))
}

impl<'a> Part<'a> {
    /// The name of the part in evidence; empty if the part is the whole history.
    pub(super) fn name(&self) -> String {
        let names: Vec<String> = self.keys.iter().map(|key| self.history.names.describe(*key)).collect();
        match &self.keys[..] {
            [Value::NULL] => String::new(),
            [_] => format!("key {}", names[0]),
            _ if self.constraint == OrderConstraint::ProgramOrder => String::new(),
            _ => format!("keys {}", names.join(", ")),
        }
    }

    /// Creates a search for a valid order of `operations`. An operation that returned after `cutoff` counts as having an unknown
    /// outcome.
    pub(super) fn new_search(&self, operations: &[u32], cutoff: Option<i64>) -> Box<dyn DynSearch + 'a> {
        match self.constraint {
            OrderConstraint::RealTime => {
                let search = self.new_search_with_order::<RealTime>(operations, cutoff);
                shortcut::add_to_search(search, self.history, operations, cutoff)
            }
            OrderConstraint::ProgramOrder => self.new_search_with_order::<ProgramOrder>(operations, cutoff),
        }
    }

    /// Creates the search with the sequential object that implements the history's model.
    pub(super) fn new_search_with_order<T: CandidateOrder + 'a>(
        &self,
        operations: &[u32],
        cutoff: Option<i64>,
    ) -> Box<dyn DynSearch + 'a> {
        let history: &'a History = self.history;
        match history.model {
            Model::Register | Model::CasRegister | Model::MultiRegister | Model::RwRegister | Model::Mutex => {
                self.new_register_search::<T>(operations, cutoff)
            }
            Model::Kv => {
                let initial_text = match history.init {
                    Init::Value(value) => text::text(&history.names, value),
                    _ => "",
                };
                let origins = lookahead::text_origins(self, operations, initial_text);
                self.new_object_search::<_, T>(
                    operations,
                    cutoff,
                    |_| text::Text::new(initial_text),
                    |operation, answer| {
                        let op = text::convert_op(&history.names, &operation.call, answer, origins.get(&operation.key))?;
                        Some(vec![(operation.key, op)])
                    },
                )
            }
            Model::Queue | Model::Stack => {
                let is_stack = history.model == Model::Stack;
                let initial = |key| {
                    let times = lookahead::removal_times(self, operations, cutoff, key);
                    sequence::QueueOrStack::new(history.initial_elements(), is_stack, RemovalTimes::new(times, is_stack))
                };
                self.new_keyed_search::<_, T>(operations, cutoff, initial, sequence::convert_op)
            }
            Model::Set => {
                let initial = |_| set::Set::new(history.initial_elements());
                self.new_keyed_search::<_, T>(operations, cutoff, initial, set::convert_op)
            }
            Model::Counter => {
                let initial_number = match history.init {
                    Init::Number(number) => i128::from(number),
                    _ => 0,
                };
                self.new_keyed_search::<_, T>(operations, cutoff, |_| counter::Counter(initial_number), counter::convert_op)
            }
            Model::ListAppend => {
                let longest = lookahead::longest_reads(self, operations, cutoff);
                let initial = |key| sequence::List::new(longest.get(&key).copied().unwrap_or_default());
                self.new_object_search::<_, T>(operations, cutoff, initial, |operation, answer| {
                    convert_transaction(operation, answer, sequence::ListOp::Append, |result| match result {
                        ReadResult::List(values) => sequence::ListOp::read(values),
                        ReadResult::Value(_) => unreachable!("a read in a list-append history returns a list"),
                    })
                })
            }
            Model::OwnedMutex | Model::ReentrantMutex | Model::FencedMutex | Model::Semaphore => self.new_object_search::<_, T>(
                operations,
                cutoff,
                |_| lock::Lock::new(history),
                |operation, answer| Some(vec![(operation.key, lock::convert_op(operation, answer))]),
            ),
            Model::UniqueIds | Model::Broadcast | Model::Bank | Model::Log | Model::Echo | Model::NoHistory => {
                unreachable!("model {} has no sequential specification", history.model.name())
            }
        }
    }

    fn new_register_search<T: CandidateOrder + 'a>(&self, operations: &[u32], cutoff: Option<i64>) -> Box<dyn DynSearch + 'a> {
        let history = self.history;
        let is_single_key_call = |index: &u32| !matches!(history.operations[*index as usize].call, Call::Transaction(_));
        // Without transactions, a single register needs no group of objects.
        if let ([key], true) = (&self.keys[..], operations.iter().all(is_single_key_call)) {
            let entries = self.entries(operations, cutoff, |operation, answer| register::convert_op(&operation.call, answer));
            return Box::new(Search::<_, T>::new(self.initial_register(*key), entries));
        }
        let initial = |key| self.initial_register(key);
        self.new_object_search::<_, T>(operations, cutoff, initial, |operation, answer| match &operation.call {
            Call::Transaction(_) => convert_transaction(operation, answer, register::Op::Write, |result| match result {
                ReadResult::Value(value) => register::Op::Read(*value),
                ReadResult::List(_) => unreachable!("a read of a register returns a single value"),
            }),
            call => register::convert_op(call, answer).map(|op| vec![(operation.key, op)]),
        })
    }

    /// The register of a key in its initial state.
    fn initial_register(&self, key: Value) -> register::Register {
        match &self.history.init {
            Init::Held(is_held) => register::Register::new_lock(*is_held),
            _ if self.history.model == Model::Mutex => register::Register::new_lock(false),
            _ => register::Register::new(self.history.initial(key)),
        }
    }

    /// Like [`Part::new_object_search`], for operations that each access one object.
    fn new_keyed_search<O: Object + 'a, T: CandidateOrder + 'a>(
        &self,
        operations: &[u32],
        cutoff: Option<i64>,
        initial: impl Fn(Value) -> O,
        convert_op: impl Fn(&'a Call, Option<&'a Answer>) -> Option<O::Op>,
    ) -> Box<dyn DynSearch + 'a> {
        self.new_object_search::<_, T>(operations, cutoff, initial, |operation, answer| {
            convert_op(&operation.call, answer).map(|op| vec![(operation.key, op)])
        })
    }

    /// Creates a search over a group with one object per key. `initial` creates a key's object. `accesses` converts an operation
    /// into (key, object operation) pairs, or returns `None` if the operation neither observes nor changes any object.
    fn new_object_search<O: Object + 'a, T: CandidateOrder + 'a>(
        &self,
        operations: &[u32],
        cutoff: Option<i64>,
        initial: impl Fn(Value) -> O,
        accesses: impl Fn(&'a Operation, Option<&'a Answer>) -> Option<Vec<(Value, O::Op)>>,
    ) -> Box<dyn DynSearch + 'a> {
        let object_index = |key: Value| self.keys.binary_search(&key).expect("the part lists all keys of its operations") as u32;
        let entries = self.entries(operations, cutoff, |operation, answer| {
            accesses(operation, answer).map(|operation_accesses| {
                operation_accesses.into_iter().map(|(key, op)| (object_index(key), op)).collect::<Box<[_]>>()
            })
        });
        let name_object = |key: &Value| format!("key {}", self.history.names.describe(*key));
        let names = if self.keys.len() == 1 { Vec::new() } else { self.keys.iter().map(name_object).collect() };
        let objects = self.keys.iter().map(|key| initial(*key)).collect();
        Box::new(Search::<ObjectGroup<O>, T>::new(ObjectGroup::new(objects, names), entries))
    }

    /// Converts the operations for the search. Leaves out those for which `convert` returns `None`.
    fn entries<Op>(
        &self,
        operations: &[u32],
        cutoff: Option<i64>,
        convert: impl Fn(&'a Operation, Option<&'a Answer>) -> Option<Op>,
    ) -> Vec<Entry<Op>> {
        let history = self.history;
        let to_entry = |index: &u32| {
            let operation = &history.operations[*index as usize];
            let answer = answer_by_cutoff(operation, cutoff);
            let response = operation.response.filter(|_| answer.is_some());
            let times = Times { process: operation.process, invoke: operation.invoke, response };
            convert(operation, answer).map(|op| Entry { op, times, source: *index })
        };
        let mut entries = Vec::with_capacity(operations.len());
        entries.extend(operations.iter().filter_map(to_entry));
        entries
    }
}

/// The operation's answer, if it came no later than `cutoff`.
fn answer_by_cutoff(operation: &Operation, cutoff: Option<i64>) -> Option<&Answer> {
    operation.answer().filter(|_| cutoff.is_none_or(|cutoff| operation.response.is_some_and(|response| response <= cutoff)))
}

/// Converts the accesses of a transaction; `None` if it neither observes nor changes an object.
fn convert_transaction<'a, Op>(
    operation: &'a Operation,
    answer: Option<&'a Answer>,
    convert_write: impl Fn(Value) -> Op,
    convert_read: impl Fn(&'a ReadResult) -> Op,
) -> Option<Vec<(Value, Op)>> {
    let Call::Transaction(accesses) = &operation.call else { return None };
    let mut results = read_results(answer).iter();
    let convert_access = |access: &Access| match access.act {
        Act::Write(value) => Some((access.key, convert_write(value))),
        Act::Read => results.next().map(|result| (access.key, convert_read(result))),
    };
    Some(accesses.iter().filter_map(convert_access).collect::<Vec<_>>()).filter(|ops| !ops.is_empty())
}
