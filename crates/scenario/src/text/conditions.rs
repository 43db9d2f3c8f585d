//! Evaluates a condition on a scenario's settings, such as `nodes <= 256`, `network.loss == 0` or `mode == push`.

use super::RIGHT_VARIANT;
use crate::arithmetic::{self, Cursor, Dimension, Expression, ExpressionError, NameResolver, Node, Number, Origin};
use crate::arithmetic::{Parsed, Quantity, Rational, Token, TokenKind, Vocabulary};
use crate::document;
use crate::expect::Scope;
use crate::plan::Plan;
use crate::suggest::did_you_mean;
use crate::units::{float_to_rational, parse_any_quantity, quoted};
use quorate_harness::options::OptionType;
use serde_json::Value;
use std::convert::Infallible;

/// The names of a condition: those of a bound, and the keys of the resolved scenario.
pub(super) struct Settings<'a> {
    pub(super) plan: &'a Plan,
    pub(super) scope: Scope<'a>,
    pub(super) resolved: &'a Value,
    /// The registered protocols, or none if the scenario is a stored one and must open as it is.
    pub(super) protocols: &'a [&'static str],
}

impl Settings<'_> {
    pub(super) fn meet(&self, text: &str) -> Result<bool, ExpressionError> {
        let tokens = arithmetic::tokenize(text, &|name| self.is_known(name))?;
        let mut cursor = Cursor::new(&tokens);
        let condition = arithmetic::parse(&mut cursor, self)?;
        cursor.expect_end()?;
        let value = condition.constant().filter(|_| condition.is_condition);
        let no_condition = || condition.error(format!("{} is not a condition; compare it with a value", quoted(text)));
        Ok(!value.ok_or_else(no_condition)?.is_zero())
    }

    fn get(&self, name: &str) -> Option<&Value> {
        let path = document::parse_path(name);
        let tables = [&self.resolved["protocol"][self.plan.protocol.name], self.resolved];
        tables.into_iter().find_map(|table| document::get(table, &document::adapt_path(table, &path)))
    }

    /// The value of a setting that is a word, and the possible words if they are known.
    fn word(&self, name: &str) -> Option<(&str, Vec<&str>)> {
        let protocol = self.plan.protocol.0;
        let word = match self.get(name).filter(|_| self.value(name).is_none())? {
            _ if name == "protocol" => return Some((protocol.name, self.protocols.to_vec())),
            Value::Bool(flag) => return Some((if *flag { "true" } else { "false" }, vec!["true", "false"])),
            value => value.as_str()?,
        };
        let option = name.strip_prefix(&format!("protocol.{}.", protocol.name)).unwrap_or(name);
        let words = match protocol.options.iter().find(|field| field.name == option).map(|field| field.kind) {
            Some(OptionType::Choice { choices, .. }) => choices.iter().map(|choice| choice.name).collect(),
            None if name == "variant" => protocol.variants.iter().map(|variant| variant.name).chain([RIGHT_VARIANT]).collect(),
            _ => Vec::new(),
        };
        Some((word, words))
    }
}

/// Parses `NAME == WORD`.
fn compare_word(cursor: &mut Cursor<'_, '_>, actual: &str, words: &[&str]) -> Parsed<Infallible> {
    let name = cursor.take();
    if cursor.take_if("==").is_none() || matches!(cursor.peek().kind, TokenKind::Symbol | TokenKind::End) {
        return Err(name.error(format!("{0} is not a number; compare it with a word: {0} == {actual}", name.text)));
    }
    let (word, span) = cursor.take_word();
    let advice = match name.text {
        _ if word == actual || words.is_empty() || words.contains(&word.as_str()) => String::new(),
        // Another case may bring a protocol of its own, so only a name that resembles a known one is a mistake.
        "protocol" => did_you_mean(&word, words.iter().copied()),
        _ => format!("; write one of: {}", words.join(", ")),
    };
    if !advice.is_empty() {
        return Err(ExpressionError::new(format!("{} is never {}{advice}", name.text, quoted(&word)), span));
    }
    let truth = Rational::from_integer(i128::from(word == actual)).expect("0 and 1 are in range");
    let node = Node::Constant(Number::Exact(truth), Origin::Formula);
    Ok(Expression { node, dimension: Dimension::Plain, is_condition: true, text: word, span })
}

impl Vocabulary for Settings<'_> {
    type Leaf = Infallible;

    fn constants(&self) -> &dyn NameResolver {
        self
    }

    fn operand(&self, cursor: &mut Cursor<'_, '_>) -> Option<Parsed<Infallible>> {
        let (actual, words) = self.word(cursor.peek().text)?;
        Some(compare_word(cursor, actual, &words))
    }
}

impl NameResolver for Settings<'_> {
    fn value(&self, name: &str) -> Option<Quantity> {
        self.scope.value(name).or_else(|| match self.get(name)? {
            Value::String(text) => parse_any_quantity(text).ok(),
            value => float_to_rational(value.as_f64()?).map(Quantity::plain),
        })
    }

    fn is_known(&self, name: &str) -> bool {
        self.scope.is_known(name) || self.get(name).is_some()
    }

    fn unknown_name_error(&self, token: &Token<'_>) -> ExpressionError {
        if self.is_known(token.text) {
            return token.error(format!("{} has no single value here; write \"unchanged\" instead", token.describe()));
        }
        let options = self.plan.protocol.options.iter().map(|field| field.name);
        let names = ["nodes", "duration", "unchanged"].into_iter().chain(options).map(|name| -> &str { name });
        let suggestion = did_you_mean(token.text, names.chain(self.scope.parameters.names()));
        let error = token.error(format!("{} is not a setting of this scenario{suggestion}", token.describe()));
        error.with_help("after \"if\", use options, parameters and the keys that quorate show prints, but no metrics")
    }

    fn result_noun(&self) -> &'static str {
        "condition"
    }

    fn operand_nouns(&self) -> &'static str {
        "a number or a setting"
    }
}
