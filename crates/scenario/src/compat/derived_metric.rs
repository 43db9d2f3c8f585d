//! A `Claim` can only bound a [`MetricRef`], and [`MetricSource`] has no variant for an expression. Released functions take a claim
//! without its plan, so the reference to a derived metric must lead to its [`Derivation`]. It holds a key to the table here, in the
//! place of a registered name.

use crate::expect::{Derivation, MetricRef, MetricSource};
use crate::metrics::Unit;
use quorate_engine::collections::ChunkMap;
use quorate_harness::hosted::intern;
use std::sync::{LazyLock, PoisonError, RwLock};

/// Begins each key. No name of a metric has it.
const KEY_START: &str = "= ";

/// Equal derivations have equal keys, so the table only saves work, and has no influence on results.
static DERIVATIONS: LazyLock<RwLock<ChunkMap<&'static str, &'static Derivation>>> = LazyLock::new(RwLock::default);

impl MetricRef {
    pub(crate) fn derived(name: &str, unit: Unit, derivation: Derivation) -> MetricRef {
        let key = intern(&format!("{KEY_START}{derivation:?}"));
        let mut table = DERIVATIONS.write().unwrap_or_else(PoisonError::into_inner);
        table.entry(key).or_insert_with(|| Box::leak(Box::new(derivation)));
        MetricRef { name: name.into(), unit, of: MetricSource::Metric(key) }
    }

    pub fn is_derived(&self) -> bool {
        matches!(self.of, MetricSource::Metric(source) if source.starts_with(KEY_START))
    }

    pub fn derivation(&self) -> Option<&'static Derivation> {
        let MetricSource::Metric(key) = self.of else { return None };
        self.is_derived().then(|| DERIVATIONS.read().unwrap_or_else(PoisonError::into_inner).get(key).copied())?
    }
}
