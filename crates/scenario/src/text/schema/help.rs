//! What keys and options contain, mean and accept, for help texts and error messages.

use super::{Key, ValueShape};
use quorate_check::wording::list_alternatives;
use quorate_engine::time::format_duration;
use quorate_harness::options::{Field, OptionType};

/// Returns the keys of the table that `key` holds, or an empty slice if it holds no table.
pub fn child_keys(key: &Key) -> &'static [Key] {
    match key.shape {
        ValueShape::Table(keys)
        | ValueShape::Tables(keys)
        | ValueShape::TableOrTables(keys)
        | ValueShape::ValueOrTable(keys)
        | ValueShape::Rows(keys) => keys,
        ValueShape::Value | ValueShape::File | ValueShape::Protocol | ValueShape::Names => &[],
    }
}

/// Splits a key's description, such as `Probability that a message is lost. Default: 0.`, into meaning and default.
pub fn meaning_and_default(key: &Key) -> (&'static str, Option<&'static str>) {
    match key.doc.split_once(" Default: ") {
        Some((meaning, default)) => (meaning, Some(default.trim_end_matches('.'))),
        None => (key.doc, None),
    }
}

/// Describes the values that an option accepts, in the notation of [`crate::text::schema::Key::takes`].
pub fn option_takes(field: &Field) -> String {
    match field.kind {
        OptionType::Integer { low, high, .. } if high == u64::MAX => format!("whole number from {low}"),
        OptionType::Integer { low, high, .. } => format!("whole number, {low} to {high}"),
        OptionType::Duration { low, high, .. } => format!("duration, {} to {}", format_duration(low), format_duration(high)),
        OptionType::Choice { choices, .. } => list_alternatives(&Vec::from_iter(choices.iter().map(|choice| choice.name))),
        OptionType::Flag { .. } => "true or false".to_string(),
        OptionType::Float { low, high, .. } => match (low > f64::MIN, high < f64::MAX) {
            (true, true) => format!("number, {low} to {high}"),
            (true, false) => format!("number from {low}"),
            (false, true) => format!("number up to {high}"),
            (false, false) => "number".to_string(),
        },
        OptionType::Distribution { .. } => "duration or latency distribution".to_string(),
        OptionType::Text { .. } => "string".to_string(),
        OptionType::Words { .. } => "list of strings, or words in one string".to_string(),
        OptionType::Data { .. } => "table".to_string(),
    }
}
