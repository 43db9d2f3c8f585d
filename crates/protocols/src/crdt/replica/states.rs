//! State-based replication: merges received states and deltas, and provides snapshots for outgoing messages.

use super::super::data::AnyCrdt;
use super::super::types::{Crdt, Origin, VersionVector};
use super::message::{Fact, Record, SharedData, VersionedData};
use super::node::{Ctx, Replica};
use super::options::Options;
use crate::epidemic::gossip::options::Reply;
use quorate_engine::{NodeId, SharedContent};

const CHANGES_REPORTED_MAX: usize = 8;
/// The maximum number of a counter's per-replica totals (tallies) that are compared to find the changes for a [`Fact::Merged`].
const TALLIES_SEARCHED_MAX: usize = 64;

impl Replica {
    /// Labels a full or partial state with this replica's version vector.
    pub(super) fn with_version(&self, data: AnyCrdt) -> SharedData {
        SharedContent::new(VersionedData { data, version_vector: self.version_vector.clone() })
    }

    /// A shared snapshot of the current state, cached until the state changes.
    pub(super) fn snapshot(&mut self) -> SharedData {
        let snapshot = self.snapshot.take().unwrap_or_else(|| self.with_version(self.state.clone()));
        self.snapshot.insert(snapshot).clone()
    }

    /// The state to send in reply to a pull: the current one, or with [`Reply::RoundStart`] the one from the start of the round.
    pub(super) fn snapshot_for_reply(&mut self, options: &Options) -> SharedData {
        match (options.rounds.reply, &self.round_start_snapshot) {
            (Reply::RoundStart, Some(state)) => state.clone(),
            _ => self.snapshot(),
        }
    }

    /// Merges a state or delta from a peer. Returns the part that was new, or `None` if this replica already had everything.
    pub(super) fn merge_received(&mut self, ctx: &mut Ctx<'_>, from: NodeId, received: &SharedData) -> Option<SharedData> {
        let config = &ctx.options().config;
        let new_data = received.data.minimal_delta(config, &self.state);
        if new_data.is_none() && self.version_vector.covers(&received.version_vector) {
            return None;
        }
        self.report_counter_changes(ctx, from, &received.data);
        self.state.merge(config, &received.data);
        Some(self.finish_merge(ctx, new_data, &received.version_vector))
    }

    /// Completes a merge: logs the newly merged data and operations, and reports the resulting state. Returns what was logged.
    pub(super) fn finish_merge(&mut self, ctx: &mut Ctx<'_>, new_data: Option<AnyCrdt>, merged: &VersionVector) -> SharedData {
        let data = new_data.unwrap_or_else(|| AnyCrdt::new(ctx.options().kind));
        let new_part = SharedContent::new(VersionedData { data, version_vector: merged.clone() });
        self.append(ctx, Record::MergedState(new_part.clone()));
        self.mark_all_applied(ctx, merged);
        self.publish_state(ctx);
        new_part
    }

    /// For counters, reports to the monitor which tallies merging `their_state` will change. Must be called before the merge.
    fn report_counter_changes(&self, ctx: &mut Ctx<'_>, from: NodeId, their_state: &AnyCrdt) {
        let (AnyCrdt::Counter(ours), AnyCrdt::Counter(theirs)) = (&self.state, their_state) else { return };
        let changes = theirs.tallies().take(TALLIES_SEARCHED_MAX).filter_map(|(origin, their_tally)| {
            let (before, after) = (ours.tally(origin), ours.tally(origin).join(their_tally));
            (before != after).then(|| (origin, before.value_clamped(), after.value_clamped()))
        });
        let changes: Vec<(Origin, i64, i64)> = changes.take(CHANGES_REPORTED_MAX).collect();
        if !changes.is_empty() {
            ctx.fact(Fact::Merged { from, changes });
        }
    }
}
