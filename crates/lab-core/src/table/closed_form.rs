//! Evaluates closed forms: formulas that predict the value of a table cell, such as `2*(nodes-1)`. A formula may use `nodes`, the
//! options and parameters of the cell's scenario, and the definitions in the table's `[where]` section. Definitions are evaluated
//! lazily, because a definition may use an option that the protocols of some cells lack.

use super::Table;
use super::parameters::Point;
use quorate_scenario::arithmetic::{self, ExpressionError, NameResolver, Quantity, Token};
use quorate_scenario::expect::Scope;
use quorate_scenario::suggest::did_you_mean;

/// Evaluates a closed form in the scope of one cell. Stops at the first error.
pub(super) fn evaluate(text: &str, table: &Table, point: &Point, scope: &Scope<'_>) -> Result<Quantity, ExpressionError> {
    arithmetic::evaluate(text, &ClosedFormNames { table, point, scope, visible_count: table.definitions.len() })
}

/// Resolves the table's `[where]` definitions, and delegates all other names to the [`Scope`].
struct ClosedFormNames<'a> {
    table: &'a Table,
    /// The table's parameters that the cell follows. Its `nodes` may be fewer than the scenario's, which include auxiliary nodes.
    point: &'a Point,
    scope: &'a Scope<'a>,
    /// The number of definitions in scope. A definition sees only earlier definitions, which rules out cycles.
    visible_count: usize,
}

impl ClosedFormNames<'_> {
    fn evaluate_definition(&self, name: &str) -> Option<Result<Quantity, ExpressionError>> {
        let index = self.table.definitions[..self.visible_count].iter().position(|(defined, _)| defined == name)?;
        let names = ClosedFormNames { visible_count: index, ..*self };
        Some(arithmetic::evaluate(self.table.definitions[index].1.text(), &names))
    }
}

impl NameResolver for ClosedFormNames<'_> {
    fn value(&self, name: &str) -> Option<Quantity> {
        match self.evaluate_definition(name) {
            Some(result) => result.ok(),
            None => self.point.value(name).or_else(|| self.scope.value(name)),
        }
    }

    fn is_known(&self, name: &str) -> bool {
        self.table.definitions.iter().any(|(defined, _)| defined == name) || self.scope.is_known(name)
    }

    fn unknown_name_error(&self, token: &Token<'_>) -> ExpressionError {
        if let Some(Err(error)) = self.evaluate_definition(token.text) {
            let message = format!("{}, defined under [where], cannot be evaluated here: {}", token.describe(), error.message);
            return ExpressionError { help: error.help, ..token.error(message) };
        }
        let error = self.scope.unknown_name_error(token);
        let defined_names: Vec<&str> =
            self.table.definitions[..self.visible_count].iter().map(|(name, _)| name.as_str()).collect();
        let suggestion = did_you_mean(token.text, defined_names.iter().copied());
        let message = if suggestion.is_empty() {
            error.message
        } else {
            format!("{} is not a numeric value{suggestion}", token.describe())
        };
        let more_names = defined_names.iter().map(|name| format!(", {name}")).collect::<String>();
        let help = error.help.map(|help| help.replace("a bound can use", "a closed form can use") + &more_names);
        ExpressionError { message, help, span: error.span }
    }

    fn result_noun(&self) -> &'static str {
        "value"
    }

    fn operand_nouns(&self) -> &'static str {
        self.scope.operand_nouns()
    }
}
