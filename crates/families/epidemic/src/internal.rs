//! What quorate's own crates share. It is not offered, and may change in any release.

pub use crate::costs::{
    Allowance, Neighbours, RepeatAudit, RoundAudit, closed_form_of_rounds, is_enabled, require, starts_handler,
};
