//! Describes the defaults of keys and options in both schemas.

use quorate_engine::groups::group_in_order;
use quorate_harness::options::OptionRules;
use quorate_harness::options::schemas::Schema;
use quorate_harness::registry::Registry;
use quorate_scenario::resolved::layout::format_inline;
use quorate_scenario::resolved::option_json;
use quorate_scenario::text::schema::Key;
use quorate_scenario::text::schema::improved::improved_default;

/// A sentence that follows the key's help, with a leading space. Empty if the key has one default.
pub fn key_schema_note(key: &Key) -> String {
    improved_default(key, Schema::LATEST).map_or_else(String::new, note)
}

/// Like [`key_schema_note`], for the option with this path.
pub fn option_schema_note(rules: &OptionRules, option: &str) -> String {
    Schema::LATEST.improved_default(rules, option).map_or_else(String::new, |value| note(&format_inline(&option_json(value))))
}

/// Rules that give the defaults of a `Topic::Option`, which are the same in all its protocols.
pub fn rules_of_topic<'r>(registry: &'r Registry, protocols: &[&str]) -> Option<&'r OptionRules> {
    Some(registry.find_ref(protocols.first()?)?.rules())
}

/// Splits the protocols that share an option by its default in schema 2.
pub(super) fn group_by_default(registry: &Registry, option: &str, protocols: Vec<&'static str>) -> Vec<Vec<&'static str>> {
    let default = |name| Schema::LATEST.improved_default(registry.find_ref(name)?.rules(), option);
    let groups = group_in_order(protocols.into_iter().map(|name| (default(name), name)));
    groups.into_iter().map(|(_, names)| names).collect()
}

fn note(default: &str) -> String {
    format!(" With `schema = 2`, the default is {default}.")
}
