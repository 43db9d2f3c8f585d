//! Carries requests and replies between clients and replicas. [`super::attempts`] decides what a client does with a reply.
//!
//! A client has a node id but no actor, and is located next to one replica, its *home*. Its connection has the configured client
//! latency, or none. If clients are placed at sites (regions), messages to and from any other replica also cross the link between
//! that replica and the home. `chain` has the messages that led to an event.

use super::byzantine::DelayedSend;
use super::connections::{Outgoing, StreamedMessage};
use super::operations::ClientReply;
use super::stream::{Content, Sent, WorldEvent};
use super::twins::Side;
use super::unsent::{Departure, UnsentMessage};
use super::{StepEntry, World};
use crate::base::chain::Chain;
use crate::base::id::{NodeId, OpId};
use crate::base::link::{DropCause, LinkClass, Transit};
use crate::base::operation_status::OperationStatus;
use crate::base::queue::Key;
use crate::base::time::Nanos;
use crate::base::wire::Wire;
use crate::devices::network::Burst;
use crate::devices::network::tcp::Path;
use crate::measure::ledger::Observer;
use crate::measure::outcome::RunError;
use crate::protocol::actor::Actor;
use crate::protocol::reply::ReplyBody;
use crate::record::trace::{MessageHeader, MessageKey};
use crate::world::schedule::{DueEvent, Event, Schedule};

/// A client. Like a node, it has its own counters for random draws and sequence numbers.
#[derive(Clone, Debug)]
pub(crate) struct Client {
    next_sequence: u32,
    /// The number of requests and replies that have crossed the network. Indexes the random draw for the next message.
    network_draws: u32,
    /// Breaks ties between events at the same instant.
    rank: u32,
    pub(super) home: NodeId,
    /// The index of the client's population (a group of clients that generate operations), or [`Client::NO_POPULATION`] if the
    /// workload lists its operations in advance.
    pub(crate) population: u32,
    /// The number of operations that the client has generated. Operations listed in advance do not count.
    pub(crate) operations_started: u32,
    /// The replica to contact next, if the client sticks to the replica that last answered.
    pub(crate) preferred_replica: NodeId,
}

impl Client {
    pub(super) const NO_POPULATION: u32 = u32::MAX;

    pub(super) fn new(rank: u32, population: u32, home: NodeId) -> Client {
        Client { next_sequence: 0, network_draws: 0, rank, home, population, operations_started: 0, preferred_replica: home }
    }
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// The index under which requests are counted. Requests and responses follow the protocol's own message kinds.
    fn request_kind(&self) -> usize {
        A::message_kinds(&self.options).len()
    }

    fn response_kind(&self) -> usize {
        self.request_kind() + 1
    }

    /// The node id of a client.
    pub(super) fn client_node(&self, client: u32) -> NodeId {
        NodeId(self.run.nodes + client)
    }

    pub(crate) fn client_node_of(&self, operation: OpId) -> NodeId {
        self.client_node(self.operations.outcomes[operation.index()].client)
    }

    pub(super) fn schedule_client_event(&mut self, client: u32, mut delay: Nanos, event: Event) {
        if event != Event::NextOperation {
            let id = self.client_node(client);
            self.log_step(|_| StepEntry::Wait(id, event, delay, delay..=delay));
            delay = self.active_script.as_mut().map_or(delay, |script| delay.max(script.least_timer_duration(id)));
        }
        if let Some(key) = self.next_client_key(client, delay) {
            self.schedule.push_event(key, self.client_node(client), Chain::EMPTY, event);
        }
    }

    /// The queue key for the client's next event, `delay` from now. Fails the run if the sequence numbers are exhausted.
    fn next_client_key(&mut self, client: u32, delay: Nanos) -> Option<Key> {
        let sender = &mut self.clients[client as usize];
        let sequence = sender.next_sequence;
        let Some(next) = sequence.checked_add(2) else {
            self.fail(RunError::SequenceOverflow(self.client_node(client)));
            return None;
        };
        sender.next_sequence = next;
        Some(Key::new((self.now + delay).0, sender.rank, sequence))
    }

