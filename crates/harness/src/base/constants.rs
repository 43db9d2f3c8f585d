//! Compares names and joins lists at compile time.

/// Compares strings in a const context, where `==` is not available.
pub const fn const_str_eq(left: &str, right: &str) -> bool {
    let (left, right) = (left.as_bytes(), right.as_bytes());
    let mut index = 0;
    while index < left.len() && index < right.len() && left[index] == right[index] {
        index += 1;
    }
    index == left.len() && index == right.len()
}

/// A list with padding, because the length of an array cannot depend on a type parameter.
pub struct ConstList<T, const CAPACITY: usize = 40> {
    items: [T; CAPACITY],
    len: usize,
}

impl<T: Copy, const CAPACITY: usize> ConstList<T, CAPACITY> {
    pub(crate) const fn new(padding: T) -> Self {
        ConstList { items: [padding; CAPACITY], len: 0 }
    }

    pub(crate) const fn push(&mut self, item: T) {
        assert!(self.len < CAPACITY, "a protocol has at most 40 checks, and a check has at most 40 kinds of cases");
        self.items[self.len] = item;
        self.len += 1;
    }

    pub(crate) const fn extend(&mut self, items: &[T]) {
        let mut index = 0;
        while index < items.len() {
            self.push(items[index]);
            index += 1;
        }
    }

    pub const fn as_slice(&self) -> &[T] {
        self.items.split_at(self.len).0
    }
}
