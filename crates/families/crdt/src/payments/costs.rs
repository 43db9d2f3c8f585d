//! What a payment may cost: one remote call (Birrell and Nelson 1984), which is repeated with exponential backoff, and one record.

use super::message::Message;
use super::node::{LEDGER_NODE, PaymentNode};
use quorate::costs::no_longer;
use quorate::costs::{Budget, ForcedWrites, Repeats};
use quorate::prelude::*;
use quorate_epidemic::costs::{Allowance, RepeatAudit, require};
use quorate_patterns::sums::Request;

pub(super) const CHECKS: CostChecks<PaymentNode> = CostChecks::of::<Model>(&[
    (
        Cost::Messages,
        "a gateway sends a request only to the ledger, until it is answered and at most `attempts` times; each copy gets one answer",
    ),
    (
        Cost::Syncs,
        "only the ledger logs, one record for a payment, and payments that arrive during a forced write share the next",
    ),
    (Cost::Retries, "the wait between repeats doubles, and with `adaptive-resend` covers a round trip"),
    (
        Cost::Waits,
        "the wait between repeats at most doubles, unless with `adaptive-resend` the measured round trips justify more",
    ),
]);

pub(super) fn closed_form(report: &Report) -> ClosedForm {
    let forwarded = report.outcome.operations.iter().filter(|operation| operation.to != LEDGER_NODE);
    // A gateway that is down refuses a request at once.
    let forwarded =
        forwarded.filter(|operation| operation.invoked().is_none_or(|at| report.outcome.faults().is_up(operation.to, at)));
    ClosedForm::new("forwarded request", 2.0, forwarded.count() as u64)
}

#[derive(Default)]
struct Model {
    forced_writes: ForcedWrites,
    first_attempts: Allowance<OpId>,
    records: Allowance<OpId>,
    answers: Budget<(NodeId, OpId)>,
    gateways: ChunkMap<NodeId, Gateway>,
}

#[derive(Default)]
struct Gateway {
    unanswered: RepeatAudit<OpId>,
    /// Both count from the client's latest request.
    repeat_counts: Budget<OpId>,
    repeat_times: Repeats<OpId>,
}

impl Gateway {
    fn judge_repeat(&mut self, step: &Step<'_, PaymentNode>, request: OpId, audit: &mut Audit) {
        let options = step.options;

        let backoff = options.resend_interval.saturating_mul(2_u64.saturating_pow(self.repeat_counts.spent(&request) as u32));
        self.unanswered.judge_lateness(step, request, backoff, "resend, doubled for each repeat", audit);
        self.unanswered.judge_repeat(step, request, options.resend_interval, audit);
        audit.judge(Cost::Messages, self.repeat_counts.spend(request, 1, u64::from(options.attempts_max - 1), "repeats"));
        if audit.has_exact_clocks() {
            audit.judge(Cost::Retries, self.repeat_times.check(request, step.at, backoff, "the request"));
        }
    }
}

impl CostModel<PaymentNode> for Model {
    fn observe(&mut self, step: &Step<'_, PaymentNode>, event: CostEvent<'_, PaymentNode>, audit: &mut Audit) {
        self.forced_writes.observe(step, event, true, audit);
        self.first_attempts.observe(event);
        self.records.observe(event);
        let gateway = self.gateways.entry(step.node).or_default();
        match event {
            CostEvent::Request(id, _) if step.node != LEDGER_NODE => {
                self.first_attempts.grant(id);
                gateway.unanswered.open(id, step.at);
                gateway.repeat_counts.forget(&id);
                gateway.repeat_times.forget(&id);
            }
            CostEvent::Request(id, Request::Add { .. }) => self.records.grant(id),
            CostEvent::Received(from, Message::Forward { request_id, request, .. }) => {
                self.answers.grant((from, *request_id), 1);
                if matches!(request, Request::Add { .. }) {
                    self.records.grant(*request_id);
                }
            }
            CostEvent::Received(_, Message::Reply(id, _)) => gateway.unanswered.close(*id..=*id),
            CostEvent::Sent(to, Message::Forward { request_id, is_retry, .. }) => {
                audit.judge(Cost::Messages, require(to == LEDGER_NODE, "only the ledger needs it"));
                match self.first_attempts.spend(request_id, "it has forwarded that request") {
                    Err(_) if *is_retry => gateway.judge_repeat(step, *request_id, audit),
                    result => audit.judge(Cost::Messages, result),
                }
            }
            CostEvent::Sent(to, Message::Reply(id, _)) => {
                audit.judge(Cost::Messages, self.answers.spend((to, *id), 1, 0, "answers"))
            }
            CostEvent::Appended(charge) => {
                audit.judge(Cost::Syncs, self.records.spend(&charge.payment_id, "no payment needs that record"))
            }
            CostEvent::TimerSet(_, delay) => audit.judge(Cost::Waits, no_longer(delay, step.options.resend_interval, "resend")),
            CostEvent::Restart => *gateway = Gateway::default(),
            _ => {}
        }
    }
}
