//! What one run says about a value: its number, or why there is none.

use serde_json::{Value, json};

/// The value of a metric or of a formula in one run. The metric decides which kind it is, and every command treats a kind alike.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Reading {
    Number(f64),
    /// The run ended while it was still waiting. This ranks above every number, and exceeds the given one. For a check or a
    /// condition, it means that the run was undecided.
    Never(Option<f64>),
    /// The run had nothing to measure. Statistics leave it out.
    Undefined,
    /// Like `Undefined`, for a time. A comparison never takes it for a short one.
    NoTime,
}

impl Reading {
    pub fn number(self) -> Option<f64> {
        if let Reading::Number(number) = self { Some(number) } else { None }
    }

    pub fn is_never(self) -> bool {
        matches!(self, Reading::Never(_))
    }

    /// The value as an operand of a comparison.
    pub fn compared(self) -> Option<f64> {
        match self {
            Reading::Number(number) => Some(number),
            Reading::Never(_) | Reading::NoTime => Some(f64::INFINITY),
            Reading::Undefined => None,
        }
    }

    pub fn to_json(self) -> Value {
        match self {
            Reading::Number(number) => json!({ "is": "number", "value": number }),
            Reading::Never(exceeded) => json!({ "is": "never", "exceeds": exceeded }),
            Reading::Undefined => json!({ "is": "undefined" }),
            Reading::NoTime => json!({ "is": "undefined-time" }),
        }
    }

    pub fn from_json(stored: &Value) -> Option<Reading> {
        Some(match stored["is"].as_str()? {
            "number" => Reading::Number(stored["value"].as_f64()?),
            "never" => Reading::Never(stored["exceeds"].as_f64()),
            "undefined" => Reading::Undefined,
            "undefined-time" => Reading::NoTime,
            _ => return None,
        })
    }
}
