//! Tests the family's protocols through the registry, as users run them.

mod ants;
mod ben_or;
mod opinion;
mod weighted;

use quorate_engine::setup::Setup;
use quorate_engine::time::MILLISECOND;
use quorate_harness::job::{JobError, Report, ScheduledOperation};
use quorate_harness::options::OptionValue;
use quorate_testkit::conformance::assert_mistakes_violate;
use quorate_testkit::script::job;
use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite {
    // The worlds lose messages, and each loss costs a timeout or ends a streak.
    options: &[
        ("resend", OptionValue::Duration(50 * MILLISECOND)),
        ("hostile-rounds", OptionValue::Integer(3)),
        ("poll-timeout", OptionValue::Duration(45 * MILLISECOND)),
        ("beta", OptionValue::Integer(8)),
    ],
    complete_variation: |options| {
        if options.get("attack").is_some_and(|attack| attack != choice("withhold")) {
            options.set_value("attackers", OptionValue::Integer(1));
        }
        true
    },
    ..Suite::of(&quorate_voting::FAMILY)
};

family_tests!(SUITE);

type Overrides = [(&'static str, OptionValue)];

fn choice(name: &'static str) -> OptionValue {
    OptionValue::Choice(name)
}

fn integer(value: u32) -> OptionValue {
    OptionValue::Integer(value.into())
}

fn run(protocol: &str, overrides: &Overrides, setup: &Setup, workload: &[ScheduledOperation]) -> Result<Report, JobError> {
    let mut options = SUITE.options_with(protocol, &[]);
    overrides.iter().for_each(|(name, value)| options.set_value(name, value.clone()));
    (SUITE.protocol_named(protocol).run)(&job(setup, &options, workload))
}

/// Asserts that the mean of `samples` is within five standard errors of `expected`.
#[track_caller]
fn assert_mean(samples: impl Iterator<Item = f64>, expected: f64) {
    let errors: Vec<f64> = samples.map(|sample| sample - expected).collect();
    let (sum, squares) = (errors.iter().sum::<f64>(), errors.iter().map(|error| error * error).sum::<f64>());
    assert!(sum * sum <= 25.0 * squares, "the mean is {}, not {expected}", expected + sum / errors.len() as f64);
}

#[test]
fn impossible_options_are_refused() {
    let text = |text: &str| OptionValue::Text(text.to_string());
    for (protocol, field, value) in [
        ("weighted-voting", "attackers", integer(3)),
        ("weighted-voting", "stake", text("1 2 3 4")),
        ("weighted-voting", "stake", text("")),
        ("weighted-voting", "work", text("0 0")),
        ("weighted-voting", "reputation", text("1 -1")),
        ("weighted-voting", "mix", OptionValue::Words(vec!["mix".to_string()])),
        ("weighted-voting", "attacker-stake", OptionValue::Float(0.5)),
        ("ben-or", "quorum", integer(1)),
        ("ben-or", "quorum", integer(4)),
        ("opinion-dynamics", "liars", integer(3)),
        ("opinion-dynamics", "alpha-preference", integer(10)),
        ("opinion-dynamics", "alpha-confidence", integer(14)),
        ("ant-routing", "destinations", integer(4)),
    ] {
        let error = run(protocol, &[(field, value)], &quorate_testkit::script::setup_with_faults(3, Vec::new()), &[]).err();
        assert!(matches!(&error, Some(JobError::Options(error)) if error.field == field), "{protocol}, {field}: {error:?}");
    }
}

#[test]
fn invariants_catch_the_mistakes_of_single_steps() {
    let weighted = [("weighted-voting", "counts-duplicates"), ("weighted-voting", "simple-majority")];
    assert_mistakes_violate(&SUITE, "votes-counted", &weighted);
    let ben_or = ["decides-on-one-proposal", "majority-of-quorum", "ignores-proposal"].map(|variant| ("ben-or", variant));
    assert_mistakes_violate(&SUITE, "votes-justified", &ben_or);
}

#[test]
fn resending_follows_the_round_trip() {
    quorate_testkit::shared_parts::assert_resends_adapt(&SUITE, "weighted-voting");
}
