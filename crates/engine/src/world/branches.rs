//! Starts a [branch](crate::setup::Branch): replaces the keys of all random streams that a run draws from while it proceeds.

use super::{StreamKeys, TimelineEvent, World};
use crate::base::random::Purpose;
use crate::config::branch::Priorities;
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::world::schedule::Schedule;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    #[cold]
    #[inline(never)]
    pub(super) fn start_branch(&mut self, index: usize) {
        let branch = self.run.settings.branches[index];
        let streams = branch.streams(self.run.seed);
        self.stream_keys = StreamKeys::new(&streams, self.stream_keys.clock, streams.stream(Purpose::Clock));
        self.hosts.key = streams.stream(Purpose::Service);
        self.disks.key = streams.stream(Purpose::Disk);
        self.byzantine.reseed(streams.stream(Purpose::Byzantine));
        self.populations.iter_mut().for_each(|state| state.generator.reseed(&streams));
        self.priorities = branch.has_priorities.then(|| Priorities::new(&streams));
        self.update_message_inspection();
        let displaced = self.triggers.reactor.as_mut().map(|reactor| reactor.start_branch(&self.run, index));
        displaced.into_iter().flatten().for_each(|start| self.end_strike(start));
    }

    /// Ends a fault of a strike now, or cancels it if it has not begun. The fault at `start + 1` is its planned end.
    fn end_strike(&mut self, start: usize) {
        let has_index = |index| move |event| matches!(event, TimelineEvent::TriggeredFault(other, _) if other == index);
        let is_cancelled = self.timeline.remove(has_index(start)).is_some();
        let Some((due, end)) = self.timeline.remove(has_index(start + 1)).filter(|_| !is_cancelled) else { return };
        self.timeline.add(self.now, end);
        // The record must say when the fault really ended, so that a schedule can repeat it.
        let trigger = self.fault_records[start + 1].planned.trigger.as_mut().expect("a strike has a trigger");
        trigger.delay -= due.since(self.now);
    }
}
