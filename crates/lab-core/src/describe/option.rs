//! Describes the accepted values and the default of a protocol option, in the same notation as for scenario keys.

use super::layout::format_inline;
use crate::resolved::option_json;
use quorate_engine::time::format_duration;
use quorate_harness::options::{Field, OptionType, OptionValue};
use quorate_harness::registry::Registry;

/// Describes the values that an option accepts, in the notation of [`crate::text::schema::Key::takes`].
pub fn option_takes(field: &Field) -> String {
    match field.option_type() {
        OptionType::Integer(low, high) if high == u64::MAX => format!("whole number from {low}"),
        OptionType::Integer(low, high) => format!("whole number, {low} to {high}"),
        OptionType::Duration(low, high) => format!("duration, {} to {}", format_duration(low), format_duration(high)),
        OptionType::Choice(choices) => {
            let names: Vec<String> = choices.iter().map(|choice| format!("\"{}\"", choice.name)).collect();
            match names.split_last() {
                Some((last, rest)) if !rest.is_empty() => format!("{} or {last}", rest.join(", ")),
                _ => names.concat(),
            }
        }
        OptionType::Flag => "true or false".to_string(),
        OptionType::Float(low, high) => match (low > f64::MIN, high < f64::MAX) {
            (true, true) => format!("number, {low} to {high}"),
            (true, false) => format!("number from {low}"),
            (false, true) => format!("number up to {high}"),
            (false, false) => "number".to_string(),
        },
        OptionType::Distribution => "duration or latency distribution".to_string(),
        OptionType::Text => "string".to_string(),
        OptionType::Words => "list of strings, or words in one string".to_string(),
        OptionType::Data => "table".to_string(),
        other => unreachable!("scenarios have no syntax for {other:?}"),
    }
}

/// What an option of these protocols needs in order to have an effect, as a sentence. `None` if it always applies.
pub fn option_needs(registry: &Registry, field: &Field, protocols: &[&str]) -> Option<String> {
    let mut conditions: Vec<(String, Vec<&str>)> = Vec::new();
    for protocol in protocols.iter().filter_map(|name| registry.find(name)) {
        let Some(needs) = protocol.extension().options.condition(field.name).map(ToString::to_string) else { continue };
        match conditions.iter_mut().find(|(other, _)| *other == needs) {
            Some((_, names)) => names.push(protocol.name),
            None => conditions.push((needs, vec![protocol.name])),
        }
    }
    let sentence = |(needs, names): &(String, Vec<&str>)| match names.len() == protocols.len() {
        true => format!("Needs {needs}."),
        false => format!("In {}, needs {needs}.", names.join(", ")),
    };
    (!conditions.is_empty()).then(|| conditions.iter().map(sentence).collect::<Vec<_>>().join(" "))
}

/// Formats the option's default as a TOML value.
pub fn option_default(field: &Field) -> String {
    format_inline(&option_json(&field.default_value()))
}

/// Formats a value as `--set` takes it: like a TOML value, but without quotes around a duration or a choice.
pub fn option_text(value: &OptionValue) -> String {
    match option_json(value) {
        serde_json::Value::String(text) => text,
        other => format_inline(&other),
    }
}
