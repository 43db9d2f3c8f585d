//! What a handler tells the measures. None of it changes the run.

use super::{Context, Effect};
use crate::base::id::{NodeId, OpId};
use crate::base::time::Nanos;
use crate::base::wire::Wire;
use crate::protocol::actor::Actor;
use crate::protocol::observations::Sighting;

impl<A: Actor> Context<'_, A> {
    /// States that an option, such as a window, now makes `count` requests wait. If such waits are a notable part of
    /// the latency, the report names the option. This does not change the run.
    ///
    /// The count lasts until any node's next call with the same `queue`, and is dropped if there is none. So a queue that ends
    /// with a term or a crash should have the term or [`Context::restarts`] in its key.
    #[inline]
    pub fn report_backlog(&mut self, option: &'static str, queue: impl Wire, count: usize) {
        self.set_backlog(option, queue, count);
    }

    /// Reports a [backlog](Context::report_backlog) of operations that are tried again when their wait ends.
    pub fn report_backoff(&mut self, option: &'static str, queue: impl Wire, count: usize) {
        let ended_count = self.set_backlog(option, queue, count);
        self.observations.stalls.has_retried |= ended_count > 0;
    }

    /// Returns the number of waits that have ended.
    #[inline]
    fn set_backlog(&mut self, option: &'static str, queue: impl Wire, count: usize) -> u64 {
        if (count > 0 || self.observations.stalls.has_backlog()) && !self.choices.is_exploring() {
            return self.observations.stalls.set_backlog(option, queue.wire_digest(), count as u64, self.now);
        }
        0
    }

    /// Notes a wait before a repeat that an adaptive timeout has made longer than configured.
    pub fn note_stretched_wait(&mut self, wait: Nanos) {
        self.observations.stalls.add_stretched(wait);
    }

    /// Notes that the service has worked, and that its rules demand a refusal, as for an overdraft.
    pub fn note_declined_update(&mut self) {
        self.observations.declined_updates.push(self.now);
    }

    /// Tells the measures of propagation that the digest which this handler reports includes the update of `operation`.
    pub fn report_sighting(&mut self, operation: OpId, replaces: Option<OpId>) {
        self.observations.sightings.push(Sighting { node: self.node, operation, replaces });
    }

    /// Reports a state whose `digest` takes a pass over all keys. Most runs only compare states, for which a hash that the actor
    /// keeps up to date is enough. The digest of such a run takes the final states from [`Actor::replica_digest`].
    #[inline]
    pub fn report_fingerprint(&mut self, fingerprint: u64, digest: impl FnOnce() -> u64) {
        self.report_digest(if self.run.settings.allows_fingerprints { fingerprint } else { digest() });
    }

    /// If this node is the leader, the time until the next one announces itself counts as leaderless. Unlike after a fact that
    /// steps down, faults aimed at the leader still hit this node.
    pub fn stand_aside(&mut self) {
        self.push(Effect::StandAside);
    }

    /// For a leadership that rotates: until the next leader announces itself, this one counts only while its successor could lead
    /// too.
    pub fn hand_over(&mut self, successor: NodeId) {
        self.push(Effect::HandOver(successor));
    }

    /// Counts the further messages and forced writes of this handler, and all that they cause, as idle traffic. Call it for rounds
    /// that would run without any request, if their kinds of message also do work. It does not change the run.
    pub fn report_maintenance(&mut self) {
        self.push(Effect::Maintenance);
    }
}
