//! Applies checkers of a single object to histories with several keys: the operations of each key form their own history.

use crate::budget::{Budget, Exhausted};
use crate::history::{History, Operation, Value};
use crate::verdict::{Judgement, Verdict};
use quorate_collections::ChunkMap;

/// Checks each key separately. Returns the judgement of the first key with a violation, or else of the first key with an unknown
/// verdict. The evidence names the key.
pub(crate) fn check_each_key(
    history: &History,
    budget: &mut Budget<'_>,
    judge: impl Fn(&History, &mut Budget<'_>) -> Result<Judgement, Exhausted>,
) -> Judgement {
    if history.operations.iter().all(|operation| operation.key == Value::NULL) {
        return judge(history, budget).unwrap_or_else(Judgement::from);
    }
    let mut by_key: ChunkMap<Value, Vec<Operation>> = ChunkMap::new();
    for operation in &history.operations {
        by_key.entry(operation.key).or_default().push(Operation { key: Value::NULL, ..operation.clone() });
    }
    let key_count = by_key.len();
    let History { model, init, time, names, .. } = history;
    let mut key_history = History {
        model: *model,
        init: init.clone(),
        source: String::new(),
        time: *time,
        operations: Vec::new(),
        names: names.clone(),
    };
    let mut undecided = None;
    for (key, operations) in by_key {
        key_history.operations = operations;
        let judgement = judge(&key_history, budget).unwrap_or_else(Judgement::from);
        let with_key_prefix = |text: &str| format!("key {}: {text}", history.names.describe(key));
        match &judgement.verdict {
            Verdict::Ok => {}
            Verdict::Violation(text) => return Judgement { verdict: Verdict::Violation(with_key_prefix(text)), ..judgement },
            Verdict::Unknown(text) | Verdict::NotJudged(text) => {
                let verdict = Verdict::Unknown(with_key_prefix(text));
                undecided.get_or_insert(Judgement { verdict, ..judgement });
            }
        }
    }
    undecided.unwrap_or_else(|| Judgement::from(Verdict::Ok).with_fact("objects", key_count))
}

#[cfg(test)]
mod tests {
    use crate::checks::find_check;
    use crate::history::{Answer, Call, Model, Outcome, Value};
    use crate::testing::{HistoryBuilder, assert_verdict, unlimited_budget};

    /// The first value interned in a history gets the number 1.
    const ELEMENT: Value = Value(1);

    /// Runs a check on sequential operations, each given as (key, call, answer) and issued by its own process.
    fn check(check_name: &str, model: Model, operations: &[(&str, Call, Answer)], expected: &str) {
        let mut builder = HistoryBuilder::new(model);
        assert_eq!(builder.int(7), ELEMENT);
        for ((key, call, answer), time) in operations.iter().zip(0..) {
            let key = builder.key(key);
            builder.push(time, key, call.clone(), Outcome::Ok(answer.clone()), 2 * time, 2 * time + 1);
        }
        let check = find_check(check_name).expect(check_name);
        assert_verdict(&(check.judge)(&builder.finish(), &mut unlimited_budget()).verdict, expected);
    }

    #[test]
    fn keys_are_checked_separately() {
        let acquire = |key| (key, Call::Acquire, Answer::Done);
        check("mutual-exclusion", Model::Mutex, &[acquire("a"), acquire("b")], "ok");
        check("mutual-exclusion", Model::Mutex, &[acquire("a"), acquire("a")], "violation: key a: ");
        let increment = ("a", Call::Increment(1), Answer::Done);
        let read_sum = |sum| ("b", Call::Read, Answer::Number(sum));
        check("counter-bounds", Model::Counter, &[increment.clone(), read_sum(0)], "ok");
        check("counter-bounds", Model::Counter, &[increment, read_sum(1)], "violation: key b: ");
        let add = ("a", Call::Add(ELEMENT), Answer::Done);
        let read = |key, elements: &[Value]| (key, Call::Read, Answer::Values(elements.into()));
        check("nothing-lost", Model::Set, &[add.clone(), read("a", &[ELEMENT]), read("b", &[])], "ok");
        check("nothing-lost", Model::Set, &[add.clone(), read("a", &[]), read("b", &[ELEMENT])], "violation: key a: lost");
        check("nothing-lost", Model::Set, &[add], "unknown: key a: no read had to return");
    }
}
