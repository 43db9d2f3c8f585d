//! The released `Context::report_backlog` cannot say that its option is a backoff, so a user's protocol says it by the name.

use crate::stalls::Stalls;

impl Stalls {
    /// Whether an operation has been retried after a backoff.
    pub fn has_retried(&self) -> bool {
        self.has_backed_off || self.by_option.iter().any(|(option, stall)| option.ends_with("backoff") && stall.count > 0)
    }
}
