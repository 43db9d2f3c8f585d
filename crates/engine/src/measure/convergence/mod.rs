//! Determines whether and when the replicas converged. Every replica *publishes* (reports to the engine) a digest of its
//! replicated state, and the replicas *agree* if all digests are equal; testing that takes O(1) per event. Agreement is
//! not enough, because a constant digest always agrees. The replicas have *converged* if, in addition, every live replica *holds*
//! (has applied) every acknowledged update or a later update that replaced it, and both conditions stay true. [`UpdateGuarantee`]
//! relaxes the second condition for weaker protocols. Checks, metrics and reports all use the resulting [`ConvergenceOutcome`].

mod agreement;
#[cfg(test)]
mod arrival_tests;
pub mod arrivals;
pub mod blur;
mod curves;
mod first_arrivals;
mod holdings;
mod lag;
mod outcome;
mod overwrites;
mod recent_spreads;
#[cfg(test)]
mod tests;
mod updates;

use crate::base::collections::{ChunkMap, ChunkSet};
use crate::base::id::{NodeId, OpId, UpdateId};
use crate::base::time::{Nanos, Time};
use crate::config::event_queries::Query;
use crate::measure::events::EventValues;
use crate::measure::outcome::OperationOutcome;
use crate::measure::waiting::Lag;
use crate::protocol::actor::UpdateGuarantee;
use agreement::Agreement;
pub(crate) use arrivals::HeadlineWaits;
use arrivals::{Arrivals, Input};

use crate::protocol::observations::Sighting;
pub use curves::CURVES_KEPT;
use lag::Connected;
pub use outcome::{ConvergenceOutcome, UpdateCoverage};
pub use recent_spreads::SpreadStep;
use updates::UpdateTracker;

/// Finding the lags takes a step for each node and missing update.
const LAG_NODES_MAX: usize = 128;

/// Tracks whether the replicas agree, and which replicas hold which updates.
#[derive(Clone, Debug)]
pub(crate) struct Convergence {
    round_length: Nanos,
    participation: Vec<Participation>,
    /// The latest digest of each node. Empty until a replica publishes one.
    published_digests: Vec<Option<u64>>,
    agreement: Agreement,
    updates: UpdateTracker,
    /// The updates that withdrawn replicas have reported. They count once such a replica publishes a digest again.
    held_while_absent: ChunkMap<NodeId, ChunkSet<u32>>,
    /// When the replicas last became converged; `None` while they are not converged.
    converged_since: Option<Time>,
    last_heal: Option<Time>,
    /// When a replica last published another digest.
    pub(crate) changed_at: Time,
    /// `None` unless a query asks when updates arrive.
    arrivals: Option<Box<Arrivals>>,
    /// What `arrivals` has left behind.
    recent_spreads: Vec<Vec<SpreadStep>>,
    connected: Connected,
}

/// Whether a node counts towards convergence.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Participation {
    Live,
    /// The node is down, or has withdrawn (stopped being a replica) until it publishes a digest again.
    Absent,
    /// The node is ignored for the rest of the run.
    Excluded,
}

impl Convergence {
    pub(crate) fn new(nodes: u32, round_length: Nanos, guarantee: UpdateGuarantee) -> Convergence {
        Convergence {
            round_length,
            participation: vec![Participation::Live; nodes as usize],
            published_digests: Vec::new(),
            agreement: Agreement::default(),
            updates: UpdateTracker::new(nodes, round_length, guarantee),
            held_while_absent: ChunkMap::new(),
            converged_since: None,
            last_heal: None,
            changed_at: Time::ZERO,
            arrivals: None,
            recent_spreads: Vec::new(),
            connected: Connected::new(nodes),
        }
    }

    /// Call this before the replicas start.
    pub(crate) fn track_arrivals(&mut self, queries: &[Query], measures_headlines: bool) {
        let compares_states = self.updates.guarantee != UpdateGuarantee::All;
        self.arrivals =
            Arrivals::new(queries, measures_headlines, self.participation.len() as u32, compares_states).map(Box::new);
    }

