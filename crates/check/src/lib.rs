//! Checkers for distributed systems. Each checker takes a history or plain observations and returns a verdict with evidence. This
//! crate depends on neither the engine nor any protocol, so a bug there cannot hide a violation.
//!
//! | input | checkers |
//! |---|---|
//! | histories of client operations, from runs or files ([`history`]); selected by name ([`checks`]) and, for files, judged by [`recorded`] | [`linearizable`], [`isolation`], [`sessions`], [`causal`], [`membership`], [`counter_bounds`], [`exclusion`], [`unique`], [`echo`], [`queues`], [`final_reads`], [`bank`], [`log`], [`snapshots`], [`monotonic`]; with a bound: [`staleness`] |
//! | observations of replicas: deliveries, votes and decisions, terms and leases, critical sections and fencing tokens, states after every step, values of data types and lists | [`order`], [`commit`], [`leader`], [`exclusion`], [`strong_eventual`], [`visibility`], [`list`] |
//! | final states of a run: replicas, registers, counters and logs | [`eventual`], [`register`], [`counter`], [`durable`] |

mod add_wins;
pub mod bank;
pub mod budget;
pub mod causal;
pub mod checks;
pub mod commit;
mod convergence;
pub mod counter;
pub mod counter_bounds;
pub mod decode;
pub mod describe;
pub mod durable;
pub mod echo;
pub mod eventual;
pub mod exclusion;
pub mod final_reads;
pub mod history;
pub mod isolation;
mod keys;
pub mod leader;
pub mod linearizable;
pub mod list;
#[doc(hidden)]
pub mod loads;
pub mod log;
pub mod membership;
pub mod monotonic;
pub mod order;
pub mod queues;
pub mod recorded;
pub mod register;
mod released;
pub mod sessions;
pub mod snapshots;
pub mod staleness;
pub mod strong_eventual;
mod test_random;
#[cfg(test)]
mod testing;
mod traces;
pub mod unique;
pub mod visibility;
pub mod visible;

/// The result of a check.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The property holds.
    Ok,
    /// The property is violated. The string is the evidence.
    Violation(String),
    /// The budget ran out, or there was nothing to check. The string is the reason.
    Unknown(String),
    /// The protocol does not promise the property under the faults of this run, so the run does not fail. The string says why.
    NotJudged(String),
}

impl Verdict {
    /// `ok`, `violation`, `unknown` or `not-judged`, as in reports.
    pub fn name(&self) -> &'static str {
        match self {
            Verdict::Ok => "ok",
            Verdict::Violation(_) => "violation",
            Verdict::Unknown(_) => "unknown",
            Verdict::NotJudged(_) => "not-judged",
        }
    }

    /// The evidence or reason; empty if the property holds.
    pub fn evidence(&self) -> &str {
        match self {
            Verdict::Ok => "",
            Verdict::Violation(text) | Verdict::Unknown(text) | Verdict::NotJudged(text) => text,
        }
    }
}

/// The maximum number of items listed in a violation message.
const LISTED_MAX: usize = 5;

/// Formats a count with a noun that has a regular plural: `1 update`, `2 updates`.
fn pluralize(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Lists the first few items for evidence: `a, b, c, d, e and 2 more`.
fn list_first<T>(items: &[T], describe: impl Fn(&T) -> String) -> String {
    let names = items.iter().take(LISTED_MAX).map(describe).collect::<Vec<_>>().join(", ");
    match items.len().saturating_sub(LISTED_MAX) {
        0 => names,
        hidden_count => format!("{names} and {hidden_count} more"),
    }
}
