//! Validates scheduled membership changes and leadership transfers before a run. Validation is skipped if clients also make
//! random changes, because the membership is then unknown in advance.

use super::config::MemberNodes;
use super::options;
use crate::registry::{ClientOperation, Job, JobError};
use quorate_engine::NodeId;
use quorate_engine::workload::AdminCommand;

/// Applies the membership changes of a job in order, starting with the initial members. Fails at the first impossible change.
pub(super) fn validate(job: &Job<'_>) -> Result<(), JobError> {
    let options = options::options(job).map_err(JobError::Options)?;
    if job.setup.populations.iter().any(|population| population.mix.joins + population.mix.leaves > 0) {
        return Ok(());
    }
    let mut members = MemberNodes::of(&options.initial_members);
    for (index, scheduled) in job.workload.iter().enumerate() {
        if let ClientOperation::Administer(change) = &scheduled.ask {
            apply_change(&mut members, change, options.voters_min).map_err(|reason| JobError::Workload(index, reason))?;
        }
    }
    Ok(())
}

/// Applies a change to `members`. The error explains to the user why the change is impossible.
fn apply_change(members: &mut MemberNodes, change: &AdminCommand, voters_min: usize) -> Result<(), String> {
    let MemberNodes { voters, learners } = &*members;
    match change {
        AdminCommand::RemoveMembers(nodes) => {
            if let Some(node) = nodes.iter().find(|node| !voters.contains(node) && !learners.contains(node)) {
                let members = voters.iter().chain(learners).map(NodeId::to_string).collect::<Vec<_>>().join(", ");
                return Err(format!("cannot remove {node}, which is not a member at that time; the members are {members}"));
            }
        }
        AdminCommand::TransferLeadership(target) if !voters.contains(target) => {
            let voters = voters.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ");
            return Err(format!(
                "cannot transfer leadership to {target}, which is not a voter at that time; the voters are {voters}"
            ));
        }
        _ => {}
    }
    let voters_before = voters.len();
    members.apply(change);
    let voters_after = members.voters.len();
    if voters_after < voters_min.min(voters_before) {
        return Err(format!(
            "this change would reduce the voters to {voters_after}, but voters-min is {voters_min}; remove fewer servers"
        ));
    }
    Ok(())
}
