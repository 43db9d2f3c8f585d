//! Models the processor time of sending. A message waits in its host's outbox, and counts as sent only when it leaves.

use super::Job;
use crate::base::id::NodeId;
use crate::base::latency::{RandomDuration, Sampler};
use crate::base::time::Time;
use crate::config::setup::{HostGroup, TimePerByte};
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::world::World;
use crate::world::byzantine::DelayedSend;
use crate::world::schedule::Schedule;

#[derive(Clone, Debug)]
pub(super) struct SendTime {
    per_message: Option<Sampler>,
    per_byte: Option<TimePerByte>,
}

impl SendTime {
    pub(super) fn new(hosts: &HostGroup) -> Option<SendTime> {
        let per_message = hosts.send.as_ref().map(RandomDuration::sampler);
        hosts.has_send_time().then_some(SendTime { per_message, per_byte: hosts.send_per_byte })
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct QueuedSend {
    /// From [`World::hold_send`].
    number: u64,
    bytes: u64,
    queued_at: Time,
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    #[inline]
    fn send_time(&self, id: NodeId) -> Option<&SendTime> {
        self.hosts.kinds[self.hosts.by_node.get(id.index())?.kind? as usize].send_time.as_ref()
    }

    /// Exploration tries every order anyway, so it needs no outbox.
    #[inline]
    pub(in crate::world) fn has_send_time(&self, id: NodeId) -> bool {
        self.send_time(id).is_some() && self.exploration_script.is_none()
    }

    #[cold]
    #[inline(never)]
    pub(in crate::world) fn enqueue_send(&mut self, id: NodeId, bytes: u64, send: DelayedSend<A>) {
        let number = self.hold_send(id, send);
        self.hosts.by_node[id.index()].outbox.push_back(QueuedSend { number, bytes, queued_at: self.now });
        self.start_next_job(id);
    }

    pub(super) fn start_send(&mut self, id: NodeId) {
        let host = &self.hosts.by_node[id.index()];
        let head = host.outbox[0];
        let SendTime { per_message, per_byte } = self.send_time(id).expect("only a host with a time to send uses its outbox");
        let drawn = per_message.as_ref().map_or(0, |time| time.sample(self.hosts.key.draw(id.0, host.services_started)));
        let time_of_bytes = per_byte.map_or(0, |time| time.of(head.bytes));
        self.hosts.meter.record_wait(self.now, self.now.since(head.queued_at));
        self.start_job(id, Job::Sending { since: self.now }, drawn, time_of_bytes);
    }

    pub(super) fn finish_send(&mut self, id: NodeId, started_at: Time) {
        let send = self.hosts.by_node[id.index()].outbox.pop_front().expect("the message being sent is still in the outbox");
        self.recorder.waits(|waits| waits.next_sending = Some((send.queued_at, started_at)));
        self.release_delayed(id, send.number);
        self.recorder.waits(|waits| waits.next_sending = None);
    }

    pub(super) fn clear_outbox(&mut self, id: NodeId) {
        for send in std::mem::take(&mut self.hosts.by_node[id.index()].outbox) {
            self.discard_held_send(send.number);
        }
    }
}
