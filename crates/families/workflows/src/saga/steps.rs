//! The object that `saga` offers to clients: a sequence of steps on accounts or on lists.

use quorate::history::{intern_key, intern_value};
use quorate::prelude::*;
use quorate_check::history::{Access, Act, ReadResult};
use std::fmt;

/// Keeps every sum of amounts far below the range of a balance.
const AMOUNT_MAX: i64 = 1_000_000_000;
/// Separates the values that one saga appends to a list. It exceeds the number of every operation.
const VALUE_STRIDE: u64 = 10_000_000_000;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Wire)]
pub(super) struct Step {
    pub key: u32,
    pub action: Action,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) enum Action {
    Read,
    /// A negative amount is a debit.
    Add(i64),
    Append(u64),
}

impl Step {
    pub(super) fn is_update(self) -> bool {
        self.action != Action::Read
    }

    pub(super) fn amount(self) -> i64 {
        if let Action::Add(amount) = self.action { amount } else { 0 }
    }
}

impl fmt::Debug for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("Step");
        match self.action {
            Action::Read => fields.field("read", &true),
            Action::Add(amount) => fields.field(if amount < 0 { "debit" } else { "credit" }, &amount.abs()),
            Action::Append(value) => fields.field("append", &value),
        };
        fields.field("key", &self.key).finish()
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.action {
            Action::Read => write!(f, "read at {}", self.key),
            Action::Add(amount) if amount < 0 => write!(f, "debit {} at {}", -amount, self.key),
            Action::Add(amount) => write!(f, "credit {amount} at {}", self.key),
            Action::Append(value) => write!(f, "append {value} at {}", self.key),
        }
    }
}

/// A client's request. Never empty.
#[derive(Clone, PartialEq, Eq, Hash, Wire)]
pub(super) struct Steps(pub Vec<Step>);

impl fmt::Debug for Steps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.iter().map(Step::to_string).collect::<Vec<_>>().join(", "))
    }
}

impl Steps {
    /// The credit comes last, because only a debit can always be compensated.
    pub(super) fn of_bank(operation: &ClientOperation) -> Result<Steps, String> {
        let mut steps = parse(operation, |_, amount| match amount {
            0..=AMOUNT_MAX => Ok(Action::Add(-amount)),
            _ => Err(format!("a saga cannot pay {amount}; write an amount from 0 to {AMOUNT_MAX}")),
        })?;
        if let ClientOperation::Update { key, .. } = operation {
            steps.push(Step { key: key.wrapping_add(1), action: Action::Add(0) });
        }
        steps.compact_sort_by_key(|step| step.is_update());
        if let Some((last, others)) = steps.split_last_mut().filter(|(last, _)| last.is_update()) {
            last.action = Action::Add(-others.iter().map(|step| step.amount()).sum::<i64>());
        }
        Ok(Steps(steps))
    }
}

/// `update` turns the key and the amount of an update into its action.
fn parse(operation: &ClientOperation, mut update: impl FnMut(u32, i64) -> Result<Action, String>) -> Result<Vec<Step>, String> {
    let parts = if let ClientOperation::Transaction(parts) = operation { &parts[..] } else { std::slice::from_ref(operation) };
    if parts.is_empty() {
        return Err("a saga needs a step; write at least one read or update".to_string());
    }
    let to_step = |part: &ClientOperation| match *part {
        ClientOperation::Read { key } => Ok(Step { key, action: Action::Read }),
        ClientOperation::Update { key, amount } => Ok(Step { key, action: update(key, amount)? }),
        _ => Err(format!("the protocol does not support {}; use reads, updates and transactions", part.name())),
    };
    parts.iter().map(to_step).collect()
}

/// The result of a read.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) enum Found {
    Balance(i64),
    List(Vec<u64>),
}

/// The response to a saga, with the results of its reads. The client of a compensated saga gets a refusal.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Completed(pub Vec<Found>);

/// Sagas on lists. Those on accounts have no history.
pub(super) struct Sagas;

impl Object for Sagas {
    type Request = Steps;
    type Response = Completed;

    const MODEL: Model = Model::ListAppend;
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(number: u64, operation: &ClientOperation) -> Result<Steps, String> {
        let mut last_values: ChunkMap<u32, u64> = ChunkMap::new();
        let mut next_value = |key| *last_values.entry(key).and_modify(|value| *value += VALUE_STRIDE).or_insert(number + 1);
        parse(operation, |key, _| Ok(Action::Append(next_value(key)))).map(Steps)
    }

    fn to_history_call(steps: &Steps, names: &mut ValueTable) -> (Value, Call) {
        let to_access = |step: &Step| Access {
            key: intern_key(step.key, names),
            act: if let Action::Append(value) = step.action { Act::Write(intern_value(value, names)) } else { Act::Read },
        };
        (Value::NULL, Call::Transaction(steps.0.iter().map(to_access).collect()))
    }

    fn to_history_answer(response: &Completed, names: &mut ValueTable) -> Option<Answer> {
        let to_result = |found: &Found| match found {
            Found::List(values) => ReadResult::List(values.iter().map(|value| intern_value(*value, names)).collect()),
            Found::Balance(balance) => ReadResult::Value(names.int(*balance)),
        };
        Some(Answer::Found(response.0.iter().map(to_result).collect()))
    }
}
