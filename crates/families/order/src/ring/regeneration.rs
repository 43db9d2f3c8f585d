//! Replaces a lost token. A process that has not seen the token for too long, or cannot pass it on, *probes*: it asks all other
//! processes whether they have seen the token. If a majority has not, the process starts a new *epoch* by running phase 1 of
//! Paxos for all sequence numbers at once. It sends `Seal`, and a majority promises to reject tokens of earlier epochs and
//! reports its accepted entries (Lamport, "The part-time parliament", ACM TOCS 1998). Chang and Maxemchuk's reformation phase
//! also needs a majority. Unlike Totem's membership protocol, this protocol does not let both sides of a partition continue.

use super::message::{Entry, Member, Message, Record, Timer, Token, TokenPosition};
use super::monitor::Fact;
use super::node::{AfterSync, Ctx, Process};
use super::options::Mistake;
use super::total_order::Stability;
use crate::epoch::Epoch;
use quorate::prelude::*;
use std::rc::Rc;

/// The phases of an attempt to create a new token.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Regeneration {
    /// Checks that the token is really lost, so that a process that was cut off does not replace a live token.
    Probing {
        /// The token's last known position.
        position: TokenPosition,
        /// The processes that have seen no later position.
        not_seen_by: ChunkSet<NodeId>,
    },
    /// Collects promises to reject all tokens before `epoch`.
    Sealing { epoch: Epoch, promises: ChunkMap<NodeId, Promise> },
    /// A majority has promised. The new token starts once the entries `recovered` from the promises are durable.
    Logging { token: Token, recovered: Vec<Entry> },
}

/// The content of a process's `Sealed` reply.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Promise {
    restarts: u32,
    entries: Rc<[Entry]>,
}

impl Process {
    /// Records that the token was seen at `position`. Cancels any probe and resets the token-loss timeout.
    pub(super) fn observe_token(&mut self, ctx: &mut Ctx<'_>, position: TokenPosition) {
        if position < self.last_seen_position {
            return;
        }
        self.last_seen_position = position;
        if !ctx.options().regenerates_token() {
            return;
        }
        self.handle_token_ack(ctx, position);
        self.saw_token_recently = true;
        self.regeneration.take_if(|attempt| matches!(attempt, Regeneration::Probing { .. }));
        self.reset_token_timeout(ctx);
    }

    /// Like [`Process::observe_token`], for a position in another process's broadcast. A process that the token skips keeps its
    /// timeout and its probe, which lead to a `Join`. Steady broadcasts would otherwise keep it out of the ring for ever.
    pub(super) fn hear_of_token(&mut self, ctx: &mut Ctx<'_>, position: TokenPosition) {
        let last_visit = self.last_received_position.filter(|visit| visit.epoch == position.epoch).map_or(0, |visit| visit.hop);
        // A rotation has at most one hop for each process.
        let is_skipped = position.hop > last_visit + u64::from(ctx.nodes());
        if is_skipped {
            self.last_seen_position = self.last_seen_position.max(position);
        } else {
            self.observe_token(ctx, position);
        }
    }

    /// Restarts the token-loss timeout and cancels the scheduled regeneration attempt.
    pub(super) fn reset_token_timeout(&mut self, ctx: &mut Ctx<'_>) {
        ctx.set_timer(Timer::TokenTimeout, ctx.options().token_timeout);
        ctx.cancel_timer(Timer::Regenerate);
    }

    /// Asks all processes whether they have seen the token.
    pub(super) fn start_probe(&mut self, ctx: &mut Ctx<'_>) {
        self.regeneration =
            Some(Regeneration::Probing { position: self.last_seen_position, not_seen_by: ChunkSet::from([ctx.node()]) });
        ctx.broadcast(Message::Probe(self.last_seen_position));
        self.set_attempt_timers(ctx);
        self.start_epoch_if_lost(ctx);
    }

    /// Sets one timer to resend the `Probe` or `Seal`, and another to start over if too few processes reply.
    fn set_attempt_timers(&mut self, ctx: &mut Ctx<'_>) {
        let options = ctx.options();
        ctx.set_timer(Timer::ResendProbeOrSeal, options.ack_timeout);
        ctx.set_timer_within(Timer::Regenerate, options.token_timeout, 2 * options.token_timeout);
    }

    /// Replies `TokenSeen` if this process holds the token or has recently seen it beyond `position`, else `TokenNotSeen`.
    pub(super) fn handle_probe(&mut self, ctx: &mut Ctx<'_>, from: NodeId, position: TokenPosition) {
        let has_seen_token = self.held_token.is_some() || (self.saw_token_recently && self.last_seen_position > position);
        ctx.send(from, if has_seen_token { Message::TokenSeen(position) } else { Message::TokenNotSeen(position) });
    }

