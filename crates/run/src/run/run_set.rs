//! The runs of one point, whether they have just run or come from a file. A [`RunSet`] judges its expectations and estimates its
//! measures in bounded memory. Every command that summarises runs fills one.

use super::check_tally::CheckTallies;
use super::judgement::{Finding, Judgement};
use super::{CheckSummary, OperationLatencies};
use crate::measure::columns::{Column, ColumnStore, MetricColumn, SpillFile};
use crate::measure::phase::Repetitions;
use crate::measure::untested::UntestedTally;
use crate::measure::{
    CaveatKind, Caveats, Concern, Distribution, Estimate, Measure, MissingRule, RuledValues, RunRow, Sample, Shared, Statistics,
};
use quorate_harness::registry::Protocol;
use quorate_scenario::expect::checks::CUT_SHORT;
use quorate_scenario::expect::{
    Aggregate, Claim, Expectation, ExpectationTally, ExpectationVerdict, Rigour, StoppingRule, VerdictStatus,
};
use quorate_scenario::numbers::{count_with_noun, format_value};
use quorate_scenario::omissions::{Limit, Omission, note_on};
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::{Latencies, LatencyScope};
use std::io;

pub struct RunSet<'e> {
    expectations: &'e [Expectation],
    tallies: Vec<Judged<'e>>,
    samples: Vec<Tracked>,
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

/// What the runs say about one expectation.
struct Judged<'e> {
    tally: ExpectationTally<'e>,
    /// The sample of the value that it bounds.
    sample: Option<Sample>,
    /// The [contributions](Claim::contribution_of) of the runs.
    contributions: [MetricColumn; 2],
}

struct Tracked {
    sample: Sample,
    ruled: Option<RuledValues>,
}

impl Tracked {
    fn new(measure: Measure, rule: Option<MissingRule>) -> Tracked {
        Tracked { ruled: rule.map(|rule| RuledValues::new(&measure, rule)), sample: Sample::new(measure) }
    }

    fn ruled(&self) -> &RuledValues {
        self.ruled.as_ref().expect("the measure was added with a rule")
    }
}

impl<'e> RunSet<'e> {
    /// Keeps about `memory_bytes` of values in memory, and writes the rest to `file`.
    pub fn new(
        expectations: &'e [Expectation],
        protocol: Option<&Protocol>,
        memory_bytes: usize,
        file: Box<dyn SpillFile>,
    ) -> RunSet<'e> {
        let tally = |expectation| {
            let sample = Measure::of_expectation(expectation, protocol).map(Sample::new);
            Judged {
                tally: ExpectationTally::new(expectation),
                sample,
                contributions: [MetricColumn::new(), MetricColumn::new()],
            }
        };
        RunSet {
            expectations,
            tallies: expectations.iter().map(tally).collect(),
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
        measure: Option<(&Measure, Option<MissingRule>)>,
        runs: impl IntoIterator<Item = &'r RunRow>,
    ) -> RunSet<'e> {
        let mut set = RunSet::new(expectations, None, usize::MAX, Box::new(io::empty()));
        measure.into_iter().for_each(|(measure, rule)| set.add_measure(measure.clone(), rule));
        runs.into_iter().try_for_each(|run| set.add_run(run)).expect(NO_IO);
        set
    }

    /// Measures are numbered from 0, in the order of these calls. Only one with a rule has [`RunSet::statistics_by_rule`].
    pub fn add_measure(&mut self, measure: Measure, rule: Option<MissingRule>) {
        assert!(self.count == 0, "a measure must see all runs, but {} have passed", self.count);
        if matches!(measure.aggregate, Aggregate::Pooled(..)) {
            self.pool_latencies();
        }
        self.samples.push(Tracked::new(measure, rule));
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
        self.tallies.iter().filter_map(|judged| judged.sample.as_ref()).chain(self.samples.iter().map(|tracked| &tracked.sample))
    }

    /// Adds the run of the next seed.
    pub fn add_run(&mut self, run: &RunRow) -> io::Result<()> {
        if self.count == 0 {
            self.first_seed = run.seed;
        }
        self.count += 1;
        self.checks.add_run(run);
        self.caveats.add_run(run.seed, &run.notes.caveats);
        self.repetitions.add_run(run);
        self.untested.add_run(&run.notes.untested);
        for (judged, expectation) in self.tallies.iter_mut().zip(self.expectations) {
            judged.tally.add_run(run);
            judged.sample.iter_mut().try_for_each(|sample| sample.add_run(run, &mut self.store))?;
            for (column, value) in
                judged.contributions.iter_mut().zip(expectation.claim.contribution_of(run).into_iter().flatten())
            {
                column.push(Some(value), &mut self.store)?;
            }
        }
        for Tracked { sample, ruled } in &mut self.samples {
            sample.add_run(run, &mut self.store)?;
            ruled.iter_mut().try_for_each(|ruled| ruled.add_run(&sample.measure, run, &mut self.store))?;
        }
        self.latencies.iter_mut().try_for_each(|column| column.push(run.latencies.clone(), &mut self.store))
    }

    pub(super) fn shared(&self) -> Shared<'_> {
        Shared { store: &self.store, latencies: self.latencies.as_ref(), caveats: &self.caveats, repetitions: &self.repetitions }
    }

    /// The value of the measure with this index.
    pub fn estimate(&self, index: usize) -> io::Result<Estimate> {
        self.store.read(|| self.samples[index].sample.estimate(self.shared()))
    }

    /// The value of that measure in the fields of CSV and JSON, and in the verdicts that rest on them.
    pub fn statistics_by_rule(&self, index: usize, rigour: Rigour) -> io::Result<Statistics> {
        let tracked = &self.samples[index];
        self.store.read(|| tracked.ruled().statistics(&tracked.sample, self.shared(), rigour))
    }

    /// The usual statistics of each measure.
    pub fn distributions(&self) -> io::Result<Vec<Distribution>> {
        self.store.read(|| self.samples.iter().map(|tracked| tracked.sample.distribution(self.shared())).collect())
    }

    /// `None` unless the latencies are pooled and an operation of the scope was answered.
    pub fn pooled_latencies(&self, scope: LatencyScope) -> io::Result<Option<OperationLatencies>> {
        let runs = self.latencies.iter().flat_map(|column| column.iter(&self.store));
        self.store.read(|| OperationLatencies::of(runs.map(|run| scope.select(run))))
    }

    /// `is_final` says that no further runs may follow, so that an assertion which none has reached is a failure.
    pub fn judge(&self, rule: StoppingRule, is_final: bool) -> io::Result<Judgement> {
        let latencies = self.latencies.iter().flat_map(|column| column.iter(&self.store));
        let is_cut_short = !self.caveats.only(CaveatKind::CutShort).is_empty();
        let judge = |(judged, expectation): (&Judged<'_>, &Expectation)| {
            let [shown, at_worst] = judged.contributions.each_ref().map(|column| column.iter(&self.store).flatten());
            let mut verdict = judged.tally.verdict(shown.zip(at_worst).map(<[f64; 2]>::from), latencies.clone(), rule);
            self.untested.reason_against(&expectation.name).into_iter().for_each(|reason| verdict.withdraw(reason));
            let estimate = judged.sample.as_ref().map(|sample| self.estimate_beside(sample, &verdict));
            estimate.iter().for_each(|estimate| qualify(&mut verdict, &expectation.claim, estimate));
            if is_cut_short && matches!(expectation.claim, Claim::Compare(_)) && !expectation.claim.binds_each_run() {
                verdict.standing = VerdictStatus::Undecided;
                verdict.observed = CUT_SHORT.to_string();
                verdict.remarks = vec![CUT_SHORT.to_string()];
            }
            Finding { expectation: expectation.clone(), is_declared: true, verdict, estimate }
        };
        let mut judgement = Judgement {
            first_seed: self.first_seed,
            seeds: self.count,
            findings: self.store.read(|| self.tallies.iter().zip(self.expectations).map(judge).collect())?,
            untested: self.untested.reason_against_scenario().map(|reason| CheckSummary::untested(reason, self.count)),
            caveats: self.caveats.concerning(Concern::any(self.all_samples().any(|sample| sample.measure.uses_duration))),
            ..Judgement::default()
        };
        judgement.add_checks(if is_final { self.checks.final_summaries() } else { self.checks.summaries() });
        Ok(judgement)
    }

    /// If every run has a number, the verdict has the estimate already, with the interval that its expectation asks for.
    fn estimate_beside(&self, sample: &Sample, verdict: &ExpectationVerdict) -> Estimate {
        let judged = Statistics { value: verdict.value, interval: verdict.interval, count: self.count, ..Statistics::default() };
        let is_pooled = matches!(sample.measure.aggregate, Aggregate::Pooled(..));
        if (is_pooled || sample.coverage().is_complete()) && verdict.value.is_some() {
            return sample.with_statistics(judged, self.shared());
        }
        let estimate = sample.estimate(self.shared());
        let is_judged = !estimate.differs_from(verdict.value) && estimate.reading().number().is_some();
        Estimate { statistics: if is_judged { judged } else { estimate.statistics }, ..estimate }
    }
}

