//! Tests of hosts under overload, pauses and crashes. A host is the machine of a node: it queues messages in an inbox, and needs
//! a service time for each.

use super::messenger::*;
use crate::support::{constant_ms, crash, fault_at, single_node};
use quorate_engine::fault::{Fault, ScheduledFault};
use quorate_engine::latency::Distribution;
use quorate_engine::link::DropCause;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::setup::{HostGroup, Setup};
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::*;

/// Three nodes, of which node 1 has a service time of 100 ms.
fn slow_host_setup(inbox: Option<u32>, faults: Vec<ScheduledFault>) -> Setup {
    let mut setup = cluster_setup(3, 10);
    let service = Some(constant_ms(100).into());
    setup.hosts = vec![HostGroup { service, inbox, ..HostGroup::plain(single_node(1)) }];
    setup.faults = faults;
    setup
}

/// Schedules a fault on node 1, the slow host.
fn host_fault(at_ms: u64, fault: impl Fn(NodeSet) -> Fault) -> ScheduledFault {
    fault_at(at_ms, fault(single_node(1)))
}

/// Pauses the slow host for each (start, end) in ms.
fn pauses(periods_ms: &[(u64, u64)]) -> Vec<ScheduledFault> {
    periods_ms.iter().flat_map(|&(start, end)| [host_fault(start, Fault::Pause), host_fault(end, Fault::Resume)]).collect()
}

/// Node 0 sends a message to the slow host.
fn send_at(at_ms: u64) -> setup::PlannedOperation<Command> {
    send(at_ms, 0, 1)
}

/// Four messages at intervals of 10 ms, starting at 1 s.
fn burst() -> Vec<setup::PlannedOperation<Command>> {
    [1_000, 1_010, 1_020, 1_030].map(send_at).to_vec()
}

#[test]
fn messages_are_handled_one_after_the_other() {
    let run = run_checked(&slow_host_setup(None, Vec::new()), 0, burst());
    assert_eq!(received(&run), [(1_110, 1, 0), (1_210, 1, 0), (1_310, 1, 0), (1_410, 1, 0)]);
    assert_eq!(run.outcome.busiest_host, Some((NodeId(1), 400 * MILLISECOND)));
    assert_eq!((run.outcome.host_waits.longest, run.outcome.host_waits.total), (270 * MILLISECOND, 540 * MILLISECOND as u128));
}

#[test]
fn full_inboxes_reject_messages() {
    let commands = [burst(), vec![command(1_050 * MILLISECOND, 1, Command::ReadClocks)]].concat();
    let run = run_checked(&slow_host_setup(Some(2), Vec::new()), 0, commands);
    assert_eq!(received(&run), [(1_110, 1, 0), (1_210, 1, 0)]);
    assert_eq!(run.outcome.ledger.between_replicas().dropped[DropCause::Inbox as usize], 2);
    assert_eq!(run.outcome.operations[4].status, OperationStatus::Refused, "a full inbox refuses a colocated client");
}

#[test]
fn pauses_delay_all_messages_in_the_inbox() {
    let run = run_checked(&slow_host_setup(None, pauses(&[(1_150, 2_150)])), 0, [burst(), vec![send_at(1_500)]].concat());
    // At 1,150 ms, the second message needs another 60 ms. The message that arrives during the pause is handled last.
    assert_eq!(received(&run), [(1_110, 1, 0), (2_210, 1, 0), (2_310, 1, 0), (2_410, 1, 0), (2_510, 1, 0)]);
}

#[test]
fn repeated_pauses_add_up() {
    let run = run_checked(&slow_host_setup(None, pauses(&[(1_150, 1_250), (1_280, 3_000)])), 0, burst());
    assert_eq!(received(&run), [(1_110, 1, 0), (3_030, 1, 0), (3_130, 1, 0), (3_230, 1, 0)]);
}

#[test]
fn crashes_clear_the_inbox() {
    let faults = vec![host_fault(1_150, crash), host_fault(1_160, Fault::Restart)];
    let run = run_checked(&slow_host_setup(None, faults), 0, [burst(), vec![send_at(1_500)]].concat());
    assert_eq!(received(&run), [(1_110, 1, 0), (1_610, 1, 0)]);
    assert_eq!(run.outcome.ledger.between_replicas().dropped[DropCause::Down as usize], 3);
    assert_eq!(run.outcome.busiest_host, Some((NodeId(1), (100 + 40 + 100) * MILLISECOND)), "lost messages do not count as work");
}

#[test]
fn crashes_during_a_pause_clear_the_inbox() {
    let faults = vec![host_fault(1_150, Fault::Pause), host_fault(1_450, crash), host_fault(1_460, Fault::Restart)];
    let run = run_checked(&slow_host_setup(None, faults), 0, [burst(), vec![send_at(1_500)]].concat());
    assert_eq!(received(&run), [(1_110, 1, 0), (1_610, 1, 0)]);
    assert_eq!(run.outcome.ledger.between_replicas().dropped[DropCause::Down as usize], 3);
}

#[test]
fn requests_count_as_delivered_only_once_handled() {
    let mut setup = slow_host_setup(Some(1), vec![host_fault(1_050, crash)]);
    setup.network.client_latency = Some(constant_ms(1).into());
    let commands = (0..3).map(|index| command(SECOND + index * MILLISECOND, 1, Command::ReadClocks)).collect();
    let run = run_checked(&setup, 0, commands);
    let requests = run.outcome.ledger.by_kind().find(|(kind, _)| kind.name == "request").unwrap().1;
    let dropped = |cause| requests.dropped[cause as usize];
    assert_eq!((requests.sent, requests.delivered, dropped(DropCause::Inbox), dropped(DropCause::Down)), (3, 0, 2, 1));
}

#[test]
fn pauses_keep_the_order_of_messages_with_equal_completion_times() {
    let constant_service = |ms| (1.0, constant_ms(ms));
    for seed in 0..200 {
        let mut setup = Setup { seed, ..slow_host_setup(None, pauses(&[(1_150, 3_000)])) };
        setup.hosts[0].service = Some(Distribution::mixture([constant_service(0), constant_service(100)]).into());
        let run = run_checked(&setup, 0, (1_000..1_008).map(send_at).collect());
        let events: Vec<Event> = run.facts.iter().map(|(_, _, event)| *event).collect();
        assert_eq!(events, [0, 1, 2, 3, 4, 5, 6, 7].map(|number| Event::Received { from: NodeId(0), number }), "seed {seed}");
    }
}

#[test]
fn paused_hosts_do_no_work() {
    let run = run_checked(&slow_host_setup(None, vec![host_fault(1_030, Fault::Pause)]), 0, burst());
    assert_eq!(run.outcome.busiest_host, Some((NodeId(1), 20 * MILLISECOND)));
}

#[test]
fn pauses_count_as_waiting_time() {
    let run = run_checked(&slow_host_setup(None, pauses(&[(1_050, 3_050)])), 0, burst());
    assert_eq!(run.outcome.host_waits.longest, 2_270 * MILLISECOND);
}
