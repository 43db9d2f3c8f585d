//! Reduces a history that has no valid order to a small counterexample, by delta debugging.
//!
//! The reduction must be sound: if the whole history has a valid order, the reduced history must have one too. So a read is kept
//! only together with every operation that may have written its value, and an element of a queue or stack only with all
//! operations on that element; see `requirements`. For locks, only the matching acquire and release of a client are kept
//! together.
//!
//! The result is not always the smallest possible. The shrinker removes halves, then quarters and so on, until no single
//! operation can be removed or the steps run out.

use super::explain::{Prefix, StepBudget};
use super::part::Part;
use quorate_collections::CompactSort;

mod requirements;

use requirements::Requirements;

/// Reduces the operations of `prefix` to a counterexample that contains `unplaceable`, the operation that cannot be linearized.
/// Returns `None` if that fails.
pub(super) fn shrink_around(
    part: &Part<'_>,
    prefix: &Prefix,
    unplaceable: u32,
    budget: &mut StepBudget<'_, '_>,
) -> Option<Vec<u32>> {
    let mut shrinker = Shrinker::new(part, prefix);
    let unplaceable_position = prefix.operations.binary_search(&unplaceable).ok()?;
    shrinker.start_near(unplaceable_position, budget);
    shrinker.shrink(Some(unplaceable_position), budget)?;
    shrinker.add_missing_writes(budget);
    shrinker.finish()
}

/// Reduces the operations of `prefix` to a counterexample. If given, the operation `impossible`, whose answer no order
/// explains, is always kept.
pub(super) fn shrink_anywhere(
    part: &Part<'_>,
    prefix: &Prefix,
    impossible: Option<u32>,
    budget: &mut StepBudget<'_, '_>,
) -> Option<Vec<u32>> {
    let mut shrinker = Shrinker::new(part, prefix);
    let impossible_position = impossible.and_then(|culprit| prefix.operations.binary_search(&culprit).ok());
    if let Some(culprit) = impossible_position {
        shrinker.start_near(culprit, budget);
    }
    shrinker.shrink(impossible_position, budget)?;
    shrinker.finish()
}

struct Shrinker<'p> {
    part: &'p Part<'p>,
    prefix: &'p Prefix,
    requirements: Requirements<'p>,
    /// Indexed by position in `prefix`. Invariant: the kept operations have no valid order.
    is_kept: Vec<bool>,
}

