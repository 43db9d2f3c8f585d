//! Tests the family's protocols through the registry, as users run them.

mod costs;
mod isis;
mod lemmas;
mod recovery;

use quorate_engine::setup::Setup;
use quorate_harness::options::OptionValue;
use quorate_testkit::conformance::assert_mistakes_violate;
use quorate_testkit::script::{Key, ToNode, assert_no_violation, assert_passed, job, setup_with_faults, write_at};
use quorate_testkit::{Suite, family_tests};

const SUITE: Suite =
    Suite { conditional_checks: &["served"], slow_scenarios: &["order/channels-load.toml"], ..Suite::of(&quorate_order::FAMILY) };

family_tests!(SUITE);

#[test]
fn a_promise_without_its_record_is_caught() {
    let mistakes = [("fixed-sequencer", "no-seal"), ("unique-ids", "counter-not-forced")];
    assert_mistakes_violate(&SUITE, "durable-promises", &mistakes);
}

#[test]
fn a_step_against_the_algorithm_is_caught() {
    let mutexes = [
        ("lamport-mutex", "hasty"),
        ("ricart-agrawala", "answers-always"),
        ("suzuki-kasami", "token-doubled"),
        ("maekawa", "columns-only"),
    ];
    assert_mistakes_violate(&SUITE, "permissions", &mutexes);
    assert_mistakes_violate(&SUITE, "steps-justified", &[("uniform-broadcast", "delivers-before-majority")]);
    assert_mistakes_violate(&SUITE, "token-rules", &[("token-ring", "token-doubled")]);
}

#[test]
fn nodes_that_deliver_only_some_channels_have_no_digest_to_verify() {
    let options = SUITE.options_with("sequencer-per-channel", &[("members", OptionValue::Integer(1))]);
    let setup = Setup { verify: true, ..setup_with_faults(5, Vec::new()) };
    let report = (SUITE.protocol_named("sequencer-per-channel").run)(&job(&setup, &options, &[])).unwrap();
    assert_no_violation(&report);
}

#[test]
fn a_delivery_before_a_majority_has_stored_the_message_is_caught() {
    let mistakes =
        ["fixed-sequencer", "sequencer-per-channel", "token-ring", "moving-sequencer"].map(|name| (name, "delivers-unstable"));
    assert_mistakes_violate(&SUITE, "stored-by-majority", &mistakes);
}

#[test]
fn a_lone_token_holder_numbers_more_messages_than_its_window() {
    let workload = [(); 5].map(|()| write_at(1_000, ToNode(0), Key(0)));
    let report =
        SUITE.run_protocol("token-ring", &[("window", OptionValue::Integer(1))], &setup_with_faults(1, Vec::new()), &workload);
    assert_passed(&report, "token-ring");
}
