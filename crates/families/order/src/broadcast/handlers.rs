//! The steps of a broadcast protocol: receiving, relaying, retransmitting and delivering messages. A *holder* of a message is a
//! process that has the message on disk. The *origin* is the process that broadcast the message.

use super::fact::Fact;
use super::hold_back_queue::Announcement;
use super::message::{Envelope, Message, Record, Timer};
use super::node::{AfterSync, Ctx, Delivery, Process};
use super::options::Mistake;
use super::options::{Guarantee, Options};
use crate::MessageId;
use crate::request::Response;
use quorate_engine::{NodeId, OpId, Wire};

/// Adds a delivery to a digest. Only under total order (nonzero timestamps) does the digest depend on the order of deliveries.
pub(super) fn extend_digest(digest: u64, delivery: &Delivery) -> u64 {
    let own = (delivery.id, (delivery.channel, delivery.value)).wire_digest();
    if delivery.is_ordered { (digest, own).wire_digest() } else { digest.wrapping_add(own) }
}

impl Process {
    /// Handles a first transmission, a relay or a retransmission.
    pub(super) fn handle_data(&mut self, ctx: &mut Ctx<'_>, from: NodeId, envelope: Envelope) {
        let id = envelope.id;
        if self.logged_messages.contains_key(&id) {
            self.record_holder(ctx, id, from);
            if !ctx.options().assumes_lossless_links() {
                // This is a duplicate. Acknowledge it only once the first copy is durable.
                self.log.defer_until_durable(AfterSync::Acknowledge(id, from));
            }
            return;
        }
        let contiguous_count = self.add_message(&envelope);
        self.track_holders(ctx, id);
        self.unsynced_ids.insert(id);
        self.log.append_and_defer(ctx, Record::Received(envelope.clone()), AfterSync::RelayOrAcknowledge(id, from));
        if ctx.options().guarantee == Guarantee::Total {
            let announcement = Announcement { timestamp: envelope.timestamp, broadcast_count: id.number };
            self.hold_back_queue.record_announcement(id.origin, announcement, contiguous_count);
            self.measure_clock(ctx, id.origin);
            self.await_clocks(ctx, &envelope);
        }
        self.record_holder(ctx, id, from);
        // The origin is a holder too, because it logged the message before sending it.
        self.record_holder(ctx, id, id.origin);
        self.deliver_ready(ctx);
        if self.hold_back_queue.contains(&envelope) {
            ctx.fact(Fact::HeldBack(id));
        }
    }

    /// Starts tracking who holds the message, if this process must retransmit it or wait for a majority.
    pub(super) fn track_holders(&mut self, ctx: &Ctx<'_>, id: MessageId) {
        if ctx.options().guarantee == Guarantee::Uniform || self.must_retransmit(ctx, id.origin) {
            self.ack_tracker.track(id);
        }
    }

    /// Records that `node` has the message on disk.
    pub(super) fn record_holder(&mut self, ctx: &mut Ctx<'_>, id: MessageId, node: NodeId) {
        if node != ctx.node() {
            self.ack_tracker.record_holder(id, node);
            if ctx.options().guarantee == Guarantee::Uniform && self.is_held_by_majority(ctx, id) {
                self.hold_back_queue.unblock(id);
            }
            self.waits.of(ctx, id).acks.answered(ctx, node, id);
            self.stop_tracking_if_held_by_all(ctx, id);
        }
    }

    pub(super) fn stop_tracking_if_held_by_all(&mut self, ctx: &mut Ctx<'_>, id: MessageId) {
        if self.ack_tracker.is_held_by_all(id, ctx.others().iter()) && ctx.options().mistake != Some(Mistake::NeverForgets) {
            // Deliver first, because uniform delivery needs the holder count that `forget` discards.
            self.deliver_ready(ctx);
            self.ack_tracker.forget(id);
            self.log.append_unforced(ctx, Record::HeldByAll(id));
        }
    }

