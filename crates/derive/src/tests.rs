//! Tests the compile errors that invalid declarations produce.

use crate::{checks, choice, fact, message, metric, node_state, options, timer, variant};
use proc_macro2::TokenStream;
use syn::{DeriveInput, Result};

#[track_caller]
fn assert_rejected(derive: fn(&DeriveInput) -> Result<TokenStream>, declaration: &str, expected: &str) {
    let input = syn::parse_str(declaration).expect("the declaration must be valid Rust");
    match derive(&input) {
        Ok(_) => panic!("expected an error for: {declaration}"),
        Err(error) => assert_eq!(error.to_string(), expected, "{declaration}"),
    }
}

#[test]
fn duplicate_names_are_rejected() {
    assert_rejected(message::derive, r#"enum Message { Ask, #[kind("ask")] Again }"#, "two message kinds have the name `ask`");
    assert_rejected(
        fact::derive,
        r#"enum Fact { /** A. */ Elected, #[fact("elected")] /** B. */ Leads }"#,
        "two facts have the name `elected`",
    );
    assert_rejected(
        variant::derive,
        r#"enum Mistake { #[variant(caught_by = "x")] /** A. */ Early, #[variant("early", caught_by = "x")] /** B. */ Soon }"#,
        "two planted mistakes have the name `early`",
    );
    assert_rejected(
        choice::derive,
        r#"enum Mode { /** A. */ Push, #[choice("push")] /** B. */ Pull }"#,
        "two choices have the name `push`",
    );
    assert_rejected(
        options::derive,
        r#"struct Settings { #[option(default = false)] /** A. */ fast: bool, #[option(name = "fast", default = true)] /** B. */ quick: bool }"#,
        "two options have the name `fast`",
    );
}

#[test]
fn invalid_option_declarations_are_rejected() {
    for (field, expected) in [
        ("#[option(default = 200, range = 1..=100)] fanout: u32", "the default `200` is not in the option's range"),
        ("#[option(group, tunes = Timeout)] resending: Resending", "write `tunes` at each single option"),
        (
            "#[option(field = SHARED, default = 1)] shared: u64",
            "`field` takes no other argument; state the option's rules in `declare_rules`",
        ),
        ("#[option(default = 1, range = 1..=1_000)] fanout: u8", "the range ends at 1000, but `u8` holds at most 255"),
        ("#[option(default = 1)] fanout: u32", "an integer option needs a range, such as `range = 1..=100`"),
        ("#[option(default = 1, range = 5)] fanout: u32", "expected an inclusive range, such as `range = 1..=100`"),
        (r#"#[option(default = "1us")] period: Nanos"#, "the default `\"1us\"` is not in the option's range"),
        (
            r#"#[option(default = "1s", range = "1ms"..="10ms")] period: Nanos"#,
            "the default `\"1s\"` is not in the option's range",
        ),
        (r#"#[option(default = "soon")] period: Nanos"#, "`soon` is not a duration; write one such as \"100ms\""),
        ("#[option(default = 0.5)] share: f64", "a float option needs a range, such as `range = 0.0..=1.0`"),
        ("#[option(default = 0.5, range = 0.0..=1.0)] share: f32", "a float option has the type `f64`"),
        (
            r#"#[option(default = uniform("2ms", "1ms"))] work: RandomDuration"#,
            "the parameters of `uniform` must be above 0, and two bounds in ascending order",
        ),
        (
            r#"#[option(default = "1ms", range = "1ms"..="1s")] work: RandomDuration"#,
            "a distribution has no range; check it in `#[options(finalize = path)]`",
        ),
        ("fanout: u32", "an option needs a default: `#[option(default = …)]`"),
    ] {
        assert_rejected(options::derive, &format!("struct Settings {{ /** A comment. */ {field} }}"), expected);
    }
    assert_rejected(
        options::derive,
        "struct Settings { #[option(default = true)] fast: bool }",
        "missing doc comment; add one with `///`, which becomes the help text",
    );
}

#[test]
fn mistakes_name_the_check_that_finds_them() {
    assert_rejected(
        variant::derive,
        "enum Mistake { /** A comment. */ Early }",
        "name the check that must catch this mistake: `#[variant(caught_by = \"…\")]`",
    );
    assert_rejected(
        variant::derive,
        r#"enum Mistake { #[variant(caught_by = "x")] /** A comment. */ Right }"#,
        "the name `right` is reserved for the correct protocol",
    );
}

#[test]
fn timers_have_no_fields() {
    assert_rejected(
        timer::derive,
        "enum Timer { Repeat(u32) }",
        "a timer cannot have fields; only a `#[timer(embedded)]` variant has one, which wraps another actor's timer",
    );
}

#[test]
fn a_second_embedded_variant_is_rejected() {
    assert_rejected(
        message::derive,
        "enum Message { #[kind(embedded)] Raft(Raft), #[kind(embedded)] Gossip(Gossip) }",
        "only one variant may have `#[kind(embedded)]`; wrap both in one message type",
    );
}

#[test]
fn invalid_metrics_are_rejected() {
    for (variants, expected) in [
        (r#"/** A. */ JobWait, #[metric("job_wait")] /** B. */ Wait"#, "two metrics have the name `job_wait`"),
        ("#[metric(seconds)] /** A. */ Wait", "expected a name in quotes, `duration`, `latency`, `bytes` or `ratio`"),
        (
            r#"#[metric("job wait")] /** A. */ Wait"#,
            "expectations cannot refer to `job wait`; use a-z, 0-9, _ and dots, such as \"job.wait\"",
        ),
    ] {
        assert_rejected(metric::derive, &format!("enum Measure {{ {variants} }}"), expected);
    }
}

#[test]
fn a_check_needs_exactly_one_judge() {
    let judges = checks::JUDGES;
    for (variants, expected) in [
        ("/** A. */ Safe", format!("nothing judges this check; add `#[check(…)]` with {judges}")),
        ("/** A. */ #[check(timed)] Safe", format!("nothing judges this check; add `#[check(…)]` with {judges}")),
        ("/** A. */ #[check(monitor, report)] Safe", "a check has one judge; declare a second check for this one".to_string()),
        (
            "/** A. */ #[check(monitor, facts = [])] Safe",
            "expected a list of variants, such as `facts = [Fact::Variant]`".to_string(),
        ),
        (
            r#"/** A. */ #[check(monitor)] Safe, /** B. */ #[check("safe", report)] Live"#,
            "two checks have the name `safe`".to_string(),
        ),
    ] {
        assert_rejected(checks::derive, &format!("#[checks(of = Node)] enum Rule {{ {variants} }}"), &expected);
    }
    assert_rejected(checks::derive, "enum Rule {}", "name the actor whose checks these are: `#[checks(of = Node)]`");
}

#[test]
fn variables_have_distinct_names() {
    let node = r#"struct Node { /** A. */ #[state] term: u64, /** B. */ #[state("term")] view: u64 }"#;
    assert_rejected(node_state::derive, node, "two variables have the name `term`");
}
