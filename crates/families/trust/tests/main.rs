//! Tests the family's protocols through the registry, as users run them.

mod attacks;
mod chsh;
mod coordinator;

use quorate_harness::options::OptionValue::{Choice, Integer};
use quorate_harness::options::Values;
use quorate_testkit::script::verdict;
use quorate_testkit::worlds::FAULTY_WORLDS;
use quorate_testkit::{Suite, family_tests, sample};

const SUITE: Suite = Suite {
    options: &[("proofs", Choice("ideal"))],
    options_for_mistakes: &[
        ("reuses-key-share", &[("attack", Choice("replay"))]),
        ("accepts-any-certificate", &[("attack", Choice("impersonate"))]),
        ("authorizes-once", &[("read-only", Integer(1))]),
        ("skips-inclusion-proof", &[("attack", Choice("omit"))]),
        ("forgets-head", &[("attack", Choice("rewrite")), ("attack-after", Integer(30))]),
        ("compares-equal-sizes", &[("attack", Choice("split-view"))]),
        ("ignores-missing-proof", &[("attack", Choice("tamper")), ("spot-checks", Integer(8)), ("cover-up", Choice("omit"))]),
        ("counts-proofs", &[("attack", Choice("tamper")), ("spot-checks", Integer(8)), ("cover-up", Choice("swap"))]),
        ("redraws-spot-checks", &[("attack", Choice("tamper")), ("spot-checks", Integer(1)), ("cover-up", Choice("deny"))]),
        ("nonzero-coefficients", &[("key-bytes", Integer(512))]),
        ("no-pretrust", &[("attackers", Integer(3))]),
        ("trusts-any-beacon", &[("attackers", Integer(2)), ("attack", Choice("eclipse")), ("contacts", Integer(2))]),
        ("ignores-constraints", &[("cheat", Choice("exceed-supply"))]),
        ("ignores-range-proof", &[("cheat", Choice("negative-share"))]),
    ],
    conditional_checks: &["no-signalling", "wins-bounded", "spot-checks-answered"],
    complete_variation,
    ..Suite::of(&quorate_trust::FAMILY)
};

/// Gives an attacker to each protocol that counts them. Real proofs take milliseconds each, and have tests of their own.
fn complete_variation(options: &mut Values) -> bool {
    if options.get("attackers").is_some() {
        options.set_value("attackers", Integer(1));
    }
    options.get("proofs") != Some(Choice("real"))
}

family_tests!(SUITE);

#[test]
fn each_invariant_catches_a_planted_mistake() {
    let cases = [
        ("secure-channel", "reuses-key-share", "handshakes-verified"),
        ("secure-channel", "accepts-any-certificate", "handshakes-verified"),
        ("secure-channel", "no-replay-window", "records-verified"),
        ("secure-channel", "authorizes-once", "records-verified"),
        ("transparency-log", "answers-before-sync", "proofs-verified"),
        ("transparency-log", "skips-inclusion-proof", "proofs-verified"),
        ("transparency-log", "forgets-head", "proofs-verified"),
        ("transparency-log", "ignores-missing-proof", "proofs-verified"),
        ("secret-sharing", "acknowledges-before-sync", "shares-confined"),
        ("secret-sharing", "counts-share-twice", "keys-confirmed"),
        ("reputation", "signs-before-sync", "gossip-verified"),
        ("reputation", "trusts-any-beacon", "gossip-verified"),
        ("global-coordinator", "available-in-partition", "rounds-certified"),
        ("global-coordinator", "assumes-efficiency", "rounds-certified"),
    ];
    for (protocol, variant, check) in sample(4, cases) {
        let overrides = SUITE.options_for_mistakes.iter().find(|(name, _)| *name == variant).map_or(&[][..], |(_, set)| set);
        let (options, protocol) = (SUITE.options_with(protocol, overrides), SUITE.protocol_named(protocol));
        let mut runs = (0..20).flat_map(|seed| FAULTY_WORLDS.map(|world| world.run(protocol, seed, &options, variant)));
        assert!(runs.any(|report| verdict(&report, check).starts_with("violation")), "{variant} does not violate {check}");
    }
}

#[test]
fn writes_share_forced_writes() {
    quorate_testkit::shared_parts::assert_writes_share_syncs(&SUITE, "reputation");
}
