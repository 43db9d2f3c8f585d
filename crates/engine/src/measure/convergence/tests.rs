//! Tests convergence tracking with two replicas and scripted updates, digests and crashes.

use super::*;

const A: NodeId = NodeId(0);
const B: NodeId = NodeId(1);

fn update(origin: NodeId, number: u32) -> UpdateId {
    UpdateId { origin, number }
}

fn two_replicas() -> Convergence {
    two_replicas_with(UpdateGuarantee::All)
}

fn two_replicas_with(guarantee: UpdateGuarantee) -> Convergence {
    let mut convergence = Convergence::new(2, 10, guarantee);
    convergence.publish(Time(0), A, 7);
    convergence.publish(Time(0), B, 7);
    assert!(convergence.has_converged(), "equal empty states agree");
    convergence
}

/// Simulates a write: the update's origin accepts it, acknowledges it and publishes `digest`.
fn write(convergence: &mut Convergence, at: u64, operation: u32, update: UpdateId, digest: u64) {
    convergence.accept(Time(at), update.origin, OpId(operation), update).unwrap();
    convergence.acknowledge(Time(at), OpId(operation), update.origin);
    convergence.publish(Time(at), update.origin, digest);
}

#[test]
fn convergence_starts_when_the_last_replica_catches_up() {
    let mut convergence = two_replicas();
    write(&mut convergence, 5, 0, update(A, 1), 8);
    assert!(!convergence.has_converged());
    convergence.record_held_updates(Time(28), B, A, 1, 1);
    convergence.publish(Time(28), B, 8);
    let outcome = convergence.finish();
    assert_eq!((outcome.since, outcome.time, outcome.rounds), (Some(Time(28)), Some(23), Some(3)));
    assert_eq!(*outcome.updates[0].by_round, [1, 1, 1, 2]);
}

#[test]
fn dropped_updates_and_constant_digests_do_not_converge() {
    // With the digest 8, the states differ. With 7, the digests agree, but B never held the update.
    for digest in [8, 7] {
        let mut convergence = two_replicas();
        write(&mut convergence, 5, 0, update(A, 1), digest);
        assert!(!convergence.has_converged(), "digest {digest}");
    }
}

#[test]
fn a_write_overwritten_by_an_older_value_is_lost() {
    let mut convergence = two_replicas();
    write(&mut convergence, 1, 0, update(A, 1), 8);
    convergence.record_held_updates(Time(2), B, A, 1, 1);
    convergence.accept(Time(5), B, OpId(1), update(B, 1)).unwrap();
    convergence.supersede(Time(5), B, update(A, 1), update(B, 1));
    convergence.acknowledge(Time(5), OpId(1), B);
    convergence.record_held_updates(Time(6), A, B, 1, 1);
    convergence.publish(Time(6), A, 9);
    convergence.publish(Time(6), B, 9);
    assert!(convergence.has_converged());
    convergence.supersede(Time(9), A, update(B, 1), update(A, 1));
    assert!(!convergence.has_converged());
    let outcome = convergence.finish();
    assert_eq!((outcome.lost, outcome.missing), (1, 1));
}

#[test]
fn accepting_a_known_update_makes_the_replica_a_holder() {
    let mut convergence = two_replicas();
    write(&mut convergence, 5, 0, update(A, 1), 8);
    convergence.accept(Time(9), B, OpId(0), update(A, 1)).unwrap();
    convergence.accept(Time(9), B, OpId(0), update(A, 1)).unwrap();
    assert!(!convergence.has_converged());
    convergence.publish(Time(9), B, 8);
    let outcome = convergence.finish();
    assert_eq!((outcome.since, outcome.last_update, outcome.updates.len()), (Some(Time(9)), Some(Time(5)), 1));
}

#[test]
fn concurrent_writes_may_supersede_each_other() {
    let mut convergence = two_replicas();
    write(&mut convergence, 5, 0, update(A, 1), 7);
    write(&mut convergence, 5, 1, update(B, 1), 7);
    convergence.supersede(Time(9), A, update(A, 1), update(B, 1));
    assert!(convergence.has_converged());
    assert_eq!(convergence.finish().lost, 0);
}

#[test]
fn the_successor_of_an_acknowledged_update_is_required() {
    let mut convergence = two_replicas();
    write(&mut convergence, 1, 0, update(A, 1), 7);
    convergence.accept(Time(2), A, OpId(1), update(A, 2)).unwrap();
    convergence.supersede(Time(2), A, update(A, 1), update(A, 2));
    convergence.publish(Time(2), A, 8);
    // The second update was never acknowledged. The only replica that held either of them crashes.
    convergence.crash(Time(3), A);
    assert!(!convergence.has_converged());
    assert_eq!(convergence.finish().missing, 1);
}

#[test]
fn the_guarantee_decides_whether_an_update_may_vanish_with_its_holders() {
    let outcome_under = |guarantee| {
        let mut convergence = two_replicas_with(guarantee);
        write(&mut convergence, 1, 0, update(A, 1), 8);
        assert!(!convergence.has_converged());
        convergence.crash(Time(2), A);
        convergence.restart(Time(3), A);
        convergence.publish(Time(4), A, 7);
        let outcome = convergence.finish();
        assert_eq!(outcome.updates[0].gone, outcome.gone == 1);
        (outcome.since, outcome.missing, outcome.gone)
    };
    assert_eq!(outcome_under(UpdateGuarantee::All), (None, 1, 0));
    assert_eq!(outcome_under(UpdateGuarantee::IfAnyCopySurvives), (Some(Time(4)), 0, 1));
    assert_eq!(outcome_under(UpdateGuarantee::Nothing), (Some(Time(4)), 1, 0));
}

