//! The base of `check --against`: a stored result, or a scenario that runs with the same seeds and varied keys.

use super::Experiment;
use super::growing_sweep::GrowingSweep;
use crate::flags::CheckFlags;
use crate::loading::Loader;
use crate::sweeps::request::{SweepRequest, key_of};
use crate::sweeps::stored_result::StoredResult;
use crate::sweeps::{plan_sweep, varied_set_args};
use crate::terminal::CliError;
use quorate_lab::internal::stands_for;
use quorate_lab::internal::{CASE, COMPARED_SEEDS_MIN, Looks, named_measures, relative_bounds};
use quorate_lab::sweep::{Manifest, Sweep};
use std::borrow::Cow;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub(super) const DEFAULT_MARGIN: f64 = 0.1;

pub(super) struct Base {
    pub(super) path: PathBuf,
    /// Whether it was found in a folder of bases, and not named by the user.
    pub(super) is_looked_up: bool,
    pub(super) margin: Option<f64>,
    /// `None` unless the scenario has the gate on headlines.
    pub(super) looks: Option<Looks>,
    /// The varied settings of each point.
    pub(super) points: Vec<Vec<String>>,
    source: Source,
}

enum Source {
    Stored(StoredResult),
    Scenario(Box<SweepRequest>, Arc<Sweep>),
}

pub(super) enum BaseRuns<'b> {
    Stored(&'b StoredResult),
    Growing(Box<GrowingSweep<'b>>),
}

impl<'b> BaseRuns<'b> {
    /// A stored result has all its seeds.
    pub(super) fn up_to(&mut self, seeds: u64) -> Result<Cow<'b, StoredResult>, CliError> {
        Ok(match self {
            BaseRuns::Stored(stored) => Cow::Borrowed(*stored),
            BaseRuns::Growing(sweep) => Cow::Owned(StoredResult::Sweep(Box::new(sweep.run(seeds, None)?))),
        })
    }
}

fn points_of(manifest: &Manifest) -> Vec<Vec<String>> {
    (0..manifest.points()).map(|point| varied_set_args(manifest, point)).collect()
}

impl Experiment {
    pub(super) fn plan_against(
        loader: &Loader,
        mut request: SweepRequest,
        path: &Path,
        flags: &CheckFlags,
    ) -> Result<Experiment, CliError> {
        let stored = StoredResult::is_at(path).then(|| StoredResult::open(loader, path)).transpose()?;
        request.seeds_min = COMPARED_SEEDS_MIN;
        if let Some(stored) = &stored {
            let (first, count) = stored.seeds();
            request.seed = Some(first);
            request.seeds_min = count;
            // A stored sweep brings its grid, unless the scenario has one.
            if let StoredResult::Sweep(results) = stored {
                let is_free =
                    |key: &str| key != CASE && request.set.iter().chain(&request.vary).all(|flag| !stands_for(key_of(flag), key));
                let axes: Vec<String> =
                    results.manifest.axes.iter().filter(|axis| is_free(&axis.key)).map(|axis| axis.text()).collect();
                request.vary.splice(0..0, axes);
            }
        }
        let experiment = Experiment::plan(loader, request)?;
        let source = match stored {
            Some(stored) => Source::Stored(stored),
            None => experiment.plan_base(loader, path)?,
        };
        let points = match &source {
            Source::Stored(StoredResult::Runs { .. }) => vec![Vec::new()],
            Source::Stored(StoredResult::Sweep(results)) => points_of(&results.manifest),
            Source::Scenario(_, sweep) => points_of(&sweep.manifest),
        };
        let looks = Looks::of_plan(&experiment.sweep.plans()[0], experiment.request.seeds);
        let looks = looks.map(|looks| if flags.all { Looks::once(looks.limit()) } else { looks });
        let is_looked_up = flags.against.as_deref() != Some(path);
        let base = Base { path: path.to_path_buf(), is_looked_up, margin: flags.margin, looks, points, source };
        Ok(Experiment { base: Some(base), ..experiment })
    }

    /// Other cases can share one base, but five nodes must not be compared with three.
    /// Returns the reason if no point can be compared.
    pub(super) fn mismatch_of_grids(&self) -> Option<String> {
        let base = self.base.as_ref()?;
        let (manifest, first) = (&self.sweep.manifest, &base.points[0]);
        if let Some(axis) = manifest.axes.iter().find(|axis| axis.key != CASE && first.iter().all(|set| key_of(set) != axis.key))
        {
            return Some(format!("the base does not vary {}; store it with --vary {}", axis.key, axis.text()));
        }
        if points_of(manifest).iter().all(|point| base.counterpart(&[&self.request.set[..], point].concat()).is_none()) {
            let advice = "give both the same cases and --vary, or take one point of the base with --set";
            return Some(format!("the base has only other points, such as {}; {advice}", first.join(" ")));
        }
        None
    }

    /// The base runs as it is written, apart from the grid and the measures that the comparisons name.
    fn plan_base(&self, loader: &Loader, path: &Path) -> Result<Source, CliError> {
        let mut request = SweepRequest::read(path, &[], &[], &[])?;
        let pins_grid = |set: &&String| request.vary.iter().any(|axis| key_of(axis) == key_of(set));
        request.set = self.request.set.iter().filter(pins_grid).cloned().collect();
        request.vary.retain(|axis| key_of(axis) == CASE && request.set.iter().all(|set| key_of(set) != CASE));
        request.vary.splice(0..0, self.request.vary.iter().filter(|axis| key_of(axis) != CASE).cloned());
        (request.seed, request.seeds) = (Some(self.sweep.manifest.first_seed), Some(self.sweep.manifest.seeds));
        let mut measures: Vec<String> = Vec::new();
        for bound in self.sweep.plans().iter().flat_map(relative_bounds).filter(|bound| bound.reference_case.is_none()) {
            if !measures.contains(&bound.reference_measure) {
                measures.push(bound.reference_measure.clone());
            }
        }
        // A named measure can use only those above it.
        let mut texts = measures.join(" ");
        for (name, text) in named_measures(&self.sweep.plans()[0]).into_iter().rev() {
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

    pub(super) fn runs<'b>(&'b self, loader: &'b Loader, threads: Option<u16>) -> BaseRuns<'b> {
        match &self.source {
            Source::Stored(stored) => BaseRuns::Stored(stored),
            Source::Scenario(request, sweep) => BaseRuns::Growing(Box::new(GrowingSweep::new(loader, request, sweep, threads))),
        }
    }

    /// The point whose settings are all among `sets`.
    pub(super) fn counterpart(&self, sets: &[String]) -> Option<String> {
        self.points.iter().find(|point| point.iter().all(|set| sets.contains(set))).map(|point| point.join(" "))
    }
}