    /// The path of requests from a client to a replica; `None` if requests arrive immediately.
    fn path(&self, client: u32, replica: NodeId) -> Option<Path> {
        let home = self.clients[client as usize].home;
        let site_link = (self.run.network.clients_at_sites && home != replica).then_some((home, replica));
        let endpoints = (self.client_node(client), replica);
        let has_latency = site_link.is_some() || self.run.network.client_latency.is_some();
        has_latency.then_some(Path { endpoints, link: site_link, client: Some(endpoints.0) })
    }

    fn path_for_operation(&self, operation: OpId, replica: NodeId) -> Option<Path> {
        self.path(self.operations.outcomes[operation.index()].client, replica)
    }

    /// The size of a request or reply on this path, including packet headers.
    fn wire_bytes(&self, path: &Path, bytes: u64) -> u64 {
        path.link.map_or(bytes, |(from, to)| self.links.wire_bytes(from, to, bytes))
    }

    /// The delay of the next request or reply, or the cause of its loss. The run's script may override the random draw.
    fn client_delay(&mut self, path: &Path, bytes: u64) -> (Result<Nanos, DropCause>, Departure) {
        let unqueued = self.links.unqueued_burst(self.now, path, bytes);
        let drawn = self.draw_client_delay(path, unqueued);
        let burst = drawn.map_or(unqueued, |(_, burst)| burst);
        // The connection keeps its order if the link that it crosses does, or else if the default link does.
        let class = path.link.map_or(LinkClass::FIRST, |(from, to)| self.links.class(from, to));
        let fate = self.resolve_fate(path.endpoints, drawn.map(|(delay, _)| Transit::after(delay)));
        let (fate, departure) = self.depart(path.endpoints, class, fate, burst);
        (fate.map(|transit| transit.delay), departure)
    }

    /// The random number of the next request or reply of the client with this node id.
    fn take_client_draw(&mut self, id: NodeId) -> u64 {
        let index = id.0 - self.run.nodes;
        let client = &mut self.clients[index as usize];
        let draw = match self.populations.get(client.population as usize) {
            None => self.stream_keys.network.draw(id.0, client.network_draws),
            Some(state) => state.generator.network_key.draw(index - state.first_client, client.network_draws),
        };
        client.network_draws = client.network_draws.wrapping_add(1);
        draw
    }

    /// Reports a request or reply of `bytes` without headers as sent over TCP.
    fn start_streaming_for_client(
        &mut self,
        path: Path,
        key: Key,
        header: MessageHeader,
        bytes: u64,
        content: Content<'_, A>,
    ) -> Outgoing {
        let draw = self.take_client_draw(path.client.expect("the path is that of a client"));
        let (class, fate) = (LinkClass::CLIENT, Ok(Transit::after(0)));
        self.report_streamed(path, StreamedMessage { key, header, class, bytes, draw, fate, content })
    }

    /// Draws the delay or the loss from the client's random stream. Also returns the packets as they leave the queues.
    fn draw_client_delay(&mut self, path: &Path, unqueued: Burst) -> Result<(Nanos, Burst), DropCause> {
        let id = path.client.expect("the path is that of a client");
        let draw = self.take_client_draw(id);
        if path.blocked_leg(&self.partitions).is_some() {
            return Err(DropCause::Partition);
        }
        // Untimed drivers (exploration, replay) draw neither delays nor losses.
        if !S::TIMED {
            return Ok((0, unqueued));
        }
        let home_delay = self.links.client_delay(id, draw).ok_or(DropCause::Loss)?;
        let Some(link) = path.link else { return Ok((home_delay, unqueued)) };
        let (delay, burst) = self.links.transmit_for_client(self.now, path.endpoints, link, unqueued.bytes, draw)?;
        Ok((delay.saturating_add(home_delay), burst))
    }

    /// Attributes a message that a partition has blocked on this path to that fault.
    fn blame_partition_on(&mut self, path: &Path, cause: DropCause) {
        if let Some((from, to)) = path.blocked_leg(&self.partitions).filter(|_| cause == DropCause::Partition) {
            self.blame_partition(from, to);
        }
    }

