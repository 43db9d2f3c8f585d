//! Flattens the scenario schema into a list of dotted paths such as `faults.partition.groups`.

use super::{child_keys, meaning_and_default};
use quorate_scenario::text::schema::{Key, SCENARIO};

/// A scenario key and its location in the schema.
#[derive(Clone, Debug)]
pub struct KeyEntry {
    /// Path from the top level, without list indices: `faults.at`.
    pub path: String,
    pub key: &'static Key,
}

/// Returns all keys in schema order. A table that occurs in several places, such as a latency, is expanded only at its first
/// occurrence.
pub fn keys() -> Vec<KeyEntry> {
    let mut entries = Vec::new();
    collect_entries("", SCENARIO, &mut Vec::new(), &mut entries);
    entries
}

/// Identifies a table of keys by its contents. Pointer comparison would not work, because a `const` has no unique address.
pub(super) fn table_identity(keys: &'static [Key]) -> Vec<&'static str> {
    keys.iter().flat_map(|key| [key.name, key.takes.text, key.doc]).collect()
}

/// Adds `keys` and their descendants to `entries`. `listed_tables` identifies the tables that are already expanded.
fn collect_entries(path: &str, keys: &'static [Key], listed_tables: &mut Vec<Vec<&'static str>>, entries: &mut Vec<KeyEntry>) {
    for key in keys {
        let path = child_path(path, key.name);
        entries.push(KeyEntry { path: path.clone(), key });
        let identity = table_identity(child_keys(key));
        if !identity.is_empty() && !listed_tables.contains(&identity) {
            listed_tables.push(identity);
            collect_entries(&path, child_keys(key), listed_tables, entries);
        }
    }
}

pub(super) fn find_key(path: &str) -> Option<KeyEntry> {
    let mut keys = SCENARIO;
    let mut last_key = None;
    for name in path.split('.') {
        let key = keys.iter().find(|key| key.name == name)?;
        keys = child_keys(key);
        last_key = Some(key);
    }
    last_key.map(|key| KeyEntry { path: path.to_string(), key })
}

pub(super) fn child_path(path: &str, name: &str) -> String {
    if path.is_empty() { name.to_string() } else { format!("{path}.{name}") }
}

impl KeyEntry {
    /// Returns the default value stated in the key's description, if any.
    pub fn default(&self) -> Option<&'static str> {
        meaning_and_default(self.key).1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_key_is_listed_once_and_found_by_its_path() {
        let keys = keys();
        let mut paths: Vec<&str> = keys.iter().map(|entry| entry.path.as_str()).collect();
        for path in &paths {
            assert_eq!(find_key(path).map(|found| found.path).as_deref(), Some(*path));
        }
        assert!(["seed", "network.loss", "faults.partition.groups", "workload.reads.at"].iter().all(|path| paths.contains(path)));
        paths.sort_unstable();
        paths.dedup();
        assert_eq!(paths.len(), keys.len());
        assert!(find_key("network.client-latency.uniform").is_some(), "a shared table must be found under every path");
        assert!(find_key("network.lose").is_none() && find_key("").is_none());
    }

    #[test]
    fn a_description_is_split_into_meaning_and_default() {
        let loss = find_key("network.loss").unwrap();
        assert_eq!(meaning_and_default(loss.key), ("Probability that a message, or a segment of TCP, is lost.", Some("0")));
        assert_eq!(find_key("nodes").unwrap().default(), None);
    }
}
