//! The conditions of a run, which decide what a ledger promises.

use quorate::liveness::{is_hindered_until_end, unless_delayed};
use quorate::prelude::*;
use quorate_engine::link::DropCause;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::format_duration;

pub(crate) struct Conditions {
    /// The last time at which a fault began or ended.
    pub(crate) calm_since: Time,
    pub(crate) ended: Time,
    /// The attacker and the byzantine nodes.
    pub(crate) dishonest: NodeSet,
    pub(crate) has_lost_disk: bool,
    has_faults: bool,
    has_loss: bool,
    is_hindered_until_end: bool,
    pub(crate) delay_max: Nanos,
    pub(crate) delay_median: Nanos,
}

impl Conditions {
    pub(crate) fn new(outcome: &Outcome, attacker: Option<NodeId>) -> Conditions {
        let mut drops = DropCause::ALL.into_iter().zip(outcome.ledger.between_replicas().dropped);
        Conditions {
            calm_since: outcome.faults().timely_since(),
            ended: outcome.ended,
            dishonest: outcome.faulty.iter().copied().chain(attacker).collect(),
            has_lost_disk: outcome.has_lost_disk(),
            has_faults: !outcome.faults().disturbances(&[]).all().is_empty() || outcome.faults().lasting_fault().is_some(),
            has_loss: drops.any(|(cause, count)| count > 0 && cause.is_of_network()),
            is_hindered_until_end: is_hindered_until_end(outcome),
            delay_max: outcome.ledger.delays().quantile(1.0).unwrap_or(0) + outcome.host_waits.longest,
            delay_median: outcome.ledger.delays().quantile(0.5).unwrap_or(0),
        }
    }

    /// Why a guarantee that holds only with some probability may fail.
    pub(crate) fn excuse_for_chance(&self) -> Option<&'static str> {
        let attack = (!self.dishonest.is_empty()).then_some("an attacker succeeds with some probability");
        attack.or((self.has_faults || self.has_loss).then_some("faults kept the nodes from hearing each other"))
    }

    /// The deadlines for progress after [`Conditions::calm_since`] assume that no message is lost.
    pub(crate) fn allow_for_loss(&self, stall: Finding) -> Finding {
        unless_delayed(stall, self.is_hindered_until_end, self.has_loss.then_some("messages were lost"))
    }

    /// If the time after the last fault is shorter than the period that a check judges, the check has no case.
    pub(crate) fn lacks_period(&self, needed: Nanos) -> Option<Finding> {
        let reason = || format!("the run must last {} beyond its last fault", format_duration(needed));
        (self.ended.since(self.calm_since) < needed).then(|| Finding::nothing_seen(reason()))
    }
}
