//! What a sequencer and its receivers may cost (Défago, Schiper and Urbán 2004, §4.1; Balakrishnan et al. 2012).

use super::epoch::Epoch;
use super::fact::Fact;
use super::message::{Envelope, Message, Progress, Record, Timer};
use super::node::Process;
use super::options::MessagePattern;
use super::options::Options;
use crate::MessageId;
use crate::limits::{self, Judge, Limits, PerNode};
use quorate::prelude::*;

pub(super) const CHECKS: CostChecks<Process> = CostChecks::of::<PerNode<Observed>>(&[
    (
        Cost::Messages,
        "each body and number reaches each receiver once, in full batches, and again only on request; one acknowledgement per forced write",
    ),
    limits::BYTES,
    (Cost::Syncs, "one record per broadcast, number, promise and delivery that the options need, with group commit"),
    limits::RETRIES,
    limits::WAITS,
    (Cost::Idle, "one heartbeat per interval and peer, from sequencers and their possible successors only"),
]);

const ENVELOPE_BYTES: usize = 20;
const ENTRY_BYTES: usize = 17 + ENVELOPE_BYTES;
/// A channel, an epoch and a number.
const SLOT_BYTES: usize = 20;

fn message_bytes(message: &Message) -> usize {
    match message {
        Message::Submit { .. } | Message::Body { .. } => ENVELOPE_BYTES,
        Message::RequestNumber { .. } | Message::OutdatedEpoch { .. } => 12,
        Message::Grant { .. } | Message::Stable(_) => SLOT_BYTES + 8,
        Message::Sequenced { messages, .. } => SLOT_BYTES + 4 + ENVELOPE_BYTES * messages.len(),
        Message::SequenceNumbers { ids, .. } => SLOT_BYTES + 4 + 8 * ids.len(),
        Message::Ack { .. } | Message::RequestMissing { .. } | Message::Seal { .. } => SLOT_BYTES,
        Message::Sealed { entries, .. } => 16 + ENTRY_BYTES * entries.len(),
        Message::Heartbeat(channels) => {
            let distinct: ChunkSet<u32> = channels.iter().map(|progress| progress.channel).collect();
            4 + (SLOT_BYTES + 8) * distinct.len()
        }
    }
}

#[derive(Default)]
struct Observed {
    /// The message that the process is handling, and its sender.
    input: Option<(NodeId, Message)>,
    is_recovering: bool,
    is_taking_over: bool,
    /// The submission that this step has repeated last. A body goes to several receivers.
    last_repeated: Option<MessageId>,
    heartbeat_ticks: u64,
    linger_ticks: u64,
    /// The messages for which the sequencer was asked for a number, and that it still lacks.
    open_grants: ChunkSet<MessageId>,
    channels: ChunkMap<u32, ObservedChannel>,
}

#[derive(Default)]
struct ObservedChannel {
    /// The latest epoch of which the process has heard.
    round: u32,
    accepted: ChunkSet<u64>,
    /// When the process first heard of a number at least as high.
    first_heard: ChunkMap<u64, Time>,
    last_heartbeat: Time,
    has_news_on_disk: bool,
    has_sealed: bool,
    has_taken_over: bool,
    delivered_upto: u64,
    /// The lowest position that each candidate has named in a seal.
    sealed_after: ChunkMap<NodeId, u64>,
}

impl Observed {
    fn channel(&mut self, channel: u32) -> &mut ObservedChannel {
        self.channels.entry(channel).or_default()
    }

    fn hear(&mut self, at: Time, channel: u32, epoch: Epoch, number: u64) {
        let channel = self.channel(channel);
        channel.round = channel.round.max(epoch.round);
        if channel.first_heard.range(number..).next().is_none() {
            channel.first_heard.insert(number, at);
        }
    }

    fn note_progress(&mut self, at: Time, progress: &Progress, judge: &mut Judge<'_>) {
        let Progress { channel, epoch, durable_upto, stable_upto } = *progress;
        self.hear(at, channel, epoch, durable_upto);
        self.channel(channel).last_heartbeat = at;
        judge.close_upto(epoch.node, "acknowledgements", ((channel, epoch), stable_upto));
    }

    fn note_message(&mut self, at: Time, from: NodeId, message: &Message, judge: &mut Judge<'_>) {
        self.input = Some((from, message.clone()));
        match *message {
            Message::RequestNumber { id, .. } => {
                judge.allow(from, "grants", id);
                self.open_grants.insert(id);
            }
            Message::Stable(ref progress) => self.note_progress(at, progress, judge),
            Message::Heartbeat(ref channels) => channels.iter().for_each(|progress| self.note_progress(at, progress, judge)),
            Message::Seal { channel, epoch, delivered_upto } => {
                self.hear(at, channel, epoch, 0);
                judge.allow(from, "promises", u64::from(channel));
                let lowest = self.channel(channel).sealed_after.entry(from).or_insert(delivered_upto);
                *lowest = delivered_upto.min(*lowest);
            }
            Message::Grant { channel, epoch, .. }
            | Message::Sequenced { channel, epoch, .. }
            | Message::SequenceNumbers { channel, epoch, .. }
            | Message::OutdatedEpoch { channel, epoch } => self.hear(at, channel, epoch, 0),
            _ => {}
        }
    }