/// The message for an error of a set that has no file.
pub const NO_IO: &str = "results that stay in memory cause no I/O error";

/// Adds to a verdict what its value rests on. A run without a value counts against every bound, so the verdict may have compared
/// another number than the one that it shows.
fn qualify(verdict: &mut ExpectationVerdict, claim: &Claim, estimate: &Estimate) {
    let runs = estimate.coverage.runs;
    let Some(judged) = verdict.value.filter(|_| runs > 1) else {
        // The sentence about a single run already says that its value is missing.
        return verdict.remarks.extend(estimate.remarks().into_iter().filter(|_| runs == 1 || !claim.binds_each_run()));
    };
    let differs = estimate.differs_from(Some(judged)) && !claim.binds_each_run();
    if differs || estimate.reading().is_never() && !claim.binds_each_run() {
        let earlier: String = verdict.remarks.iter().map(|remark| format!("; {remark}")).collect();
        verdict.observed = format!("{} over {}{earlier}", estimate.text_with_interval(), count_with_noun(runs, "run"));
    }
    // The verdict on a value that is too low already says that the run ended first.
    let is_told = |remark: &String| {
        verdict.standing == VerdictStatus::Undecided && remark.ends_with(&note_on(Omission::Limit(Limit::LowerBound)))
    };
    let remarks = Vec::from_iter(estimate.remarks().into_iter().filter(|remark| !is_told(remark)));
    remarks.into_iter().for_each(|remark| verdict.add_remark(remark));
    if differs {
        verdict
            .add_remark(format!("judged as {}, because such runs count against the bound", format_value(judged, estimate.unit)));
    }
    if differs && claim.check().is_some() {
        (verdict.value, verdict.interval) = (estimate.statistics.value, estimate.statistics.interval);
    }
}

/// Whether an expectation or a named measure of the plan takes `duration` for the length of a run.
pub(crate) fn uses_duration(plan: &Plan) -> bool {
    let mut bounded = plan.expectations.iter().filter_map(|expectation| Measure::of_expectation(expectation, None));
    bounded.any(|measure| measure.uses_duration) || plan.derived_metrics.iter().any(|derived| derived.formula.uses_duration())
}
