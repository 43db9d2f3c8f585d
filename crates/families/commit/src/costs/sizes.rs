//! The bytes that the parts of messages and records need. They are spelled out, so that a new field does not raise its own limit.

use super::{CostRules, View};
use crate::{Access, Reads, Value};
use quorate::prelude::*;

/// The kind, and the id of the transaction.
pub(crate) const HEADER: u64 = TAG + 16;
/// A flag, a vote or a reason.
pub(crate) const TAG: u64 = 1;
pub(crate) const EMPTY_LIST: u64 = 4;
pub(crate) const NODE: u64 = 4;
const KEY: u64 = 4;
const NUMBER: u64 = 8;

pub(crate) fn nodes(count: u64) -> u64 {
    EMPTY_LIST + count * NODE
}

impl<A: CostRules> View<'_, A> {
    /// The accesses to the keys of the chosen participants.
    pub(crate) fn access_bytes(&self, is_chosen: impl Fn(NodeId) -> bool) -> u64 {
        let accesses = self.accesses.iter().filter(|(node, _)| is_chosen(**node)).flat_map(|(_, accesses)| accesses);
        let bytes = |access: &Access| KEY + TAG + if access.is_write() { NUMBER } else { 0 };
        EMPTY_LIST + accesses.map(bytes).sum::<u64>()
    }

    /// A participant's own accesses, nothing to validate, and the list of all participants.
    pub(crate) fn work_bytes(&self, participant: NodeId) -> u64 {
        self.access_bytes(|node| node == participant) + EMPTY_LIST + nodes(self.participant_count())
    }

    /// One of `values` for each read of the participant.
    pub(crate) fn value_bytes(&self, participant: NodeId, values: &[Value]) -> u64 {
        let reads = self.accesses.get(&participant).into_iter().flatten().filter(|access| !access.is_write());
        EMPTY_LIST + values.iter().take(reads.count()).map(Wire::wire_len).sum::<u64>()
    }

    /// The read results of the participants, if the recipient needs them.
    pub(crate) fn read_bytes(&self, reads: &Reads, are_needed: bool) -> u64 {
        let needed = reads.iter().filter(|(node, _)| are_needed && self.is_participant(**node));
        EMPTY_LIST + needed.map(|(node, values)| NODE + self.value_bytes(*node, values)).sum::<u64>()
    }
}