    /// Counts a `TokenNotSeen` reply to the current probe.
    pub(super) fn handle_token_not_seen(&mut self, ctx: &mut Ctx<'_>, from: NodeId, probed_position: TokenPosition) {
        if let Some(Regeneration::Probing { position, not_seen_by }) = &mut self.regeneration
            && *position == probed_position
        {
            not_seen_by.insert(from);
            self.start_epoch_if_lost(ctx);
        }
    }

    /// Handles a `TokenSeen` reply to the current probe. The token exists but skips this process, so asks to rejoin the ring.
    pub(super) fn handle_token_seen(&mut self, ctx: &mut Ctx<'_>, from: NodeId, probed_position: TokenPosition) {
        let is_this_probe = |attempt: &mut Regeneration| matches!(attempt, Regeneration::Probing { position, .. } if *position == probed_position);
        if self.regeneration.take_if(is_this_probe).is_some() {
            ctx.send(from, Message::Join { restarts: ctx.restarts(), promised: self.promised_epoch });
            let options = ctx.options();
            ctx.set_timer_within(Timer::Regenerate, options.ack_timeout, options.token_timeout + options.ack_timeout);
        }
    }

    /// Starts a new epoch if a majority has replied that it has not seen the token.
    fn start_epoch_if_lost(&mut self, ctx: &mut Ctx<'_>) {
        if let Some(Regeneration::Probing { not_seen_by, .. }) = &self.regeneration
            && not_seen_by.len() as u32 >= majority(ctx.nodes())
        {
            self.start_epoch(ctx, self.promised_epoch);
        }
    }

    /// Starts an epoch higher than both `highest_seen` and `self.promised_epoch`.
    pub(super) fn start_epoch(&mut self, ctx: &mut Ctx<'_>, highest_seen: Epoch) {
        let round = self.promised_epoch.round.max(highest_seen.round) + 1;
        let epoch = Epoch { round, node: ctx.node() };
        self.adopt_epoch(ctx, epoch);
        self.regeneration = Some(Regeneration::Sealing { epoch, promises: ChunkMap::new() });
        self.logged_epoch = epoch;
        self.log.append_and_defer(ctx, Record::Promised(epoch), AfterSync::SendSeal(epoch));
        self.observe_token(ctx, TokenPosition { epoch, hop: 0 });
        self.set_attempt_timers(ctx);
    }

    /// Broadcasts `Seal`. Called once this process's own promise is durable.
    pub(super) fn send_seal(&mut self, ctx: &mut Ctx<'_>, epoch: Epoch) {
        if matches!(self.regeneration, Some(Regeneration::Sealing { epoch: current, .. }) if current == epoch) {
            let delivered_upto = self.total_order.delivered_upto;
            ctx.broadcast(Message::Seal { epoch, delivered_upto });
            let this_process = Member { node: ctx.node(), restarts: ctx.restarts() };
            self.handle_sealed(ctx, this_process, epoch, self.total_order.entries_after(delivered_upto).into());
        }
    }

    /// Handles `Seal`: promises the epoch, unless this process has promised a later one.
    pub(super) fn handle_seal(&mut self, ctx: &mut Ctx<'_>, from: NodeId, epoch: Epoch, delivered_upto: u64) {
        let position = TokenPosition { epoch, hop: 0 };
        if epoch < self.promised_epoch {
            return ctx.send(from, Message::Rejected { position, promised: self.promised_epoch });
        }
        self.adopt_epoch(ctx, epoch);
        if epoch > self.logged_epoch {
            self.logged_epoch = epoch;
            self.log.append(ctx, Record::Promised(epoch));
        }
        self.observe_token(ctx, position);
        self.log.defer_until_durable(AfterSync::AnswerSeal { to: from, epoch, delivered_upto });
    }

    /// Replies with the accepted entries once the promise is durable, unless a later epoch has been promised in the meantime.
    pub(super) fn answer_seal(&mut self, ctx: &mut Ctx<'_>, to: NodeId, epoch: Epoch, delivered_upto: u64) {
        if epoch == self.promised_epoch {
            let entries = self.total_order.entries_after(delivered_upto).into();
            ctx.send(to, Message::Sealed { epoch, restarts: ctx.restarts(), entries });
        }
    }

    /// Handles `Rejected`, whose sender has promised a later epoch, or has restarted and is no longer a member of the ring.
    pub(super) fn handle_rejected(&mut self, ctx: &mut Ctx<'_>, position: TokenPosition, promised: Epoch) {
        let is_passed_token_rejected =
            self.passed_token.take_if(|passed_token| passed_token.token.position == position).is_some();
        if is_passed_token_rejected {
            ctx.cancel_timer(Timer::ResendToken);
        }
        // Promising a later epoch aborts any attempt in progress; `Timer::Regenerate` will retry.
        self.adopt_epoch(ctx, promised);
        if is_passed_token_rejected {
            self.start_probe(ctx);
        }
    }

