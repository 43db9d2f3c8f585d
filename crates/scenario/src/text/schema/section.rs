//! Lists the keys of a table with the places of their values, so that the table is read and written as a whole.

use super::Key;
use crate::text::error::{ParseResult, Problems};
use crate::text::spanned_value::SpannedValue;
use quorate_engine::collections::CompactSort;
use serde_json::{Map, Value};

/// The keys of a table. Some have a place in a `T`, and some in an `S`, which is the engine's `Settings`.
pub struct Section<T: 'static, S: 'static = ()> {
    pub(super) keys: &'static [Key],
    pub(super) fields: &'static [Field<T>],
    pub(super) settings: &'static [Field<S>],
    /// Keys are read, and their problems reported, in the order of `keys`, except that a pair's first key follows its second.
    pub(super) reads_after: &'static [(&'static str, &'static str)],
    /// The same for the order of resolved scenarios. A key that follows "" comes first.
    pub(super) writes_after: &'static [(&'static str, &'static str)],
}

/// A key that has a place in a `T`.
pub(super) struct Field<T> {
    pub(super) name: &'static str,
    /// Without a target, only validates.
    pub(super) read: fn(&SpannedValue<'_>, Option<&mut T>) -> ParseResult<()>,
    pub(super) write: fn(&T) -> Option<Value>,
}

/// Builds a [`Section`]. A declared key ends with its place, `=> .field` or `=> settings.field`. Any other key has its own parser
/// and writer.
macro_rules! section {
    ($($key:expr $(=> $(settings.$setting:ident)? $($(.$place:tt)+)?)?,)+
     $(; reads_after: $reads:expr)? $(; writes_after: $writes:expr)?) => {
        Section {
            keys: &[$(section!(@key $key $(, $($setting)? $($($place)+)?)?)),+],
            fields: &[$($($(section!(@field $key, $($place)+),)?)?)+],
            settings: &[$($($(section!(@field $key, $setting),)?)?)+],
            reads_after: &[$($reads)?],
            writes_after: &[$($writes)?],
        }
    };
    (@key $key:expr) => { $key };
    (@key $key:expr, $($place:tt)+) => { $key.key };
    (@field $key:expr, $($place:tt)+) => {
        super::section::Field {
            name: $key.key.name,
            read: |table, target| const { $key }.read_into(table, target.map(|target| &mut target$(.$place)+)),
            write: |target| const { $key }.write((&target$(.$place)+).into()),
        }
    };
}

impl<T, S> Section<T, S> {
    /// The part of the section whose places are in the settings.
    pub(crate) fn settings(&self) -> Section<S> {
        let Section { keys, settings, reads_after, writes_after, .. } = *self;
        Section { keys, fields: settings, settings: &[], reads_after, writes_after }
    }

    /// Stops at the first problem.
    pub(crate) fn read_into(&self, table: &SpannedValue<'_>, target: &mut T) -> ParseResult<()> {
        self.reading_order().try_for_each(|field| (field.read)(table, Some(target)))
    }

    /// Reads one key, and leaves the other places as they are.
    pub(crate) fn read_key(&self, name: &str, table: &SpannedValue<'_>, target: &mut T) -> ParseResult<()> {
        let field = self.fields.iter().find(|field| field.name == name).expect("the key has a place");
        (field.read)(table, Some(target))
    }

    /// Reports every problem, and treats an invalid key as absent. Each key that has a default overwrites its place in `blank`.
    pub(crate) fn read_all(&self, table: &SpannedValue<'_>, mut blank: T, problems: &mut Problems) -> T {
        for field in self.reading_order() {
            if problems.record((field.read)(table, Some(&mut blank))).is_none() {
                problems.record((field.read)(&table.emptied(), Some(&mut blank)));
            }
        }
        blank
    }

    /// Reports the problems of [`Section::read_all`] before there is a target.
    pub(crate) fn check(&self, table: &SpannedValue<'_>, problems: &mut Problems) {
        self.reading_order().filter_map(|field| (field.read)(table, None).err()).for_each(|problem| problems.add(problem));
    }

    /// Inserts each key before the first entry of `table` that follows it in the section.
    pub(crate) fn write_among(&self, target: &T, mut table: Map<String, Value>) -> Map<String, Value> {
        for (name, value) in self.fields.iter().filter_map(|field| Some((field.name, (field.write)(target)?))) {
            let own_rank = rank(self.keys, name, self.writes_after);
            let index = table.keys().take_while(|other| rank(self.keys, other, self.writes_after) < own_rank).count();
            table.shift_insert(index, name.to_string(), value);
        }
        table
    }

    fn reading_order(&self) -> impl Iterator<Item = &Field<T>> {
        let mut fields: Vec<&Field<T>> = self.fields.iter().collect();
        fields.compact_sort_by_key(|field| rank(self.keys, field.name, self.reads_after));
        fields.into_iter()
    }

    pub fn write(&self, target: &T) -> Map<String, Value> {
        self.write_among(target, Map::new())
    }
}

/// Sorts names by their position in `keys`, but a moved name directly after its predecessor. Unknown names come first.
fn rank(keys: &[Key], name: &str, moves: &[(&str, &str)]) -> (Option<usize>, bool) {
    let predecessor = moves.iter().find(|(moved, _)| *moved == name).map(|(_, predecessor)| *predecessor);
    (keys.iter().position(|key| key.name == predecessor.unwrap_or(name)), predecessor.is_some())
}
