//! Sends messages over links that may lose, delay or duplicate them. Messages to nodes that are not neighbours are forwarded by
//! [`super::relay`]. The *byzantine filter* ([`super::byzantine`]) alters the messages of byzantine senders.

use super::byzantine::DelayedSend;
use super::connections::{Outgoing, StreamedMessage};
use super::stream::{Content, Sent, WorldEvent};
use super::triggers::NodeAction;
use super::twins::Side;
use super::unsent::{Departure, UnsentMessage};
use super::{NodeStatus, World};
use crate::base::chain::Chain;
use crate::base::hint::cold_path;
use crate::base::id::NodeId;
use crate::base::link::{DropCause, Endpoints, LinkClass, Transit, TransitCorruption};
use crate::base::message::Message;
use crate::base::meter::InboundQueue;
use crate::base::queue::Key;
use crate::base::route::Route;
use crate::base::time::Nanos;
use crate::config::script::Fate;
use crate::devices::network::NextHop;
use crate::devices::network::tcp::Path;
use crate::measure::ledger::Observer;
use crate::measure::outcome::RunError;
use crate::protocol::actor::Actor;
use crate::record::trace::{MessageHeader, MessageKey};
use crate::world::schedule::{DueEvent, Schedule};

/// The queue keys for the arrival of a message and of its duplicate, if there is one.
pub(super) struct LinkArrival {
    pub(super) key: Key,
    pub(super) copy_key: Option<Key>,
    pub(super) class: LinkClass,
    corruption: Option<TransitCorruption>,
    departure: Departure,
    /// The first inbound queue, and the size of the message.
    inbound: Option<(InboundQueue, u64)>,
}

