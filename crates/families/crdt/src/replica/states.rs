//! State-based replication: merges received states and deltas, and provides snapshots for outgoing messages.

use super::super::data::AnyCrdt;
use super::super::types::{Crdt, Origin, VersionVector};
use super::message::{Fact, Record, SharedState, VersionedState};
use super::node::{Ctx, Replica};
use super::options::Options;
use crate::mistakes::Mistake;
use quorate_engine::{NodeId, SharedContent};
use quorate_epidemic::gossip::options::Reply;

/// The maximum number of changed entries that one [`Fact::Merged`] lists.
const CHANGES_REPORTED_MAX: usize = 8;
/// Limits the work for one [`Fact::Merged`]: at most this many tallies (a counter's per-replica totals) are compared.
const TALLIES_COMPARED_MAX: usize = 64;

impl Replica {
    /// Attaches this replica's version vector to a full or partial state.
    pub(super) fn with_version_vector(&self, data: AnyCrdt) -> SharedState {
        SharedContent::new(VersionedState { data, version_vector: self.version_vector.clone() })
    }

    /// A shared snapshot of the current state, cached until the state changes.
    pub(super) fn snapshot(&mut self) -> SharedState {
        let snapshot = self.snapshot.take().unwrap_or_else(|| self.with_version_vector(self.state.clone()));
        self.snapshot.insert(snapshot).clone()
    }

    /// The reply to a pull: the current state or, with [`Reply::RoundStart`], the state at the start of the gossip round.
    pub(super) fn snapshot_for_reply(&mut self, options: &Options) -> SharedState {
        match (options.rounds.reply, &self.round_start_snapshot) {
            (Reply::RoundStart, Some(state)) => state.clone(),
            _ => self.snapshot(),
        }
    }

    /// Merges a state or delta from a peer. Returns the part that was new, or `None` if this replica already had everything.
    pub(super) fn merge_received(&mut self, ctx: &mut Ctx<'_>, from: NodeId, received: &SharedState) -> Option<SharedState> {
        let config = &ctx.options().config;
        // Replicas that agree keep exchanging their states. The digest covers the data, but not the version vector.
        let has_same_data = self.snapshot.as_ref().is_some_and(|own| own.digest() == received.digest());
        let is_known = has_same_data && config.mistake.is_none_or(Mistake::is_waste);
        let new_data = if is_known { None } else { received.data.minimal_delta(config, &self.state) };
        if new_data.is_none() && self.version_vector.covers(&received.version_vector) {
            return None;
        }
        self.report_counter_changes(ctx, from, &received.data);
        self.state.merge(config, part_to_merge(&received.data, new_data.as_ref()));
        Some(self.finish_merge(ctx, new_data, &received.version_vector))
    }

    /// Completes a merge: logs `new_data` with the peer's version vector, and reports the new state. Returns the logged data.
    pub(super) fn finish_merge(&mut self, ctx: &mut Ctx<'_>, new_data: Option<AnyCrdt>, vector: &VersionVector) -> SharedState {
        let data = new_data.unwrap_or_else(|| AnyCrdt::new(ctx.options().kind));
        let new_part = SharedContent::new(VersionedState { data, version_vector: vector.clone() });
        self.append(ctx, Record::MergedState(new_part.clone()));
        if ctx.options().config.mistake == Some(Mistake::ForcesMerges) {
            ctx.sync();
        }
        self.mark_all_applied(ctx, vector);
        self.handle_state_change(ctx);
        new_part
    }

    /// Counters only: reports the tallies that will change when `their_state` is merged. Must be called before the merge.
    fn report_counter_changes(&self, ctx: &mut Ctx<'_>, from: NodeId, their_state: &AnyCrdt) {
        let (AnyCrdt::Counter(ours), AnyCrdt::Counter(theirs)) = (&self.state, their_state) else { return };
        let changes = theirs.paired_with(ours).take(TALLIES_COMPARED_MAX).filter_map(|(origin, their_tally, our_tally)| {
            let before = our_tally.copied().unwrap_or_default();
            let after = before.join(their_tally);
            (before != after).then(|| (origin, before.saturating_value(), after.saturating_value()))
        });
        let changes: Vec<(Origin, i64, i64)> = changes.take(CHANGES_REPORTED_MAX).collect();
        if !changes.is_empty() {
            ctx.fact(Fact::Merged { from, changes });
        }
    }
}

/// Merging only the new part of `received` saves a second comparison of whole states. Counters are the exception: they merge
/// fastest if both sides have the same origins, and their planted mistakes also affect the entries that are not new.
pub(super) fn part_to_merge<'a>(received: &'a AnyCrdt, new_data: Option<&'a AnyCrdt>) -> &'a AnyCrdt {
    match received {
        AnyCrdt::Counter(_) | AnyCrdt::Bounded(_) | AnyCrdt::Resettable(_) | AnyCrdt::ReadModifyWrite(_) => received,
        _ => new_data.unwrap_or(received),
    }
}
