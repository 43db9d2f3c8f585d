//! The encodings and fields of standard types and of the engine's ids.

use super::{FieldVisitor, Sink, Wire};
use crate::base::collections::{ChunkMap, ChunkSet};
use crate::base::datum::Datum;
use crate::base::falsify::ListEdit;
use crate::base::id::{NodeId, OpId, UpdateId};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;

/// Expands to [`Wire::wire_copy`] for a type that is always `Clone`.
macro_rules! copy_by_cloning {
    () => {
        #[inline]
        fn wire_copy(&self) -> Option<Box<Self>> {
            Some(Box::new(Clone::clone(self)))
        }
    };
}

impl Wire for () {
    fn encode(&self, _: &mut impl Sink) {}

    copy_by_cloning!();
}

impl Wire for bool {
    fn encode(&self, sink: &mut impl Sink) {
        sink.u8(u8::from(*self));
    }

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor) {
        visitor.name(if *self { "true" } else { "false" });
        visitor.datum(&|| Datum::Bool(*self));
        *self ^= visitor.unit_variant(usize::from(*self), 2).is_some();
    }

    copy_by_cloning!();
}

/// Implements [`Wire`] for integer types through the [`Sink`] method of the same name.
macro_rules! encode_integers {
    ($($integer:ident),*) => {
        $(impl Wire for $integer {
            #[inline]
            fn encode(&self, sink: &mut impl Sink) {
                sink.$integer(*self);
            }

            fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor) {
                *self = visitor.number((*self).into(), $integer::MIN.into(), $integer::MAX.into()) as $integer;
            }

            copy_by_cloning!();
        })*
    };
}

encode_integers!(u8, u32, u64, i64);

impl Wire for NodeId {
    #[inline]
    fn encode(&self, sink: &mut impl Sink) {
        sink.u32(self.0);
    }

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor) {
        *self = visitor.node(*self);
    }

    copy_by_cloning!();
}

impl Wire for OpId {
    #[inline]
    fn encode(&self, sink: &mut impl Sink) {
        sink.operation_id(*self);
    }

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor) {
        visitor.name("OpId");
        self.0.wire_fields(visitor);
    }

    copy_by_cloning!();
}

impl Wire for UpdateId {
    #[inline]
    fn encode(&self, sink: &mut impl Sink) {
        self.origin.encode(sink);
        sink.u32(self.number);
    }

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor) {
        visitor.name("Update");
        visitor.fields(&["origin", "number"], &mut [&mut self.origin, &mut self.number]);
    }

    copy_by_cloning!();
}

impl Wire for str {
    fn encode(&self, sink: &mut impl Sink) {
        sink.bytes(self.as_bytes());
    }
}

impl Wire for String {
    fn encode(&self, sink: &mut impl Sink) {
        self.as_str().encode(sink);
    }

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor) {
        visitor.word(self);
        visitor.datum(&|| Datum::Text(self.clone()));
        match visitor.unit_variant(0, 3) {
            Some(1) => self.push('x'),
            Some(_) => _ = self.pop(),
            None => {}
        }
    }

    copy_by_cloning!();
}

impl<T: Wire> Wire for Option<T> {
    fn encode(&self, sink: &mut impl Sink) {
        sink.u8(u8::from(self.is_some()));
        if let Some(value) = self {
            value.encode(sink);
        }
    }

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor)
    where
        Self: 'static,
    {
        visitor.name(if self.is_some() { "Some" } else { "None" });
        match self {
            Some(_) if visitor.unit_variant(1, 1).is_some() => *self = None,
            Some(value) => visitor.fields(&[""], &mut [value]),
            None => visitor.datum(&|| Datum::Null),
        }
    }

    fn wire_copy(&self) -> Option<Box<Self>> {
        Some(Box::new(match self {
            Some(value) => Some(*value.wire_copy()?),
            None => None,
        }))
    }
}

impl<T: Wire + ?Sized> Wire for &T {
    fn encode(&self, sink: &mut impl Sink) {
        (**self).encode(sink);
    }

    copy_by_cloning!();
}

impl<T: Wire + ?Sized> Wire for Box<T> {
    fn encode(&self, sink: &mut impl Sink) {
        (**self).encode(sink);
    }

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor)
    where
        Self: 'static,
    {
        T::wire_fields(self, visitor);
    }

    fn wire_copy(&self) -> Option<Box<Self>> {
        T::wire_copy(self).map(Box::new)
    }
}

impl<T: Wire + ?Sized> Wire for Rc<T> {
    fn encode(&self, sink: &mut impl Sink) {
        (**self).encode(sink);
    }

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor)
    where
        Self: 'static,
    {
        let Some(mut value) = T::wire_copy(self) else { return };
        T::wire_fields(&mut value, visitor);
        if visitor.has_changed() {
            *self = value.into();
        }
    }

    copy_by_cloning!();
}

