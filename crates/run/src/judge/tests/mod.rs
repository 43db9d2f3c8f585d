//! Tests of the verdicts, observations and remarks that expectations produce for one run and for several.

mod sequential;

use super::RunSet;
use crate::value::RunRow;
use quorate_check::Verdict;
use quorate_harness::job::Check;
use quorate_harness::options::Values;
use quorate_protocols::registry;
use quorate_scenario::arithmetic::Parameters;
use quorate_scenario::expect::judge::NO_ANSWERED_OPERATION;
use quorate_scenario::expect::{Claim, Expectation, ExpectationVerdict, IN_THE_FIRST, Scope, StoppingRule, VerdictStatus};
use quorate_scenario::statistics::Latencies;

/// `time` also serves as `availability`, so that tests can use a metric between 0 and 1. `verdict` is that of `converges`.
fn row(time: Option<f64>, verdict: Option<Verdict>) -> RunRow {
    let mut run = RunRow { metrics: vec![("convergence.time", time), ("availability", time)], ..RunRow::default() };
    verdict.into_iter().for_each(|verdict| run.checks.push(Check { name: "converges", verdict }));
    run
}

fn judge_by(expectation: &Expectation, runs: &[RunRow], rule: StoppingRule) -> ExpectationVerdict {
    let set = RunSet::in_memory(std::slice::from_ref(expectation), None, runs);
    set.judge(rule, true).unwrap().findings.remove(0).verdict
}

/// A negative value stands for a run without the metric.
fn runs_with_times(values: impl IntoIterator<Item = f64>) -> Vec<RunRow> {
    values.into_iter().map(|value| row((value >= 0.0).then_some(value), None)).collect()
}

fn expectation(text: &str) -> Expectation {
    let protocol = registry::find("gossip").unwrap();
    let options = Values::defaults(protocol.options);
    let parameters = Parameters::default();
    Expectation::parse(
        "e",
        text,
        &Scope { protocol, options: &options, nodes: 10, parameters: &parameters, rtt: None, duration: 1 },
    )
    .unwrap()
}

fn judge(text: &str, runs: &[RunRow]) -> ExpectationVerdict {
    judge_by(&expectation(text), runs, StoppingRule::FixedSample)
}

#[track_caller]
fn check(text: &str, runs: &[RunRow], standing: &str, observed: &str) {
    let verdict = judge(text, runs);
    assert_eq!((verdict.standing.name(), verdict.observed.as_str()), (standing, observed), "{text}");
}

#[test]
fn a_statistic_over_one_run_is_its_value() {
    for (text, time, standing, observed) in [
        ("max(convergence.time) <= 2s", 1.5, "held", "1.5s"),
        ("convergence.time < 1500ms", 1.5, "failed", "1.5s"),
        ("mean(convergence.time) == 1.5s", 1.5, "held", "1.5s"),
        ("convergence.time <= 2s", -1.0, "failed", "this run has no convergence.time, which counts as a failure"),
        ("convergence.time >= 2s", -1.0, "failed", "this run has no convergence.time, which counts as a failure"),
    ] {
        check(text, &runs_with_times([time]), standing, observed);
    }
}

#[test]
fn the_interval_decides_only_if_a_confidence_is_given() {
    let runs = runs_with_times((1..=100).map(f64::from));
    let p50 = "p50 is 50s over 100 runs, 95 % interval 40s to 61s";
    for (text, standing, observed) in [
        ("p50(convergence.time) <= 50s", "held", p50),
        ("p50(convergence.time) < 50s", "failed", p50),
        ("p50(convergence.time) <= 60s with 95% confidence", "undecided", p50),
        ("p50(convergence.time) <= 61s with 95% confidence", "held", p50),
        ("p50(convergence.time) <= 39s with 95% confidence", "failed", p50),
        ("p50(convergence.time) >= 40s with 95% confidence", "held", p50),
        ("p50(convergence.time) == 50s with 95% confidence", "undecided", p50),
        ("p50(convergence.time) == 99s with 95% confidence", "failed", p50),
        (
            "p99(convergence.time) <= 1h with 95% confidence",
            "undecided",
            "p99 is 99s over 100 runs, 95 % interval 97s to infinity; too few seeds: this takes 368",
        ),
        ("max(convergence.time) <= 100s", "held", "max is 100s over 100 runs"),
        ("min(convergence.time) >= 2s", "failed", "min is 1s over 100 runs"),
        ("convergence.time <= 98s", "failed", &format!("failed in 2 of 100 runs; {IN_THE_FIRST}99s")),
        ("convergence.time <= 100s", "held", "held in all 100 runs"),
    ] {
        check(text, &runs, standing, observed);
    }
    let verdict = judge("p50(convergence.time) <= 98s", &runs);
    let actual = (verdict.standing, verdict.failed, verdict.first_failed, verdict.value);
    assert_eq!(actual, (VerdictStatus::Held, 2, Some(98), Some(50.0)));
}

