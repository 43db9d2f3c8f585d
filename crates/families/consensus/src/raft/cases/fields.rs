//! Reads the JSON objects in a file of test cases. An unread field is an error, so that no expectation is silently ignored.

use quorate_engine::collections::{ChunkMap, ChunkSet};
use serde_json::{Map, Value};
use std::cell::RefCell;
use std::fmt::Debug;

/// A value, or a message that says why the case is invalid or has failed.
pub(super) type CaseResult<T> = Result<T, String>;

/// A JSON object that tracks which keys were read. `name` identifies the object in error messages.
pub(super) struct Fields<'a> {
    name: String,
    map: &'a Map<String, Value>,
    keys_read: RefCell<ChunkSet<&'a str>>,
}

impl<'a> Fields<'a> {
    pub(super) fn from_value(name: &str, value: &'a Value) -> CaseResult<Fields<'a>> {
        let map = value.as_object().ok_or_else(|| format!("{name} must be an object, but is {value}"))?;
        Ok(Fields { name: name.into(), map, keys_read: RefCell::default() })
    }

    /// The value of a key; `None` if it is missing or `null`.
    pub(super) fn get(&self, key: &str) -> Option<&'a Value> {
        let (key, value) = self.map.get_key_value(key)?;
        self.keys_read.borrow_mut().insert(key);
        Some(value).filter(|value| !value.is_null())
    }

    /// Looks up a value under several alternative keys (aliases), and marks every alias as read. The last key present wins.
    pub(super) fn get_aliased(&self, keys: &[&str]) -> Option<&'a Value> {
        keys.iter().filter_map(|key| self.get(key)).next_back()
    }

    pub(super) fn require(&self, key: &str) -> CaseResult<&'a Value> {
        self.get(key).ok_or_else(|| format!("{} lacks the required field {key:?}", self.name))
    }

    pub(super) fn object(&self, key: &str) -> CaseResult<Fields<'a>> {
        Fields::from_value(&format!("{}.{key}", self.name), self.require(key)?)
    }

    pub(super) fn number(&self, key: &str) -> CaseResult<Option<u64>> {
        self.number_aliased(&[key])
    }

    pub(super) fn require_number(&self, key: &str) -> CaseResult<u64> {
        parse_number(&format!("{}.{key}", self.name), self.require(key)?)
    }

    pub(super) fn number_aliased(&self, keys: &[&str]) -> CaseResult<Option<u64>> {
        self.get_aliased(keys).map(|value| parse_number(&format!("{}.{}", self.name, keys[0]), value)).transpose()
    }

    pub(super) fn flag(&self, key: &str) -> CaseResult<Option<bool>> {
        self.flag_aliased(&[key])
    }

    pub(super) fn flag_aliased(&self, keys: &[&str]) -> CaseResult<Option<bool>> {
        let parse_flag = |value: &Value| {
            value.as_bool().ok_or_else(|| format!("{}.{} must be true or false, but is {value}", self.name, keys[0]))
        };
        self.get_aliased(keys).map(parse_flag).transpose()
    }

    pub(super) fn text(&self, key: &str) -> CaseResult<Option<&'a str>> {
        let parse_text =
            |value: &'a Value| value.as_str().ok_or_else(|| format!("{}.{key} must be a string, but is {value}", self.name));
        self.get(key).map(parse_text).transpose()
    }

    pub(super) fn numbers(&self, key: &str) -> CaseResult<Option<Vec<u64>>> {
        self.numbers_aliased(&[key])
    }

    pub(super) fn numbers_aliased(&self, keys: &[&str]) -> CaseResult<Option<Vec<u64>>> {
        self.get_aliased(keys).map(|value| parse_numbers(&format!("{}.{}", self.name, keys[0]), value)).transpose()
    }

    /// Checks that `actual` equals the boolean under `keys`. If no such key exists, ignores `actual`, even if it is an error.
    pub(super) fn check_flag(&self, keys: &[&str], actual: CaseResult<bool>) -> CaseResult<()> {
        self.flag_aliased(keys)?.map_or(Ok(()), |expected| check_equal(keys[0], actual?, expected))
    }

    /// Like [`Self::check_flag`], for a number.
    pub(super) fn check_number(&self, keys: &[&str], actual: CaseResult<u64>) -> CaseResult<()> {
        self.number_aliased(keys)?.map_or(Ok(()), |expected| check_equal(keys[0], actual?, expected))
    }

    /// The key-value pairs of the nested object under `key`; empty if `key` is missing.
    pub(super) fn entries_of(&self, key: &str) -> CaseResult<Vec<(&'a str, &'a Value)>> {
        Ok(if self.get(key).is_some() { self.object(key)?.entries().collect() } else { Vec::new() })
    }

    /// All keys with their values. Does not mark the keys as read.
    pub(super) fn entries(&self) -> impl Iterator<Item = (&'a str, &'a Value)> {
        self.map.iter().map(|(key, value)| (key.as_str(), value))
    }

    pub(super) fn mark_read(&self, key: &'a str) {
        self.keys_read.borrow_mut().insert(key);
    }

    pub(super) fn check_all_read(&self) -> CaseResult<()> {
        let keys_read = self.keys_read.borrow();
        let unread: ChunkMap<&str, &Value> = self.entries().filter(|(key, _)| !keys_read.contains(key)).collect();
        if unread.is_empty() { Ok(()) } else { Err(format!("{}: unknown fields: {unread:?}", self.name)) }
    }
}

pub(super) fn parse_number(name: &str, value: &Value) -> CaseResult<u64> {
    value.as_u64().ok_or_else(|| format!("{name} must be a non-negative integer, but is {value}"))
}

/// Parses a list of numbers, or a single number. For a log entry such as `{"term": 2, "index": 5}`, returns the term.
pub(super) fn parse_numbers(name: &str, value: &Value) -> CaseResult<Vec<u64>> {
    let Some(list) = value.as_array() else { return Ok(vec![parse_number(name, value)?]) };
    let parse_element = |value: &Value| match value.as_object() {
        Some(object) if object.keys().all(|key| ["term", "index", "data"].contains(&key.as_str())) => {
            parse_number(name, object.get("term").unwrap_or(&Value::Null))
        }
        _ => parse_number(name, value),
    };
    list.iter().map(parse_element).collect()
}

pub(super) fn check_equal<T: PartialEq<U> + Debug, U: Debug>(subject: &str, actual: T, expected: U) -> CaseResult<()> {
    if actual == expected { Ok(()) } else { Err(format!("{subject}: expected {expected:?}, got {actual:?}")) }
}
