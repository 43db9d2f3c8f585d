//! Tests what built-in scenarios and tables say under settings for which they were not written.

use crate::common::{assert_contains, collapse_whitespace, run, words};

#[test]
fn reports_stay_true() {
    for (command, phrase) in [
        ("run commit/by-hand --full --set retries=3 --set faults=[{at='105ms',crash=0}]", "n1 and n2 are still in doubt"),
        ("run commit/by-hand --full --set steps=[{lose='decision'}]", "had been blocked for up to 1.02s"),
        ("run paxos/by-hand --full --set faults=[{at='50ms',crash=[1,2]}]", "got no result; n1 and n2 are down"),
        ("run order/isis-cost --set protocol=epaxos --set n=7 --set latency=150ms", "latency 300ms"),
    ] {
        assert_contains(&collapse_whitespace(&run(&words(command)).stdout), &[phrase]);
    }
}
