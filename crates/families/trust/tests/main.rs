//! Tests the family's protocols through the registry, as users run them.

use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite::of(&quorate_trust::FAMILY);

family_tests!(SUITE);