/// Expands to [`Wire::encode`] for a collection: the number of items, followed by the items.
macro_rules! encode_items {
    () => {
        fn encode(&self, sink: &mut impl Sink) {
            sink.u32(self.len() as u32);
            self.iter().for_each(|item| item.encode(sink));
        }
    };
}

fn copy_items<'a, T: Wire + 'a>(items: impl Iterator<Item = &'a T>) -> Option<Vec<T>> {
    let mut copies = Vec::new();
    for item in items {
        copies.push(*item.wire_copy()?);
    }
    Some(copies)
}

impl<T: Wire> Wire for [T] {
    encode_items!();

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor)
    where
        Self: 'static,
    {
        match visitor.list(self.len(), '[') {
            ListEdit::Read => {
                for item in self {
                    visitor.entry(None, item);
                }
            }
            ListEdit::Visit(index) => visitor.item(index, &mut self[index]),
            _ => {}
        }
    }

    fn wire_copy(&self) -> Option<Box<Self>> {
        Some(copy_items(self.iter())?.into())
    }
}

macro_rules! encode_sequences {
    ($($sequence:ident),*) => {
        $(impl<T: Wire> Wire for $sequence<T> {
            encode_items!();

            fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor)
            where
                Self: 'static,
            {
                match visitor.list(self.len(), '[') {
                    ListEdit::Keep => {}
                    ListEdit::Read => {
                        for item in self {
                            visitor.entry(None, item);
                        }
                    }
                    ListEdit::Visit(index) => visitor.item(index, &mut self[index]),
                    ListEdit::Drop(index) => _ = self.remove(index),
                    ListEdit::Repeat(index) => {
                        let Some(copy) = self[index].wire_copy() else { return };
                        self.insert(index + 1, *copy);
                        visitor.item(index + 1, &mut self[index + 1]);
                    }
                    ListEdit::Clear => self.clear(),
                }
            }

            fn wire_copy(&self) -> Option<Box<Self>> {
                Some(Box::new(copy_items(self.iter())?.into()))
            }
        })*
    };
}

encode_sequences!(Vec, VecDeque);

/// A predicate for `retain` that drops the item at `index`.
fn all_except(index: usize) -> impl FnMut() -> bool {
    let mut positions = 0..;
    move || positions.next() != Some(index)
}

// These implementations do not require `Ord`, without which no key can be added, and a B-tree cannot remove one.

/// Implements [`Wire`] for a set and a map. With `$retain`, a liar can drop an entry.
macro_rules! encode_set_and_map {
    ($set:ident, $map:ident $(, $retain:ident)?) => {
        impl<T: Wire> Wire for $set<T> {
            encode_items!();

            fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor)
            where
                Self: 'static,
            {
                match visitor.list(self.len(), '{') {
                    ListEdit::Read => {
                        for item in &*self {
                            let Some(mut item) = item.wire_copy() else { return };
                            visitor.entry(None, &mut *item);
                        }
                    }
                    $(ListEdit::Drop(index) => {
                        let mut keeps_next = all_except(index);
                        self.$retain(|_| keeps_next());
                    })?
                    ListEdit::Clear => self.clear(),
                    _ => {}
                }
            }
        }

        impl<K: Wire, V: Wire> Wire for $map<K, V> {
            encode_items!();

            fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor)
            where
                Self: 'static,
            {
                match visitor.list(self.len(), '{') {
                    ListEdit::Read => {
                        for (key, value) in self {
                            let Some(mut key) = key.wire_copy() else { return };
                            visitor.entry(Some(&mut *key), value);
                        }
                    }
                    ListEdit::Visit(index) => {
                        visitor.item(index, self.values_mut().nth(index).expect("the index is below the length"));
                    }
                    $(ListEdit::Drop(index) => {
                        let mut keeps_next = all_except(index);
                        self.$retain(|_, _| keeps_next());
                    })?
                    ListEdit::Clear => self.clear(),
                    _ => {}
                }
            }
        }
    };
}

encode_set_and_map!(BTreeSet, BTreeMap);
encode_set_and_map!(ChunkSet, ChunkMap, retain);

macro_rules! encode_tuples {
    ($(($($field:ident $index:tt),*)),*) => {
        $(impl<$($field: Wire),*> Wire for ($($field),*) {
            fn encode(&self, sink: &mut impl Sink) {
                $(self.$index.encode(sink);)*
            }

            fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor)
            where
                Self: 'static,
            {
                visitor.fields(&[$(stringify!($index)),*], &mut [$(&mut self.$index),*]);
            }

            fn wire_copy(&self) -> Option<Box<Self>> {
                Some(Box::new(($(*self.$index.wire_copy()?),*)))
            }
        })*
    };
}

encode_tuples!((A 0, B 1), (A 0, B 1, C 2));