    pub(crate) fn keep_headline_waits(&mut self) {
        self.arrivals.iter_mut().for_each(|arrivals| arrivals.keeps_headline_waits = true);
    }

    pub(crate) fn start_catch_up(&mut self, now: Time, query_index: usize) {
        self.tell_arrivals(now, || Input::CatchUp(query_index));
    }

    /// Fills in the answers to the queries about updates.
    pub(crate) fn finish_arrivals(&mut self, answers: &mut [EventValues], operations: &[OperationOutcome], end: Time) {
        if let Some(arrivals) = &mut self.arrivals {
            arrivals.finish(answers, operations, end);
        }
    }

    pub(crate) fn start_headline_catch_up(&mut self, now: Time) {
        self.tell_arrivals(now, || Input::CatchUp(arrivals::HEADLINE_CATCH_UP));
    }

    /// `None` if following the updates became too expensive.
    pub(crate) fn finish_headline_arrivals(&mut self, operations: &[OperationOutcome], end: Time) -> Option<HeadlineWaits> {
        let mut arrivals = self.arrivals.take()?;
        self.recent_spreads = arrivals.take_recent_spreads();
        Some(arrivals.finish_headlines(operations, end))
    }

    /// A sighting times an update, but counts for no check, and so changes no run.
    pub(crate) fn note_sighting(&mut self, now: Time, Sighting { node, operation, replaces }: Sighting) {
        let Some(new) = self.updates.last_update_of(operation) else { return };
        let replaced = replaces.and_then(|operation| self.updates.last_update_of(operation));
        if let Some(old) = replaced {
            self.tell_arrivals(now, || Input::Replaced { old, new });
        }
        self.tell_arrivals(now, || Input::Applied(node, new));
        self.arrivals.iter_mut().for_each(|arrivals| arrivals.overwrites.note_sighting(now, node, new, replaced));
    }

    #[inline(always)]
    fn tell_arrivals(&mut self, now: Time, input: impl FnOnce() -> Input) {
        if let Some(arrivals) = &mut self.arrivals {
            arrivals.add(now, input());
            if arrivals.is_too_expensive() {
                self.arrivals = None;
            }
        }
    }

    pub(crate) fn publish(&mut self, now: Time, node: NodeId, digest: u64) {
        match self.participation[node.index()] {
            Participation::Live => {}
            Participation::Absent => self.rejoin(now, node), // the replica had withdrawn
            Participation::Excluded => return,
        }
        if self.published_digests.is_empty() {
            self.published_digests.resize(self.participation.len(), None);
        }
        let previous = self.published_digests[node.index()].replace(digest);
        if previous == Some(digest) {
            return;
        }
        self.changed_at = now;
        self.agreement.replace(previous, Some(digest));
        self.connected.replace_digest(node, previous, Some(digest));
        self.update_convergence(now);
        if self.updates.guarantee != UpdateGuarantee::All {
            self.tell_arrivals(now, || Input::Published(node, digest));
        }
    }

    pub(crate) fn published_digest(&self, node: NodeId) -> Option<u64> {
        self.published_digests.get(node.index()).copied().flatten()
    }

    /// Records that a replica accepted an operation as an update, and returns its index.
    ///
    /// # Errors
    /// Returns the earlier operation if the update already belongs to a different operation. The new operation is ignored.
    pub(crate) fn accept(&mut self, now: Time, node: NodeId, operation: OpId, update: UpdateId) -> Result<u32, OpId> {
        let index = self.updates.accept(now, operation, update)?;
        self.tell_arrivals(now, || Input::Accepted(operation, index));
        self.record_holder(now, node, index);
        Ok(index)
    }

    /// Tells when the operation of the update with this index was requested. Call it right after [`Self::accept`].
    #[inline]
    pub(crate) fn date_request(&mut self, index: u32, requested_at: Time) {
        self.arrivals.iter_mut().for_each(|arrivals| arrivals.date_request(index, requested_at));
    }

