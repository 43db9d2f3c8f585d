//! The simulator's types that hooks and results mention, beyond those of the [prelude](crate::prelude).

#[doc(inline)]
pub use quorate_engine::{Peers, SharedContent, actor::TimerRole, observations::Observations, random::Probability, show_fields};

/// What the checks of outgoing messages see.
pub mod actions {
    #[doc(inline)]
    pub use quorate_engine::actions::{Input, Reply, Step};
}

/// A node's log.
pub mod disk {
    #[doc(inline)]
    pub use quorate_engine::disk::Retention;
}

/// The exhaustive search.
pub mod explore {
    #[doc(inline)]
    pub use quorate_engine::exploration::SearchBounds;
    #[doc(inline)]
    pub use quorate_engine::explore::SearchResult;
}

/// Faults, and when they were in effect.
pub mod fault {
    #[doc(inline)]
    pub use quorate_engine::fault::{Behaviour, Degradation, Fault, Partition, ScheduledFault, UnsyncedTail};

    /// Which nodes were down or cut off, and when.
    pub mod timeline {
        #[doc(inline)]
        pub use quorate_engine::fault::timeline::{Episode, FaultTimeline, Impairment, Obstacle, Period, Periods};
    }
}

/// The costs of a run.
pub mod ledger {
    #[doc(inline)]
    pub use quorate_engine::ledger::Ledger;
}

/// The result of a run.
pub mod outcome {
    #[doc(inline)]
    pub use quorate_engine::operation_status::OperationStatus;
    #[doc(inline)]
    pub use quorate_engine::outcome::{Digest, OperationOutcome, Outcome, RunError};
}

/// The configuration of a run, apart from its protocol.
pub mod setup {
    #[doc(inline)]
    pub use quorate_engine::setup::{HostGroup, Settings, Setup};
}

/// The variables that a node declares.
pub mod state {
    #[doc(inline)]
    pub use quorate_engine::state::{Datum, InitialError, State, StateVariable};
}

/// Units of time.
pub mod time {
    #[doc(inline)]
    pub use quorate_engine::time::{MILLISECOND, SECOND};
}

/// The fields of a message, for falsifying them.
pub mod wire {
    #[doc(inline)]
    pub use quorate_engine::wire::{FieldVisitor, WireField};
}