/// The class under which the ledger counts a message that travels over a link of `class`.
#[inline(always)]
pub(super) fn counted_class(class: LinkClass, message: &impl Message) -> LinkClass {
    if message.outside_delay().is_some() { LinkClass::FIRST } else { class }
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Sends a replica's message. `chain` ends with this message.
    #[inline(always)]
    pub(super) fn send(&mut self, from: NodeId, to: NodeId, chain: Chain, message: A::Message) {
        if let Some((mut sender, _)) = self.fast_sender(from, chain)
            && let Some(arrival) = sender.draw_arrival(to, message.kind())
        {
            sender.send(arrival, message);
        } else {
            cold_path();
            self.send_slow_path(from, to, chain, message);
        }
    }

    /// Sends a loopback message, which is never lost. It is free and immediate, unless it has an [`Message::outside_delay`].
    pub(super) fn send_loopback(&mut self, id: NodeId, chain: Chain, message: A::Message) {
        let node = &mut self.nodes[id.index()];
        let Some(sequence) = node.take_sequence() else { return self.fail(RunError::SequenceOverflow(id)) };
        let key = Key::new((self.now + message.outside_delay().unwrap_or(0)).0, node.rank, sequence);
        let class = counted_class(LinkClass::LOCAL, &message);
        let chain = self.classify_work(chain, Some(message.kind()));
        let chain = if class.joins_replicas() { self.classify_message(message.kind(), (id, id), chain) } else { chain };
        self.emit(WorldEvent::Sent(Sent {
            header: MessageHeader::new(key.into(), (id, id), message.kind()),
            class: Some(class),
            bytes: self.links.wire_len(&message),
            delay: Ok(message.outside_delay().unwrap_or(0)),
            is_queued: false,
            content: Content::Message(&message, chain),
        }));
        self.schedule.push_message(key, id, chain, LinkClass::LOCAL, message);
    }

    /// The slow path of [`World::send`]: a partition, loss, bandwidth, routing, triggers, signatures or a byzantine sender may
    /// affect the message, or a trace records it.
    #[inline(never)]
    pub(super) fn send_slow_path(&mut self, from: NodeId, to: NodeId, chain: Chain, message: A::Message) {
        if to == from {
            return self.send_loopback(from, chain, message);
        }
        let message = if self.tcp.is_some() { self.stream_fast(from, to, chain, message) } else { Some(message) };
        let Some(message) = message else { return };
        assert!(to.index() < self.nodes.len(), "{from} sent a message to {to}, but there are only {} replicas", self.nodes.len());
        if !self.byzantine.twins.contains(from) || self.admit_twin_message(from, Side::Original, to, &message) {
            self.send_after_signing(from, to, chain, message);
        }
    }

    /// Sends a message to another replica, once the sender has finished its pending signature work.
    #[inline]
    pub(super) fn send_after_signing(&mut self, from: NodeId, to: NodeId, chain: Chain, message: A::Message) {
        if let Some(backlog) = self.signature_backlog(from) {
            return self.delay_send(from, chain, backlog, DelayedSend::UnfilteredMessage(to, chain, message));
        }
        self.send_through_host(from, to, chain, message);
    }

    /// Sends a message once the host has spent its time on it.
    #[inline]
    pub(super) fn send_through_host(&mut self, from: NodeId, to: NodeId, chain: Chain, message: A::Message) {
        if self.has_send_time(from) {
            return self.enqueue_send(from, self.links.wire_len(&message), DelayedSend::OutgoingMessage(to, chain, message));
        }
        self.filter_and_route(from, to, chain, message);
    }

    /// How long a node's messages must wait until it has finished signing and verifying. `None` if they need not wait, and during
    /// exploration, which tries every order anyway.
    #[inline]
    pub(super) fn signature_backlog(&self, id: NodeId) -> Option<Nanos> {
        self.signatures.backlog(id, self.now).filter(|_| self.exploration_script.is_none())
    }

    /// Routes a message, through the byzantine filter if the sender is byzantine.
    #[inline]
    pub(super) fn filter_and_route(&mut self, from: NodeId, to: NodeId, chain: Chain, message: A::Message) {
        if !self.byzantine.is_honest(from) {
            return self.send_byzantine(from, to, chain, message);
        }
        self.route_message(from, to, chain, message);
    }

    /// Sends a message that has passed the byzantine filter, either directly or through relays.
    pub(super) fn route_message(&mut self, from: NodeId, to: NodeId, chain: Chain, message: A::Message) {
        let kind = message.kind();
        self.route_without_triggers(from, to, chain, message);
        self.notify_triggers(from, NodeAction::Sent(kind));
    }

    #[inline]
    pub(super) fn route_without_triggers(&mut self, from: NodeId, to: NodeId, chain: Chain, message: A::Message) {
        let chain = self.classify_message(message.kind(), (from, to), chain);
        match self.links.next_hop(from, to) {
            NextHop::Via(_) if self.relays_hop_by_hop() => self.send_relayed(from, to, chain, message),
            NextHop::Direct | NextHop::Via(_) => self.send_to_neighbour(from, to, chain, message),
            NextHop::Unreachable => self.record_missing_route(from, to, chain, &message),
        }
    }

    fn send_to_neighbour(&mut self, from: NodeId, to: NodeId, chain: Chain, message: A::Message) {
        let chain = self.classify_work(chain, Some(message.kind()));
        if self.sends_over_tcp(from, to, None) {
            let Some(outgoing) = self.start_streaming(from, to, None, chain, &message) else { return };
            return self.stream(outgoing, chain, DueEvent::Message(self.links.class(from, to), message));
        }
        let Some((arrival, message)) = self.send_over_link(from, to, None, chain, message) else { return };
        if let Some(copy) = arrival.copy_key {
            self.schedule.push_message(copy, to, chain, arrival.class, message.clone());
        }
        self.schedule.push_message(arrival.key, to, chain, arrival.class, message);
    }

    /// Whether the next message to a neighbour enters a connection. `route` is set for the last hop of a relayed message.
    #[inline]
    pub(super) fn sends_over_tcp(&self, from: NodeId, to: NodeId, route: Option<&Route>) -> bool {
        // The machine of a crashed node answers without a connection. Nor does one join the ends of a route, so a partition between
        // them drops the message.
        self.has_tcp_on(&Path::between_replicas((from, to)))
            && self.nodes[from.index()].status != NodeStatus::Down
            && !route.is_some_and(|route| self.is_cut_from_origin(route, to) && !self.partitions.blocks(from, to))
    }

    /// Reports a message to a neighbour as sent over TCP. `None` if the run has failed.
    pub(super) fn start_streaming(
        &mut self,
        from: NodeId,
        to: NodeId,
        route: Option<&Route>,
        chain: Chain,
        message: &A::Message,
    ) -> Option<Outgoing> {
        let (link, kind) = ((from, to), message.kind());
        let (key, draw) = self.number_message(from, to)?;
        let fate = self.links.draw_streamed_fate(link, route, kind, draw);
        let fate = self.apply_named_steps(link, route, kind, fate);
        let (header, class) = (MessageHeader::new(key.into(), link, kind), self.links.class(from, to));
        let (bytes, content) = (self.links.wire_len(&message), Content::Message(message, chain));
        self.retries.expect_arrival(key);
        Some(
            self.report_streamed(
                Path::between_replicas(link),
                StreamedMessage { key, header, class, bytes, draw, fate, content },
            ),
        )
    }

    /// Takes the key of the sender's next message, with the current time, and its random number. `None` if the run has failed.
    #[inline]
    fn number_message(&mut self, from: NodeId, to: NodeId) -> Option<(Key, u64)> {
        let sender = &mut self.nodes[from.index()];
        let Some(sequence) = sender.take_sequence() else {
            self.fail(RunError::SequenceOverflow(from));
            return None;
        };
        let draw_index = sender.sent;
        sender.sent = draw_index.wrapping_add(1);
        let draw = self.stream_keys.network.draw(from.0, draw_index);
        let draw = self.priorities.as_ref().map_or(draw, |priorities| priorities.apply(from, to, draw_index, draw));
        Some((Key::new(self.now.0, sender.rank, sequence), draw))
    }

    #[inline]
    fn apply_named_steps(&mut self, link: Endpoints, route: Option<&Route>, kind: usize, fate: Fate) -> Fate {
        if !S::TIMED || self.named_steps.effects.is_empty() {
            return fate;
        }
        let name = A::message_kinds(&self.options)[kind].name;
        self.named_steps.decide_fate(&self.run.settings.steps, self.now, name, link, route, fate)
    }

    /// Sends a datagram to a neighbour. Returns the arrival and the possibly corrupted message; `None` if it was dropped.
    /// `route` is set for the last hop of a relayed message.
    pub(super) fn send_over_link(
        &mut self,
        from: NodeId,
        to: NodeId,
        route: Option<&Route>,
        chain: Chain,
        message: A::Message,
    ) -> Option<(LinkArrival, A::Message)> {
        let kind = message.kind();
        let mut arrival = self.draw_transit(from, to, route, chain, &message)?;
        let content = match arrival.corruption {
            None => Some(message),
            Some(TransitCorruption::Undetected(choice)) => message.forge(choice),
            Some(TransitCorruption::Detected) => None,
        };
        let LinkArrival { departure, class, inbound, .. } = arrival;
        let keys = std::iter::once(&mut arrival.key).chain(&mut arrival.copy_key);
        // If the message has no content to falsify, treat the corruption as detected.
        let Some(message) = content else {
            for key in keys {
                let header = MessageHeader::new((*key).into(), (from, to), kind);
                self.emit(WorldEvent::Dropped { header, class: Some(class), cause: DropCause::Corrupt, arrival: None });
            }
            return None;
        };
        for key in keys {
            let header = MessageHeader::new((*key).into(), (from, to), kind);
            self.retries.expect_arrival(*key);
            self.track_unsent(from, UnsentMessage { departure, to, arrival: *key, trace_key: header.message, kind, class });
            if let Some((queue, bytes)) = inbound {
                *key = self.track_inbound(*key, queue, departure, self.sending(header, class, bytes));
            }
        }
        Some((arrival, message))
    }

    /// Records the sending of a message to a neighbour, and draws its arrival time. `None` if the message is lost.
    fn draw_transit(
        &mut self,
        from: NodeId,
        to: NodeId,
        route: Option<&Route>,
        chain: Chain,
        message: &A::Message,
    ) -> Option<LinkArrival> {
        let kind = message.kind();
        let (key, draw) = self.number_message(from, to)?;
        let class = self.links.class(from, to);
        let bytes = self.links.wire_bytes(from, to, self.links.wire_len(&message));
        let unqueued = self.links.unqueued_burst(self.now, &Path::between_replicas((from, to)), bytes);
        let without_delay = |corruption| Ok((Transit { corruption, ..Transit::after(0) }, unqueued));
        let origin = route.filter(|route| self.is_cut_from_origin(route, to)).map(|route| route.origin);
        let blocked_sender = if self.partitions.blocks(from, to) { Some(from) } else { origin };
        let drawn = if blocked_sender.is_some() {
            Err(DropCause::Partition)
        } else if self.exploration_script.is_some() {
            without_delay(None)
        } else if !S::TIMED {
            // A replay takes the arrivals from the recorded run, but must draw the corruption again.
            without_delay(self.links.draw_corruption((from, to), route, draw))
        } else {
            let sent = self.links.transmit(self.now, (from, to), route, bytes, draw);
            sent.map(|(transit, burst)| (self.links.add_kind_delay(transit, kind, draw), burst))
        };
        let burst = drawn.map_or(unqueued, |(_, burst)| burst);
        // Steps follow the script, so that they also change a recorded run.
        let drawn = self.resolve_fate((from, to), drawn.map(|(transit, _)| transit));
        let drawn = self.apply_named_steps((from, to), route, kind, drawn);
        let (transit, departure) = self.depart((from, to), class, drawn, burst);
        let inbound = self.first_inbound_queue(Some((from, to)), to).map(|queue| (queue, bytes));
        let header = MessageHeader::new(key.into(), (from, to), kind);
        let (delay, is_queued) = (transit.map(|transit| transit.delay), inbound.is_some());
        self.emit(WorldEvent::Sent(Sent {
            header,
            class: Some(class),
            bytes,
            delay,
            is_queued,
            content: Content::Message(message, chain),
        }));
        if delay == Err(DropCause::Partition) {
            self.blame_partition(blocked_sender.unwrap_or(from), to);
        }
        let Transit { delay, copy_delay, corruption } = transit.ok()?;
        let copy_key = copy_delay.map(|delay| {
            let key = Key::new((self.now + delay).0, key.rank(), key.sequence() | 1);
            self.emit(WorldEvent::Copied { original: header, copy: key.into(), class, delay, is_queued });
            key
        });
        let key = key.at((self.now + delay).0);
        Some(LinkArrival { key, copy_key, class, corruption, departure, inbound })
    }

    /// Returns the scripted fate (delay or loss) of the next message on a link, or `drawn` if there is none.
    #[inline]
    pub(super) fn resolve_fate(&mut self, link: Endpoints, drawn: Fate) -> Fate {
        match &mut self.active_script {
            Some(script) if self.exploration_script.is_none() => {
                // Untimed drivers choose arrivals and duplicates themselves, so keep only the corruption.
                let without_delay = |transit: Transit| Transit { corruption: transit.corruption, ..Transit::after(0) };
                script.resolve_fate(link, drawn).map(|transit| if S::TIMED { transit } else { without_delay(transit) })
            }
            _ => drawn,
        }
    }

    /// Attributes a lost message to the fault whose partition has blocked it.
    #[cold]
    pub(super) fn blame_partition(&mut self, from: NodeId, to: NodeId) {
        self.fault_records[self.partitions.responsible_fault(from, to)].messages_lost += 1;
    }

    /// Records a message as sent and lost, because no route leads to its recipient.
    #[cold]
    pub(super) fn record_missing_route(&mut self, from: NodeId, to: NodeId, chain: Chain, message: &A::Message) {
        let chain = self.classify_work(chain, Some(message.kind()));
        let sender = &mut self.nodes[from.index()];
        sender.sent = sender.sent.wrapping_add(1);
        self.emit(WorldEvent::Sent(Sent {
            // The message has no sequence number, because no later event refers to it.
            header: MessageHeader::new(MessageKey::Protocol(u32::MAX, u32::MAX), (from, to), message.kind()),
            class: Some(self.links.class(from, to)),
            bytes: self.links.wire_bytes(from, to, self.links.wire_len(message)),
            delay: Err(DropCause::NoRoute),
            is_queued: false,
            content: Content::Message(message, chain),
        }));
    }
}
