//! Lets the runs of a sweep measure the distributions of its figures, which would otherwise repeat them.

use super::distribution::PlannedDistribution;
use super::{is_by_key, runs};
use crate::flags::{PlotFlags, PlotKind};
use quorate_engine::collections::ChunkMap;
use quorate_engine::outcome::Digest;
use quorate_lab_core::figures::distribution::{Meters, RunReadings};
use quorate_lab_core::sweep::{RunObserver, Sweep};
use quorate_run::run::RunReport;
use quorate_run::value::RunNote;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

/// The readings stay in memory until the figure is drawn, so the figure of a larger sweep repeats the runs.
const ROWS_MAX: u64 = 20_000;

/// What a figure takes from a run.
pub(super) type Extract<T> = (T, Digest, Vec<RunNote>);

pub(super) type Readings = Result<RunReadings, String>;

/// The readings for one figure.
pub(crate) struct JoinedRuns {
    /// By point.
    meters: ChunkMap<u64, Meters>,
    /// By point and seed.
    extracts: Mutex<ChunkMap<(u64, u64), Extract<Readings>>>,
}

impl JoinedRuns {
    /// Makes the sweep fill the result. `None` unless the figure shows a distribution within runs.
    pub(crate) fn join(flags: &PlotFlags, sweep: &mut Sweep) -> Option<Arc<JoinedRuns>> {
        let axes = &sweep.manifest.axes;
        let is_distribution = matches!(flags.kind(), Some(PlotKind::Cdf | PlotKind::Latency | PlotKind::Percentiles));
        if !is_distribution || is_by_key(flags, axes) || sweep.manifest.rows() > ROWS_MAX {
            return None;
        }
        let points = Vec::from_iter(runs::choose_points(flags, axes, "").ok()?.into_iter().map(|(point, _)| point));
        let mut plans = Vec::from_iter(points.iter().map(|point| sweep.plans()[*point as usize].clone()));
        let meters = PlannedDistribution::new(flags, &mut plans).ok()?.meters_within_runs()?;
        let joined = Arc::new(JoinedRuns { meters: points.iter().copied().zip(meters).collect(), extracts: Mutex::default() });
        for (point, plan) in points.into_iter().zip(plans) {
            sweep.set_distributions(point, plan.distributions);
        }
        sweep.add_observer(joined.clone());
        Some(joined)
    }

    /// The extracts of these runs of a point, if the sweep has simulated them all.
    pub(super) fn take(&self, point: u64, first_seed: u64, count: u64) -> Option<Vec<Extract<Readings>>> {
        let mut extracts = self.extracts.lock().unwrap_or_else(PoisonError::into_inner);
        (0..count).map(|index| extracts.remove(&(point, first_seed + index))).collect()
    }
}

impl RunObserver for JoinedRuns {
    fn observe(&self, point: u64, run: &RunReport<'_>) {
        let Some(meters) = self.meters.get(&point) else { return };
        let extract = (meters.read(run, None), run.outcome.digest, run.run_caveats());
        self.extracts.lock().unwrap_or_else(PoisonError::into_inner).insert((point, run.seed), extract);
    }
}

impl fmt::Debug for JoinedRuns {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JoinedRuns")
    }
}
