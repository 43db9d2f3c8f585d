//! Planted mistakes, and their exemptions from the tests that a family shares.

#![warn(missing_docs)]

/// A planted mistake: a variant of a protocol with one deliberate bug.
#[derive(Clone, Copy, Debug)]
pub struct Variant {
    /// The name in scenario files: `variant = NAME`.
    pub name: &'static str,
    /// A description of the mistake.
    pub summary: &'static str,
    /// The check that must catch the mistake. For a mistake that only delays responses, this names a metric instead, and the
    /// scenario's bound on that metric must fail.
    pub caught_by: &'static str,
}

/// A test that every planted mistake of a family must fail, unless the mistake is exempt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum SharedTest {
    /// Simulations with the faults and workloads that all protocols face, and default options.
    Worlds,
    /// An exhaustive search of two updates on two nodes, up to eight steps.
    Search,
}

/// States why a shared test cannot expose a planted mistake. `#[exempt]` on the mistake declares it.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Exemption {
    /// The mistake.
    pub variant: Variant,
    /// The test that cannot expose it.
    pub test: SharedTest,
    /// What the mistake needs, and the test lacks.
    pub reason: &'static str,
    /// The protocols to which the exemption is limited. If empty, it applies to all that have the mistake.
    pub only: &'static [&'static str],
}

impl Exemption {
    /// The derive calls this for each `#[exempt]`.
    pub const fn new(variant: Variant, test: SharedTest, reason: &'static str, only: &'static [&'static str]) -> Exemption {
        Exemption { variant, test, reason, only }
    }
}
