//! Reads scalars, keys and lists from JSON, and interns them in the value table. The native format ([`ValueSource::Quorate`])
//! requires all values of a history to have one type. Event logs of other tools ([`ValueSource::Events`]) may mix types.

use super::value_kind::ValueKind;
use super::values::{ValueReader, ValueSource};
use super::whole_number::WholeNumber;
use super::{LineError, Result, error_at, json_error, shorten};
use crate::history::{Scalar, Value, ValueTable};
use crate::visible::quoted;
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{Deserialize, DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Unexpected, Visitor};
use serde_json::Value as Json;
use std::fmt;

/// Fails if a list or map that must be parsed as a whole is so long that its tree could exhaust the memory.
pub(in crate::history) fn check_value_size(json: &str) -> std::result::Result<(), String> {
    const BYTES_MAX: usize = 16 << 20;
    match json.starts_with(['[', '{']) && json.len() > BYTES_MAX {
        true => Err(format!("the value {} is longer than {BYTES_MAX} bytes", shorten(json))),
        false => Ok(()),
    }
}

impl ValueReader<'_> {
    /// Reads a value and coerces it to the type of the history's previous values.
    pub(super) fn read_value(&mut self, json: &str) -> Result<Value> {
        let scalar = self.parse_scalar(json)?;
        match self.value_kind.convert(scalar, self.line_number) {
            Err(scalar) if self.source == ValueSource::Quorate => Err(self.type_mismatch_error(&scalar, json)),
            Ok(scalar) | Err(scalar) => Ok(self.names.number(scalar.plain())),
        }
    }

    fn type_mismatch_error(&self, scalar: &Scalar, json: &str) -> LineError {
        let text = match scalar {
            Scalar::Text(text) => quoted(text),
            Scalar::Int(number) => number.to_string(),
            _ => json.to_string(),
        };
        let message =
            format!("{} has the wrong type: the values of this history are {}", shorten(&text), self.value_kind.describe());
        error_at(self.line, json, message)
    }

    /// Reads a string. Accepts an integer too, because some tools write numeric strings as numbers.
    pub(super) fn read_text(&mut self, json: &str) -> Result<Value> {
        match self.parse_scalar(json)? {
            Scalar::Text(text) => Ok(self.names.text(&text)),
            Scalar::Int(number) => Ok(self.names.text(&number.to_string())),
            Scalar::Null if self.source == ValueSource::Events => Ok(self.names.text("")),
            _ => Err(error_at(self.line, json, format!("{} is not a string", shorten(json)))),
        }
    }

    /// Reads a key. Integers become strings, to match the keys of the JSON object `init`, which holds the initial values.
    pub(in crate::history) fn read_key(&mut self, json: &str) -> Result<Value> {
        match self.parse_scalar(json)? {
            Scalar::Text(key) => Ok(self.names.text(&key)),
            Scalar::Int(key) => Ok(self.names.text(&key.to_string())),
            _ => Err(error_at(self.line, json, format!("a key must be a string, not {}", shorten(json)))),
        }
    }

    /// Reads a list. Every error but a mismatch of types is `structure_error()`.
    pub(super) fn read_list_or(&mut self, json: &str, structure_error: impl FnOnce() -> LineError) -> Result<Vec<Value>> {
        if json == "null" && self.source == ValueSource::Events {
            return Ok(Vec::new());
        }
        let mut deserializer = serde_json::Deserializer::from_str(json);
        let mut first_mismatch = None;
        let visitor = ListVisitor {
            names: self.names,
            value_kind: self.value_kind,
            line_number: self.line_number,
            source: self.source,
            first_mismatch: &mut first_mismatch,
        };
        let values = deserializer
            .deserialize_seq(visitor)
            .and_then(|values| deserializer.end().map(|()| values))
            .map_err(|_| structure_error())?;
        match first_mismatch {
            Some(scalar) if self.source == ValueSource::Quorate => Err(self.type_mismatch_error(&scalar, json)),
            _ => Ok(values),
        }
    }

    fn parse_scalar(&self, json: &str) -> Result<Scalar> {
        check_value_size(json).map_err(|message| error_at(self.line, json, message))?;
        let mut deserializer = serde_json::Deserializer::from_str(json);
        let scalar = ScalarVisitor(self.source).deserialize(&mut deserializer);
        let scalar = scalar.and_then(|scalar| deserializer.end().map(|()| scalar));
        scalar.map_err(|error| error_at(self.line, json, json_error(self.line, json, &error).message))
    }
}

