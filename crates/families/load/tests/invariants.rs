//! Each invariant catches a planted mistake in the protocol's swarm.

use crate::SUITE;
use quorate_check::Verdict;
use quorate_harness::registry::Registry;
use quorate_lab::run::{Verify, run_seed};
use quorate_lab::text::{Files, Override, Source, parse_with};

fn is_caught(swarm: &str, variant: &str, check: &str) -> bool {
    let bytes = std::fs::read(format!("{}/../../../scenarios/load/{swarm}-swarm.toml", env!("CARGO_MANIFEST_DIR"))).unwrap();
    let (source, registry) = (Source { name: swarm.to_string(), bytes: &bytes }, Registry::new().and_family(SUITE.family));
    let plan =
        parse_with(&registry, &source, &[Override::parse(&format!("variant={variant}")).unwrap()], &Files::default()).unwrap();
    (1..=100).any(|seed| {
        let report = run_seed(&plan, seed, Verify::IfExpected).unwrap();
        report.checks.iter().any(|found| found.name == check && matches!(found.verdict, Verdict::Violation(_)))
    })
}

#[test]
fn planted_mistakes_break_the_invariants() {
    let cases = [
        ("services", "silence-is-success", "answers-earned"),
        ("services", "retry-unsafe", "attempts-justified"),
        ("task-scheduler", "lease-unrenewed", "leases-kept"),
        ("allocator", "stale-offer", "offers-honoured"),
    ];
    for (swarm, variant, check) in cases {
        assert!(is_caught(swarm, variant, check), "{check} misses {variant}");
    }
}