#[test]
fn a_replica_with_the_same_state_as_a_holder_counts_as_a_holder() {
    let mut convergence = two_replicas_with(UpdateGuarantee::IfAnyCopySurvives);
    write(&mut convergence, 5, 0, update(A, 1), 7);
    let mut diverged = convergence.clone();
    let outcome = convergence.finish();
    assert_eq!((outcome.since, outcome.missing, outcome.updates[0].holders), (Some(Time(0)), 0, 2));
    assert_eq!(*outcome.updates[0].by_round, [2]);
    diverged.publish(Time(6), A, 8);
    let outcome = diverged.finish();
    assert_eq!((outcome.since, outcome.missing, outcome.updates[0].holders), (None, 1, 1));
}

#[test]
fn a_crashed_replica_is_ignored_until_it_restarts() {
    let mut convergence = two_replicas();
    write(&mut convergence, 5, 0, update(A, 1), 8);
    convergence.crash(Time(6), B);
    assert!(convergence.has_converged(), "the only live replica agrees with itself");
    convergence.restart(Time(7), B);
    assert!(!convergence.has_converged());
    convergence.publish(Time(7), B, 7);
    convergence.record_held_updates(Time(8), B, A, 1, 1);
    convergence.publish(Time(8), B, 8);
    assert_eq!(convergence.finish().since, Some(Time(8)));
}

#[test]
fn an_update_accepted_twice_belongs_to_its_first_operation() {
    let mut convergence = two_replicas();
    convergence.accept(Time(1), A, OpId(4), update(A, 1)).unwrap();
    assert_eq!(convergence.accept(Time(2), A, OpId(7), update(A, 1)), Err(OpId(4)));
    convergence.acknowledge(Time(3), OpId(7), A);
    let outcome = convergence.finish();
    assert_eq!((outcome.updates.len(), outcome.unacknowledged, outcome.last_update), (1, 1, Some(Time(1))));
}

#[test]
fn only_the_responders_update_is_required_if_an_operation_has_two() {
    let required_after_response_of = |responder| {
        let mut convergence = two_replicas();
        convergence.accept(Time(1), A, OpId(0), update(A, 1)).unwrap();
        convergence.accept(Time(2), B, OpId(0), update(B, 1)).unwrap();
        convergence.acknowledge(Time(3), OpId(0), responder);
        let outcome = convergence.finish();
        (outcome.updates[0].owed, outcome.updates[1].owed, outcome.missing)
    };
    assert_eq!(required_after_response_of(A), (true, false, 1));
    assert_eq!(required_after_response_of(B), (false, true, 1));
    assert_eq!(required_after_response_of(NodeId(2)), (true, true, 2), "the responder made neither update");
}

#[test]
fn coverage_curves_are_kept_for_the_first_and_the_last_updates() {
    let mut convergence = two_replicas();
    let update_count = 3 * CURVES_KEPT as u32;
    for number in 1..=update_count {
        convergence.accept(Time(u64::from(number)), A, OpId(number), update(A, number)).unwrap();
    }
    convergence.record_held_updates(Time(100_000), B, A, 1, update_count);
    let outcome = convergence.finish();
    let has_curve = |index: &usize| !outcome.updates[*index].by_round.is_empty();
    let expected = (0..CURVES_KEPT).chain(2 * CURVES_KEPT..3 * CURVES_KEPT);
    assert!((0..outcome.updates.len()).filter(has_curve).eq(expected));
    assert_eq!(outcome.updates[2 * CURVES_KEPT].by_round.last(), Some(&2));
    assert!(outcome.updates.iter().all(|update| update.holders == 2));
}

#[test]
fn an_unacknowledged_update_is_missing_only_in_place_of_an_acknowledged_one() {
    for (has_first_arrived, missing) in [(true, 0), (false, 1)] {
        let mut convergence = two_replicas();
        write(&mut convergence, 1, 0, update(A, 1), 8);
        if has_first_arrived {
            convergence.record_held_updates(Time(2), B, A, 1, 1);
        }
        convergence.accept(Time(3), A, OpId(1), update(A, 2)).unwrap();
        convergence.supersede(Time(3), A, update(A, 1), update(A, 2));
        assert_eq!(convergence.finish().missing, missing);
    }
}

#[test]
fn a_withdrawn_replica_is_no_holder_until_it_publishes_again() {
    let holders_after = |event: fn(&mut Convergence)| {
        let mut convergence = two_replicas();
        convergence.crash(Time(1), B);
        write(&mut convergence, 2, 0, update(A, 1), 8);
        convergence.record_held_updates(Time(3), B, A, 1, 1);
        event(&mut convergence);
        convergence.finish().updates[0].holders
    };
    assert_eq!(holders_after(|_| {}), 1);
    assert_eq!(holders_after(|convergence| convergence.publish(Time(4), B, 8)), 2);
    assert_eq!(holders_after(|convergence| convergence.restart(Time(4), B)), 1);
}
