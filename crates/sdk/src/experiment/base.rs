//! The base of `check --against`: a stored result, or a scenario that runs with the same seeds and varied keys.

use super::Experiment;
use super::coverage::Removal;
use super::growing_sweep::GrowingSweep;
use crate::flags::CheckFlags;
use crate::loading::Loader;
use crate::sweeps::request::{SweepRequest, key_of};
use crate::sweeps::stored_result::{Row, StoredResult};
use crate::sweeps::{plan_sweep, varied_set_args};
use crate::terminal::CliError;
use quorate_lab_core::compare::looks::Looks;
use quorate_lab_core::sweep::{Axis, Manifest, Sweep};
use quorate_scenario::expect::NamedMeasure;
use quorate_scenario::text::short_keys::stands_for;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const DEFAULT_MARGIN: f64 = 0.1;

pub(super) struct Base {
    pub(super) path: PathBuf,
    /// Whether it was found in a folder of bases, and not named by the user.
    pub(super) is_looked_up: bool,
    pub(super) margin: f64,
    pub(super) looks: Looks,
    /// The varied settings of each point.
    pub(super) points: Vec<Vec<String>>,
    /// The cases and varied values that only the base has.
    pub(super) removed_values: Vec<Removal>,
    source: Source,
}

enum Source {
    Stored(StoredResult),
    Scenario(Box<SweepRequest>, Arc<Sweep>),
}

/// The runs of a base so far.
pub(super) struct BaseRuns<'b> {
    base: &'b Base,
    /// `None` if no further seed can run.
    sweep: Option<GrowingSweep<'b>>,
    result: Option<StoredResult>,
}

impl BaseRuns<'_> {
    pub(super) fn can_grow_to(&self, seeds: u64) -> bool {
        self.sweep.is_some() && self.result.as_ref().is_none_or(|result| result.seeds().1 < seeds)
    }

    /// Runs the missing seeds of a scenario. A stored result has all its seeds, and a scenario that hangs has only that run.
    pub(super) fn up_to(&mut self, seeds: u64) -> Result<&StoredResult, CliError> {
        if let Some(mut sweep) = self.sweep.take_if(|_| self.result.as_ref().is_none_or(|result| result.seeds().1 < seeds)) {
            match sweep.run(seeds, None, super::is_endless)? {
                Ok(results) => (self.sweep, self.result) = (Some(sweep), Some(StoredResult::Sweep(Box::new(results)))),
                Err(halt) => {
                    let (rows, columns, values) = (vec![Row::of_run(*halt.run)], Vec::new(), Vec::new());
                    self.result =
                        Some(StoredResult::Runs { report: PathBuf::new(), rows, columns, declared: Vec::new(), values });
                }
            }
        }
        match &self.base.source {
            Source::Stored(stored) => Ok(stored),
            Source::Scenario(..) => Ok(self.result.as_ref().expect("the scenario has run")),
        }
    }
}

fn points_of(manifest: &Manifest) -> Vec<Vec<String>> {
    (0..manifest.points()).map(|point| varied_set_args(manifest, point)).collect()
}

fn is_free(key: &str, set: &[String], vary: &[String]) -> bool {
    set.iter().chain(vary).all(|flag| !stands_for(key_of(flag), key))
}

impl Experiment {
    pub(super) fn plan_against(
        loader: &Loader,
        request: SweepRequest,
        path: &Path,
        flags: &CheckFlags,
    ) -> Result<Experiment, CliError> {
        let stored = StoredResult::is_at(path).then(|| StoredResult::open(loader, path)).transpose()?;
        let axes = match &stored {
            Some(StoredResult::Runs { .. }) => Vec::new(),
            Some(StoredResult::Sweep(results)) => results.manifest.axes.clone(),
            None => SweepRequest::read(path, &[], &[], &[])?.grid(&[])?,
        };
        let stops_early = request.vary.is_empty() && flags.columns.is_empty() && !flags.all;
        let mut experiment = Experiment::plan(loader, request)?;
        experiment.own_seeds.is_sequential = stops_early;
        experiment.own_seeds.may_grow = stops_early && flags.seeds.is_none();
        if let Some(stored) = &stored {
            experiment = experiment.following(loader, &axes, stored.seeds().0)?;
        }
        let mut removed_values = Vec::new();
        // A flag chooses among the values of a key, and removes none.
        for Axis { key, values, .. } in axes.iter().filter(|axis| is_free(&axis.key, &flags.set, &flags.vary)) {
            let own = &experiment.sweep.manifest.axes;
            let is_gone = |value: &&String| own.iter().all(|axis| axis.key != *key || !axis.values.contains(value));
            removed_values.extend(values.iter().filter(is_gone).map(|value| Removal::of_value(key, value)));
        }
        let source = stored.map_or_else(|| experiment.plan_base(loader, path), |stored| Ok(Source::Stored(stored)))?;
        let points = match &source {
            Source::Stored(StoredResult::Runs { .. }) => vec![Vec::new()],
            Source::Stored(StoredResult::Sweep(results)) => points_of(&results.manifest),
            Source::Scenario(_, sweep) => points_of(&sweep.manifest),
        };
        let base = Base {
            path: path.to_path_buf(),
            is_looked_up: flags.against.as_deref() != Some(path),
            margin: flags.margin.unwrap_or(DEFAULT_MARGIN),
            looks: Looks::new(&experiment.sweep.plans()[0], experiment.request.seeds, flags.all),
            points,
            removed_values,
            source,
        };
        Ok(Experiment { base: Some(base), ..experiment })
    }

