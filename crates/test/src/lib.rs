//! Runs scenarios as `cargo test` tests of a protocol or a [library](library::Library). Depend on this crate under the name `quorate`:
//!
//! ```text
//! #[test]
//! fn the_members_agree() {
//!     quorate::scenario("scenario.toml").with(&PROTOCOL).assert_holds();
//! }
//! ```
//!
//! It has no command line, no built-in protocols, no programs and no comparisons, and so builds much sooner than `quorate-sdk`.

// This crate lists the interface for users. `quorate-sdk` and `quorate` inherit it. A name belongs here once the manual shows it.
pub mod engine;
pub mod harness;
mod loading;
mod scenario_run;
mod scenario_test;

// The derives generate code that refers to this module.
#[doc(inline)]
pub use harness::{costs, invariants, judge, options, registry, retransmission};
#[doc(hidden)]
pub use quorate_harness::derived;
#[doc(inline)]
pub use quorate_harness::{library, objects, prelude};
pub use scenario_run::ScenarioRun;
pub use scenario_test::{ScenarioTest, scenario};
#[doc(no_inline)]
pub use serde_json;

/// The operations of a run's clients, as [`Report::history`](prelude::Report::history) holds them.
pub mod checkers {
    /// A history and its operations.
    pub mod history {
        #[doc(inline)]
        pub use quorate_check::history::{History, Operation, Outcome, ScalarRef, TimeUnit};
    }
}

/// Classic problems, with their clients, checks and metrics.
pub mod problems {
    #[doc(inline)]
    pub use quorate_harness::problems::{AsStep, AtomicCommit, Consensus, Judge, Problem, Request, Response, Step, TotalOrder};
}
