//! The options and planted mistakes of `obligations`.

use super::checks::{DONE_ONCE, HISTORY_IMMUTABLE, HONOURED, MISSED_ESCALATES, NEVER_EARLY, ONE_WORKER};
use quorate::assumptions::planned_drift_ppb_max;
use quorate::options::conditions::{Condition, custom};
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
#[options(finalize = finalize)]
pub(crate) struct Settings {
    /// The time from scheduling an obligation until it is due.
    #[option(default = "1s")]
    pub due_after: RandomDuration,
    /// How long after its due time an obligation still counts as on time.
    #[option(default = "2s")]
    pub grace: Nanos,
    /// How long the registry waits for a confirmation, from the due time on, before it tries the next worker.
    #[option(default = "500ms", tunes = Period)]
    pub visibility_timeout: Nanos,
    /// How often that wait doubles once an obligation is escalated, for the work and for the escalation.
    #[option(default = 3, range = 0..=20)]
    pub resend_doublings: u32,
    /// Whether the recipient recognises work that it has already received.
    #[option(default = true)]
    pub idempotent_recipient: bool,
    /// The error that the checks allow in a wait, in parts per million, because clocks drift.
    #[option(default = 500, range = 0..=200_000)]
    pub drift_ppm: u32,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
    #[option(computed)]
    node_count: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// The visibility timeout runs from the assignment instead of the due time, so several workers wait to do the same work.
    #[variant(caught_by = ONE_WORKER.name)]
    #[exempt(search = "the check needs true times")]
    TimerRedelivered,
    /// A worker computes its wait from the due date and its own wall clock.
    #[variant(caught_by = NEVER_EARLY.name)]
    #[exempt(search = "the check needs true times")]
    WaitsByWallClock,
    /// After a restart, the registry sets timers only for obligations that are not due yet.
    #[variant(caught_by = HONOURED.name)]
    #[exempt(search = "the check needs a complete run")]
    SkipsOverdue,
    /// After a restart, the registry starts the grace period again.
    #[variant(caught_by = MISSED_ESCALATES.name)]
    #[exempt(search = "the check needs true times")]
    RestartExtendsGrace,
    /// The recipient forgets in a crash which work it has received.
    #[variant(caught_by = DONE_ONCE.name)]
    #[exempt(search = "the check needs a complete run")]
    RecipientForgets,
    /// The registry dates an entry by its wall clock even if that has jumped back, which inserts the entry into the past.
    #[variant(caught_by = HISTORY_IMMUTABLE.name)]
    #[exempt(worlds = "the clock of node 0 never jumps", search = "needs a clock jump")]
    Backdates,
    /// When late work is confirmed, the registry removes its escalation from the history.
    #[variant(caught_by = HISTORY_IMMUTABLE.name)]
    #[exempt(search = "needs reads")]
    ErasesEscalation,
}

impl Settings {
    pub(super) fn recipient(&self) -> NodeId {
        NodeId(self.node_count - 1)
    }

    /// The workers are the nodes from 1 on. With only two nodes, the recipient is the worker too.
    pub(super) fn worker_count(&self) -> u32 {
        (self.node_count - 2).max(1)
    }
}

pub(super) fn bounded_drift() -> Condition {
    custom("clocks whose drift changes no wait by more than drift-ppm", |scope| {
        let drift = planned_drift_ppb_max(scope.job.setup) as f64 / 1e9;
        // A slow clock has the larger effect.
        drift / (1.0 - drift) <= scope.number("drift-ppm") / 1e6
    })
}

fn finalize(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    settings.node_count = job.setup.nodes;
    if settings.node_count < 2 {
        let message = "the registry and the recipient need a node each; write at least nodes = 2".to_string();
        return Err(OptionError { field: "nodes", message });
    }
    Ok(())
}
