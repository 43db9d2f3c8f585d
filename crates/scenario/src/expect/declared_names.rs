//! Finds the misspelt names in a protocol's declaration. The compiler cannot compare those that are strings.

use super::checks::SHARED;
use crate::metrics;
use crate::suggest::did_you_mean;
use quorate_engine::monitor::UNIQUE_UPDATES;
use quorate_engine::panics::NO_PANICS;
use quorate_harness::judge::Cases;
use quorate_harness::options::OptionRules;
use quorate_harness::registry::Protocol;
use quorate_harness::run::CONVERGES;

/// An error lists the known names only up to this number.
const LISTED_NAMES_MAX: usize = 20;

/// Describes each name that the declaration uses, but that the protocol does not have.
pub fn unknown_names(protocol: &'static Protocol, rules: &OptionRules) -> Vec<String> {
    // A class and a program have no declaration in Rust.
    if protocol.has_outside_code {
        return Vec::new();
    }
    let checks = Vec::from_iter(protocol.all_checks().map(|check| check.name));
    let facts = Vec::from_iter(protocol.facts.iter().map(|fact| fact.name));
    let messages = Vec::from_iter(protocol.kinds.iter().map(|kind| kind.name));
    let own_metrics = Vec::from_iter(protocol.metrics.iter().map(|metric| metric.name));
    let events = [&facts[..], &messages].concat();
    // Any run can fail these, or a bound on any metric.
    let mut subjects = [&checks[..], &[CONVERGES.name, UNIQUE_UPDATES, NO_PANICS], &SHARED.map(|check| check.name)].concat();
    subjects.extend(metrics::for_protocol(protocol).map(|metric| metric.name));

    let mut problems = Vec::new();
    let mut require = |list: &str, names: &[&str], noun: &str, known: &[&str]| {
        for name in names.iter().filter(|name| !known.contains(name)) {
            let hint = match known.len() {
                0 => "; it has none".to_string(),
                1..=LISTED_NAMES_MAX => format!("; it has {}", known.join(", ")),
                _ => did_you_mean(name, known.iter().copied()),
            };
            problems.push(format!("{list} names {name:?}, which is no {noun} of {}{hint}", protocol.name));
        }
    };
    for (cases, names) in (protocol.cases)() {
        require("CASES", names, "check", &checks);
        match cases {
            Cases::Facts(kinds) => require("CASES or `facts`", kinds, "kind of fact", &facts),
            Cases::Messages(kinds) => require("CASES or `messages`", kinds, "kind of message", &messages),
            _ => {}
        }
    }
    require("TIMED_CHECKS", protocol.timed_checks, "check", &checks);
    require("UNDECIDED_METRIC", protocol.undecided_metric.as_slice(), "metric", &own_metrics);
    require("UNTARGETED_EVENTS", protocol.untargeted_events, "kind of fact or message", &events);
    for variant in protocol.variants {
        require(&format!("`caught_by` of {}", variant.name), &[variant.caught_by], "check or metric", &subjects);
    }
    for promise in rules.promises() {
        require("a promise in `declare_rules`", &promise.subjects, "check or metric", &subjects);
    }
    problems
}
