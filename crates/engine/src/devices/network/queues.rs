//! FIFO queues of bandwidth-limited links and network interfaces. A queue stores only the time at which it will be empty.
//!
//! What passes a queue is a [`Burst`] of packets. Its first packet moves on while later ones still arrive, so the stages of a path
//! overlap, and the slowest decides how long the burst takes.

use crate::base::collections::HashMap;
use crate::base::histogram::WaitTimes;
use crate::base::id::NodeId;
use crate::base::link::Endpoints;
use crate::base::meter::{Meter, QueueId};
use crate::base::time::{Nanos, SECOND, Time};
use crate::config::setup::{Bandwidth, Setup};

/// Packets that were sent back to back, at some stage of their path.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Burst {
    /// When the first packet is complete at this stage.
    pub(crate) head: Time,
    /// When the last one is. Never before `head`.
    pub(crate) tail: Time,
    /// With headers.
    pub(crate) bytes: u64,
    /// The size of a full packet, with its header. At least 1.
    pub(crate) packet_bytes: u64,
    /// How long the head has waited behind other bursts so far.
    pub(crate) waited: Nanos,
    /// Whether a full queue drops only the packets that do not fit. Otherwise it drops all.
    pub(crate) is_divisible: bool,
}

impl Burst {
    /// A message that is ready at its sender, and needs all its packets.
    pub(super) fn of_message(now: Time, bytes: u64, packet_bytes: u64) -> Burst {
        Burst { head: now, tail: now, bytes, packet_bytes, waited: 0, is_divisible: false }
    }

    /// The time from the first packet to the last.
    pub(crate) fn spread(&self) -> Nanos {
        self.tail - self.head
    }
}

#[derive(Clone, Debug)]
pub(super) struct Queues {
    /// By sender. Hash order cannot affect a run.
    links: HashMap<NodeId, LinkQueues>,
    /// Each replica's outgoing bandwidth, and the queue of its interface. Empty if no host has a limit.
    interfaces: Vec<Option<(Bandwidth, Queue)>>,
    /// Total time that each message spent in queues.
    pub(super) waits: WaitTimes,
    pub(super) meter: Meter,
}

/// The queues of one sender's links, by (receiver, link index). If a replica moves to another site, those of its former links remain.
#[derive(Clone, Default, Debug)]
struct LinkQueues {
    queues: HashMap<(NodeId, u32), Queue>,
    /// With more queues than this, the drained ones are freed.
    count_max: usize,
}

