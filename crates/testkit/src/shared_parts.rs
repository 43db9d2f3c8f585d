//! Tests that a protocol gains from the shared parts that `schema = 1` turns off.

use crate::Suite;
use quorate_harness::registry::Registry;
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::expect::{RunResults, VerdictStatus};
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Files, Source};

/// Parses the text of a scenario with the protocols of the family.
pub fn parse(suite: &Suite, text: &str) -> Plan {
    let (source, files) = (Source { name: "the test's scenario".to_string(), bytes: text.as_bytes() }, Files::default());
    let registry = Registry::new().and_family(suite.family);
    parse_with(&registry, &source, &[], &files).unwrap_or_else(|errors| panic!("{}", errors.plain(&source, &files)))
}

/// A metric under schemas 1 and 2. `keys` is a scenario without `schema` and `name`.
pub fn by_schema(suite: &Suite, metric: &str, keys: &str) -> [f64; 2] {
    [1, 2].map(|schema| {
        let plan = parse(suite, &format!("schema = {schema}\nname = 'test'\n{keys}"));
        let report = run_seed(&plan, 1, Verify::IfExpected).unwrap_or_else(|failure| panic!("{failure}"));
        assert_ne!(report.verdict, VerdictStatus::Failed, "{keys}: {:?}", report.failures());
        report.metric(metric).unwrap_or_else(|| panic!("{keys}: no value of {metric}"))
    })
}

/// Asserts that a latency of 300 ms adds hardly any messages. With a resend interval far below that, only fixed timers go on
/// multiplying them once the links have been measured.
pub fn assert_resends_adapt(suite: &Suite, protocol: &str) {
    let cases = [("1ms", "{}"), ("300ms", "{}"), ("300ms", "{ resend = '200ms' }")];
    let [[near, _], omitted, [fixed, adaptive]] = cases.map(|(latency, options)| {
        let keys = format!(
            "nodes = 4\nduration = '110s'\nprotocol.{protocol} = {options}\nnetwork.latency = '{latency}'
            workload.clients = [{{ every = '2s', until = '100s', mix.updates = 1, keys = 1000, ask = 'any' }}]
            measures.late = 'messages(during = 50s..)'"
        );
        by_schema(suite, "late", &keys)
    });
    assert!(omitted.iter().all(|far| *far <= 1.1 * near), "{protocol}: {near} messages become {omitted:?}");
    assert!(fixed > 1.3 * near && adaptive <= 1.1 * near, "{protocol}: {near} messages become {fixed} and {adaptive}");
}

/// Asserts that a burst of writes queues up at the disk only with `schema = 1`.
pub fn assert_writes_share_syncs(suite: &Suite, protocol: &str) {
    let keys = format!(
        "nodes = 4\nduration = '3s'\nprotocol = '{protocol}'\ndisks = [{{ nodes = 'all', sync = '10ms' }}]
        workload.clients = [{{ every = '500us', until = '25ms', mix.updates = 1 }}]"
    );
    let [alone, grouped] = by_schema(suite, "op.latency_max", &keys);
    assert!(alone > 0.08 && grouped <= 0.021, "{protocol}: the slowest write takes {alone} s and {grouped} s");
}
