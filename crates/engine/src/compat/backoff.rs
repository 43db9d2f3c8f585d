//! The released `Context::report_backlog` cannot say that its option is a backoff, so the option's name says it.

use crate::stalls::Stalls;

impl Stalls {
    /// Whether an operation has been retried after a backoff.
    pub fn has_retried(&self) -> bool {
        self.by_option.iter().any(|(option, stall)| option.ends_with("backoff") && stall.count > 0)
    }
}
