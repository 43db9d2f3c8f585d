//! The leader hands out policies, watches the current stage, and decides the next step of a rollout.

use super::messages::{AskedAt, Fact, Health, Message, Timer};
use super::options::{Rollback, Settings};
use super::plan::{Command, Plan, Step};
use super::{Ctx, Mistake};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Leader {
    pub(super) term: u64,
    pub(super) submitters: ChunkMap<OpId, NodeId>,
    /// The fetches that arrived before the barrier in flight was proposed.
    covered_fetches: Vec<(NodeId, AskedAt)>,
    later_fetches: Vec<(NodeId, AskedAt)>,
    /// The latest report of each node on the rules that are being rolled out, and their sum.
    reports: ChunkMap<NodeId, Health>,
    total: Health,
    /// Whether the bake time has passed or, after a halt, the operator has approved.
    pub(super) has_waited: bool,
    has_proposed_step: bool,
}

impl Leader {
    pub(super) fn new(ctx: &mut Ctx<'_>, plan: &Plan, term: u64) -> Leader {
        let mut leader = Leader { term, ..Leader::default() };
        leader.start_waiting(ctx, plan);
        leader
    }

    pub(super) fn push(ctx: &mut Ctx<'_>, plan: &Plan) {
        if ctx.options().push {
            (0..ctx.nodes()).map(NodeId).for_each(|node| ctx.send(node, Message::Push(plan.policy_for(ctx.options(), node))));
        }
    }

    pub(super) fn poll(ctx: &mut Ctx<'_>, plan: &Plan) {
        let settings = ctx.options();
        if plan.stage_size > 0 && !plan.is_halted {
            for node in settings.stage(plan.stage_size).map(NodeId) {
                ctx.send(node, Message::Poll(settings.push.then(|| plan.policy_for(settings, node))));
            }
            ctx.set_timer(Timer::Poll, settings.interval);
        }
    }

    pub(super) fn handle_fetch(&mut self, ctx: &mut Ctx<'_>, plan: &Plan, from: NodeId, asked_at: AskedAt) {
        if ctx.options().has(Mistake::UnconfirmedFetch) {
            return ctx.send(from, Message::Fetched(plan.policy_for(ctx.options(), from), asked_at));
        }
        self.later_fetches.push((from, asked_at));
    }

    pub(super) fn handle_health(&mut self, plan: &Plan, from: NodeId, health: Health) {
        if plan.queue.front().is_some_and(|(version, _)| *version == health.rules) {
            let old = self.reports.insert(from, health).unwrap_or_default();
            self.total.operations = self.total.operations - old.operations + health.operations;
            self.total.errors = self.total.errors - old.errors + health.errors;
        }
    }

    pub(super) fn handle_applied(&mut self, ctx: &mut Ctx<'_>, plan: &Plan, command: Command) {
        match command {
            Command::Submit(change) => {
                if let Some(submitter) = self.submitters.remove(&change.operation) {
                    ctx.send(submitter, Message::Agreed(change.operation));
                }
            }
            Command::Barrier { term } if term == self.term => {
                for (node, asked_at) in self.covered_fetches.drain(..) {
                    ctx.send(node, Message::Fetched(plan.policy_for(ctx.options(), node), asked_at));
                }
            }
            // An earlier leader's barrier has taken the id of this leader's.
            Command::Barrier { .. } => self.later_fetches.append(&mut self.covered_fetches),
            Command::Decide { version, step } => {
                if self.has_proposed_step {
                    ctx.fact(match step {
                        Step::Expose(size) => Fact::StageStarted { version, size },
                        Step::Complete => Fact::Completed { version },
                        Step::Halt => Fact::Halted { version },
                        Step::RollBack => Fact::RolledBack { version },
                    });
                }
                self.start_waiting(ctx, plan);
            }
        }
    }

    fn start_waiting(&mut self, ctx: &mut Ctx<'_>, plan: &Plan) {
        let settings = ctx.options();
        (self.has_waited, self.has_proposed_step) = (false, false);
        if plan.stage_size == 0 {
            (self.reports, self.total) = Default::default();
        } else {
            let wait = if plan.is_halted { ctx.draw(&settings.operator_delay) } else { settings.bake_time };
            ctx.set_timer(Timer::Wait, wait);
            ctx.set_timer(Timer::Poll, settings.interval);
        }
    }

    pub(super) fn next_barrier(&mut self) -> Option<Command> {
        if !self.covered_fetches.is_empty() || self.later_fetches.is_empty() {
            return None;
        }
        self.covered_fetches.append(&mut self.later_fetches);
        Some(Command::Barrier { term: self.term })
    }

    pub(super) fn next_decision(&mut self, settings: &Settings, plan: &Plan) -> Option<Command> {
        let &(version, change) = plan.queue.front().filter(|_| !self.has_proposed_step)?;
        let has_samples = self.total.operations >= settings.min_samples;
        // A revocation brings no new rules, so there is nothing to watch.
        let may_continue = has_samples || change.is_revocation || settings.has(Mistake::SilenceIsHealth);
        let step = if plan.is_halted {
            (self.has_waited || settings.rollback == Rollback::Automatic).then_some(Step::RollBack)?
        } else if has_samples && self.total.errors as f64 > settings.error_threshold * self.total.operations as f64 {
            Step::Halt
        } else if plan.stage_size == 0 || self.has_waited && may_continue {
            settings.next_stage(plan.stage_size).map_or(Step::Complete, Step::Expose)
        } else {
            return None;
        };
        self.has_proposed_step = true;
        Some(Command::Decide { version, step })
    }
}
