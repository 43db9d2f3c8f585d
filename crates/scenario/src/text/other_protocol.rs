//! One scenario can compare protocols that do not share all its settings. If a flag has chosen the protocol, a setting that means
//! nothing to that protocol gets a warning instead of an error.

use super::protocol::chosen_name;
use super::spanned_value::SpannedValue;
use super::tree::Position;
use super::unknown_keys::is_first_word_of_override;
use crate::plan::Plan;
use quorate_engine::wire::ValueSize;
use quorate_harness::registry::Protocol;

pub(super) fn is_chosen_by_flag(section: &SpannedValue<'_>) -> bool {
    chosen_name(section).is_some_and(|name| matches!(name.node.position, Position::Override(_)))
}

fn has_chosen_protocol(root: &SpannedValue<'_>) -> bool {
    root.get("protocol").is_some_and(|section| is_chosen_by_flag(&section))
}

/// Returns `true`, after a warning, if `protocol` cannot place a first leader and may therefore ignore the key.
pub(super) fn ignores_first_leader(root: &SpannedValue<'_>, value: &SpannedValue<'_>, protocol: &Protocol) -> bool {
    let has_leader = protocol.facts.iter().any(|fact| fact.leads);
    let reason = if has_leader { protocol.first_leader_refusal } else { Some("it has no leader") };
    let reason = reason.filter(|_| has_chosen_protocol(root));
    reason.inspect(|reason| value.warn(&format!("{} ignores this key, because {reason}", protocol.name))).is_some()
}

pub(super) fn ignore_value_size(plan: &mut Plan, root: &SpannedValue<'_>) {
    let Some(value) = root.get("workload").and_then(|workload| workload.get("value-size")) else { return };
    if has_chosen_protocol(root) && !plan.settings.value_size.is_default() && !counts_values(plan) {
        value.warn(&format!("{} ignores this key, because it carries no values that can have a size", plan.protocol.name));
        plan.settings.value_size = ValueSize::default();
    }
}

pub(super) fn counts_values(plan: &Plan) -> bool {
    let (counts_values, setup) = (plan.protocol.counts_values, plan.setup(plan.seed));
    (0..plan.option_combinations()).any(|combination| counts_values(&plan.job(&setup, &plan.options_of_combination(combination))))
}

/// Warns of each option that a flag has set without naming a protocol, and that only other protocols have. Returns their names.
pub(super) fn ignored_options<'a>(options: &SpannedValue<'a>, protocol: &Protocol) -> Vec<&'a str> {
    let has = |protocol: &Protocol, key: &str| protocol.options.iter().any(|field| field.name == key);
    let is_foreign = |key: &&str| !has(protocol, key) && options.context.registry.iter().any(|other| has(other, key));
    let of_flags = options.node.entries().iter().filter(|entry| is_first_word_of_override(entry));
    let ignored = Vec::from_iter(of_flags.map(|entry| entry.key.as_str()).filter(is_foreign));
    for key in &ignored {
        let value = SpannedValue { path: key.to_string(), ..options.clone() };
        value.warn(&format!("{} ignores this option, which only other protocols have", protocol.name));
    }
    ignored
}
