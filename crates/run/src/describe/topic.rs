//! A topic is anything that a scenario can name and `quorate describe` can explain. Each topic refers to the declaration that
//! it documents.

use super::keys::KeyEntry;
use super::kind::TopicKind;
use super::meaning_and_default;
use quorate_check::checks;
use quorate_check::history::model::ModelInfo;
use quorate_engine::fault::FAULTS;
use quorate_engine::nemesis::PATTERNS;
use quorate_harness::mistakes::Variant;
use quorate_harness::options::Field;
use quorate_harness::registry::Protocol;
use quorate_scenario::metrics::Metric;
use quorate_scenario::text::schema::Key;

#[derive(Clone)]
pub enum Topic {
    Protocol(&'static Protocol),
    /// A variant with a deliberately planted bug, and the protocols that offer it.
    Variant(&'static Variant, Vec<&'static str>),
    /// A fault: its name, summary and key.
    Fault(&'static str, &'static str, &'static Key),
    /// A random fault pattern of the nemesis (the random fault injector): its name, summary and key.
    Nemesis(&'static str, &'static str, &'static Key),
    /// A topology: its name, summary, and its key if it has options.
    Topology(String, &'static str, Option<&'static Key>),
    Latency(&'static Key),
    /// The name of a check, with all its meanings.
    Check(&'static str, Vec<CheckMeaning>),
    /// A metric and the protocols that report it. The list is empty for metrics common to all protocols.
    Metric(&'static Metric, Vec<&'static str>),
    /// A data model, such as a register, against which operation histories are checked.
    Model(&'static ModelInfo),
    /// A check of recorded operation histories, such as linearizability.
    HistoryCheck(&'static checks::Check),
    Key(KeyEntry),
    /// An option, with the protocols that have it.
    Option(&'static Field, Vec<&'static str>),
}

/// What a check asserts for some protocols. Protocols can give the same name to different checks.
#[derive(Clone, Debug)]
pub struct CheckMeaning {
    pub summary: &'static str,
    pub protocols: Vec<&'static str>,
}

impl Topic {
    pub fn kind(&self) -> TopicKind {
        match self {
            Topic::Protocol(_) => TopicKind::Protocol,
            Topic::Variant(..) => TopicKind::Variant,
            Topic::Fault(..) => TopicKind::Fault,
            Topic::Nemesis(..) => TopicKind::Nemesis,
            Topic::Topology(..) => TopicKind::Topology,
            Topic::Latency(_) => TopicKind::Latency,
            Topic::Check(..) => TopicKind::Check,
            Topic::Metric(..) => TopicKind::Metric,
            Topic::Model(_) => TopicKind::Model,
            Topic::HistoryCheck(_) => TopicKind::HistoryCheck,
            Topic::Key(_) => TopicKind::Key,
            Topic::Option(..) => TopicKind::Option,
        }
    }

    /// Returns the name as written in a scenario, or the dotted path for a key.
    pub fn name(&self) -> &str {
        match self {
            Topic::Protocol(protocol) => protocol.name,
            Topic::Variant(variant, _) => variant.name,
            Topic::Fault(name, ..) | Topic::Nemesis(name, ..) | Topic::Check(name, _) => name,
            Topic::Topology(name, ..) => name,
            Topic::Latency(key) => key.name,
            Topic::Metric(metric, _) => metric.name,
            Topic::Model(model) => model.name,
            Topic::HistoryCheck(check) => check.name,
            Topic::Key(entry) => &entry.path,
            Topic::Option(field, _) => field.name,
        }
    }

    /// All names under which `quorate describe` finds the topic. An option has one path per protocol.
    pub(super) fn names(&self) -> Vec<String> {
        match self {
            Topic::Option(field, protocols) => {
                protocols.iter().map(|protocol| format!("protocol.{protocol}.{}", field.name)).collect()
            }
            Topic::Protocol(protocol) => vec![protocol.name.to_string(), format!("protocol.{}", protocol.name)],
            // Fault and nemesis topics are also found by the path of their key, so the key itself is not listed a second time.
            Topic::Fault(name, ..) => vec![name.to_string(), format!("faults.{name}")],
            Topic::Nemesis(name, ..) => vec![name.to_string(), format!("nemesis.{name}")],
            Topic::Key(entry)
                if is_registered_key("faults.", FAULTS, entry) || is_registered_key("nemesis.", PATTERNS, entry) =>
            {
                Vec::new()
            }
            _ => vec![self.name().to_string()],
        }
    }

    /// Returns a one-line description.
    pub fn summary(&self) -> String {
        let summary: &str = match self {
            Topic::Protocol(protocol) => protocol.summary,
            Topic::Variant(variant, _) => variant.summary,
            Topic::Fault(_, summary, _) | Topic::Nemesis(_, summary, _) | Topic::Topology(_, summary, _) => summary,
            Topic::Latency(key) | Topic::Key(KeyEntry { key, .. }) => meaning_and_default(key).0,
            Topic::Check(_, meanings) => meanings.first().map_or("", |meaning| meaning.summary),
            Topic::Metric(metric, _) => metric.summary,
            Topic::Model(model) => model.summary,
            Topic::HistoryCheck(check) => check.summary,
            Topic::Option(field, _) => field.doc,
        };
        summary.to_string()
    }
}

/// Whether `entry` is a direct child of `section` whose name appears in `declared`, a list of `(name, summary)` pairs.
fn is_registered_key(section: &str, declared: &[(&str, &str)], entry: &KeyEntry) -> bool {
    entry.path.strip_prefix(section).is_some_and(|name| declared.iter().any(|(registered, _)| *registered == name))
}
