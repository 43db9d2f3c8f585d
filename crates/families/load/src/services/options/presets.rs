//! The settings of real proxies and libraries, as defaults for a call.

use quorate::options::OptionValue::{Choice as Word, Duration, Flag, Integer};
use quorate::options::{OptionValue, read_choice};
use quorate::prelude::*;
use quorate_engine::time::{MILLISECOND, SECOND};

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Preset {
    /// the defaults of this list
    None,
    /// Like Envoy with retries and outlier detection: 2 attempts in 15s, backoff from 25ms to ten times that with full jitter, 3 concurrent
    /// retries (that budget with budget-percent = 0), 1,024 requests, ejection after 5 failures, choices with replacement, no error penalty
    Envoy,
    /// gRPC with an example policy: 5 attempts, backoff from 100ms to 1s with proportional jitter, the budget "tokens",
    /// hedge-on-failure, skip-disconnected
    Grpc,
    /// its circuit breaker and retry: 3 attempts, 500ms apart
    #[choice("resilience4j")]
    Resilience4j,
}

const RESILIENCE4J: &[(&str, OptionValue)] =
    &[("breaker", Flag(true)), ("attempts", Integer(3)), ("backoff", Duration(500 * MILLISECOND))];

/// The upper end of the range of `max-backoff`.
const BACKOFF_MAX: Nanos = 3_600 * SECOND;

/// The values that the preset of a call gives to the options that the scenario omits.
pub(super) fn defaults(call: &Values) -> Vec<(&'static str, OptionValue)> {
    match read_choice::<Preset>(call, "preset") {
        Preset::None => Vec::new(),
        Preset::Envoy => [envoy(call), ejection(call)].concat(),
        Preset::Grpc => [grpc(call), ejection(call)].concat(),
        Preset::Resilience4j => [RESILIENCE4J, &[("backoff-multiplier", OptionValue::Float(1.0))]].concat(),
    }
}

fn duration_or(call: &Values, name: &str, default: Nanos) -> Nanos {
    if call.is_omitted(name) { default } else { call.duration(name) }
}

fn envoy(call: &Values) -> Vec<(&'static str, OptionValue)> {
    let backoff = 25 * MILLISECOND;
    let mut values = vec![
        ("attempts", Integer(2)),
        ("deadline", Duration(15 * SECOND)),
        ("backoff", Duration(backoff)),
        ("max-backoff", Duration(BACKOFF_MAX.min(10 * duration_or(call, "backoff", backoff)))),
        ("jitter", Word("full")),
        ("budget", Word("concurrent")),
        ("max-requests", Integer(1_024)),
        ("eject-after", Integer(5)),
        ("distinct-choices", Flag(false)),
        ("error-penalty", Duration(0)),
    ];
    if call.is_omitted("budget") || call.choice("budget") == "concurrent" {
        // Without a percentage, Envoy limits concurrent retries by their number alone.
        values.push(("budget-percent", Integer(0)));
        values.extend((!call.is_omitted("budget-percent")).then_some(("budget-base", Word("attempts"))));
    }
    values
}

/// gRPC has no default for either end of the backoff, so the example's value gives way to the scenario's other end.
fn grpc(call: &Values) -> Vec<(&'static str, OptionValue)> {
    let mut values = vec![
        ("attempts", Integer(5)),
        ("backoff", Duration(duration_or(call, "max-backoff", SECOND).min(100 * MILLISECOND))),
        ("max-backoff", Duration(duration_or(call, "backoff", 0).max(SECOND))),
        ("jitter", Word("proportional")),
        ("budget", Word("tokens")),
        ("skip-disconnected", Flag(true)),
    ];
    values.extend((call.duration("hedging-delay") > 0).then_some(("hedge-on-failure", Flag(true))));
    values
}

/// The values that Envoy and gRPC derive in the same way.
fn ejection(call: &Values) -> Vec<(&'static str, OptionValue)> {
    let mut values = Vec::new();
    if !call.is_omitted("base-ejection-time") {
        values.push(("max-ejection-time", Duration(call.duration("base-ejection-time").max(300 * SECOND))));
    }
    if call.float("success-rate-stdev-factor") > 0.0 || call.integer("failure-percentage-threshold") > 0 {
        values.push(("ejection-interval", Duration(10 * SECOND)));
    }
    values
}
