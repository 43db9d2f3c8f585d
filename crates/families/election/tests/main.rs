//! Tests the family's protocols through the registry, as users run them.

use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite { conditional_checks: &["one-leader"], ..Suite::of(&quorate_election::FAMILY) };

family_tests!(SUITE);
