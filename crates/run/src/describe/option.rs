//! Describes the accepted values and the default of a protocol option, in the same notation as for scenario keys.

use quorate_engine::groups::group_in_order;
use quorate_harness::options::Field;
use quorate_harness::registry::Registry;
use quorate_scenario::resolved::layout::format_inline;
use quorate_scenario::resolved::option_json;

/// What an option of these protocols needs in order to have an effect, as a sentence. `None` if it always applies.
pub fn option_needs(registry: &Registry, field: &Field, protocols: &[&str]) -> Option<String> {
    let entries = protocols.iter().filter_map(|name| registry.find_ref(name));
    let conditions =
        group_in_order(entries.filter_map(|entry| Some((entry.rules().condition(field.name)?.to_string(), entry.name))));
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