    /// Sends a request to a replica. `follow_up` is `None` in the first round, and (round, request) in later rounds.
    pub(super) fn send_request(&mut self, operation: OpId, to: NodeId, depth: u16, follow_up: Option<(u32, A::Request)>) {
        let chain = Chain::new(depth, self.work_of_request(operation));
        let client = self.operations.outcomes[operation.index()].client;
        let message_number = self.operations.take_message_number();
        if let Some(follow_up) = follow_up {
            self.operations.follow_up_requests.insert(message_number, follow_up);
        }
        let header = self.request_header(operation, to, message_number);
        let content = Content::Request(operation, message_number);
        let Some(path) = self.path(client, to) else {
            self.emit(handed_over(header, content));
            return self.handle_event(to, chain, Event::RequestArrival(operation, message_number));
        };
        let bytes = self.links.wire_len(&self.operations.request(operation, message_number));
        if self.has_tcp_on(&path) {
            let Some(key) = self.next_client_key(client, 0) else { return };
            let outgoing = self.start_streaming_for_client(path, key, header, bytes, content);
            return self.stream(outgoing, chain.extended(), DueEvent::Event(Event::RequestArrival(operation, message_number)));
        }
        let bytes = self.wire_bytes(&path, bytes);
        let (delay, departure) = self.client_delay(&path, bytes);
        self.emit(WorldEvent::Sent(Sent { header, class: Some(LinkClass::CLIENT), bytes, delay, is_queued: false, content }));
        match delay {
            Err(cause) => self.drop_request(&path, message_number, cause),
            Ok(delay) => {
                if let Some(key) = self.next_client_key(client, delay) {
                    let key = self.track_inbound_on(&path, departure, key, header, bytes);
                    self.schedule.push_event(key, to, chain.extended(), Event::RequestArrival(operation, message_number));
                }
            }
        }
    }

    /// Returns the key under which to schedule a message whose last packet crosses the path by `arrival`.
    fn track_inbound_on(&mut self, path: &Path, departure: Departure, arrival: Key, header: MessageHeader, bytes: u64) -> Key {
        match self.first_inbound_queue(path.link, header.to) {
            Some(queue) => self.track_inbound(arrival, queue, departure, self.sending(header, LinkClass::CLIENT, bytes)),
            None => arrival,
        }
    }

    #[inline(always)]
    fn request_header(&self, operation: OpId, to: NodeId, message_number: u32) -> MessageHeader {
        let from = self.client_node_of(operation);
        MessageHeader { message: MessageKey::Request(message_number), from, to, kind: self.request_kind() as u16 }
    }

    #[inline(always)]
    fn reply_header(&self, message: MessageKey, reply: &ClientReply<A>) -> MessageHeader {
        let to = self.client_node_of(reply.operation);
        MessageHeader { message, from: reply.from, to, kind: self.response_kind() as u16 }
    }

    fn drop_request(&mut self, path: &Path, message_number: u32, cause: DropCause) {
        self.operations.follow_up_requests.remove(&message_number);
        self.blame_partition_on(path, cause);
    }

    /// Drops an arriving request if a partition began while it was in flight. Returns whether the request was dropped.
    pub(super) fn drop_request_if_partitioned(&mut self, to: NodeId, operation: OpId, message_number: u32) -> bool {
        let Some(path) = self.path_for_operation(operation, to).filter(|path| path.blocked_leg(&self.partitions).is_some())
        else {
            return false;
        };
        let header = self.request_header(operation, to, message_number);
        self.emit(WorldEvent::Dropped { header, class: Some(LinkClass::CLIENT), cause: DropCause::Partition, arrival: None });
        self.drop_request(&path, message_number, DropCause::Partition);
        true
    }