    pub(super) fn handle_sealed(&mut self, ctx: &mut Ctx<'_>, member: Member, sealed_epoch: Epoch, entries: Rc<[Entry]>) {
        if let Some(Regeneration::Sealing { epoch, promises }) = &mut self.regeneration
            && *epoch == sealed_epoch
        {
            promises.insert(member.node, Promise { restarts: member.restarts, entries });
            self.create_token_if_sealed(ctx, ctx.nodes());
        }
    }

    /// Creates the token if `quorum_size` processes have promised, including this one. Processes that have not promised are left
    /// out of the ring, so callers first require all processes, and settle for a majority only after a timeout.
    fn create_token_if_sealed(&mut self, ctx: &mut Ctx<'_>, quorum_size: u32) {
        let Some(Regeneration::Sealing { epoch, promises }) = &self.regeneration else { return };
        if promises.contains_key(&ctx.node()) && promises.len() as u32 >= quorum_size {
            let (epoch, promises) = (*epoch, promises.clone());
            self.create_token(ctx, epoch, &promises);
        }
    }

    /// Handles `Timer::ResendProbeOrSeal`: creates the token if a majority has promised, and otherwise resends the `Probe` or
    /// `Seal` to the processes that have not replied.
    pub(super) fn resend_probe_or_seal(&mut self, ctx: &mut Ctx<'_>) {
        self.create_token_if_sealed(ctx, majority(ctx.nodes()));
        let others = ctx.others().iter();
        let (unanswered, request): (Vec<NodeId>, Message) = match &self.regeneration {
            Some(Regeneration::Probing { position, not_seen_by }) => {
                (others.filter(|node| !not_seen_by.contains(node)).collect(), Message::Probe(*position))
            }
            Some(Regeneration::Sealing { epoch, promises }) => {
                let seal = Message::Seal { epoch: *epoch, delivered_upto: self.total_order.delivered_upto };
                // Until its own promise is durable, a crash would let this process start the same epoch again.
                let is_durable = promises.contains_key(&ctx.node());
                (others.filter(|node| is_durable && !promises.contains_key(node)).collect(), seal)
            }
            Some(Regeneration::Logging { .. }) | None => return,
        };
        ctx.repeating(|ctx| ctx.multicast(unanswered, request));
        ctx.set_timer(Timer::ResendProbeOrSeal, ctx.options().ack_timeout);
    }

    /// Creates a token. Messages that a majority may have accepted keep their numbers, and are accepted again in the new epoch.
    fn create_token(&mut self, ctx: &mut Ctx<'_>, epoch: Epoch, promises: &ChunkMap<NodeId, Promise>) {
        let delivered_upto = self.total_order.delivered_upto;
        let own_entries = self.total_order.entries_after(delivered_upto);
        // `Mistake::RegeneratesFromOwnLog` ignores the entries of all other processes.
        let promises_used = promises.values().filter(|_| ctx.options().mistake != Some(Mistake::RegeneratesFromOwnLog));
        let recovered =
            self.total_order.recover_order(promises_used.flat_map(|promise| promise.entries.iter()).chain(&own_entries));
        let stable_upto =
            delivered_upto + recovered.iter().take_while(|entry| Stability::of(entry) == Stability::Stable).count() as u64;
        for entry in &recovered {
            self.accept(ctx, entry.number, epoch, entry.envelope, Stability::of(entry));
        }
        let ring = promises.iter().map(|(node, promise)| Member { node: *node, restarts: promise.restarts }).collect();
        let token = Token::new(epoch, delivered_upto + recovered.len() as u64 + 1, stable_upto, ring, ctx.nodes());
        self.regeneration = Some(Regeneration::Logging { token, recovered });
        self.log.defer_until_durable(AfterSync::StartToken(epoch));
    }

    /// Broadcasts the recovered messages and starts circulating the new token. Called once those messages are durable.
    pub(super) fn start_token(&mut self, ctx: &mut Ctx<'_>, epoch: Epoch) {
        let is_this_epoch =
            |attempt: &mut Regeneration| matches!(attempt, Regeneration::Logging { token, .. } if token.position.epoch == epoch);
        let Some(Regeneration::Logging { token, recovered }) = self.regeneration.take_if(is_this_epoch) else { return };
        let unstable_count = recovered.iter().filter(|entry| Stability::of(entry) == Stability::Tentative).count() as u64;
        ctx.fact(Fact::Regenerated { epoch, first_number: token.next_number, unstable_count });
        self.total_order.mark_stable(epoch, token.stable_upto);
        for entry in recovered {
            // Move a tentative entry to the new epoch. A stable entry has no epoch, and stays that way.
            let entry = Entry { epoch: entry.epoch.map(|_| epoch), ..entry };
            ctx.broadcast(Message::Recovered(self.to_sequenced_message(entry)));
        }
        self.last_received_position = Some(token.position);
        self.observe_token(ctx, token.position);
        self.hold_token(ctx, token);
    }
}
