//! Generates example snippets from the types of the keys. Every candidate is run through the parser, so only valid examples are
//! shown.

use super::child_keys;
use quorate_harness::registry::Registry;
use quorate_scenario::resolved::layout;
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::schema::types::{Type, ValueType};
use quorate_scenario::text::schema::{FAULT, Key, ValueShape};
use quorate_scenario::text::{Files, Source};

/// The size of the cluster in the scenario that validates the examples.
const NODE_COUNT: u32 = 20;

/// Returns a `[[faults]]` entry for the named fault, or `None` if no candidate is valid. A fault that ends another fault is
/// preceded by that fault.
pub fn fault_example(registry: &Registry, name: &str) -> Option<String> {
    let fault_entry = |name: &str, at: &str, duration_line: &str| {
        let key = FAULT.iter().find(|key| key.name == name)?;
        Some(format!("[[faults]]\nat = \"{at}\"\n{duration_line}{name} = {}\n", example_value(key)?))
    };
    let with_duration = fault_entry(name, "5s", "for = \"10s\"\n");
    let without_duration = fault_entry(name, "5s", "");
    // Some faults have a prerequisite: a restart, for example, must follow a crash.
    let with_prerequisite = FAULT.iter().filter(|key| key.name != name).filter_map(|prerequisite| {
        let [prerequisite, dependent] = [fault_entry(prerequisite.name, "5s", "")?, fault_entry(name, "15s", "")?];
        Some(format!("{prerequisite}\n{dependent}"))
    });
    let mut examples = with_duration.into_iter().chain(without_duration).chain(with_prerequisite);
    examples.find(|text| is_valid(registry, text)).map(wrap_long_lines)
}

/// Returns a `[nemesis]` section that uses the random fault pattern `key`, or `None` if the generated example is invalid.
pub fn nemesis_example(registry: &Registry, key: &Key) -> Option<String> {
    let text = format!("[nemesis]\nquiet = \"20s\"\n{} = {}\n", key.name, example_value(key)?);
    is_valid(registry, &text).then(|| wrap_long_lines(text))
}

/// Returns a `[network]` section that uses the latency distribution `key`, or `None` if the generated example is invalid.
pub fn latency_example(registry: &Registry, key: &Key) -> Option<String> {
    network_with_table(registry, "latency", key)
}

/// Returns a `[network]` section that uses the topology `name`. Prefers the form with options and falls back to the bare name.
pub fn topology_example(registry: &Registry, name: &str, key: Option<&Key>) -> Option<String> {
    let options = key.filter(|key| key.takes.text.starts_with('{'));
    options.and_then(|key| network_with_table(registry, "topology", key)).or_else(|| {
        let text = format!("[network]\ntopology = \"{name}\"\n");
        is_valid(registry, &text).then_some(text)
    })
}

/// Returns a `[network]` section that sets `name` (such as `latency`) to an inline table containing only `key`.
fn network_with_table(registry: &Registry, name: &str, key: &Key) -> Option<String> {
    let text = format!("[network]\n{name} = {{ {} = {} }}\n", key.name, example_value(key)?);
    is_valid(registry, &text).then(|| wrap_long_lines(text))
}

/// Reformats an example if a line is too long.
fn wrap_long_lines(text: String) -> String {
    if text.lines().all(|line| line.chars().count() <= layout::LINE_WIDTH) {
        return text;
    }
    let parsed = toml::from_str::<toml::Table>(&text).ok().and_then(|table| serde_json::to_value(table).ok());
    parsed.as_ref().and_then(|scenario| scenario.as_object()).map_or(text, layout::format_scenario)
}

/// Whether the snippet parses when appended to a minimal scenario.
fn is_valid(registry: &Registry, text: &str) -> bool {
    // Disk faults require a protocol that writes to disk.
    let Some(protocol) = registry.iter().find(|protocol| protocol.records).or(registry.iter().next()) else { return false };
    let scenario = format!(
        "name = \"example\"\nduration = \"60s\"\nnodes = {NODE_COUNT}\n\n[protocol.{}]\n\n\
         [regions]\nhere = \"0..10\"\n\n[hosts]\nservice = \"1us\"\n\n[disks]\nsync = \"1us\"\n\n{text}",
        protocol.name
    );
    parse_with(registry, &Source { name: "example".to_string(), bytes: scenario.as_bytes() }, &[], &Files::default()).is_ok()
}

