//! The messages and bytes of a run.

use super::convergence::has_diverged;
use super::counted;
use super::headlines::{COST_BYTES, COST_MESSAGES, IDLE_MESSAGES};
use super::operations::no_success;
use crate::analysis::headlines::HeadlineRun;
use crate::analysis::operations::per_operation;
use crate::meaning::{Direction, Kind, Meaning};
use crate::metric::{MeasuredRun, Measurement, Metric};
use crate::value::Value;
use quorate_engine::ledger::MessageCounts;
use quorate_engine::message::MessagePurpose;
use quorate_engine::notes::{Note, NoteKind};
use quorate_harness::measurements::count_sent;
use quorate_harness::measurements::limits::traffic_per_answer;
use quorate_harness::metric_info::MetricInfo;

const TRAFFIC: Meaning = Meaning::of(Kind::Traffic);
const TOTAL: Meaning = TRAFFIC.in_every_run();
const OTHER: Meaning = Meaning::of(Kind::Other);
const GROWS: &str = "includes idle traffic, and so grows with the duration";

pub(super) const METRICS: &[Metric] = &[
    Metric::of_number(MetricInfo::count("messages.total", "Messages sent between replicas, including those lost or dropped by full queues, but not copies made by the network"), TOTAL, |run| counted(messages(run).sent)).labelled("messages between replicas"),
    Metric::of_number(MetricInfo::count("messages.delivered", "Messages delivered between replicas, including copies made by the network"), TOTAL.better(Direction::Neutral), |run| counted(messages(run).delivered)),
    Metric::of_number(MetricInfo::count("messages.dropped", "Messages between replicas that were never delivered, for any reason"), TOTAL, |run| counted(messages(run).lost())),
    Metric::of_number(MetricInfo::count("messages.duplicated", "Copies of messages made by the network"), TOTAL, |run| counted(messages(run).duplicated)),
    Metric::of_number(MetricInfo::count("messages.relayed", "Messages that a replica forwarded for another replica; messages.total includes them"), TOTAL, |run| counted(run.outcome.ledger.relayed)).minor(),
    Metric::of_number(MetricInfo::count("messages.client", "Messages between clients and replicas"), TOTAL, |run| counted(count_sent(&run.outcome.ledger, MessagePurpose::Client))).labelled("messages between clients and replicas"),
    Metric::of_value(MetricInfo::count("messages.own", "Messages between replicas that are neither idle traffic nor retries"), TOTAL, |run, _| Measurement::of(counted(run.account().own)).noting(|count| idle_share(run, count, false)))
        .resembles(COST_MESSAGES, "goes by the kind of a message, and so includes idle rounds and omits heartbeats that serve reads")
        .minor(),
    Metric::of_number(MetricInfo::count("messages.idle", "Messages that replicas send even without work, such as heartbeats"), TOTAL, |run| counted(run.account().idle))
        .resembles(IDLE_MESSAGES, "goes by the kind of a message, and so omits idle rounds and includes heartbeats that serve reads")
        .minor(),
    Metric::of_number(MetricInfo::count("messages.after_loss", "Retries that a lost message or a faulty node accounts for"), TOTAL, |run| counted(run.account().retries.after_loss)).minor(),
    Metric::of_number(MetricInfo::count("messages.needless", "Retries that no lost message accounts for: repeats, requests for them, and their answers"), TOTAL, |run| counted(run.account().retries.needless())).minor(),
    Metric::of_value(MetricInfo::number("messages.vs_formula", "Messages other than idle traffic, as a multiple of the protocol's closed form, if it has one"), TOTAL, versus_formula).minor(),
    Metric::of_value(MetricInfo::number("messages.per_op", "Messages between replicas per answered operation"), TRAFFIC, |run, _| traffic_per_answer(per_operation(messages(run).sent, run.outcome), run.outcome, |amount| amount.messages).into())
        .rivals(COST_MESSAGES, GROWS).labelled("messages per operation"),
    Metric::of_value(MetricInfo::count("messages.to_convergence", "Messages sent between replicas until convergence"), TRAFFIC.wait().at_end(), until_convergence).labelled("messages until all replicas agree"),
    Metric::of_number(MetricInfo::number("messages.per_node_max", "Messages sent and received by the busiest replica"), TOTAL, |run| counted(u64::from(run.outcome.busiest.1.sent) + u64::from(run.outcome.busiest.1.received))).labelled("messages at the busiest replica"),
    Metric::of_number(MetricInfo::bytes("bytes.total", "Size of all messages between replicas, including packet headers on links that split messages into packets"), TOTAL, |run| counted(messages(run).bytes)).labelled("bytes between replicas"),
    Metric::of_value(MetricInfo::bytes("bytes.per_op", "Size of the messages between replicas per answered operation"), TRAFFIC, |run, _| traffic_per_answer(per_operation(messages(run).bytes, run.outcome), run.outcome, |amount| amount.bytes).into())
        .rivals(COST_BYTES, GROWS).labelled("bytes per operation"),
    Metric::of_number(MetricInfo::bytes("transport.resent_bytes", "Size of the segments that TCP sent again, with their headers; bytes.total leaves them out. No value without TCP"), Meaning::of(Kind::Cost), |run| counted(run.outcome.ledger.transport?.resent_bytes)).minor(),
    Metric::of_number(MetricInfo::count("transport.timeouts", "Retransmission timeouts of TCP connections and their handshakes. No value without TCP"), OTHER, |run| counted(run.outcome.ledger.transport?.timeouts)).minor(),
    Metric::of_number(MetricInfo::count("transport.handshakes", "TCP connections that a handshake opened during the run. No value without TCP"), OTHER, |run| counted(run.outcome.ledger.transport?.handshakes)).minor(),
    Metric::of_number(MetricInfo::count("transport.resets", "TCP connections that were reset or refused, and so lost messages. No value without TCP"), OTHER, |run| counted(run.outcome.ledger.transport?.resets)).minor(),
    Metric::of_number(MetricInfo::bytes("transport.cancelled_bytes", "Size of the messages that their senders withdrew from TCP connections; bytes.total includes them. No value without TCP"), Meaning::PLAIN, |run| counted(run.outcome.ledger.transport?.cancelled_bytes)).minor(),
];

