//! Tests the family's protocols through the registry, as users run them.

mod byzantine;

use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite::of(&quorate_byzantine::FAMILY);

family_tests!(SUITE);
