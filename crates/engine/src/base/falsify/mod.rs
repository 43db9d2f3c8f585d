//! Lies about single fields, for [`crate::fault::Behaviour::Falsifying`]. Each part of a message hands its fields to a
//! [`FieldVisitor`]. [`liar`] follows one random path to a field and changes it, and [`search`] finds values to swap in.
//!
//! The code that is compiled for each type only lists fields and applies edits. All decisions are in code that is not generic.

mod liar;
mod search;
mod text;

use crate::base::datum::Datum;
use crate::base::id::NodeId;
use crate::base::signature::Forger;
use crate::base::wire::Wire;
pub(crate) use liar::falsify;
use std::any::Any;
use std::fmt::Debug;
use std::marker::PhantomData;
use std::ops::Deref;

/// Receives the fields of a value from [`Wire::wire_fields`], and may change one.
pub trait FieldVisitor {
    /// Names the struct or the variant, before its fields.
    fn name(&mut self, _name: &'static str) {}

    /// Like [`FieldVisitor::name`], if the type is an enum.
    fn variant_name(&mut self, name: &'static str) {
        self.name(name);
    }

    /// Gives the whole value to the tables of events. It replaces what earlier calls have told them.
    fn datum(&mut self, _read: &dyn Fn() -> Datum) {}

    /// Gives the ids of the operations in a shared value that lists no fields.
    fn operation_ids(&mut self, _read: &dyn Fn() -> Vec<crate::base::id::OpId>) {}

    /// Visits the fields of a struct or of a variant. `names` has one name for each; that of a wrapper's only field is empty.
    fn fields(&mut self, names: &[&'static str], fields: &mut [&mut dyn WireField]);

    /// May choose another of an enum's `count` variants without data. `current` is `count` for a variant with data.
    fn unit_variant(&mut self, _current: usize, _count: usize) -> Option<usize> {
        None
    }

    /// Returns the value that a number must take.
    fn number(&mut self, value: i128, _min: i128, _max: i128) -> i128 {
        value
    }

    fn node(&mut self, node: NodeId) -> NodeId {
        self.name("NodeId");
        NodeId(self.number(node.0.into(), 0, u32::MAX.into()) as u32)
    }

    /// Shows a value that has no fields, such as a hash. Its `Debug` text must be one word, or a quoted text.
    fn word(&mut self, _value: &dyn Debug) {}

    /// Chooses what happens to a collection, whose text begins with `open`. The collection ignores an edit that it cannot make.
    fn list(&mut self, length: usize, open: char) -> ListEdit;

    /// Visits the item that [`ListEdit::Visit`] names, or the copy that [`ListEdit::Repeat`] has added.
    fn item(&mut self, _index: usize, _item: &mut dyn WireField) {}

    /// Visits each item after [`ListEdit::Read`]. Keys, and the items of a set, are copies.
    fn entry(&mut self, _key: Option<&mut dyn WireField>, _item: &mut dyn WireField) {}

    /// Visits a copy of a signed part. Returns the keys with which to sign the copy, if it may have changed.
    fn signed(&mut self, signers: Signers<'_>, content: &mut dyn SignedField) -> Option<&Forger<'_>>;

    fn has_changed(&self) -> bool {
        false
    }
}

/// A field of any type that has a wire encoding.
pub trait WireField: Any {
    fn accept(&mut self, visitor: &mut dyn FieldVisitor);

    /// Exchanges the two values, if they have the same type.
    fn exchange(&mut self, other: &mut dyn Any);
}

impl<T: Wire + 'static> WireField for T {
    fn accept(&mut self, visitor: &mut dyn FieldVisitor) {
        self.wire_fields(visitor);
    }

    fn exchange(&mut self, other: &mut dyn Any) {
        if let Some(other) = other.downcast_mut() {
            std::mem::swap(self, other);
        }
    }
}

/// The content of a signed part.
pub trait SignedField: WireField {
    fn content_digest(&self) -> u64;
}

impl<T: Wire + 'static> SignedField for T {
    fn content_digest(&self) -> u64 {
        self.wire_digest()
    }
}

/// A change to a collection. The numbers are indices of items.
#[derive(Clone, Copy, Debug)]
pub enum ListEdit {
    Keep,
    Read,
    Visit(usize),
    Drop(usize),
    Repeat(usize),
    Clear,
}

/// The signer of a [`crate::Signed`] value, or those of a [`crate::Certificate`].
pub enum Signers<'a> {
    One(&'a mut NodeId),
    Many(&'a mut Vec<NodeId>),
}

/// Visits the content of the shared part `P`, and replaces the part if the content changes. Only the constructors of such parts
/// require `T: Wire`, so they store this function.
pub(crate) type VisitShared<P, T> = for<'x> fn(&mut P, &mut dyn FieldVisitor, IsStatic<'x, T>);

/// An argument that proves `T: 'static`: only the caller of a [`VisitShared`] knows that, and the constructor does not.
pub(crate) type IsStatic<'x, T> = PhantomData<&'static &'x T>;

/// Lets the derives write one [`Wire::wire_copy`] for all types: unless `T` is `Clone`, `Copier(value).copy()` falls back to the
/// method of `NoCopier`.
pub struct Copier<'a, T: ?Sized>(pub &'a T);

impl<T: Clone> Copier<'_, T> {
    #[inline]
    pub fn copy(&self) -> Option<Box<T>> {
        Some(Box::new(self.0.clone()))
    }
}

impl<T: ?Sized> Deref for Copier<'_, T> {
    type Target = NoCopier;

    fn deref(&self) -> &NoCopier {
        &NoCopier
    }
}

pub struct NoCopier;

impl NoCopier {
    pub fn copy<T: ?Sized>(&self) -> Option<Box<T>> {
        None
    }
}