    /// A stored result brings its first seed, and the keys that only it varies. The scenario's own runs must then still pass.
    fn following(self, loader: &Loader, axes: &[Axis], first_seed: u64) -> Result<Experiment, CliError> {
        let brought = axes.iter().filter(|axis| !axis.is_named() && is_free(&axis.key, &self.request.set, &self.request.vary));
        let vary = Vec::from_iter(brought.map(Axis::text).chain(self.request.vary.iter().cloned()));
        if vary == self.request.vary && first_seed == self.sweep.manifest.first_seed {
            return Ok(self);
        }
        let following = Experiment::plan(loader, SweepRequest { vary, seed: Some(first_seed), ..self.request.clone() })?;
        Ok(Experiment { alone: Some(Box::new(self)), ..following })
    }

    /// Other cases can share one base, but five nodes must not be compared with three.
    /// Returns the reason if no point can be compared.
    pub(super) fn mismatch_of_grids(&self) -> Option<String> {
        let base = self.base.as_ref()?;
        let (manifest, first) = (&self.sweep.manifest, &base.points[0]);
        if let Some(axis) = manifest.axes.iter().find(|axis| !axis.is_named() && first.iter().all(|set| key_of(set) != axis.key))
        {
            return Some(format!("the base does not vary {}; store it with --vary {}", axis.key, axis.text()));
        }
        let lacks_counterpart = |point: &Vec<String>| base.counterpart(&[&self.request.set[..], point].concat()).is_none();
        if base.removed_values.is_empty() && points_of(manifest).iter().all(lacks_counterpart) {
            let advice = "give both the same cases and --vary, or take one point of the base with --set";
            return Some(format!("the base has only other points, such as {}; {advice}", first.join(" ")));
        }
        None
    }

    /// The base runs as it is written, apart from the grid and the measures that the comparisons name.
    fn plan_base(&self, loader: &Loader, path: &Path) -> Result<Source, CliError> {
        let mut request = SweepRequest::read(path, &[], &[], &[])?;
        let is_value_of =
            |axis: &str, set: &str| key_of(axis) == key_of(set) && request.chooses_cases(axis) == request.chooses_cases(set);
        let pins_grid = |set: &&String| request.vary.iter().any(|axis| is_value_of(axis, set));
        request.set = self.request.set.iter().filter(pins_grid).cloned().collect();
        let is_open = |axis: &&String| request.chooses_cases(axis) && request.set.iter().all(|set| key_of(set) != key_of(axis));
        let plain_axes = self.request.vary.iter().filter(|axis| !self.request.chooses_cases(axis));
        request.vary = plain_axes.chain(request.vary.iter().filter(is_open)).cloned().collect();
        (request.seed, request.seeds) = (Some(self.sweep.manifest.first_seed), Some(self.sweep.manifest.seeds));
        let mut measures: Vec<String> = Vec::new();
        for bound in
            self.sweep.plans().iter().flat_map(|plan| &plan.relative_bounds).filter(|bound| bound.reference_case.is_none())
        {
            if !measures.contains(&bound.reference_measure) {
                measures.push(bound.reference_measure.clone());
            }
        }
        // A named measure can use only those above it.
        let mut texts = measures.join(" ");
        for NamedMeasure { name, text, .. } in self.sweep.plans()[0].measures.iter().rev() {
            if texts.contains(name) {
                request.set.insert(0, format!("measures.{name}={text}"));
                texts += text;
            }
        }
        let sweep = plan_sweep(loader, &request, &measures)?;
        Ok(Source::Scenario(Box::new(request), Arc::new(sweep)))
    }
}

impl Base {
    /// The number of seeds of a stored result; `None` for a scenario.
    pub(super) fn stored_seeds(&self) -> Option<u64> {
        match &self.source {
            Source::Stored(stored) => Some(stored.seeds().1),
            Source::Scenario(..) => None,
        }
    }

    pub(super) fn within_stored_seeds(&self, seeds: u64) -> u64 {
        self.stored_seeds().map_or(seeds, |stored| stored.min(seeds))
    }

    pub(super) fn runs<'b>(&'b self, loader: &'b Loader, threads: Option<u16>) -> BaseRuns<'b> {
        let sweep = match &self.source {
            Source::Stored(_) => None,
            Source::Scenario(request, sweep) => Some(GrowingSweep::new(loader, request, sweep, threads)),
        };
        BaseRuns { base: self, sweep, result: None }
    }

    /// The point whose settings are all among `sets`.
    pub(super) fn counterpart(&self, sets: &[String]) -> Option<String> {
        self.points.iter().find(|point| point.iter().all(|set| sets.contains(set))).map(|point| point.join(" "))
    }
}
