//! What a plan has gained since its release. A setting that the engine reads belongs in its `Settings` instead.

use super::{DataFiles, FaultRanges, Memo, SetAside, SharedBandwidths};
use crate::expect::{DerivedMetric, Expectation, NamedMeasure, Proviso, RelativeBound};
use quorate_harness::options::schemas::Schema;

/// The further fields of a [`Plan`](super::Plan). The default describes a plan that a program has built itself.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Additions {
    /// The comparisons that bound these runs.
    pub relative_bounds: Vec<RelativeBound>,
    /// The names of the entries of `[expect]` that name a case.
    pub(crate) comparisons_of_cases: Vec<String>,
    /// Whether a comparison needs the latencies of all operations.
    pub(crate) compares_latencies: bool,
    /// The entries of `[measures]`.
    pub measures: Vec<NamedMeasure>,
    /// By the name of the expectation, whether it applies or not.
    pub provisos: Vec<(String, Proviso)>,
    /// The entries of `[expect]` that do not apply, in file order.
    pub set_aside: Vec<SetAside>,
    /// The entries of `slices` that each run computes from its other metrics.
    pub derived_metrics: Vec<DerivedMetric>,
    /// The expectations whose bounds use a drawn key, with the written value. [`Plan::expectations`](super::Plan) has them as
    /// conditions, which each seed evaluates with its own value.
    pub(crate) drawn_bounds: Vec<Expectation>,
    pub data_files: DataFiles,
    pub shared_bandwidths: SharedBandwidths,
    pub(crate) schema: Schema,
    /// The entries of `[inputs]`. They describe one file, so a plan is written without them.
    pub inputs: Vec<(String, String)>,
    /// `ci.points`, which is 0 unless the scenario is graded.
    pub points: u32,
    /// Whether `[ci]` omits `seeds`, so that the gate or a statistic may choose their number.
    pub has_default_seeds: bool,
    /// Whether the plan is one seed of a scenario with `draw`.
    pub is_drawn: bool,
    /// `judge-histories = false`.
    pub only_measures: bool,
    pub(crate) fault_ranges: Option<FaultRanges>,
    /// What the seeds of a scenario with `draw` share.
    pub(crate) draw_template: Memo,
    /// Enabled in the plan of one seed, whose draws are validated with the faults that its run needs again.
    pub(crate) nemesis_faults: Memo,
}
