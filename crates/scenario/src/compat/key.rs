//! [`Key`] is exhaustive, so its type and its second default are looked up by its texts.

use crate::text::schema::Key;
use crate::text::schema::improved::{IMPROVED_KEYS, ImprovedKey};
use crate::text::schema::types::{ALL, CHOICES, Type, table};

impl Key {
    pub(crate) fn improved(&self) -> Option<&'static ImprovedKey> {
        IMPROVED_KEYS.iter().find(|improved| (improved.key.name, improved.key.doc) == (self.name, self.doc))
    }

    pub fn value_type(&self) -> Type {
        ALL.iter().chain(CHOICES).copied().find(|listed| listed.text == self.takes).unwrap_or(table(self.takes))
    }
}
