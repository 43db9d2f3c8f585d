//! Decides whether a drawn scenario may stand in for the written one.

use super::bounds::has_same_claims;
use crate::expect::Expectation;
use crate::launch::{validate_options, validation_setup};
use crate::plan::Plan;
use quorate_engine::setup::Setup;
use quorate_harness::job::Job;
use quorate_harness::options::{OptionRules, Promise, Values};

/// What the written scenario gets from its protocol in one seed.
pub(super) struct Admission<'p> {
    written: &'p Plan,
    drawn_bounds: &'p [Expectation],
    pub(super) seed: u64,
    pub(super) setup: Setup,
    rules: &'p OptionRules,
    /// For each promise and then for each caution, whether a drawn scenario has to satisfy it.
    required: Vec<bool>,
}

impl<'p> Admission<'p> {
    pub(super) fn new(written: &'p Plan, drawn_bounds: &'p [Expectation], seed: u64) -> Admission<'p> {
        assert!(written.drawn.is_empty(), "the seed must have chosen its options");
        let rules = written.protocol.rules();
        let setup = written.setup(seed);
        let mut required = satisfied(rules, written, &written.job(&setup, &written.options));
        for (is_required, promise) in required.iter_mut().zip(rules.promises()) {
            *is_required &= concerns(promise, written);
        }
        Admission { written, drawn_bounds, seed, setup, rules, required }
    }

    /// Returns the scenario with its setup, or `None` if it is refused.
    pub(super) fn admit(&self, mut drawn: Plan) -> Option<(Plan, Setup)> {
        drawn.nemesis_faults = self.written.nemesis_faults.clone();
        // All seeds have the same metrics and expectations, so a value must change neither the filter of a named measure, nor
        // whether an expectation applies.
        let has_same_metrics = drawn.derived_metrics.iter().all(|derived| self.written.slices.contains(&derived.metric));
        let is_comparable = has_same_metrics && has_same_claims(self.written, &drawn, self.drawn_bounds);
        let setup = is_comparable.then(|| drawn.setup(self.seed))?;
        self.trial(&drawn, &setup).admits(&drawn.options).then_some((drawn, setup))
    }

    /// `setup` is that of the plan for the seed.
    pub(super) fn trial<'a>(&'a self, plan: &'a Plan, setup: &'a Setup) -> Trial<'a> {
        Trial { admission: self, plan, validation: validation_setup(plan, self.seed), setup }
    }

    /// Undoes those of the drawn options that have no effect, so that a recorded run gets no warning of them. Returns their paths.
    pub(super) fn undo_idle_options(&self, drawn: &mut Plan, setup: &Setup, mut paths: Vec<&'static str>) -> Vec<&'static str> {
        if paths.is_empty() {
            return paths;
        }
        let idle = self.rules.idle_options(drawn.protocol.options, &drawn.job(setup, &drawn.options));
        paths.retain(|path| idle.iter().any(|option| option.path == *path));
        let mut options = drawn.options.clone();
        for path in &paths {
            match self.written.options.get(path) {
                Some(value) => options.set_value(path, value),
                None => options.remove(path),
            }
        }
        if paths.is_empty() || !self.trial(drawn, setup).admits(&options) {
            return Vec::new();
        }
        drawn.options = options;
        paths
    }
}

/// Tries options in one drawn scenario.
pub(super) struct Trial<'a> {
    admission: &'a Admission<'a>,
    plan: &'a Plan,
    setup: &'a Setup,
    validation: Setup,
}

impl Trial<'_> {
    pub(super) fn admits(&self, options: &Values) -> bool {
        let Trial { admission: Admission { rules, required, .. }, plan, setup, validation } = self;
        let keeps_promises = || {
            let satisfied = satisfied(rules, plan, &plan.job(setup, options));
            satisfied.iter().zip(required).all(|(is_met, is_required)| *is_met || !is_required)
        };
        // Starting a program takes as long as many runs. A panic is a finding, which the run will report.
        (plan.protocol.is_slow || validate_options(plan, validation, options).err().is_none_or(|failure| failure.is_panic))
            && keeps_promises()
    }
}

/// The promises of the protocol whose conditions the run with this seed does not meet. The plan must draw nothing.
pub fn broken_promises(plan: &Plan, seed: u64) -> Vec<Promise> {
    let rules = plan.protocol.rules();
    let promises = rules.promises().iter().zip(kept_promises(plan, seed));
    promises.filter(|(_, is_kept)| !is_kept).map(|(promise, _)| promise.clone()).collect()
}

/// For each promise of the protocol, whether the run with this seed meets its condition.
pub fn kept_promises(plan: &Plan, seed: u64) -> Vec<bool> {
    plan.protocol.rules().kept_promises(plan.protocol.options, &plan.job(&plan.setup(seed), &plan.options_of(seed)))
}

fn satisfied(rules: &OptionRules, plan: &Plan, job: &Job<'_>) -> Vec<bool> {
    let cautions = rules.cautions().iter().map(|caution| caution(job).is_none());
    rules.kept_promises(plan.protocol.options, job).into_iter().chain(cautions).collect()
}

/// Whether the scenario judges anything that depends on the promise.
fn concerns(promise: &Promise, plan: &Plan) -> bool {
    let is_judged = |subject: &&str| {
        let mut claims = plan.expectations.iter().map(|expectation| &expectation.claim);
        plan.protocol.checks.iter().any(|check| check.name == *subject)
            || claims
                .any(|claim| claim.check() == Some(*subject) || claim.inputs().iter().any(|metric| *metric.name == **subject))
    };
    promise.subjects.is_empty() || promise.subjects.iter().any(is_judged)
}
