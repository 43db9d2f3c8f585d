//! The properties that every valid scenario has.

use super::dice::{Dice, time};
use super::document::{self, first_duration, to_toml};
use super::generator::Scenario;
use quorate_engine::actions::{DURABLE_PROMISES, LEADER_ACTIONS};
use quorate_engine::fault::Fault;
use quorate_engine::{NodeId, Time};
use quorate_harness::judge::{Finding, Status};
use quorate_harness::registry::Registry;
use quorate_run::report::text::Style;
use quorate_run::run::{RunReport, Verify, run_seed, simulate};
use quorate_scenario::draw::broken_promises;
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::{warnings, with_defaults};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

pub(super) const NO_PANIC: &str = "no-panic";
const INVARIANTS: &str = "invariants";
const PROMISES: &str = "promises";
const COPIES: &str = "copies";
const IDLE_FAULT: &str = "idle-fault";
const LONGER_RUN: &str = "longer-run";

/// Each property that takes further runs is tested on one in this many scenarios.
const SHARE: u64 = 4;
/// Those properties skip a scenario with more events.
const EVENT_COUNT_MAX: u64 = 30_000;

pub(super) struct Failure {
    pub(super) property: &'static str,
    /// The check, or what else sets this failure apart from others of the property.
    pub(super) subject: String,
    pub(super) evidence: String,
    /// The scenario that shows the failure, as TOML.
    pub(super) text: String,
}

/// Tests one scenario.
pub(super) struct Trial<'a> {
    pub(super) registry: &'a Registry,
    pub(super) scenario: &'a Scenario,
    /// How many scenarios each property was tested on.
    pub(super) counts: &'a mut BTreeMap<&'static str, u64>,
    pub(super) failures: &'a mut Vec<Failure>,
}

