//! Each invariant catches a planted mistake in the protocol's swarm.

use crate::SUITE;
use quorate_testkit::planted::assert_swarms_violate;

#[test]
fn planted_mistakes_break_the_invariants() {
    let cases = [
        ("heartbeat", "final-conviction", "views-justified"),
        ("swim", "stale-alive", "claims-current"),
        ("swim", "ping-wrong-node", "acks-earned"),
        ("config-sync", "rotate-one-step", "steps-confirmed"),
        ("discovery", "relay-renews", "announcements-age"),
        ("chord-zave", "as-published", "pointers-ordered"),
        ("kademlia", "stops-early", "closest-first"),
        ("aggregation", "counts-duplicates", "counted-once"),
        ("aggregation", "keeps-silent-children", "counted-once"),
    ];
    assert_swarms_violate(&SUITE, &cases);
}
