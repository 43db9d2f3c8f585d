//! Serializes the help topics of `quorate describe` as JSON, for use by other programs.

use super::example::{fault_example, latency_example, nemesis_example, topology_example};
use super::topic::{CheckMeaning, Topic};
use super::{child_keys, keys, meaning_and_default, option_takes};
use quorate_check::checks::CHECKS;
use quorate_harness::check_info::CheckInfo;
use quorate_harness::mistakes::Variant;
use quorate_harness::options::{Field, OptionType};
use quorate_harness::registry::{Protocol, Registry};
use quorate_scenario::metrics::{Metric, own_metrics};
use quorate_scenario::text::schema::Key;
use serde_json::{Value, json};

impl Topic {
    /// Returns the topic's name, summary and kind, followed by the fields specific to that kind.
    pub fn to_json(&self, registry: &Registry) -> Value {
        let mut topic = json!({ "name": self.name(), "summary": self.summary(), "kind": self.kind().name() });
        if let (Value::Object(topic), Value::Object(details)) = (&mut topic, self.details(registry)) {
            topic.extend(details);
        }
        topic
    }

    fn details(&self, registry: &Registry) -> Value {
        match self {
            Topic::Protocol(protocol) => protocol_json(protocol),
            Topic::Variant(variant, protocols) => json!({ "caught_by": variant.caught_by, "protocols": protocols }),
            Topic::Fault(name, _, key) => json!({ "key": key_json(key.name, key), "example": fault_example(registry, name) }),
            Topic::Nemesis(_, _, key) => json!({ "key": key_json(key.name, key), "example": nemesis_example(registry, key) }),
            Topic::Topology(name, _, key) => {
                json!({ "key": key.map(|key| key_json(name, key)), "example": topology_example(registry, name, *key) })
            }
            Topic::Latency(key) => json!({ "key": key_json(key.name, key), "example": latency_example(registry, key) }),
            Topic::Check(_, meanings) => {
                let protocols: Vec<&str> = meanings.iter().flat_map(|meaning| meaning.protocols.iter().copied()).collect();
                let meaning_json = |meaning: &CheckMeaning| json!({ "summary": meaning.summary, "protocols": meaning.protocols });
                json!({ "protocols": protocols, "meanings": meanings.iter().map(meaning_json).collect::<Vec<_>>() })
            }
            Topic::Metric(metric, protocols) if protocols.is_empty() => with_twin(
                metric,
                json!({ "unit": metric.unit(), "is_headline": metric.is_headline(), "horizon": metric.meaning.horizon.name() }),
            ),
            Topic::Metric(metric, protocols) => {
                let horizon = metric.meaning.horizon.name();
                with_twin(metric, json!({ "unit": metric.unit(), "protocols": protocols, "horizon": horizon }))
            }
            Topic::Model(model) => {
                let checks = CHECKS.iter().filter(|check| check.models.contains(&model.model)).map(|check| check.name);
                json!({ "operations": model.operations, "check": model.check, "checks": checks.collect::<Vec<_>>() })
            }
            Topic::HistoryCheck(check) => {
                json!({ "models": check.models.iter().map(|model| model.name()).collect::<Vec<_>>() })
            }
            Topic::Key(entry) => key_json(&entry.path, entry.key),
            Topic::Option(field, protocols) => {
                let mut option = option_json(field);
                option["protocols"] = json!(protocols);
                option
            }
        }
    }
}

fn option_json(field: &Field) -> Value {
    let choices = field.choices();
    let unit = if matches!(field.kind, OptionType::Duration { .. } | OptionType::Distribution { .. }) { "s" } else { "" };
    json!({
        "name": field.name,
        "summary": field.doc,
        "takes": option_takes(field),
        "unit": unit,
        "default": super::option_text(&field.default_value()),
        "choices": choices.iter().map(|choice| json!({ "name": choice.name, "summary": choice.doc })).collect::<Vec<_>>(),
    })
}

fn protocol_json(protocol: &Protocol) -> Value {
    let name_and_summary = |name: &str, summary: &str| json!({ "name": name, "summary": summary });
    let variant = |variant: &Variant| json!({ "name": variant.name, "summary": variant.summary, "caught_by": variant.caught_by });
    let metric = |metric: &Metric| json!({ "name": metric.name, "summary": metric.summary, "unit": metric.unit(), "nature": metric.nature.name(), "horizon": metric.meaning.horizon.name() });
    let check = |check: &CheckInfo| name_and_summary(check.name, check.summary);
    let rules = &protocol.build_rules();
    let option = |field: &Field| {
        let mut option = option_json(field);
        option["needs"] = json!(rules.condition(field.name).map(ToString::to_string));
        option
    };
    json!({
        "family": protocol.family,
        "source": protocol.source,
        "catalogue": [],
        "options": protocol.options.iter().map(option).collect::<Vec<_>>(),
        "variants": protocol.variants.iter().map(variant).collect::<Vec<_>>(),
        "promises": rules.promises().iter().map(|promise| json!({ "subjects": promise.subjects, "needs": promise.needs.to_string() })).collect::<Vec<_>>(),
        "checks": protocol.checks.iter().map(check).collect::<Vec<_>>(),
        "cost_checks": protocol.cost_checks.iter().map(check).collect::<Vec<_>>(),
        "read_checks": protocol.read_checks.iter().map(check).collect::<Vec<_>>(),
        "order_checks": protocol.order_checks.iter().map(check).collect::<Vec<_>>(),
        "kinds": protocol.kinds.iter().map(|kind| json!({ "name": kind.name, "role": kind.role.name() })).collect::<Vec<_>>(),
        "quiescent": protocol.is_quiescent,
        "updates_wait_for_timer": protocol.updates_wait_for_timer,
        "records": protocol.records,
        "state": protocol.state.iter().map(|variable| json!({ "name": variable.name, "summary": variable.doc, "initial": variable.is_initial })).collect::<Vec<_>>(),
        "facts": protocol.facts.iter().map(|fact| name_and_summary(fact.name, fact.summary)).collect::<Vec<_>>(),
        "metrics": own_metrics(protocol).iter().map(metric).collect::<Vec<_>>(),
        "scenarios": protocol.scenarios,
    })
}

fn key_json(name: &str, key: &Key) -> Value {
    key_tree_json(name, key, &mut Vec::new())
}

/// Converts a key and its descendants to JSON. `ancestors` identifies the enclosing tables, so that a recursive table (such as a
/// latency) is expanded only once.
fn key_tree_json(name: &str, key: &Key, ancestors: &mut Vec<Vec<&'static str>>) -> Value {
    let (meaning, default) = meaning_and_default(key);
    let identity = keys::table_identity(child_keys(key));
    let is_recursive = ancestors.contains(&identity);
    ancestors.push(identity);
    let keys: Vec<Value> = if is_recursive {
        Vec::new()
    } else {
        child_keys(key).iter().map(|key| key_tree_json(key.name, key, ancestors)).collect()
    };
    ancestors.pop();
    json!({ "name": name, "summary": meaning, "takes": key.takes.text, "required": key.required, "default": default, "keys": keys })
}

fn with_twin(metric: &Metric, mut details: Value) -> Value {
    if let Some(twin) = metric.twin {
        details["see"] = twin.headline.into();
    }
    details
}
