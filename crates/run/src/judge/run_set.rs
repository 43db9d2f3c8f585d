//! The runs of one point, whether they have just run or come from a file. A [`RunSet`] judges its expectations and estimates its
//! measures in bounded memory. Every command that summarises runs fills one.

use super::CheckSummary;
use super::bounds::ExpectationTally;
use super::check_tally::CheckTallies;
use super::judgement::{ExpectationResult, Judgement};
use crate::estimate::columns::{Column, ColumnStore, SpillFile};
use crate::estimate::phase::Repetitions;
use crate::estimate::{Distribution, Estimate, Measure, Sample, Shared, Statistics};
use crate::value::{Caveats, Concern, RunRow, UntestedTally};
use quorate_scenario::expect::{Aggregate, Claim, Expectation, StoppingRule, VerdictStatus};
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::{Latencies, Rigour};
use std::io;

pub struct RunSet<'e> {
    tallies: Vec<ExpectationTally<'e>>,
    samples: Vec<Sample>,
    checks: CheckTallies,
    untested: UntestedTally,
    caveats: Caveats,
    repetitions: Repetitions,
    pub(crate) store: ColumnStore,
    /// `None` unless the latencies are pooled.
    latencies: Option<Column<Latencies>>,
    pub first_seed: u64,
    pub count: u64,
}

impl<'e> RunSet<'e> {
    /// Keeps about `memory_bytes` of values in memory, and writes the rest to `file`.
    pub fn new(expectations: &'e [Expectation], memory_bytes: usize, file: Box<dyn SpillFile>) -> RunSet<'e> {
        RunSet {
            tallies: expectations.iter().map(ExpectationTally::new).collect(),
            samples: Vec::new(),
            checks: CheckTallies::default(),
            untested: UntestedTally::default(),
            caveats: Caveats::default(),
            repetitions: Repetitions::default(),
            store: ColumnStore::new(memory_bytes, file),
            latencies: expectations.iter().any(|expectation| expectation.claim.pools_latencies()).then(Column::new),
            first_seed: 0,
            count: 0,
        }
    }

    /// A set of runs that are in memory already. `measure` gets the index 0.
    pub fn in_memory<'r>(
        expectations: &'e [Expectation],
        measure: Option<&Measure>,
        runs: impl IntoIterator<Item = &'r RunRow>,
    ) -> RunSet<'e> {
        let mut set = RunSet::new(expectations, usize::MAX, Box::new(io::empty()));
        measure.into_iter().for_each(|measure| set.add_measure(measure.clone()));
        runs.into_iter().try_for_each(|run| set.add_run(run)).expect(NO_IO);
        set
    }

    /// Measures are numbered from 0, in the order of these calls.
    pub fn add_measure(&mut self, measure: Measure) {
        assert!(self.count == 0, "a measure must see all runs, but {} have passed", self.count);
        if matches!(measure.aggregate, Aggregate::Pooled(..)) {
            self.pool_latencies();
        }
        self.samples.push(Sample::new(measure));
    }

    /// Pools the latencies of the runs that follow, even if no expectation or measure does.
    pub fn pool_latencies(&mut self) {
        self.latencies.get_or_insert_with(Column::new);
    }

    /// Whether an expectation or a measure reads the stored column of this name.
    pub fn needs(&self, column: &str) -> bool {
        self.all_samples().any(|sample| sample.measure.needs(column))
    }

    fn all_samples(&self) -> impl Iterator<Item = &Sample> {
        self.tallies.iter().filter_map(|tally| tally.sample.as_ref()).chain(&self.samples)
    }

    /// Adds the run of the next seed.
    pub fn add_run(&mut self, run: &RunRow) -> io::Result<()> {
        if self.count == 0 {
            self.first_seed = run.seed;
        }
        self.count += 1;
        self.checks.add_run(run);
        self.caveats.add_run(run.seed, &run.notes.notes);
        self.repetitions.add_run(run);
        self.untested.add_run(&run.notes.notes);
        self.tallies.iter_mut().try_for_each(|tally| tally.add_run(run, &mut self.store))?;
        self.samples.iter_mut().try_for_each(|sample| sample.add_run(run, &mut self.store))?;
        self.latencies.iter_mut().try_for_each(|column| column.push(run.latencies.clone(), &mut self.store))
    }

    pub(crate) fn shared(&self) -> Shared<'_> {
        Shared { store: &self.store, latencies: self.latencies.as_ref(), caveats: &self.caveats, repetitions: &self.repetitions }
    }

    /// The value of the measure with this index.
    pub fn estimate(&self, index: usize) -> io::Result<Estimate> {
        self.store.read(|| self.samples[index].estimate(self.shared()))
    }

    /// Its statistic with another interval. If there is a `substitute`, each run without a number counts as that.
    pub fn statistics(&self, index: usize, rigour: Rigour, substitute: Option<f64>) -> io::Result<Statistics> {
        self.store.read(|| self.samples[index].listed(self.shared(), rigour, substitute))
    }

    /// The usual statistics of each measure.
    pub fn distributions(&self) -> io::Result<Vec<Distribution>> {
        self.store.read(|| self.samples.iter().map(|sample| sample.distribution(self.shared())).collect())
    }

    /// `is_final` says that no further runs may follow, so that an assertion which none has reached is a failure.
    pub fn judge(&self, rule: StoppingRule, is_final: bool) -> io::Result<Judgement> {
        let withheld = self.caveats.reason_against_statistics();
        let judge = |tally: &ExpectationTally<'_>| {
            let (expectation, (mut verdict, estimate)) = (tally.expectation, tally.judge(self.shared(), rule));
            self.untested.reason_against(&expectation.name).into_iter().for_each(|reason| verdict.withdraw(reason));
            let is_statistic = matches!(expectation.claim, Claim::Compare(_)) && !expectation.claim.binds_each_run();
            if let Some(reason) = withheld.as_ref().filter(|_| is_statistic) {
                verdict.standing = VerdictStatus::Undecided;
                verdict.observed = reason.clone();
                verdict.remarks = vec![reason.clone()];
            }
            ExpectationResult { expectation: expectation.clone(), is_declared: true, verdict, estimate }
        };
        let mut judgement = Judgement {
            first_seed: self.first_seed,
            seeds: self.count,
            findings: self.store.read(|| self.tallies.iter().map(judge).collect())?,
            untested: self.untested.reason_against_scenario().map(|reason| CheckSummary::untested(reason, self.count)),
            caveats: self.caveats.concerning(Concern::any(self.all_samples().any(|sample| sample.measure.uses_duration))),
            ..Judgement::default()
        };
        judgement.add_checks(if is_final { self.checks.final_summaries() } else { self.checks.summaries() });
        Ok(judgement)
    }
}

/// The message for an error of a set that has no file.
pub const NO_IO: &str = "results that stay in memory cause no I/O error";

/// Whether an expectation or a named measure of the plan takes `duration` for the length of a run.
pub(crate) fn uses_duration(plan: &Plan) -> bool {
    let mut bounded = plan.expectations.iter().filter_map(Measure::of_expectation);
    bounded.any(|measure| measure.uses_duration) || plan.derived_metrics.iter().any(|derived| derived.formula.uses_duration())
}