impl LinkQueues {
    fn get(&mut self, now: Time, from: NodeId, link: (NodeId, u32)) -> &mut Queue {
        if self.queues.len() > self.count_max {
            // The meter finds a queue's totals by its id.
            self.queues.retain(|_, queue| queue.busy_until > now.0 || queue.id.is_metered());
            self.count_max = 2 * self.queues.len() + 2;
        }
        self.queues.entry(link).or_insert(Queue::new(from, Some(link.0)))
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Queue {
    /// The time at which the queue will be empty.
    busy_until: u64,
    id: QueueId,
}

impl Queue {
    fn new(from: NodeId, to: Option<NodeId>) -> Queue {
        Queue::with_id(QueueId::new(from, to))
    }

    pub(super) fn with_id(id: QueueId) -> Queue {
        Queue { busy_until: 0, id }
    }

    /// Returns the burst as it leaves the queue, or `None` if nothing of it fits.
    pub(super) fn push(&mut self, burst: Burst, rate: &Bandwidth, meter: &mut Meter) -> Option<Burst> {
        let start = burst.head.max(Time(self.busy_until));
        let wait = start - burst.head;
        let accepted = rate.accepted_bytes(&burst, wait);
        if accepted != Some(burst.bytes) {
            meter.record_drop(&mut self.id, burst.head);
        }
        let bytes = accepted?;
        let end = start + rate.transmission_time(bytes);
        self.busy_until = end.0;
        meter.record_job(&mut self.id, burst.head, wait);
        meter.record_busy(&mut self.id, start, end);
        let packet_time = if bytes <= burst.packet_bytes { end - start } else { rate.transmission_time(burst.packet_bytes) };
        let waited = burst.waited.saturating_add(wait);
        Some(Burst { head: start + packet_time, tail: end.max(burst.tail + packet_time), bytes, waited, ..burst })
    }

    fn clear(&mut self, now: Time, meter: &mut Meter) {
        meter.cancel_busy(&mut self.id, now, Time(std::mem::take(&mut self.busy_until)));
    }
}

impl Queues {
    pub(super) fn new(run: &Setup) -> Queues {
        let mut interfaces = Vec::new();
        for hosts in &run.hosts {
            let Some(egress) = hosts.egress else { continue };
            interfaces.resize(run.nodes as usize, None);
            hosts.nodes.iter().for_each(|node| interfaces[node.index()] = Some((egress, Queue::new(node, None))));
        }
        let meter = Meter::new(&run.settings.metered_periods);
        Queues { links: HashMap::default(), interfaces, waits: WaitTimes::default(), meter }
    }

    pub(super) fn has_interfaces(&self) -> bool {
        !self.interfaces.is_empty()
    }

    /// The bandwidth of a node's outgoing interface, and when that will be free.
    pub(super) fn interface(&self, node: NodeId) -> Option<(Bandwidth, Time)> {
        let (bandwidth, queue) = self.interfaces.get(node.index())?.as_ref()?;
        Some((*bandwidth, Time(queue.busy_until)))
    }

    /// Whether a message from this replica over a link of this bandwidth may have to wait.
    #[inline]
    pub(super) fn may_delay(&self, from: NodeId, link: Option<&Bandwidth>) -> bool {
        link.is_some() || self.interfaces.get(from.index()).is_some_and(Option::is_some)
    }

    /// Passes a burst through the sender's interface and then through `link`, given as (index in the setup, bandwidth). Returns
    /// `None` if a queue is full. What the link's queue rejects still uses interface bandwidth.
    pub(super) fn enqueue(
        &mut self,
        mut burst: Burst,
        (from, to): Endpoints,
        link: (usize, Option<&Bandwidth>),
    ) -> Option<Burst> {
        let now = burst.head;
        if let Some(Some((rate, queue))) = self.interfaces.get_mut(from.index()) {
            burst = queue.push(burst, rate, &mut self.meter)?;
        }
        if let (link_index, Some(rate)) = link {
            let queue = self.links.entry(from).or_default().get(now, from, (to, link_index as u32));
            burst = queue.push(burst, rate, &mut self.meter)?;
        }
        Some(burst)
    }

    pub(super) fn clear(&mut self, sender: NodeId, now: Time) {
        let links = self.links.get_mut(&sender).into_iter().flat_map(|links| links.queues.values_mut());
        let interface = self.interfaces.get_mut(sender.index()).into_iter().flatten().map(|(_, queue)| queue);
        links.chain(interface).for_each(|queue| queue.clear(now, &mut self.meter));
    }
}

impl Bandwidth {
    /// The time to transmit this many bytes, rounded up.
    pub fn transmission_time(&self, bytes: u64) -> Nanos {
        let nanos = (u128::from(bytes) * u128::from(SECOND)).div_ceil(u128::from(self.bytes_per_second));
        u64::try_from(nanos).unwrap_or(u64::MAX)
    }

    /// The bytes that pass in this time, rounded down.
    pub(super) fn bytes_in(&self, time: Nanos) -> u64 {
        let bytes = u128::from(time) * u128::from(self.bytes_per_second) / u128::from(SECOND);
        u64::try_from(bytes).unwrap_or(u64::MAX)
    }

    /// How much of a burst fits into the queue, if that needs `wait` to drain. `None` if nothing does.
    fn accepted_bytes(&self, burst: &Burst, wait: Nanos) -> Option<u64> {
        let Some(capacity) = self.queue_bytes else { return Some(burst.bytes) };
        // The queue drains while the packets of a divisible burst arrive.
        let drained = if burst.is_divisible { self.bytes_in(burst.spread()) } else { 0 };
        let room = capacity.saturating_add(drained).checked_sub(self.bytes_in(wait))?;
        if burst.bytes <= room {
            return Some(burst.bytes);
        }
        let whole_packets = room - room % burst.packet_bytes;
        (burst.is_divisible && whole_packets > 0).then_some(whole_packets)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::latency::Distribution;

    /// One byte takes 1 µs.
    const RATE: Bandwidth = Bandwidth { bytes_per_second: 1_000_000, queue_bytes: None };

    fn message(at: u64, bytes: u64) -> Burst {
        Burst::of_message(Time(at), bytes, 100)
    }

    fn empty_queue() -> Queue {
        Queue::new(NodeId(0), None)
    }

    fn no_queues() -> Queues {
        Queues::new(&Setup::plain(1, 2, SECOND, Distribution::Constant { ns: 0 }))
    }

    #[test]
    fn queues_are_first_in_first_out_and_reject_messages_when_full() {
        let rate = Bandwidth { queue_bytes: Some(250), ..RATE };
        let mut queue = empty_queue();
        let mut send =
            |at, bytes| queue.push(message(at, bytes), &rate, &mut Meter::new(&[])).map(|left| (left.waited, left.tail.0));
        assert_eq!(send(0, 100), Some((0, 100_000)));
        assert_eq!(send(0, 100), Some((100_000, 200_000)), "waits for the first message");
        assert_eq!(send(0, 100), None, "300 bytes exceed the capacity of 250");
        assert_eq!(send(50_000, 100), Some((150_000, 300_000)), "half of the first message has left");
        assert_eq!(send(1_000_000, 1), Some((0, 1_001_000)), "an idle link starts immediately");
    }

    #[test]
    fn two_stages_take_the_time_of_the_slower_and_one_packet_of_the_other() {
        let fast = Bandwidth { bytes_per_second: 10_000_000, ..RATE };
        for rates in [[RATE, fast], [fast, RATE]] {
            let pass = |burst, rate| empty_queue().push(burst, rate, &mut Meter::new(&[]));
            let left = rates.iter().try_fold(message(0, 1_000), pass).unwrap();
            assert_eq!((left.head, left.tail), (Time(110_000), Time(1_010_000)));
        }
    }

    #[test]
    fn a_divisible_burst_loses_only_the_packets_that_do_not_fit() {
        let rate = Bandwidth { queue_bytes: Some(250), ..RATE };
        for (spread, accepted) in [(0, 200), (400_000, 600), (900_000, 1_000)] {
            let burst = Burst { tail: Time(spread), is_divisible: true, ..message(0, 1_000) };
            assert_eq!(empty_queue().push(burst, &rate, &mut Meter::new(&[])).unwrap().bytes, accepted);
        }
    }

    #[test]
    fn only_busy_links_keep_a_queue() {
        let mut queues = no_queues();
        let mut send =
            |at, to, bytes| queues.enqueue(message(at, bytes), (NodeId(0), NodeId(to)), (0, Some(&RATE))).unwrap().tail.0 - at;
        send(0, 1, 1_000_000);
        (2..1_000).for_each(|to| assert_eq!(send(u64::from(to) * 10_000, to, 1), 1_000));
        assert_eq!(send(SECOND / 2, 1, 1), SECOND / 2 + 1_000);
        assert!(queues.links[&NodeId(0)].queues.len() <= 5);
    }

    #[test]
    fn a_replica_that_moves_to_a_faster_link_does_not_wait_for_the_slow_one() {
        let mut queues = no_queues();
        let slow = Bandwidth { bytes_per_second: 1_000, ..RATE };
        let mut send = |link| queues.enqueue(message(0, 100), (NodeId(0), NodeId(1)), link).unwrap().tail.0;
        assert_eq!(send((0, Some(&slow))), SECOND / 10);
        assert_eq!(send((1, Some(&RATE))), 100_000);
        assert_eq!(send((0, Some(&slow))), SECOND / 5, "the slow link is still busy with its first message");
    }
}
