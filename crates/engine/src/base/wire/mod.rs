//! The wire encoding, which determines byte counts and run digests. There is no decoder, because messages are passed as values.

#![warn(missing_docs)]

#[allow(missing_docs, reason = "only the derives use it")]
pub mod fields;
pub(crate) mod mentions;
mod standard;

use crate::base::falsify::{IsStatic, VisitShared};
use crate::base::random::Hasher64;
use std::fmt::{Debug, Formatter};
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;
use std::ops::Deref;
use std::rc::Rc;

pub use crate::base::datum::Datum;
pub use crate::base::falsify::{Copier, FieldVisitor, ListEdit, WireField};

/// A value with a canonical, portable encoding: two values are equal if and only if their encodings are equal.
#[diagnostic::on_unimplemented(
    message = "`{Self}` has no wire encoding, which messages, records, requests and responses need",
    note = "for your own types, add `#[derive(Wire)]`",
    note = "the supported integers are `u8`, `u32`, `u64` and `i64`; the size of `usize` differs between machines",
    note = "for collections, use `Vec`, `BTreeMap` or `BTreeSet`; hash maps and hash sets have no fixed order"
)]
pub trait Wire {
    /// Writes the encoding. Integers are little-endian, sequences start with a length, and enum variants with a tag byte.
    fn encode(&self, sink: &mut impl Sink);

    /// The length of the encoding in bytes.
    ///
    /// ```
    /// # use quorate_engine::Wire;
    /// assert_eq!((4_u32, 7_u64).wire_len(), 4 + 8);
    /// // An option begins with a tag byte.
    /// assert_eq!((None::<u64>.wire_len(), Some(7_u64).wire_len()), (1, 1 + 8));
    /// ```
    fn wire_len(&self) -> u64 {
        let mut length = ByteCounter(0);
        self.encode(&mut length);
        length.0
    }

    /// A 64-bit digest of the encoding, the same on every platform. It detects accidental differences; it is not cryptographic.
    ///
    /// ```
    /// # use quorate_engine::Wire;
    /// # use std::collections::BTreeSet;
    /// // Replicas that have added the same elements in different orders have equal sets, but different lists.
    /// assert_eq!(BTreeSet::from([1_u64, 2]).wire_digest(), BTreeSet::from([2_u64, 1]).wire_digest());
    /// assert_ne!(vec![1_u64, 2].wire_digest(), vec![2_u64, 1].wire_digest());
    /// ```
    fn wire_digest(&self) -> u64 {
        digest_and_value_count(self).0
    }

    /// The number of clients' values in the encoding; see [`Sink::count_values`].
    fn value_count(&self) -> u64 {
        let mut count = ValueCounter(0);
        self.encode(&mut count);
        count.0
    }

    /// Hands the encoded fields to a trace, or to a [falsifying](crate::fault::Behaviour::Falsifying) node, which may change one.
    /// The derives write this method. By default a value has no fields, so that liars can only swap it for one that they have seen.
    ///
    /// ```
    /// # use quorate_engine::wire::{FieldVisitor, Sink, Wire};
    /// #[derive(Clone)]
    /// struct Put { key: u32, value: u64 }
    ///
    /// impl Wire for Put {
    ///     fn encode(&self, sink: &mut impl Sink) {
    ///         (self.key, self.value).encode(sink);
    ///     }
    ///
    ///     fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor) {
    ///         visitor.name("Put");
    ///         visitor.fields(&["key", "value"], &mut [&mut self.key, &mut self.value]);
    ///     }
    ///
    ///     fn wire_copy(&self) -> Option<Box<Put>> {
    ///         Some(Box::new(self.clone()))
    ///     }
    /// }
    /// ```
    fn wire_fields(&mut self, _visitor: &mut dyn FieldVisitor)
    where
        Self: 'static,
    {
    }

    /// A clone, if the type has one. A liar needs it to repeat the value in a list, and to change it in a shared or signed part.
    fn wire_copy(&self) -> Option<Box<Self>> {
        None
    }
}

/// Computes [`Wire::wire_digest`] and [`Wire::value_count`] in one pass.
#[inline]
pub(crate) fn digest_and_value_count(content: &(impl Wire + ?Sized)) -> (u64, u64) {
    let mut sink = EncodingHasher(Hasher64::new(), 0);
    content.encode(&mut sink);
    (sink.0.finish64(), sink.1)
}

/// The size of each value that a client writes. A value is a `u64` in memory and in the encoding, whatever size it counts with.
///
/// ```
/// # use quorate_engine::wire::{Sink, ValueSize, Wire};
/// struct Put { key: u32, value: u64 }
///
/// impl Wire for Put {
///     fn encode(&self, sink: &mut impl Sink) {
///         (self.key, self.value).encode(sink);
///         sink.count_values(1);
///     }
/// }
///
/// assert_eq!(ValueSize::default().wire_len(&Put { key: 1, value: 2 }), 12);
/// assert_eq!(ValueSize::new(1_000).wire_len(&Put { key: 1, value: 2 }), 1_004);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct ValueSize(u32);

