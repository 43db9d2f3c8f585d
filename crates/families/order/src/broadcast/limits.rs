//! What the broadcasts may cost (Cachin, Guerraoui and Rodrigues 2011, chapter 3; Lamport 1978).

use super::fact::Fact;
use super::message::{Envelope, Message, Record, Timer};
use super::node::Process;
use super::options::Options;
use super::options::{Guarantee, Relay};
use crate::MessageId;
use crate::limits::{self, Judge, Limits, PerNode};
use quorate::invariants::Support;
use quorate::prelude::*;

pub(super) const CHECKS: CostChecks<Process> = CostChecks::of::<PerNode<Observed>>(&[
    (
        Cost::Messages,
        "one copy per peer from the origin and from each relay, one answer per copy, no repeat to a known holder, and one heartbeat per interval",
    ),
    limits::BYTES,
    (Cost::Syncs, "each process forces one record of a message and one of its delivery, with group commit"),
    limits::RETRIES,
    limits::WAITS,
]);

fn envelope_bytes(step: &Step<'_, Process>) -> usize {
    36 + if step.options.guarantee == Guarantee::Causal { 4 * step.nodes as usize } else { 0 }
}

#[derive(Default)]
struct Observed {
    peers: ChunkMap<NodeId, Peer>,
    holders: Support<MessageId>,
    has_withdrawn_peer: bool,
    /// The sender of the message that the process is handling.
    sender: Option<NodeId>,
    /// The peer that has asked for the clock in this step.
    nudged_by: Option<NodeId>,
    received_count: u64,
    resend_rounds: u64,
    undelivered: ChunkSet<MessageId>,
}

#[derive(Clone, Copy, Default)]
struct Peer {
    /// The time of its last message, and the value of `resend_rounds` then.
    last_heard: Option<(Time, u64)>,
    suspicion_count: u64,
    is_suspected: bool,
    held_by_all_upto: u32,
}

impl Observed {
    fn peer(&mut self, node: NodeId) -> &mut Peer {
        self.peers.entry(node).or_default()
    }

    fn note_message(&mut self, step: &Step<'_, Process>, from: NodeId, message: &Message, judge: &mut Judge<'_>) {
        self.sender = Some(from);
        match *message {
            Message::Data(Envelope { id, .. })
            | Message::Relay(Envelope { id, .. })
            | Message::Retransmission(Envelope { id, .. })
            | Message::Ack(id) => {
                self.holders.add(id, from);
                judge.close(from, "copies", id);
                if !matches!(message, Message::Ack(_)) && !step.options.assumes_lossless_links() {
                    judge.allow(from, "answers to its copies", id);
                }
            }
            Message::RequestClock => self.nudged_by = Some(from),
            Message::Heartbeat(upto) => self.peer(from).held_by_all_upto = upto.max(self.peer(from).held_by_all_upto),
            Message::Clock { .. } => {}
            Message::LostDisk => {
                self.has_withdrawn_peer = true;
                return;
            }
        }
        self.peer(from).last_heard = Some((step.at, self.resend_rounds));
        self.peer(from).is_suspected = false;
    }

    /// How often the process may relay each message of `origin`.
    fn relay_limit(&mut self, step: &Step<'_, Process>, origin: NodeId) -> u64 {
        match step.options.relay_policy() {
            Some(Relay::Eager) => u64::from(origin != step.node),
            Some(Relay::Lazy) => self.peer(origin).suspicion_count,
            None => 0,
        }
    }

    fn check_relay(&mut self, step: &Step<'_, Process>, to: NodeId, id: MessageId, judge: &mut Judge<'_>) {
        judge.at_most(self.relay_limit(step, id.origin), to, "relays", id);
        judge.open(to, "copies", id);
        let is_lazy = step.options.relay == Relay::Lazy;
        if is_lazy {
            let origin = *self.peer(id.origin);
            judge.require(Cost::Messages, origin.is_suspected, "it does not suspect the origin");
            judge.require(Cost::Messages, id.number > origin.held_by_all_upto, "the origin has said that all have it");
        }
        // A process keeps the holders only while it awaits some, so in these cases it starts without any.
        if is_lazy || self.has_withdrawn_peer || self.holders.nodes(&id).len() + 1 >= step.nodes as usize {
            self.holders.forget(&id);
        }
    }

    fn check_retransmission(&mut self, step: &Step<'_, Process>, to: NodeId, id: MessageId, judge: &mut Judge<'_>) {
        let is_responsible = id.origin == step.node || self.relay_limit(step, id.origin) > 0;
        judge.require(
            Cost::Messages,
            is_responsible && !step.options.assumes_lossless_links(),
            "it need not repeat that message",
        );
        judge.require(Cost::Messages, !self.holders.nodes(&id).contains(&to), "it knows that the recipient has it");
        judge.repeat(step.options.resend_interval, to, "copies", id);
        if self.peer(to).last_heard.is_none_or(|(_, round)| round + 1 < self.resend_rounds) {
            judge.per_step(1, to, "repeats to a silent process", ());
        }
    }

