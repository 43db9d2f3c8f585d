//! The keys that have another default in schema 2. The options of protocols declare theirs in their rules.

use super::{Key, latency, workload};
use quorate_harness::options::schemas::Schema;
use serde_json::Value;

pub(crate) const IMPROVED_KEYS: &[ImprovedKey] =
    &[workload::RETRIED_REFUSALS, latency::HALVED_ROUND_TRIPS, workload::GUESSED_COLUMNS, workload::FRESH_ADDITIONS];

/// Built by `Declared::improved_in`. The defaults are as a scenario would write them.
pub(crate) struct ImprovedKey {
    pub(crate) key: Key,
    /// The path of the key's table, without the indices of lists.
    pub(crate) table: &'static [&'static str],
    pub(crate) old: &'static str,
    pub(crate) new: &'static str,
    pub(super) hides_old: bool,
}

/// The default that replaces the one in the key's help.
pub fn improved_default(key: &Key, schema: Schema) -> Option<&'static str> {
    key.default_in_schema_2.filter(|_| schema == Schema::Two)
}

/// Applies `hiding_default` to a resolved scenario. The writers of these keys cannot, because they do not know the schema.
pub(crate) fn hide_old_defaults(scenario: &mut Value, keys: &[ImprovedKey], schema: Schema) {
    for improved in keys.iter().filter(|improved| improved.hides_old && schema == Schema::One) {
        let old: Value = serde_json::from_str(improved.old).expect("a hidden default is valid in JSON");
        for table in crate::document::tables_at(scenario, improved.table) {
            table.retain(|name, value| name != improved.key.name || *value != old);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::schema::{SCENARIO, help::child_keys};
    use serde_json::json;

    #[test]
    fn each_key_is_in_the_table_that_it_names() {
        for ImprovedKey { key, table, .. } in IMPROVED_KEYS {
            let keys = table.iter().fold(SCENARIO, |keys, name| child_keys(keys.iter().find(|key| key.name == *name).unwrap()));
            assert!(keys.iter().any(|other| other.doc == key.doc), "{} is not in {table:?}", key.name);
        }
    }

    #[test]
    fn only_schema_1_hides_the_old_default() {
        let keys = [ImprovedKey { table: &["clients"], hides_old: true, ..workload::RETRIED_REFUSALS }];
        let (old, new) = (json!({ "refusals": false }), json!({ "refusals": true }));
        for (schema, expected) in [(Schema::One, json!([{}, new])), (Schema::Two, json!([old, new]))] {
            let mut scenario = json!({ "clients": [old, new] });
            hide_old_defaults(&mut scenario, &keys, schema);
            assert_eq!(scenario["clients"], expected);
        }
    }
}
