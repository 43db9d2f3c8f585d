//! Enforces that all values of a history have the same type, to catch a string written in place of a number. Many tools write
//! numbers as strings or numeric strings as numbers, so such values are converted instead of rejected.

use super::whole_number::whole_number_in_text;
use crate::history::Scalar;

/// The type of a history's values, as determined by the first non-null value.
#[derive(Default)]
pub(in crate::history) struct ValueKind {
    /// The type and line number of the first non-null value.
    first: Option<(Kind, u64)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Bool,
    Int,
    Text,
}

impl ValueKind {
    /// Converts a value to the type of the earlier values, or returns it unchanged as the error. `null` matches every type.
    pub(super) fn convert(&mut self, value: Scalar, line_number: u64) -> Result<Scalar, Scalar> {
        let kind = match &value {
            Scalar::Null => return Ok(value),
            Scalar::Bool(_) => Kind::Bool,
            Scalar::Int(_) => Kind::Int,
            Scalar::Text(_) => Kind::Text,
        };
        let (expected, _) = *self.first.get_or_insert((kind, line_number));
        match (expected, value) {
            (expected, value) if expected == kind => Ok(value),
            (Kind::Int, Scalar::Text(text)) => whole_number_in_text(&text).map(Scalar::Int).ok_or(Scalar::Text(text)),
            (Kind::Text, Scalar::Int(number)) => Ok(Scalar::Text(number.to_string().into())),
            (_, value) => Err(value),
        }
    }

    /// Describes the expected kind: `whole numbers (line 2)`.
    pub(super) fn describe(&self) -> String {
        match self.first {
            Some((Kind::Bool, line)) => format!("truth values (line {line})"),
            Some((Kind::Int, line)) => format!("whole numbers (line {line})"),
            Some((Kind::Text, line)) => format!("texts (line {line})"),
            None => "of any kind".to_string(),
        }
    }
}