    fn note_heartbeat_tick(&mut self, step: &Step<'_, Process>, judge: &mut Judge<'_>) {
        let interval = step.options.heartbeat_interval;
        self.heartbeat_ticks += 1;
        judge.periodic(Cost::Idle, interval, step.node, "rounds of heartbeats", ());
        for id in &self.open_grants {
            judge.allow(id.origin, "grants", *id);
        }
    }

    /// `copy` names the recipient if each receiver needs a copy, and otherwise this process.
    fn check_submission(&mut self, step: &Step<'_, Process>, copy: NodeId, id: MessageId, is_retry: bool, judge: &mut Judge<'_>) {
        judge.per_step(u64::from(id.origin == step.node), copy, "submissions", id);
        if !is_retry {
            judge.once(copy, "submissions", id);
        } else if !self.is_taking_over && self.last_repeated.replace(id) != Some(id) {
            judge.repeat(step.options.resend_interval, step.node, "submissions", id);
        }
    }

    fn check_batch(
        &self,
        step: &Step<'_, Process>,
        to: NodeId,
        series: (u32, Epoch),
        first: u64,
        size: usize,
        judge: &mut Judge<'_>,
    ) {
        (first..).take(size).for_each(|number| judge.once(to, "transmissions of a number", (series, number)));
        judge.require(Cost::Messages, size > 0, "the batch is empty");
        if size < step.options.batch_size as usize && step.options.pattern != MessagePattern::UnicastUnicastBroadcast {
            judge.at_most(self.linger_ticks, to, "incomplete batches", u64::from(series.0));
        }
    }

    fn check_repeated_entry(
        &self,
        step: &Step<'_, Process>,
        to: NodeId,
        slot: ((u32, Epoch), u64),
        id: MessageId,
        judge: &mut Judge<'_>,
    ) {
        let ((_, epoch), number) = slot;
        let is_requested = self.input.as_ref().is_some_and(|(from, input)| match *input {
            Message::RequestMissing { first, upto, .. } => *from == to && (first..=upto).contains(&number),
            Message::Submit { envelope: Envelope { id: asked, .. }, .. }
            | Message::Body { envelope: Envelope { id: asked, .. }, .. }
            | Message::RequestNumber { id: asked, .. } => *from == to && asked == id,
            Message::Grant { id: granted, .. } => granted == id,
            _ => false,
        });
        let grants_itself =
            step.options.pattern == MessagePattern::UnicastUnicastBroadcast && [id.origin, epoch.node] == [step.node; 2];
        if is_requested {
            judge.per_step(1, to, "repeats of a number", slot);
        } else if !grants_itself {
            // A new sequencer sends the entries that it has recovered.
            judge.at_most(u64::from(epoch.round > 0), to, "unrequested repeats of a number", slot);
        }
    }

    fn check_ack(&mut self, step: &Step<'_, Process>, to: NodeId, slot: ((u32, Epoch), u64), judge: &mut Judge<'_>) {
        let (((channel, epoch), upto), options) = (slot, step.options);
        let is_counted =
            options.allows_takeover() && to == epoch.node && options.placement.replicas(channel).contains(&step.node);
        judge.per_step(is_counted.into(), to, "acknowledgements", u64::from(channel));
        if let Some((_, Message::Heartbeat(channels))) = &self.input {
            let is_missed = channels.iter().any(|progress| progress.channel == channel && progress.stable_upto < upto);
            judge.require(Cost::Messages, is_missed, "the sequencer has called that number stable");
            if judge.is_adaptive {
                judge.repeat(options.heartbeat_interval, to, "acknowledgements", slot);
            }
        } else {
            judge.require(
                Cost::Messages,
                std::mem::take(&mut self.channel(channel).has_news_on_disk),
                "it has stored nothing new",
            );
            judge.open(to, "acknowledgements", slot);
        }
    }

