//! Describes the defaults that depend on the network.

use quorate_engine::groups::group_in_order;
use quorate_harness::options::OptionRules;
use quorate_harness::registry::Registry;

/// A sentence that follows the option's default, with a leading space. Empty if the default is a constant.
pub fn default_note(rules: &OptionRules, option: &str) -> &'static str {
    if rules.follows_round_trip(option) { " If omitted, it grows with the round trip." } else { "" }
}

/// The [`default_note`] of a `Topic::Option`, which is the same in all its protocols.
pub fn default_note_of_topic(registry: &Registry, option: &str, protocols: &[&str]) -> &'static str {
    protocols.first().and_then(|name| registry.find_ref(name)).map_or("", |protocol| default_note(protocol.rules(), option))
}

/// Splits the protocols that share an option by its [`default_note`].
pub(super) fn group_by_default(registry: &Registry, option: &str, protocols: Vec<&'static str>) -> Vec<Vec<&'static str>> {
    let groups = group_in_order(protocols.into_iter().map(|name| (default_note_of_topic(registry, option, &[name]), name)));
    groups.into_iter().map(|(_, names)| names).collect()
}
