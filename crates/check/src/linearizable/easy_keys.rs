//! Removes the keys of a history that need no search. In a run with many keys, few operations on the same key overlap, and the
//! order of invocations is already a linearization for most keys. That order always respects real time.

use super::object::Object;
use super::objects::register::{self, Register};
use super::refute::is_register_model;
use crate::history::{Call, History, Init, Operation};
use std::borrow::Cow;

/// Returns the history without the registers that give the recorded answers if their operations are applied in the order of
/// invocation. The result is linearizable exactly if `history` is, and contains every key that has a violation.
pub fn without_easy_keys(history: &History) -> Cow<'_, History> {
    let is_transaction = |operation: &Operation| matches!(operation.call, Call::Transaction(_));
    if !is_register_model(history.model) || matches!(history.init, Init::Held(_)) || history.operations.iter().any(is_transaction)
    {
        return Cow::Borrowed(history);
    }
    let mut registers: Vec<Option<Register>> = (0..history.names.count()).map(|_| None).collect();
    let mut needs_search = vec![false; registers.len()];
    for operation in history.operations.iter().filter(|operation| operation.is_possible()) {
        let key = operation.key;
        let register = registers[key.index()].get_or_insert_with(|| Register::new(history.initial(key)));
        let is_rejected =
            register::convert_op(&operation.call, operation.answer()).is_some_and(|op| register.apply(&op).is_none());
        // An operation with an unknown outcome may have had no effect.
        needs_search[key.index()] |= is_rejected && operation.is_ok();
    }
    let is_kept = |operation: &&Operation| needs_search[operation.key.index()];
    if history.operations.iter().all(|operation| is_kept(&operation)) {
        return Cow::Borrowed(history);
    }
    Cow::Owned(History {
        operations: history.operations.iter().filter(is_kept).cloned().collect(),
        init: history.init.clone(),
        source: history.source.clone(),
        names: history.names.clone(),
        ..*history
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Model;
    use crate::linearizable::generate::{self, AnswerKind, Shape};

    fn remaining_operations(processes: u64, keys: u64) -> usize {
        let shape = Shape { operation_count: 400, processes, keys, values: 1_000, unknown_percent: 0 };
        without_easy_keys(&generate::history(1, Model::Register, AnswerKind::Correct, shape)).operations.len()
    }

    #[test]
    fn only_keys_with_overlapping_operations_remain() {
        assert_eq!(remaining_operations(1, 3), 0);
        assert_eq!(remaining_operations(8, 1), 400);
        assert!((1..200).contains(&remaining_operations(3, 50)), "{}", remaining_operations(3, 50));
    }
}
