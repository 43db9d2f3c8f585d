//! Compares the headline measures of two runs in one sentence.

use crate::metrics::headlines::{CATCHUP_TIME, COST_MESSAGES, FAILOVER_LEADER, FAILOVER_TIME, PROPAGATION_MAX};
use crate::numbers::{format_count, format_number, format_seconds};
use crate::omissions::{Limit, Omission};
use crate::report::access::OperationCounts;
use crate::run::RunReport;
use crate::run::headlines::HeadlineRun;

/// A second clause is added only if both fit into a line of the page.
const CHARS_MAX: usize = 85;

/// By importance: a measure, the words before its value, and the clause for a wait that did not end.
const MEASURES: [(&str, &str, &str); 5] = [
    (FAILOVER_LEADER, "a leader is missing for", "a leader is missing until the end"),
    (FAILOVER_TIME, "requests wait or fail for", "the service has not recovered by the end"),
    (PROPAGATION_MAX, "the slowest update spreads in", "an update does not reach all replicas"),
    (CATCHUP_TIME, "replicas catch up in", "the replicas do not all catch up"),
    (COST_MESSAGES, "an update costs", ""),
];

#[derive(PartialEq)]
enum Shown {
    Absent,
    Never,
    Value(String),
}

fn show(run: &RunReport<'_>, name: &str) -> Shown {
    let Some(value) = HeadlineRun::of(&run.outcome).map(|run| run.value(name)) else { return Shown::Absent };
    let prefix = match value.omissions().next() {
        _ if value.reading.is_never() => return Shown::Never,
        Some(Omission::UpperBound(_)) => "at most ",
        Some(Omission::Limit(Limit::LowerBound) | Omission::UnfinishedWaits { .. }) => "at least ",
        Some(_) => "about ",
        None => "",
    };
    match value.number() {
        Some(number) if name == COST_MESSAGES => {
            let noun = if number == 1.0 { "message" } else { "messages" };
            Shown::Value(format!("{prefix}{} {noun}", format_number(number)))
        }
        Some(seconds) if seconds > 0.0 => Shown::Value(format!("{prefix}{}", format_seconds(seconds))),
        _ => Shown::Absent,
    }
}

/// The most important differences of `after` from `before`.
pub fn describe_change(before: &RunReport<'_>, after: &RunReport<'_>) -> String {
    let mut clauses = Vec::new();
    let [old_count, count] = [before, after].map(|run| OperationCounts::of(&run.outcome.operations).ok);
    let has_only_reads = HeadlineRun::of(&after.outcome).is_some_and(|run| !run.data.operations.has_updates);
    for (name, words, never) in MEASURES {
        if name == COST_MESSAGES && count != old_count {
            let verb = if count == 1 { "operation succeeds" } else { "operations succeed" };
            clauses.push(format!("{} {verb} instead of {}", format_count(count), format_count(old_count)));
        }
        let words = if name == COST_MESSAGES && has_only_reads { "a read costs" } else { words };
        match (show(before, name), show(after, name)) {
            (old, new) if old == new => {}
            (_, Shown::Never) => clauses.push(never.to_string()),
            (Shown::Value(old), Shown::Value(new)) => clauses.push(format!("{words} {new} instead of {old}")),
            (_, Shown::Value(new)) => clauses.push(format!("{words} {new}")),
            (_, Shown::Absent) => {}
        }
    }
    match &clauses[..] {
        [first, second, ..] if first.len() + second.len() <= CHARS_MAX => return format!("now {first}, and {second}"),
        [first, ..] => return format!("now {first}"),
        [] => {}
    }
    match MEASURES.iter().find(|(name, ..)| show(before, name) != show(after, name)) {
        Some((name, ..)) => format!("{name} has nothing left to measure"),
        None => "no change in successes, messages per operation, propagation or failover".to_string(),
    }
}
