//! Shows the inputs and effects of nodes to the protocol's [`CostModel`].

use super::World;
use super::actions::abbreviate;
use crate::base::collections::ChunkSet;
use crate::base::id::NodeId;
use crate::base::message::Message;
use crate::base::random::Probability;
use crate::base::spread::Spread;
use crate::base::timers::Timer;
use crate::base::violation::PropertyViolation;
use crate::config::fault::Fault;
use crate::config::script::Fate;
use crate::config::setup::{Link, Setup};
use crate::measure::ledger::Observer;
use crate::protocol::actions::{Audit, Cost, CostEvent, CostModel, Step};
use crate::protocol::actor::Actor;
use crate::protocol::finding::Finding;
use crate::world::schedule::Schedule;
use std::fmt::Debug;

/// Shows an event to the cost model, if the run has one. A method would borrow the whole world.
macro_rules! audit {
    ($world:expr, $node:expr, $event:expr) => {
        if A::MAY_AUDIT_COSTS
            && let Some(auditor) = &mut $world.auditor
        {
            $crate::base::hint::cold_path();
            let violations = auditor.observe(&$crate::world::actions::step!($world, $node), $event, $world.overflows > 0);
            if !violations.is_empty() || !$world.observations.judged_waits.is_empty() {
                $world.record_waste($node, violations);
            }
        }
    };
}
pub(super) use audit;

pub(crate) struct Auditor<A: Actor> {
    model: Box<dyn CostModel<A>>,
    audit: Audit,
    /// Each check reports only the first violation of each node.
    violated: ChunkSet<(NodeId, &'static str)>,
}

impl<A: Actor> Auditor<A> {
    /// `None` unless the scenario expects a check of cost.
    pub(super) fn new(run: &Setup, options: &A::Options) -> Option<Box<Auditor<A>>> {
        let expected = &run.settings.expected_costs;
        if expected.is_empty() {
            return None;
        }
        let audit = Audit {
            is_calm: is_calm(run),
            has_exact_clocks: has_exact_clocks(run),
            has_punctual_timers: has_punctual_timers(run),
            cases: expected.iter().map(|name| (*name, 0)).collect(),
            positions: Cost::ALL.map(|cost| expected.iter().position(|name| *name == cost.name())),
            failures: Vec::new(),
        };
        Some(Box::new(Auditor { model: A::new_cost_model(options)?, audit, violated: ChunkSet::new() }))
    }

    #[inline(never)]
    pub(super) fn observe(&mut self, step: &Step<'_, A>, event: CostEvent<'_, A>, has_overflow: bool) -> Vec<PropertyViolation> {
        self.audit.is_calm &= !has_overflow;
        self.model.observe(step, event, &mut self.audit);
        if self.audit.failures.is_empty() {
            return Vec::new();
        }
        let is_liable = step.is_honest() || matches!(event, CostEvent::End);
        let mut violations = Vec::new();
        for (property, reason) in self.audit.failures.drain(..) {
            if is_liable && self.violated.insert((step.node, property)) {
                violations.push(PropertyViolation { property, evidence: evidence(step, event, &reason) });
            }
        }
        violations
    }
}

impl<A: Actor> Clone for Auditor<A> {
    fn clone(&self) -> Auditor<A> {
        unreachable!("a world that judges costs is never copied")
    }
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    #[inline(always)]
    pub(super) fn audits_costs(&self) -> bool {
        A::MAY_AUDIT_COSTS && self.auditor.is_some()
    }

    #[inline(never)]
    pub(super) fn record_waste(&mut self, node: NodeId, violations: Vec<PropertyViolation>) {
        violations.into_iter().for_each(|violation| self.record_violation(node, violation));
        self.take_judged_waits();
    }

    /// Adds what handlers have judged themselves since the last event.
    #[inline(never)]
    fn take_judged_waits(&mut self) {
        for (node, result) in std::mem::take(&mut self.observations.judged_waits) {
            let Some(auditor) = &mut self.auditor else { return };
            auditor.audit.judge(Cost::Waits, result);
            let is_honest = self.byzantine.ever_byzantine().binary_search(&node).is_err();
            if let Some((property, reason)) = auditor.audit.failures.pop()
                && is_honest
                && auditor.violated.insert((node, property))
            {
                self.record_violation(node, PropertyViolation { property, evidence: format!("{node} {reason}") });
            }
        }
    }

