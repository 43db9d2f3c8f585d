//! Turns an expectation on a rate, which no single run can fail, into the condition that one run fails if it counts against the
//! rate.

use crate::expect::{Claim, Comparator, Comparison, Expectation, Subject};
use crate::metrics::Unit;

/// Returns the expectation that a single run fails if it counts against `expectation`. For `rate(convergence.time <= 3s) >= 99%`,
/// that is `convergence.time <= 3s`. Expectations that one run can decide are returned as they are.
///
/// Returns `None` if no single run is at fault: for a standard deviation, an exact rate, or an upper bound on the rate of a check.
pub fn expectation_of_one_run(expectation: &Expectation) -> Option<Expectation> {
    let Claim::Compare(Comparison { subject: Subject::Rate(condition), comparator, .. }) = &expectation.claim else {
        return expectation.claim.needs_several_runs().is_none().then(|| expectation.clone());
    };
    let text = argument_of(&expectation.text)?.trim();
    let (text, claim) = match (comparator, &**condition) {
        (Comparator::Greater | Comparator::AtLeast, claim) => (text.to_string(), claim.clone()),
        (Comparator::Less | Comparator::AtMost, Claim::Compare(comparison)) => {
            let comparator = opposite(comparison)?;
            let text = text.replacen(&comparison.comparator.to_string(), &comparator.to_string(), 1);
            (text, Claim::Compare(Comparison { comparator, ..comparison.clone() }))
        }
        _ => return None,
    };
    Some(Expectation { name: expectation.name.clone(), text, claim })
}

/// Returns the text between the first parenthesis and the one that closes it.
fn argument_of(text: &str) -> Option<&str> {
    let (_, rest) = text.split_once('(')?;
    let mut depth = 1;
    let end = rest.find(|character| {
        depth += i32::from(character == '(') - i32::from(character == ')');
        depth == 0
    })?;
    Some(&rest[..end])
}

/// The comparator that holds exactly when the comparison does not. `==` has one only at an end of the metric's range.
fn opposite(comparison: &Comparison) -> Option<Comparator> {
    match comparison.comparator {
        Comparator::Less => Some(Comparator::AtLeast),
        Comparator::AtMost => Some(Comparator::Greater),
        Comparator::Greater => Some(Comparator::AtMost),
        Comparator::AtLeast => Some(Comparator::Less),
        Comparator::Equal if comparison.bound == 0.0 => Some(Comparator::Greater),
        Comparator::Equal if comparison.bound == 1.0 && comparison.subject.unit() == Unit::Ratio => Some(Comparator::Less),
        Comparator::Equal => None,
    }
}
