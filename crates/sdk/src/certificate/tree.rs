//! The Merkle tree of RFC 6962 over the events of a run, and the proof that one event is among its leaves.

use super::document::FORMAT;
use crate::files::hash::Hash;
use crate::files::write_file;
use crate::terminal::CliError;
use ct_merkle::{InclusionProof, RootHash};
use quorate_engine::trace::Trace;
use quorate_trace::jsonl::event_lines;
use serde::{Deserialize, Serialize};
use sha2::Sha256;
use std::path::Path;

/// Each leaf is the line of an event in a trace of JSON lines.
pub(crate) struct EventTree {
    trace: Trace,
    leaves: Vec<Hash>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Proof {
    /// The version of the format.
    proof: u32,
    pub(crate) root: Hash,
    /// The number of leaves.
    pub(crate) events: u32,
    pub(crate) id: u32,
    /// The leaf.
    pub(crate) event: String,
    /// The audit path, from the leaf's sibling upwards.
    path: Vec<Hash>,
}

impl EventTree {
    pub(crate) fn of(trace: Trace) -> EventTree {
        let leaves = event_lines(&trace).map(|line| Hash::of_parts(&[&[0], line.as_bytes()])).collect();
        EventTree { trace, leaves }
    }

    pub(crate) fn root(&self) -> Hash {
        tree_hash(&self.leaves)
    }

    pub(crate) fn event_count(&self) -> u32 {
        self.leaves.len().try_into().expect("a trace numbers its events with 32 bits")
    }

    pub(crate) fn write_events(&self, path: &Path) -> Result<(), CliError> {
        write_file(path, &event_lines(&self.trace).map(|line| line + "\n").collect::<String>())
    }

    /// Returns `None` if there is no such event.
    pub(crate) fn prove(&self, id: u32) -> Option<Proof> {
        let event = event_lines(&self.trace).nth(id as usize)?;
        let (mut subtree, mut index, mut path) = (self.leaves.as_slice(), id as usize, Vec::new());
        while subtree.len() > 1 {
            let (left, right) = split(subtree);
            path.push(tree_hash(if index < left.len() { right } else { left }));
            (subtree, index) = if index < left.len() { (left, index) } else { (right, index - left.len()) };
        }
        path.reverse();
        Some(Proof { proof: FORMAT, root: self.root(), events: self.event_count(), id, event, path })
    }
}

/// Takes linear time. The tree of ct-merkle rehashes a whole path for each leaf, because it must have a root at every size.
fn tree_hash(leaves: &[Hash]) -> Hash {
    match leaves {
        [] => Hash::of_parts(&[]),
        [leaf] => *leaf,
        _ => {
            let (left, right) = split(leaves);
            Hash::of_parts(&[&[1], &tree_hash(left).0, &tree_hash(right).0])
        }
    }
}

fn split(leaves: &[Hash]) -> (&[Hash], &[Hash]) {
    leaves.split_at(leaves.len().next_power_of_two() / 2)
}

impl Proof {
    /// Whether the path leads from the event to the proof's own root.
    pub(crate) fn leads_to_root(&self) -> bool {
        let path = InclusionProof::<Sha256>::from_bytes(self.path.iter().flat_map(|hash| hash.0).collect());
        RootHash::new(self.root.0.into(), self.events.into()).verify_inclusion(&self.event, self.id.into(), &path).is_ok()
    }
}
