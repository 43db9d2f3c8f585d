//! The updates of a store in which every replica accepts writes, with anti-entropy by version vectors (Petersen et al., "Flexible
//! update propagation for weakly consistent replication", SOSP 1997).
//!
//! A replica sends each new update to all others, once. Replicas also send each other their version vectors. One that still lacks
//! an update a whole interval after it heard of it pulls it from a replica that has it.

use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) struct Update<C: Wire> {
    pub(crate) key: u32,
    pub(crate) change: C,
    pub(crate) id: UpdateId,
    /// A client that retries can create several updates for one operation.
    pub(crate) operation: OpId,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct UpdateLog<C: Wire> {
    /// Only durable updates, so that a crash takes back nothing that a client or a peer has seen.
    updates: ChunkMap<UpdateId, Update<C>>,
    /// For each origin, the number of updates before the first gap.
    version: VersionVector,
    /// The number of this replica's own updates, durable or not.
    own_count: u32,
    /// The versions of peers that were ahead, as received in this interval and in the one before.
    recent_versions: ChunkMap<NodeId, VersionVector>,
    earlier_versions: ChunkMap<NodeId, VersionVector>,
}

impl<C: Wire> Default for UpdateLog<C> {
    fn default() -> Self {
        let (updates, version, own_count, recent_versions, earlier_versions) = Default::default();
        UpdateLog { updates, version, own_count, recent_versions, earlier_versions }
    }
}

impl<C: Wire + Copy> UpdateLog<C> {
    pub(crate) fn version(&self) -> &VersionVector {
        &self.version
    }

    pub(crate) fn contains(&self, id: UpdateId) -> bool {
        self.updates.contains_key(&id)
    }

    /// Numbers a new update. It must be durable before it leaves the node, or a restart would reuse the number.
    pub(crate) fn create(&mut self, origin: NodeId, operation: OpId, key: u32, change: C) -> Update<C> {
        self.own_count = self.own_count.max(self.version.count(origin)) + 1;
        Update { key, change, id: UpdateId { origin, number: self.own_count }, operation }
    }

    /// Adds a durable update, and returns whether it is new.
    pub(crate) fn insert<A: Actor>(&mut self, ctx: &mut Context<'_, A>, update: Update<C>) -> bool {
        if self.updates.insert(update.id, update).is_some() {
            return false;
        }
        ctx.report_accepted(update.operation, update.id);
        let origin = update.id.origin;
        while self.contains(UpdateId { origin, number: self.version.count(origin) + 1 }) {
            self.version.increment(origin);
        }
        true
    }

    /// The updates that `version` does not include, also those behind a gap.
    pub(crate) fn missing_from(&self, version: &VersionVector, nodes: u32) -> impl Iterator<Item = Update<C>> {
        let ids_of = |origin| UpdateId { origin, number: version.count(origin) + 1 }..UpdateId { origin, number: u32::MAX };
        (0..nodes).map(NodeId).map(ids_of).flat_map(|ids| self.updates.range(ids)).map(|(_, update)| *update)
    }

    pub(crate) fn note_version(&mut self, peer: NodeId, version: VersionVector) {
        if !self.version.covers(&version) {
            self.recent_versions.insert(peer, version);
        }
    }

    /// Ends an interval, and returns a peer to pull from. The choice is random, because the link to any one may be down.
    pub(crate) fn end_interval<A: Actor>(&mut self, ctx: &mut Context<'_, A>) -> Option<NodeId> {
        let mut ahead = std::mem::replace(&mut self.earlier_versions, std::mem::take(&mut self.recent_versions));
        ahead.retain(|_, version| !self.version.covers(version));
        let index = (!ahead.is_empty()).then(|| ctx.choose(ahead.len() as u64))?;
        ahead.into_keys().nth(index as usize)
    }
}
