//! Declares a key with its type and its default, from which its help, its parser and its writer follow.

use super::{Key, codecs::Codec};
use crate::text::{error::ParseResult, json::tree_of, spanned_value::SpannedValue, tree, with_empty_context};
use serde_json::Value;

/// A key whose value has the type `V`.
pub(crate) struct Declared<V> {
    pub(crate) key: Key,
    pub(super) codec: Codec<V>,
    /// The default as a scenario would write it.
    pub(super) default: Option<&'static str>,
    pub(super) hides_default: bool,
}

/// A key whose absence leaves its place unchanged. If that has a name, such as "unlimited", the help ends with it.
pub(super) const fn optional<V>(name: &'static str, codec: Codec<V>, help: &'static str) -> Declared<V> {
    Declared { key: codec.key(name, help), codec, default: None, hides_default: false }
}

pub(super) const fn required<V>(name: &'static str, codec: Codec<V>, help: &'static str) -> Declared<V> {
    Declared { key: codec.key(name, help).required(), ..optional(name, codec, help) }
}

/// A key with a default, which is parsed like a value of the scenario and ends the help. With `"0s" as 0`, the help says 0.
macro_rules! defaulted {
    ($name:literal, $codec:expr, $default:tt, $help:literal) => {
        defaulted!($name, $codec, $default as $default, $help)
    };
    ($name:literal, $codec:expr, $default:tt as $shown:tt, $help:literal) => {{
        let help = concat!($help, " Default: ", stringify!($shown), ".");
        Declared { default: Some(stringify!($default)), ..optional($name, $codec, help) }
    }};
}

impl<V> Declared<V> {
    /// Resolved scenarios omit the key if it has its default. A new key needs this, so that stored scenarios stay the same.
    pub(super) const fn hiding_default(self) -> Declared<V> {
        Declared { hides_default: true, ..self }
    }

    pub(crate) fn default(&self) -> V {
        let node = self.default.and_then(|text| match text {
            // Most defaults are one of these, and the parser of TOML takes long to start.
            "0" => tree_of(0.into(), &mut 0).ok(),
            "false" | "true" => tree_of((text == "true").into(), &mut 0).ok(),
            _ => tree::parse_value(text, "").ok()?.ok(),
        });
        let value = node.and_then(|node| with_empty_context(&node, self.codec.read).ok());
        value.unwrap_or_else(|| panic!("the key {} has no valid default", self.key.name))
    }

    /// Reads a key that is required or has a default.
    pub(crate) fn read(&self, table: &SpannedValue<'_>) -> ParseResult<V> {
        match self.default {
            Some(_) => Ok(table.optional(self.key.name, self.codec.read)?.unwrap_or_else(|| self.default())),
            None => (self.codec.read)(&table.require(self.key.name)?),
        }
    }

    /// Stores the key's value, or else its default, in a `V` or an `Option<V>`.
    pub(super) fn read_into(&self, table: &SpannedValue<'_>, place: Option<&mut impl From<V>>) -> ParseResult<()> {
        let value = table.optional(self.key.name, self.codec.read)?;
        if let (Some(place), Some(value)) = (place, value.or_else(|| self.default.map(|_| self.default()))) {
            *place = value.into();
        }
        Ok(())
    }

    /// Returns `None` if resolved scenarios omit the key.
    pub(crate) fn write(&self, value: Option<&V>) -> Option<Value> {
        let is_hidden = |json: &Value| self.hides_default && *json == (self.codec.write)(&self.default());
        value.map(self.codec.write).filter(|json| !json.is_null() && !is_hidden(json))
    }
}