    /// Records that `responder` told the client that an operation took effect. If the operation produced several updates, only
    /// the responder's own updates count as acknowledged; if the responder produced none, all updates count.
    pub(crate) fn acknowledge(&mut self, now: Time, operation: OpId, responder: NodeId) {
        self.updates.acknowledge(operation, responder);
        if let Some(arrivals) = &mut self.arrivals {
            arrivals.acknowledge(now, operation, self.updates.acknowledged_updates(operation));
        }
        self.update_convergence(now);
    }

    /// Records that a replica holds the updates `first..=last` of an origin.
    pub(crate) fn record_held_updates(&mut self, now: Time, node: NodeId, origin: NodeId, first: u32, last: u32) {
        self.arrivals.iter_mut().for_each(|arrivals| arrivals.blur = None);
        for number in first..=last {
            if let Some(index) = self.updates.index_of(UpdateId { origin, number }) {
                self.record_holder(now, node, index);
            }
        }
    }

    /// Records that `new` replaced `old` in a replica's state. `old` counts as lost if it was written after seeing `new`.
    pub(crate) fn supersede(&mut self, now: Time, node: NodeId, old: UpdateId, new: UpdateId) {
        self.arrivals.iter_mut().for_each(|arrivals| arrivals.blur = None);
        if let (Some(old), Some(new)) = (self.updates.index_of(old), self.updates.index_of(new)) {
            if self.updates.supersede(now, node, old, new) {
                self.tell_arrivals(now, || Input::Replaced { old, new });
            }
            self.record_holder(now, node, new);
        }
    }

    /// Like [`Self::supersede`], if one of the two updates is a value of `[initial]`.
    pub(crate) fn supersede_with_initial(&mut self, now: Time, node: NodeId, old: UpdateId, new: UpdateId) {
        match (self.updates.index_of(old), self.updates.index_of(new)) {
            (Some(old), None) => {
                self.updates.yield_to_initial(old, new);
                self.update_convergence(now);
            }
            (None, Some(new)) => {
                self.updates.replace_initial(old, new);
                self.record_holder(now, node, new);
            }
            _ => {}
        }
    }

    #[inline]
    fn record_holder(&mut self, now: Time, node: NodeId, index: u32) {
        match self.participation[node.index()] {
            Participation::Live => self.updates.record_holder(now, node, index),
            Participation::Absent => self.record_absent_holder(node, index),
            Participation::Excluded => return self.update_convergence(now),
        }
        self.tell_arrivals(now, || Input::Applied(node, index));
        self.update_convergence(now);
    }

    #[cold]
    fn record_absent_holder(&mut self, node: NodeId, index: u32) {
        self.held_while_absent.entry(node).or_default().insert(index);
    }

    /// Records that a replica crashed or withdrew, so that it no longer holds any update.
    pub(crate) fn crash(&mut self, now: Time, node: NodeId) {
        if self.participation[node.index()] != Participation::Live {
            return;
        }
        self.participation[node.index()] = Participation::Absent;
        if let Some(published) = self.published_digests.get_mut(node.index()) {
            self.connected.replace_digest(node, *published, None);
            self.agreement.replace(published.take(), None);
        }
        self.connected.set_counted(node, false);
        self.updates.remove_replica(now, node);
        self.tell_arrivals(now, || Input::Left(node));
        self.update_convergence(now);
    }

    /// Excludes a node from convergence for the rest of the run, because it is byzantine or keeps no replicated state.
    pub(crate) fn exclude(&mut self, now: Time, node: NodeId) {
        self.crash(now, node);
        self.participation[node.index()] = Participation::Excluded;
    }

    /// Records that a replica restarted. The replica holds no updates until it reports them again.
    pub(crate) fn restart(&mut self, now: Time, node: NodeId) {
        self.record_heal(now);
        if self.participation[node.index()] == Participation::Absent {
            // A replica that had withdrawn before its crash may have reported updates in between.
            self.held_while_absent.remove(&node);
            self.tell_arrivals(now, || Input::Left(node));
            self.rejoin(now, node);
        }
    }

