//! Says what a search has covered, and what it has not.

use super::plans::Operations;
use super::{Counterexample, Explored};
use quorate_engine::exploration::{Coverage, Hints, SearchStop};
use quorate_engine::time::{format_duration, seconds};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::numbers::{count_with_noun, format_count};
use quorate_scenario::text::explore::UNSET;
use quorate_scenario::text::schema::scenario::EXPLORE;
use serde_json::{Value, json};

impl Counterexample {
    /// The number of timers that the schedule fires later than they were set to, or holds back until its end.
    pub fn late_timer_count(&self) -> usize {
        self.plan.settings.late_timers.values().map(|timers| timers.len()).sum()
    }
}

impl Explored {
    /// The result in one sentence.
    pub fn headline(&self) -> String {
        let states = count_with_noun(self.coverage.states, "state");
        let reach = format!("{states}, depth {}", self.coverage.depth);
        match (&self.counterexample, &self.coverage.stop) {
            (Some(found), _) => {
                let (property, steps) = (found.property, count_with_noun(found.steps as u64, "step"));
                match found.blocking {
                    Some(_) => {
                        format!("{property} is violated: the live nodes are blocked after a path of {steps}, found in {states}.")
                    }
                    None => format!("{property} is violated on a path of {steps}, found in {states}."),
                }
            }
            (_, Some(SearchStop::WrongHint(evidence))) => format!("the hint is_obsolete is wrong: {evidence}."),
            _ if self.verdict() == VerdictStatus::Held => format!("no violation in {reach}, {}.", self.describe_bounds()),
            _ => format!("undecided after {reach}, {}.", self.describe_bounds()),
        }
    }

    pub(super) fn describe_bounds(&self) -> String {
        let (bounds, exploration) = (&self.exploration.bounds, &self.exploration);
        let [crash, crashes] =
            if exploration.allows_restarts { ["crash", "crashes"] } else { ["lasting crash", "lasting crashes"] };
        let counts = [
            (exploration.operations, "operation", "operations"),
            (exploration.timers, "timer", "timers"),
            (bounds.crashes, crash, crashes),
            (bounds.losses, "loss", "losses"),
            (bounds.duplications, "duplicate", "duplicates"),
            (exploration.lies, "lie", "lies"),
            (bounds.depth, "step", "steps"),
        ];
        // Operations, timers and crashes appear even if they are 0.
        let shown = counts.into_iter().enumerate().filter(|(index, (count, ..))| *index < 3 || !matches!(*count, 0 | UNSET));
        let words: Vec<String> =
            shown.map(|(_, (count, one, many))| format!("{count} {}", if count == 1 { one } else { many })).collect();
        format!("with at most {}", words.join(", "))
    }

    /// Why the search is undecided. `interruption` says why the caller has stopped it.
    pub(super) fn gaps(&self, interruption: &str) -> Vec<String> {
        let Coverage { unjudged, unconfirmed, has_untried_choices, depth, .. } = self.coverage;
        let covered = format!("The monitors have seen all paths of up to {}.", count_with_noun(depth.into(), "step"));
        let mut gaps = match self.coverage.stop {
            Some(SearchStop::StateLimit) => {
                vec![format!("The search reached its limit of states; raise --states, or lower a bound. {covered}")]
            }
            Some(SearchStop::Interrupted) => vec![format!("{interruption} {covered}")],
            Some(SearchStop::Violation | SearchStop::WrongHint(_)) => return Vec::new(),
            _ => Vec::new(),
        };
        gaps.extend(self.missed.iter().map(|(check, _)| {
            format!("The search misses a violation of {check}, which depends on time that the search does not cover, or on more than its bounds allow; try a higher --timers than {}.", self.exploration.timers)
        }));
        let doubt = self.doubt.as_ref().map_or_else(String::new, |doubt| format!(" In the last case, {doubt}."));
        if unconfirmed > 0 {
            gaps.push(format!(
                "No run confirmed a violation that the monitors saw on {}.{doubt}",
                count_with_noun(unconfirmed, "path")
            ));
        }
        if unjudged > 0 {
            gaps.push(format!("Of the histories and final states, {} had no verdict.{doubt}", format_count(unjudged)));
        }
        gaps.extend(
            has_untried_choices
                .then(|| "A handler has more than 10,000 combinations of choices; not all were tried.".to_string()),
        );
        gaps.extend(self.outcomes_gap.clone());
        gaps
    }

