//! The queues that several senders share: a shared link, and then the receiver's network interface. A message enters them after
//! its latency, because only then is its place among the messages of other senders known. They belong to the network, so a crash
//! does not empty them.

use super::Links;
use super::queues::Queue;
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
        Some(Box::new(InboundQueues { shared_links, shared_between: run.network.shared_between.clone(), interfaces }))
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

    /// Returns the start and the end of the message's transmission, or `None` if the queue is full.
    pub(crate) fn enqueue_inbound(
        &mut self,
        now: Time,
        which: InboundQueue,
        (from, to): Endpoints,
        bytes: u64,
    ) -> Option<(Time, Time)> {
        let queue = self.inbound.as_mut().and_then(|inbound| match which {
            InboundQueue::SharedLink(index) => inbound.shared_links.get_mut(index as usize),
            InboundQueue::Ingress => inbound.interfaces[to.index()].as_mut(),
        });
        let (bandwidth, queue) = queue.expect("`first_inbound_queue` has named the queue");
        let queue = queue.get_or_insert(Queue::with_id(QueueId::inbound(which, from, to)));
        let mut wait = 0;
        let end = queue.push(now.0, bandwidth, bytes, &mut wait, &mut self.queues.meter)?;
        Some((now + wait, Time(end)))
    }

    /// Records the waits of a message in all its queues, once it has entered the last.
    pub(crate) fn record_total_wait(&mut self, wait: Nanos) {
        self.queues.waits.record(wait);
    }
}