    fn check_missing(&mut self, step: &Step<'_, Process>, channel: u32, first: u64, upto: u64, judge: &mut Judge<'_>) {
        let (ticks, observed) = (self.heartbeat_ticks, self.channel(channel));
        // After a takeover, a process needs even the numbers that it has had.
        if observed.round > 0 || judge.has_restarted() {
            return;
        }
        judge.once(step.node, "requests for a gap in one interval", ((channel, ticks), upto));
        judge.require(
            Cost::Messages,
            first <= upto && observed.accepted.range(first..=upto).next().is_none(),
            "it has some of them",
        );
        let heard = |number: u64| observed.first_heard.range(number..).next().map(|(_, at)| *at);
        judge.require(Cost::Messages, heard(upto).is_some(), "it has not heard that they exist");
        if step.options.tolerate_reordering {
            judge.require(Cost::Retries, heard(first) != Some(step.at), "they may only have been overtaken");
        }
        if judge.is_adaptive {
            judge.repeat(step.options.heartbeat_interval, step.node, "requests", (channel, first));
        }
    }

    fn check_seal(&mut self, step: &Step<'_, Process>, to: NodeId, channel: u32, delivered_upto: u64, judge: &mut Judge<'_>) {
        let (options, observed) = (step.options, self.channel(channel));
        let replicas = options.placement.replicas(channel);
        judge.require(Cost::Messages, options.allows_takeover() && replicas.contains(&to), "the recipient has no vote");
        judge.require(Cost::Bytes, delivered_upto >= observed.delivered_upto, "it asks for entries that it has delivered");
        // A sequencer that replaces itself repeats its first seal in the same step.
        judge.per_step(1 + u64::from(replicas[0] == step.node || observed.has_taken_over), to, "seals", u64::from(channel));
        if observed.round == 0 && replicas[0] != step.node && !judge.has_restarted() && !observed.has_sealed {
            let silence = u64::from(options.missed_heartbeats_max) * options.heartbeat_interval;
            judge.waited(Cost::Retries, observed.last_heartbeat, silence, "the sequencer's last heartbeat");
        }
        observed.has_sealed = true;
    }

    fn check_message(&mut self, step: &Step<'_, Process>, to: NodeId, message: &Message, judge: &mut Judge<'_>) {
        let (me, options) = (step.node, step.options);
        judge.size(message, message_bytes(message));
        judge.require(
            Cost::Messages,
            to != me && is_needed(step, to, message),
            "with these options, the recipient needs no such message",
        );
        match *message {
            Message::Submit { envelope: Envelope { id, .. }, is_retry } | Message::RequestNumber { id, is_retry, .. } => {
                self.check_submission(step, me, id, is_retry, judge)
            }
            Message::Body { envelope, is_retry } => self.check_submission(step, to, envelope.id, is_retry, judge),
            Message::Grant { id, .. } => {
                // The log of a restarted sequencer may have further open grants.
                judge.at_most(if judge.has_restarted() { self.heartbeat_ticks } else { 0 }, to, "grants", id);
            }
            Message::Sequenced { channel, epoch, first, ref messages, is_retry: false } => {
                self.check_batch(step, to, (channel, epoch), first, messages.len(), judge)
            }
            Message::SequenceNumbers { channel, epoch, first, ref ids } => {
                self.check_batch(step, to, (channel, epoch), first, ids.len(), judge)
            }
            Message::Sequenced { channel, epoch, first, ref messages, is_retry: true } => {
                if matches!(self.input, Some((_, Message::RequestMissing { .. }))) {
                    judge.per_step(u64::from(!messages.is_empty()), to, "answers", ());
                }
                for (number, envelope) in (first..).zip(messages.iter()) {
                    self.check_repeated_entry(step, to, ((channel, epoch), number), envelope.id, judge);
                }
            }
            Message::Ack { channel, epoch, upto } => self.check_ack(step, to, ((channel, epoch), upto), judge),
            Message::Stable(Progress { channel, stable_upto, .. }) => {
                judge.once(to, "confirmations of that number", (channel, stable_upto));
                judge.per_step(1, to, "confirmations", u64::from(channel));
            }
            Message::RequestMissing { channel, first, upto } => self.check_missing(step, channel, first, upto, judge),
            Message::Seal { channel, delivered_upto, .. } => self.check_seal(step, to, channel, delivered_upto, judge),
            Message::Sealed { channel, ref entries, .. } => {
                judge.spend(to, "promises", u64::from(channel));
                let known = self.channel(channel).sealed_after.get(&to).copied().unwrap_or(0);
                judge.require(
                    Cost::Bytes,
                    entries.iter().all(|entry| entry.number > known),
                    "the candidate has delivered some of them",
                );
            }
            Message::OutdatedEpoch { channel, .. } => {
                let is_answer = self.input.as_ref().is_some_and(|(from, _)| *from == to);
                judge.per_step(is_answer.into(), to, "refusals", u64::from(channel));
            }
            Message::Heartbeat(ref channels) => {
                let may_succeed = options.allows_takeover() && options.placement.may_sequence(me);
                judge.require(Cost::Idle, may_succeed || !channels.is_empty(), "nobody watches it");
                judge.require(
                    Cost::Bytes,
                    channels.iter().all(|progress| progress.epoch.node == me),
                    "it is not their sequencer",
                );
                judge.periodic(Cost::Idle, options.heartbeat_interval, to, "heartbeats", ());
            }
        }
    }