impl<'p> Shrinker<'p> {
    fn new(part: &'p Part<'p>, prefix: &'p Prefix) -> Shrinker<'p> {
        Shrinker { part, prefix, requirements: Requirements::new(part, prefix), is_kept: vec![true; prefix.operations.len()] }
    }

    fn kept_count(&self) -> usize {
        self.is_kept.iter().filter(|kept| **kept).count()
    }

    /// Whether the kept operations have no valid order. Returns `None` if the steps run out.
    fn is_violation(&self, is_kept: &[bool], budget: &mut StepBudget<'_, '_>) -> Option<bool> {
        let operations: Vec<u32> =
            self.prefix.operations.iter().zip(is_kept).filter(|(_, kept)| **kept).map(|(index, _)| *index).collect();
        budget.has_order(self.part, &operations, self.prefix.end).map(|has_order| !has_order)
    }

    /// Looks for a small starting set, because most violations are local. Tries the operation at `position_to_keep` with a
    /// doubling window of the operations that returned last before it, plus everything that they require.
    fn start_near(&mut self, position_to_keep: usize, budget: &mut StepBudget<'_, '_>) {
        let operation = |position: usize| &self.part.history.operations[self.prefix.operations[position] as usize];
        let end_time = operation(position_to_keep).response.unwrap_or(i64::MAX);
        let mut by_response: Vec<usize> = (0..self.is_kept.len()).collect();
        by_response.compact_sort_by_key(|position| {
            (std::cmp::Reverse(operation(*position).response.unwrap_or(end_time).min(end_time)), *position)
        });
        let mut window_size = 0;
        while window_size < by_response.len() {
            let mut is_kept = vec![false; self.is_kept.len()];
            let positions = std::iter::once(&position_to_keep).chain(&by_response[..window_size]);
            if positions.map(|position| self.requirements.keep(&mut is_kept, *position, budget)).any(|kept| kept.is_none()) {
                return;
            }
            let kept_count = is_kept.iter().filter(|kept| **kept).count();
            // If over three quarters of the operations are required, starting from the whole prefix is just as good.
            if 4 * kept_count > 3 * self.is_kept.len() {
                return;
            }
            match self.is_violation(&is_kept, budget) {
                Some(true) => {
                    self.is_kept = is_kept;
                    return;
                }
                Some(false) => window_size = (2 * window_size).max(2),
                None => return,
            }
        }
    }

    /// Removes as many operations as possible, except the operation at `position_to_keep`. Returns `None` if computing the
    /// requirements exceeds the link limit or the budget.
    fn shrink(&mut self, position_to_keep: Option<usize>, budget: &mut StepBudget<'_, '_>) -> Option<()> {
        self.requirements.link_kept(&self.is_kept, budget)?;
        let mut chunk_size = self.kept_count() / 2;
        while chunk_size > 0 {
            let kept_positions: Vec<usize> = (0..self.is_kept.len()).filter(|position| self.is_kept[*position]).collect();
            let previous_count = kept_positions.len();
            for chunk in kept_positions.chunks(chunk_size) {
                let mut candidate = self.is_kept.clone();
                let followed_link_count: usize =
                    chunk.iter().map(|position| self.requirements.remove(&mut candidate, *position)).sum();
                if budget.charge_scan(self.is_kept.len() + followed_link_count).is_none() {
                    return Some(());
                }
                if candidate == self.is_kept || position_to_keep.is_some_and(|required| !candidate[required]) {
                    continue;
                }
                match self.is_violation(&candidate, budget) {
                    Some(true) => self.is_kept = candidate,
                    Some(false) => {}
                    None => return Some(()),
                }
            }
            if chunk_size > 1 || self.kept_count() == previous_count {
                chunk_size /= 2;
            }
        }
        Some(())
    }

    /// Adds context for stale reads. Such a read is a violation even without the write of its value, but users expect to see
    /// that write and the write that overwrote it. Their requirements are added too if the result stays readable.
    fn add_missing_writes(&mut self, budget: &mut StepBudget<'_, '_>) {
        const READABLE_MAX: usize = 12;
        if self.kept_count() > READABLE_MAX {
            return;
        }
        for position in (0..self.is_kept.len()).filter(|position| self.is_kept[*position]).collect::<Vec<_>>() {
            for writes in self.requirements.missing_writes(&self.is_kept, position) {
                let mut with_requirements = self.is_kept.clone();
                let kept =
                    writes.iter().try_for_each(|write| self.requirements.keep(&mut with_requirements, *write as usize, budget));
                let mut writes_alone = self.is_kept.clone();
                writes.iter().for_each(|write| writes_alone[*write as usize] = true);
                let is_readable = |is_kept: &[bool]| is_kept.iter().filter(|kept| **kept).count() <= READABLE_MAX;
                let is_kept = if kept.is_some() && is_readable(&with_requirements) { with_requirements } else { writes_alone };
                if self.is_violation(&is_kept, budget) == Some(true) {
                    self.is_kept = is_kept;
                }
            }
        }
    }

    /// Returns the kept operations. Returns `None` if nothing was removed and the history is too long to read.
    fn finish(self) -> Option<Vec<u32>> {
        const READABLE_MAX: usize = 64;
        let is_smaller = self.is_kept.iter().any(|kept| !kept);
        let operations = self.prefix.operations.iter().zip(&self.is_kept).filter(|(_, kept)| **kept).map(|(index, _)| *index);
        (is_smaller || self.is_kept.len() <= READABLE_MAX).then(|| operations.collect())
    }
}

#[cfg(test)]
mod tests {
    use super::super::generate::{self, AnswerKind, Shape, TestRandom};
    use super::super::part::{self, OrderConstraint};
    use super::super::search::SearchStatus;
    use super::*;
    use crate::budget::Budget;
    use crate::history::{Model, write};
    use quorate_effort::effort;

    /// Checks soundness: a valid history stays valid under any removal that respects the requirements. So a violation in the
    /// reduced history implies one in the whole history.
    #[test]
    fn removals_that_respect_the_requirements_keep_a_history_valid() {
        for seed in 0..effort(500, 20_000) {
            let models = super::super::MODELS;
            let model = models[seed as usize % models.len()];
            let mut random = TestRandom::new(!seed);
            let unknown_percent = [0, 30][random.below(2) as usize];
            let shape = Shape { operation_count: 12, processes: 3, keys: 1 + random.below(2), values: 3, unknown_percent };
            let (kind, constraint) = match random.below(2) {
                0 => (AnswerKind::Correct, OrderConstraint::RealTime),
                _ => (AnswerKind::Reordered, OrderConstraint::ProgramOrder),
            };
            let history = generate::history(seed, model, kind, shape);
            for part in part::split(&history, constraint).iter().filter(|_| model != Model::Mutex) {
                let prefix = Prefix { operations: part.operations.clone(), end: None };
                let mut requirements = Requirements::new(part, &prefix);
                let mut budget = Budget::new(u64::MAX, u64::MAX);
                let mut budget = StepBudget::new(&mut budget, part);
                let mut is_kept = vec![false; prefix.operations.len()];
                for _ in 0..2 {
                    let position = random.below(is_kept.len() as u64) as usize;
                    requirements.keep(&mut is_kept, position, &mut budget).expect("a small history stays within the limits");
                }
                let operations = prefix.operations.iter().zip(&is_kept).filter(|(_, kept)| **kept).map(|(index, _)| *index);
                let operations: Vec<u32> = operations.collect();
                let status = part.new_search(&operations, None).run(&mut Budget::new(1_000_000, 1 << 30), u64::MAX, 0);
                assert_eq!(status, Ok(SearchStatus::OrderFound), "seed {seed}: {operations:?} of\n{}", write::text(&history));
            }
        }
    }
}
