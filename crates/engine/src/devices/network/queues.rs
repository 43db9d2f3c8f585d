//! FIFO queues of bandwidth-limited links and network interfaces. A queue stores only the time at which it will be empty.

use crate::base::collections::HashMap;
use crate::base::histogram::WaitTimes;
use crate::base::id::NodeId;
use crate::base::meter::{Meter, QueueId};
use crate::base::time::{Nanos, SECOND, Time};
use crate::config::setup::{Bandwidth, Setup};

#[derive(Clone, Debug)]
pub(super) struct Queues {
    /// By sender. Hash order cannot affect a run.
    links: HashMap<NodeId, LinkQueues>,
    /// Each replica's outgoing bandwidth, and the queue of its interface. Empty if no host has a limit.
    interfaces: Vec<Option<(Bandwidth, Queue)>>,
    /// Total time that each message spent in queues.
    pub(super) waits: WaitTimes,
    /// The wait of the latest message in its sender's queues.
    pub(super) last_wait: Nanos,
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

    /// Like [`reserve`], and reports to the meter.
    pub(super) fn push(
        &mut self,
        ready_at: u64,
        rate: &Bandwidth,
        bytes: u64,
        total_wait: &mut Nanos,
        meter: &mut Meter,
    ) -> Option<u64> {
        let start = self.busy_until.max(ready_at);
        let Some(end) = reserve(&mut self.busy_until, ready_at, rate, bytes, total_wait) else {
            meter.record_drop(&mut self.id, Time(ready_at));
            return None;
        };
        meter.record_job(&mut self.id, Time(ready_at), start - ready_at);
        meter.record_busy(&mut self.id, Time(start), Time(end));
        Some(end)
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
        Queues { links: HashMap::default(), interfaces, waits: WaitTimes::default(), last_wait: 0, meter }
    }

    pub(super) fn has_interfaces(&self) -> bool {
        !self.interfaces.is_empty()
    }

    /// Whether a message from this replica over a link of this bandwidth may have to wait.
    #[inline]
    pub(super) fn may_delay(&self, from: NodeId, link: Option<&Bandwidth>) -> bool {
        link.is_some() || self.interfaces.get(from.index()).is_some_and(Option::is_some)
    }

    /// Queues a message at the sender's interface and then at `link`, given as (index in the setup, bandwidth). Returns the time
    /// until the last byte has entered the link, or `None` if a queue is full. A message that the link's queue rejects still uses
    /// interface bandwidth.
    pub(super) fn enqueue(
        &mut self,
        now: Time,
        (from, to): (NodeId, NodeId),
        link: (usize, Option<&Bandwidth>),
        bytes: u64,
    ) -> Option<Nanos> {
        let (mut ready_at, mut total_wait) = (now.0, 0);
        if let Some(Some((rate, queue))) = self.interfaces.get_mut(from.index()) {
            ready_at = queue.push(ready_at, rate, bytes, &mut total_wait, &mut self.meter)?;
        }
        if let (link_index, Some(rate)) = link {
            let queue = self.links.entry(from).or_default().get(now, from, (to, link_index as u32));
            ready_at = queue.push(ready_at, rate, bytes, &mut total_wait, &mut self.meter)?;
        }
        self.last_wait = total_wait;
        Some(ready_at - now.0)
    }

    pub(super) fn clear(&mut self, sender: NodeId, now: Time) {
        let links = self.links.get_mut(&sender).into_iter().flat_map(|links| links.queues.values_mut());
        let interface = self.interfaces.get_mut(sender.index()).into_iter().flatten().map(|(_, queue)| queue);
        links.chain(interface).for_each(|queue| queue.clear(now, &mut self.meter));
    }
}

/// Queues a message. Returns the time at which its last byte leaves, or `None` if the queue is full.
fn reserve(busy_until: &mut u64, ready_at: u64, rate: &Bandwidth, bytes: u64, total_wait: &mut Nanos) -> Option<u64> {
    let wait = busy_until.saturating_sub(ready_at);
    if let Some(capacity) = rate.queue_bytes {
        let queued_bytes = u128::from(wait) * u128::from(rate.bytes_per_second) / u128::from(SECOND);
        if queued_bytes + u128::from(bytes) > u128::from(capacity) {
            return None;
        }
    }
    *total_wait = total_wait.saturating_add(wait);
    *busy_until = (*busy_until).max(ready_at).saturating_add(rate.transmission_time(bytes));
    Some(*busy_until)
}

impl Bandwidth {
    /// The time to transmit this many bytes, rounded up.
    pub fn transmission_time(&self, bytes: u64) -> Nanos {
        let nanos = (u128::from(bytes) * u128::from(SECOND)).div_ceil(u128::from(self.bytes_per_second));
        u64::try_from(nanos).unwrap_or(u64::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::latency::Distribution;

    #[test]
    fn queues_are_first_in_first_out_and_reject_messages_when_full() {
        let rate = Bandwidth { bytes_per_second: 1_000_000, queue_bytes: Some(250) };
        let (mut busy_until, mut waited) = (0, 0);
        let mut send = |at, bytes| reserve(&mut busy_until, at, &rate, bytes, &mut waited);
        assert_eq!(send(0, 100), Some(100_000));
        assert_eq!(send(0, 100), Some(200_000), "waits for the first message");
        assert_eq!(send(0, 100), None, "300 bytes exceed the capacity of 250");
        assert_eq!(send(50_000, 100), Some(300_000), "half of the first message has left");
        assert_eq!(send(1_000_000, 1), Some(1_001_000), "an idle link starts immediately");
        assert_eq!(waited, 250_000);
    }

    #[test]
    fn only_busy_links_keep_a_queue() {
        let mut queues = Queues::new(&Setup::plain(1, 2, SECOND, Distribution::Constant { ns: 0 }));
        let rate = Bandwidth { bytes_per_second: 1_000_000, queue_bytes: None };
        let mut send = |at, to, bytes| queues.enqueue(Time(at), (NodeId(0), NodeId(to)), (0, Some(&rate)), bytes);
        send(0, 1, 1_000_000);
        (2..1_000).for_each(|to| assert_eq!(send(u64::from(to) * 10_000, to, 1), Some(1_000)));
        assert_eq!(send(SECOND / 2, 1, 1), Some(SECOND / 2 + 1_000));
        assert!(queues.links[&NodeId(0)].queues.len() <= 5);
    }

    #[test]
    fn a_replica_that_moves_to_a_faster_link_does_not_wait_for_the_slow_one() {
        let mut queues = Queues::new(&Setup::plain(1, 2, SECOND, Distribution::Constant { ns: 0 }));
        let [slow, fast] = [1_000, 1_000_000].map(|bytes_per_second| Bandwidth { bytes_per_second, queue_bytes: None });
        let mut send = |link| queues.enqueue(Time::ZERO, (NodeId(0), NodeId(1)), link, 100);
        assert_eq!(send((0, Some(&slow))), Some(SECOND / 10));
        assert_eq!(send((1, Some(&fast))), Some(100_000));
        assert_eq!(send((0, Some(&slow))), Some(SECOND / 5), "the slow link is still busy with its first message");
    }
}
