//! Options in tables that the scenario names, such as `[protocol.services.service.api]`.
//!
//! A [`Field`] of such a table has a pattern as its name: `service.NAME.workers`. [`Values`] lists the tables, and holds only the
//! options that the scenario sets in them, each under its path: `service.api.workers`.

use super::{Field, OptionError, OptionRules, Options, Values};
use crate::jobs::hosted::intern;
use crate::jobs::job::Job;
use std::ops::Bound;

/// Stands for the name of a table in [`Field::name`].
const PLACEHOLDER: &str = ".NAME.";

/// The tables `KEY.NAME` of a scenario, in the order of the file. `T` derives `Options` with `#[options(table = "KEY.NAME")]`, and
/// the enclosing options hold the tables with `#[option(group)]`. A nested table states its whole path: `"KEY.NAME.INNER.NAME"`.
#[derive(Clone, Debug)]
pub struct Tables<T>(pub Vec<(&'static str, T)>);

impl<T: Options> Options for Tables<T> {
    const FIELDS: &'static [Field] = T::FIELDS;

    fn from_job(job: &Job<'_>) -> Result<Tables<T>, OptionError> {
        let pattern = T::FIELDS.iter().filter_map(|field| Some(field.name.rsplit_once(PLACEHOLDER)?.0)).min();
        let pattern = pattern.expect("the options of a table need #[options(table = \"KEY.NAME\")]");
        let key = pattern.rsplit_once('.').map_or(pattern, |(_, key)| key);
        let fields = fields_of_table(T::FIELDS, pattern);
        let read = |name: &'static str| {
            let prefix = format!("{key}.{name}.");
            let options = T::from_job(&Job { options: &job.options.below(&prefix, &fields), ..*job });
            Ok((name, options.map_err(|error| OptionError::at(&(prefix + error.field), error.message))?))
        };
        job.options.table_names(key).map(read).collect::<Result<_, _>>().map(Tables)
    }

    fn declare_rules(rules: &mut OptionRules) {
        T::declare_rules(rules);
    }
}

impl Field {
    /// For an option of named tables, the key of the outermost ones: `service` for `service.NAME.workers`.
    pub fn table_key(&self) -> Option<&'static str> {
        // Few names have a capital, and the search for a text takes long to prepare.
        self.name.as_bytes().contains(&b'N').then(|| self.name.split_once(PLACEHOLDER)).flatten().map(|(key, _)| key)
    }
}

/// The distinct [`Field::table_key`]s.
pub fn table_keys(fields: &[Field]) -> Vec<&'static str> {
    let mut keys: Vec<&str> = fields.iter().filter_map(Field::table_key).collect();
    keys.sort_unstable();
    keys.dedup();
    keys
}

/// The fields of the tables `key.NAME`, named relative to such a table.
pub fn fields_of_table(fields: &[Field], key: &str) -> Vec<Field> {
    let relative = |field: &Field| Some(Field { name: field.name.strip_prefix(key)?.strip_prefix(PLACEHOLDER)?, ..*field });
    fields.iter().filter_map(relative).collect()
}

impl Values {
    /// Adds an empty table, such as `service.api`, after the table that contains it.
    pub fn add_table(&mut self, path: &str) {
        self.tables.push(intern(path));
    }

    /// The paths of all tables, in the order of the file.
    pub fn table_paths(&self) -> &[&'static str] {
        &self.tables
    }

    /// The names of the tables `key.NAME`, in the order of the file.
    pub fn table_names(&self, key: &str) -> impl Iterator<Item = &'static str> {
        self.tables.iter().filter_map(move |path| path.strip_prefix(key)?.strip_prefix('.')).filter(|name| !name.contains('.'))
    }

    /// Whether the option with this path belongs to a named table.
    pub fn is_in_table(&self, path: &str) -> bool {
        path.rsplit_once('.').is_some_and(|(table, _)| self.tables.contains(&table))
    }

    /// While [`Tables`] reads a table: whether the scenario omits this option, so that a preset may replace its default.
    pub fn is_omitted(&self, name: &str) -> bool {
        self.omitted.contains(&name)
    }

    /// Returns the values of a table with those that a preset gives to its omitted options.
    pub fn with_preset(&self, preset: super::Preset) -> Values {
        let mut values = self.clone();
        let omitted = preset(self).into_iter().filter(|(name, _)| self.is_omitted(name));
        omitted.for_each(|(name, value)| values.set_value(name, value));
        values
    }

    /// The values of the table `key.name`, named relative to it, with the defaults of the protocol's `fields`.
    pub fn of_table(&self, fields: &[Field], key: &str, name: &str) -> Values {
        self.below(&format!("{key}.{name}."), &fields_of_table(fields, key))
    }

    /// The values of one table, named relative to it, with the defaults of `fields`.
    pub(super) fn below(&self, prefix: &str, fields: &[Field]) -> Values {
        let mut values = Values::default();
        let onwards = (Bound::Included(prefix), Bound::Unbounded);
        for (name, value) in
            self.by_name.range::<str, _>(onwards).map_while(|(path, value)| Some((path.strip_prefix(prefix)?, value)))
        {
            values.by_name.insert(name, value.clone());
        }
        for field in fields {
            if field.table_key().is_none() && !values.contains(field.name) {
                values.set_value(field.name, field.default_value());
                values.omitted.push(field.name);
            }
        }
        values.tables = self.tables.iter().filter_map(|path| path.strip_prefix(prefix)).collect();
        values
    }
}

impl OptionError {
    /// An error about a named table or one of its options, such as `service.api.workers`.
    pub fn at(path: &str, message: String) -> OptionError {
        OptionError { field: intern(path), message }
    }
}

/// The name under which a report holds a metric for one named table: `service.goodput(api)`. Expectations accept this form for
/// every declared metric whose name starts with the key of the tables.
pub fn metric_of_table(metric: &str, table: &str) -> &'static str {
    intern(&format!("{metric}({table})"))
}