#[test]
fn failed_runs_are_those_that_count_against_a_rate() {
    let runs = runs_with_times((0..400).map(|index| f64::from(index % 100 + 1)));
    for (text, failed, first, value) in [
        ("rate(convergence.time <= 98s) >= 99%", 8, 98, 0.98),
        // The rate has an upper bound, so the runs that satisfy the condition count as failed.
        ("rate(convergence.time > 98s) <= 1%", 8, 98, 0.02),
        ("rate(convergence.time > 3s) < 50%", 388, 3, 0.97),
    ] {
        let verdict = judge(text, &runs);
        let actual = (verdict.standing, verdict.failed, verdict.first_failed, verdict.worst, verdict.value);
        assert_eq!(actual, (VerdictStatus::Failed, failed, Some(first), Some(first), Some(value)), "{text}");
    }
    let some_missing = runs_with_times((1..=100).map(|number| if number % 10 == 0 { -1.0 } else { 1.0 }));
    let remarks = judge("p90(convergence.time) <= 2s", &some_missing).remarks;
    assert_eq!(remarks, ["10 of 100 runs without a value, and left out"]);
}

#[test]
fn equal_runs_bound_the_mean_only_by_the_range_of_the_metric() {
    let few_runs = |value: f64| runs_with_times([value; 10]);
    let many_runs = |value: f64| runs_with_times([value; 200]);
    let others_may_differ = "all runs have the same value, but up to 31 % of other runs may differ";
    for (text, runs, standing, remark) in [
        ("mean(convergence.time) <= 2s", few_runs(1.0), "held", others_may_differ),
        ("stddev(convergence.time) <= 2s", few_runs(1.0), "held", others_may_differ),
        ("mean(convergence.time) <= 2s", many_runs(1.0), "held", ""),
        (
            "mean(convergence.time) <= 2s with 99% confidence",
            many_runs(1.0),
            "undecided",
            "undecided: all runs have the same value, which does not bound the true mean; write rate(convergence.time <= 2s) >= 99% instead",
        ),
        ("mean(convergence.time) >= 900ms with 99% confidence", many_runs(1.0), "held", ""),
        ("mean(convergence.time) <= 900ms with 99% confidence", many_runs(1.0), "failed", ""),
        // A ratio lies between 0 and 1, so even identical runs bound its mean.
        ("mean(availability) <= 0.0001 with 99% confidence", many_runs(0.0), "undecided", "needs 52,981 runs"),
        ("mean(availability) <= 3% with 99% confidence", many_runs(0.0), "held", ""),
        ("mean(availability) >= 97% with 99% confidence", many_runs(1.0), "held", ""),
        ("mean(availability) >= 98% with 99% confidence", many_runs(1.0), "undecided", "needs 263 runs"),
        ("mean(availability) >= 48% with 99% confidence", many_runs(0.5), "undecided", ""),
        ("rate(convergence.time <= 2s) >= 99% with 99% confidence", many_runs(1.0), "undecided", "too few seeds: this takes 528"),
    ] {
        let remark =
            if remark.starts_with("needs") { format!("undecided: {remark} without a counterexample") } else { remark.into() };
        let verdict = judge(text, &runs);
        let actual = (verdict.standing.name(), verdict.remarks.join("; "));
        assert_eq!(actual, (standing, remark), "{text}, {} runs: {}", runs.len(), verdict.observed);
    }
    // A single outlier must not make the mean look more certain than identical runs do.
    let mut one_outlier = many_runs(1.0);
    one_outlier[3] = row(Some(1.5), None);
    let verdict = judge("mean(convergence.time) <= 2s with 99% confidence", &one_outlier);
    assert_eq!(verdict.standing, VerdictStatus::Undecided, "{}", verdict.observed);
    let expected = "undecided: the values are so skewed that their mean needs 4,";
    assert!(verdict.remarks[0].starts_with(expected), "{:?}", verdict.remarks);
}

#[test]
fn a_quantile_of_few_runs_is_undecided_unless_they_refute_it() {
    let runs = runs_with_times((1..=20).map(f64::from));
    let fixed_sample = StoppingRule::FixedSample;
    let sequential = |budget| StoppingRule::Sequential { budget };
    for (text, rule, standing, needed) in [
        ("p99(convergence.time) <= 30s", fixed_sample, "undecided", Some(368)),
        ("p99(convergence.time) <= 19.5s", fixed_sample, "undecided", Some(368)),
        ("p99(convergence.time) <= 3s", fixed_sample, "failed", None),
        ("p99(convergence.time) <= 30s", sequential(50), "undecided", Some(368)),
        ("p1(convergence.time) >= 1s", fixed_sample, "undecided", Some(368)),
        ("p99(convergence.time) >= 1s", fixed_sample, "held", None),
        ("p99(convergence.time) <= 30s with 99% confidence", fixed_sample, "undecided", Some(528)),
        ("p80(convergence.time) <= 30s", fixed_sample, "held", None),
    ] {
        let verdict = judge_by(&expectation(text), &runs, rule);
        let remarks = Vec::from_iter(needed.map(|count| format!("too few seeds: this takes {count}")));
        assert_eq!((verdict.standing.name(), verdict.remarks), (standing, remarks), "{text}");
    }
}

