//! What the declaration of a shared metric says beyond its unit. A protocol cannot declare traits for its own metrics.

use super::common::{COMMON_TRAITS, LEADER_TRAITS};
use super::headlines::HEADLINE_TRAITS;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Trait {
    /// It counts messages, bytes or work of disks.
    Cost,
    /// The same for messages and bytes alone.
    Traffic,
    /// It is a latency of the slowest few operations.
    Tail,
    /// Without this or [`Trait::Neutral`], lower is better.
    HigherIsBetter,
    Neutral,
    /// A missing value means that the event did not happen before the run ended.
    Censored,
    InEveryRun,
    PerSecond,
    /// It is a rate of operations.
    OfOperations,
    /// It says when or how far the replicas agreed.
    Convergence,
    /// It describes the end of the run, and so is premature while the replicas still converge.
    AtEnd,
    /// It has the horizon [`Rest`](super::Horizon::Rest).
    UntilRest,
    /// It covers only the measurement window.
    InWindow,
    /// A statistic of the latencies of all operations.
    OperationLatency,
    /// It covers only reads or only writes.
    OneAccess,
    /// A short report omits it if it is zero or missing.
    Minor,
    MinorIfMissing,
}

pub(super) type Declared = (&'static str, &'static [Trait]);

/// The functions that select messages or writes, as in `messages(kind = append)`.
const FUNCTIONS: [Declared; 3] = [
    ("messages", &[Trait::Cost, Trait::Traffic, Trait::InEveryRun]),
    ("bytes", &[Trait::Cost, Trait::Traffic, Trait::InEveryRun]),
    ("forced_writes", &[Trait::Cost, Trait::Neutral]),
];

/// Those of [`super::EXTREME_LATENCIES`].
const EXTREME_LATENCY_TRAITS: &[Declared] = &[
    ("op.latency_min", &[Trait::OperationLatency, Trait::UntilRest]),
    ("window.latency_min", &[Trait::InWindow]),
    ("window.latency_max", &[Trait::InWindow, Trait::Tail]),
];

/// `None` unless all protocols share the metric.
pub(super) fn traits_of(metric: &str) -> Option<&'static [Trait]> {
    let find = |list: &[Declared], name| list.iter().find(|(known, _)| *known == name).map(|(_, traits)| *traits);
    match metric.split_once('(') {
        Some((function, _)) => find(&FUNCTIONS, function),
        None => [COMMON_TRAITS, LEADER_TRAITS, HEADLINE_TRAITS, EXTREME_LATENCY_TRAITS]
            .into_iter()
            .find_map(|list| find(list, metric)),
    }
}

impl Trait {
    pub fn is_of(self, metric: &str) -> bool {
        traits_of(metric)
            .map_or_else(|| self.is_in_name(metric), |traits| traits.contains(&self) && !self.is_denied_by_name(metric))
    }
}

/// Declares a list of metrics and a list of their traits. Each entry is its traits, and then a constructor of `MetricInfo`.
macro_rules! declare {
    ($(#[$doc:meta])* $metrics:ident, $traits:ident: $([$($trait:ident),*] $constructor:ident $arguments:tt,)*) => {
        $(#[$doc])*
        pub const $metrics: &[MetricInfo] = &[$(MetricInfo::$constructor $arguments),*];
        pub(super) const $traits: &[super::traits::Declared] =
            &[$(((MetricInfo::$constructor $arguments).name, &[$(super::Trait::$trait),*])),*];
    };
}

pub(super) use declare;
