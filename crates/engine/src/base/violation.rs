//! A violated property, with its evidence.

#![warn(missing_docs)]

use crate::base::id::NodeId;
use crate::base::time::Time;
use std::fmt::Debug;

/// A property that was violated.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct PropertyViolation {
    /// The name of the check.
    pub property: &'static str,
    /// A human-readable account of the facts that prove the violation.
    pub evidence: String,
}

/// A violation, with the event at which it was found.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Violation {
    /// The time of the event.
    pub at: Time,
    /// The node whose fact or update caused the violation.
    pub node: NodeId,
    /// The violated property and the evidence.
    pub broken: PropertyViolation,
}
