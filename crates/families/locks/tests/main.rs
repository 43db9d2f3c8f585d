//! Tests the family's protocols through the registry, as users run them.

use quorate_engine::time::MILLISECOND;
use quorate_harness::options::Value;
use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite { options: &[("backoff", Value::Duration(50 * MILLISECOND))], ..Suite::of(&quorate_locks::FAMILY) };

family_tests!(SUITE);
