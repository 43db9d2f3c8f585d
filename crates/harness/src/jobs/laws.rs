//! The result of testing the laws of a replicated data type.

#![warn(missing_docs)]

/// The result of testing the laws of a data type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Laws {
    /// A description of the histories on which the laws were tested.
    pub tried: String,
    /// One entry per law.
    pub laws: Vec<Law>,
    /// The replication methods (by states, deltas or operations), and whether each works without coordination.
    pub ways: Vec<Way>,
    /// Whether the type satisfies all laws required for convergence without coordination.
    pub coordination_free: bool,
    /// The conclusion in one or two sentences.
    pub meaning: String,
}

/// The result for one law.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Law {
    /// The law's name.
    pub name: &'static str,
    /// What the law states.
    pub summary: &'static str,
    /// Whether the law is mandatory. Optional laws only enable cheaper replication.
    pub required: bool,
    /// Whether no counterexample was found.
    pub holds: bool,
    /// The number of test cases.
    pub tried: u64,
    /// The number of histories tested.
    pub histories: u64,
    /// The first counterexample; short histories are tested first.
    pub counterexample: Option<String>,
}

/// A replication method for a data type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Way {
    /// What replicas send: states, deltas or operations.
    pub sends: &'static str,
    /// Whether replicas converge without coordination.
    pub works: bool,
    /// The network faults that this method tolerates or, if it does not work, the reason why replicas may diverge.
    pub network: String,
}
