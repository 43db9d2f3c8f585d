//! What quorate's own crates share. It is not offered, and may change in any release.

pub use crate::additions::{FindingAdditions, HasAdditions, OutcomeAdditions};
pub use crate::trace::programs::{ProgramDetails, sent_message, stated_fact};
