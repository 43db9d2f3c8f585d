//! Runs that stop early get the verdict of all runs.

use super::{expectation, judge_by, row};
use crate::value::RunRow;
use quorate_check::Verdict;
use quorate_effort::effort;
use quorate_engine::random::{Draw, Purpose, RandomStreams};
use quorate_scenario::expect::{SequentialTest, StoppingRule, VerdictStatus};

/// Creates a run that converges after `time` seconds. Its check fails if `time` is 9 or more.
fn run(time: f64) -> RunRow {
    let verdict = if time < 9.0 { Verdict::Ok } else { Verdict::Violation("late".to_string()) };
    row(Some(time), Some(verdict))
}

/// Returns the number of runs after which the test stopped, and the verdict.
fn runs_until_decided(text: &str, times: &[f64]) -> (u64, &'static str) {
    let expectation = expectation(text);
    let budget = times.len() as u64;
    let mut test = SequentialTest::new(&expectation, budget);
    let runs: Vec<RunRow> = times.iter().copied().map(run).collect();
    let mut count = 0;
    while !test.is_decided() {
        test.add_run(&runs[count]);
        count += 1;
    }
    (count as u64, judge_by(&expectation, &runs[..count], StoppingRule::Sequential { budget }).standing.name())
}

#[test]
fn stops_as_soon_as_the_verdict_is_final() {
    // The times cycle through 1, 2, …, 9, 0, so a tenth of the runs take 9 s.
    let times: Vec<f64> = (1..=100).map(|index| f64::from(index % 10)).collect();
    for (text, expected) in [
        ("converges", (9, "failed")),
        ("convergence.time <= 5s", (6, "failed")),
        ("convergence.time <= 10s", (100, "held")),
        ("max(convergence.time) <= 5s", (6, "failed")),
        ("max(convergence.time) >= 5s", (5, "held")),
        ("min(convergence.time) <= 2s", (1, "held")),
        ("min(convergence.time) >= 1s", (10, "failed")),
        // Exactly half of the runs take at most 4 s, so only the last run decides. 6 in 10 take longer than 3 s.
        ("p50(convergence.time) <= 4s", (100, "held")),
        ("p50(convergence.time) <= 3s", (86, "failed")),
        ("p90(convergence.time) >= 9s", (100, "failed")),
        ("rate(converges) >= 95%", (59, "failed")),
        ("rate(converges) >= 90%", (100, "held")),
        ("rate(converges) >= 85%", (94, "held")),
        ("rate(convergence.time < 9s) < 80%", (88, "failed")),
        ("mean(convergence.time) <= 1s", (100, "failed")),
        ("stddev(convergence.time) <= 1s", (100, "failed")),
        ("p50(convergence.time) == 4s", (100, "held")),
    ] {
        assert_eq!(runs_until_decided(text, &times), expected, "{text}");
    }
}

/// Unless a confidence level is stated, stopping early must give the same verdict as judging all runs.
#[test]
fn stopping_early_does_not_change_the_verdict() {
    for seed in 0..effort(10, 300) {
        let key = RandomStreams::from_seed(seed).stream(Purpose::Workload);
        let count = 1 + Draw(key.draw(1, 0)).below(60) as u32;
        let times: Vec<f64> = (0..count).map(|index| Draw(key.draw(0, index)).below(11) as f64).collect();
        let runs: Vec<RunRow> = times.iter().copied().map(run).collect();
        for text in [
            "converges",
            "convergence.time <= 8s",
            "p50(convergence.time) <= 5s",
            "p50(convergence.time) > 5s",
            "p90(convergence.time) < 9s",
            "p99(convergence.time) >= 9s",
            "min(convergence.time) <= 1s",
            "max(convergence.time) < 10s",
            "rate(converges) >= 80%",
            "rate(converges) < 85%",
            "rate(convergence.time <= 4s) > 40%",
            "mean(convergence.time) <= 5s",
        ] {
            let full_verdict = judge_by(&expectation(text), &runs, StoppingRule::FixedSample).standing;
            let (count, status) = runs_until_decided(text, &times);
            assert!(status == full_verdict.name(), "{text} over {times:?}: {status} after {count}");
        }
    }
}

