//! Turns a bound on a statistic over seeds, which no single run can fail, into the condition that one run fails if it counts against
//! the bound.

use quorate_scenario::expect::{Claim, Comparator, Comparison, Expectation, Subject};
use quorate_scenario::metrics::Unit;

/// Returns the expectation that a single run fails if it counts against `expectation`. For `rate(convergence.time <= 3s) >= 99%`,
/// that is `convergence.time <= 3s`. Expectations that one run can decide are returned as they are.
///
/// Returns `None` if no single run is at fault: for a standard deviation, an exact rate, or an upper bound on the rate of a check.
pub fn expectation_of_one_run(expectation: &Expectation) -> Option<Expectation> {
    let Claim::Compare(Comparison { subject: Subject::Rate(condition), comparator, .. }) = &expectation.claim else {
        return match &expectation.claim {
            claim if claim.needs_several_runs() => None,
            claim if claim.is_over_seeds() => expectation.on_each_run(),
            _ => Some(expectation.clone()),
        };
    };
    let text = condition_of(&expectation.text)?.trim();
    let (text, claim) = match (comparator, &**condition) {
        (Comparator::Greater | Comparator::AtLeast, claim) => (text.to_string(), claim.clone()),
        (Comparator::Less | Comparator::AtMost, Claim::Compare(comparison)) => {
            let comparator = opposite(comparison)?;
            let text = match comparison.comparator {
                _ if condition.is_condition() => format!("not ({text})"),
                old if has_bound_first(text, old) => text.replacen(old.mirrored().symbol(), comparator.mirrored().symbol(), 1),
                old => text.replacen(old.symbol(), comparator.symbol(), 1),
            };
            (text, Claim::Compare(Comparison { comparator, ..comparison.clone() }))
        }
        _ => return None,
    };
    Some(Expectation { name: expectation.name.clone(), text, claim })
}

fn has_bound_first(text: &str, comparator: Comparator) -> bool {
    !text.contains(comparator.symbol()) || text.split_once("==").is_some_and(|(left, _)| !left.contains(char::is_alphabetic))
}

/// Returns the argument of `rate`. `None` if a named measure stands for the rate.
fn condition_of(text: &str) -> Option<&str> {
    let rest = text.match_indices("rate").find_map(|(at, word)| text[at + word.len()..].trim_start().strip_prefix('('))?;
    let mut depth = 1;
    let end = rest.find(|character| {
        depth += i32::from(character == '(') - i32::from(character == ')');
        depth == 0
    })?;
    Some(&rest[..end])
}

/// The comparator that holds exactly when the comparison does not. `==` has one only at an end of the metric's range.
fn opposite(comparison: &Comparison) -> Option<Comparator> {
    let is_signed = matches!(&comparison.subject, Subject::EachRun(metric) if metric.meaning.is_signed);
    match comparison.comparator {
        Comparator::Less => Some(Comparator::AtLeast),
        Comparator::AtMost => Some(Comparator::Greater),
        Comparator::Greater => Some(Comparator::AtMost),
        Comparator::AtLeast => Some(Comparator::Less),
        Comparator::Equal if comparison.bound == 0.0 && !is_signed => Some(Comparator::Greater),
        Comparator::Equal if comparison.bound == 1.0 && comparison.subject.unit() == Unit::Ratio => Some(Comparator::Less),
        Comparator::Equal => None,
    }
}