impl Trial<'_> {
    pub(super) fn test(&mut self, dice: &mut Dice) {
        let Scenario { plan, text, .. } = self.scenario;
        let Some(report) = self.run(plan, text) else { return self.count("unfinished") };
        self.count(NO_PANIC);
        report.to_text(Style::Plain, "quorate run");
        report.to_json();
        if plan.variant == "right" {
            self.test_checks(&report);
        }
        match dice.below(SHARE) {
            _ if report.outcome.events > EVENT_COUNT_MAX => {}
            0 if dice.one_in(8) => self.test_drawing_copies(),
            0 => self.test_copies(&report, text),
            1 => self.test_idle_fault(&report, dice),
            2 => self.test_longer_run(&report),
            _ => _ = (report.to_summary(Style::Plain), warnings(plan, &document::source(text), &[])),
        }
    }

    fn count(&mut self, property: &'static str) {
        *self.counts.entry(property).or_default() += 1;
    }

    fn fail(&mut self, property: &'static str, subject: &str, evidence: String, text: &str) {
        self.failures.push(Failure { property, subject: subject.to_string(), evidence, text: text.to_string() });
    }

    /// Returns `None` if the run panics, or ends with an error that tells the user what to change.
    fn run<'p>(&mut self, plan: &'p Plan, text: &str) -> Option<RunReport<'p>> {
        let result = run_seed(plan, plan.seed, Verify::IfExpected);
        if let Some(failure) = result.as_ref().err().filter(|failure| failure.is_panic) {
            self.fail(NO_PANIC, &without_numbers(&failure.message), failure.to_string(), text);
        }
        if let Some(panic) = result.as_ref().ok().and_then(|report| report.whole().panic()) {
            self.fail(NO_PANIC, &without_numbers(&panic.message), panic.to_string(), text);
            return None;
        }
        result.ok()
    }

    /// Invariants hold in any run. The protocol's other checks hold within its fault model and its promises.
    fn test_checks(&mut self, report: &RunReport<'_>) {
        let Scenario { plan, text, is_within_fault_model, .. } = self.scenario;
        let is_invariant = |check| {
            plan.protocol.action_checks.iter().any(|action| action.name == check)
                && ![DURABLE_PROMISES, LEADER_ACTIONS].contains(&check)
        };
        let setup = plan.setup(plan.seed);
        let has_caution =
            plan.protocol.rules().cautions().iter().any(|caution| caution(&plan.job(&setup, &plan.options)).is_some());
        let broken = broken_promises(plan, plan.seed);
        let is_promised = |check: &str| {
            let is_own = plan.protocol.checks.iter().any(|own| own.name == check);
            let is_exempt = broken.iter().any(|promise| promise.subjects.is_empty() || promise.subjects.contains(&check));
            *is_within_fault_model && !has_caution && is_own && !is_exempt
        };
        if report.checks.iter().any(|finding| is_invariant(finding.check)) {
            self.count(INVARIANTS);
        }
        if report.checks.iter().any(|finding| is_promised(finding.check) && !is_invariant(finding.check)) {
            self.count(PROMISES);
        }
        for finding in report.checks.violations().cloned() {
            if is_invariant(finding.check) {
                self.fail(INVARIANTS, finding.check, finding.evidence, text);
            } else if is_promised(finding.check) {
                self.fail(PROMISES, finding.check, finding.evidence, text);
            }
        }
    }

    /// The copies that `quorate show` writes have the same run.
    fn test_copies(&mut self, report: &RunReport<'_>, text: &str) {
        let plan = report.plan;
        self.count(COPIES);
        let toml = with_defaults(plan, &document::source(text), &[]).expect("the text was parsed before");
        for (format, copy) in [("toml", toml), ("json", plan.to_json().to_string())] {
            let digest = document::parse(self.registry, &copy)
                .and_then(|copy| simulate(&copy, copy.seed).map(|outcome| outcome.digest).map_err(|failure| failure.to_string()));
            match digest {
                Ok(digest) if digest == report.outcome.digest => {}
                Ok(digest) => self.fail(COPIES, format, format!("the copy has the digest {digest}"), text),
                Err(errors) => self.fail(COPIES, format, format!("the copy is invalid: {errors}"), text),
            }
        }
    }

    /// The same for the scenario with `draw = true`.
    fn test_drawing_copies(&mut self) {
        let text = format!("{}draw = true\n", self.scenario.text);
        let plan = document::parse(self.registry, &text).expect("any scenario without a schedule can draw");
        if let Some(report) = self.run(&plan, &text) {
            self.test_copies(&report, &text);
        }
    }

    /// A further fault that changes nothing changes no verdict. The parser refuses the plainest, such as a loss of 0.
    fn test_idle_fault(&mut self, report: &RunReport<'_>, dice: &mut Dice) {
        let Scenario { plan, document, .. } = self.scenario;
        let mut faults =
            vec![("negligible-loss", json!({ "at": "0s", "for": "1ns", "degrade": { "within": "all", "loss": 1e-9 } }))];
        // A nemesis keeps its faults clear of listed partitions and drifts, so those would change its run.
        if plan.nemesis.is_none() {
            faults.push(("overlapping-groups", json!({ "at": "0s", "partition": { "groups": ["all", "all"] } })));
            faults.push(("empty-moment", json!({ "at": time(plan.duration - 3), "for": "1ns", "partition": { "isolate": 0 } })));
            if plan.clocks.is_empty() && !self.scenario.text.contains("drift =") {
                faults.push(("no-drift", json!({ "at": "0s", "drift": { "nodes": "all", "ppm": 0 } })));
            }
        }
        if let Some(kind) = plan.protocol.kinds.first() {
            let never = json!({ "sent": kind.name, "nth": 1_000_000_000 });
            faults.push(("untriggered-crash", json!({ "when": never, "crash": "there" })));
            faults.push(("untriggered-wipe", json!({ "when": never, "wipe": "there" })));
        }
        let (name, fault) = dice.pick(&faults);
        let mut document = document.clone();
        document["faults"].as_array_mut().expect("the generator lists faults").push(fault);
        let text = to_toml(&document);
        let Ok(plan) = document::parse(self.registry, &text) else { return };
        let Some(other) = self.run(&plan, &text) else { return };
        // A further entry may change the choices of a nemesis, and then it is not idle.
        if plan.nemesis.is_some() && other.outcome.events != report.outcome.events && name.starts_with("untriggered") {
            return;
        }
        // Beside a triggered crash, overlapping crashes end with the first of them. Released runs depend on that, so it gets a warning.
        if plan.nemesis.is_none() && restarts(&plan) != restarts(report.plan) {
            if !document::parser_warns(self.registry, &text) {
                self.fail(IDLE_FAULT, name, "the last fault changes the restarts, without a warning".to_string(), &text);
            }
            return;
        }
        self.count(IDLE_FAULT);
        // A check may abstain because a fault was applied, as one that needs a calm period does. It may not accuse or acquit.
        let is_applied = name != "untriggered-crash" && name != "untriggered-wipe";
        let differs = |one: Status, other: Status| one != other && (!is_applied || [one, other].contains(&Status::Violated));
        for (before, after) in pairs(report, &other).filter(|(before, after)| differs(before.status, after.status)) {
            let (old, new) = (before.status.name(), after.status.name());
            let evidence = format!("{old} without the last fault, {new} with it: {} {}", after.reason, after.evidence);
            self.fail(IDLE_FAULT, &format!("{} ({name})", before.check), evidence, &text);
        }
    }

    /// If a check holds, a longer run finds no violation of safety whose times and operations all lie in the shorter run.
    fn test_longer_run(&mut self, report: &RunReport<'_>) {
        let Scenario { plan: shorter, document, .. } = self.scenario;
        let mut document = document.clone();
        document["duration"] = time(shorter.duration * 2);
        if let Some(quiet) = first_duration(&document["nemesis"]["quiet"]) {
            document["nemesis"]["quiet"] = time(quiet + shorter.duration);
        }
        let text = to_toml(&document);
        let Ok(plan) = document::parse(self.registry, &text) else { return };
        let Some(longer) = self.run(&plan, &text) else { return };
        self.count(LONGER_RUN);
        let end = report.outcome.ended;
        for (before, after) in pairs(report, &longer) {
            let completions = after.operations.iter().map(|id| longer.outcome.operations.get(id.0 as usize)?.completed());
            let times: Vec<_> = after.times.iter().copied().map(Some).chain(completions).collect();
            let is_earlier = !times.is_empty() && times.iter().all(|time| time.is_some_and(|time| time < end));
            if before.status == Status::Held && after.status == Status::Violated && !after.is_liveness && is_earlier {
                self.fail(LONGER_RUN, after.check, format!("holds in a run of half the duration: {}", after.evidence), &text);
            }
        }
    }
}

/// When the listed faults restart which nodes.
fn restarts(plan: &Plan) -> BTreeSet<(Time, NodeId)> {
    let mut restarts = BTreeSet::new();
    for scheduled in plan.setup(plan.seed).faults {
        if let Fault::Restart(nodes) = scheduled.fault {
            restarts.extend(nodes.iter().map(|node| (scheduled.at, node)));
        }
    }
    restarts
}

/// The findings of two runs on each check.
fn pairs(one: &RunReport<'_>, other: &RunReport<'_>) -> impl Iterator<Item = (Finding, Finding)> {
    one.checks.iter().filter_map(|finding| Some((finding.clone(), other.checks.of(finding.check)?.clone())))
}

/// The start of a panic's message, which is the same for all panics in one place.
pub(super) fn without_numbers(message: &str) -> String {
    message.lines().next().unwrap_or_default().chars().filter(|character| !character.is_ascii_digit()).take(90).collect()
}
