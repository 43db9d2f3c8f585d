//! What Scuttlebutt may cost: up to three messages in a round, with only the deltas that the peer lacks.

use super::message::{Digest, Message, version_in};
use super::node::Node;
use crate::costs::{Allowance, RoundAudit, require};
use crate::entry_log::Record;
use quorate::costs::{ForcedWrites, at_most};
use quorate::prelude::*;

pub(super) const CHECKS: CostChecks<Node> = CostChecks::of::<Model>(&[
    (Cost::Messages, "a digest gets one answer"),
    (Cost::Bytes, "a message has at most `max-deltas` deltas, and none that the peer's digest covers"),
    (Cost::Syncs, "a node logs only its clients' writes, once, and writes that arrive during a forced write share the next"),
    (Cost::Idle, "a node contacts one peer per `interval`"),
    (Cost::Waits, "a node starts a round in each `interval`"),
]);

/// The third message is left out if it would be empty.
pub(super) fn closed_form(run: &RunView<'_, Node>, report: &Report) -> ClosedForm {
    let nodes = run.job.setup.nodes;
    let round_count = report.outcome.ended.0.div_ceil(run.options.interval).saturating_mul(nodes.into());
    ClosedForm::new("round of a replica", if nodes > 1 { 3.0 } else { 0.0 }, round_count)
}

#[derive(Default)]
struct Model {
    rounds: RoundAudit,
    forced_writes: ForcedWrites,
    answers: Allowance<NodeId>,
    records: Allowance<OpId>,
    /// The digest that the running handler answers.
    digest: Digest,
}

impl CostModel<Node> for Model {
    fn observe(&mut self, step: &Step<'_, Node>, event: CostEvent<'_, Node>, audit: &mut Audit) {
        let options = step.options;
        self.rounds.observe(step, event, options.interval, audit);
        self.forced_writes.observe(step, event, true, audit);
        self.answers.observe(event);
        self.records.observe(event);
        match event {
            CostEvent::Received(from, Message::Digest { versions, .. } | Message::Reply { versions, .. }) => {
                self.answers.grant(from);
                self.digest.clone_from(versions);
            }
            CostEvent::Sent(to, Message::Digest { .. }) => self.rounds.judge_contact(step, to, 1, options.interval, audit),
            CostEvent::Sent(to, Message::Reply { deltas, .. } | Message::Deltas { deltas, .. }) => {
                audit.judge(Cost::Messages, self.answers.spend(&to, "it has no digest of that peer to answer"));
                audit.judge(Cost::Bytes, at_most(deltas.len() as u64, options.max_deltas as u64, "deltas"));
                for id in deltas.iter().map(|delta| delta.id) {
                    let is_lacking = id.number > version_in(&self.digest, id.origin);
                    audit.judge(Cost::Bytes, require(is_lacking, format_args!("the digest of {to} covers {id}")));
                }
            }
            CostEvent::Request(operation, _) => self.records.grant(operation),
            CostEvent::Appended(Record::Entry((operation, _))) => {
                audit.judge(Cost::Syncs, self.records.spend(operation, "no client has just asked for that write"));
            }
            _ => {}
        }
    }
}
