//! What the ring protocols may cost (Amir et al. 1995; Chang and Maxemchuk 1984).

use super::message::{Message, Record, SequencedMessage, Timer, Token, TokenPosition};
use super::monitor::Fact;
use super::node::Process;
use super::options::Options;
use super::options::SequencingMode;
use crate::epoch::Epoch;
use crate::limits::{self, Judge, Limits, PerNode};
use quorate::prelude::*;

pub(super) const CHECKS: CostChecks<Process> = CostChecks::of::<PerNode<Observed>>(&[
    (Cost::Messages, "each body and number reaches each peer once, and again only on request; one token and one answer per hop"),
    limits::BYTES,
    (
        Cost::Syncs,
        "one record per broadcast, number, delivery and promise, with group commit; two per hop only without regeneration",
    ),
    limits::RETRIES,
    limits::WAITS,
    (Cost::Idle, "a holder with nothing to number keeps the token for the time `pace`"),
]);

const ENVELOPE_BYTES: usize = 24;
const ENTRY_BYTES: usize = 17 + ENVELOPE_BYTES;
const POSITION_BYTES: usize = 16;

fn message_bytes(message: &Message, node_count: usize) -> usize {
    match message {
        Message::Data(_) | Message::DataRetransmission(_) => ENVELOPE_BYTES,
        Message::Sequenced(_) | Message::SequencedRetransmission(_) | Message::Recovered(_) => POSITION_BYTES + 8 + ENTRY_BYTES,
        Message::SequenceNumber { .. } => POSITION_BYTES + 24,
        Message::Token(token) | Message::TokenRetransmission(token) => {
            let distinct: ChunkSet<(NodeId, u64)> = token.retransmit_requests.iter().copied().collect();
            POSITION_BYTES + 44 + 16 * node_count + 12 * distinct.len()
        }
        Message::TokenAck(_) | Message::Probe(_) | Message::TokenNotSeen(_) | Message::TokenSeen(_) | Message::Seal { .. } => {
            POSITION_BYTES
        }
        Message::Rejected { .. } => POSITION_BYTES + 8,
        Message::Join { .. } => 12,
        Message::Sealed { entries, .. } => 16 + ENTRY_BYTES * entries.len(),
    }
}

fn hop(position: TokenPosition) -> (Epoch, u64) {
    (position.epoch, position.hop)
}

fn check_timer(options: &Options, timer: Timer, delay: Nanos, judge: &mut Judge<'_>) {
    let (limit, source) = match timer {
        Timer::PassIdleToken => (options.idle_hold_time, "pace"),
        Timer::ResendToken if judge.is_adaptive => return,
        Timer::ResendToken | Timer::ResendProbeOrSeal => (options.ack_timeout, "ack-timeout"),
        Timer::TokenTimeout => (options.token_timeout, "token-timeout"),
        Timer::Regenerate => (options.token_timeout + options.token_timeout.max(options.ack_timeout), "twice token-timeout"),
    };
    judge.no_longer(delay, limit, source);
}

#[derive(Default)]
struct Observed {
    is_recovering: bool,
    token_received_at: Time,
    has_numbered: bool,
    /// The requests that the process has served during this visit of the token.
    served: ChunkSet<(NodeId, u64)>,
    /// The token's next number when the process last passed it on.
    passed_next_number: u64,
    /// When the process logged each number.
    accepted_at: ChunkMap<(Epoch, u64), Time>,
    copies_of_token: u64,
    /// Whether anything but silence has ever given the process a reason to search for the token.
    has_seen_trouble: bool,
    delivered_upto: u64,
    /// The lowest position that a seal of each epoch has named.
    sealed_after: ChunkMap<Epoch, u64>,
}

