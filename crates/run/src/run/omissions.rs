//! Says what the general metrics of a run leave out, where they are right by their descriptions but would mislead.

use super::RunReport;
use super::headlines::HeadlineRun;
use super::measure::{answered_operations, count_with_status, operations};
use quorate_engine::omissions::{Limit, Omission, ShareKind};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::workload::Access;
use quorate_harness::measurements::Measured;
use quorate_harness::measurements::limits::{
    chain_length, loss, per_answer, since_last_fault, traffic_per_answer, until_last_event,
};
use quorate_harness::measurements::measured::{omissions_of, omitting};
use quorate_scenario::expect::RunResults;
use quorate_scenario::metrics::headlines::is_headline;

impl RunReport<'_> {
    /// What the metrics with a value leave out, and what the protocol says about any.
    pub(crate) fn omissions(&self) -> impl Iterator<Item = (&'static str, Omission)> {
        let values = self.metrics.iter().filter_map(|(name, value)| Some((*name, (*value)?)));
        let general =
            values.flat_map(|(name, value)| omissions_of(self.qualify(name, value)).map(move |omission| (name, omission)));
        self.outcome.omissions.iter().copied().chain(general)
    }

    /// What one metric with a value leaves out.
    pub(super) fn marks_of(&self, name: &str) -> Vec<Omission> {
        let of_protocol = self.outcome.omissions.iter().filter(|(metric, _)| *metric == name);
        let mut marks = Vec::from_iter(of_protocol.map(|(_, omission)| *omission));
        marks.extend(self.metric(name).into_iter().flat_map(|value| omissions_of(self.qualify(name, value))));
        let headlines = HeadlineRun::of(self.outcomes().of_metric(name)).filter(|_| is_headline(name));
        marks.extend(headlines.into_iter().flat_map(|run| run.value(name).omissions()));
        marks
    }

    fn qualify(&self, name: &str, value: f64) -> Measured {
        let outcome = self.outcomes().of_metric(name);
        let limit = |limit: Limit, applies: bool| omitting(value, applies.then_some(Omission::Limit(limit)));
        let without_success = |access: Option<Access>| {
            let is_success = |operation: &OperationOutcome| operation.status == OperationStatus::Ok;
            let has_success = match access {
                Some(access) => operations(self.plan, outcome, access).any(is_success),
                None => outcome.operations.iter().any(is_success),
            };
            limit(Limit::NoSuccess, !has_success)
        };
        let began_apart = || value > 0.0 && self.plan.settings.initial.is_some();
        let lacks_update = || outcome.convergence.last_update.is_none() && !began_apart();
        let with_idle = |counts_heartbeats: bool| omitting(value, self.idle_share(counts_heartbeats).filter(|_| value > 0.0));
        match name {
            "messages.per_op" => traffic_per_answer(value, outcome, |amount| amount.messages),
            "bytes.per_op" => traffic_per_answer(value, outcome, |amount| amount.bytes),
            "op.delays" => {
                let unanswered = count_with_status(outcome, OperationStatus::Unknown);
                let total = unanswered + answered_operations(outcome).count() as u64;
                let undone = Omission::of_share(ShareKind::UndoneWork, unanswered, total);
                chain_length(undone.map_or_else(|| per_answer(value, outcome), |_| omitting(value, undone)), outcome)
            }
            "op.latency" | "op.latency_p50" | "op.latency_p99" | "op.latency_max" => without_success(None),
            "window.latency" | "window.latency_p50" | "window.latency_p90" | "window.latency_p99" => without_success(None),
            "messages.to_convergence" => with_idle(true),
            "messages.vs_formula" if !outcome.operations.is_empty() && self.idle_share(false).is_none() => without_success(None),
            "messages.vs_formula" if HeadlineRun::of(outcome).is_some_and(|run| run.has_not_begun()) => {
                limit(Limit::LowerBound, true)
            }
            "messages.own" | "messages.vs_formula" => with_idle(false),
            "ops.throughput" | "hosts.busy_max" => until_last_event(value, outcome),
            "updates.lost" => loss(value, outcome),
            "convergence.after_heal" | "availability.after_heal" => since_last_fault(value, outcome),
            "convergence.time" | "convergence.rounds" if lacks_update() => limit(Limit::NoSuccess, true),
            "convergence.time" if outcome.convergence.last_update.is_some() => without_success(Some(Access::Write)),
            "convergence.rounds" => limit(Limit::NoInterval, self.plan.interval(self.seed).is_none()),
            "availability.longest_gap" | "availability.recovery" | "ops.unanswered" => without_success(None),
            "reads.longest_gap" | "reads.recovery" => without_success(Some(Access::Read)),
            "writes.longest_gap" | "writes.recovery" => without_success(Some(Access::Write)),
            _ => omitting(value, None),
        }
    }

    /// `None` unless a notable share of the messages was idle.
    fn idle_share(&self, counts_heartbeats: bool) -> Option<Omission> {
        let traffic = &self.outcome.headlines.as_ref()?.traffic;
        let idle = traffic.idle.messages - if counts_heartbeats { 0 } else { traffic.heartbeats.messages };
        Omission::of_share(ShareKind::IdleTraffic, idle, idle + traffic.updates.messages + traffic.reads.messages)
    }
}