    /// Passes a request to the handler of replica `id`. Notes the request's round, so that the reply can be matched to it.
    pub(super) fn handle_request(&mut self, id: NodeId, chain: Chain, operation: OpId, message_number: u32) {
        let request = match self.operations.follow_up_requests.remove(&message_number) {
            None => self.operations.exchanges[operation.index()].0.clone(),
            Some((round, request)) => {
                if self.operations.open.contains_key(&operation) {
                    let latest = self.operations.latest_rounds.entry((operation, id)).or_insert(round);
                    *latest = round.max(*latest);
                }
                request
            }
        };
        let header = self.request_header(operation, id, message_number);
        let chain = self.recorder.link_message(chain, header.message);
        let class = self.path_for_operation(operation, id).map(|_| LinkClass::CLIENT);
        self.emit(WorldEvent::RequestDelivered { header, class, operation, request: &request });
        if self.byzantine.twins.contains(id) {
            return self.pass_request_to_twins(id, chain, operation, request);
        }
        self.run_request_handler(id, chain, operation, request);
    }

    #[inline]
    pub(super) fn run_request_handler(&mut self, id: NodeId, chain: Chain, operation: OpId, request: A::Request) {
        self.signatures.start_request(self.client_node_of(operation), operation, &request);
        self.run_handler(id, chain, |actor, ctx| {
            actor.request(ctx, operation, request);
            ctx.signatures.end_request();
        });
    }

    /// Rejects a request because the replica is down or its inbox is full.
    pub(super) fn reject_request(&mut self, to: NodeId, operation: OpId, message_number: u32, cause: DropCause) {
        let header = self.request_header(operation, to, message_number);
        let path = self.path_for_operation(operation, to);
        self.emit(WorldEvent::Dropped { header, class: path.map(|_| LinkClass::CLIENT), cause, arrival: None });
        if let Some(path) = path {
            return self.drop_request(&path, message_number, cause);
        }
        // A directly attached client sees "connection refused", so it knows that the request had no effect.
        self.recorder.waits(|waits| waits.refuse_connection());
        let follow_up = self.operations.follow_up_requests.remove(&message_number);
        self.record_first_reply(operation, &ReplyBody::Refusal);
        let round = follow_up.map_or(1, |(round, _)| round);
        // The observers of the operation's end need the cause, so it is noted in advance.
        let may_end_unserved = cause == DropCause::Down && self.operations.open.contains_key(&operation);
        if may_end_unserved {
            self.operations.refused_while_down.insert(operation);
        }
        self.handle_reply(ClientReply { operation, from: to, round, body: ReplyBody::Refusal }, Chain::EMPTY);
        if may_end_unserved && self.operations.outcomes[operation.index()].status != OperationStatus::Refused {
            self.operations.refused_while_down.remove(&operation);
        }
    }

    /// Records the operation's first response or refusal for the run's digest.
    fn record_first_reply(&mut self, operation: OpId, body: &ReplyBody<A::Response>) {
        let digest = &mut self.operations.first_reply_digests[operation.index()];
        if *digest == 0 {
            *digest = body.wire_digest();
        }
    }

    pub(super) fn reply(&mut self, id: NodeId, operation: OpId, chain: Chain, body: ReplyBody<A::Response>) {
        self.log_step(|_| StepEntry::Replied);
        if !self.byzantine.twins.contains(id) || self.admit_twin_reply(id, Side::Original, operation) {
            self.reply_after_signing(id, operation, chain, body);
        }
    }

    /// Sends a replica's reply, once the replica has finished its pending signature work.
    pub(super) fn reply_after_signing(&mut self, id: NodeId, operation: OpId, chain: Chain, body: ReplyBody<A::Response>) {
        if let ReplyBody::Redirect(to) = &body {
            assert!(to.0 < self.run.nodes, "{id} redirected a client to {to}, which is not a replica");
        } else {
            self.record_first_reply(operation, &body);
        }
        if matches!(body, ReplyBody::Response(_)) {
            self.record_answer(id);
        }
        let chain = chain.at_least(self.operations.outcomes[operation.index()].depth);
        let reply = ClientReply { operation, from: id, round: self.operations.latest_round_at(operation, id), body };
        if let Some(backlog) = self.signature_backlog(id) {
            return self.delay_send(id, chain, backlog, DelayedSend::UnfilteredReply(reply, chain));
        }
        self.reply_through_host(reply, chain);
    }

