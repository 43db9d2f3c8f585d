//! Parses metrics over time, and the conditions of alerts:
//!
//! ```text
//! condition = signal ( "<" | "<=" | ">" | ">=" | "==" ) bound
//! signal    = term [ "/" term ]
//! term      = NAME [ "(" "role" "=" ROLE ")" ] | "rate" "(" term ")" | "facts" "(" "kind" "=" FACT ")"
//!           | ( "messages" | "bytes" ) "(" filter { "," filter } ")"                  as in expectations
//! ```

use super::signal::{Signal, Source};
use super::{Alert, names};
use crate::arithmetic::{self, Cursor, Dimension, ExpressionError, LENGTH_MAX, NameResolver, Rational, Token, TokenKind};
use crate::expect::{MessageFilter, Scope, in_unit, parse_comparator, parse_message_filter};
use crate::metrics;
use crate::suggest::did_you_mean;
use crate::units::quoted;
use quorate_engine::monitoring::AlertRule;
use quorate_engine::time::SECOND;
use std::ops::Range;

/// Each definition can double the size of the one before.
const SOURCES_MAX: usize = 16;

type Parsed<T> = Result<T, ExpressionError>;

pub(crate) struct SignalParser<'a> {
    pub(crate) scope: Scope<'a>,
    /// The scenario's own metrics so far.
    pub(crate) defined: Vec<(String, Signal)>,
}

impl SignalParser<'_> {
    pub(crate) fn define(&mut self, name: &str, definition: &str) -> Parsed<()> {
        let signal = self.parse_signal(definition)?;
        self.defined.push((name.to_string(), signal));
        Ok(())
    }

    pub(crate) fn parse_signal(&self, text: &str) -> Parsed<Signal> {
        self.parse_whole(text, |cursor| self.quotient(cursor))
    }

    pub(crate) fn parse_alert(&self, rule: &AlertRule) -> Parsed<Alert> {
        self.parse_whole(&rule.condition, |cursor| {
            let signal = self.quotient(cursor)?;
            let metric = rule.condition[..cursor.peek().span.start].trim().to_string();
            let comparator = parse_comparator(cursor.take())?;
            let threshold = self.threshold(cursor, &metric, &signal)?;
            Ok(Alert { rule: rule.clone(), metric, signal, comparator, threshold })
        })
    }

    fn parse_whole<T>(&self, text: &str, parse: impl FnOnce(&mut Cursor<'_, '_>) -> Parsed<T>) -> Parsed<T> {
        if text.len() > LENGTH_MAX {
            let message = format!("the text has {} characters; write at most {LENGTH_MAX}", text.len());
            return Err(ExpressionError::new(message, 0..text.len()));
        }
        let is_known = |name: &str| self.scope.is_known(name) || self.defined.iter().any(|(own, _)| own == name);
        let tokens = arithmetic::tokenize(text, &is_known)?;
        let mut cursor = Cursor::new(&tokens);
        let result = parse(&mut cursor)?;
        match cursor.peek() {
            next if next.kind == TokenKind::End => Ok(result),
            next => Err(next.error(format!("unexpected {}; write one metric, or the quotient of two", next.describe()))),
        }
    }

    fn quotient(&self, cursor: &mut Cursor<'_, '_>) -> Parsed<Signal> {
        let dividend = self.term(cursor)?;
        let Some(slash) = cursor.take_if("/") else { return Ok(dividend) };
        let divisor = self.term(cursor)?;
        if dividend.sources().len() + divisor.sources().len() > SOURCES_MAX {
            return Err(slash.error(format!("this combines more than {SOURCES_MAX} metrics; simplify it")));
        }
        let (above, below) = (dividend.dimension().describe(), divisor.dimension().describe());
        dividend.divided_by(divisor).ok_or_else(|| slash.error(format!("cannot divide {above} by {below}")))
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

    fn threshold(&self, cursor: &mut Cursor<'_, '_>, metric: &str, signal: &Signal) -> Parsed<f64> {
        let bound = arithmetic::evaluate_sum(cursor, &self.scope)?;
        let error = |message: String| ExpressionError::new(message, bound.span.clone());
        let value = match (signal.dimension(), bound.quantity.dimension) {
            (Dimension::Rate, Dimension::Rate) | (Dimension::Bandwidth, Dimension::Bandwidth) => {
                let second = Rational::from_integer(SECOND.into());
                second.and_then(|second| bound.quantity.value.checked_mul(second)).map(Rational::to_f64)
            }
            (expected, found) if expected == found => in_unit(bound.quantity, signal.unit),
            (expected, found) => {
                let (example, expected, found) = (example_of(expected), expected.describe(), found.describe());
                return Err(error(format!(
                    "{metric} is {expected}, but the threshold is {found}; write a value such as {example}"
                )));
            }
        };
        match value {
            None => Err(error("the threshold is too large to represent".to_string())),
            Some(..0.0) => Err(error(format!("{metric} is never negative; write a threshold of at least 0"))),
            Some(value) if value > 1.0 && signal.unit == metrics::Unit::Ratio => {
                Err(error(format!("{metric} lies between 0 and 1; write a value such as 5%")))
            }
            Some(value) => Ok(value),
        }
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

/// Parses `KEY = VALUE`. The tokenizer may have split the value at its hyphens.
fn filter_value(cursor: &mut Cursor<'_, '_>, key: &str) -> Parsed<(String, Range<usize>)> {
    cursor.expect(key)?;
    cursor.expect("=")?;
    let first = cursor.take();
    let (mut value, mut span) = (first.text.to_string(), first.span.clone());
    while cursor.take_if("-").is_some() {
        let part = cursor.take();
        value += &format!("-{}", part.text);
        span.end = part.span.end;
    }
    Ok((value, span))
}