    pub(super) fn end_calm(&mut self) {
        if let Some(auditor) = &mut self.auditor {
            auditor.audit.is_calm = false;
        }
    }

    /// Returns each check's finding, as far as its number of cases decides that.
    pub(crate) fn finish_audit(&mut self) -> Vec<Finding> {
        audit!(self, NodeId(0), CostEvent::End);
        self.auditor.take().map_or_else(Vec::new, |auditor| auditor.audit.findings())
    }
}

/// A fault with a trigger counts only once that fires.
fn is_calm(run: &Setup) -> bool {
    let is_reliable = |link: &Link| {
        [link.loss, link.duplication] == [Probability::never(); 2] && link.bursts.is_none() && link.corruption.is_none()
    };
    let is_intact = |fate: &Fate| fate.as_ref().is_ok_and(|transit| transit.copy_delay.is_none() && transit.corruption.is_none());
    // A node that is to join is missing from the start.
    run.faults.iter().all(|scheduled| scheduled.trigger.is_some() && !matches!(scheduled.fault, Fault::Join(_)))
        && !run.settings.may_add_faults()
        && run.network.changes.is_empty()
        && run.network.links.iter().all(is_reliable)
        && run.script.messages.values().flat_map(|fates| fates.values()).all(is_intact)
}

fn has_exact_clocks(run: &Setup) -> bool {
    run.clocks.iter().all(|group| group.drift_ppb == Spread::ZERO && group.wander.is_none())
        && !run.faults.iter().any(|scheduled| matches!(scheduled.fault, Fault::Drift(..)))
}

fn has_punctual_timers(run: &Setup) -> bool {
    let settings = &run.settings;
    let may_pause = run.faults.iter().any(|scheduled| matches!(scheduled.fault, Fault::Pause(_) | Fault::Slow(..)));
    let may_react = settings.nemesis.as_ref().is_some_and(|nemesis| nemesis.preset.is_some() || !nemesis.kinds.is_empty());
    let may_queue = !run.hosts.is_empty();
    let is_steered = !settings.late_timers.is_empty() || !settings.steps.is_empty();
    has_exact_clocks(run) && !(may_pause || may_react || may_queue || is_steered)
}

/// The content of the event has its own line, because short reports show only the first line of further failures.
fn evidence<A: Actor>(step: &Step<'_, A>, event: CostEvent<'_, A>, reason: &str) -> String {
    let node = step.node;
    let kind = |message: &A::Message| A::message_kinds(step.options)[message.kind()].name;
    let (action, content): (String, Option<&dyn Debug>) = match event {
        CostEvent::Received(from, message) => (format!("{node} receives {} from {from}", kind(message)), Some(message)),
        CostEvent::Request(operation, request) => (format!("{node} receives operation {}", operation.0), Some(request)),
        CostEvent::Timer(_) => (format!("a timer of {node} fires"), None),
        CostEvent::Durable(record) => (format!("{node} has forced a record"), Some(record)),
        CostEvent::Synced => (format!("a forced write of {node} ends"), None),
        CostEvent::Restart => (format!("{node} restarts"), None),
        CostEvent::Sent(to, message) => (format!("{node} sends {} to {to}", kind(message)), Some(message)),
        CostEvent::Replied(operation, response) => (format!("{node} answers operation {}", operation.0), Some(response)),
        CostEvent::Appended(record) => (format!("{node} logs a record"), Some(record)),
        CostEvent::Sync => (format!("{node} forces a write"), None),
        CostEvent::Fact(fact) => (format!("{node} reports a fact"), Some(fact)),
        CostEvent::TimerSet(timer, _) => {
            (format!("{node} sets its timer {}", A::timer_name(step.options, node, timer.index())), None)
        }
        CostEvent::End => ("the run ends".to_string(), None),
    };
    let content = content.map_or_else(String::new, |content| format!("\ncontent: {}", abbreviate(content)));
    format!("{action}, but {reason}{content}")
}
