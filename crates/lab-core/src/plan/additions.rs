//! What a plan has gained since its release. A setting that the engine reads belongs in its `Settings` instead.

use crate::expect::{DerivedMetric, NamedMeasure, RelativeBound};
use quorate_harness::internal::Schema;

/// The further fields of a [`Plan`](super::Plan). The default describes a plan that a program has built itself.
#[derive(Clone, PartialEq, Default, Debug)]
pub(crate) struct Additions {
    /// The comparisons that bound these runs.
    pub(crate) relative_bounds: Vec<RelativeBound>,
    /// The names of the entries of `[expect]` that name a case.
    pub(crate) comparisons_of_cases: Vec<String>,
    /// Whether a comparison needs the latencies of all operations.
    pub(crate) compares_latencies: bool,
    /// The entries of `[measures]`.
    pub(crate) measures: Vec<NamedMeasure>,
    /// The entries of `slices` that each run computes from its other metrics.
    pub(crate) derived_metrics: Vec<DerivedMetric>,
    pub(crate) schema: Schema,
}
