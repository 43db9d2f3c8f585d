//! Validates the membership changes and leadership transfers that a Raft scenario schedules, before the run. Validation is
//! skipped if clients also add or remove members at random, because the membership is then unknown in advance.

use super::config::MemberNodes;
use super::options;
use crate::registry::{ClientOperation, Job, JobError};
use quorate_engine::NodeId;
use quorate_engine::workload::AdminCommand;

/// Replays the scheduled admin commands on the initial membership. Fails at the first impossible command.
pub(super) fn validate(job: &Job<'_>) -> Result<(), JobError> {
    let options = options::options(job).map_err(JobError::Options)?;
    // A population is a group of clients; `mix` holds the weights of its random operations.
    if job.setup.populations.iter().any(|population| population.mix.joins + population.mix.leaves > 0) {
        return Ok(());
    }
    let mut members = MemberNodes::from_configuration(&options.initial_members);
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
                let member_list = voters.iter().chain(learners).map(NodeId::to_string).collect::<Vec<_>>().join(", ");
                return Err(format!("cannot remove {node}, which is not a member at that time; the members are {member_list}"));
            }
        }
        AdminCommand::TransferLeadership(target) if !voters.contains(target) => {
            let voter_list = voters.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ");
            return Err(format!(
                "cannot transfer leadership to {target}, which is not a voter at that time; the voters are {voter_list}"
            ));
        }
        _ => {}
    }
    let old_voter_count = voters.len();
    members.apply(change);
    let new_voter_count = members.voters.len();
    if new_voter_count < voters_min.min(old_voter_count) {
        return Err(format!(
            "this change would reduce the voters to {new_voter_count}, but voters-min is {voters_min}; remove fewer servers"
        ));
    }
    Ok(())
}
