//! The end of a channel that checks and executes commands.

use super::crypto::{KeyShare, Record, Session};
use super::window::ReplayWindow;
use super::{Command, Ctx, Ends, Fact, Message, Mistake, Outcome, Reason, Transcript, authenticate};
use quorate::prelude::*;
use std::mem;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Responder {
    /// The unfinished handshakes, by the initiator's share. Each opens at most one session.
    offers: ChunkMap<(Ends, KeyShare), Signed<Transcript>>,
    /// The latest session of each initiator.
    channels: ChunkMap<NodeId, Channel>,
    share_numbers: IdGenerator,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Channel {
    session: Session,
    window: ReplayWindow,
    was_allowed: bool,
}

impl Responder {
    pub(super) fn handle_hello(&mut self, ctx: &mut Ctx<'_>, ends: Ends, initiator: KeyShare) {
        // Both ends sign the same transcript, so an attacker could reflect this node's signature back to it.
        if ends.initiator == ctx.node() {
            return;
        }
        let offer = self.offers.entry((ends, initiator)).or_insert_with(|| {
            let number = if ctx.options().mistake == Some(Mistake::ReusesKeyShare) { 0 } else { self.share_numbers.next(ctx) };
            let session = Session { initiator, responder: KeyShare::generate(ctx, number) };
            ctx.sign(Transcript { ends, session })
        });
        Message::Accept(offer.clone()).send(ctx);
    }

    pub(super) fn handle_finish(&mut self, ctx: &mut Ctx<'_>, transcript: &Signed<Transcript>, record: &Record<Command>) {
        let Transcript { ends, session } = **transcript;
        let (peer, offer) = (ends.initiator, (ends, session.initiator));
        let is_open = self.channels.get(&peer).is_some_and(|channel| channel.session == session);
        if !is_open && self.offers.get(&offer).is_some_and(|offered| offered.session == session) {
            if !authenticate(ctx, transcript, peer) {
                return;
            }
            self.offers.remove(&offer);
            self.channels.insert(peer, Channel { session, window: ReplayWindow::default(), was_allowed: false });
            ctx.fact(Fact::Connected { peer });
        }
        self.handle_command(ctx, ends, record);
    }

    pub(super) fn handle_command(&mut self, ctx: &mut Ctx<'_>, ends: Ends, record: &Record<Command>) {
        if let Err(reason) = self.execute(ctx, ends, record) {
            ctx.fact(Fact::Rejected { reason });
        }
    }

    fn execute(&mut self, ctx: &mut Ctx<'_>, ends: Ends, record: &Record<Command>) -> Result<(), Reason> {
        let (settings, peer, (session, number)) = (ctx.options(), ends.initiator, record.header());
        let channel = self.channels.get_mut(&peer).filter(|channel| channel.session == session).ok_or(Reason::UnknownSession)?;
        // The tag comes first, so that a forged number cannot move the window.
        let Command { operation, write } = record.open(ctx, session).ok_or(Reason::FalseTag)?;
        let has_window = settings.replay_window > 0 && settings.mistake != Some(Mistake::NoReplayWindow);
        if has_window && !channel.window.accept(number, settings.replay_window) {
            return Err(Reason::Replay);
        }
        let mut is_allowed = write.is_none() || settings.may_write(peer) || !settings.authorize;
        if settings.mistake == Some(Mistake::AuthorizesOnce) {
            is_allowed |= mem::take(&mut channel.was_allowed);
            channel.was_allowed = is_allowed;
        }
        if is_allowed {
            ctx.fact(Fact::Executed { peer, operation, write });
        }
        Message::Reply(Record::seal(ctx, session, number, Outcome { operation, is_allowed }), ends).send(ctx);
        if is_allowed { Ok(()) } else { Err(Reason::NotAuthorized) }
    }
}
