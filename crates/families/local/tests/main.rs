//! Tests the family's protocols through the registry, as users run them.

mod reports;

use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite::of(&quorate_local::FAMILY);

family_tests!(SUITE);
