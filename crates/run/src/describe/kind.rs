//! Enumerates the help topics of each kind. An option, check, metric or variant that protocols share becomes a single topic.

use super::defaults::group_by_default;
use super::keys::keys;
use super::topic::{CheckMeaning, Topic};
use quorate_check::checks::CHECKS;
use quorate_check::history::model::MODELS;
use quorate_engine::collections::ChunkMap;
use quorate_engine::fault::FAULTS;
use quorate_engine::nemesis::PATTERNS;
use quorate_harness::options::Field;
use quorate_harness::registry::{Protocol, Registry};
use quorate_scenario::expect::checks::SHARED;
use quorate_scenario::metrics::headlines::HEADLINES;
use quorate_scenario::metrics::{Metric, general_metrics, leader_metrics, own_metrics};
use quorate_scenario::text::schema::{FAULT, Key, LATENCY, NEMESIS, TOPOLOGY};

/// A category of topics. The variants are in the order in which `quorate list` prints them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TopicKind {
    Protocol,
    Variant,
    Fault,
    Nemesis,
    Topology,
    Latency,
    Check,
    Metric,
    Model,
    HistoryCheck,
    Key,
    Option,
}

impl TopicKind {
    pub const ALL: [TopicKind; 12] = [
        TopicKind::Protocol,
        TopicKind::Variant,
        TopicKind::Fault,
        TopicKind::Nemesis,
        TopicKind::Topology,
        TopicKind::Latency,
        TopicKind::Check,
        TopicKind::Metric,
        TopicKind::Model,
        TopicKind::HistoryCheck,
        TopicKind::Key,
        TopicKind::Option,
    ];

    pub fn name(self) -> &'static str {
        match self {
            TopicKind::Protocol => "protocol",
            TopicKind::Variant => "planted variant",
            TopicKind::Fault => "fault",
            TopicKind::Nemesis => "nemesis",
            TopicKind::Topology => "topology",
            TopicKind::Latency => "latency distribution",
            TopicKind::Check => "check",
            TopicKind::Metric => "metric",
            TopicKind::Model => "model of histories",
            TopicKind::HistoryCheck => "check of histories",
            TopicKind::Key => "key",
            TopicKind::Option => "option",
        }
    }

    /// Returns all topics of this kind. Protocol-specific topics come from `registry`.
    pub fn topics(self, registry: &Registry) -> Vec<Topic> {
        match self {
            TopicKind::Protocol => registry.iter().map(Topic::Protocol).collect(),
            TopicKind::Variant => {
                let variants = distinct_items(registry, |protocol| protocol.variants, |variant| (variant.name, variant.summary));
                variants.map(|(variant, protocols)| Topic::Variant(variant, protocols)).collect()
            }
            TopicKind::Fault => {
                let topic = |(name, summary)| Some(Topic::Fault(name, summary, find_key(FAULT, name)?));
                FAULTS.iter().copied().filter_map(topic).collect()
            }
            TopicKind::Nemesis => {
                let topic = |(name, summary)| Some(Topic::Nemesis(name, summary, find_key(NEMESIS, name)?));
                PATTERNS.iter().copied().filter_map(topic).collect()
            }
            TopicKind::Topology => TOPOLOGY.iter().map(|key| Topic::Topology(key.name.to_string(), key.doc, Some(key))).collect(),
            TopicKind::Latency => LATENCY.iter().map(Topic::Latency).collect(),
            TopicKind::Check => check_topics(registry),
            TopicKind::Metric => metric_topics(registry),
            TopicKind::Model => MODELS.iter().map(Topic::Model).collect(),
            TopicKind::HistoryCheck => CHECKS.iter().map(Topic::HistoryCheck).collect(),
            TopicKind::Key => keys().into_iter().map(Topic::Key).collect(),
            TopicKind::Option => {
                let identity = |field: &Field| (field.name, (field.kind, field.doc));
                let options = distinct_items(registry, |protocol| protocol.options, identity);
                let topics = options.flat_map(|(field, protocols)| {
                    group_by_default(registry, field.name, protocols).into_iter().map(move |group| Topic::Option(field, group))
                });
                topics.collect()
            }
        }
    }
}

