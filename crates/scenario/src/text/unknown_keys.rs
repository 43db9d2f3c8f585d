//! Words the error for an unknown key: finds the key that the user meant, or the table in which it belongs.

use super::error::{Errors, Problems};
use super::schema::help::child_keys;
use super::schema::{self, Key, SCENARIO, ValueShape};
use super::spanned_value::SpannedValue;
use super::tree::{Entry, Position};
use crate::suggest::nearest;
use crate::units::quoted;
use quorate_harness::registry::Protocol;

/// The words of other tools for a key. A row applies to the tables that have its key, and the first such row counts.
const SYNONYMS: &[(&str, &[&str])] = &[
    (
        "nodes",
        &["n", "replicas", "servers", "peers", "processes", "cluster-size", "num-nodes", "node-count", "target", "targets"],
    ),
    ("duration", &["time", "length", "end", "horizon", "runtime", "max-time"]),
    ("protocol", &["algorithm"]),
    ("summary", &["description", "title"]),
    ("schema", &["version"]),
    ("faults", &["failures"]),
    ("expect", &["assert", "assertions", "checks", "invariants", "properties"]),
    ("parameters", &["params", "variables"]),
    ("latency", &["delay"]),
    ("loss", &["drop", "drops", "drop-rate", "loss-rate", "packet-loss", "message-loss"]),
    ("duplication", &["duplicate", "duplicates", "dup"]),
    ("reordering", &["reorder"]),
    ("ordered", &["fifo"]),
    ("at", &["time", "start", "from", "begin"]),
    ("for", &["duration", "lasts", "length"]),
    ("until", &["end", "stop", "to"]),
    ("lasts", &["for", "duration"]),
    ("every", &["interval", "period", "mtbf"]),
    ("restart", &["recover", "reboot"]),
    ("pause", &["freeze", "suspend"]),
    ("updates", &["write", "writes", "put", "puts"]),
    ("reads", &["get", "gets"]),
    ("from", &["node", "nodes", "replica", "to", "start"]),
    ("homes", &["from", "node", "nodes", "to"]),
    ("count", &["n", "number", "clients"]),
    ("rate", &["throughput", "qps", "rps", "load"]),
    ("think", &["think-time"]),
    ("sync", &["fsync", "latency"]),
    ("service", &["service-time", "processing", "cpu"]),
    ("send", &["send-time"]),
    ("ingress", &["download", "downlink"]),
    ("egress", &["upload", "uplink"]),
    ("key", &["element", "elements"]),
    ("keys", &["element", "elements"]),
    ("offset", &["skew"]),
    ("drift_ppm", &["drift"]),
    ("stddev", &["std", "sd", "sigma"]),
    ("median", &["p50"]),
];

/// The kind of `workload.updates` and the tables like it.
const PLANNED_OPERATIONS: &str = "operations";

/// More suggestions would help no more than the list of all keys.
const SUGGESTIONS_MAX: usize = 3;

/// A table of a scenario whose keys are checked.
#[derive(Clone, Copy)]
pub(super) struct KnownKeys<'k> {
    pub(super) names: &'k [&'k str],
    /// Empty for the tables of `[protocol]`, which the schema does not declare.
    pub(super) declared: &'k [Key],
    /// The protocol that the scenario runs.
    pub(super) protocol: Option<&'k Protocol>,
}

