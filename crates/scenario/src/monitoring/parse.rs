//! The vocabulary of metrics over time, and of the conditions of alerts:
//!
//! ```text
//! term = NAME [ "(" "role" "=" ROLE ")" ] | "rate" "(" term ")" | "facts" "(" "kind" "=" FACT ")"
//!      | ( "messages" | "bytes" ) "(" filter { "," filter } ")"                  as in expectations
//! ```

use super::signal::{Signal, Source};
use super::{Alert, names};
use crate::arithmetic::{self, Comparator, Cursor, Dimension, Expression, ExpressionError, NameResolver, Token, Vocabulary};
use crate::expect::{MessageFilter, Scope, parse_message_filter};
use crate::metrics;
use crate::suggest::did_you_mean;
use crate::units::quoted;
use quorate_engine::monitoring_settings::AlertRule;
use std::ops::Range;

/// Each definition can double the size of the one before.
const SOURCES_MAX: usize = 16;
const SIZE_MAX: usize = arithmetic::LENGTH_MAX;

type Parsed<T> = Result<T, ExpressionError>;

pub struct SignalParser<'a> {
    pub scope: Scope<'a>,
    /// The scenario's own metrics so far.
    pub defined: Vec<(String, Signal)>,
}

impl SignalParser<'_> {
    pub(crate) fn define(&mut self, name: &str, definition: &str) -> Parsed<()> {
        let signal = self.parse_signal(definition)?;
        self.defined.push((name.to_string(), signal));
        Ok(())
    }

    pub fn parse_signal(&self, text: &str) -> Parsed<Signal> {
        to_signal(&self.parse(text, false)?)
    }

    pub(crate) fn parse_alert(&self, rule: &AlertRule) -> Parsed<Alert> {
        let condition = self.parse(&rule.condition, true)?;
        let Some((subject, comparator, bound)) = condition.as_bound() else {
            // The signal of any other condition is 1 while it holds.
            let signal = to_signal(&condition)?;
            return Ok(Alert {
                rule: rule.clone(),
                metric: condition.text,
                signal,
                comparator: Comparator::AtLeast,
                threshold: 1.0,
            });
        };
        let (signal, metric) = (to_signal(subject)?, rule.condition[subject.span.clone()].to_string());
        let threshold = bound.evaluate(&mut |_| None).expect("a bound is constant");
        if threshold < 0.0 && !signal.is_signed() {
            return Err(bound.error(format!("{metric} is never negative; write a threshold of at least 0")));
        }
        if threshold > 1.0 && signal.unit == metrics::Unit::Ratio {
            return Err(bound.error(format!("{metric} lies between 0 and 1; write a value such as 5%")));
        }
        Ok(Alert { rule: rule.clone(), metric, signal, comparator, threshold })
    }

    fn parse(&self, text: &str, must_be_condition: bool) -> Parsed<Expression<Signal>> {
        let built_in = names::signals(self.scope.protocol);
        let is_signal =
            |name: &str| self.defined.iter().any(|(own, _)| own == name) || built_in.iter().any(|(own, _)| *own == name);
        let tokens = arithmetic::tokenize(text, &|name| self.scope.is_known(name) || is_signal(name))?;
        let mut cursor = Cursor::new(&tokens);
        let expression = arithmetic::parse(&mut cursor, self)?;
        if must_be_condition && !expression.is_condition {
            return Err(cursor.peek().instead_of("one of <= < >= > =="));
        }
        cursor.expect_end().map(|()| expression)
    }

    fn term(&self, cursor: &mut Cursor<'_, '_>) -> Parsed<Signal> {
        let name = cursor.take();
        if cursor.take_if("(").is_none() {
            return self.find(name);
        }
        let signal = match name.text {
            "messages" | "bytes" => {
                let filter = parse_message_filter(cursor, &self.scope)?;
                return Ok(names::traffic(MessageFilter { bytes: name.text == "bytes", ..filter }));
            }
            "rate" => self.term(cursor)?.rate().ok_or_else(|| name.error("only a count or a sum has a rate; remove rate( )"))?,
            "facts" => self.facts(cursor)?,
            _ => {
                let signal = self.find(name)?;
                if signal.names_for_all_roles().is_empty() {
                    return Err(name.error(format!("{} takes no filter; only what nodes observe has a role", name.text)));
                }
                signal.for_role(&filter_value(cursor, "role")?.0)
            }
        };
        cursor.expect(")")?;
        Ok(signal)
    }

    fn facts(&self, cursor: &mut Cursor<'_, '_>) -> Parsed<Signal> {
        let (name, span) = filter_value(cursor, "kind")?;
        let (protocol, kinds) = (self.scope.protocol.name, || self.scope.protocol.facts.iter().map(|fact| fact.name));
        let kind = kinds().position(|kind| kind == name).ok_or_else(|| {
            let message = format!("{} is not a fact of {protocol}{}", quoted(&name), did_you_mean(&name, kinds()));
            ExpressionError::new(message, span).with_help(format!("quorate describe {protocol} lists its facts"))
        })?;
        Ok(names::count(Source::Facts(kind)))
    }

    fn find(&self, token: &Token<'_>) -> Parsed<Signal> {
        let built_in = names::signals(self.scope.protocol);
        let own = self.defined.iter().map(|(name, signal)| (name.as_str(), signal));
        let all = own.chain(built_in.iter().map(|(name, signal)| (*name, signal)));
        if let Some((_, signal)) = all.clone().find(|(name, _)| *name == token.text) {
            return Ok(signal.clone());
        }
        let names: Vec<&str> = all.map(|(name, _)| name).collect();
        let advice = match metrics::for_protocol(self.scope.protocol).any(|metric| metric.name == token.text) {
            true => "; it has only one value for a whole run".to_string(),
            false => did_you_mean(token.text, names.iter().copied()),
        };
        let help = format!("metrics over time are: {}, messages(kind = KIND), facts(kind = FACT), rate(COUNT)", names.join(", "));
        Err(token.error(format!("{} is not a metric over time{advice}", token.describe())).with_help(help))
    }
}

