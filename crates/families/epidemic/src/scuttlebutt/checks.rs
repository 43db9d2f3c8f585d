//! The paper's invariant, and what a node must have on disk.

use super::message::{Delta, Fact, Message, Write, version_in};
use super::node::Node;
use super::options::Options;
use super::store::Store;
use crate::entry_log::Record;
use quorate::objects::register::Response;
use quorate::prelude::*;

pub(super) const NO_GAPS: &str = "no-gaps";
pub(super) const ACTION_CHECKS: &[ActionCheck<Node>] = &[ActionCheck::durable_promises::<OnDisk>()];

/// For each key of an owner, a node has the current value, or that value's version is above the node's digest.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct GapMonitor {
    /// Each row as its owner has it.
    current: Store,
    /// By owner, the version of its last write to a key that it had written before.
    last_overwrites: ChunkMap<NodeId, u32>,
    /// By node and owner, the last version that the node has applied since it started.
    applied: ChunkMap<NodeId, ChunkMap<NodeId, u32>>,
}

impl GapMonitor {
    /// The owners whose last overwrite has reached none of these nodes.
    pub(super) fn owners_of_unspread_overwrites(&self, nodes: &[NodeId]) -> impl Iterator<Item = NodeId> {
        let highest = |owner: &NodeId| nodes.iter().filter_map(|node| self.applied.get(node)?.get(owner).copied()).max();
        self.last_overwrites.iter().filter(move |(owner, version)| highest(owner) < Some(**version)).map(|(owner, _)| *owner)
    }

    /// Returns the node's previous position in the row.
    fn advance(&mut self, node: NodeId, id: UpdateId) -> UpdateId {
        let number = self.applied.entry(node).or_default().insert(id.origin, id.number).unwrap_or(0);
        UpdateId { number, ..id }
    }

    fn record_write(&mut self, delta: Delta) {
        self.advance(delta.id.origin, delta.id);
        if self.current.is_new(delta.id) && self.current.insert(delta).is_some() {
            self.last_overwrites.insert(delta.id.origin, delta.id.number);
        }
    }
}

impl Monitor<Node> for GapMonitor {
    const PROPERTIES: &'static [&'static str] = &[NO_GAPS];

    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match fact {
            Fact::Started(writes) => {
                self.applied.remove(&node);
                writes.iter().for_each(|delta| self.record_write(*delta));
            }
            Fact::Wrote(delta) => self.record_write(*delta),
            Fact::Learned(delta) => {
                let previous = self.advance(node, delta.id);
                if let Some(Delta { id, key, value }) =
                    self.current.deltas_after(previous).next().filter(|next| next.id < delta.id)
                {
                    let evidence =
                        format!("{node} applies {} without {id} (key {key} = {value}), which its digest now hides", delta.id);
                    return Err(PropertyViolation { property: NO_GAPS, evidence });
                }
            }
            Fact::Overflowed(_) => {}
        }
        Ok(())
    }
}

/// A version that a crash could lose would be used again, for another write.
#[derive(Clone, Default)]
struct OnDisk {
    version: u32,
    operations: ChunkSet<OpId>,
}

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, record: &Record<Write>) {
        if let Record::Entry((operation, delta)) = record {
            self.version = self.version.max(delta.id.number);
            self.operations.insert(*operation);
        }
    }

    fn check_message(&self, _: &Options, from: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        let require = |version: u32| require_durable(version <= self.version, format_args!("its write of version {version}"));
        match message {
            Message::Digest { versions, .. } | Message::Reply { versions, .. } => require(version_in(versions, from)),
            Message::Deltas { deltas, .. } => {
                deltas.iter().filter(|delta| delta.id.origin == from).try_for_each(|delta| require(delta.id.number))
            }
        }
    }

    fn check_reply(&self, _: &Options, reply: &Reply<'_, Node>) -> PromiseResult {
        require_durable(*reply.response != Response::Done || self.operations.contains(&reply.operation), "the write")
    }
}
