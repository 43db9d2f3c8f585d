//! The modules that users import from: the prelude, the adapter for libraries, and the names for the derives.

#[doc(hidden)]
pub mod derived;
pub mod library;
pub mod prelude;
