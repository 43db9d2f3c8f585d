//! Shared with the other crates of quorate. Not offered to users: any release may change it.

pub use crate::trace::programs::{ProgramDetails, sent_message, stated_fact};
