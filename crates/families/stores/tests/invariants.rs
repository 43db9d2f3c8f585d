//! Tests that each check of steps notices planted mistakes within a few seeds of a swarm.

use crate::quorum_store::{load, verdict};
use quorate_check::Verdict;
use quorate_testkit::sample;

#[test]
fn each_invariant_catches_planted_mistakes() {
    let cases = [
        ("quorum-store", "quorums-heard", "half-quorum no-write-back counts-hints"),
        ("quorum-store-cas", "quorums-heard", "ignores-accepted reads-without-proposal"),
        ("quorum-store-eventual", "quorums-heard", "actor-id-reuse"),
        ("quorum-store-cas", "nothing-forgotten", "ack-before-sync"),
        ("quorum-store-regions", "grace-kept", "delivers-expired-hints no-tombstone"),
        ("sharded-store", "keys-held-once", "slot-import-unasked import-twice move-without-responses move-locked-keys"),
        ("sharded-store", "commits-unanimous", "answer-before-sync"),
        ("cache", "versions-respected", "stale-set invalidate-together"),
        ("cache-bound", "ages-bounded", "remote-timestamp wall-clock-age ignore-drift stamp-after-fetch age-per-level"),
        ("tao", "versions-respected", "stale-fill invalidate-before-replication trust-replica apply-out-of-order"),
        ("multi-region", "quorums-heard", "last-arrival-wins"),
        ("multi-region-quorum", "quorums-heard", "confirm-without-write-back stamp-without-query"),
        ("adaptive-store", "versions-true", "buffer-in-memory"),
        ("adaptive-store", "paths-kept", "withdraw-when-degraded strong-read-when-degraded"),
    ];
    for (swarm, check, variants) in sample(3, cases) {
        for variant in sample(1, variants.split(' ')) {
            let plan = load(&format!("stores/{swarm}-swarm"), &format!("variant={variant}")).unwrap();
            let is_caught = (1..=30).any(|seed| matches!(verdict(&plan, seed, check), Verdict::Violation(_)));
            assert!(is_caught, "{variant} does not violate {check} in {swarm}-swarm");
        }
    }
}