impl ValueSize {
    const ENCODED: ValueSize = ValueSize(8);

    /// Values of this many bytes.
    pub const fn new(bytes: u32) -> ValueSize {
        ValueSize(bytes)
    }

    /// The size in bytes.
    pub const fn bytes(self) -> u32 {
        self.0
    }

    /// Whether values count with the eight bytes that they have in the encoding.
    #[inline]
    pub const fn is_default(self) -> bool {
        self.0 == ValueSize::ENCODED.0
    }

    /// The length of `content` in bytes, if each of its values has this size.
    #[inline]
    pub fn wire_len(self, content: &(impl Wire + ?Sized)) -> u64 {
        let length = content.wire_len();
        if self.is_default() { length } else { self.resize(length, content.value_count()) }
    }

    fn resize(self, length: u64, value_count: u64) -> u64 {
        let other_bytes = length.checked_sub(value_count * u64::from(ValueSize::ENCODED.0));
        let other_bytes = other_bytes.unwrap_or_else(|| panic!("an encoding of {length} bytes claims {value_count} values"));
        other_bytes + value_count * u64::from(self.0)
    }
}

impl Default for ValueSize {
    fn default() -> ValueSize {
        ValueSize::ENCODED
    }
}

/// The types of fields that `#[wire(value)]` can mark: a client's value, or an `Option` or `Vec` of such types.
#[diagnostic::on_unimplemented(message = "`#[wire(value)]` needs a `u64`, or an `Option` or `Vec` of it, not `{Self}`")]
pub trait ValueField {
    /// The number of values in the field.
    fn count(&self) -> u64;
}

impl ValueField for u64 {
    #[inline]
    fn count(&self) -> u64 {
        1
    }
}

impl<T: ValueField> ValueField for Option<T> {
    #[inline]
    fn count(&self) -> u64 {
        self.as_ref().map_or(0, T::count)
    }
}

impl<T: ValueField> ValueField for Vec<T> {
    #[inline]
    fn count(&self) -> u64 {
        self.iter().map(T::count).sum()
    }
}

/// Receives an encoding, to count its bytes, hash it, or store it on a simulated disk.
pub trait Sink {
    /// Writes one byte.
    fn u8(&mut self, value: u8);
    /// Writes four bytes.
    fn u32(&mut self, value: u32);
    /// Writes eight bytes.
    fn u64(&mut self, value: u64);
    /// Writes a byte string, prefixed with its length as a `u32`.
    fn bytes(&mut self, value: &[u8]);
    /// Adds a nested value by its cached length and digest, without encoding it again.
    fn add_size_and_digest(&mut self, length: u64, digest: u64);

    /// Declares that `count` of the `u64`s written so far are clients' values, which count with the run's [`ValueSize`].
    #[inline]
    fn count_values(&mut self, _count: u64) {}

    /// Writes the id of a client's operation as four bytes. The bill of a latency follows the messages that have it.
    #[inline]
    fn operation_id(&mut self, operation: crate::base::id::OpId) {
        self.u32(operation.0);
    }

    /// Writes eight bytes in two's complement.
    fn i64(&mut self, value: i64) {
        self.u64(value as u64);
    }
}

/// Counts the bytes of an encoding.
struct ByteCounter(u64);

impl Sink for ByteCounter {
    #[inline]
    fn u8(&mut self, _: u8) {
        self.0 += 1;
    }
    #[inline]
    fn u32(&mut self, _: u32) {
        self.0 += 4;
    }
    #[inline]
    fn u64(&mut self, _: u64) {
        self.0 += 8;
    }
    #[inline]
    fn bytes(&mut self, value: &[u8]) {
        self.0 += 4 + value.len() as u64;
    }
    #[inline]
    fn add_size_and_digest(&mut self, length: u64, _: u64) {
        self.0 += length;
    }
}

/// Counts the values of an encoding.
struct ValueCounter(u64);

impl Sink for ValueCounter {
    #[inline]
    fn u8(&mut self, _: u8) {}
    #[inline]
    fn u32(&mut self, _: u32) {}
    #[inline]
    fn u64(&mut self, _: u64) {}
    #[inline]
    fn bytes(&mut self, _: &[u8]) {}
    #[inline]
    fn add_size_and_digest(&mut self, _: u64, _: u64) {}
    #[inline]
    fn count_values(&mut self, count: u64) {
        self.0 += count;
    }
}