#[test]
fn a_failure_for_good_is_that_of_all_runs_and_of_those_so_far() {
    let statistics = ["mean", "stddev", "min", "max", "p50", "p90"].map(|statistic| format!("{statistic}(convergence.time)"));
    let subjects = statistics.into_iter().chain(["convergence.time".to_string()]);
    let of_times = subjects.flat_map(|subject| ["<=", ">", "=="].map(|comparator| format!("{subject} {comparator} 2s")));
    let of_rates = [">= 60%", "< 30%", "== 50%", ">= 60% with 80% confidence"].map(|bound| format!("rate(converges) {bound}"));
    let mut stopped_count = 0;
    for text in of_times.chain(of_rates).chain(["converges".to_string()]) {
        let expectation = expectation(&text);
        let budget = effort(5, 7);
        for choice in 0..3_u32.pow(budget) {
            let undecided = || row(None, Some(Verdict::Unknown("cut off".to_string())));
            let pick =
                |index| [run(1.0), run(9.0), undecided()].into_iter().nth((choice / 3_u32.pow(index) % 3) as usize).unwrap();
            let runs = Vec::from_iter((0..budget).map(pick));
            let mut test = SequentialTest::new(&expectation, budget.into());
            let stops = |run: &RunRow| {
                test.add_run(run);
                test.has_failed_for_good()
            };
            let Some(last) = runs.iter().position(stops) else { continue };
            stopped_count += 1;
            let sequential = StoppingRule::Sequential { budget: budget.into() };
            let fixed = StoppingRule::FixedSample;
            for (runs, rule) in [(&runs[..], fixed), (&runs[..=last], fixed), (&runs[..=last], sequential)] {
                assert_eq!(judge_by(&expectation, runs, rule).standing, VerdictStatus::Failed, "{text}, {choice}, {last}");
            }
        }
    }
    assert!(stopped_count > 1_000, "{stopped_count}");
}

#[test]
fn a_fixed_sample_confirms_every_verdict_of_a_confidence_sequence() {
    for text in [
        "rate(converges) >= 50% with 80% confidence",
        "rate(converges) < 95% with 95% confidence",
        "p50(convergence.time) <= 2s with 95% confidence",
        "p90(convergence.time) > 2s with 99% confidence",
    ] {
        let (expectation, mut decided) = (expectation(text), 0);
        for (count, late) in (2..=effort(16, 40)).flat_map(|count| (0..=count).map(move |late| (count, late))) {
            let runs: Vec<RunRow> = (0..count).map(|index| run(if index < late { 9.0 } else { 1.0 })).collect();
            let verdict = judge_by(&expectation, &runs, StoppingRule::Sequential { budget: 100 }).standing;
            if verdict != VerdictStatus::Undecided {
                decided += 1;
                let fixed = judge_by(&expectation, &runs, StoppingRule::FixedSample).standing;
                assert_eq!(fixed, verdict, "{text}: {late} of {count} runs are late");
            }
        }
        assert!(decided > 0, "{text}");
    }
}

#[test]
fn confidence_sequences_stop_early_and_agree_with_the_interval() {
    let times =
        |late_every: u64| -> Vec<f64> { (1..=2_000).map(|index| if index % late_every == 0 { 9.0 } else { 1.0 }).collect() };
    for (text, late_every, status, runs_max) in [
        ("p90(convergence.time) <= 2s with 99% confidence", 100, "held", 200),
        ("p90(convergence.time) <= 2s with 99% confidence", 5, "failed", 200),
        ("p90(convergence.time) <= 2s with 99% confidence", 10, "undecided", 2_000),
        ("p10(convergence.time) >= 1s with 99% confidence", 10, "held", 200),
        ("rate(converges) >= 95% with 99% confidence", 100, "held", 500),
        ("rate(converges) >= 95% with 99% confidence", 7, "failed", 300),
        ("rate(converges) <= 95% with 99% confidence", 7, "held", 300),
        ("rate(converges) >= 100% with 99% confidence", 500, "failed", 500),
    ] {
        let (count, found) = runs_until_decided(text, &times(late_every));
        assert!(found == status && count <= runs_max, "{text}, every {late_every}: {found} after {count}");
    }
}
