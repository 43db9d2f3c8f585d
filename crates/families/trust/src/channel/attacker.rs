//! The node on the path. It relays all messages, and has a valid certificate for its own name, but no other node's key.

use super::crypto::{KeyShare, Record, Session};
use super::options::Attack;
use super::{Command, Ctx, Ends, Fact, Message, Transcript};
use quorate::prelude::*;
use std::collections::VecDeque;

const RECORDED_COUNT_MAX: usize = 16;
const FORGED_COMMAND: Command = Command { operation: OpId(u32::MAX), write: Some(666) };
const FLIPPED_BITS: i64 = 512;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Attacker {
    /// The latest commands.
    recorded: VecDeque<Message>,
    share_numbers: IdGenerator,
}

impl Attacker {
    pub(super) fn intercept(&mut self, ctx: &mut Ctx<'_>, message: Message) {
        match &message {
            // A false address can name this node, which would relay the message to itself forever.
            _ if message.recipient() == ctx.node() => return,
            Message::Hello(ends, share) if strikes(ctx, Attack::Impersonate) => self.impersonate(ctx, *ends, *share),
            Message::Accept(transcript) if transcript.session.initiator.is_own(ctx) => {
                let finish = Message::Finish(Record::seal(ctx, transcript.session, 1, FORGED_COMMAND), ctx.sign(**transcript));
                return inject(ctx, finish);
            }
            Message::Finish(record, transcript) => return self.intercept_command(ctx, transcript.ends, record, &message),
            Message::Command(record, ends) => return self.intercept_command(ctx, *ends, record, &message),
            Message::Reply(record, ends) if strikes(ctx, Attack::AlterReplies) => {
                let mut altered = record.clone();
                altered.flip_verdict();
                return inject(ctx, Message::Reply(altered, *ends));
            }
            _ => {}
        }
        message.send(ctx);
    }

    /// Poses as the responder to the initiator, and as the initiator to the responder.
    fn impersonate(&mut self, ctx: &mut Ctx<'_>, ends: Ends, initiator: KeyShare) {
        let own = KeyShare::generate(ctx, self.share_numbers.next(ctx));
        Message::Accept(ctx.sign(Transcript { ends, session: Session { initiator, responder: own } })).send(ctx);
        Message::Hello(ends, own).send(ctx);
    }

    fn intercept_command(&mut self, ctx: &mut Ctx<'_>, ends: Ends, record: &Record<Command>, message: &Message) {
        if let Some(command) = record.decrypt(ctx) {
            ctx.fact(Fact::Overheard { write: command.write });
        }
        let mut relayed = message.clone();
        if let Message::Finish(record, _) | Message::Command(record, _) = &mut relayed
            && strikes(ctx, Attack::Alter)
        {
            record.flip_bits(FLIPPED_BITS);
            return inject(ctx, relayed);
        }
        relayed.send(ctx);
        if strikes(ctx, Attack::Forge) {
            let (session, number) = record.header();
            inject(ctx, Message::Command(Record::seal(ctx, session, number + 1, FORGED_COMMAND), ends));
        }
        self.recorded.truncate(RECORDED_COUNT_MAX - 1);
        self.recorded.push_front(message.clone());
        if strikes(ctx, Attack::Replay) {
            self.replay(ctx);
        }
    }

    /// Sends a random recorded command again. If it finished a handshake, the whole handshake is replayed.
    fn replay(&self, ctx: &mut Ctx<'_>) {
        let message = self.recorded[ctx.choose(self.recorded.len() as u64) as usize].clone();
        if let Message::Finish(_, transcript) = &message {
            Message::Hello(transcript.ends, transcript.session.initiator).send(ctx);
        }
        inject(ctx, message);
    }
}

fn strikes(ctx: &mut Ctx<'_>, attack: Attack) -> bool {
    ctx.options().attack == attack && ctx.chance(ctx.options().attack_rate)
}

fn inject(ctx: &mut Ctx<'_>, message: Message) {
    ctx.fact(Fact::Injected);
    message.send(ctx);
}
