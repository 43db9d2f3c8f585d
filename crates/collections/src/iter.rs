//! The iterators of maps and sets. All run in the order of the keys, from both ends.

use crate::chunks::{Borrowed, Mutable, Owned};

/// Walks over a part of one chunk, whole chunks, and a part of another. `Flatten` cannot start within a chunk, and is more code.
#[derive(Clone)]
pub(crate) struct Walk<I, C> {
    pub(crate) front: I,
    pub(crate) middle: C,
    pub(crate) back: I,
}

impl<I, C> Walk<I, C>
where
    I: DoubleEndedIterator + ExactSizeIterator,
    C: DoubleEndedIterator<Item: IntoIterator<IntoIter = I>> + ExactSizeIterator,
{
    #[inline]
    fn next(&mut self) -> Option<I::Item> {
        if self.front.len() == 0 {
            match self.middle.next() {
                Some(chunk) => self.front = chunk.into_iter(),
                None => return self.back.next(),
            }
        }
        self.front.next()
    }

    #[inline]
    fn next_back(&mut self) -> Option<I::Item> {
        if self.back.len() == 0 {
            match self.middle.next_back() {
                Some(chunk) => self.back = chunk.into_iter(),
                None => return self.front.next_back(),
            }
        }
        self.back.next_back()
    }

    /// Exact for a map of one chunk, except while it is borrowed mutably.
    fn size_hint(&self) -> (usize, Option<usize>) {
        let at_ends = self.front.len() + self.back.len();
        (at_ends, if self.middle.len() == 0 { Some(at_ends) } else { None })
    }
}

/// Declares an iterator that yields a part of each entry. Its items are `ascending`, or in `any` order.
macro_rules! iterator {
    ($name:ident<$($life:lifetime,)? K, V>($walk:ty) -> $item:ty, $order:ident, |$entry:pat_param| $part:expr) => {
        pub struct $name<$($life,)? K, V>(pub(crate) $walk);

        impl<$($life,)? K, V> Iterator for $name<$($life,)? K, V> {
            type Item = $item;

            #[inline]
            fn next(&mut self) -> Option<$item> {
                let $entry = self.0.next()?;
                Some($part)
            }

            fn size_hint(&self) -> (usize, Option<usize>) {
                self.0.size_hint()
            }

            fn last(mut self) -> Option<$item> {
                self.next_back()
            }

            iterator!($order $item);
        }

        impl<$($life,)? K, V> DoubleEndedIterator for $name<$($life,)? K, V> {
            #[inline]
            fn next_back(&mut self) -> Option<$item> {
                let $entry = self.0.next_back()?;
                Some($part)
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

iterator!(Iter<'a, K, V>(Borrowed<'a, (K, V)>) -> (&'a K, &'a V), ascending, |(key, value)| (key, value));
iterator!(Keys<'a, K, V>(Borrowed<'a, (K, V)>) -> &'a K, ascending, |(key, _)| key);
iterator!(Values<'a, K, V>(Borrowed<'a, (K, V)>) -> &'a V, any, |(_, value)| value);
iterator!(IterMut<'a, K, V>(Mutable<'a, (K, V)>) -> (&'a K, &'a mut V), ascending, |(key, value)| (key, value));
iterator!(ValuesMut<'a, K, V>(Mutable<'a, (K, V)>) -> &'a mut V, any, |(_, value)| value);
iterator!(IntoIter<K, V>(Owned<(K, V)>) -> (K, V), ascending, |entry| entry);
iterator!(IntoKeys<K, V>(Owned<(K, V)>) -> K, ascending, |(key, _)| key);
iterator!(IntoValues<K, V>(Owned<(K, V)>) -> V, any, |(_, value)| value);

/// A derive would ask for keys and values that can be cloned.
macro_rules! clone_borrowed {
    ($($name:ident),*) => {$(
        impl<K, V> Clone for $name<'_, K, V> {
            fn clone(&self) -> Self {
                $name(self.0.clone())
            }
        }
    )*};
}

clone_borrowed!(Iter, Keys, Values);
