//! Enforces that all values of a history have the same type, to catch a string written in place of a number. Many tools turn
//! numbers into strings or the reverse, so an integer and its numeric string are converted into each other instead of rejected.

use super::whole_number::parse_whole_number;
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
    /// Converts a value to the type of the earlier values. If that is impossible, returns it as `Err`. `null` matches every type.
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
            (Kind::Int, Scalar::Text(text)) => parse_whole_number(&text).map(Scalar::Int).ok_or(Scalar::Text(text)),
            (Kind::Text, Scalar::Int(number)) => Ok(Scalar::Text(number.to_string().into())),
            (_, value) => Err(value),
        }
    }

    /// Describes the expected type and the line that determined it: `whole numbers (as on line 2)`.
    pub(super) fn describe(&self) -> String {
        match self.first {
            Some((Kind::Bool, line)) => format!("booleans (as on line {line})"),
            Some((Kind::Int, line)) => format!("whole numbers (as on line {line})"),
            Some((Kind::Text, line)) => format!("strings (as on line {line})"),
            None => "of any type".to_string(),
        }
    }
}