    fn check_clock_request(&self, step: &Step<'_, Process>, to: NodeId, judge: &mut Judge<'_>) {
        let options = step.options;
        let is_waiting = judge.has_restarted() || !self.undelivered.is_empty();
        let may_lose_clocks = options.guarantee == Guarantee::Total && !options.assumes_lossless_links();
        judge.require(Cost::Messages, may_lose_clocks && is_waiting, "it misses no clock");
        judge.periodic(Cost::Retries, options.resend_interval, to, "requests for the clock", ());
    }

    fn check_message(&mut self, step: &Step<'_, Process>, to: NodeId, message: &Message, judge: &mut Judge<'_>) {
        let options = step.options;
        match *message {
            Message::Data(Envelope { id, .. }) => {
                judge.at_most(u64::from(id.origin == step.node), to, "first transmissions", id);
                judge.open(to, "copies", id);
            }
            Message::Relay(Envelope { id, .. }) => self.check_relay(step, to, id, judge),
            Message::Retransmission(Envelope { id, .. }) => self.check_retransmission(step, to, id, judge),
            Message::Ack(id) => judge.spend(to, "answers to its copies", id),
            Message::Clock { timestamp, .. } => {
                judge.per_step(u64::from(options.guarantee == Guarantee::Total), to, "clocks", ());
                if self.nudged_by != Some(to) {
                    judge.once(to, "announcements of that time", timestamp);
                    judge.at_most(self.received_count, to, "announcements", ());
                }
            }
            Message::RequestClock => self.check_clock_request(step, to, judge),
            Message::Heartbeat(_) => {
                judge.require(Cost::Messages, options.relay == Relay::Lazy, "only lazy relaying needs heartbeats");
                judge.periodic(Cost::Messages, options.heartbeat_interval, to, "heartbeats", ());
            }
            Message::LostDisk => judge.per_step(u64::from(self.sender == Some(to)), to, "notices", ()),
        }
        let bytes = match message {
            Message::Data(_) | Message::Relay(_) | Message::Retransmission(_) => envelope_bytes(step),
            Message::Clock { .. } => 12,
            Message::Ack(_) => 8,
            Message::Heartbeat(_) => 4,
            Message::RequestClock | Message::LostDisk => 0,
        };
        judge.size(message, bytes);
    }

    fn check_record(&mut self, step: &Step<'_, Process>, record: &Record, judge: &mut Judge<'_>) {
        judge.shares_sync();
        judge.size(record, if matches!(record, Record::Broadcast(_) | Record::Received(_)) { envelope_bytes(step) } else { 8 });
        match *record {
            Record::Broadcast(Envelope { id, operation, .. }) => {
                judge.records(1, "records of the request", u64::from(operation.0));
                self.undelivered.insert(id);
            }
            Record::Received(Envelope { id, .. }) => {
                judge.records(u64::from(id.origin != step.node), "records of the message", id);
                self.undelivered.insert(id);
                self.holders.add(id, id.origin);
                self.received_count += 1;
                let relay_is_answer = step.options.relay_policy() == Some(Relay::Eager) && !step.options.assumes_lossless_links();
                if let Some(sender) = self.sender.filter(|_| relay_is_answer) {
                    judge.spend(sender, "answers to its copies", id);
                }
            }
            Record::Delivered(id) => {
                judge.records(1, "records of the delivery", id);
                self.undelivered.remove(&id);
            }
            Record::HeldByAll(id) => judge.records(1 + self.relay_limit(step, id.origin), "such records", id),
            Record::LostDisk => {}
        }
    }
}

impl Limits<Process> for Observed {
    fn period(options: &Options, timer: Timer) -> Option<(Nanos, &'static str)> {
        Some(match timer {
            Timer::Resend => (options.resend_interval, "resend"),
            Timer::Heartbeat => (options.heartbeat_interval, "heartbeat"),
        })
    }

    fn needs_sync(record: &Record) -> bool {
        !matches!(record, Record::HeldByAll(_))
    }

    fn observe(&mut self, step: &Step<'_, Process>, event: CostEvent<'_, Process>, judge: &mut Judge<'_>) {
        if limits::starts_handler(event) {
            (self.sender, self.nudged_by) = (None, None);
        }
        match event {
            CostEvent::Received(from, message) => self.note_message(step, from, message, judge),
            CostEvent::Timer(Timer::Resend) => {
                self.resend_rounds += 1;
                judge.periodic(Cost::Retries, step.options.resend_interval, step.node, "rounds of repeats", ());
            }
            CostEvent::Fact(&Fact::Suspected(node)) => {
                let peer = self.peer(node);
                judge.require(Cost::Messages, !peer.is_suspected, "it has not heard from that process since its last suspicion");
                peer.is_suspected = true;
                peer.suspicion_count += 1;
                let silence = u64::from(step.options.missed_heartbeats_max - 1) * step.options.heartbeat_interval;
                judge.waited(Cost::Retries, peer.last_heard.map_or(Time::ZERO, |(at, _)| at), silence, "the last sign of life");
            }
            CostEvent::Sent(to, message) => self.check_message(step, to, message, judge),
            CostEvent::Appended(record) => self.check_record(step, record, judge),
            _ => {}
        }
    }
}
