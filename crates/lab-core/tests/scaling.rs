//! Tests that the time to render a report grows linearly with the size of the scenario.

#![expect(clippy::disallowed_types, clippy::disallowed_methods, reason = "the test measures real time")]

use crate::common::parse_valid;
use quorate_run::report::text::Style;
use quorate_run::run::{RunReport, Verify, run_seed};
use std::fmt::Write as _;
use std::hint::black_box;
use std::time::{Duration, Instant};

/// Panics if `double_size` takes at least three times as long as `single_size`; quadratic growth would give four times. Compares
/// the fastest of up to 20 measurements, to tolerate a busy machine.
fn assert_linear_time(name: &str, single_size: impl Fn(), double_size: impl Fn()) {
    let (mut fastest, mut fastest_double) = (Duration::MAX, Duration::MAX);
    for round in 1..=20 {
        for (work, fastest) in [(&single_size as &dyn Fn(), &mut fastest), (&double_size, &mut fastest_double)] {
            let start = Instant::now();
            work();
            *fastest = start.elapsed().min(*fastest);
        }
        if round >= 3 && fastest_double < 3 * fastest {
            return;
        }
    }
    panic!("{name} takes {fastest:?}, but {fastest_double:?} for twice the size");
}

/// Returns a scenario with `count` consecutive partitions.
fn scenario_with_partitions(count: u64) -> String {
    let header = "schema = 1\nname = \"x\"\nduration = \"200s\"\nnodes = 3\n[protocol.gossip]\ninterval = \"100s\"\n\
                [network]\nlatency = \"1ms\"\n[[workload.updates]]\nat = \"1s\"\nfrom = 0\n";
    let mut text = header.to_string();
    for number in 0..count {
        let at = 1_000 + number * 10;
        write!(text, "[[faults]]\nat = \"{at}ms\"\nfor = \"5ms\"\npartition = {{ isolate = {} }}\n", number % 3).unwrap();
    }
    text
}

#[test]
#[ignore = "slow: quadratic time shows only with thousands of partitions"]
fn reports_of_many_partitions_take_linear_time() {
    let plans = [4_000, 8_000].map(|count| parse_valid(scenario_with_partitions(count)));
    let [small_report, large_report] = plans.each_ref().map(|plan| run_seed(plan, 1, Verify::IfExpected).unwrap());
    let render = |report: &RunReport<'_>| drop(black_box(report.to_text(Style::Plain, "replay")));
    assert_linear_time("the report", || render(&small_report), || render(&large_report));
}
