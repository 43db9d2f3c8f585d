//! Converts the JSON fields `init`, `value` and `result` of a history file to an [`Init`], a [`Call`] and an [`Answer`]. Their
//! meaning depends on the model, the type of the object under test.

use super::value_kind::ValueKind;
use super::whole_number::WholeNumber;
use super::{LineError, Result, error_at, json_error, shorten};
use crate::history::write::write_access_name;
use crate::history::{Access, Act, Answer, Call, Init, Message, Model, ReadResult, Value, ValueTable};
use serde::Deserialize;
use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// Converts the JSON values of one line. Its methods take slices of the line, so that an error can point at the right column.
pub(in crate::history) struct ValueReader<'a> {
    pub(in crate::history) line: &'a str,
    pub(in crate::history) line_number: u64,
    pub(in crate::history) names: &'a mut ValueTable,
    pub(in crate::history) value_kind: &'a mut ValueKind,
    pub(in crate::history) source: ValueSource,
}

/// The format of the file that the values come from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::history) enum ValueSource {
    /// The native format `quorate/1`, which is read strictly in order to catch mistakes.
    Quorate,
    /// Event logs of other tools. Values may have any type, `null` counts as an empty list, and a read's request may carry a
    /// result.
    Events,
}

/// An access of a transaction in JSON: `[function, key, value]`.
type JsonAccess<'a> = (&'a RawValue, &'a RawValue, &'a RawValue);

