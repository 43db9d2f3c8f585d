//! The check that a promise leaves a node only when the records that keep it are durable.

use super::{Checker, Reply, entry_of};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::protocol::actor::Actor;
use std::fmt::Display;

/// `Err` names what is missing on the disk, such as `the vote for n2 in term 4`.
pub type PromiseResult = Result<(), String>;

/// Fails with `record` as the missing part, unless it `is_durable`. Pass `format_args!`, which costs nothing if the check holds.
///
/// ```
/// # use quorate_engine::actions::require_durable;
/// let durable_index = 5;
/// let check_ack = |index: u64| require_durable(index <= durable_index, format_args!("the entry at index {index}"));
/// assert_eq!(check_ack(5), Ok(()));
/// // The error completes the sentence "n1 sends MESSAGE to n2, but its disk lacks …".
/// assert_eq!(check_ack(6).unwrap_err(), "the entry at index 6");
/// ```
///
/// # Errors
/// If `is_durable` is false.
#[inline]
pub fn require_durable(is_durable: bool, record: impl Display) -> PromiseResult {
    if is_durable { Ok(()) } else { Err(record.to_string()) }
}

/// What one node has on its disk, and which messages and replies rely on it. The engine keeps a value for each node, and adds
/// each record when it becomes durable. The actor never sees the value.
///
/// A node that restarts without some of its durable records, because a fault wiped or corrupted its disk, is not checked again.
pub trait DurableState<A: Actor>: Clone + Default + 'static {
    /// Adds a record that has become durable. Records arrive in the order of the log.
    fn add_record(&mut self, record: &A::Record);

    /// Checks what a message of this node (`from`) promises.
    ///
    /// # Errors
    /// Names the record that is missing.
    fn check_message(&self, _options: &A::Options, _from: NodeId, _to: NodeId, _message: &A::Message) -> PromiseResult {
        Ok(())
    }

    /// Checks what a reply of this node promises.
    ///
    /// # Errors
    /// Names the record that is missing.
    fn check_reply(&self, _options: &A::Options, _reply: &Reply<'_, A>) -> PromiseResult {
        Ok(())
    }

    /// Notes a message that was sent to this node, whether or not it arrives. Needed only if a response does not repeat what it
    /// acknowledges, or if a node may pass on what it was told without a record of its own.
    fn note_incoming(&mut self, _options: &A::Options, _message: &A::Message) {}
}

#[derive(Clone, Default)]
pub(super) struct PromiseChecker<D> {
    by_node: Vec<NodeDisk<D>>,
}

#[derive(Clone, Default)]
struct NodeDisk<D> {
    state: D,
    /// The number of records that `state` includes.
    record_count: usize,
    has_lost_records: bool,
}

impl<D> NodeDisk<D> {
    #[inline]
    fn check(&self, check: impl FnOnce(&D) -> PromiseResult) -> Result<(), String> {
        if self.has_lost_records { Ok(()) } else { check(&self.state).map_err(|record| describe_missing(&record)) }
    }
}

#[cold]
fn describe_missing(record: &str) -> String {
    format!("its disk lacks {record}")
}

impl<A: Actor, D: DurableState<A>> Checker<A> for PromiseChecker<D> {
    fn boxed_clone(&self) -> Box<dyn Checker<A>> {
        Box::new(self.clone())
    }

    fn on_durable(&mut self, node: NodeId, records: &[A::Record]) {
        let disk = entry_of(&mut self.by_node, node);
        disk.record_count += records.len();
        records.iter().for_each(|record| disk.state.add_record(record));
    }

    fn on_restart(&mut self, node: NodeId, recovered_count: usize) {
        let disk = entry_of(&mut self.by_node, node);
        disk.has_lost_records |= recovered_count < disk.record_count;
    }

    fn check_message(
        &mut self,
        options: &A::Options,
        _: Time,
        from: NodeId,
        to: NodeId,
        message: &A::Message,
    ) -> Result<(), String> {
        let result = entry_of(&mut self.by_node, from).check(|state| state.check_message(options, from, to, message));
        entry_of(&mut self.by_node, to).state.note_incoming(options, message);
        result
    }

    fn check_reply(&self, options: &A::Options, reply: &Reply<'_, A>) -> Result<(), String> {
        let check = |disk: &NodeDisk<D>| disk.check(|state| state.check_reply(options, reply));
        self.by_node.get(reply.from.index()).map_or_else(|| check(&NodeDisk::default()), check)
    }
}
