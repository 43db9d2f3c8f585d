//! The facts (events) that the worker and the coordinators report, and a monitor that checks exactly-once processing of items.

use super::message::ItemId;
use super::node::Node;
use super::options::Options;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// The worker processed an item and has it on disk.
    // The report reads the counts from the monitor.
    #[fact(not_stored)]
    #[story("processed item {index} of {job}")]
    Processed(ItemId),
    /// The worker has started or restarted, and has read its log.
    // Lists the items in the log. `leads` lets scenarios target the worker as "leader".
    #[fact("opened", becomes_leader)]
    #[story("read its log and started to work")]
    WorkerStarted(Vec<ItemId>),
    /// A coordinator learned that a job is finished.
    #[story("learned that {job} is finished")]
    Finished { job: OpId, item_count: u32 },
}

/// The name of the check that no item is processed more than once.
pub const PROCESSED_ONCE: &str = "processed-once";
/// The name of the check that all items of a finished job are durable.
pub const FINISHED_IMPLIES_PROCESSED: &str = "finished-is-processed";

/// Counts how often each item was processed.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct ExactlyOnceMonitor {
    process_counts: ChunkMap<ItemId, u32>,
}

impl ExactlyOnceMonitor {
    /// The number of duplicate executions, summed over all items.
    pub(super) fn reprocessed_count(&self) -> u64 {
        self.process_counts.values().map(|count| u64::from(count - 1)).sum()
    }

    pub(super) fn item_count(&self) -> usize {
        self.process_counts.len()
    }

    /// Records that an item was processed. Fails if the item had been processed before.
    fn record_processed(&mut self, id: ItemId) -> Result<(), PropertyViolation> {
        let process_count = self.process_counts.entry(id).or_default();
        *process_count += 1;
        if *process_count < 2 {
            return Ok(());
        }
        let evidence = format!("item {} of job {} is processed {process_count} times", id.index, id.job.0);
        Err(PropertyViolation { property: PROCESSED_ONCE, evidence })
    }
}

impl Monitor<Node> for ExactlyOnceMonitor {
    const PROPERTIES: &'static [&'static str] = &[PROCESSED_ONCE, FINISHED_IMPLIES_PROCESSED];

    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match fact {
            Fact::Processed(id) => self.record_processed(*id),
            Fact::WorkerStarted(ids) => {
                // Only the items in the log survive a restart of the worker, so rebuild the counts from those.
                self.process_counts.clear();
                // Count every item before returning the first violation.
                let results: Vec<_> = ids.iter().map(|id| self.record_processed(*id)).collect();
                results.into_iter().collect()
            }
            Fact::Finished { job, item_count } => {
                let mut unprocessed =
                    (0..*item_count).filter(|index| !self.process_counts.contains_key(&ItemId { job: *job, index: *index }));
                let Some(first_index) = unprocessed.next() else { return Ok(()) };
                let evidence = format!(
                    "{node} reports job {} as finished, but {} of its {item_count} items are unprocessed, starting with item {first_index}",
                    job.0,
                    1 + unprocessed.count()
                );
                Err(PropertyViolation { property: FINISHED_IMPLIES_PROCESSED, evidence })
            }
        }
    }
}