    /// Sends a reply once the host has spent its time on it.
    pub(super) fn reply_through_host(&mut self, reply: ClientReply<A>, chain: Chain) {
        if self.has_send_time(reply.from) {
            return self.enqueue_send(reply.from, self.links.wire_len(&reply.body), DelayedSend::OutgoingReply(reply, chain));
        }
        self.filter_and_reply(reply, chain);
    }

    /// Sends a reply, through the byzantine filter if the sender is byzantine.
    pub(super) fn filter_and_reply(&mut self, reply: ClientReply<A>, chain: Chain) {
        if !self.byzantine.is_honest(reply.from) {
            return self.reply_byzantine(reply.from, chain, reply);
        }
        self.send_reply(reply, chain);
    }

    /// Sends a reply over the client's connection. Without latency, the client handles the reply immediately.
    pub(super) fn send_reply(&mut self, reply: ClientReply<A>, chain: Chain) {
        let Some(path) = self.path_for_operation(reply.operation, reply.from).map(Path::reversed) else {
            let header = self.reply_header(MessageKey::ImmediateResponse(reply.operation), &reply);
            self.emit(handed_over(header, Content::Response(reply.operation, &reply.body)));
            self.emit(WorldEvent::ResponseDelivered { header, class: None });
            return self.handle_reply(reply, chain);
        };
        let (id, to) = path.endpoints;
        let node = &mut self.nodes[id.index()];
        let Some(sequence) = node.take_sequence() else { return self.fail(RunError::SequenceOverflow(id)) };
        let rank = node.rank;
        let message_number = self.operations.take_message_number();
        let bytes = self.links.wire_len(&reply.body);
        let kind = self.response_kind();
        let header = self.reply_header(MessageKey::Response(message_number), &reply);
        let content = Content::Response(reply.operation, &reply.body);
        if self.has_tcp_on(&path) {
            let outgoing = self.start_streaming_for_client(path, Key::new(self.now.0, rank, sequence), header, bytes, content);
            self.operations.replies_in_flight.insert(message_number, reply);
            return self.stream(outgoing, chain.extended(), DueEvent::Event(Event::ReplyArrival(message_number)));
        }
        let bytes = self.wire_bytes(&path, bytes);
        let (delay, departure) = self.client_delay(&path, bytes);
        self.emit(WorldEvent::Sent(Sent { header, class: Some(LinkClass::CLIENT), bytes, delay, is_queued: false, content }));
        match delay {
            Err(cause) => self.blame_partition_on(&path, cause),
            Ok(delay) => {
                self.operations.replies_in_flight.insert(message_number, reply);
                let key = Key::new((self.now + delay).0, rank, sequence);
                let trace_key = header.message;
                self.track_unsent(id, UnsentMessage { departure, to, arrival: key, trace_key, kind, class: LinkClass::CLIENT });
                let key = self.track_inbound_on(&path, departure, key, header, bytes);
                self.schedule.push_event(key, to, chain.extended(), Event::ReplyArrival(message_number));
            }
        }
    }

    #[inline(never)]
    pub(super) fn receive_reply(&mut self, message_number: u32, chain: Chain) {
        let reply = self.operations.replies_in_flight.remove(&message_number).expect("a reply arrives only once");
        let path = self.path_for_operation(reply.operation, reply.from).map(Path::reversed);
        let (header, class) = (self.reply_header(MessageKey::Response(message_number), &reply), Some(LinkClass::CLIENT));
        if let Some(path) = path.filter(|path| path.blocked_leg(&self.partitions).is_some()) {
            self.emit(WorldEvent::Dropped { header, class, cause: DropCause::Partition, arrival: None });
            return self.blame_partition_on(&path, DropCause::Partition);
        }
        self.emit(WorldEvent::ResponseDelivered { header, class });
        self.handle_reply(reply, chain);
    }
}

/// The sending of a message between a replica and a client without a network between them.
fn handed_over<A: Actor>(header: MessageHeader, content: Content<'_, A>) -> WorldEvent<'_, A> {
    WorldEvent::Sent(Sent { header, class: None, bytes: 0, delay: Ok(0), is_queued: false, content })
}
