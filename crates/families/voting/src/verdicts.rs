//! Helpers for the checks and reports of all four protocols.

use quorate::options::Options;
use quorate::options::conditions::Scope;
use quorate_engine::NodeId;
use quorate_engine::fault::Fault;

pub(crate) const NO_LEADER: Option<&str> = Some("it has no leader");

/// A clause of an invariant. `flaw` completes the sentence "n1 sends MESSAGE to n2, but …".
pub(crate) fn ensure(holds: bool, flaw: impl std::fmt::Display) -> Result<(), String> {
    if holds { Ok(()) } else { Err(flaw.to_string()) }
}

/// Whether the options of a run meet a condition. Invalid options are refused elsewhere.
pub(crate) fn holds_for<T: Options>(scope: &Scope<'_>, condition: impl FnOnce(&T) -> bool) -> bool {
    T::from_job(scope.job).is_ok_and(|settings| condition(&settings))
}

/// Whether a planned fault makes the node byzantine.
pub(crate) fn is_planned_liar(scope: &Scope<'_>, node: NodeId) -> bool {
    let mut faults = scope.job.setup.faults.iter();
    faults.any(|scheduled| matches!(&scheduled.fault, Fault::Byzantine(nodes, _) if nodes.contains(node)))
}
