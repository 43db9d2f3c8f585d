//! Judges a run that a storm of messages has ended. It is undecided, unless a violation came first that no later event could undo.

use super::reruns::is_final_violation;
use crate::expect::checks::{ENDED_BY_STORM, NO_STORM};
use crate::numbers::{format_count, format_seconds};
use quorate_engine::internal::{HasAdditions, Storm};
use quorate_harness::judge::Finding;
use quorate_harness::registry::Report;

pub(super) fn judge(report: &mut Report) {
    let Some(storm) = &report.outcome.additions().storm else { return };
    let remedy = match storm.has_copies {
        true => "They are copies of earlier ones: let a node relay a message only if it is new",
        false => "Let a node relay a message only if it is new, to fewer nodes, or for fewer hops",
    };
    let reason =
        format!("at {}, {}, and they still multiply. {remedy}", format_seconds(report.outcome.ended.seconds()), describe(storm));
    let checks: Vec<&str> = report.checks.iter().map(|check| check.name).collect();
    for check in checks {
        if !is_final_violation(report, check) {
            report.judge(check, Finding::nothing_seen(ENDED_BY_STORM));
        }
    }
    report.judge_first([(NO_STORM, Finding::undecided(reason))]);
}

pub(super) fn describe(storm: &Storm) -> String {
    format!("{} messages of the kind {} are in flight", format_count(storm.count), storm.kind)
}
