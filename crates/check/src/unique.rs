//! Checks that generated ids are unique. Operations that failed or have an unknown outcome are ignored. Each operation costs one
//! budget step.

use crate::budget::{Budget, Exhausted};
use crate::history::{Answer, Call, History, Operation, Value};
use crate::keys::check_each_key;
use crate::verdict::{Judgement, Verdict};
use quorate_collections::ChunkMap;

/// Checks that all acknowledged ids differ. Reports the fact `acknowledged` (their number), or for a violation `operations` (the
/// first two operations that got the same id).
pub fn judge(history: &History, budget: &mut Budget<'_>) -> Judgement {
    check_each_key(history, budget, check_ids)
}

fn check_ids(history: &History, budget: &mut Budget<'_>) -> Result<Judgement, Exhausted> {
    let mut operations_by_id: ChunkMap<Value, &Operation> = ChunkMap::new();
    for operation in &history.operations {
        budget.spend(1)?;
        let (Call::Generate, Some(Answer::Value(id))) = (&operation.call, operation.answer()) else { continue };
        if let Some(first) = operations_by_id.insert(*id, operation) {
            let evidence = format!(
                "operations {} ({}) and {} ({}) both got the id {}",
                first.id,
                first.process_name(),
                operation.id,
                operation.process_name(),
                history.names.describe(*id)
            );
            return Ok(Judgement::violation(evidence, &[first.id, operation.id]).with_fact("id", history.names.describe(*id)));
        }
    }
    Ok(Judgement::from(Verdict::Ok).with_fact("acknowledged", operations_by_id.len()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Model, Outcome};
    use crate::testing::{HistoryBuilder, Random, assert_verdict, test_many_seeds, unlimited_budget};
    use serde_json::json;

    /// A history of generated ids, in which `None` stands for an unknown outcome.
    fn history(ids: &[Option<i64>]) -> History {
        let mut builder = HistoryBuilder::new(Model::UniqueIds);
        for (id, time) in ids.iter().zip(0..) {
            let outcome = match id {
                Some(id) => Outcome::Ok(Answer::Value(builder.int(*id))),
                None => Outcome::Unknown,
            };
            builder.push(time, Value::NULL, Call::Generate, outcome, time, time + 1);
        }
        builder.finish()
    }

    fn check(ids: &[Option<i64>], expected: &str) {
        assert_verdict(&judge(&history(ids), &mut unlimited_budget()).verdict, expected);
    }

    #[test]
    fn unique_ids_pass() {
        check(&[], "ok");
        check(&[Some(3), None, Some(1), None, Some(2)], "ok");
    }

    #[test]
    fn duplicates_are_found() {
        check(&[Some(3), None, Some(1), Some(3)], "violation: operations 0 (process 0) and 3 (process 3) both got the id 3");
        let judgement = judge(&history(&[Some(1), Some(1)]), &mut unlimited_budget());
        assert_eq!(judgement.facts["operations"], json!([0, 1]));
        assert_verdict(&judge(&history(&[Some(1), Some(1)]), &mut Budget::new(1, 0)).verdict, "unknown: the step limit of 1");
    }

    /// Returns the number of violations and of correct histories.
    fn compare_with_all_pairs(seeds: std::ops::Range<u64>) -> [u64; 2] {
        let mut counts = [0; 2];
        for seed in seeds {
            let mut random = Random::new(seed);
            let ids: Vec<Option<i64>> = (0..random.below(9)).map(|_| (!random.one_in(4)).then(|| random.within(-9, 9))).collect();
            let expected = (0..ids.len()).all(|a| (0..a).all(|b| ids[a].is_none() || ids[a] != ids[b]));
            let verdict = judge(&history(&ids), &mut unlimited_budget()).verdict;
            assert_eq!(verdict == Verdict::Ok, expected, "seed {seed}, {ids:?}: {verdict:?}");
            counts[usize::from(expected)] += 1;
        }
        counts
    }

    test_many_seeds!(compare_with_all_pairs, each_count_above 300);
}