#[test]
fn quantiles_over_operations_weigh_operations_and_not_runs() {
    let with =
        |latencies: Latencies| RunRow { metrics: vec![("op.latency", latencies.longest())], latencies, ..RunRow::default() };
    // Every tenth run is slow and has one operation; the others have 99 fast ones.
    let run = |index: u64| if index.is_multiple_of(10) { vec![1_000_000_000] } else { vec![5_000_000; 99] };
    let runs: Vec<RunRow> = (0..500).map(|index| with(Latencies::of(run(index)))).collect();
    for (text, standing, observed) in [
        ("p99(op.latency, over = operations) <= 10ms", "held", "p99 is 5ms over 44,600 operations from 500 runs, 95 %"),
        (
            "p99(op.latency, over = operations) <= 10ms with 99% confidence",
            "held",
            "p99 is 5ms over 44,600 operations from 500 runs, 99 %",
        ),
        ("median(op.latency, over = operations) > 5ms", "failed", "p50 is 5ms over 44,600 operations from 500 runs, 95 %"),
    ] {
        check(text, &runs, standing, &format!("{observed} interval 5ms to 5ms"));
    }
    let verdict = judge("p99(op.latency, over = operations) <= 10ms", &runs);
    assert_eq!((verdict.failed, verdict.first_failed, verdict.worst), (50, Some(0), Some(0)));
    let few = judge("p99(op.latency, over = operations) <= 10ms with 99% confidence", &runs[..60]);
    assert_eq!(few.standing, VerdictStatus::Undecided, "{}", few.observed);
    let none = [with(Latencies::default()), with(Latencies::default())];
    check(
        "p99(op.latency, over = operations) <= 10ms",
        &none,
        "failed",
        &format!("{NO_ANSWERED_OPERATION}; 2 of 2 runs without a value"),
    );
}

#[test]
fn a_run_without_the_metric_counts_against_every_bound() {
    let runs = runs_with_times([1.0, 2.0, 3.0, -1.0].repeat(10));
    for (text, expected) in [
        ("p50(convergence.time) <= 2s", "held"),
        ("p90(convergence.time) <= 1h", "failed"),
        ("max(convergence.time) <= 1h", "failed"),
        ("mean(convergence.time) <= 1h", "failed"),
        ("min(convergence.time) >= 1s", "failed"),
        ("p50(convergence.time) >= 2s", "failed"),
        ("convergence.time <= 1h", "failed"),
    ] {
        assert_eq!(judge(text, &runs).standing.name(), expected, "{text}");
    }
    let observed = "3s* over 40 runs; 10 of 40 runs without a value, and left out; judged as infinite, because such runs count against the bound";
    check("max(convergence.time) <= 1h", &runs, "failed", observed);
}

#[test]
fn a_check_must_hold_in_every_run() {
    let violation = || Verdict::Violation("node 3 lacks n0#1".to_string());
    let undecided = || Verdict::Unknown("no updates".to_string());
    for (verdicts, standing, observed) in [
        (vec![Some(Verdict::Ok), Some(Verdict::Ok)], "held", "held in all 2 runs"),
        (
            vec![Some(Verdict::Ok), Some(violation()), Some(undecided())],
            "failed",
            &format!("failed in 1 of 3 runs; {IN_THE_FIRST}node 3 lacks n0#1"),
        ),
        (vec![Some(undecided()), Some(Verdict::Ok)], "undecided", &format!("undecided in 1 of 2 runs; {IN_THE_FIRST}no updates")),
        (vec![None], "undecided", "converges was not evaluated in this run"),
        (vec![], "undecided", "no runs"),
    ] {
        let runs: Vec<RunRow> = verdicts.into_iter().map(|verdict| row(None, verdict)).collect();
        check("converges", &runs, standing, observed);
    }
}

#[test]
fn a_hyphen_is_a_minus_unless_it_is_part_of_a_name() {
    for text in ["messages.total <= nodes-1", "messages.total <= 2*(nodes-1)/2", "messages.total<=nodes - nodes/10"] {
        let Claim::Compare(comparison) = expectation(text).claim else { panic!("{text}") };
        assert_eq!(comparison.bound, 9.0, "{text}");
    }
    let Claim::Compare(comparison) = expectation("messages.total <= nodes-nodes*2").claim else { panic!() };
    assert_eq!(comparison.bound, -10.0);
}
