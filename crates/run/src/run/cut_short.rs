//! Judges a run that the simulator could not finish. It is undecided, unless a violation came first that no later event could undo.

use super::reruns::is_final_violation;
use quorate_engine::counters::Exhaustion;
use quorate_engine::outcome::CutShort;
use quorate_engine::time::format_duration;
use quorate_engine::timer_storm::TimerStorm;
use quorate_harness::job::Report;
use quorate_harness::judge::Finding;
use quorate_scenario::expect::checks::{CUT_SHORT, NO_OVERFLOW, NO_STORM};
use quorate_scenario::numbers::{format_count, format_seconds};

pub(super) fn judge(report: &mut Report) {
    let Some(cause) = &report.outcome.cut_short else { return };
    let (check, remedy) = match cause {
        CutShort::Storm(storm) if storm.has_copies => {
            (NO_STORM, ", and they still multiply. They are copies of earlier ones: let a node relay a message only if it is new")
        }
        CutShort::Storm(_) => (
            NO_STORM,
            ", and they still multiply. Let a node relay a message only if it is new, to fewer nodes, or for fewer hops",
        ),
        CutShort::TimerStorm(_) => (NO_STORM, ", so that time hardly moves. Give it a longer delay"),
        CutShort::Exhaustion(_) => (NO_OVERFLOW, ". Shorten the run, or inject fewer faults"),
        CutShort::Panic(_) => return,
    };
    let reason = format!("at {}, {}{remedy}", format_seconds(report.outcome.ended.seconds()), describe(cause));
    let checks: Vec<&str> = report.checks.iter().map(|finding| finding.check).collect();
    for check in checks {
        if !is_final_violation(report, check) {
            report.overrule(check, Finding::nothing_seen(CUT_SHORT));
        }
    }
    report.judge_first([(check, Finding::undecided(reason))]);
}

pub(super) fn describe(cause: &CutShort) -> String {
    match cause {
        CutShort::Storm(storm) => format!("{} messages of the kind {} are in flight", format_count(storm.count), storm.kind),
        CutShort::TimerStorm(TimerStorm { node, timer, delay }) => {
            format!("the timer {timer} of {node} fires again and again with a delay of {}", format_duration(*delay))
        }
        CutShort::Exhaustion(Exhaustion { node, counter }) => format!("{node} has used up its {counter}"),
        CutShort::Panic(panic) => panic.to_string(),
    }
}

pub(super) fn name(cause: &CutShort) -> &'static str {
    match cause {
        CutShort::Storm(_) => "storm of messages",
        CutShort::TimerStorm(_) => "storm of timers",
        CutShort::Exhaustion(_) => "counter used up",
        CutShort::Panic(_) => "panic",
    }
}
