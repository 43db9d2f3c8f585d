//! Joins lists at compile time, such as the fields of groups of options.

use super::Field;

/// The number of fields in all lists.
pub const fn count_fields(lists: &[&[Field]]) -> usize {
    count_items(lists)
}

/// Joins lists of fields at compile time.
pub const fn join_fields<const COUNT: usize>(lists: &[&[Field]]) -> [Field; COUNT] {
    join_items(lists, Field::flag("", false, ""))
}

pub(crate) const fn count_items<T>(lists: &[&[T]]) -> usize {
    let (mut count, mut index) = (0, 0);
    while index < lists.len() {
        count += lists[index].len();
        index += 1;
    }
    count
}

/// `blank` fills the array before the items do.
pub(crate) const fn join_items<T: Copy, const COUNT: usize>(lists: &[&[T]], blank: T) -> [T; COUNT] {
    let mut joined = [blank; COUNT];
    let (mut start, mut index) = (0, 0);
    while index < lists.len() {
        joined.split_at_mut(start).1.split_at_mut(lists[index].len()).0.copy_from_slice(lists[index]);
        start += lists[index].len();
        index += 1;
    }
    joined
}
