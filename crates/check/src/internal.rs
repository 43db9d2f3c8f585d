//! Shared with the other crates of quorate. Not offered to users: any release may change it.

pub use crate::compat::evidence::rename_process;
pub use crate::linearizable::refute::observes_unwritten_zero;