impl Observed {
    fn note_message(&mut self, from: NodeId, message: &Message, judge: &mut Judge<'_>) {
        match *message {
            Message::Token(ref token) | Message::TokenRetransmission(ref token) => {
                judge.allow(from, "answers", hop(token.position));
                token.retransmit_requests.iter().for_each(|(node, number)| judge.allow(*node, "repeats of that number", *number));
            }
            Message::TokenAck(position) => judge.close(from, "tokens", hop(position)),
            Message::Probe(position) => judge.allow(from, "answers to probes", hop(position)),
            Message::Seal { epoch, delivered_upto } => {
                judge.allow(from, "answers", (epoch, 0));
                let lowest = self.sealed_after.entry(epoch).or_insert(delivered_upto);
                *lowest = delivered_upto.min(*lowest);
            }
            Message::Sealed { epoch, .. } => judge.close(from, "seals", (epoch, 0)),
            Message::TokenSeen(_) => judge.allow(from, "requests to join", ()),
            Message::Rejected { .. } => self.has_seen_trouble = true,
            _ => {}
        }
    }

    fn check_pass(&mut self, step: &Step<'_, Process>, to: NodeId, token: &Token, judge: &mut Judge<'_>) {
        judge.once(step.node, "passes of that token", hop(token.position));
        judge.open(to, "tokens", hop(token.position));
        self.copies_of_token = 1;
        if !self.has_numbered && !self.is_recovering {
            judge.waited(Cost::Idle, self.token_received_at, step.options.idle_hold_time, "the arrival of the idle token");
        }
        for &(node, number) in &token.retransmit_requests {
            judge.require(Cost::Messages, !self.served.contains(&(node, number)), "it has served one of those requests");
            if node == step.node {
                let accepted_at = self.accepted_at.get(&(token.position.epoch, number));
                judge.require(
                    Cost::Messages,
                    accepted_at.is_none_or(|at| *at >= self.token_received_at),
                    "it has a number that it requests",
                );
                let is_old = number < self.passed_next_number.max(token.first_number);
                judge.require(Cost::Retries, is_old, "a number that it requests has not had a rotation to arrive");
            }
        }
        self.passed_next_number = token.next_number;
    }

    fn check_message(&mut self, step: &Step<'_, Process>, to: NodeId, message: &Message, judge: &mut Judge<'_>) {
        let options = step.options;
        let is_moving = options.sequencing == SequencingMode::MovingSequencer;
        judge.size(message, message_bytes(message, step.nodes as usize));
        match *message {
            Message::Data(envelope) => {
                judge.at_most((is_moving && envelope.id.origin == step.node).into(), to, "bodies", envelope.id)
            }
            Message::DataRetransmission(envelope) => {
                judge.at_most((is_moving && self.is_recovering).into(), to, "bodies", envelope.id)
            }
            Message::Sequenced(SequencedMessage { position, entry, .. }) => {
                let is_own = !is_moving && entry.envelope.id.origin == step.node;
                judge.at_most(is_own.into(), to, "numbered bodies", (position.epoch, entry.number));
            }
            Message::SequenceNumber { position, number, .. } => {
                judge.at_most(
                    (is_moving && self.has_numbered).into(),
                    to,
                    "transmissions of that number",
                    (position.epoch, number),
                );
            }
            Message::SequencedRetransmission(sent) => {
                self.served.insert((to, sent.entry.number));
                judge.spend(to, "repeats of that number", sent.entry.number);
            }
            Message::Recovered(SequencedMessage { position, entry, .. }) => {
                judge.at_most((position.epoch.node == step.node).into(), to, "recovered copies", (position.epoch, entry.number));
            }
            Message::Token(ref token) => self.check_pass(step, to, token, judge),
            Message::TokenRetransmission(ref token) => {
                self.copies_of_token += 1;
                let may_try = !options.regenerates_token() || self.copies_of_token <= options.send_attempts_max;
                judge.require(Cost::Messages, may_try, "it has used up its tries");
                judge.repeat(options.ack_timeout, to, "tokens", hop(token.position));
            }
            Message::TokenAck(position) | Message::Rejected { position, .. } => judge.spend(to, "answers", hop(position)),
            Message::Join { .. } => judge.at_most(judge.has_restarted().into(), to, "requests to join", ()),
            Message::Probe(_) => {
                judge.per_step(options.regenerates_token().into(), to, "probes", ());
                if !self.has_seen_trouble {
                    judge.waited(Cost::Retries, self.token_received_at, options.token_timeout, "the token's last visit");
                }
            }
            Message::TokenSeen(position) | Message::TokenNotSeen(position) => judge.spend(to, "answers to probes", hop(position)),
            Message::Seal { epoch, delivered_upto } => {
                judge.per_step(1, to, "seals", ());
                // The timer starts before the process's own promise is durable, so only its period is judged.
                judge.repeat(0, to, "seals", (epoch, 0));
                judge.require(Cost::Bytes, delivered_upto >= self.delivered_upto, "it asks for entries that it has delivered");
            }
            Message::Sealed { epoch, ref entries, .. } => {
                judge.spend(to, "answers", (epoch, 0));
                let known = self.sealed_after.get(&epoch).copied().unwrap_or(0);
                judge.require(
                    Cost::Bytes,
                    entries.iter().all(|entry| entry.number > known),
                    "the recipient has delivered some of them",
                );
            }
        }
    }

