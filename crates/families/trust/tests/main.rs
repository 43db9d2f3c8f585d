//! Tests the family's protocols through the registry, as users run them.

mod attacks;

use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite {
    options_for_mistakes: attacks::OPTIONS_FOR_MISTAKES,
    complete_variation: attacks::add_attacker,
    ..Suite::of(&quorate_trust::FAMILY)
};

family_tests!(SUITE);
