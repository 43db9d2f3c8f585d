//! Describes the accepted values and the default of a protocol option, in the same notation as for scenario keys.

use quorate_engine::time::format_duration;
use quorate_harness::options::{Field, FieldKind};

/// Describes the values that an option accepts, in the notation of [`crate::text::schema::Key::takes`].
pub fn option_takes(field: &Field) -> String {
    match field.kind {
        FieldKind::Integer(low, high) if high == u64::MAX => format!("whole number from {low}"),
        FieldKind::Integer(low, high) => format!("whole number, {low} to {high}"),
        FieldKind::Duration(low, high) => format!("duration, {} to {}", format_duration(low), format_duration(high)),
        FieldKind::Choice(choices) => {
            let names: Vec<String> = choices.iter().map(|choice| format!("\"{}\"", choice.name)).collect();
            match names.split_last() {
                Some((last, rest)) if !rest.is_empty() => format!("{} or {last}", rest.join(", ")),
                _ => names.concat(),
            }
        }
        FieldKind::Flag => "true or false".to_string(),
    }
}

/// Formats the option's default as a TOML value.
pub fn option_default(field: &Field) -> String {
    let value = field.default.value().to_string();
    match field.kind {
        FieldKind::Duration(..) | FieldKind::Choice(_) => format!("\"{value}\""),
        FieldKind::Integer(..) | FieldKind::Flag => value,
    }
}