fn find_key(keys: &'static [Key], name: &str) -> Option<&'static Key> {
    keys.iter().find(|key| key.name == name)
}

/// Returns one topic per check name. Protocols may use a name with different meanings, so the topic lists them all.
fn check_topics(registry: &Registry) -> Vec<Topic> {
    let mut checks: Vec<Topic> = Vec::new();
    let declared = distinct_items(registry, |protocol| protocol.checks, |check| (check.name, check.summary));
    let of_cost = distinct_items(registry, |protocol| protocol.cost_checks, |check| (check.name, check.summary));
    let of_order = distinct_items(registry, |protocol| protocol.order_checks, |check| (check.name, check.summary));
    let of_reads = distinct_items(registry, |protocol| protocol.read_checks, |check| (check.name, check.summary));
    let shared = SHARED.iter().map(|check| (check, registry.names().collect()));
    for (check, protocols) in declared.chain(of_cost).chain(of_order).chain(of_reads).chain(shared) {
        let meaning = CheckMeaning { summary: check.summary, protocols };
        let earlier_meanings = checks.iter_mut().find_map(|topic| match topic {
            Topic::Check(name, meanings) if *name == check.name => Some(meanings),
            _ => None,
        });
        match earlier_meanings {
            Some(meanings) => meanings.push(meaning),
            None => checks.push(Topic::Check(check.name, vec![meaning])),
        }
    }
    checks
}

/// Returns the headline measures, the other common metrics, and then the protocol-specific ones.
fn metric_topics(registry: &Registry) -> Vec<Topic> {
    let common = HEADLINES.iter().chain(general_metrics()).map(|metric| Topic::Metric(metric, Vec::new()));
    let identity = |metric: &Metric| (metric.name, (metric.unit(), metric.summary));
    let protocol_metrics =
        distinct_items(registry, leader_metrics, identity).chain(distinct_items(registry, own_metrics, identity));
    common.chain(protocol_metrics.map(|(metric, protocols)| Topic::Metric(metric, protocols))).collect()
}

/// Deduplicates the items of all protocols by `identity`, which is their name and whatever else distinguishes them, in registry
/// order. Pairs each item with the names of the protocols that declare it.
fn distinct_items<T: 'static, K: PartialEq>(
    registry: &Registry,
    items: impl Fn(&'static Protocol) -> &'static [T],
    identity: impl Fn(&T) -> (&'static str, K),
) -> impl Iterator<Item = (&'static T, Vec<&'static str>)> {
    let mut distinct: Vec<(&'static T, Vec<&'static str>)> = Vec::new();
    let mut indices_by_name: ChunkMap<&str, Vec<usize>> = ChunkMap::new();
    for protocol in registry.iter() {
        for item in items(protocol) {
            let namesakes = indices_by_name.entry(identity(item).0).or_default();
            match namesakes.iter().find(|index| identity(distinct[**index].0) == identity(item)) {
                Some(index) => distinct[*index].1.push(protocol.name),
                None => {
                    namesakes.push(distinct.len());
                    distinct.push((item, vec![protocol.name]));
                }
            }
        }
    }
    distinct.into_iter()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_protocols::registry::{builtin, protocols};

    #[test]
    fn a_check_is_listed_once_with_all_its_protocols() {
        let checks = TopicKind::Check.topics(&builtin());
        let mut names: Vec<&str> = checks.iter().map(Topic::name).collect();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), checks.len());
        let listed_protocols: usize =
            checks.iter().map(|check| check.to_json(&builtin())["protocols"].as_array().map_or(0, Vec::len)).sum();
        assert_eq!(
            listed_protocols,
            protocols().iter().map(|protocol| protocol.all_checks().count() + SHARED.len()).sum::<usize>()
        );
    }
}