impl Vocabulary for SignalParser<'_> {
    type Leaf = Signal;

    fn constants(&self) -> &dyn NameResolver {
        &self.scope
    }

    fn operand(&self, cursor: &mut Cursor<'_, '_>) -> Option<Parsed<Expression<Signal>>> {
        let name = cursor.peek();
        let is_arithmetic = match cursor.peek_second().text {
            "(" => arithmetic::function_names().contains(&name.text),
            _ => self.scope.is_known(name.text),
        };
        // If a metric has the name of a parameter or a function, only a threshold means the latter.
        if is_arithmetic && (cursor.is_in_bound() || self.find(name).is_err()) {
            return None;
        }
        Some(self.term(cursor).map(|signal| Expression::of_leaf(signal.clone(), signal.dimension())))
    }

    fn wrong_bound(&self, subject: &Expression<Signal>, bound: &Expression<Signal>) -> ExpressionError {
        let (example, expected, found) =
            (example_of(subject.dimension), subject.dimension.describe(), bound.dimension.describe());
        bound.error(format!("{} is {expected}, but the threshold is {found}; write a value such as {example}", subject.text))
    }
}

fn to_signal(expression: &Expression<Signal>) -> Parsed<Signal> {
    let signal = Signal::of_expression(expression);
    match signal.sources().len() {
        0 => Err(expression.error("this uses no metric over time; write one, such as ops.goodput")),
        1..=SOURCES_MAX if signal.size() <= SIZE_MAX => Ok(signal),
        1..=SOURCES_MAX => {
            Err(expression.error(format!("with its named metrics, this has more than {SIZE_MAX} operands and operators")))
        }
        _ => Err(expression.error(format!("this combines more than {SOURCES_MAX} metrics; simplify it"))),
    }
}

fn example_of(dimension: Dimension) -> &'static str {
    match dimension {
        Dimension::Plain => "5 or 1%",
        Dimension::Time => "50ms",
        Dimension::Data => "10KB",
        Dimension::Rate => "100/s",
        Dimension::Bandwidth => "1MB/s",
    }
}

/// Parses `KEY = VALUE`.
fn filter_value(cursor: &mut Cursor<'_, '_>, key: &str) -> Parsed<(String, Range<usize>)> {
    cursor.expect(key)?;
    cursor.expect("=")?;
    Ok(cursor.take_word())
}
