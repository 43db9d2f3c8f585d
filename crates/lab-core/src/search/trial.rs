//! A trial is one setting of the varied keys, with its runs on consecutive seeds.

use super::SearchError;
use super::runner::Runner;
use quorate_run::measure::{Caveats, Estimate, Measure, RunRow};
use quorate_run::run::{Judgement, NO_IO, RunSet, Unanswered, has_only_rate_expectations};
use quorate_scenario::expect::{Claim, Comparison, Expectation, ExpectationVerdict, StoppingRule, VerdictStatus};
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::{Latencies, LatencyScope};
use quorate_scenario::text::Override;

pub(super) struct Trial {
    pub(super) setting: Vec<Override>,
    /// The scenario, or the reason why it is invalid or cannot run.
    pub(super) plan: Result<Plan, String>,
    /// What is minimised or maximised, if anything.
    pub(super) measure: Option<Measure>,
    pub(super) first_seed: u64,
    /// In seed order, with only the values that the expectations and the measure need.
    pub(super) runs: Vec<RunRow>,
}

/// What a report shows of a trial.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct TrialReport {
    pub(super) setting: Vec<Override>,
    pub(super) first_seed: u64,
    pub(super) seeds: u64,
    pub(super) verdict: VerdictStatus,
    /// The reason why the scenario is invalid or cannot run.
    pub(super) invalid: Option<String>,
    /// The expectations, then the other checks that did not hold.
    pub(super) findings: Vec<(Expectation, ExpectationVerdict)>,
    /// The values that the expectations bound.
    pub(super) estimates: Vec<Option<Estimate>>,
    pub(super) caveats: Caveats,
}

impl Trial {
    pub(super) fn new(setting: Vec<Override>, first_seed: u64, simulator: &dyn Runner) -> Trial {
        Trial { plan: simulator.load(&setting).map(Plan::ignoring_changes), setting, measure: None, first_seed, runs: Vec::new() }
    }

    /// Lets the point estimates decide the expectations. A search accounts for chance itself.
    pub(super) fn without_confidence(mut self) -> Trial {
        for expectation in self.plan.iter_mut().flat_map(|plan| &mut plan.expectations) {
            if let Claim::Compare(Comparison { confidence, .. }) = &mut expectation.claim {
                *confidence = None;
            }
        }
        self
    }

    /// The number of runs that are missing to have `seeds`.
    pub(super) fn runs_missing(&self, seeds: u64) -> u64 {
        if self.plan.is_ok() { seeds.saturating_sub(self.runs.len() as u64) } else { 0 }
    }

    fn add_run(&mut self, mut run: RunRow) {
        let Ok(plan) = &self.plan else { return };
        let mut needed = self.measure.as_ref().map_or_else(Vec::new, Measure::metric_names);
        needed.extend([LatencyScope::Run, LatencyScope::Window].into_iter().flat_map(Unanswered::metrics_of));
        let bounded = plan.expectations.iter().flat_map(|expectation| expectation.claim.inputs());
        needed.extend(bounded.filter_map(|metric| metric.source_name()));
        run.metrics.retain(|(name, _)| needed.contains(name));
        run.metrics.shrink_to_fit();
        let pools_latencies = plan.expectations.iter().any(|expectation| expectation.claim.pools_latencies());
        if !pools_latencies && self.measure.as_ref().and_then(|measure| measure.latency_scope).is_none() {
            run.latencies = Latencies::default();
        }
        self.runs.push(run);
    }

    pub(super) fn report(&self) -> TrialReport {
        let (setting, first_seed, seeds) = (self.setting.clone(), self.first_seed, self.runs.len() as u64);
        let (invalid, findings, estimates, caveats) = Default::default();
        let mut report =
            TrialReport { setting, first_seed, seeds, verdict: VerdictStatus::Failed, invalid, findings, estimates, caveats };
        let plan = match &self.plan {
            Ok(plan) => plan,
            Err(reason) => return TrialReport { invalid: Some(reason.clone()), ..report },
        };
        let judgement = judge(plan, &self.runs);
        report.findings = plan.expectations.iter().cloned().zip(judgement.expectations).collect();
        for check in judgement.checks.iter().filter(|check| check.standing != VerdictStatus::Held) {
            if plan.expectations.iter().all(|expectation| expectation.claim != Claim::Check(check.name)) {
                report.findings.push(check.to_expectation(first_seed, seeds));
            }
        }
        TrialReport { verdict: judgement.verdict, estimates: judgement.estimates, caveats: judgement.caveats, ..report }
    }
}

/// Judges consecutive runs as `quorate run --seeds` does.
pub(super) fn judge(plan: &Plan, runs: &[RunRow]) -> Judgement {
    let mut judgement = RunSet::in_memory(&plan.expectations, None, runs).judge(StoppingRule::FixedSample, false).expect(NO_IO);
    judgement.checks.retain(|check| !has_only_rate_expectations(&plan.expectations, check.name));
    judgement
}

/// Runs further seeds, in one batch, until each of the chosen trials has `seeds`. Returns the number of runs. A trial with a run
/// that cannot finish becomes invalid.
pub(super) fn extend(trials: &mut [Trial], chosen: &[usize], seeds: u64, simulator: &dyn Runner) -> Result<u64, SearchError> {
    let (mut owners, mut jobs) = (Vec::new(), Vec::new());
    for &index in chosen {
        let Trial { plan: Ok(plan), first_seed, runs, .. } = &trials[index] else { continue };
        for seed in first_seed + runs.len() as u64..first_seed + seeds {
            owners.push((index, seed));
            jobs.push((plan, seed));
        }
    }
    let results = simulator.run(&jobs);
    for (&(index, seed), result) in owners.iter().zip(results) {
        let trial = &mut trials[index];
        match result {
            Ok(run) => trial.add_run(run),
            Err(failure) if failure.is_panic => return Err(SearchError::Panic(trial.setting.clone(), seed, failure)),
            Err(failure) if trial.plan.is_ok() => trial.plan = Err(format!("seed {seed}: {failure}")),
            Err(_) => {}
        }
    }
    Ok(owners.len() as u64)
}
