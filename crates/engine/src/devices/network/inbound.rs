//! The queues that several senders share: a shared link, and then the receiver's network interface. A message enters them after
//! the latency of its first packet, because only then is its place among the messages of other senders known. They belong to the
//! network, so a crash does not empty them.

use super::Links;
use super::queues::{Burst, Queue};
use crate::base::collections::HashMap;
use crate::base::id::NodeId;
use crate::base::link::Endpoints;
use crate::base::meter::{InboundQueue, QueueId};
use crate::base::time::{Nanos, Time};
use crate::config::setup::{Bandwidth, Setup};

/// A queue is created by its first message.
type LazyQueue = (Bandwidth, Option<Queue>);

#[derive(Clone, Debug)]
pub(super) struct InboundQueues {
    shared_links: Vec<LazyQueue>,
    /// By pair of sites.
    shared_between: Vec<Option<u32>>,
    /// By replica. Empty if no host has a limit.
    interfaces: Vec<Option<LazyQueue>>,
    /// When the last packet of each pair's latest long message leaves the last queue. Never iterated.
    long_arrivals: HashMap<Endpoints, Time>,
}

impl InboundQueues {
    pub(super) fn new(run: &Setup) -> Option<Box<InboundQueues>> {
        run.inbound_bandwidths().next()?;
        let mut interfaces = Vec::new();
        for hosts in &run.hosts {
            let Some(ingress) = hosts.ingress else { continue };
            interfaces.resize(run.nodes as usize, None);
            hosts.nodes.iter().for_each(|node| interfaces[node.index()] = Some((ingress, None)));
        }
        let shared_links = run.network.shared_links.iter().map(|link| (link.bandwidth, None)).collect();
        let shared_between = run.network.shared_between.clone();
        Some(Box::new(InboundQueues { shared_links, shared_between, interfaces, long_arrivals: HashMap::default() }))
    }
}

impl Links {
    /// The first inbound queue of a message for `to`, which has yet to leave `link`.
    #[inline]
    pub(crate) fn first_inbound_queue(&self, link: Option<Endpoints>, to: NodeId) -> Option<InboundQueue> {
        let inbound = self.inbound.as_ref()?;
        let shared = link.and_then(|(from, to)| *inbound.shared_between.get(self.sites.pair(from, to)?)?);
        let has_ingress = inbound.interfaces.get(to.index()).is_some_and(Option::is_some);
        shared.map(InboundQueue::SharedLink).or(has_ingress.then_some(InboundQueue::Ingress))
    }

    /// The queue that follows `current` on the way to `to`.
    pub(crate) fn next_inbound_queue(&self, current: InboundQueue, to: NodeId) -> Option<InboundQueue> {
        self.first_inbound_queue(None, to).filter(|next| *next != current)
    }

    pub(super) fn inbound_bandwidth(&self, which: InboundQueue, to: NodeId) -> Bandwidth {
        let queue = self.inbound.as_ref().and_then(|inbound| match which {
            InboundQueue::SharedLink(index) => inbound.shared_links.get(index as usize),
            InboundQueue::Ingress => inbound.interfaces[to.index()].as_ref(),
        });
        queue.expect("`first_inbound_queue` has named the queue").0
    }

    /// Returns the burst as it leaves the queue, or `None` if the queue is full.
    pub(crate) fn enqueue_inbound(&mut self, burst: Burst, which: InboundQueue, (from, to): Endpoints) -> Option<Burst> {
        let queue = self.inbound.as_mut().and_then(|inbound| match which {
            InboundQueue::SharedLink(index) => inbound.shared_links.get_mut(index as usize),
            InboundQueue::Ingress => inbound.interfaces[to.index()].as_mut(),
        });
        let (bandwidth, queue) = queue.expect("`first_inbound_queue` has named the queue");
        let queue = queue.get_or_insert(Queue::with_id(QueueId::inbound(which, from, to)));
        queue.push(burst, bandwidth, &mut self.queues.meter)
    }

    /// When a message arrives that leaves its last queue as `burst`. A queue books a long message when its head enters, so the
    /// pair's next message could otherwise overtake the tail.
    pub(crate) fn arrival_after_inbound(&mut self, burst: &Burst, endpoints: Endpoints) -> Time {
        let long_arrivals = &mut self.inbound.as_mut().expect("the message has passed an inbound queue").long_arrivals;
        let arrival = long_arrivals.remove(&endpoints).map_or(burst.tail, |earlier| earlier.max(burst.tail));
        if arrival > burst.head {
            long_arrivals.insert(endpoints, arrival);
        }
        arrival
    }

    /// The rest of the pair's latest message will never come.
    pub(crate) fn forget_long_arrival(&mut self, endpoints: Endpoints) {
        if let Some(inbound) = &mut self.inbound {
            inbound.long_arrivals.remove(&endpoints);
        }
    }

    /// Records the waits of a message in all its queues, once it has entered the last.
    pub(crate) fn record_total_wait(&mut self, wait: Nanos) {
        self.queues.waits.record(wait);
    }
}
