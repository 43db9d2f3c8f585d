//! Validates the membership changes that a Raft scenario schedules. Any command may be refused or lost, so the membership at a
//! given time is unknown before the run. Only a command that leaves no voter whatever happened before it is rejected.

use super::config::MemberNodes;
use super::options;
use quorate::job::{ClientOperation, Job, JobError};
use quorate_engine::workload::AdminCommand;

pub(super) fn validate(job: &Job<'_>) -> Result<(), JobError> {
    let options = options::options(job).map_err(JobError::Options)?;
    // A population is a group of clients; `mix` holds the weights of its random operations.
    if job.setup.populations.iter().any(|population| population.mix.joins > 0) {
        return Ok(());
    }
    let commands = job.workload.iter().enumerate().filter_map(|(index, scheduled)| match &scheduled.ask {
        ClientOperation::Administer(command) => Some((index, command)),
        _ => None,
    });
    let mut possible_voters = MemberNodes::from_configuration(&options.initial_members).voters;
    for (index, command) in commands {
        match command {
            AdminCommand::AddMembers(nodes) | AdminCommand::SetMembers(nodes) => possible_voters.extend(nodes.iter()),
            AdminCommand::RemoveMembers(nodes) | AdminCommand::AddLearners(nodes) => {
                if possible_voters.iter().all(|voter| nodes.contains(*voter)) {
                    return Err(JobError::Workload(index, "this change would leave no voter; name fewer servers".to_string()));
                }
            }
            AdminCommand::TransferLeadership(_) => {}
        }
    }
    Ok(())
}