    /// What the search leaves out by design.
    fn assumptions(&self) -> Vec<String> {
        self.omissions(true)
    }

    /// The behaviours that the search leaves out by design, and with `of_checks` also what it does not judge.
    pub(super) fn omissions(&self, of_checks: bool) -> Vec<String> {
        let (plan, exploration) = (&self.plan, &self.exploration);
        let timed_disks: u64 = plan.disks.iter().filter(|disks| disks.sync.is_some()).map(|disks| disks.nodes.len()).sum();
        let Operations { planned_count, are_generated } = self.operations;
        let timed = self.timed_checks();
        let timed_text = format!("Checks that depend on time, and not only on order: {}.", timed.join(", "));
        let excused: Vec<&str> = self.excused_checks.iter().copied().filter(|name| self.judged_checks.contains(name)).collect();
        let excused_text = format!("In some runs with a lasting crash: {}.", excused.join(", "));
        let cut_text = format!(
            "{} of the {planned_count} planned operations, on each path.",
            planned_count.saturating_sub(exploration.operations)
        );
        let assumptions = [
            (self.coverage.has_coarse_draws, "Random draws other than the extremes of a fraction, and the median of a duration."),
            (of_checks && !timed.is_empty(), timed_text.as_str()),
            (of_checks && !excused.is_empty(), excused_text.as_str()),
            (
                of_checks && !exploration.allows_restarts && plan.protocol.undecided_metric.is_none(),
                "Blocked nodes, unless a restart would complete an operation or a check: the protocol does not declare what is undecided.",
            ),
            (!exploration.allows_restarts, "Restarts, because explore.restarts is false."),
            (exploration.operations < planned_count, cut_text.as_str()),
            (of_checks, "Bounds on metrics, the scenario's own faults, faults of disks and clocks, and queues."),
            (of_checks, "Liveness, except in the one run that continues a judged path."),
            (of_checks && !exploration.judges_final_states, "Final states, because explore.final-states is false."),
            (self.coverage.has_reached_depth_bound, "The ends of the paths that explore.depth cuts off."),
            (self.coverage.reads_clocks, "Other readings of clocks: time advances only to the deadline of a timer that fires."),
            (
                of_checks && !self.coverage.reads_clocks,
                "Conditions on true time: the protocol reads no clock, so time stands still.",
            ),
            (
                plan.protocol.records && timed_disks < plan.nodes.into(),
                "Events during a forced write, on disks without disks.sync.",
            ),
            (
                exploration.operations > 0 && plan.network.client_latency.is_none(),
                "Late requests and replies, without network.client-latency.",
            ),
            (planned_count > 1, "Other orders in which the planned operations start."),
            (are_generated, "Other operations than those that the clients generate with this seed."),
            (exploration.lies > 0, "Lies other than four unsigned forgeries of each message."),
        ];
        let applying = assumptions.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text.to_string());
        self.left_out.iter().cloned().chain(applying).collect()
    }

    /// The details of a search without a counterexample, as (label, text). A row with an empty label continues the last.
    pub fn rows(&self, interruption: &str) -> Vec<(&'static str, String)> {
        let (coverage, exploration, [monitored, judged, unjudged]) =
            (&self.coverage, &self.exploration, self.checks_by_coverage());
        let list = |names: &[&str]| if names.is_empty() { "none".to_string() } else { names.join(", ") };
        let runs = format!(
            "{}; on one path to each of {} {} and {}, continued for {} without {}",
            list(&judged),
            format_count(coverage.histories),
            if coverage.histories == 1 { "history" } else { "histories" },
            count_with_noun(coverage.final_states, "final state"),
            format_duration(self.plan.duration),
            if exploration.allows_restarts { "faults" } else { "restarts or further faults" }
        );
        let is_unblocked = !exploration.allows_restarts && self.verdict() == VerdictStatus::Held;
        let blocking = self.plan.protocol.undecided_metric.filter(|_| is_unblocked);
        let blocking =
            blocking.map(|metric| format!("none: after each of these paths the live nodes decide, and {metric} returns to 0"));
        let hints = match exploration.hints {
            Hints::Trust => "any hints of the protocol are trusted",
            Hints::Verify => "any hints of the protocol are verified",
            _ => "hints are ignored",
        };
        let deliveries = if exploration.skips_idle_deliveries { "skipped" } else { "tried" };
        let sections = [
            ("Undecided", self.gaps(interruption)),
            ("Every step", vec![list(&monitored)]),
            ("Whole runs", vec![runs]),
            ("Blocking", Vec::from_iter(blocking)),
            ("Not judged", (!unjudged.is_empty()).then(|| list(&unjudged)).into_iter().collect()),
            ("Not covered", self.assumptions()),
            ("Reductions", vec![format!("deliveries that change nothing are {deliveries}; {hints}")]),
            ("Collisions", vec![format!("the chance that equal hashes hide a state is about {:.0e}", coverage.collision_chance)]),
        ];
        let label_first =
            |(label, texts): (&'static str, Vec<String>)| std::iter::once(label).chain(std::iter::repeat("")).zip(texts);
        sections.into_iter().flat_map(label_first).collect()
    }

    pub fn to_json(&self, interruption: &str) -> Value {
        let (coverage, [monitored, judged, unjudged]) = (&self.coverage, self.checks_by_coverage());
        let expectations = self.unjudged_expectations().into_iter();
        let expectations = expectations
            .map(|(expectation, reason)| json!({ "name": expectation.name, "text": expectation.text, "reason": reason }));
        let missed = self.missed.iter().map(|(check, evidence)| json!({ "property": check, "evidence": evidence }));
        let counterexample = self.counterexample.as_ref().map(|found| {
            json!({
                "property": found.property,
                "evidence": found.evidence,
                "steps": found.steps,
                "late_timers": found.late_timer_count(),
                "blocking": found.blocking.as_ref().map(|blocking| json!({
                    "down": blocking.down.iter().map(|node| node.0).collect::<Vec<_>>(),
                    "waited_seconds": seconds(blocking.waited),
                    "ends_with_restart": blocking.ends_with_restart,
                })),
            })
        });
        let unconfirmed = self.unconfirmed.as_ref().map(|(violation, path)| {
            let steps: Vec<String> = path.iter().map(ToString::to_string).collect();
            json!({ "property": violation.broken.property, "evidence": violation.broken.evidence, "path": steps })
        });
        json!({
            "verdict": self.verdict().name(),
            "summary": self.headline(),
            "seed": self.plan.seed,
            "bounds": EXPLORE.write(&self.exploration),
            "states": coverage.states,
            "transitions": coverage.transitions,
            "depth": coverage.depth,
            "histories": coverage.histories,
            "final_states": coverage.final_states,
            "collision_chance": coverage.collision_chance,
            "checks": { "every_step": monitored, "whole_runs": judged, "not_judged": unjudged, "depend_on_time": self.timed_checks() },
            "expectations_not_judged": expectations.collect::<Vec<_>>(),
            "missed_violations": missed.collect::<Vec<_>>(),
            "undecided_because": self.gaps(interruption),
            "not_covered": self.assumptions(),
            "counterexample": counterexample,
            "unconfirmed": unconfirmed,
        })
    }
}
