//! Measures the load on the queues of hosts and links within chosen periods of a run. Metering never changes the run.

use crate::base::id::NodeId;
use crate::base::time::{Nanos, Time};
use std::num::NonZeroU32;

/// A scenario's limits on its measurement window, which lies within the time in which clients are active.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct WindowMargins {
    /// The window opens this long after the clients start.
    pub warm_up: Nanos,
    /// The window closes this long before the clients stop.
    pub cool_down: Nanos,
}

impl WindowMargins {
    pub fn new(warm_up: Nanos, cool_down: Nanos) -> WindowMargins {
        WindowMargins { warm_up, cool_down }
    }
}

/// A period in which queues are metered. Periods may overlap; the overlap counts once.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct MeteredPeriod {
    pub from: Time,
    pub until: Time,
    /// An index into [`crate::setup::Setup::populations`]. The period ends early if that population reaches its limit of
    /// operations.
    pub population: Option<usize>,
}

impl MeteredPeriod {
    pub fn new(from: Time, until: Time, population: Option<usize>) -> MeteredPeriod {
        MeteredPeriod { from, until, population }
    }

    /// The union of the periods, as disjoint `(from, until)` of positive length in ascending order.
    pub fn union(periods: &[MeteredPeriod]) -> Vec<(Time, Time)> {
        let mut union: Vec<_> = periods.iter().map(|period| (period.from, period.until)).filter(|(from, to)| from < to).collect();
        union.sort_unstable();
        union.dedup_by(|later, earlier| {
            let overlaps = later.0 <= earlier.1;
            if overlaps {
                earlier.1 = earlier.1.max(later.1);
            }
            overlaps
        });
        union
    }
}

/// The load on all queues of one kind, such as the inboxes of hosts, within the metered periods.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct MeteredLoad {
    /// The [`MeteredPeriod::union`] of the periods, as they ended.
    pub periods: Vec<(Time, Time)>,
    /// The queues that were used, in the order of their first use.
    pub queues: Vec<QueueLoad>,
    /// The longest wait at any queue in each of a few hundred equal intervals, with the start of the interval. Intervals without
    /// a job are left out.
    pub longest_waits: Vec<(Time, Nanos)>,
}

/// The load on one host, link or network interface.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct QueueLoad {
    /// The host, or the sender. A link that several pairs share has the ends of its first message.
    pub node: NodeId,
    /// The receiver at the end of a link. `None` for a host or its interface.
    pub to: Option<NodeId>,
    pub busy: Nanos,
    /// The number of messages and requests that were served.
    pub served: u64,
    /// The number of arrivals that found the queue full.
    pub dropped: u64,
    pub first_drop: Option<FirstDrop>,
    pub last_drop: Option<Time>,
    /// `None` for the queues of hosts, of outgoing interfaces, and of the link of one pair.
    pub inbound: Option<InboundQueue>,
}

/// The totals of a queue when it first was full.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct FirstDrop {
    pub at: Time,
    pub busy: Nanos,
    pub served: u64,
}

/// The handle by which a queue reports to its [`Meter`]. The meter keeps no data for a queue that is idle in all periods.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct QueueId {
    node: NodeId,
    to: Option<NodeId>,
    inbound: Option<InboundQueue>,
    /// The position in [`MeteredLoad::queues`], counted from 1.
    position: Option<NonZeroU32>,
}

impl QueueId {
    pub(crate) fn new(node: NodeId, to: Option<NodeId>) -> QueueId {
        QueueId { node, to, inbound: None, position: None }
    }

    pub(crate) fn is_metered(&self) -> bool {
        self.position.is_some()
    }

    pub(crate) fn inbound(queue: InboundQueue, from: NodeId, to: NodeId) -> QueueId {
        let ends = if queue == InboundQueue::Ingress { QueueId::new(to, None) } else { QueueId::new(from, Some(to)) };
        QueueId { inbound: Some(queue), ..ends }
    }
}

/// When the waits fill this many intervals, the length of the intervals doubles.
const INTERVALS_MAX: u64 = 1_024;

/// The queues that a protocol keeps itself, one for each node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ProtocolQueues {
    pub(crate) meter: Meter,
    queues: Vec<QueueId>,
}

impl ProtocolQueues {
    pub(crate) fn new(periods: &[MeteredPeriod], nodes: u32) -> ProtocolQueues {
        ProtocolQueues { meter: Meter::new(periods), queues: (0..nodes).map(|node| QueueId::new(NodeId(node), None)).collect() }
    }

    pub(crate) fn record_job(&mut self, node: NodeId, now: Time, wait: Nanos, busy: Nanos) {
        self.meter.record_job(&mut self.queues[node.index()], now, wait);
        self.meter.record_busy(&mut self.queues[node.index()], now, now + busy);
    }

