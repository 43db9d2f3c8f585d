//! What the compact result of a run has gained beside its released fields.

use quorate_harness::judge::Finding;

/// The further fields of a `SeedResult`. Tables and searches keep one for each run, so it must stay small.
#[derive(Clone, Default, Debug)]
pub(crate) struct SeedAdditions {
    /// May leave out the checks that held.
    pub(crate) findings: Vec<Finding>,
}
