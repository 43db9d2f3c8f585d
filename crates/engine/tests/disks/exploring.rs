//! Tests of exhaustive exploration with disks, which considers the order of writes but not their duration.

use super::log_node::*;
use quorate_engine::exploration::SearchBounds;
use quorate_engine::explore::{SearchResult, explore, follow};
use quorate_engine::setup::Setup;

/// Explores all orders of events with up to two crashes, and checks that replaying a counterexample reproduces its violation.
fn explore_log(setup: &Setup, options: Options, entry_count: u64) -> SearchResult {
    let operations: Vec<_> = (0..entry_count).map(|at_ms| append(at_ms, 0)).collect();
    let bounds = SearchBounds { depth: 30, states: 200_000, losses: 0, duplications: 0, crashes: 2 };
    let search_result = explore::<LogNode>(setup, &options, operations.clone(), &bounds);
    if let Some((violation, path)) = &search_result.violation {
        assert_eq!(follow::<LogNode>(setup, &options, operations, path).as_ref(), Some(violation));
    }
    search_result
}

#[test]
fn explores_all_crash_points_of_a_small_log() {
    let without_write_times = explore_log(&Setup { disks: Vec::new(), ..cluster_setup(1, 0) }, Options::default(), 4);
    assert!(without_write_times.complete && without_write_times.violation.is_none(), "{without_write_times:?}");
    assert_eq!(without_write_times.states, 511, "crashes add no further states");
    let with_write_times = explore_log(&cluster_setup(1, 10), Options::default(), 4);
    assert_eq!(without_write_times, with_write_times, "exploration ignores durations");
}

#[test]
fn finds_the_shortest_path_to_a_reply_before_the_sync() {
    let counterexample = explore_log(&cluster_setup(1, 10), Options { replies_early: true, ..Options::default() }, 2).violation;
    let (violation, path) = counterexample.expect("a crash between the reply and the sync must lose the entry");
    assert_eq!((violation.broken.property, path.len()), ("durable", 3), "{path:?}");
}

#[test]
fn full_disks_cause_no_violation_in_any_order_of_events() {
    for when_full in [WhenFull::Halt, WhenFull::Refuse, WhenFull::Retry] {
        let mut setup = cluster_setup(1, 0);
        setup.disks[0].capacity_bytes = Some(2 * ENTRY_BYTES);
        let search_result = explore_log(&setup, Options { when_full, ..Options::default() }, 4);
        assert!(search_result.complete && search_result.violation.is_none(), "{when_full:?}: {search_result:?}");
    }
}