impl<'k> KnownKeys<'k> {
    /// Reports the other keys of the table. Returns the known keys that they probably stand for.
    pub(super) fn report_others(&self, table: &SpannedValue<'_>, problems: &mut Problems) -> Vec<&'k str> {
        let mut meant_keys = Vec::new();
        for entry in table.node.entries().iter().filter(|entry| !self.names.contains(&entry.key.as_str())) {
            if schema::RETIRED.contains(&table.child_path(&entry.key).as_str()) {
                table.warn(&format!("the key {} no longer has an effect; delete it", entry.key));
            } else if problems.list.len() >= Errors::LISTED {
                // Problems beyond the limit are never shown, so skip the costly search for a suggestion.
                problems.add(table.problem("unknown key"));
            } else if self.declared.is_empty() && is_first_word_of_override(entry) {
                // The override was taken for an option only because the top level lacks its key.
                let names: Vec<&str> = SCENARIO.iter().map(|key| key.name).chain(self.names.iter().copied()).collect();
                let top_level = SpannedValue { path: String::new(), ..table.clone() };
                KnownKeys { names: &names, declared: SCENARIO, ..*self }.report(&top_level, entry, problems);
            } else {
                meant_keys.extend(self.report(table, entry, problems));
                // The advice is to write another table, so this one lacks nothing.
                let kind = table_kind(self.declared);
                if kind == PLANNED_OPERATIONS && schema::alternative(kind, &entry.key).is_some() {
                    meant_keys.extend(self.names);
                }
            }
        }
        meant_keys
    }

    fn report(&self, table: &SpannedValue<'_>, entry: &Entry, problems: &mut Problems) -> Option<&'k str> {
        let (message, meant) = self.explain(table, entry);
        let allowed = if self.names.is_empty() {
            "no keys are allowed here".to_string()
        } else {
            format!("allowed keys: {}", self.names.join(", "))
        };
        problems.add(entry.key_position.problem(&table.child_path(&entry.key), message).with_help(allowed).with_label("unknown"));
        meant
    }

    /// Returns the message, and the known key that the user probably meant.
    fn explain(&self, table: &SpannedValue<'_>, entry: &Entry) -> (String, Option<&'k str>) {
        let (name, kind) = (entry.key.as_str(), table_kind(self.declared));
        let known_synonym = synonym(name, self.names.iter().copied());
        let meant = known_synonym.or_else(|| nearest(name, self.names.iter().copied()));
        let suggest = |key: &str| format!("did you mean \"{key}\"?");
        if schema::PLANNED.contains(&(kind, name)) {
            return (format!("{} is not supported yet; remove it", quoted(name)), meant);
        }
        let is_flag = matches!(entry.key_position, Position::Override(_));
        let advice = (schema::alternative(kind, name).map(String::from))
            .or_else(|| self.as_option(table, name, is_flag))
            .or_else(|| known_synonym.map(suggest))
            .or_else(|| self.in_inner_tables(table, is_flag, &|keys| keys.iter().map(|key| key.name).find(|key| *key == name)))
            .or_else(|| self.at_top_level(name, is_flag).filter(|_| name == "seed" && meant == Some("send")))
            .or_else(|| meant.map(suggest))
            .or_else(|| self.in_inner_tables(table, is_flag, &|keys| synonym(name, keys.iter().map(|key| key.name))))
            .or_else(|| self.at_top_level(name, is_flag))
            .or_else(|| self.with_same_first_word(name));
        (format!("unknown key {}{}", quoted(name), advice.map_or(String::new(), |advice| format!("; {advice}"))), meant)
    }

    /// For an option that stands at the top level, or directly in `[protocol]`.
    fn as_option(&self, table: &SpannedValue<'_>, name: &str, is_flag: bool) -> Option<String> {
        if table.path.starts_with("protocol") && table.path.split('.').count() <= 2 && ["name", "type"].contains(&name) {
            let form = if is_flag { "protocol=NAME" } else { "[protocol.NAME], or protocol = \"NAME\" at the top of the file" };
            return Some(format!("to choose a protocol, write {form}"));
        }
        let protocol = self.protocol.filter(|_| ["", "protocol"].contains(&&*table.path))?;
        let has_option = protocol.options.iter().any(|field| field.table_key().unwrap_or(field.name) == name);
        has_option.then(|| match is_flag {
            true => format!("write protocol.{}.{name}", protocol.name),
            false => format!("this is an option; write it under [protocol.{}]", protocol.name),
        })
    }

    /// For a key that belongs one level further down. `find` looks for it among the keys of a table.
    fn in_inner_tables(
        &self,
        table: &SpannedValue<'_>,
        is_flag: bool,
        find: &dyn Fn(&[Key]) -> Option<&'static str>,
    ) -> Option<String> {
        let place = |outer: &Key| {
            let index = if matches!(outer.shape, ValueShape::Tables(_)) { "[0]" } else { "" };
            let inner = find(child_keys(outer))?;
            Some(match is_flag {
                true => format!("{}{index}.{inner}", table.child_path(outer.name)),
                false if !index.is_empty() => format!("{inner} under [[{}]]", table.child_path(outer.name)),
                false if table.path.is_empty() => format!("{inner} under [{}]", outer.name),
                false => format!("{} = {{ {inner} = … }}", outer.name),
            })
        };
        // The keys of a step are everyday words, such as `delay`, which rarely mean a step.
        let places: Vec<String> = self.declared.iter().filter(|outer| outer.name != "steps").filter_map(place).collect();
        (1..=SUGGESTIONS_MAX).contains(&places.len()).then(|| format!("write {}", places.join(", or ")))
    }

    /// Finds `election-min` and `election-max` for `election-timeout`.
    fn with_same_first_word(&self, name: &str) -> Option<String> {
        let first_word = |name: &str| name.split(['-', '_']).next().map(str::to_lowercase);
        let related: Vec<String> =
            self.names.iter().filter(|known| first_word(known) == first_word(name)).map(|known| quoted(known)).collect();
        (1..=SUGGESTIONS_MAX).contains(&related.len()).then(|| format!("did you mean {}?", related.join(" or ")))
    }

    /// In TOML, a key belongs to the last header above it.
    fn at_top_level(&self, name: &str, is_flag: bool) -> Option<String> {
        let key = SCENARIO.iter().find(|key| key.name == name).filter(|_| self.protocol.is_some())?;
        Some(match key.shape {
            _ if is_flag => format!("this is a key of the top level; write {name} alone"),
            ValueShape::Value => "this is a key of the top level; move it above the first [table]".to_string(),
            _ => format!("this is a table of the top level; see quorate describe {name}"),
        })
    }
}

pub(super) fn is_first_word_of_override(entry: &Entry) -> bool {
    matches!(&entry.key_position, Position::Override(flag) if flag.split(['.', '[', '=']).next().map(str::trim) == Some(&entry.key))
}

fn synonym<'k>(name: &str, known: impl Iterator<Item = &'k str> + Clone) -> Option<&'k str> {
    let name = name.to_lowercase().replace('_', "-");
    let mut rows = SYNONYMS.iter().filter(|(_, words)| words.contains(&name.as_str()));
    rows.find_map(|(key, _)| known.clone().find(|known| known == key))
}

/// Identifies which schema table `keys` describes, for lookups in [`schema::PLANNED`] and [`schema::alternative`]. Each kind is
/// recognised by a marker key; the first match wins, and the top level has the kind "".
fn table_kind(keys: &[Key]) -> &'static str {
    let kinds_by_marker = [
        ("duration", ""),
        ("topology", "network"),
        ("lognormal", "latency"),
        ("quiet", "nemesis"),
        ("partition", "fault"),
        ("around", "degrade"),
        ("think", "clients"),
        ("contacts", "workload"),
        ("body", PLANNED_OPERATIONS),
    ];
    kinds_by_marker.iter().find(|(marker, _)| keys.iter().any(|key| key.name == *marker)).map_or("other", |(_, kind)| kind)
}
