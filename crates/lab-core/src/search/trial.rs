//! A trial is one setting of the varied keys, with its runs on consecutive seeds.

use super::SearchError;
use super::runner::Runner;
use quorate_run::estimate::Measure;
use quorate_run::judge::{Judgement, NO_IO, RunSet};
use quorate_run::value::RunRow;
use quorate_run::value::Unanswered;
use quorate_scenario::expect::{Claim, Comparison, StoppingRule, VerdictStatus};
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
    /// The reason why the scenario is invalid or cannot run.
    pub(super) invalid: Option<String>,
    pub(super) judgement: Judgement,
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
        let failed = || Judgement { verdict: VerdictStatus::Failed, seeds: self.runs.len() as u64, ..Judgement::default() };
        let judgement = self.plan.as_ref().map_or_else(|_| failed(), |plan| judge(plan, &self.runs));
        let judgement = Judgement { first_seed: self.first_seed, ..judgement };
        TrialReport { setting: self.setting.clone(), invalid: self.plan.as_ref().err().cloned(), judgement }
    }
}

/// Judges consecutive runs as `quorate run --seeds` does.
pub(super) fn judge(plan: &Plan, runs: &[RunRow]) -> Judgement {
    RunSet::in_memory(&plan.expectations, None, runs).judge(StoppingRule::FixedSample, false).expect(NO_IO)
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