fn messages(run: &MeasuredRun<'_>) -> MessageCounts {
    *run.messages.get_or_init(|| run.outcome.ledger.between_replicas())
}

fn versus_formula(run: &MeasuredRun<'_>, _: &Metric) -> Measurement {
    let factor = Measurement::of(run.account().over_closed_form());
    if !run.outcome.operations.is_empty() && idle_share(run, 1.0, false).is_none() {
        return factor.noting(|_| no_success(run, None));
    }
    if HeadlineRun::of(run.outcome).is_some_and(|headlines| headlines.has_not_begun()) {
        return factor.too_low_if(true);
    }
    factor.noting(|factor| idle_share(run, factor, false))
}

fn until_convergence(run: &MeasuredRun<'_>, _: &Metric) -> Measurement {
    match run.outcome.messages_to_convergence {
        None if has_diverged(&run.outcome.convergence) => {
            Value::unfinished(None, run.facts.open_work(messages(run).sent as f64)).into()
        }
        count => Measurement::of(count.and_then(counted)).noting(|count| idle_share(run, count, true)),
    }
}

/// `None` unless the amount includes a notable share of idle messages.
fn idle_share(run: &MeasuredRun<'_>, amount: f64, counts_heartbeats: bool) -> Option<Note> {
    let traffic = &run.facts.at_duration.headlines.as_ref().filter(|_| amount > 0.0)?.traffic;
    let idle = traffic.idle.messages - if counts_heartbeats { 0 } else { traffic.heartbeats.messages };
    Note::of_share(NoteKind::IdleTraffic, idle, idle + traffic.updates.messages + traffic.reads.messages)
}