    fn rejoin(&mut self, now: Time, node: NodeId) {
        self.participation[node.index()] = Participation::Live;
        self.updates.add_replica();
        self.count_if_connected(node);
        for index in self.held_while_absent.remove(&node).into_iter().flatten() {
            self.updates.record_holder(now, node, index);
        }
        self.tell_arrivals(now, || Input::Joined(node));
        self.update_convergence(now);
    }

    /// Records the end of a fault, from which [`ConvergenceOutcome::after_heal`] is measured.
    pub(crate) fn record_heal(&mut self, now: Time) {
        self.last_heal = Some(now);
    }

    /// Whether the replicas are converged right now. A later event may undo the convergence.
    #[inline]
    pub(crate) fn has_converged(&self) -> bool {
        self.converged_since.is_some()
    }

    #[inline]
    pub(crate) fn converged_since(&self) -> Option<Time> {
        self.converged_since
    }

    /// Whether an acknowledged update of the operation has reached some live replicas, but not all.
    pub(crate) fn is_spreading(&self, operation: OpId) -> bool {
        !self.has_converged() && self.updates.is_spreading(operation)
    }

    /// Call this before [`Self::finish`].
    pub(crate) fn lags(&self) -> Vec<Lag> {
        if self.updates.missing_count == 0 || self.has_converged() || self.participation.len() > LAG_NODES_MAX {
            return Vec::new();
        }
        let nodes = (0..self.participation.len() as u32).map(NodeId);
        let live = nodes.filter(|node| self.participation[node.index()] == Participation::Live);
        self.updates.lags(&Vec::from_iter(live.map(|node| (node, self.published_digest(node)))))
    }

    pub(crate) fn finish(&mut self) -> ConvergenceOutcome {
        if self.updates.guarantee != UpdateGuarantee::All {
            self.updates.count_holders_by_state(&self.published_digests, self.converged_since);
        }
        let missing = self.updates.count_missing_acknowledged();
        let updates = self.updates.finish();
        let count = |is_counted: fn(&&UpdateCoverage) -> bool| updates.iter().filter(is_counted).count() as u32;
        let last_update = self.updates.last_accepted_at();
        let time = self.converged_since.map(|since| since.since(last_update.unwrap_or(Time::ZERO)));
        ConvergenceOutcome {
            replicated: !self.published_digests.is_empty(),
            since: self.converged_since,
            last_update,
            last_heal: self.last_heal,
            time,
            after_heal: self.last_heal.and_then(|heal| self.converged_since.map(|since| since.since(heal))),
            rounds: time.map(|time| time.div_ceil(self.round_length)),
            live: self.updates.live_replicas,
            states: self.count_states(),
            unacknowledged: count(|update| !update.acknowledged),
            missing,
            lost: count(|update| update.lost && update.acknowledged),
            gone: count(|update| update.gone),
            updates,
            recent_spreads: std::mem::take(&mut self.recent_spreads),
        }
    }

    /// The number of different digests that the replicas publish.
    fn count_states(&self) -> u32 {
        if self.agreement.unanimous_count() > 0 {
            return 1;
        }
        self.published_digests.iter().flatten().collect::<ChunkSet<_>>().len() as u32
    }

    /// Updates `converged_since`. Missing updates prevent convergence only under [`UpdateGuarantee::All`].
    #[inline]
    fn update_convergence(&mut self, now: Time) {
        let UpdateTracker { guarantee, live_replicas, missing_count, .. } = self.updates;
        let has_required_updates = missing_count == 0 || guarantee != UpdateGuarantee::All;
        // `&` instead of `&&`, because these conditions are unpredictable and cheap.
        let is_converged = (self.agreement.unanimous_count() == live_replicas) & (live_replicas > 0) & has_required_updates;
        if is_converged != self.converged_since.is_some() {
            self.converged_since = is_converged.then_some(now);
        }
    }
}
