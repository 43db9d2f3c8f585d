//! The CRDT monitor, which observes the events (*facts*) that replicas report. At every step it checks strong convergence:
//! replicas with equal sets of operations have equal states (Shapiro, Preguiça, Baquero and Zawirski 2011, definition 2.2). It
//! also collects operations and reads for the checks after the run.

use super::data::AnyOperation;
use super::replica::Replica;
use super::replica::message::{Envelope, Fact};
use super::replica::options::Options;
use super::types::numbers::BoundedOperation;
use super::types::{Dot, Value, VersionVector};
use quorate::prelude::*;
use quorate_check::list::Change;
use std::rc::Rc;

/// The checks of all data types.
#[derive(Clone, Copy, Checks)]
#[checks(of = Replica)]
pub enum Rule {
    /// At every step, replicas that have applied the same operations are in the same state.
    #[check(monitor, facts = ["did"])]
    StronglyConverges,
    /// Every read returns what the type's specification requires for the operations visible to it.
    #[check(report, facts = ["did"], facts = ["read"])]
    Specified,
    /// At the end every live replica has every acknowledged operation, unless its only copy was on a lost disk.
    #[check(report, facts = ["did"])]
    NothingLost,
    /// A replica logs operations in causal order, answers once its own are on disk, skips no delta, and never sends a state that
    /// lacks what it had.
    #[check(invariant = super::replica::invariants::CausalHistory, facts = ["did"])]
    CausalHistory,
}

/// Identifies a set of operations: `(operation count, hash of the version vector)`. In this order, new sets sort near the end.
type OperationSetId = (u64, u64);

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct CrdtMonitor {
    /// For each set of operations seen so far: `(digest of the resulting state, first replica that reported the set)`.
    pub(super) digest_by_operation_set: ChunkMap<OperationSetId, (u64, NodeId)>,
    /// Every operation that took effect, by operation id (dot), with the id of its client request, if any.
    applied_operations: ChunkMap<Dot, (Rc<Envelope>, Option<OpId>)>,
    pub(super) reads: Vec<Read>,
    pub(super) refused_count: u64,
    /// Text CRDT only: the edits that replicas made and the texts that they displayed, in chronological order.
    pub(super) text_events: Vec<TextEvent>,
    /// The insertions and deletions of each text edit that is not durable yet. `None` if the text is too long to be checked.
    pending_edits: ChunkMap<Dot, Option<Rc<Vec<Change>>>>,
    /// Counters only: the global sum of all operations so far, excluding any initial value.
    sum: i128,
    pub(super) minimum_sum: i128,
}

/// An event at a replica of a text CRDT.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum TextEvent {
    /// The replica applied a local edit: `(replica, edit id, changes)`. The changes are `None` if the text is too long to check.
    Edited(NodeId, Dot, Option<Rc<Vec<Change>>>),
    /// The replica started or restarted, and recovered these operations from its disk.
    Started(NodeId, Rc<VersionVector>),
    /// The replica displayed a text: `(replica, operations that the text includes, ids of its characters)`.
    Shown(NodeId, Rc<VersionVector>, Rc<Vec<u64>>),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Read {
    pub node: NodeId,
    pub key: u32,
    pub value: Value,
    pub visible_operations: Rc<VersionVector>,
}

impl CrdtMonitor {
    /// Every operation that took effect, sorted by operation id, with the id of its client request, if any.
    pub fn applied_operations(&self) -> impl Iterator<Item = (&Envelope, Option<OpId>)> {
        self.applied_operations.values().map(|(envelope, request_id)| (&**envelope, *request_id))
    }

    fn record_applied(&mut self, node: NodeId, envelope: &Rc<Envelope>, request_id: Option<OpId>) {
        if self.applied_operations.insert(envelope.dot, (Rc::clone(envelope), request_id)).is_some() {
            return; // a duplicate, replayed from the log after a restart
        }
        if let Some(changes) = self.pending_edits.remove(&envelope.dot) {
            self.text_events.push(TextEvent::Edited(node, envelope.dot, changes));
        }
        self.sum += sum_change(&envelope.operation);
        self.minimum_sum = self.minimum_sum.min(self.sum);
    }

    /// Checks that the replica's state equals the state of the first replica that had the same operations.
    fn check_state(&mut self, node: NodeId, operation_set: OperationSetId, digest: u64) -> Result<(), PropertyViolation> {
        let (first_digest, first_node) = *self.digest_by_operation_set.entry(operation_set).or_insert((digest, node));
        if first_digest == digest {
            return Ok(());
        }
        let (count, other) = (operation_set.0, if first_node == node { "before".to_string() } else { first_node.to_string() });
        let evidence = format!("{node} has applied the same operations as {other} ({count} in total), but its state differs");
        Err(Rule::StronglyConverges.violated(evidence))
    }
}

impl Monitor<Replica> for CrdtMonitor {
    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match fact {
            Fact::StateChanged { version_vector_hash, operation_count, digest } => {
                return self.check_state(node, (*operation_count, *version_vector_hash), *digest);
            }
            Fact::TookEffect(envelope, request_id) | Fact::Replayed(envelope, request_id) => {
                self.record_applied(node, envelope, *request_id);
            }
            Fact::Read { key, value, version_vector } => {
                let visible_operations = Rc::clone(version_vector);
                self.reads.push(Read { node, key: *key, value: value.clone(), visible_operations });
            }
            Fact::Refused(_) => self.refused_count += 1,
            Fact::EditPrepared(dot, changes) => drop(self.pending_edits.insert(*dot, changes.clone())),
            Fact::TextShown { version_vector, has_restarted: true, .. } => {
                self.text_events.push(TextEvent::Started(node, Rc::clone(version_vector)));
            }
            Fact::TextShown { version_vector, character_ids: Some(ids), .. } => {
                self.text_events.push(TextEvent::Shown(node, Rc::clone(version_vector), Rc::clone(ids)));
            }
            Fact::Merged { .. } | Fact::TextShown { .. } => {}
        }
        Ok(())
    }
}

/// The amount by which an operation changes the sum of a counter.
fn sum_change(operation: &AnyOperation) -> i128 {
    match operation {
        AnyOperation::Counter(amount) | AnyOperation::Log(amount) => i128::from(*amount),
        AnyOperation::Bounded(BoundedOperation::Increment(amount)) => i128::from(*amount),
        AnyOperation::Bounded(BoundedOperation::Decrement(amount)) => -i128::from(*amount),
        _ => 0,
    }
}
