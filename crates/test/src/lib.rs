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

mod loading;
mod scenario_run;
mod scenario_test;

pub use quorate_harness::{derived, library, objects, prelude, problems};
pub use scenario_run::ScenarioRun;
pub use scenario_test::{ScenarioTest, scenario};
pub use {quorate_check as checkers, quorate_engine as engine, quorate_harness as harness, serde_json};

/// What quorate's own crates share. It is not offered, and may change in any release.
#[doc(hidden)]
pub mod internal {
    pub fn run_of(result: quorate_run::run::SeedResult) -> crate::ScenarioRun {
        crate::ScenarioRun { result }
    }
}
