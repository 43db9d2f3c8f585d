//! Gives `max` and `min` their meaning inside an expression. `max(x) / nodes` is `max(x / nodes)`, which every command can judge.

use super::{Aggregate, Formula, Statistic, Term};
use crate::arithmetic::{Binary, Node};

impl Formula {
    /// Moves each `max` or `min` over runs outwards, as far as constants only scale or shift it.
    pub(super) fn hoist_extremes(&mut self) {
        let Node::Binary(operator, sides) = &mut self.node else { return };
        sides.iter_mut().for_each(Formula::hoist_extremes);
        let Some(position) = sides.iter().position(Formula::is_extreme) else { return };
        let Some(constant) = sides[1 - position].constant() else { return };
        let is_positive = !constant.is_negative() && !constant.is_zero();
        let symbol = match (*operator, position) {
            (Binary::Add, _) => "+",
            (Binary::Subtract, 0) => "-",
            (Binary::Multiply, _) if is_positive => "*",
            (Binary::Divide, 0) if is_positive => "/",
            _ => return,
        };
        let (aggregate, argument) = sides[position].over_runs().expect("an extreme is taken over runs");
        sides[position] = argument.clone();
        let [left, right] = sides.each_ref().map(Formula::text_as_operand);
        let moved = Formula { text: format!("{left} {symbol} {right}"), ..self.clone() };
        self.node = Node::Leaf(Box::new(Term::OverRuns(aggregate, moved)));
    }

    pub(super) fn is_extreme(&self) -> bool {
        matches!(self.over_runs(), Some((Aggregate::Statistic(Statistic::Min | Statistic::Max), _)))
    }

    fn text_as_operand(&self) -> String {
        let is_one_word = self.text.chars().all(|next| next.is_alphanumeric() || ['_', '.'].contains(&next));
        if is_one_word || self.leaf().is_some() { self.text.clone() } else { format!("({})", self.text) }
    }
}
