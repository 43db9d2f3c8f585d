//! The tricks that released signatures force. Each file names the released item, and hides its trick behind typed functions.

mod behaviour;
pub(crate) mod setup;