    /// Stops waiting for `node`, which has lost its disk, and stops tracking the messages that only `node` lacked.
    pub(super) fn handle_lost_disk(&mut self, ctx: &mut Ctx<'_>, node: NodeId) {
        if self.ack_tracker.withdrawn.insert(node) {
            self.waits.has_obsolete_acks = ctx.options().adaptive_resend;
            for id in self.ack_tracker.tracked_ids() {
                self.stop_tracking_if_held_by_all(ctx, id);
            }
        }
    }

    /// Handles a heartbeat, which says that all processes hold `origin`'s messages up to number `upto`, and stops tracking them.
    pub(super) fn handle_heartbeat(&mut self, ctx: &Ctx<'_>, origin: NodeId, upto: u32) {
        let known_upto = self.held_by_all_upto.entry(origin).or_default();
        if upto > *known_upto {
            for number in *known_upto + 1..=upto {
                if self.ack_tracker.forget(MessageId { origin, number }) {
                    self.waits.has_obsolete_acks = ctx.options().adaptive_resend;
                }
            }
            *known_upto = upto;
        }
    }

    /// Logs a delivery for every message that the ordering guarantee now allows.
    pub(super) fn deliver_ready(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(id) = self.next_delivery(ctx) {
            self.hold_back_queue.remove_delivered(&self.logged_messages[&id]);
            self.log.append_and_defer(ctx, Record::Delivered(id), AfterSync::Deliver(id));
            if ctx.options().assumes_lossless_links() {
                self.ack_tracker.forget(id);
            }
        }
    }

    /// Delivers messages, runs the actions whose records are durable, and sets the resend timer if it is needed.
    pub(super) fn make_progress(&mut self, ctx: &mut Ctx<'_>) {
        self.deliver_ready(ctx);
        self.run_durable_actions(ctx);
        self.log.force_if_needed(ctx);
        let options = ctx.options();
        let needs_timer =
            self.ack_tracker.has_retransmissions() || (options.guarantee == Guarantee::Total && !self.hold_back_queue.is_empty());
        if needs_timer && !options.assumes_lossless_links() {
            self.resend_timer.arm(ctx, Timer::Resend, options.resend_interval);
        }
    }

    fn run_durable_actions(&mut self, ctx: &mut Ctx<'_>) {
        let mut has_clock_advanced = false;
        while let Some(action) = self.log.pop_ready_action() {
            match action {
                AfterSync::Broadcast(id) => {
                    let envelope = self.logged_messages[&id].clone();
                    self.durable_timestamp = self.durable_timestamp.max(envelope.timestamp);
                    self.durable_broadcast_count = id.number;
                    ctx.fact(Fact::Broadcast { id, channel: envelope.channel });
                    self.send_to_all(ctx, id, Message::Data(envelope));
                }
                AfterSync::RelayOrAcknowledge(id, from) => {
                    self.unsynced_ids.remove(&id);
                    let envelope = &self.logged_messages[&id];
                    has_clock_advanced |= envelope.timestamp > self.durable_timestamp;
                    self.durable_timestamp = self.durable_timestamp.max(envelope.timestamp);
                    if self.must_relay(ctx.options(), id.origin) {
                        let relay = Message::Relay(envelope.clone());
                        self.send_to_all(ctx, id, relay);
                    } else if !ctx.options().assumes_lossless_links() {
                        ctx.send(from, Message::Ack(id));
                    }
                }
                AfterSync::Acknowledge(id, to) => ctx.send(to, Message::Ack(id)),
                AfterSync::Deliver(id) => {
                    let Envelope { channel, operation, .. } = self.logged_messages[&id];
                    ctx.fact(Fact::Delivered { id, channel });
                    self.record_delivery(ctx, id);
                    ctx.report_digest(self.digest);
                    self.reply_if_waiting(ctx, operation);
                }
                AfterSync::Reply(operation) => self.reply_if_waiting(ctx, operation),
            }
        }
        // Announce the new timestamp: the others cannot deliver a message until they know that this clock has caught up with it.
        if has_clock_advanced && ctx.options().guarantee == Guarantee::Total {
            ctx.broadcast(self.clock_message());
        }
    }

    /// Replies to the client of a delivered message, at most once.
    fn reply_if_waiting(&mut self, ctx: &mut Ctx<'_>, operation: OpId) {
        if self.waiting_clients.remove(&operation) {
            ctx.reply(operation, Response::Done);
        }
    }

