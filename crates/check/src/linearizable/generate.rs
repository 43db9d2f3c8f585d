//! Generates random valid and invalid histories for the linearizability tests.

use super::oracle::ReferenceObjects;
use crate::history::{
    Access, Act, Answer, Call, History, Init, Model, Operation, Outcome, ReadResult, TimeUnit, Value, ValueTable,
};
pub(super) use crate::test_random::TestRandom;
use quorate_collections::CompactSort;

/// How the answers of a history are generated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum AnswerKind {
    /// Every operation takes effect between its invocation and its response.
    Correct,
    /// Like `Correct`, but one answer is random.
    Corrupted,
    /// The operations of each process take effect in order, but at any time.
    Reordered,
    /// All answers are random.
    Random,
}

pub(super) const ANSWER_KINDS: [AnswerKind; 4] =
    [AnswerKind::Correct, AnswerKind::Corrupted, AnswerKind::Reordered, AnswerKind::Random];

/// The size of a generated history. `processes`, `keys` and `values` are counts; `unknown_percent` is the share of unknown
/// outcomes.
#[derive(Clone, Copy)]
pub(super) struct Shape {
    pub(super) operation_count: usize,
    pub(super) processes: u64,
    pub(super) keys: u64,
    pub(super) values: u64,
    pub(super) unknown_percent: u64,
}

struct Generator {
    random: TestRandom,
    history: History,
    keys: Vec<Value>,
    values: Vec<Value>,
}

pub(super) fn history(seed: u64, model: Model, kind: AnswerKind, shape: Shape) -> History {
    let mut generator = Generator::new(seed, model, shape);
    generator.generate_operations(shape);
    generator.generate_answers(kind);
    generator.history
}

impl Generator {
    fn new(seed: u64, model: Model, shape: Shape) -> Generator {
        let mut names = ValueTable::default();
        let new_value = |number: u64, names: &mut ValueTable| match model {
            Model::Kv => names.text(&"abcdefgh"[number as usize..=number as usize]),
            _ => names.int(number as i64),
        };
        let values: Vec<Value> = (0..shape.values).map(|number| new_value(number, &mut names)).collect();
        let is_keyed = matches!(model, Model::Kv | Model::MultiRegister | Model::ListAppend | Model::RwRegister);
        let mut keys: Vec<Value> = (0..shape.keys).map(|key| names.text(&format!("k{key}"))).collect();
        if shape.keys == 1 && !is_keyed {
            keys = vec![Value::NULL];
        }
        let mut random = TestRandom::new(seed);
        let init = random_init(&mut random, model, &keys, &values);
        let (source, time) = (String::new(), TimeUnit::Unspecified);
        Generator { random, history: History { model, init, source, time, operations: Vec::new(), names }, keys, values }
    }

    /// Generates the requests and their times.
    fn generate_operations(&mut self, shape: Shape) {
        // Each slot holds (process, time at which it is idle again). After an unknown outcome, a new process takes the slot.
        let mut processes: Vec<(i64, i64)> = (0..shape.processes as i64).map(|process| (process, 0)).collect();
        let mut operations = Vec::new();
        for _ in 0..shape.operation_count {
            let process_slot = self.random.below(shape.processes) as usize;
            let (process, free_at) = processes[process_slot];
            let invoke = free_at + self.random.below(4) as i64;
            let end_time = invoke + self.random.below(9) as i64;
            let (key, call) = (self.random_key(), self.random_call());
            let key = if matches!(call, Call::Transaction(_)) { Value::NULL } else { key };
            let (outcome, response) = match self.random.below(100) {
                roll if roll < shape.unknown_percent => (Outcome::Unknown, None),
                roll if roll < shape.unknown_percent + 8 => (Outcome::Fail, Some(end_time)),
                _ => (Outcome::Ok(Answer::Done), Some(end_time)),
            };
            processes[process_slot] =
                if response.is_some() { (process, end_time) } else { (process + shape.processes as i64, end_time) };
            operations.push(Operation { id: 0, process, key, call, outcome, invoke, response });
        }
        operations.compact_sort_by_key(|operation| operation.invoke);
        operations.iter_mut().zip(0..).for_each(|(operation, id)| operation.id = id);
        self.history.operations = operations;
    }

    /// Applies the operations to a reference object and records its answers.
    fn generate_answers(&mut self, kind: AnswerKind) {
        let mut reference = ReferenceObjects::new();
        for index in self.effect_order(kind) {
            let operation = self.history.operations[index].clone();
            let takes_effect = match operation.outcome {
                Outcome::Ok(_) => true,
                Outcome::Fail => false,
                Outcome::Unknown => self.random.below(2) == 0,
            };
            if !takes_effect {
                continue;
            }
            let answer = match kind {
                AnswerKind::Random => Some(self.random_answer(&operation.call)),
                _ => reference.apply(&mut self.history, &operation).map(|answer| self.vary_answer(&operation.call, answer)),
            };
            let outcome = &mut self.history.operations[index].outcome;
            if let Outcome::Ok(_) = outcome {
                *outcome = answer.map_or(Outcome::Fail, Outcome::Ok);
            }
        }
        if kind == AnswerKind::Corrupted && !self.history.operations.is_empty() {
            let corrupted_index = self.random.below(self.history.operations.len() as u64) as usize;
            let answer = self.random_answer(&self.history.operations[corrupted_index].call.clone());
            if self.history.operations[corrupted_index].is_ok() {
                self.history.operations[corrupted_index].outcome = Outcome::Ok(answer);
            }
        }
    }

