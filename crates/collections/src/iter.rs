//! The iterators of maps and sets. All run in the order of the keys, from both ends.

use crate::entries::{Entries, Pair};
use crate::walk::{Drain, Walk};
use std::marker::PhantomData;
use std::ptr;

/// Declares an iterator that yields a part of each entry. Its items are `ascending`, or in `any` order.
///
/// Invariant: the walk is over the chunks of an `Entries<K, V>`, which the iterator borrows or owns as its `PhantomData` says.
macro_rules! iterator {
    ($name:ident<$($life:lifetime,)? K, V>($walk:ty, $access:ty) -> $item:ty, $order:ident, |$pair:ident| $part:expr) => {
        pub struct $name<$($life,)? K, V>(pub(crate) $walk, pub(crate) PhantomData<$access>);

        impl<$($life,)? K, V> Iterator for $name<$($life,)? K, V> {
            type Item = $item;

            #[inline]
            fn next(&mut self) -> Option<$item> {
                let $pair = self.0.next(Entries::<K, V>::PAIR_BYTES)?.as_ptr() as *mut Pair<K, V>;
                // SAFETY: the walk gives the address of each pair once.
                Some(unsafe { $part })
            }

            fn size_hint(&self) -> (usize, Option<usize>) {
                self.0.size_hint(Entries::<K, V>::PAIR_BYTES)
            }

            fn last(mut self) -> Option<$item> {
                self.next_back()
            }

            iterator!($order $item);
        }

        impl<$($life,)? K, V> DoubleEndedIterator for $name<$($life,)? K, V> {
            #[inline]
            fn next_back(&mut self) -> Option<$item> {
                let $pair = self.0.next_back(Entries::<K, V>::PAIR_BYTES)?.as_ptr() as *mut Pair<K, V>;
                // SAFETY: the walk gives the address of each pair once.
                Some(unsafe { $part })
            }
        }
    };
    (any $item:ty) => {};
    (ascending $item:ty) => {
        fn min(mut self) -> Option<$item> {
            self.next()
        }

        fn max(mut self) -> Option<$item> {
            self.next_back()
        }
    };
}

iterator!(Iter<'a, K, V>(Walk<'a>, &'a (K, V)) -> (&'a K, &'a V), ascending, |pair| (&(*pair).0, &(*pair).1));
iterator!(Keys<'a, K, V>(Walk<'a>, &'a (K, V)) -> &'a K, ascending, |pair| &(*pair).0);
iterator!(Values<'a, K, V>(Walk<'a>, &'a (K, V)) -> &'a V, any, |pair| &(*pair).1);
iterator!(IterMut<'a, K, V>(Walk<'a>, &'a mut (K, V)) -> (&'a K, &'a mut V), ascending, |pair| (&(*pair).0, &mut (*pair).1));
iterator!(ValuesMut<'a, K, V>(Walk<'a>, &'a mut (K, V)) -> &'a mut V, any, |pair| &mut (*pair).1);
iterator!(IntoIter<K, V>(Drain, (K, V)) -> (K, V), ascending, |pair| (ptr::read(&(*pair).0), ptr::read(&(*pair).1)));
iterator!(IntoKeys<K, V>(Drain, (K, V)) -> K, ascending, |pair| ptr::read(pair).0);
iterator!(IntoValues<K, V>(Drain, (K, V)) -> V, any, |pair| ptr::read(pair).1);

/// A derive would ask for keys and values that can be cloned.
macro_rules! clone_borrowed {
    ($($name:ident),*) => {$(
        impl<K, V> Clone for $name<'_, K, V> {
            fn clone(&self) -> Self {
                $name(self.0.clone(), PhantomData)
            }
        }
    )*};
}

clone_borrowed!(Iter, Keys, Values);
