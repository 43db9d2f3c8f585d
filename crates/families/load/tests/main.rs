//! Tests the family's protocols through the registry, as users run them.

mod allocator;
mod invariants;
mod scheduler;
mod services;

use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite {
    options: scheduler::SHORT_LEASES,
    conditional_checks: &["recovers", "runs-once", "second-price"],
    quick_scenario: Some("museum/lb-retry-unsafe.toml"),
    ..Suite::of(&quorate_load::FAMILY)
};

family_tests!(SUITE);