/// Derives an example value from the key's type. Returns `None` if no value can be derived.
fn example_value(key: &Key) -> Option<String> {
    let first = key.takes.alternatives()[0];
    // The text of a table is an example if it sets a key, and otherwise a header or a name.
    if matches!(first.values, ValueType::Table) && first.text.contains('=') {
        return Some(fill_placeholders(first.text));
    }
    match key.shape {
        ValueShape::Table(_) | ValueShape::TableOrTables(_) => example_table(child_keys(key)),
        ValueShape::Tables(_) => Some(format!("[{}]", example_table(child_keys(key))?)),
        ValueShape::Value | ValueShape::ValueOrTable(_) => example_of_type(first),
        ValueShape::Rows(_) | ValueShape::File | ValueShape::Protocol | ValueShape::Names => None,
    }
}

/// Builds an inline table that contains only the required keys.
fn example_table(keys: &[Key]) -> Option<String> {
    let required = keys.iter().filter(|key| key.required);
    let pairs = required.map(|key| Some(format!("{} = {}", key.name, example_value(key)?))).collect::<Option<Vec<_>>>()?;
    Some(if pairs.is_empty() { "{}".to_string() } else { format!("{{ {} }}", pairs.join(", ")) })
}

/// Replaces type placeholders such as `SET` with values. Node sets alternate between two disjoint ranges, because many faults
/// need two sides.
fn fill_placeholders(example: &str) -> String {
    let mut text = example.replace(", …", "").replace("LATENCY", "\"5ms\"").replace("NODES", "SET");
    for set in ["\"0..3\"", "\"3..5\""].iter().cycle().take(text.matches("SET").count()) {
        text = text.replacen("SET", set, 1);
    }
    text
}

/// Returns a TOML value of the given type, or `None` if the type alone does not determine one.
fn example_of_type(value_type: Type) -> Option<String> {
    let example = match value_type.values {
        ValueType::Word(_) | ValueType::Exactly(_) | ValueType::Pair(_) | ValueType::List(_) => value_type.text,
        ValueType::OneOf(_) | ValueType::Table | ValueType::Any => return None,
        ValueType::Duration | ValueType::SignedDuration => "\"20ms\"",
        ValueType::Size => "\"64KB\"",
        ValueType::Rate => "\"10MB/s\"",
        ValueType::Frequency => "\"500/s\"",
        ValueType::Integer | ValueType::Number => "2",
        ValueType::Probability => "0.1",
        ValueType::Flag => "true",
        ValueType::Text | ValueType::Name => "\"text\"",
        ValueType::Set | ValueType::Nodes => "\"0..3\"",
        ValueType::Target => "\"leader\"",
        ValueType::NumberOrDuration => "0",
        ValueType::Variant => "\"right\"",
    };
    Some(fill_placeholders(example))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::describe::{Topic, TopicKind};
    use quorate_engine::fault::FAULTS;
    use quorate_protocols::registry::builtin;
    use quorate_scenario::text::schema::LATENCY;

    #[test]
    fn every_fault_nemesis_distribution_and_topology_has_a_valid_example() {
        let registry = builtin();
        for (name, _) in FAULTS {
            let example =
                fault_example(&registry, name).unwrap_or_else(|| panic!("no example for {name}: adjust the key's type"));
            assert!(example.contains(&format!("\n{name} = ")), "{example}");
        }
        for key in LATENCY {
            assert!(latency_example(&registry, key).is_some(), "no example for {}: adjust the key's type", key.name);
        }
        for topic in TopicKind::Topology.topics(&registry) {
            let Topic::Topology(name, _, key) = topic else { continue };
            assert!(topology_example(&registry, &name, key).is_some(), "no example for {name}: adjust the key's type");
        }
        for topic in TopicKind::Nemesis.topics(&registry) {
            let Topic::Nemesis(name, _, key) = topic else { continue };
            assert!(nemesis_example(&registry, key).is_some(), "no example for {name}: adjust the key's type");
        }
    }

    #[test]
    fn the_example_of_a_repair_includes_its_fault() {
        assert!(fault_example(&builtin(), "restart").unwrap().contains("\ncrash = "));
        let partition = fault_example(&builtin(), "partition").unwrap();
        assert!(partition.contains("for = \"10s\"\npartition = { groups = [\"0..3\", \"3..5\"] }"));
    }
}
