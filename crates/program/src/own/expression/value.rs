//! The values of expressions: those of JSON, borrowed from the history, each with the operation that it comes from.

use crate::envelope::excerpt;
use serde_json::{Map, Value as Json};
use std::cmp::Ordering;
use std::rc::Rc;

#[derive(Clone, Debug)]
pub(super) struct Value<'a> {
    pub(super) data: Data<'a>,
    /// The entry of the history.
    pub(super) origin: Option<&'a Json>,
}

#[derive(Clone, Debug)]
pub(super) enum Data<'a> {
    Null,
    Flag(bool),
    Integer(i128),
    Float(f64),
    Text(&'a str),
    List(Rc<[Value<'a>]>),
    /// Sorted, and without repeats.
    Set(Rc<[Value<'a>]>),
    Table(&'a Map<String, Json>),
}

impl<'a> From<Data<'a>> for Value<'a> {
    fn from(data: Data<'a>) -> Value<'a> {
        Value { data, origin: None }
    }
}

impl<'a> Value<'a> {
    pub(super) fn of(json: &'a Json, origin: Option<&'a Json>) -> Value<'a> {
        let data = match json {
            Json::Null => Data::Null,
            Json::Bool(flag) => Data::Flag(*flag),
            Json::Number(number) => number.as_i128().map_or_else(|| Data::Float(number.as_f64().unwrap_or(0.0)), Data::Integer),
            Json::String(text) => Data::Text(text),
            Json::Array(items) => Data::List(items.iter().map(|item| Value::of(item, origin)).collect()),
            Json::Object(fields) => Data::Table(fields),
        };
        Value { data, origin }
    }

    pub(super) fn list(items: impl IntoIterator<Item = Value<'a>>) -> Value<'a> {
        Data::List(items.into_iter().collect()).into()
    }

    pub(super) fn to_json(&self) -> Json {
        match &self.data {
            Data::Null => Json::Null,
            Data::Flag(flag) => (*flag).into(),
            Data::Integer(number) => serde_json::Number::from_i128(*number).map_or_else(|| (*number as f64).into(), Json::Number),
            Data::Float(number) => (*number).into(),
            Data::Text(text) => (*text).into(),
            Data::List(items) | Data::Set(items) => items.iter().map(Value::to_json).collect(),
            Data::Table(fields) => (*fields).clone().into(),
        }
    }

    pub(super) fn describe(&self) -> String {
        excerpt(&self.to_json().to_string())
    }

    pub(super) fn as_float(&self) -> Option<f64> {
        match self.data {
            Data::Integer(number) => Some(number as f64),
            Data::Float(number) => Some(number),
            _ => None,
        }
    }

    /// The items of a list or a set, or the keys of a table.
    pub(super) fn items(&self) -> Option<Rc<[Value<'a>]>> {
        match &self.data {
            Data::List(items) | Data::Set(items) => Some(items.clone()),
            Data::Table(fields) => Some(fields.keys().map(|key| Value { data: Data::Text(key), origin: self.origin }).collect()),
            _ => None,
        }
    }

    /// Integers and floats have the same rank.
    pub(super) fn type_rank(&self) -> u8 {
        match self.data {
            Data::Null => 0,
            Data::Flag(_) => 1,
            Data::Integer(_) | Data::Float(_) => 2,
            Data::Text(_) => 3,
            Data::List(_) => 4,
            Data::Set(_) => 5,
            Data::Table(_) => 6,
        }
    }

    /// Orders all values, by their type first.
    pub(super) fn compare(&self, other: &Value<'a>) -> Ordering {
        match (&self.data, &other.data) {
            (Data::Flag(left), Data::Flag(right)) => left.cmp(right),
            (Data::Integer(left), Data::Integer(right)) => left.cmp(right),
            (Data::Text(left), Data::Text(right)) => left.cmp(right),
            (Data::List(left), Data::List(right)) | (Data::Set(left), Data::Set(right)) => {
                let difference =
                    left.iter().zip(right.iter()).map(|(left, right)| left.compare(right)).find(|order| order.is_ne());
                difference.unwrap_or(left.len().cmp(&right.len()))
            }
            (Data::Table(left), Data::Table(right)) => sorted_entries(left).compare(&sorted_entries(right)),
            _ => match self.as_float().zip(other.as_float()) {
                Some((left, right)) => left.partial_cmp(&right).unwrap_or(Ordering::Equal),
                None => self.type_rank().cmp(&other.type_rank()),
            },
        }
    }
}

/// The items of one set that another lacks.
pub(super) fn without<'v, 'a>(items: &'v [Value<'a>], others: &'v [Value<'a>]) -> impl Iterator<Item = &'v Value<'a>> {
    items.iter().filter(|item| others.binary_search_by(|other| other.compare(item)).is_err())
}

fn sorted_entries(fields: &Map<String, Json>) -> Value<'_> {
    let mut entries: Vec<(&String, &Json)> = fields.iter().collect();
    entries.sort_unstable_by_key(|(key, _)| *key);
    Value::list(entries.into_iter().flat_map(|(key, value)| [Data::Text(key).into(), Value::of(value, None)]))
}

/// The result of `+`, `-`, `*`, `/`, `//` or `%`. `None` if the operands do not suit it.
pub(super) fn calculate<'a>(operator: &str, left: &Value<'a>, right: &Value<'a>) -> Option<Value<'a>> {
    let data = match (operator, &left.data, &right.data) {
        ("+", Data::List(left), Data::List(right)) => Data::List(left.iter().chain(right.iter()).cloned().collect()),
        ("-", Data::Set(left), Data::Set(right)) => Data::Set(without(left, right).cloned().collect()),
        ("+", Data::Integer(left), Data::Integer(right)) => Data::Integer(left.checked_add(*right)?),
        ("-", Data::Integer(left), Data::Integer(right)) => Data::Integer(left.checked_sub(*right)?),
        ("*", Data::Integer(left), Data::Integer(right)) => Data::Integer(left.checked_mul(*right)?),
        ("//", Data::Integer(left), Data::Integer(right @ 1..)) => Data::Integer(left.div_euclid(*right)),
        ("%", Data::Integer(left), Data::Integer(right @ 1..)) => Data::Integer(left.rem_euclid(*right)),
        _ => {
            let (left, right) = (left.as_float()?, right.as_float()?);
            let result = match operator {
                "+" => left + right,
                "-" => left - right,
                "*" => left * right,
                "/" => left / right,
                _ => return None,
            };
            Data::Float(Some(result).filter(|result| result.is_finite())?)
        }
    };
    Some(data.into())
}
