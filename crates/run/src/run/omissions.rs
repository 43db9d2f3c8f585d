//! Says what the general metrics of a run leave out, where they are right by their descriptions but would mislead.

use super::RunReport;
use super::measure::{answered_operations, count_with_status, operations};
use crate::methods::*;
use quorate_engine::internal::{HasAdditions, Initial, Limit, Omission, ShareKind};
use quorate_engine::outcome::{OperationOutcome, OperationStatus};
use quorate_engine::workload::Access;
use quorate_harness::internal::{
    chain_length, loss, omission_of, per_answer, since_last_fault, traffic_per_answer, until_last_event,
};

impl RunReport<'_> {
    /// What the metrics with a value leave out, and what the protocol says about any.
    pub(crate) fn omissions(&self) -> impl Iterator<Item = (&'static str, Omission)> {
        let general = self.metrics.iter().filter_map(|(name, value)| Some((*name, self.general_omission(name, (*value)?)?)));
        self.outcome.additions().omissions.iter().copied().chain(general)
    }

    fn general_omission(&self, name: &str, value: f64) -> Option<Omission> {
        let outcome = &self.outcome;
        let limit = |limit: Limit, applies: bool| applies.then_some(Omission::Limit(limit));
        let without_success = |access: Option<Access>| {
            let is_success = |operation: &OperationOutcome| operation.status == OperationStatus::Ok;
            let has_success = match access {
                Some(access) => operations(self.plan, outcome, access).any(is_success),
                None => outcome.operations.iter().any(is_success),
            };
            limit(Limit::NoSuccess, !has_success)
        };
        let began_apart = || value > 0.0 && Initial::of(self.plan.settings()).is_some();
        let without_update = || limit(Limit::NoUpdate, outcome.convergence.last_update.is_none() && !began_apart());
        match name {
            "messages.per_op" => omission_of(traffic_per_answer(value, outcome, |amount| amount.messages)),
            "bytes.per_op" => omission_of(traffic_per_answer(value, outcome, |amount| amount.bytes)),
            "op.delays" => {
                let unanswered = count_with_status(outcome, OperationStatus::Unknown);
                let undone = Omission::of_share(
                    ShareKind::UndoneWork,
                    unanswered,
                    unanswered + answered_operations(outcome).count() as u64,
                );
                undone.or_else(|| omission_of(chain_length(per_answer(value, outcome), outcome)))
            }
            "op.latency" | "op.latency_p50" | "op.latency_p99" | "op.latency_max" => without_success(None),
            "window.latency" | "window.latency_p50" | "window.latency_p90" | "window.latency_p99" => without_success(None),
            "messages.own" => limit(Limit::IdleRounds, self.has_idle_messages(false)),
            "messages.to_convergence" => limit(Limit::IdleRounds, value > 0.0 && self.has_idle_messages(true)),
            "messages.vs_formula" => limit(Limit::IdleRounds, self.has_idle_messages(false))
                .or_else(|| limit(Limit::NoSuccess, !outcome.operations.is_empty()).and(without_success(None))),
            "ops.throughput" | "hosts.busy_max" => omission_of(until_last_event(value, outcome)),
            "updates.lost" => omission_of(loss(value, outcome)),
            "convergence.after_heal" | "availability.after_heal" => omission_of(since_last_fault(value, outcome)),
            "convergence.time" if outcome.convergence.last_update.is_none() => without_update(),
            "convergence.time" => without_success(Some(Access::Write)),
            "convergence.rounds" => {
                without_update().or_else(|| limit(Limit::NoInterval, self.plan.interval(self.seed).is_none()))
            }
            "availability.longest_gap" | "availability.recovery" | "ops.unanswered" => without_success(None),
            "reads.longest_gap" | "reads.recovery" => without_success(Some(Access::Read)),
            "writes.longest_gap" | "writes.recovery" => without_success(Some(Access::Write)),
            _ => None,
        }
    }

    /// Whether a notable share of the messages was idle.
    fn has_idle_messages(&self, counts_heartbeats: bool) -> bool {
        let Some(traffic) = self.outcome.additions().headlines.as_ref().map(|headlines| &headlines.traffic) else { return false };
        let idle = traffic.idle.messages - if counts_heartbeats { 0 } else { traffic.heartbeats.messages };
        Omission::of_share(ShareKind::IdleTraffic, idle, idle + traffic.updates.messages + traffic.reads.messages).is_some()
    }
}