    /// Picks an instant at which each operation takes effect, and returns the operation indices sorted by instant.
    fn effect_order(&mut self, kind: AnswerKind) -> Vec<usize> {
        let mut latest_instants = quorate_collections::ChunkMap::new();
        let mut instants: Vec<(i64, usize)> = Vec::new();
        for (index, operation) in self.history.operations.iter().enumerate() {
            let duration = operation.response.unwrap_or(operation.invoke + 12) - operation.invoke;
            let mut instant = operation.invoke + self.random.below(duration as u64 + 1) as i64;
            if kind == AnswerKind::Reordered {
                let previous_instant = latest_instants.get(&operation.process).copied().unwrap_or(0);
                instant = previous_instant + self.random.below(12) as i64;
                latest_instants.insert(operation.process, instant);
            }
            instants.push((instant, index));
        }
        instants.sort_unstable();
        instants.into_iter().map(|(_, index)| index).collect()
    }

    fn random_key(&mut self) -> Value {
        self.keys[self.random.below(self.keys.len() as u64) as usize]
    }

    fn random_value(&mut self) -> Value {
        self.values[self.random.below(self.values.len() as u64) as usize]
    }

    fn random_call(&mut self) -> Call {
        let (roll, value) = (self.random.below(12), self.random_value());
        match self.history.model {
            Model::Register | Model::MultiRegister | Model::CasRegister if roll < 4 => Call::Read,
            Model::Register => Call::Write(value),
            Model::CasRegister | Model::MultiRegister if roll < 6 => Call::Write(value),
            Model::MultiRegister if roll < 9 => self.random_transaction(),
            Model::CasRegister | Model::MultiRegister => Call::Cas { expected: self.random_value(), new: value },
            Model::Kv => match roll {
                0..5 => Call::Read,
                5..7 => Call::Write(value),
                _ => Call::Append(value),
            },
            Model::Mutex | Model::OwnedMutex | Model::ReentrantMutex | Model::FencedMutex | Model::Semaphore => {
                if roll < 6 {
                    Call::Acquire
                } else {
                    Call::Release
                }
            }
            Model::Queue | Model::Stack if roll < 6 => Call::Insert(value),
            Model::Queue | Model::Stack => Call::Take,
            Model::Set => match roll {
                0..4 => Call::Add(value),
                4..6 => Call::Remove(value),
                6..9 => Call::Contains(value),
                _ => Call::Read,
            },
            Model::Counter if roll < 5 => Call::Read,
            Model::Counter => Call::Increment(self.random.below(5) as i64 - 1),
            _ => self.random_transaction(),
        }
    }

    fn random_transaction(&mut self) -> Call {
        let count = 1 + self.random.below(3);
        let access = |_| {
            let act = if self.random.below(2) == 0 { Act::Read } else { Act::Write(self.random_value()) };
            Access { key: self.random_key(), act }
        };
        Call::Transaction((0..count).map(access).collect())
    }

    /// Varies an answer without making it invalid. A set operation may omit its "changed" flag, a set read may list the elements
    /// in any order, and an acquire may omit its fencing token.
    fn vary_answer(&mut self, call: &Call, answer: Answer) -> Answer {
        let is_change = matches!(call, Call::Add(_) | Call::Remove(_));
        match answer {
            Answer::Flag(_) if is_change && self.random.below(2) == 0 => Answer::Done,
            Answer::Number(_) if *call == Call::Acquire && self.random.below(3) == 0 => Answer::Done,
            Answer::Values(mut values) => {
                values.reverse();
                Answer::Values(values)
            }
            answer => answer,
        }
    }

    fn random_answer(&mut self, call: &Call) -> Answer {
        let value_or_null = |generator: &mut Generator| match generator.random.below(4) {
            0 => Value::NULL,
            _ => generator.random_value(),
        };
        let flag = self.random.below(2) == 0;
        match (call, self.history.model) {
            (Call::Read, Model::Counter) => Answer::Number(self.random.below(7) as i64 - 1),
            (Call::Read, Model::Set) => Answer::Values(self.random_values().into()),
            (Call::Read, Model::Kv) => {
                let text: String = self.random_values().iter().map(|value| self.history.names.describe(*value)).collect();
                Answer::Value(self.history.names.text(&text))
            }
            (Call::Read | Call::Take, _) => Answer::Value(value_or_null(self)),
            (Call::Cas { .. } | Call::Contains(_), _) => Answer::Flag(flag),
            (Call::Acquire, Model::FencedMutex) if flag => Answer::Number(self.random.below(4) as i64),
            (Call::Add(_) | Call::Remove(_), _) if self.random.below(2) == 0 => Answer::Flag(flag),
            (Call::Transaction(accesses), model) => {
                let read_count = accesses.iter().filter(|access| access.act == Act::Read).count();
                let results = (0..read_count).map(|_| match model {
                    Model::ListAppend => ReadResult::List(self.random_values().into()),
                    _ => ReadResult::Value(value_or_null(self)),
                });
                Answer::Found(results.collect())
            }
            _ => Answer::Done,
        }
    }

    fn random_values(&mut self) -> Vec<Value> {
        (0..self.random.below(4)).map(|_| self.random_value()).collect()
    }
}

fn random_init(random: &mut TestRandom, model: Model, keys: &[Value], values: &[Value]) -> Init {
    if random.below(2) == 0 {
        return Init::Default;
    }
    match model {
        Model::Register | Model::CasRegister | Model::Kv => Init::Value(values[0]),
        Model::MultiRegister | Model::RwRegister => Init::Keyed(vec![(keys[0], values[0])]),
        Model::Mutex => Init::Held(random.below(2) == 0),
        Model::Queue | Model::Stack => Init::Values(vec![values[0], values[1]]),
        Model::Set => Init::Values(vec![values[0]]),
        Model::Counter | Model::ReentrantMutex | Model::FencedMutex | Model::Semaphore => Init::Number(2),
        _ => Init::Default,
    }
}