    /// Applies a durable delivery to the in-memory state, and reports that the client's operation has taken effect.
    pub(super) fn record_delivery(&mut self, ctx: &mut Ctx<'_>, id: MessageId) {
        let Envelope { operation, channel, value, timestamp, .. } = self.logged_messages[&id];
        let delivery = Delivery { id, channel, value, is_ordered: timestamp > 0 };
        self.delivered.push(delivery);
        self.digest = extend_digest(self.digest, &delivery);
        ctx.report_accepted(operation, id);
    }

    /// Sends `message` to all other processes. Over lossy links, also retransmits message `id` until all processes hold it.
    fn send_to_all(&mut self, ctx: &mut Ctx<'_>, id: MessageId, message: Message) {
        ctx.broadcast(message);
        if !ctx.options().assumes_lossless_links() {
            self.ack_tracker.start_retransmitting(id);
            self.await_acks(ctx, id);
            self.stop_tracking_if_held_by_all(ctx, id);
        }
    }

    /// Builds the announcement that this process's future broadcasts will have higher timestamps (Lamport 1978).
    pub(super) fn clock_message(&self) -> Message {
        Message::Clock { timestamp: self.durable_timestamp, broadcast_count: self.durable_broadcast_count }
    }

    /// Retransmits unacknowledged messages. Under total order, also requests the clocks that the next delivery is waiting for.
    pub(super) fn handle_resend_timer(&mut self, ctx: &mut Ctx<'_>) {
        if std::mem::take(&mut self.waits.has_obsolete_acks) {
            for awaited in self.waits.both() {
                awaited.acks.retain(|peer, id| self.ack_tracker.may_lack(id, peer));
            }
        }
        let (others, interval) = (ctx.others().iter(), ctx.options().resend_interval);
        let try_resend = |id, peer| self.waits.of(ctx, id).acks.try_resend(ctx, peer, id, interval);
        for (id, receivers) in self.ack_tracker.next_retransmission_round(others, try_resend) {
            let receivers =
                if ctx.options().mistake == Some(Mistake::ResendsToAll) { ctx.others().iter().collect() } else { receivers };
            ctx.multicast(receivers, Message::Retransmission(self.logged_messages[&id].clone()));
        }
        if ctx.options().guarantee == Guarantee::Total {
            let overdue = self.overdue_clocks(ctx);
            ctx.multicast(overdue, Message::RequestClock);
        }
    }

    /// Sends a heartbeat and advances the failure detector. When a process becomes suspected, relays those of its messages that
    /// other processes may lack.
    pub(super) fn handle_heartbeat_timer(&mut self, ctx: &mut Ctx<'_>) {
        let Options { heartbeat_interval, missed_heartbeats_max, .. } = *ctx.options();
        ctx.set_timer(Timer::Heartbeat, heartbeat_interval);
        let held_by_all_upto = match self.ack_tracker.oldest_tracked(ctx.node()) {
            Some(id) => id.number - 1,
            // Over lossless links there are no acknowledgements, so no message is known to be held by all.
            None if ctx.options().assumes_lossless_links() => 0,
            None => self.durable_broadcast_count,
        };
        ctx.broadcast(Message::Heartbeat(held_by_all_upto));
        for node in self.detector.tick(ctx.others().iter(), missed_heartbeats_max) {
            ctx.fact(Fact::Suspected(node));
            let first_number = self.held_by_all_upto.get(&node).copied().unwrap_or(0).saturating_add(1);
            let first = MessageId { origin: node, number: first_number };
            let envelopes: Vec<Envelope> = self.logged_messages.values_from(first).cloned().collect();
            for envelope in envelopes {
                // A relay tells its receivers that this process holds the message, so an unsynced one waits for its record.
                let is_durable = !self.unsynced_ids.contains(&envelope.id);
                if is_durable && self.must_relay(ctx.options(), node) && !self.ack_tracker.is_retransmitting(envelope.id) {
                    self.track_holders(ctx, envelope.id);
                    self.send_to_all(ctx, envelope.id, Message::Relay(envelope));
                }
            }
        }
    }
}