/// Reads a list of values.
struct ListVisitor<'a> {
    names: &'a mut ValueTable,
    value_kind: &'a mut ValueKind,
    line_number: u64,
    source: ValueSource,
    /// The first element whose type differs from the history's value type.
    first_mismatch: &'a mut Option<Scalar>,
}

impl<'de> Visitor<'de> for ListVisitor<'_> {
    type Value = Vec<Value>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of values")
    }

    fn visit_seq<S: SeqAccess<'de>>(self, mut sequence: S) -> std::result::Result<Vec<Value>, S::Error> {
        let mut values = Vec::with_capacity(sequence.size_hint().unwrap_or(0));
        while let Some(scalar) = sequence.next_element_seed(ScalarVisitor(self.source))? {
            let scalar = self.value_kind.convert(scalar, self.line_number).unwrap_or_else(|scalar| {
                self.first_mismatch.get_or_insert_with(|| scalar.clone());
                scalar
            });
            values.push(self.names.number(scalar.plain()));
        }
        Ok(values)
    }
}

/// Reads an integer, string, boolean or null. In event logs, any other JSON value is kept as a string that holds its JSON.
struct ScalarVisitor(ValueSource);

impl<'de> DeserializeSeed<'de> for ScalarVisitor {
    type Value = Scalar;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> std::result::Result<Scalar, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for ScalarVisitor {
    type Value = Scalar;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a whole number, a string, true, false or null")
    }

    fn visit_unit<E>(self) -> std::result::Result<Scalar, E> {
        Ok(Scalar::Null)
    }

    fn visit_bool<E>(self, value: bool) -> std::result::Result<Scalar, E> {
        Ok(Scalar::Bool(value))
    }

    fn visit_i64<E>(self, value: i64) -> std::result::Result<Scalar, E> {
        Ok(Scalar::Int(value))
    }

    fn visit_u64<E: Error>(self, value: u64) -> std::result::Result<Scalar, E> {
        i64::try_from(value)
            .map(Scalar::Int)
            .map_err(|_| E::custom(format!("{value} exceeds the signed 64-bit range; write it as a string")))
    }

    fn visit_f64<E: Error>(self, value: f64) -> std::result::Result<Scalar, E> {
        match self.0 {
            ValueSource::Events if value.fract() != 0.0 => Ok(Scalar::Text(value.to_string().into())),
            _ => WholeNumber::integer_from_float(value, &self).map(Scalar::Int),
        }
    }

    fn visit_str<E>(self, value: &str) -> std::result::Result<Scalar, E> {
        Ok(Scalar::Text(value.into()))
    }

    fn visit_seq<S: SeqAccess<'de>>(self, sequence: S) -> std::result::Result<Scalar, S::Error> {
        match self.0 {
            ValueSource::Events => Json::deserialize(SeqAccessDeserializer::new(sequence)).map(canonical_json),
            ValueSource::Quorate => Err(S::Error::invalid_type(Unexpected::Seq, &self)),
        }
    }

    fn visit_map<M: MapAccess<'de>>(self, map: M) -> std::result::Result<Scalar, M::Error> {
        match self.0 {
            ValueSource::Events => Json::deserialize(MapAccessDeserializer::new(map)).map(canonical_json),
            ValueSource::Quorate => Err(M::Error::invalid_type(Unexpected::Map, &self)),
        }
    }
}

/// Serialises an array or object to canonical JSON, with sorted keys.
fn canonical_json(mut json: Json) -> Scalar {
    json.sort_all_objects();
    Scalar::Text(json.to_string().into())
}
