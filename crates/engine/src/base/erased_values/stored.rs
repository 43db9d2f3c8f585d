//! Where a type-erased value lives. Small plain data is stored inline, which needs no allocation. Any other value is
//! reference-counted, so that a copy (for a broadcast, a trace or an explored state) is cheap whatever the value holds.

use smallbox::SmallBox;
use std::ops::Deref;
use std::rc::Rc;

/// Room for most facts and records.
type InlineSpace = [u64; 5];

/// A trait object of type `D`.
pub(crate) enum Stored<D: ?Sized> {
    Inline(SmallBox<D, InlineSpace>),
    Shared(Rc<D>),
}

/// A value that needs no drop owns no memory, so cloning it costs no more than sharing it.
pub(crate) const fn is_stored_inline<T>() -> bool {
    !std::mem::needs_drop::<T>() && size_of::<T>() <= size_of::<InlineSpace>() && align_of::<T>() <= align_of::<InlineSpace>()
}

/// Stores a value of the given type. This is a macro, because a function cannot be generic over the coercion to a trait object.
macro_rules! store {
    ($value:ident: $type:ty) => {
        if const { $crate::base::erased_values::stored::is_stored_inline::<$type>() } {
            Stored::Inline(smallbox::smallbox!($value))
        } else {
            Stored::Shared(std::rc::Rc::new($value))
        }
    };
}
pub(crate) use store;

/// `Clone` for a trait object.
pub(crate) trait CloneStored {
    fn clone_stored(&self) -> Stored<Self>;
}

impl<D: ?Sized + CloneStored> Clone for Stored<D> {
    #[inline]
    fn clone(&self) -> Stored<D> {
        match self {
            Stored::Inline(value) => D::clone_stored(value),
            Stored::Shared(value) => Stored::Shared(Rc::clone(value)),
        }
    }
}

impl<D: ?Sized> Deref for Stored<D> {
    type Target = D;

    #[inline]
    fn deref(&self) -> &D {
        match self {
            Stored::Inline(value) => value,
            Stored::Shared(value) => value,
        }
    }
}
