//! The report of a unique-id run: the cost per id, wasted ids, time spent waiting for clocks, and ids issued out of order.

use super::message::Response;
use super::monitor::Fact;
use super::node::{ALLOCATOR, Node};
use super::options::Scheme;
use super::snowflake;
use quorate::measurements::{count_sent, ratio};
use quorate::prelude::*;
use quorate_engine::ledger::Ledger;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::seconds;
use serde_json::{Value, json};

/// An id that a client received. `requested_at` and `received_at` are (time, event number); the event number breaks ties.
struct ReceivedId {
    requested_at: (Time, u32),
    received_at: (Time, u32),
    id: u64,
}

const IDS_SHOWN_MAX: usize = 5;

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    let received = received_ids(run, report);
    let received_count = received.len() as u64;
    let ledger = &report.outcome.ledger;
    let (message_count, retry_count) = (count_sent(ledger, MessagePurpose::Protocol), count_sent(ledger, MessagePurpose::Retry));
    let forced_writes = ledger.forced_writes;
    let scheme = run.options.scheme;
    let (reserved_count, unissued_count) = if scheme == Scheme::Snowflake {
        (run.monitor.issuer_by_id.len() as u64, 0)
    } else {
        let reserved_in_facts = sum_facts(run, |fact| if let Fact::Reserved(count) = fact { Some(*count) } else { None });
        // A crash may come before a `Reserved` fact is reported, so also consult the allocator's durable high-water mark.
        let durable_mark = run.replicas[ALLOCATOR.index()].as_ref().map_or(0, |node| node.high_water_mark.durable);
        (reserved_in_facts.max(durable_mark), run.live().map(|(_, node)| node.unissued_count()).sum::<u64>())
    };
    let wasted_count = reserved_count.saturating_sub(received_count + unissued_count);
    let clock_wait_ns: Nanos = sum_facts(run, |fact| if let Fact::Waited(duration) = fact { Some(*duration) } else { None });
    let out_of_order_count = count_out_of_order(&received);
    report.metrics.extend(measure(ledger, received_count, wasted_count, clock_wait_ns, out_of_order_count));
    report.set_closed_form(closed_form(run));
    let nodes_without_disk: Vec<u32> =
        run.facts.iter().filter(|(_, _, fact)| *fact == Fact::LostDisk).map(|(_, node, _)| node.0).collect();
    report.evidence = run.details_if_requested(|| {
        json!({
            "scheme": scheme.name(),
            "ids_told": received_count, // received by clients
            "ids_given": run.monitor.issuer_by_id.len(), // issued by nodes, even if the response was lost
            "ids_set_aside": if scheme == Scheme::Snowflake { Value::Null } else { json!(reserved_count) },
            "ids_left_at_end": if scheme == Scheme::Snowflake { Value::Null } else { json!(unissued_count) },
            "ids_wasted": wasted_count,
            "less_than_one_told_before": out_of_order_count, // see `count_out_of_order`
            "waited_for_clocks_sec": seconds(clock_wait_ns),
            "messages": message_count,
            "asked_again": retry_count,
            "forced_writes": forced_writes,
            "stay_out": nodes_without_disk, // nodes that have stopped issuing ids
            "closed_form": { // the theoretical cost at a node other than the allocator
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

/// A request and a grant for each id, or for each block that a node other than the allocator has begun.
fn closed_form(run: &RunView<'_, Node>) -> ClosedForm {
    let issuers = &run.monitor.issuer_by_id;
    let id_count = issuers.len() as u64;
    let messages = match run.options.scheme {
        Scheme::CounterService => 2.0,
        Scheme::Blocks => {
            let remote_ids = issuers.iter().filter(|(_, issuer)| **issuer != ALLOCATOR);
            let blocks: ChunkSet<u64> = remote_ids.map(|(id, _)| id.div_ceil(run.options.block_size)).collect();
            ratio(2 * blocks.len() as u64, id_count).unwrap_or(0.0)
        }
        Scheme::Snowflake => 0.0,
    };
    ClosedForm::new("id", messages, id_count)
}

#[metrics(pub(super) METRICS)]
fn measure(ledger: &Ledger, received_count: u64, wasted_count: u64, clock_wait: Nanos, out_of_order_count: u64) -> Measurements {
    /// number of ids that clients received
    count!("ids.given", received_count);
    /// messages per id that a client received, excluding retries
    number!("ids.messages_per_id", ratio(count_sent(ledger, MessagePurpose::Protocol), received_count));
    /// forced writes per id that a client received
    number!("ids.forced_per_id", ratio(ledger.forced_writes, received_count));
    /// ids that were reserved or issued but never reached a client, and cannot be reused
    count!("ids.wasted", wasted_count);
    /// total time that nodes waited for their clocks to catch up before issuing ids
    #[total]
    seconds!("ids.waited", seconds(clock_wait));
    /// share of ids that are lower than an id that an earlier, completed request received
    share!("ids.disorder", ratio(out_of_order_count, received_count));
}

fn describe_id(scheme: Scheme, id: u64) -> Value {
    if scheme != Scheme::Snowflake {
        return json!(id);
    }
    let (millisecond, worker, sequence) = snowflake::split_id(id);
    json!({ "id": id, "millisecond": millisecond, "worker": worker, "sequence": sequence })
}

fn sum_facts(run: &RunView<'_, Node>, amount: fn(&Fact) -> Option<u64>) -> u64 {
    run.facts.iter().filter_map(|(_, _, fact)| amount(fact)).sum()
}

/// The ids that clients received, in the order in which they were requested.
fn received_ids(run: &RunView<'_, Node>, report: &Report) -> Vec<ReceivedId> {
    let calls_with_outcome = report.outcome.operations.iter().zip(run.client_calls);
    let to_received_id = |(operation, (_, answer)): (&quorate_engine::outcome::OperationOutcome, &(_, Option<Response>))| {
        let (OperationStatus::Ok, Some(Response::Id(id))) = (operation.status, answer) else { return None };
        let (request_number, response_number) = operation.client_event_numbers();
        let requested_at = (operation.invoked()?, request_number);
        Some(ReceivedId { requested_at, received_at: (operation.completed()?, response_number), id: *id })
    };
    let mut ids: Vec<ReceivedId> = calls_with_outcome.filter_map(to_received_id).collect();
    ids.sort_by_key(|received| received.requested_at);
    ids
}

/// Counts the requests that received a lower id than some request that had completed before they began.
fn count_out_of_order(received: &[ReceivedId]) -> u64 {
    let mut by_response_time: Vec<(&(Time, u32), u64)> = received.iter().map(|entry| (&entry.received_at, entry.id)).collect();
    by_response_time.sort_unstable();
    let mut responses = by_response_time.into_iter().peekable();
    let (mut highest_received, mut count) = (0, 0);
    for entry in received {
        while let Some((_, id)) = responses.next_if(|(received_at, _)| **received_at < entry.requested_at) {
            highest_received = highest_received.max(id);
        }
        count += u64::from(entry.id < highest_received);
    }
    count
}