    fn check_record(&mut self, step: &Step<'_, Process>, record: &Record, judge: &mut Judge<'_>) {
        let with_takeover = u64::from(step.options.allows_takeover());
        let bytes = match *record {
            Record::Sent(envelope) => {
                judge.records(1, "records of the broadcast", envelope.id);
                ENVELOPE_BYTES
            }
            Record::Promised { channel, epoch } => {
                self.hear(step.at, channel, epoch, 0);
                judge.records(with_takeover, "records of the promise", (epoch, u64::from(channel)));
                12
            }
            Record::Accepted(entry) => {
                let (channel, epoch) = (entry.envelope.channel, entry.epoch.unwrap_or_default());
                self.hear(step.at, channel, epoch, entry.number);
                self.channel(channel).accepted.insert(entry.number);
                self.open_grants.remove(&entry.envelope.id);
                judge.close(step.node, "requests", (channel, entry.number));
                judge.records(1, "records of the number", ((channel, epoch), entry.number));
                ENTRY_BYTES
            }
            Record::Granted { id, .. } => {
                judge.records(1 - with_takeover, "records of the grant", id);
                20
            }
            Record::Delivered { channel, upto } => {
                self.channel(channel).delivered_upto = upto;
                judge.records(with_takeover, "records of the delivery", (channel, upto));
                12
            }
        };
        judge.size(record, bytes);
    }
}

/// Whether the message belongs to the configured pattern, and goes to a receiver of its channel.
fn is_needed(step: &Step<'_, Process>, to: NodeId, message: &Message) -> bool {
    let pattern = step.options.pattern;
    let (channel, fits) = match *message {
        Message::Submit { envelope, .. } => (envelope.channel, pattern == MessagePattern::UnicastBroadcast),
        Message::Body { envelope: Envelope { channel, .. }, .. } | Message::SequenceNumbers { channel, .. } => {
            (channel, pattern == MessagePattern::BroadcastBroadcast)
        }
        Message::RequestNumber { channel, .. } => (channel, pattern == MessagePattern::UnicastUnicastBroadcast),
        Message::Sequenced { channel, is_retry, .. } => (channel, is_retry || pattern != MessagePattern::BroadcastBroadcast),
        Message::Stable(Progress { channel, epoch, .. }) => (channel, step.options.allows_takeover() && epoch.node == step.node),
        _ => return true,
    };
    fits && step.options.placement.is_receiver(channel, to)
}

impl Limits<Process> for Observed {
    fn period(options: &Options, timer: Timer) -> Option<(Nanos, &'static str)> {
        match timer {
            Timer::Heartbeat => Some((options.heartbeat_interval, "heartbeat")),
            Timer::Resend => Some((options.resend_interval, "resend")),
            Timer::Linger => None,
        }
    }

    fn observe(&mut self, step: &Step<'_, Process>, event: CostEvent<'_, Process>, judge: &mut Judge<'_>) {
        if limits::starts_handler(event) {
            (self.input, self.last_repeated, self.is_taking_over) = (None, None, false);
            self.is_recovering = matches!(event, CostEvent::Restart);
        }
        match event {
            CostEvent::Received(from, message) => self.note_message(step.at, from, message, judge),
            CostEvent::Durable(Record::Accepted(entry)) => self.channel(entry.envelope.channel).has_news_on_disk = true,
            CostEvent::Timer(Timer::Heartbeat) => self.note_heartbeat_tick(step, judge),
            CostEvent::Timer(Timer::Resend) => {
                judge.periodic(Cost::Retries, step.options.resend_interval, step.node, "rounds of repeats", ())
            }
            CostEvent::TimerSet(Timer::Linger, delay) => judge.no_longer(delay, step.options.batch_linger, "linger"),
            CostEvent::Timer(Timer::Linger) => {
                self.linger_ticks += 1;
                judge.periodic(Cost::Messages, step.options.batch_linger, step.node, "incomplete batches", ());
            }
            CostEvent::Fact(Fact::BecameSequencer { channel, .. }) => {
                self.is_taking_over = true;
                self.channel(*channel).has_taken_over = true;
            }
            CostEvent::Fact(Fact::Broadcast(envelope)) if !self.is_recovering => {
                judge.open(step.node, "submissions", envelope.id)
            }
            CostEvent::Fact(Fact::Delivered { envelope, .. }) => judge.close(step.node, "submissions", envelope.id),
            CostEvent::Sent(to, message) => self.check_message(step, to, message, judge),
            CostEvent::Appended(record) => self.check_record(step, record, judge),
            _ => {}
        }
    }
}
