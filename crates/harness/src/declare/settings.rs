//! Refuses the settings of a scenario that a protocol cannot honour: the first leader, and the size of values.

use crate::jobs::job::Job;
use crate::jobs::options::OptionError;

/// The [`OptionError::field`] of errors about the first leader. It is a top-level key of scenarios, not an option.
pub const FIRST_LEADER: &str = "first-leader";

/// The [`OptionError::field`] of errors about the size of values. It is a path from the top level of a scenario.
pub const VALUE_SIZE: &str = "workload.value-size";

/// For protocols in which only the nodes `0..count` can lead. `role` names these nodes, such as "voters".
///
/// # Errors
/// If the scenario places the first leader on another node.
pub fn check_first_leader(job: &Job<'_>, count: u32, role: &str) -> Result<(), OptionError> {
    match job.setup.settings.first_leader {
        Some(node) if node.0 >= count => {
            let message = format!("node {} cannot lead; choose one of the {role}, which are the nodes 0..{count}", node.0);
            Err(OptionError { field: FIRST_LEADER, message })
        }
        _ => Ok(()),
    }
}

pub fn check(job: &Job<'_>, protocol: &str, leader_refusal: Option<&str>, counts_values: bool) -> Result<(), OptionError> {
    let settings = &job.setup.settings;
    if let (Some(_), Some(reason)) = (settings.first_leader, leader_refusal) {
        let message = format!("{protocol} cannot place its first leader, because {reason}; remove this key");
        return Err(OptionError { field: FIRST_LEADER, message });
    }
    if !settings.value_size.is_default() && !counts_values {
        let message = format!(
            "{protocol} with these options carries no values that can have a size, as those of registers and lists can; remove this key"
        );
        return Err(OptionError { field: VALUE_SIZE, message });
    }
    Ok(())
}
