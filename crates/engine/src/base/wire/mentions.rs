//! Finds the operations that the fields of a message name.

use super::fields::DEPTH_MAX;
use super::{FieldVisitor, Sink, Wire, WireField};
use crate::base::falsify::{ListEdit, SignedField, Signers};
use crate::base::id::OpId;
use crate::base::signature::Forger;

/// Bounds the work for messages that share large contents.
const FIELDS_MAX: usize = 100_000;

/// Reads the encoding, which lacks shared and signed parts, and the fields, which a hand-written [`Wire`] may not list.
pub(crate) fn mentioned_operations(message: &mut (impl Wire + 'static)) -> Vec<OpId> {
    let mut finder = Finder::default();
    message.encode(&mut finder);
    finder.visit(message);
    finder.operations
}

pub(super) fn encoded_operations(value: &impl Wire) -> Vec<OpId> {
    let mut finder = Finder::default();
    value.encode(&mut finder);
    finder.operations
}

#[derive(Default)]
struct Finder {
    operations: Vec<OpId>,
    is_in_operation_id: bool,
    depth: usize,
    field_count: usize,
}

impl Finder {
    fn visit(&mut self, field: &mut dyn WireField) {
        if self.depth < DEPTH_MAX && self.field_count < FIELDS_MAX {
            self.field_count += 1;
            self.depth += 1;
            field.accept(self);
            self.depth -= 1;
        }
    }
}

impl Sink for Finder {
    fn u8(&mut self, _: u8) {}
    fn u32(&mut self, _: u32) {}
    fn u64(&mut self, _: u64) {}
    fn bytes(&mut self, _: &[u8]) {}
    fn add_size_and_digest(&mut self, _: u64, _: u64) {}

    fn operation_id(&mut self, operation: OpId) {
        self.operations.push(operation);
    }
}

impl FieldVisitor for Finder {
    fn operation_ids(&mut self, read: &dyn Fn() -> Vec<OpId>) {
        self.operations.extend(read());
    }

    fn name(&mut self, name: &'static str) {
        self.is_in_operation_id = name == "OpId";
    }

    fn fields(&mut self, _: &[&'static str], fields: &mut [&mut dyn WireField]) {
        self.is_in_operation_id = false;
        fields.iter_mut().for_each(|field| self.visit(*field));
    }

    fn number(&mut self, value: i128, _: i128, _: i128) -> i128 {
        if std::mem::take(&mut self.is_in_operation_id) {
            self.operations.push(OpId(value as u32));
        }
        value
    }

    fn list(&mut self, _: usize, _: char) -> ListEdit {
        ListEdit::Read
    }

    fn entry(&mut self, key: Option<&mut dyn WireField>, item: &mut dyn WireField) {
        key.into_iter().for_each(|key| self.visit(key));
        self.visit(item);
    }

    fn signed(&mut self, _: Signers<'_>, content: &mut dyn SignedField) -> Option<&Forger<'_>> {
        self.visit(content);
        None
    }
}