impl ValueReader<'_> {
    /// Reads the initial state of the model's object.
    pub(in crate::history) fn read_init(&mut self, model: Model, json: &str) -> Result<Init> {
        if json == "null" {
            return Ok(Init::Default);
        }
        let line = self.line;
        let error = |expected: &str| error_at(line, json, format!("\"init\" is {}; it must be {expected}", shorten(json)));
        match model {
            Model::Register | Model::CasRegister => self.read_value(json).map(Init::Value),
            Model::Kv => self.read_text(json).map(Init::Value).map_err(|_| error("a string, or null")),
            Model::Bank => {
                self.read_balances(json).map_err(|_| error("an object that maps accounts to balances, or null")).map(|balances| {
                    let pair = |(account, balance): (Value, i64)| (account, self.names.int(balance));
                    Init::Keyed(balances.into_iter().map(pair).collect())
                })
            }
            Model::MultiRegister | Model::RwRegister if !json.trim_start().starts_with(['{', '[']) => {
                self.read_value(json).map(Init::Value)
            }
            Model::MultiRegister | Model::RwRegister => {
                let json_pairs: BTreeMap<String, &RawValue> = serde_json::from_str(json)
                    .map_err(|_| error("an object that maps keys to values, one value for all keys, or null"))?;
                let mut pairs = Vec::with_capacity(json_pairs.len());
                for (key, value) in json_pairs {
                    let value = self.read_value(value.get())?;
                    pairs.push((self.names.text(&key), value));
                }
                pairs.sort_unstable_by_key(|(key, _)| *key);
                Ok(Init::Keyed(pairs))
            }
            Model::Queue | Model::Stack | Model::Set => {
                let not_a_list = || error("a list of values, or null");
                self.read_list_or(json, not_a_list).map(Init::Values).map_err(|_| not_a_list())
            }
            Model::Counter => parse_number(json).map(Init::Number).map_err(|_| error("a whole number, or null")),
            Model::Semaphore | Model::ReentrantMutex | Model::FencedMutex => match parse_number(json) {
                Ok(number @ 1..) => Ok(Init::Number(number)),
                _ if model == Model::Semaphore => Err(error("the number of permits, or null for one")),
                _ => Err(error("the lock's maximum hold count, or null")),
            },
            Model::Mutex => serde_json::from_str(json)
                .map(Init::Held)
                .map_err(|_| error("true if the mutex is held, otherwise false or null")),
            Model::ListAppend
            | Model::UniqueIds
            | Model::Broadcast
            | Model::OwnedMutex
            | Model::Log
            | Model::Echo
            | Model::NoHistory => Err(error("null")),
        }
    }

    /// Reads the request of an operation from its `value`.
    pub(in crate::history) fn read_call(&mut self, model: Model, op: &str, json: &str) -> Result<Call> {
        let line = self.line;
        let error =
            |expected: &str| error_at(line, json, format!("\"value\" of {op} is {}; it must be {expected}", shorten(json)));
        let without_value = |call: Call| if json == "null" { Ok(call) } else { Err(error("null")) };
        let not_null = |value: Value| if value == Value::NULL { Err(error("a non-null value")) } else { Ok(value) };
        match op {
            "read" | "get" => without_value(Call::Read),
            "dequeue" | "pop" => without_value(Call::Take),
            "acquire" => without_value(Call::Acquire),
            "release" => without_value(Call::Release),
            "generate" => without_value(Call::Generate),
            "poll" => without_value(Call::Poll),
            "send" => not_null(self.read_value(json)?).map(Call::Send),
            "assign" | "subscribe" => {
                let keys: Vec<&RawValue> = self.parse_collection(json).map_err(|_| error("a list of keys"))?;
                let keys = keys.into_iter().map(|key| self.read_key(key.get())).collect::<Result<_>>()?;
                Ok(if op == "assign" { Call::Assign(keys) } else { Call::Subscribe(keys) })
            }
            "transfer" => {
                let usage = "[from, to, amount]";
                let (from, to, amount): JsonAccess<'_> = serde_json::from_str(json).map_err(|_| error(usage))?;
                let amount = parse_number(amount.get()).map_err(|_| error(usage))?;
                Ok(Call::Transfer { from: self.read_key(from.get())?, to: self.read_key(to.get())?, amount })
            }
            "echo" => self.read_value(json).map(Call::Echo),
            "write" => self.read_value(json).map(Call::Write),
            "put" => self.read_text(json).map(Call::Write).map_err(|_| error("a string")),
            "append" => self.read_text(json).map(Call::Append).map_err(|_| error("a string")),
            "cas" => match self.read_list_or(json, || error("[from, to]"))?[..] {
                [expected, new] => Ok(Call::Cas { expected, new }),
                _ => Err(error("[from, to]")),
            },
            "enqueue" | "push" => not_null(self.read_value(json)?).map(Call::Insert),
            "add" if model == Model::Counter => parse_number(json).map(Call::Increment).map_err(|_| error("a whole number")),
            "add" | "broadcast" => not_null(self.read_value(json)?).map(Call::Add),
            "remove" => not_null(self.read_value(json)?).map(Call::Remove),
            "contains" => not_null(self.read_value(json)?).map(Call::Contains),
            "txn" => self.read_accesses(model, json).map(|accesses| Call::Transaction(accesses.into())),
            other => unreachable!("MODELS lists the operation {other}, but it has no parser"),
        }
    }

    /// Reads the answer of a successful operation from its `result`.
    pub(in crate::history) fn read_answer(&mut self, model: Model, call: &Call, json: &str) -> Result<Answer> {
        let line = self.line;
        let error = |expected: &str| error_at(line, json, format!("\"result\" is {}; it must be {expected}", shorten(json)));
        let flag = || match json {
            "true" => Some(Answer::Flag(true)),
            "false" => Some(Answer::Flag(false)),
            _ => None,
        };
        let done_if_null = || (json == "null").then_some(Answer::Done);
        let number_or_null = || parse_number(json).map(Answer::Number).ok().or_else(done_if_null);
        match (call, model) {
            (Call::Read, Model::Counter) => {
                parse_number(json).map(Answer::Number).map_err(|_| error("a whole number, the value of the counter"))
            }
            (Call::Read, Model::Bank) => {
                let balances = self.read_balances(json).map_err(|_| error("an object with the balance of each account"))?;
                Ok(Answer::Balances(balances.into()))
            }
            (Call::Send(_), _) => number_or_null().ok_or_else(|| error("the offset of the message, or null if unknown")),
            (Call::Poll, _) => self.read_messages(json, || error("{key: [[offset, value], …]}")),
            (Call::Acquire, Model::FencedMutex) => number_or_null().ok_or_else(|| error("the fencing token, or null if unknown")),
            (Call::Read, Model::Set | Model::Broadcast) => {
                self.read_list_or(json, || error("a list of values")).map(|values| Answer::Values(values.into()))
            }
            (Call::Read, Model::Kv) => self.read_text(json).map(Answer::Value).map_err(|_| error("a string")),
            (Call::Read | Call::Take | Call::Echo(_), _) => self.read_value(json).map(Answer::Value),
            (Call::Generate, _) => match self.read_value(json)? {
                Value::NULL => Err(error("the generated id")),
                value => Ok(Answer::Value(value)),
            },
            (Call::Cas { .. }, _) => flag().ok_or_else(|| error("true if the value was swapped, otherwise false")),
            (Call::Contains(_), _) => flag().ok_or_else(|| error("true or false")),
            (Call::Add(_) | Call::Remove(_), Model::Set) => {
                done_if_null().or_else(flag).ok_or_else(|| error("true or false (whether the set changed), or null"))
            }
            (Call::Transaction(accesses), _) => self.read_results(model, accesses, json),
            _ => done_if_null().ok_or_else(|| error("null")),
        }
    }

    /// Parses a list or a map. In an event log `null` is an empty one, because Clojure and Go write it that way.
    fn parse_collection<'j, T: Deserialize<'j> + Default>(&self, json: &'j str) -> serde_json::Result<T> {
        if json == "null" && self.source == ValueSource::Events { Ok(T::default()) } else { serde_json::from_str(json) }
    }

    /// Reads the balance of each account, sorted by account.
    fn read_balances(&mut self, json: &str) -> std::result::Result<Vec<(Value, i64)>, ()> {
        let json_balances: BTreeMap<String, &RawValue> = serde_json::from_str(json).map_err(drop)?;
        let mut balances = Vec::with_capacity(json_balances.len());
        for (account, balance) in json_balances {
            balances.push((self.names.text(&account), parse_number(balance.get()).map_err(drop)?));
        }
        balances.sort_unstable();
        Ok(balances)
    }

    /// Reads the messages of a poll.
    fn read_messages(&mut self, json: &str, structure_error: impl Fn() -> LineError) -> Result<Answer> {
        let logs: BTreeMap<String, &RawValue> = self.parse_collection(json).map_err(|_| structure_error())?;
        let mut messages = Vec::new();
        for (key, pairs) in logs {
            let key = self.names.text(&key);
            let pairs: Vec<(&RawValue, &RawValue)> = self.parse_collection(pairs.get()).map_err(|_| structure_error())?;
            for (offset, value) in pairs {
                let offset = parse_number(offset.get()).map_err(|_| structure_error())?;
                messages.push(Message { key, offset, value: self.read_value(value.get())? });
            }
        }
        Ok(Answer::Messages(messages.into()))
    }

    /// Translates the name of an access to its name in `quorate/1`.
    fn access_name<'n>(&self, name: &'n str) -> &'n str {
        match (self.source, name) {
            (ValueSource::Events, "\"read\"") => "\"r\"",
            (ValueSource::Events, "\"write\"") => "\"w\"",
            _ => name,
        }
    }

    /// Reads the requested accesses of a transaction.
    fn read_accesses(&mut self, model: Model, json: &str) -> Result<Vec<Access>> {
        let (line, write) = (self.line, write_access_name(model));
        let usage = || format!("each access of a transaction must be [\"r\", key, null] or [\"{write}\", key, value]");
        let json_accesses: Vec<JsonAccess<'_>> = self.parse_collection(json).map_err(|error| {
            let error = json_error(line, json, &error);
            LineError { message: format!("{}; {}", error.message, usage()), ..error }
        })?;
        let mut accesses = Vec::with_capacity(json_accesses.len());
        for (function, key, value) in json_accesses {
            let (function, value) = (self.access_name(function.get()), value.get());
            let key = self.read_key(key.get())?;
            let act = if function == "\"r\"" {
                // Other tools may fill in the result of a read in the request too, so only the native format requires null.
                if value != "null" && self.source == ValueSource::Quorate {
                    let message = format!("the value of a read must be null, not {}", shorten(value));
                    return Err(error_at(line, value, message));
                }
                Act::Read
            } else if function.trim_matches('"') == write {
                match self.read_value(value)? {
                    Value::NULL => return Err(error_at(line, value, usage())),
                    value => Act::Write(value),
                }
            } else {
                return Err(error_at(line, function, format!("{} is not a valid access; {}", shorten(function), usage())));
            };
            accesses.push(Access { key, act });
        }
        Ok(accesses)
    }

    /// Reads the result of a transaction, which repeats its accesses with the values that were read filled in.
    fn read_results(&mut self, model: Model, accesses: &[Access], json: &str) -> Result<Answer> {
        const EXPECTED: &str = "a copy of \"value\" with the results of the reads filled in";
        let (line, write) = (self.line, write_access_name(model));
        let json_accesses: Vec<JsonAccess<'_>> = self.parse_collection(json).map_err(|error| {
            let error = json_error(line, json, &error);
            LineError { message: format!("{}; \"result\" must be {EXPECTED}", error.message), ..error }
        })?;
        if json_accesses.len() != accesses.len() {
            let (actual, requested) = (json_accesses.len(), accesses.len());
            let counts = format!("the number of accesses is {actual} in \"result\" but {requested} in \"value\"");
            return Err(error_at(line, json, format!("{counts}; \"result\" must be {EXPECTED}")));
        }
        let mut results = Vec::new();
        for ((function, key, value), requested) in json_accesses.into_iter().zip(accesses) {
            let (function, value) = (self.access_name(function.get()), value.get());
            let is_same_key = self.read_key(key.get())? == requested.key;
            let is_same_access = match requested.act {
                Act::Read => function == "\"r\"",
                Act::Write(written) => function.trim_matches('"') == write && self.read_value(value)? == written,
            };
            if !is_same_access || !is_same_key {
                let message = "this access differs from the one at the same position in \"value\"";
                return Err(error_at(line, function, message));
            }
            match requested.act {
                Act::Write(_) => {}
                Act::Read if model == Model::ListAppend => {
                    let not_a_list = || {
                        let message = format!("the result of the read is {}; it must be a list, or [] if empty", shorten(value));
                        error_at(line, value, message)
                    };
                    results.push(ReadResult::List(self.read_list_or(value, not_a_list)?.into()));
                }
                Act::Read => results.push(ReadResult::Value(self.read_value(value)?)),
            }
        }
        Ok(Answer::Found(results.into()))
    }
}

fn parse_number(json: &str) -> serde_json::Result<i64> {
    serde_json::from_str::<WholeNumber>(json).map(|number| number.0)
}
