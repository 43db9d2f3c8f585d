//! Finds a field in a copy of another message, and swaps it with the field that a liar falsifies.

use super::{FieldVisitor, ListEdit, SignedField, Signers, WireField};
use crate::base::random::{Draw, mix};
use crate::base::signature::Forger;
use std::any::Any;

/// The number of fields after which the search of one message ends.
const VISITS_MAX: u32 = 200;

/// Stands for each item of a collection in a path.
pub(super) const ITEM: &str = "[]";

/// A sequence of random choices.
pub(super) struct Choices(pub(super) u64);

impl Choices {
    pub(super) fn next(&mut self) -> u64 {
        self.0 = mix(self.0, 1);
        self.0
    }

    pub(super) fn below(&mut self, count: usize) -> usize {
        Draw(self.next()).below(count as u64) as usize
    }

    pub(super) fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }
}

/// What a field must share with the target, besides the type.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Likeness {
    Path,
    Name,
    TypeOnly,
}

pub(super) struct Search<'a> {
    pub(super) target: &'a mut dyn WireField,
    pub(super) target_path: &'a [&'static str],
    pub(super) likeness: Likeness,
    pub(super) choices: &'a mut Choices,
    pub(super) path: Vec<&'static str>,
    pub(super) visit_count: u32,
    pub(super) has_swapped: bool,
}

impl Search<'_> {
    fn visit(&mut self, name: &'static str, field: &mut dyn WireField) {
        if self.has_swapped || self.visit_count == VISITS_MAX {
            return;
        }
        self.visit_count += 1;
        let depth = self.path.len();
        self.path.extend((!name.is_empty()).then_some(name));
        let is_alike = match self.likeness {
            Likeness::Path => self.path == self.target_path,
            Likeness::Name => self.path.last() == self.target_path.last(),
            Likeness::TypeOnly => true,
        };
        if is_alike && (field as &dyn Any).type_id() == (self.target as &dyn Any).type_id() {
            self.target.exchange(field);
            self.has_swapped = true;
        } else {
            field.accept(self);
        }
        self.path.truncate(depth);
    }
}

impl FieldVisitor for Search<'_> {
    fn fields(&mut self, names: &[&'static str], fields: &mut [&mut dyn WireField]) {
        let first = self.choices.below(fields.len().max(1));
        for index in (first..fields.len()).chain(0..first) {
            self.visit(names[index], fields[index]);
        }
    }

    fn list(&mut self, length: usize, _: char) -> ListEdit {
        if length == 0 { ListEdit::Keep } else { ListEdit::Visit(self.choices.below(length)) }
    }

    fn item(&mut self, _: usize, item: &mut dyn WireField) {
        self.visit(ITEM, item);
    }

    fn signed(&mut self, _: Signers<'_>, content: &mut dyn SignedField) -> Option<&Forger<'_>> {
        self.visit("", content);
        None
    }
}
