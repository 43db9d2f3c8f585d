//! The end of a channel that opens it and sends commands.

use super::crypto::{KeyShare, Record};
use super::{Command, Ctx, Ends, Fact, Message, Outcome, Transcript, authenticate};
use crate::requests::Response;
use quorate::prelude::*;
use quorate::retransmission::ResendTimer;
use std::mem;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(crate) struct Timeout;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Initiator {
    channels: ChunkMap<NodeId, Channel>,
    share_numbers: IdGenerator,
    timer: ResendTimer,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Channel {
    share: KeyShare,
    /// The initiator's signature, once the responder has accepted.
    transcript: Option<Signed<Transcript>>,
    /// Whether a reply has shown that the responder has the signature.
    is_confirmed: bool,
    sent_count: u64,
    /// The commands that wait for the handshake.
    queued: Vec<Command>,
    unanswered: ChunkSet<OpId>,
    /// Whether the channel will have waited in silence for a whole period when the timer fires next.
    is_due: bool,
}

impl Channel {
    fn send(&mut self, ctx: &mut Ctx<'_>, command: Command) {
        self.unanswered.insert(command.operation);
        let Some(transcript) = &self.transcript else { return self.queued.push(command) };
        self.sent_count += 1;
        let (ends, record) = (transcript.ends, Record::seal(ctx, transcript.session, self.sent_count, command));
        ctx.fact(Fact::Sent { ends, command });
        let message =
            if self.is_confirmed { Message::Command(record, ends) } else { Message::Finish(record, transcript.clone()) };
        message.send(ctx);
    }
}

impl Initiator {
    pub(super) fn submit(&mut self, ctx: &mut Ctx<'_>, responder: NodeId, command: Command) {
        let channel = self.channels.entry(responder).or_insert_with(|| {
            let share = KeyShare::generate(ctx, self.share_numbers.next(ctx));
            Message::Hello(Ends { initiator: ctx.node(), responder }, share).send(ctx);
            let (queued, unanswered) = Default::default();
            Channel { share, transcript: None, is_confirmed: false, sent_count: 0, queued, unanswered, is_due: false }
        });
        channel.send(ctx, command);
        self.timer.arm(ctx, Timeout, ctx.options().timeout);
    }

    pub(super) fn handle_accept(&mut self, ctx: &mut Ctx<'_>, transcript: &Signed<Transcript>) {
        let responder = transcript.ends.responder;
        let Some(channel) = self.channels.get_mut(&responder) else { return };
        let is_awaited = channel.transcript.is_none() && channel.share == transcript.session.initiator;
        // A transcript for another initiator would make the responder take this node's commands for that one's.
        if is_awaited && transcript.ends.initiator == ctx.node() && authenticate(ctx, transcript, responder) {
            channel.transcript = Some(ctx.sign(**transcript));
            channel.is_due = false;
            for command in mem::take(&mut channel.queued) {
                channel.send(ctx, command);
            }
        }
    }

    pub(super) fn handle_reply(&mut self, ctx: &mut Ctx<'_>, ends: Ends, record: &Record<Outcome>) {
        let Some(channel) = self.channels.get_mut(&ends.responder) else { return };
        let outcome = channel.transcript.as_ref().and_then(|transcript| record.open(ctx, transcript.session));
        // An operation is answered once, so replies need no window.
        let Some(outcome) = outcome.filter(|outcome| channel.unanswered.remove(&outcome.operation)) else { return };
        (channel.is_confirmed, channel.is_due) = (true, false);
        if outcome.is_allowed { ctx.reply(outcome.operation, Response::Done) } else { ctx.refuse(outcome.operation) }
    }

    /// Closes the silent channels. The responder may have lost their keys in a crash.
    pub(super) fn handle_timeout(&mut self, ctx: &mut Ctx<'_>) {
        self.channels.retain(|_, channel| channel.unanswered.is_empty() || !mem::replace(&mut channel.is_due, true));
        self.timer.fired();
        if self.channels.values().any(|channel| !channel.unanswered.is_empty()) {
            self.timer.arm(ctx, Timeout, ctx.options().timeout);
        }
    }
}