    pub(crate) fn record_drop(&mut self, node: NodeId, now: Time) {
        self.meter.record_drop(&mut self.queues[node.index()], now);
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Meter {
    planned_periods: Vec<MeteredPeriod>,
    load: MeteredLoad,
    /// The longest wait in each interval since the start of the first period.
    waits: Vec<Option<Nanos>>,
    /// An interval lasts 2 to this power, in ns.
    interval_bits: u32,
}

impl Meter {
    pub(crate) fn new(periods: &[MeteredPeriod]) -> Meter {
        let load = MeteredLoad { periods: MeteredPeriod::union(periods), ..MeteredLoad::default() };
        Meter { planned_periods: periods.to_vec(), load, waits: Vec::new(), interval_bits: 0 }
    }

    /// Ends the period of a population that has started its last operation.
    pub(crate) fn end_population(&mut self, population: usize, now: Time) {
        let periods = self.planned_periods.iter_mut().filter(|period| period.population == Some(population));
        periods.for_each(|period| period.until = period.until.min(now));
        self.load.periods = MeteredPeriod::union(&self.planned_periods);
    }

    /// Records that a queue has accepted a job for service, after or with this wait.
    #[inline]
    pub(crate) fn record_job(&mut self, queue: &mut QueueId, now: Time, wait: Nanos) {
        if self.metered_time(now, now + 1) == 0 {
            return;
        }
        self.load_of(queue).served += 1;
        self.add_wait(now, wait);
    }

    /// Records the wait of work that does not count as served.
    pub(crate) fn record_wait(&mut self, now: Time, wait: Nanos) {
        if self.metered_time(now, now + 1) > 0 {
            self.add_wait(now, wait);
        }
    }

    #[inline]
    fn add_wait(&mut self, now: Time, wait: Nanos) {
        let elapsed = now.since(self.load.periods[0].0);
        while elapsed >> self.interval_bits >= INTERVALS_MAX {
            self.waits = self.waits.chunks(2).map(|pair| pair.iter().copied().max().flatten()).collect();
            self.interval_bits += 1;
        }
        let index = (elapsed >> self.interval_bits) as usize;
        if self.waits.len() <= index {
            self.waits.resize(index + 1, None);
        }
        self.waits[index] = self.waits[index].max(Some(wait));
    }

    #[inline]
    pub(crate) fn record_busy(&mut self, queue: &mut QueueId, from: Time, until: Time) {
        let busy = self.metered_time(from, until);
        if busy > 0 {
            self.load_of(queue).busy += busy;
        }
    }

    /// Takes back busy time that was recorded in advance.
    pub(crate) fn cancel_busy(&mut self, queue: &mut QueueId, from: Time, until: Time) {
        let busy = self.metered_time(from, until);
        if busy > 0 && queue.position.is_some() {
            let load = self.load_of(queue);
            load.busy = load.busy.saturating_sub(busy);
        }
    }

    pub(crate) fn record_drop(&mut self, queue: &mut QueueId, now: Time) {
        if self.metered_time(now, now + 1) > 0 {
            let load = self.load_of(queue);
            load.first_drop.get_or_insert(FirstDrop { at: now, busy: load.busy, served: load.served });
            (load.dropped, load.last_drop) = (load.dropped + 1, Some(now));
        }
    }

    /// Moves the results out. Nothing may be recorded afterwards.
    pub(crate) fn finish(&mut self) -> MeteredLoad {
        let start = self.load.periods.first().map_or(Time::ZERO, |(from, _)| *from);
        let waits = (0..).zip(&self.waits).filter_map(|(index, wait)| Some((start + (index << self.interval_bits), (*wait)?)));
        MeteredLoad { longest_waits: waits.collect(), ..std::mem::take(&mut self.load) }
    }

    /// The part of an interval that lies within the periods.
    #[inline]
    fn metered_time(&self, from: Time, until: Time) -> Nanos {
        let periods = &self.load.periods;
        let later_periods = periods[periods.partition_point(|(_, end)| *end <= from)..].iter();
        later_periods.take_while(|(start, _)| *start < until).map(|(start, end)| until.min(*end).since(from.max(*start))).sum()
    }

    fn load_of(&mut self, queue: &mut QueueId) -> &mut QueueLoad {
        let queues = &mut self.load.queues;
        if queue.position.is_none() {
            let QueueId { node, to, inbound, .. } = *queue;
            queues.push(QueueLoad { node, to, busy: 0, served: 0, dropped: 0, first_drop: None, last_drop: None, inbound });
            queue.position = NonZeroU32::new(queues.len() as u32);
        }
        &mut queues[queue.position.expect("a run has fewer than 2^32 queues").get() as usize - 1]
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum InboundQueue {
    /// An index into [`crate::setup::Network::shared_links`].
    SharedLink(u32),
    Ingress,
}
