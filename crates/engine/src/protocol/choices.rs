//! Supplies a handler's random choices from the node's random stream, unless a script or exploration dictates them.

use crate::base::id::NodeId;
use crate::base::random::StreamKey;
use crate::config::script::{ActiveScript, NodeDraw};
use std::ops::RangeInclusive;

/// The source behind [`crate::Context::choose`].
pub(crate) struct ChoiceSource<'a> {
    /// The key of the random streams.
    pub(crate) key: &'a StreamKey,
    /// The position in the node's random stream. Each choice that is drawn advances it by one.
    pub(crate) counter: &'a mut u32,
    /// The run's script, which may override or record each choice that is drawn.
    pub(crate) active_script: Option<&'a mut ActiveScript>,
    /// Answers dictated by exploration, which enumerates all combinations. Nothing is drawn then.
    pub(crate) exploration_script: Option<&'a mut ChoiceScript>,
}

/// Predetermined answers to a handler's choices, in call order. Choices beyond the end of the list are answered with 0.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
pub(crate) struct ChoiceScript {
    answers: Vec<u64>,
    /// For each choice made so far, the number of possible answers.
    bounds: Vec<u64>,
    /// The outcome of each draw so far, as a [`crate::script::Script`] lists it.
    pub(crate) outcomes: Vec<(NodeId, u64)>,
    /// Whether a draw had more values than are tried.
    pub(crate) is_coarse: bool,
}

impl ChoiceScript {
    pub(crate) fn new(answers: Vec<u64>) -> ChoiceScript {
        ChoiceScript { answers, ..ChoiceScript::default() }
    }

    /// The next combination of answers in lexicographic order; `None` if all have been enumerated. Call this after a handler has
    /// run with the current answers.
    pub(crate) fn successor(mut self) -> Option<ChoiceScript> {
        self.answers.resize(self.bounds.len(), 0);
        while let Some(last) = self.answers.pop() {
            let bound = self.bounds[self.answers.len()];
            if last + 1 < bound {
                self.answers.push(last + 1);
                return Some(ChoiceScript::new(self.answers));
            }
        }
        None
    }

    /// The answers that the handler consumed, including the default answers of 0.
    pub(crate) fn answers_given(&self) -> Vec<u64> {
        let mut answers = self.answers.clone();
        answers.resize(self.bounds.len(), 0);
        answers
    }

    #[inline(never)]
    fn record(&mut self, node: NodeId, outcome: u64) -> u64 {
        self.outcomes.push((node, outcome));
        outcome
    }

    fn next_answer(&mut self, bound: u64) -> u64 {
        let answer = self.answers.get(self.bounds.len()).copied().unwrap_or(0);
        self.bounds.push(bound);
        assert!(answer < bound, "the script answers {answer}, but the choice has only {bound} options");
        answer
    }
}

impl ChoiceSource<'_> {
    #[inline]
    pub(crate) fn choose(&mut self, node: NodeId, bound: u64) -> u64 {
        assert!(bound > 0, "a choice needs at least one option");
        if let Some(answer) = self.explore(node, bound, |answer| answer) {
            return answer;
        }
        let drawn = self.key.below(node.0, *self.counter, bound);
        *self.counter = self.counter.wrapping_add(1);
        match &mut self.active_script {
            None => drawn,
            Some(script) => script.resolve_draw(NodeDraw::Choice, node, drawn, 0..=bound - 1),
        }
    }

    /// Draws 64 random bits and maps them to an outcome, unless the run's script has an outcome in `valid_range`.
    pub(crate) fn draw(&mut self, node: NodeId, valid_range: RangeInclusive<u64>, to_outcome: impl FnOnce(u64) -> u64) -> u64 {
        let drawn = to_outcome(self.key.draw(node.0, *self.counter));
        *self.counter = self.counter.wrapping_add(1);
        match &mut self.active_script {
            None => drawn,
            Some(script) => script.resolve_draw(NodeDraw::Choice, node, drawn, valid_range),
        }
    }

    /// During exploration, takes the next answer below `bound` and maps it to an outcome. Otherwise returns `None`.
    #[inline]
    pub(crate) fn explore(&mut self, node: NodeId, bound: u64, to_outcome: impl FnOnce(u64) -> u64) -> Option<u64> {
        let script = self.exploration_script.as_mut()?;
        let outcome = to_outcome(script.next_answer(bound));
        Some(script.record(node, outcome))
    }

    pub(crate) fn mark_coarse(&mut self) {
        self.exploration_script.iter_mut().for_each(|script| script.is_coarse = true);
    }

    pub(crate) fn is_exploring(&self) -> bool {
        self.exploration_script.is_some()
    }

    pub(crate) fn reborrow(&mut self) -> ChoiceSource<'_> {
        ChoiceSource {
            key: self.key,
            counter: self.counter,
            active_script: self.active_script.as_deref_mut(),
            exploration_script: self.exploration_script.as_deref_mut(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn successors_enumerate_every_combination_once() {
        // Simulates a handler that makes a two-way choice and, if the answer is 0, a three-way choice.
        let mut combinations = Vec::new();
        let mut next_script = Some(ChoiceScript::default());
        while let Some(mut script) = next_script {
            let first = script.next_answer(2);
            let second = if first == 0 { script.next_answer(3) } else { 9 };
            combinations.push((first, second));
            next_script = script.successor();
        }
        assert_eq!(combinations, [(0, 0), (0, 1), (0, 2), (1, 9)]);
    }
}
