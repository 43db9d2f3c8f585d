//! Converts a table whose keys the user chooses, such as the body of a request, to JSON.

use super::error::ParseResult;
use super::spanned_value::SpannedValue;
use super::tree::Content;
use serde_json::{Number, Value};

/// The key of the two bounds of a drawn field. They may be expressions of parameters.
const RANGE: &str = "range";

pub(super) fn parse_data(value: &SpannedValue<'_>) -> ParseResult<Value> {
    if !value.is_table() {
        return Err(value.problem(format!("expected a table, such as {{ seats = 2 }}, found {}", value.describe())));
    }
    parse_any(value)
}

/// A table of numbers and lists of numbers. They may be percentages, or expressions of parameters.
pub(super) fn parse_numbers(table: &SpannedValue<'_>) -> ParseResult<Value> {
    if !table.is_table() {
        return Err(table.problem(format!("expected a table, found {}", table.describe())));
    }
    let number = |value: &SpannedValue<'_>| -> ParseResult<Value> {
        let number = value.number()?;
        Ok(if f64::from(number as u32) == number { Value::from(number as u32) } else { Value::from(number) })
    };
    let numbers = |value: &SpannedValue<'_>| match value.list() {
        Some(items) => items.iter().map(number).collect(),
        None => number(value),
    };
    table.entries().map(|(key, value)| Ok((key, numbers(&value)?))).collect()
}

pub(crate) fn parse_any(value: &SpannedValue<'_>) -> ParseResult<Value> {
    let number = |number: Option<Number>| {
        number.map(Value::Number).ok_or_else(|| value.problem("JSON has no such number; write a finite one of at most 64 bits"))
    };
    match &value.node.content {
        Content::Text(text) | Content::Date(text) => Ok(text.as_str().into()),
        Content::Integer(integer) => number(integer.and_then(Number::from_i128)),
        Content::Float(float) => number(Number::from_f64(*float)),
        Content::Boolean(flag) => Ok((*flag).into()),
        Content::List(_) => value.items().iter().map(parse_any).collect(),
        Content::Table(_) => value.entries().map(|(key, inner)| Ok((key, entry_to_json(key, &inner)?))).collect(),
    }
}

fn entry_to_json(key: &str, value: &SpannedValue<'_>) -> ParseResult<Value> {
    let bound = |bound: &SpannedValue<'_>| match bound.node.content {
        Content::Text(_) => bound.integer(i64::MIN..=i64::MAX).map(Value::from),
        _ => parse_any(bound),
    };
    match value.list() {
        Some(bounds) if key == RANGE => bounds.iter().map(bound).collect(),
        _ => parse_any(value),
    }
}
