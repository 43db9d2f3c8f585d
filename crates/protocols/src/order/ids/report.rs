//! The report of a unique-id run: the cost per id, wasted ids, time spent waiting for clocks, and ids issued out of order.

use super::message::Response;
use super::monitor::Fact;
use super::node::{ALLOCATOR, Node};
use super::options::Scheme;
use super::{CLOCK_WAIT, FORCED_WRITES_PER_ID, IDS_RECEIVED, IDS_WASTED, MESSAGES_PER_ID, OUT_OF_ORDER_SHARE, snowflake};
use crate::order::costs;
use quorate::prelude::*;
use quorate_engine::outcome::OperationStatus;
use quorate_engine::time::{SECOND, seconds};
use serde_json::{Value, json};

/// An id that a client received. `requested` and `received` are (time, event number); the event number breaks ties.
struct ReceivedId {
    requested: (Time, u32),
    received: (Time, u32),
    id: u64,
}

const IDS_SHOWN_MAX: usize = 5;

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    let received = received_ids(run, report);
    let received_count = received.len() as u64;
    let ledger = &report.outcome.ledger;
    let sent_count_for =
        |purpose| ledger.by_kind().filter(move |(kind, _)| kind.role == purpose).map(|(_, counts)| counts.sent).sum();
    let (messages, retries): (u64, u64) = (sent_count_for(MessagePurpose::Protocol), sent_count_for(MessagePurpose::Retry));
    let forced_writes = ledger.forced_writes;
    let scheme = run.options.scheme;
    let reserved_count = match scheme {
        // A high-water mark may have become durable just before a crash, and so be missing from the facts.
        Scheme::CounterService | Scheme::Blocks => {
            let reserved_in_facts = sum_facts(run, |fact| if let Fact::Reserved(count) = fact { Some(*count) } else { None });
            run.replicas[ALLOCATOR.index()]
                .as_ref()
                .map_or(reserved_in_facts, |node| reserved_in_facts.max(node.high_water_mark.durable))
        }
        Scheme::Snowflake => run.monitor.issuer_by_id.len() as u64,
    };
    let unissued_count: u64 =
        if scheme == Scheme::Snowflake { 0 } else { run.live().map(|(_, node)| node.unissued_count()).sum() };
    let wasted_count = reserved_count.saturating_sub(received_count + unissued_count);
    let clock_wait_ns: Nanos = sum_facts(run, |fact| if let Fact::Waited(duration) = fact { Some(*duration) } else { None });
    let out_of_order_count = count_out_of_order(&received);
    let per_id = |total: u64| (received_count > 0).then(|| total as f64 / received_count as f64);
    let out_of_order_share = per_id(out_of_order_count);
    report.metrics.extend([
        (IDS_RECEIVED.name, received_count as f64),
        (IDS_WASTED.name, wasted_count as f64),
        (CLOCK_WAIT.name, clock_wait_ns as f64 / SECOND as f64),
    ]);
    let optional_metrics = [
        (MESSAGES_PER_ID.name, per_id(messages)),
        (FORCED_WRITES_PER_ID.name, per_id(forced_writes)),
        (OUT_OF_ORDER_SHARE.name, out_of_order_share),
    ];
    costs::add_optional_metrics(report, optional_metrics);
    let nodes_without_disk: Vec<u32> =
        run.facts.iter().filter(|(_, _, fact)| *fact == Fact::LostDisk).map(|(_, node, _)| node.0).collect();
    report.evidence = run.with_evidence(|| {
        json!({
            "scheme": scheme.name(),
            "ids_told": received_count,
            "ids_given": run.monitor.issuer_by_id.len(),
            "ids_set_aside": if scheme == Scheme::Snowflake { Value::Null } else { json!(reserved_count) },
            "ids_left_at_end": if scheme == Scheme::Snowflake { Value::Null } else { json!(unissued_count) },
            "ids_wasted": wasted_count,
            "less_than_one_told_before": out_of_order_count,
            "waited_for_clocks_sec": seconds(clock_wait_ns),
            "messages": messages,
            "asked_again": retries,
            "forced_writes": forced_writes,
            "stay_out": nodes_without_disk,
            "closed_form": {
                "messages_per_id_of_another_node": match scheme {
                    Scheme::CounterService => json!(2),
                    Scheme::Blocks => json!(2.0 / run.options.block_size as f64),
                    Scheme::Snowflake => json!(0),
                },
            },
            "first_ids": received.iter().take(IDS_SHOWN_MAX).map(|entry| describe_id(scheme, entry.id)).collect::<Vec<Value>>(),
        })
    });
}

fn describe_id(scheme: Scheme, id: u64) -> Value {
    if scheme != Scheme::Snowflake {
        return json!(id);
    }
    let (millisecond, worker, sequence) = snowflake::split_id(id);
    json!({ "id": id, "millisecond": millisecond, "worker": worker, "sequence": sequence })
}

/// Sums the values that `amount` extracts from the facts.
fn sum_facts(run: &RunView<'_, Node>, amount: fn(&Fact) -> Option<u64>) -> u64 {
    run.facts.iter().filter_map(|(_, _, fact)| amount(fact)).sum()
}

/// The ids that clients received, in the order in which they were requested.
fn received_ids(run: &RunView<'_, Node>, report: &Report) -> Vec<ReceivedId> {
    let exchanges_with_outcome = report.outcome.operations.iter().zip(run.exchanges);
    let to_received_id = |(operation, (_, answer)): (&quorate_engine::outcome::OperationOutcome, &(_, Option<Response>))| {
        let (OperationStatus::Ok, Some(Response::Id(id))) = (operation.status, answer) else { return None };
        let (request_number, response_number) = operation.client_event_numbers();
        let requested = (operation.invoked()?, request_number);
        Some(ReceivedId { requested, received: (operation.completed()?, response_number), id: *id })
    };
    let mut ids: Vec<ReceivedId> = exchanges_with_outcome.filter_map(to_received_id).collect();
    ids.sort_by_key(|received| received.requested);
    ids
}

/// Counts the ids that are lower than some id that was returned before they were requested.
fn count_out_of_order(received: &[ReceivedId]) -> u64 {
    let mut by_response_time: Vec<(&(Time, u32), u64)> = received.iter().map(|entry| (&entry.received, entry.id)).collect();
    by_response_time.sort_unstable();
    let mut responses = by_response_time.into_iter().peekable();
    let (mut highest_received, mut count) = (0, 0);
    for entry in received {
        while let Some((_, id)) = responses.next_if(|(received_at, _)| **received_at < entry.requested) {
            highest_received = highest_received.max(id);
        }
        count += u64::from(entry.id < highest_received);
    }
    count
}
