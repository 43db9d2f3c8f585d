//! The facts of the worker and the coordinators, and a monitor that checks that each item of a job is processed exactly once.

use super::message::ItemId;
use super::node::Node;
use super::options::Options;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// The worker processed an item and has the result on disk.
    // `unkept`: only the monitor sees this fact, and the report reads the counts from there.
    #[fact(unkept)]
    Processed(ItemId),
    /// The worker has started or restarted, and has read its log.
    // Contains the items whose results are in the log.
    #[fact("opened", leads)]
    WorkerStarted(Vec<ItemId>),
    /// A coordinator learned that a job is finished.
    Finished {
        job: OpId,
        /// The number of items in the job.
        items: u32,
    },
}

/// The name of the check that no item is processed more than once.
pub const PROCESSED_ONCE: &str = "processed-once";
/// The name of the check that the results of all items of a finished job are durable.
pub const FINISHED_IMPLIES_PROCESSED: &str = "finished-is-processed";

/// Counts how often each item was processed.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct ExactlyOnceMonitor {
    process_counts: BTreeMap<ItemId, u32>,
}

impl ExactlyOnceMonitor {
    /// Total number of times that items were processed beyond their first time.
    pub(super) fn reprocessed_count(&self) -> u64 {
        self.process_counts.values().map(|count| u64::from(count - 1)).sum()
    }

    pub(super) fn item_count(&self) -> usize {
        self.process_counts.len()
    }

    /// Records that an item was processed. Fails if it had been processed before.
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
                // Only durable results survive a restart of the worker.
                self.process_counts.clear();
                // Count every item before returning the first violation.
                let results: Vec<_> = ids.iter().map(|id| self.record_processed(*id)).collect();
                results.into_iter().collect()
            }
            Fact::Finished { job, items } => {
                let mut unprocessed =
                    (0..*items).filter(|index| !self.process_counts.contains_key(&ItemId { job: *job, index: *index }));
                let Some(first_index) = unprocessed.next() else { return Ok(()) };
                let evidence = format!(
                    "{node} reports job {} as finished, but {} of its {items} items are unprocessed, starting with item {first_index}",
                    job.0,
                    1 + unprocessed.count()
                );
                Err(PropertyViolation { property: FINISHED_IMPLIES_PROCESSED, evidence })
            }
        }
    }
}
