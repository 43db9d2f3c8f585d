//! The tests that every family of protocols shares, and helpers for a family's own tests. A family's `tests/main.rs` is:
//!
//! ```text
//! const SUITE: quorate_testkit::Suite = quorate_testkit::Suite::of(&quorate_consensus::FAMILY);
//! quorate_testkit::family_tests!(SUITE);
//! ```
//!
//! `QUORATE_BLESS=1` updates the family's golden files. `QUORATE_THOROUGH=1`, which `scripts/test-thoroughly` sets, selects the full size.

pub mod conformance;
pub mod golden;
pub mod planted;
pub mod random;
mod scenarios;
pub mod script;
pub mod seeds;
pub mod shared_parts;
mod suite;
pub mod worlds;

pub use quorate_effort::{effort, is_thorough, sample};
pub use suite::Suite;

// Only its features matter.
use quorate_features as _;

/// The command's allocator. With the system's, these tests spend a tenth of their time allocating.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Declares the shared tests for a [`Suite`].
#[macro_export]
macro_rules! family_tests {
    ($suite:expr) => {
        $crate::family_tests! {
            $suite;
            conformance::correct_protocols_pass_all_checks_and_are_deterministic,
            conformance::correct_protocols_pass_all_checks_in_every_setting,
            conformance::every_check_is_judged_in_some_setting,
            conformance::replays_match_their_runs,
            conformance::planted_variants_are_caught,
            conformance::searches_find_planted_variants_and_nothing_in_correct_protocols,
            conformance::an_unknown_variant_is_an_error,
            conformance::declarations_match_the_family,
            golden::digests_of_all_scenarios_are_unchanged,
            golden::names_in_scenarios_and_reports_are_unchanged,
            planted::every_planted_mistake_is_caught_by_its_listed_run,
            random::random_scenarios_have_all_properties,
        }
    };
    ($suite:expr; $($module:ident :: $test:ident,)*) => {
        $(
            #[test]
            fn $test() {
                $crate::$module::$test(&$suite);
            }
        )*
    };
}
