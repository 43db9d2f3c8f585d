//! [`Scope`] is exhaustive, so its parameters carry the scenario's duration.

use crate::expect::Scope;
use quorate_engine::time::Nanos;

impl Scope<'_> {
    pub(crate) fn with_duration(self, duration: Nanos) -> Self {
        self.parameters.duration.set(Some(duration));
        self
    }

    /// `None` in a scope that a program has built itself.
    pub(crate) fn duration(&self) -> Option<Nanos> {
        self.parameters.duration.get()
    }
}
