//! Tests that results which exceed the memory budget give the same report as results in memory.

use crate::common::parse_valid;
use quorate_check::Verdict;
use quorate_effort::sample;
use quorate_engine::outcome::Digest;
use quorate_engine::random::mix;
use quorate_harness::job::Check;
use quorate_run::estimate::columns::SpillFile;
use quorate_run::run::run_seed_row;
use quorate_run::run::{PlanRuns, RunSummary};
use quorate_run::value::RunRow;
use quorate_scenario::expect::StoppingRule;
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::Latencies;
use std::io::{self, Cursor, Read, Seek, SeekFrom, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

const SCENARIO: &str = r#"
schema = 1
name = "x"
duration = "2s"
nodes = 3
[protocol.gossip]
[workload.updates]
at = "0s"
from = 0
[expect]
check = "converges"
rate = "rate(converges) >= 90%"
each = "messages.total <= 990"
mean = "mean(messages.total) <= 500 with 99% confidence"
spread = "stddev(messages.total) <= 300"
least = "min(convergence.time) >= 1ms"
tail = "p90(convergence.time) <= 1s"
filtered = "p50(messages(role = retry)) <= 500"
pooled = "p99(op.latency, over = operations) <= 1ms"
"#;

/// Enough runs for a metric's column to fill two blocks of the file.
const RUNS: u64 = 9_000;

/// Varies the result of one real run, which is much cheaper than running every seed.
fn results(plan: &Plan) -> Vec<RunRow> {
    let template = run_seed_row(plan, 1).unwrap();
    let result = |seed: u64| {
        let mut run = RunRow { seed, digest: Digest(u128::from(mix(seed, 0)) << 64 | u128::from(seed)), ..template.clone() };
        let has_converged = !mix(seed, 1).is_multiple_of(40);
        for (name, value) in &mut run.metrics {
            match *name {
                "convergence.time" => *value = has_converged.then(|| mix(seed, 2) as f64 / 2e19),
                "messages.total" => *value = Some((mix(seed, 3) % 1_000) as f64),
                // This metric starts to vary only after the budget is spent.
                "messages.dropped" => *value = Some((seed / 4_000) as f64),
                _ => {}
            }
        }
        run.slices[0].1 = Some((mix(seed, 4) % 900) as f64);
        let verdict = if has_converged { Verdict::Ok } else { Verdict::Violation(format!("seed {seed}")) };
        run.checks.clear();
        run.checks.push(Check { name: "converges", verdict });
        run.latencies = Latencies::of((0..seed % 4).map(|index| 1_000_000 + mix(seed, 5 + index) % 20_000));
        run
    };
    (7..7 + RUNS).map(result).collect()
}

fn accumulate<'p>(
    plan: &'p Plan,
    runs: &[RunRow],
    memory_bytes: usize,
    file: impl SpillFile + 'static,
) -> io::Result<PlanRuns<'p>> {
    let mut accumulator = PlanRuns::new(plan, memory_bytes, file);
    runs.iter().try_for_each(|run| accumulator.add_run(run))?;
    Ok(accumulator)
}

/// A file that counts its reads and writes, and fails all of them from number `fails_from` on.
struct FailingFile {
    content: Cursor<Vec<u8>>,
    accesses: Arc<AtomicU64>,
    fails_from: u64,
}

impl FailingFile {
    fn new(fails_from: u64) -> FailingFile {
        FailingFile { content: Cursor::default(), accesses: Arc::default(), fails_from }
    }

    fn access(&mut self) -> io::Result<&mut Cursor<Vec<u8>>> {
        let works = self.accesses.fetch_add(1, Ordering::Relaxed) < self.fails_from;
        works.then_some(&mut self.content).ok_or_else(|| io::Error::other("the disk failed"))
    }
}

impl Read for FailingFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.access()?.read(buffer)
    }
}

impl Write for FailingFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.access()?.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Seek for FailingFile {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.content.seek(position)
    }
}

#[test]
#[ignore = "slow: two blocks of the file take 9,000 runs"]
fn the_report_does_not_depend_on_the_memory_budget() {
    let plan = parse_valid(SCENARIO);
    let runs = results(&plan);
    let cases = [
        (0, StoppingRule::FixedSample, true),
        (100_000, StoppingRule::Sequential { budget: RUNS }, true),
        (8 << 20, StoppingRule::FixedSample, false),
    ];
    for (memory_bytes, rule, uses_file) in sample(1, cases) {
        let file = FailingFile::new(u64::MAX);
        let accesses = file.accesses.clone();
        let accumulator = accumulate(&plan, &runs, memory_bytes, file).unwrap();
        let (report, expected) = (accumulator.summarise(rule).unwrap(), RunSummary::of(&plan, &runs, rule));
        assert_eq!(report.to_json(), expected.to_json(), "{memory_bytes} bytes");
        for run in [&runs[0], &runs[5_000], &runs[runs.len() - 1]] {
            assert_eq!(accumulator.digest_of(run.seed).unwrap(), run.digest, "{memory_bytes} bytes");
        }
        assert_eq!(accesses.load(Ordering::Relaxed) > 0, uses_file, "{memory_bytes} bytes");
    }
}

#[test]
#[ignore = "slow: one block of the file takes 4,097 runs"]
fn a_failing_file_gives_an_error_instead_of_a_report() {
    let plan = parse_valid(SCENARIO);
    // With this many runs, the values of a metric fill one block of the file.
    let runs = &results(&plan)[..4_097];
    let report = |file| accumulate(&plan, runs, 0, file)?.summarise(StoppingRule::FixedSample);
    let file = FailingFile::new(u64::MAX);
    let accesses = file.accesses.clone();
    report(file).unwrap();
    let access_count = accesses.load(Ordering::Relaxed);
    for fails_from in sample(2, (0..access_count).step_by(access_count as usize / 12).chain([access_count - 1])) {
        let error = report(FailingFile::new(fails_from)).err().map(|error| error.to_string());
        assert_eq!(error.as_deref(), Some("the disk failed"), "access {fails_from} of {access_count}");
    }
}