/// Hashes an encoding, and counts its values. The count is not part of the hash.
struct EncodingHasher(Hasher64, u64);

impl Sink for EncodingHasher {
    #[inline]
    fn count_values(&mut self, count: u64) {
        self.1 += count;
    }
    #[inline]
    fn u8(&mut self, value: u8) {
        self.0.write_u64(u64::from(value));
    }
    #[inline]
    fn u32(&mut self, value: u32) {
        self.0.write_u64(u64::from(value));
    }
    #[inline]
    fn u64(&mut self, value: u64) {
        self.0.write_u64(value);
    }
    #[inline]
    fn bytes(&mut self, value: &[u8]) {
        self.0.write_u64(value.len() as u64);
        for chunk in value.chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            self.0.write_u64(u64::from_le_bytes(word));
        }
    }
    #[inline]
    fn add_size_and_digest(&mut self, length: u64, digest: u64) {
        self.0.write_u64(length);
        self.0.write_u64(digest);
    }
}

/// A large immutable part of a message. Clones share it, and its length and digest are computed only once.
pub struct SharedContent<T> {
    shared: Rc<CachedValue<T>>,
}

impl<T: Debug> Debug for SharedContent<T> {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        self.shared.value.fmt(f)
    }
}

/// A value with the length and the digest of its encoding.
struct CachedValue<T> {
    length: u64,
    digest: u64,
    value_count: u64,
    visit: VisitShared<SharedContent<T>, T>,
    value: T,
}

impl<T: Wire> SharedContent<T> {
    /// Computes the length and digest of `value`, and shares it.
    pub fn new(value: T) -> SharedContent<T> {
        let (length, (digest, value_count)) = (value.wire_len(), digest_and_value_count(&value));
        SharedContent { shared: Rc::new(CachedValue { length, digest, value_count, visit: Self::visit, value }) }
    }

    fn visit(&mut self, visitor: &mut dyn FieldVisitor, _: IsStatic<'_, T>) {
        let Some(mut value) = self.shared.value.wire_copy() else {
            return visitor.operation_ids(&|| mentions::encoded_operations(&self.shared.value));
        };
        value.wire_fields(visitor);
        if visitor.has_changed() {
            *self = SharedContent::new(*value);
        }
    }
}

impl<T> SharedContent<T> {
    /// Whether both point to the same allocation, which implies that they are equal.
    #[inline]
    pub fn shares_allocation_with(&self, other: &SharedContent<T>) -> bool {
        Rc::ptr_eq(&self.shared, &other.shared)
    }

    /// The digest of the encoding.
    #[inline]
    pub fn digest(&self) -> u64 {
        self.shared.digest
    }
}

impl<T> Clone for SharedContent<T> {
    #[inline]
    fn clone(&self) -> SharedContent<T> {
        SharedContent { shared: Rc::clone(&self.shared) }
    }
}

impl<T> Deref for SharedContent<T> {
    type Target = T;

    #[inline]
    fn deref(&self) -> &T {
        &self.shared.value
    }
}

impl<T: PartialEq> PartialEq for SharedContent<T> {
    fn eq(&self, other: &SharedContent<T>) -> bool {
        self.shares_allocation_with(other) || (self.digest() == other.digest() && **self == **other)
    }
}

impl<T: Eq> Eq for SharedContent<T> {}

impl<T> Hash for SharedContent<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.shared.length);
        state.write_u64(self.shared.digest);
    }
}

impl<T> Wire for SharedContent<T> {
    #[inline]
    fn encode(&self, sink: &mut impl Sink) {
        sink.add_size_and_digest(self.shared.length, self.shared.digest);
        sink.count_values(self.shared.value_count);
    }

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor)
    where
        Self: 'static,
    {
        (self.shared.visit)(self, visitor, PhantomData);
    }

    fn wire_copy(&self) -> Option<Box<Self>> {
        Some(Box::new(self.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lengths_match_the_encoding() {
        assert_eq!(7u32.wire_len(), 4);
        assert_eq!("abc".wire_len(), 7);
        assert_eq!(Some(7u64).wire_len(), 9);
        assert_eq!(vec![1u32, 2, 3].wire_len(), 16);
    }

    #[test]
    fn shared_content_has_the_length_of_its_value() {
        let text = "the quick brown fox".to_string();
        let content = SharedContent::new(text.clone());
        assert_eq!(content.wire_len(), text.wire_len());
        assert_eq!(content, SharedContent::new(text));
        assert_ne!(content, SharedContent::new("another".to_string()));
    }

    #[test]
    fn digests_distinguish_padding_and_order() {
        assert_ne!("ab".wire_digest(), "ab\0".wire_digest());
        assert_ne!((1u32, 2u32).wire_digest(), (2u32, 1u32).wire_digest());
    }
}
