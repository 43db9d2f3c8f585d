//! Finds the help topics of `quorate describe` for a name that a user typed, or suggests similar names.

use super::keys::{self, keys};
use super::kind::TopicKind;
use super::topic::{CheckMeaning, Topic};
use quorate_engine::collections::CompactSort;
use quorate_engine::monitor::UNIQUE_UPDATES;
use quorate_engine::panics::NO_PANICS;
use quorate_harness::registry::Registry;

/// Whether two dotted paths are equal. `NAME` in the known one stands for the name of any table.
fn matches(known: &str, path: &str) -> bool {
    if !known.contains("NAME") {
        return known == path;
    }
    known.split('.').count() == path.split('.').count()
        && known.split('.').zip(path.split('.')).all(|(known, key)| known == key || known == "NAME")
}

/// Returns all topics with this name. Falls back to the keys and options whose dotted path ends with the name.
pub fn find(registry: &Registry, name: &str) -> Vec<Topic> {
    TopicIndex::new(registry).find(name)
}

/// All topics with their names, for a caller that looks up several.
pub struct TopicIndex(Vec<(Topic, Vec<String>)>);

/// Reports name these checks, but no list has them, because a scenario cannot expect them.
const UNLISTED_CHECKS: [(&str, &str); 2] = [
    (UNIQUE_UPDATES, "no two operations get the same update id; a report shows this check only if it is violated"),
    (NO_PANICS, "no handler or check of a protocol in Rust panics; a report shows this check only if it is violated"),
];

impl TopicIndex {
    pub fn new(registry: &Registry) -> TopicIndex {
        let with_names = |topic: Topic| {
            let names = topic.names();
            (topic, names)
        };
        let unlisted = UNLISTED_CHECKS
            .map(|(name, summary)| Topic::Check(name, vec![CheckMeaning { summary, protocols: registry.names().collect() }]));
        TopicIndex(TopicKind::ALL.into_iter().flat_map(|kind| kind.topics(registry)).chain(unlisted).map(with_names).collect())
    }

    /// See [`find`].
    pub fn find(&self, name: &str) -> Vec<Topic> {
        let name = &without_list_indices(name);
        let exact_matches = self.with_name(|known| matches(known, name));
        if !exact_matches.is_empty() {
            return exact_matches;
        }
        if let Some(entry) = keys::find_key(name) {
            return vec![Topic::Key(entry)];
        }
        let suffix = format!(".{name}");
        self.with_name(|known| known.ends_with(&suffix))
    }

    fn with_name(&self, is_match: impl Fn(&str) -> bool) -> Vec<Topic> {
        self.0.iter().filter(|(_, names)| names.iter().any(|name| is_match(name))).map(|(topic, _)| topic.clone()).collect()
    }
}

/// Turns `faults[0].at`, as in `--set`, into `faults.at`, and the header `[[faults]]` into `faults`.
fn without_list_indices(name: &str) -> String {
    let mut path = String::new();
    let mut rest = name.trim().trim_start_matches('[').trim_end_matches("]]");
    while let Some((before, after)) = rest.split_once('[') {
        path += before;
        rest = after.split_once(']').map_or("", |(_, rest)| rest);
    }
    path + rest.trim_end_matches(']')
}

/// Suggests known names that resemble `typed`, best match first.
pub fn nearest(registry: &Registry, typed: &str) -> Vec<String> {
    const SUGGESTIONS_MAX: usize = 5;
    // Edit distance takes quadratic time, and such a long input is not a typo of any name.
    if typed.len() > 64 {
        return Vec::new();
    }
    let typed = typed.to_lowercase().replace('_', "-");
    let mut names: Vec<String> =
        TopicKind::ALL.into_iter().flat_map(|kind| kind.topics(registry)).flat_map(|topic| topic.names()).collect();
    names.extend(keys().iter().filter_map(|entry| entry.path.rsplit_once('.').map(|(_, last)| last.to_string())));
    names.sort_unstable();
    names.dedup();
    // Names within the edit distance limit rank first. Names that merely contain the input rank last.
    let rank = |name: &String| {
        let normalized = name.to_lowercase().replace('_', "-");
        let distance_max = (typed.chars().count().max(normalized.chars().count()) / 3).max(1);
        let distance = strsim::damerau_levenshtein(&typed, &normalized);
        let contains_typed = typed.len() > 2 && normalized.contains(&typed);
        (distance <= distance_max && distance < typed.chars().count())
            .then_some(distance)
            .or(contains_typed.then_some(usize::MAX))
    };
    let mut ranked: Vec<(usize, String)> = names.into_iter().filter_map(|name| Some((rank(&name)?, name))).collect();
    ranked.compact_sort();
    ranked.into_iter().take(SUGGESTIONS_MAX).map(|(_, name)| name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_effort::sample;
    use quorate_protocols::registry::builtin;

    #[test]
    fn every_topic_has_a_summary_and_is_found_by_each_name() {
        let registry = &builtin();
        for topic in TopicKind::ALL.into_iter().flat_map(|kind| sample(2, kind.topics(registry))) {
            assert!(!topic.summary().is_empty(), "{}", topic.name());
            for name in topic.names() {
                let matches = find(registry, &name);
                assert!(matches.iter().any(|other| other.kind() == topic.kind() && other.name() == topic.name()), "{name}");
            }
        }
    }

    fn kinds_and_names(name: &str) -> Vec<(&'static str, String)> {
        find(&builtin(), name).iter().map(|topic| (topic.kind().name(), topic.name().to_string())).collect()
    }

    #[test]
    fn find_returns_all_topics_of_a_name() {
        let key = |path: &str| ("key", path.to_string());
        assert_eq!(kinds_and_names("gossip"), [("protocol", "gossip".to_string())]);
        assert_eq!(kinds_and_names("partition"), ["fault", "nemesis"].map(|kind| (kind, "partition".to_string())));
        assert_eq!(kinds_and_names("faults[2].partition"), [("fault", "partition".to_string())]);
        assert_eq!(kinds_and_names("nemesis.partition"), [("nemesis", "partition".to_string())]);
        assert_eq!(kinds_and_names("churn"), [("nemesis", "churn".to_string())]);
        assert_eq!(kinds_and_names("network.loss"), [key("network.loss")]);
        assert_eq!(kinds_and_names("skip"), [key("workload.trace.skip"), key("ci.skip")]);
        assert_eq!(kinds_and_names("[[faults]]"), [key("faults")]);
        assert_eq!(kinds_and_names("network.client-latency.uniform"), [key("network.client-latency.uniform")]);
        let topics_named_at = kinds_and_names("at");
        for path in ["faults.at", "workload.updates.at", "workload.reads.at"] {
            assert!(topics_named_at.contains(&key(path)), "{topics_named_at:?}");
        }
        assert_eq!(kinds_and_names("nothing-of-the-kind"), []);
        let found = find(&builtin(), "fanout");
        let Some(Topic::Option(field, protocols)) = found.first() else { panic!("fanout is an option") };
        assert!(field.name == "fanout" && protocols.contains(&"gossip") && protocols.len() > 1);
    }

    #[test]
    fn nearest_suggests_the_intended_name() {
        for (typed, intended) in
            [("gosip", "gossip"), ("clock_jump", "clock-jump"), ("network.los", "network.loss"), ("converge", "converges")]
        {
            assert!(nearest(&builtin(), typed).iter().any(|name| name == intended), "{typed}: {:?}", nearest(&builtin(), typed));
        }
        assert_eq!(nearest(&builtin(), "temperature"), Vec::<String>::new());
        assert_eq!(nearest(&builtin(), ""), Vec::<String>::new());
    }
}
