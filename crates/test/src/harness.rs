//! Helpers and declarations that only some protocols need, beyond those of the [prelude](crate::prelude).

#[doc(inline)]
pub use quorate_harness::{costs, invariants};

/// Any number of timeouts on one timer.
pub mod deadlines {
    #[doc(inline)]
    pub use quorate_harness::deadlines::TimerQueue;
}

/// Findings of a protocol's own checks.
pub mod judge {
    #[doc(inline)]
    pub use quorate_harness::judge::{Status, consistency_findings, overdue};
}

/// Rules about a protocol's options.
pub mod options {
    #[doc(inline)]
    pub use quorate_harness::options::{Caution, OptionRules, OptionType, Tables, conditions};
}

/// Metrics for each part of a system.
pub mod parts {
    #[doc(inline)]
    pub use quorate_harness::parts::PartOperations;
}

/// What the functions of a [`Protocol`](crate::prelude::Protocol) take and return.
pub mod registry {
    #[doc(inline)]
    pub use quorate_harness::job::{JobError, Replayed, ReportDetail, ScheduledOperation};
    #[doc(inline)]
    pub use quorate_harness::metric_info::Nature;
    #[doc(inline)]
    pub use quorate_harness::registry::Family;
}

/// Resending unanswered requests.
pub mod retransmission {
    #[doc(inline)]
    pub use quorate_harness::retransmission::{
        Backoff, RepeatedRequest, ResendTimer, Resends, SMALL_TRANSFER_ENTRIES_MAX, is_resend_due,
    };
}
