//! The orders of delivery that a scenario can demand of any broadcast (Hadzilacos and Toueg 1994, §3). They are judged only if the
//! scenario expects them, and also at nodes that crash later.

use crate::jobs::delivery_order::{CHECKS, DeliveryOrder};
use crate::jobs::job::{Job, Report};
use crate::jobs::options::OptionRules;
use crate::judging::judge::Finding;
use quorate_check::order::{Action, Event, Process, Run, find_disorder};
use quorate_engine::collections::ChunkSet;
use quorate_engine::deliveries::DeliveryEvent;
use quorate_engine::{NodeId, UpdateId};

/// Says which order the protocol's check `ordered` stands for.
pub fn declare_promised_order(rules: &mut OptionRules, order: DeliveryOrder) {
    rules.promised_order = Some(order);
}

pub fn promised_order(rules: &OptionRules) -> Option<DeliveryOrder> {
    rules.promised_order
}

fn to_event(event: DeliveryEvent) -> Event {
    let (node, id, action) = match event {
        DeliveryEvent::Broadcast(id) => (id.origin, id, Action::Broadcast),
        DeliveryEvent::Delivered(node, id) => (node, id, Action::Deliver { number: None }),
    };
    Event { process: node.0, message: u64::from(id.origin.0) << 32 | u64::from(id.number), action }
}

fn name_message(message: u64) -> String {
    UpdateId { origin: NodeId((message >> 32) as u32), number: message as u32 }.to_string()
}

/// Judges the expected orders within each channel. Only the first delivery of a message at a node counts.
pub fn judge_orders(job: &Job<'_>, report: &mut Report, channels: &dyn Fn() -> Vec<Vec<DeliveryEvent>>) {
    let expected = &job.setup.settings.expected_orders;
    if expected.is_empty() {
        return;
    }
    let mut seen = ChunkSet::new();
    let mut is_first = |event: &Event| seen.insert((event.process, event.message, event.action == Action::Broadcast));
    let first_events = |events: Vec<DeliveryEvent>| Vec::from_iter(events.into_iter().map(to_event).filter(&mut is_first));
    let channels = Vec::from_iter(channels().into_iter().map(first_events));
    let delivery_count = channels.iter().flatten().filter(|event| event.action != Action::Broadcast).count();
    let processes = Vec::from_iter((0..job.setup.nodes).map(|process| Process { process, correct: true }));
    for order in DeliveryOrder::ALL.into_iter().filter(|order| expected.contains(&order.check())) {
        let mut runs = channels.iter().map(|events| Run { processes: &processes, events, settled: false });
        let finding = match runs.find_map(|run| find_disorder(&run, order.property(), name_message)) {
            Some(evidence) => Finding::violated(evidence),
            None if delivery_count == 0 => Finding::nothing_seen("no node has reported a delivery"),
            None => Finding::default(),
        };
        report.judge(order.check(), finding.with_cases(delivery_count));
    }
}

/// Takes the updates that the replicas have applied as their deliveries, unless the protocol has judged the orders itself.
pub(crate) fn judge_applied_updates(job: &Job<'_>, report: &mut Report) {
    let Some(deliveries) = report.outcome.deliveries.take() else { return };
    if CHECKS.iter().all(|check| report.finding(check.name).is_none()) {
        judge_orders(job, report, &|| vec![deliveries.events().collect()]);
    }
}
