//! Completeness and accuracy (Chandra and Toueg, 1996), and the convergence of the views.

use super::conditions::find_lateness;
use super::timeline::{FalseSuspicion, Timeline};
use quorate::judge::overdue;
use quorate::liveness::{baseline_loss, is_hindered_until_end, unless_delayed};
use quorate::prelude::*;
use quorate_engine::fault::timeline::{Impairment, Periods};
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::Setup;

pub(crate) const COMPLETENESS: CheckInfo =
    CheckInfo::new("completeness", "in the end, no running member lists a member that has crashed or left");
pub(crate) const ACCURACY: CheckInfo = CheckInfo::new(
    "accuracy",
    "no member suspects a running member unless a recent fault explains it; promised only on timely links without loss",
);
pub(crate) const VIEWS_CONVERGE: CheckInfo =
    CheckInfo::new("views-converge", "after the faults have ended, every running member lists exactly the members that are up");

/// Views must converge on links that lose up to this share of their messages.
const LOSS_TOLERATED: f64 = 0.1;

pub(super) struct Judge<'a> {
    timeline: &'a Timeline<'a>,
    setup: &'a Setup,
    outcome: &'a Outcome,
    disturbed_periods: Periods,
}

impl<'a> Judge<'a> {
    pub(super) fn new(timeline: &'a Timeline<'a>, setup: &'a Setup, outcome: &'a Outcome) -> Judge<'a> {
        use Impairment::*;
        Judge {
            timeline,
            setup,
            outcome,
            disturbed_periods: outcome.faults().periods(&[Partitioned, Degraded, SlowHost, Byzantine]),
        }
    }

    /// The cases are the times that a member went down.
    pub(super) fn completeness(&self) -> Finding {
        let outage_count = self.outcome.faults().outages().filter(|(_, outage)| outage.from > Time::ZERO).count();
        match self.find_listed_dead() {
            None if outage_count == 0 => Finding::nothing_seen("no member crashed or left"),
            finding => finding.into_finding().with_cases(outage_count),
        }
    }

    fn find_listed_dead(&self) -> Option<Finding> {
        let (since, observer, member) = self.timeline.oldest_error(false)?;
        let evidence = format!("{observer} still lists {member:?}, which is down");
        Some(self.overdue(&evidence, since, self.timeline.contract.detection_limit).on(observer).on(member.address))
    }

    pub(super) fn accuracy(&self) -> Finding {
        let is_unexplained = |suspicion: &&FalseSuspicion| !suspicion.is_excused && !self.was_disturbed_before(suspicion.at);
        let Some(FalseSuspicion { at, observer, member, .. }) =
            self.timeline.findings.false_suspicions.iter().find(is_unexplained)
        else {
            return Finding::default().with_cases(self.outcome.ledger.between_replicas().delivered as usize);
        };
        let evidence = format!("at {at}, {observer} suspected {member:?}, which was running and reachable");
        Finding::violated(evidence).at(*at).on(*observer).on(member.address).unless(self.bad_network(0.0))
    }

    pub(super) fn convergence(&self) -> Finding {
        let Some((since, observer, member)) = self.timeline.oldest_error(true) else {
            return self.find_listed_dead().into_finding();
        };
        let (evidence, limit) =
            (format!("{observer} does not list {member:?}, which is running"), self.timeline.contract.repair_limit);
        let finding = (self.overdue(&evidence, since, limit.unwrap_or(0)).on(observer).on(member.address))
            .unless(self.outcome.faults().obstacle_among(&[Impairment::Byzantine]))
            .unless(limit.err());
        unless_delayed(finding, is_hindered_until_end(self.outcome), self.bad_network(LOSS_TOLERATED))
    }

    fn was_disturbed_before(&self, at: Time) -> bool {
        self.disturbed_periods.last_end(at).is_some_and(|end| at.since(end) <= self.timeline.contract.fault_memory)
    }

    fn overdue(&self, evidence: &str, wrong_since: Time, limit: Nanos) -> Finding {
        let since = wrong_since.max(self.outcome.faults().timely_since());
        overdue(format!("{evidence}, although no fault has begun or ended since {since}"), since, limit, self.outcome.ended)
    }

    fn bad_network(&self, loss_tolerated: f64) -> Option<String> {
        let loss = (baseline_loss(self.outcome) > loss_tolerated).then(|| "the network loses messages".to_string());
        loss.or_else(|| find_lateness(self.setup, self.outcome, self.timeline.contract.latency_limit))
    }
}