    fn check_record(&mut self, step: &Step<'_, Process>, record: &Record, judge: &mut Judge<'_>) {
        let logs_token = u64::from(!step.options.regenerates_token());
        match *record {
            Record::Broadcast(envelope) => judge.records(1, "records of the request", u64::from(envelope.operation.0)),
            Record::Accepted { number, epoch, envelope } => {
                self.accepted_at.insert((epoch, number), step.at);
                judge.records(1, "records of the number", ((epoch, envelope.id), number));
            }
            Record::Delivered(number) => {
                self.delivered_upto = number;
                judge.records(1, "records of the delivery", number);
            }
            Record::Promised(epoch) => judge.records(1 - logs_token, "records of the promise", (epoch, 0)),
            Record::TokenReceived { hop, .. } => judge.records(logs_token, "records of the token's arrival", hop),
            Record::TokenPassed { hop, .. } => judge.records(logs_token, "records of the pass", hop),
        }
        let bytes = match record {
            Record::Broadcast(_) => ENVELOPE_BYTES,
            Record::Accepted { .. } => 16 + ENVELOPE_BYTES,
            Record::Delivered(_) | Record::Promised(_) => 8,
            Record::TokenReceived { .. } | Record::TokenPassed { .. } => 16,
        };
        judge.size(record, bytes);
    }
}

impl Limits<Process> for Observed {
    fn observe(&mut self, step: &Step<'_, Process>, event: CostEvent<'_, Process>, judge: &mut Judge<'_>) {
        if limits::starts_handler(event) {
            self.is_recovering = matches!(event, CostEvent::Restart);
        }
        match event {
            CostEvent::Received(from, message) => self.note_message(from, message, judge),
            CostEvent::Timer(Timer::ResendProbeOrSeal) => {
                judge.periodic(Cost::Retries, step.options.ack_timeout, step.node, "rounds of repeats", ())
            }
            CostEvent::TimerSet(timer, delay) => check_timer(step.options, timer, delay, judge),
            CostEvent::Fact(Fact::TokenReceived(_)) => {
                self.token_received_at = step.at;
                self.has_numbered = false;
                self.served.clear();
            }
            CostEvent::Fact(Fact::Sequenced { .. }) => self.has_numbered = true,
            CostEvent::Fact(Fact::TokenUnacknowledged) => {
                self.has_seen_trouble = true;
                judge.require(Cost::Retries, self.copies_of_token >= step.options.send_attempts_max, "it has tries left");
            }
            CostEvent::Sent(to, message) => self.check_message(step, to, message, judge),
            CostEvent::Appended(record) => self.check_record(step, record, judge),
            _ => {}
        }
    }
}
