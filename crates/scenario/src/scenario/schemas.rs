//! Lists the defaults that differ between the schemas, for `quorate show`, the help and a warning.

use crate::document::tables_at;
use crate::plan::Plan;
use crate::resolved::layout::format_inline;
use crate::resolved::option_json;
use crate::text::schema::improved::IMPROVED_KEYS;
use crate::text::schema::workload::FRESH_ELEMENTS;
use crate::text::{Override, Source, scenario_as_written};
use quorate_harness::options::schemas::Schema;
use quorate_harness::registry::{Protocol, Registry};

/// A key or an option with its defaults in schemas 1 and 2, as TOML.
pub struct ChangedDefault {
    table: Vec<&'static str>,
    name: &'static str,
    pub old: String,
    pub new: String,
}

impl ChangedDefault {
    /// The path of the key, without the indices of lists.
    pub fn path(&self) -> String {
        [&self.table[..], &[self.name]].concat().join(".")
    }
}

/// All differences between the schemas.
pub fn changed_defaults(registry: &Registry) -> Vec<ChangedDefault> {
    of_keys().chain(registry.iter().flat_map(of_options)).collect()
}

/// The differences in the tables that the scenario has.
pub fn changed_defaults_of(plan: &Plan) -> Vec<ChangedDefault> {
    let mut resolved = plan.to_json();
    let keys = of_keys().filter(|key| key.name != FRESH_ELEMENTS.key.name || plan.protocol.is_set);
    keys.filter(|key| !tables_at(&mut resolved, &key.table).is_empty()).chain(of_options(&plan.protocol)).collect()
}

fn of_keys() -> impl Iterator<Item = ChangedDefault> {
    IMPROVED_KEYS.iter().map(|improved| ChangedDefault {
        table: improved.table.to_vec(),
        name: improved.key.name,
        old: improved.old.to_string(),
        new: improved.new.to_string(),
    })
}

fn of_options(protocol: &Protocol) -> impl Iterator<Item = ChangedDefault> {
    let rules = protocol.build_rules();
    protocol.options.iter().filter_map(move |field| {
        let improved = Schema::LATEST.improved_default(&rules, field.name)?;
        let [old, new] = [&field.default_value(), improved].map(|value| format_inline(&option_json(value)));
        Some(ChangedDefault { table: vec!["protocol", protocol.name], name: field.name, old, new })
    })
}

/// Warns if an override raises the schema of a scenario that uses none of the changed defaults, such as a copy by `quorate show`.
pub(super) fn idle_upgrade(plan: &Plan, source: &Source<'_>, overrides: &[Override]) -> Option<String> {
    // The schema also selects what is drawn, and how files are read.
    let reads_files = plan.data_files.0.iter().any(|file| file.path.is_some());
    if overrides.iter().all(|set| set.key.trim() != "schema") || plan.draws.is_some() || reads_files {
        return None;
    }
    let is_raised = scenario_as_written(source, &[])?["schema"].as_u64()? < plan.schema.number().into();
    let (mut written, mut resolved) = (scenario_as_written(source, overrides)?, plan.to_json());
    let is_set = |key: &ChangedDefault| {
        let set_count = tables_at(&mut written, &key.table).iter().filter(|table| table.contains_key(key.name)).count();
        set_count == tables_at(&mut resolved, &key.table).len()
    };
    let warning = "schema: this value has no effect, because the scenario uses none of the defaults that it changes";
    (is_raised && changed_defaults_of(plan).iter().all(is_set)).then(|| warning.to_string())
}
