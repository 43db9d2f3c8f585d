//! Turns the operations of a job into the requests of its protocol.

use crate::declare::given_values;
use crate::jobs::job::{ClientOperation, Job, JobError, ScheduledOperation};
use quorate_engine::setup::{PlannedOperation, Population, Workload};
use quorate_engine::workload::AdminCommand;
use quorate_engine::{NodeId, NodeSet};
use std::rc::Rc;

/// [`Declaration::request`](crate::prelude::Declaration::request) with the options of a run.
type ToRequest<R> = Box<dyn Fn(u64, &ClientOperation) -> Result<R, String>>;

/// Rejects operations that the protocol does not support before the run starts.
pub fn build_workload<R: 'static>(job: &Job<'_>, to_request: ToRequest<R>) -> Result<Workload<R>, JobError> {
    let mut planned = Vec::with_capacity(job.workload.len());
    let highest_value = given_values::highest(job);
    for (index, scheduled) in job.workload.iter().enumerate() {
        let (number, operation) = given_values::numbered(job, index, highest_value);
        let request = to_request(number, &operation).map_err(|reason| JobError::Workload(index, reason))?;
        let ScheduledOperation { at, client, to, timeout, .. } = *scheduled;
        planned.push(PlannedOperation { at, client, to, request, timeout });
    }
    check_populations(job, &|operation| to_request(0, operation).map(drop))?;
    let make_request = move |number, operation: &ClientOperation| {
        to_request(number + highest_value, operation).expect("every kind of operation was validated before the run")
    };
    Ok(Workload { planned, make: Rc::new(make_request) })
}

fn check_populations(job: &Job<'_>, check_operation: &dyn Fn(&ClientOperation) -> Result<(), String>) -> Result<(), JobError> {
    for (index, population) in job.setup.populations.iter().enumerate() {
        sample_operations(population)
            .iter()
            .try_for_each(check_operation)
            .map_err(|reason| JobError::Population(index, reason))?;
    }
    Ok(())
}

/// Returns one sample of each kind of operation that the population can generate, so that unsupported kinds are rejected before
/// the run.
fn sample_operations(population: &Population) -> Vec<ClientOperation> {
    let mix = &population.mix;
    let (read, update) = (ClientOperation::Read { key: 0 }, ClientOperation::Update { key: 0, amount: 1 });
    let mut samples = Vec::new();
    samples.extend((mix.reads > 0).then(|| read.clone()));
    samples.extend((mix.updates > 0).then(|| update.clone()));
    samples.extend((mix.removes > 0).then_some(ClientOperation::Remove { key: 0, amount: 1 }));
    if mix.cas > 0 {
        samples.extend([None, Some(1)].map(|expected| ClientOperation::CompareAndSet { key: 0, expected }));
    }
    if mix.locks > 0 {
        samples.extend([ClientOperation::Acquire { key: 0, owner: 0 }, ClientOperation::Release { key: 0, owner: 0, token: 1 }]);
    }
    let sample_nodes = || NodeSet::one(NodeId(0));
    samples.extend((mix.joins > 0).then(|| ClientOperation::Administer(AdminCommand::AddMembers(sample_nodes()))));
    samples.extend((mix.leaves > 0).then(|| ClientOperation::Administer(AdminCommand::RemoveMembers(sample_nodes()))));
    samples.extend((mix.transfers > 0).then_some(ClientOperation::Administer(AdminCommand::TransferLeadership(NodeId(0)))));
    if mix.transactions > 0 {
        // Transactions draw reads and updates by their weights in the mix. If both weights are 0, they draw both.
        let has_no_weights = mix.reads | mix.updates == 0;
        let parts: Vec<ClientOperation> = [(read, mix.reads), (update, mix.updates)]
            .into_iter()
            .filter_map(|(part, weight)| (has_no_weights || weight > 0).then_some(part))
            .collect();
        let (shortest, longest) = mix.transaction_length;
        for length in [shortest, longest] {
            let uniform = parts.iter().map(|part| vec![part.clone(); length as usize]);
            let mixed = parts.iter().cycle().take(length as usize).cloned().collect();
            samples.extend(uniform.chain([mixed]).map(ClientOperation::Transaction));
        }
    }
    samples
}
