//! Receives, uses and passes the token (Amir et al., "The Totem single-ring ordering and membership protocol", 1995, §4; Chang
//! and Maxemchuk 1984). The holder *sequences* messages: it assigns their sequence numbers. With *regeneration*, a lost token is
//! replaced by a token of a later epoch, and a process that has *promised* an epoch rejects tokens of earlier epochs. Without
//! regeneration, a process logs each hand-over of the token.

use super::message::{Envelope, Member, Message, Record, Timer, Token, TokenPosition};
use super::monitor::Fact;
use super::node::{AfterSync, Ctx, Process};
use super::options::{Mistake, SequencingMode};
use super::total_order::Stability;
use crate::epoch::Epoch;
use quorate_engine::NodeId;

/// Maximum number of retransmission requests that a process adds per token visit. Totem also keeps this list short.
const RETRANSMIT_REQUESTS_MAX: usize = 32;

/// The number of rotations per `Fact::Rotated`. Sampling keeps the list of facts short.
const ROTATIONS_PER_FACT: u64 = 8;

/// The token while this process holds it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct HeldToken {
    token: Token,
    /// Sequence numbers assigned during this visit whose records are not durable yet.
    unsynced_numbers: Vec<u64>,
    /// Whether the token must wait until a record is durable.
    is_waiting_for_disk: bool,
    /// Whether the token is parked here because there is nothing to sequence.
    is_idle: bool,
}

impl HeldToken {
    fn new(token: Token) -> HeldToken {
        HeldToken { token, unsynced_numbers: Vec::new(), is_waiting_for_disk: false, is_idle: false }
    }
}

/// A token that was sent to the next member and is awaiting acknowledgement.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct PassedToken {
    pub(super) token: Token,
    to: NodeId,
    send_attempts: u64,
}

impl Process {
    /// Joins the ring at startup. `token_record` is the last token record in the log, which shows whether this process was
    /// holding or passing the token at the time of a crash.
    pub(super) fn join_ring(&mut self, ctx: &mut Ctx<'_>, token_record: Option<Record>) {
        let regenerates_token = ctx.options().regenerates_token();
        if regenerates_token {
            if ctx.restarts() > 0 {
                ctx.broadcast(Message::Join { restarts: ctx.restarts(), promised: self.promised_epoch });
            }
            self.reset_token_timeout(ctx);
        }
        let ring = (0..ctx.nodes()).map(|node| Member { node: NodeId(node), restarts: 0 }).collect();
        let first_holder = ctx.first_leader().unwrap_or(NodeId(0));
        let mut token = Token::new(Epoch::default(), 1, 0, ring, ctx.nodes());
        match token_record {
            Some(Record::TokenReceived { hop, next_number }) => {
                token.position.hop = hop;
                // Continue after the numbers that this process assigned before the crash; nobody else had the token since.
                let last_assigned = self.total_order.entries_after(next_number - 1).last().map(|entry| entry.number);
                token.next_number = last_assigned.map_or(next_number, |number| number + 1);
                self.last_received_position = Some(token.position);
                self.hold_token(ctx, token);
            }
            Some(Record::TokenPassed { hop, next_number }) => {
                (token.position.hop, token.next_number) = (hop, next_number);
                self.last_received_position = Some(TokenPosition { hop: hop - 1, ..token.position });
                self.send_token(ctx, token);
            }
            // Without regeneration, every pass is logged first, so a restarted first holder with no token record still holds
            // the token.
            _ if ctx.node() == first_holder && (ctx.restarts() == 0 || !regenerates_token) => {
                self.receive_token(ctx, first_holder, token)
            }
            _ => {}
        }
    }

    /// Handles the token, or a retransmitted copy of it.
    pub(super) fn handle_token(&mut self, ctx: &mut Ctx<'_>, from: NodeId, token: Token) {
        let (position, regenerates_token) = (token.position, ctx.options().regenerates_token());
        let this_process = Member { node: ctx.node(), restarts: ctx.restarts() };
        if position.epoch < self.promised_epoch || (regenerates_token && !token.ring.contains(&this_process)) {
            return ctx.send(from, Message::Rejected { position, promised: self.promised_epoch });
        }
        let is_duplicate = match ctx.options().mistake {
            Some(Mistake::AcceptsDuplicateToken) => self.held_token.is_some() || self.passed_token.is_some(),
            _ => self.last_received_position >= Some(position),
        };
        if !is_duplicate {
            self.adopt_epoch(ctx, position.epoch);
            return self.receive_token(ctx, from, token);
        }
        // Acknowledge the duplicate, unless the receipt is not durable yet: until then, the sender must keep retransmitting.
        let is_logging = self.held_token.as_ref().is_some_and(|held| held.token.position == position && held.is_waiting_for_disk);
        if regenerates_token || !is_logging {
            ctx.send(from, Message::TokenAck(position));
        }
    }

    /// Accepts the token. Without regeneration, the receipt is logged before the token is used and acknowledged.
    fn receive_token(&mut self, ctx: &mut Ctx<'_>, from: NodeId, token: Token) {
        let position = token.position;
        self.last_received_position = Some(position);
        self.observe_token(ctx, position);
        if ctx.options().regenerates_token() {
            if from != ctx.node() {
                ctx.send(from, Message::TokenAck(position));
            }
            self.hold_token(ctx, token);
        } else {
            let record = Record::TokenReceived { hop: position.hop, next_number: token.next_number };
            self.log.append_and_defer(ctx, record, AfterSync::AcknowledgeToken(from, position));
            self.held_token = Some(HeldToken { is_waiting_for_disk: true, ..HeldToken::new(token) });
        }
    }

    /// Without regeneration: acknowledges and uses the token. Called once the `TokenReceived` record is durable.
    pub(super) fn acknowledge_token(&mut self, ctx: &mut Ctx<'_>, from: NodeId, position: TokenPosition) {
        if from != ctx.node() {
            ctx.send(from, Message::TokenAck(position));
        }
        if let Some(held) = self.held_token.take_if(|held| held.token.position == position) {
            self.hold_token(ctx, held.token);
        }
    }

    /// Becomes the holder of the token, and counts a rotation if this process is the ring's first member.
    pub(super) fn hold_token(&mut self, ctx: &mut Ctx<'_>, mut token: Token) {
        let epoch = token.position.epoch;
        ctx.fact(Fact::TokenReceived(epoch));
        if token.ring.first().is_some_and(|first| first.node == ctx.node()) {
            token.rotation_count += 1;
            if token.rotation_count % ROTATIONS_PER_FACT == 1 {
                ctx.fact(Fact::Rotated { epoch, rotation_count: token.rotation_count });
            }
        }
        self.held_token = Some(HeldToken::new(token));
        self.process_held_token(ctx);
    }

    /// If this process holds the token: admits new members, assigns sequence numbers, and passes the token on. Also called when a
    /// message or a join request arrives while the token is idle here.
    pub(super) fn process_held_token(&mut self, ctx: &mut Ctx<'_>) {
        let Some(mut held) = self.held_token.take_if(|held| !held.is_waiting_for_disk) else { return };
        if let Err(higher_epoch) = self.admit_members(ctx, &mut held.token) {
            return self.start_epoch(ctx, higher_epoch);
        }
        self.advance_stable_and_deliver(ctx, &mut held.token);
        if !held.is_idle {
            self.serve_and_request_retransmissions(ctx, &mut held.token);
        }
        let numbers = self.assign_numbers(ctx, &mut held.token);
        let (position, is_only_member, has_assigned_numbers) =
            (held.token.position, held.token.ring.len() < 2, !numbers.is_empty());
        let keeps_pace = ctx.options().idle_hold_time > 0 && ctx.options().mistake != Some(Mistake::IgnoresPace);
        let is_idle = !has_assigned_numbers && (keeps_pace || is_only_member);
        let becomes_idle = is_idle && !held.is_idle;
        self.held_token =
            Some(HeldToken { unsynced_numbers: numbers, is_waiting_for_disk: has_assigned_numbers, is_idle, token: held.token });
        if has_assigned_numbers {
            self.log.defer_until_durable(AfterSync::BroadcastNumbers(position));
        } else if !is_idle {
            self.pass_token(ctx);
        } else if becomes_idle && !is_only_member {
            ctx.set_timer(Timer::PassIdleToken, ctx.options().idle_hold_time);
        }
    }

    /// Admits the processes that have sent a join request. If a requester has promised a later epoch, fails with that epoch.
    fn admit_members(&mut self, ctx: &mut Ctx<'_>, token: &mut Token) -> Result<(), Epoch> {
        for (node, (restarts, promised)) in std::mem::take(&mut self.join_requests) {
            if promised > token.position.epoch {
                return Err(promised);
            }
            match token.ring.binary_search_by_key(&node, |member| member.node) {
                Ok(index) => token.ring[index].restarts = token.ring[index].restarts.max(restarts),
                Err(index) => {
                    token.ring.insert(index, Member { node, restarts });
                    // The new member has not reported any accepted messages to this token yet.
                    token.accepted_upto[node.index()] = 0;
                }
            }
        }
        debug_assert!(token.ring.iter().any(|member| member.node == ctx.node()), "the token's holder must be in its ring");
        Ok(())
    }

    /// Advances `token.stable_upto` to the highest sequence number that a majority has accepted, and delivers the messages up to
    /// that number. Totem requires all members instead of a majority.
    fn advance_stable_and_deliver(&mut self, ctx: &mut Ctx<'_>, token: &mut Token) {
        if !ctx.options().regenerates_token() {
            return;
        }
        let epoch = token.position.epoch;
        token.accepted_upto[ctx.node().index()] = self.total_order.durable_upto(epoch);
        let mut accepted_upto = token.accepted_upto.clone();
        accepted_upto.sort_unstable_by(|left, right| right.cmp(left));
        // The median is the highest sequence number that a majority has accepted.
        token.stable_upto = token.stable_upto.max(accepted_upto[accepted_upto.len() / 2]);
        self.total_order.mark_stable(epoch, token.stable_upto);
        self.deliver_ready(ctx);
    }

    /// Serves the retransmission requests that the token carries, and adds requests for the messages that are missing locally.
    fn serve_and_request_retransmissions(&mut self, ctx: &mut Ctx<'_>, token: &mut Token) {
        let (me, epoch) = (ctx.node(), token.position.epoch);
        for (node, number) in std::mem::take(&mut token.retransmit_requests) {
            match self.total_order.entry(number, epoch) {
                _ if node == me => {}
                Some(entry) => ctx.send(node, Message::SequencedRetransmission(self.to_sequenced_message(entry))),
                None => token.retransmit_requests.push((node, number)),
            }
        }
        let locally_missing = self.total_order.missing_numbers(epoch, self.next_number_at_last_visit.max(token.first_number));
        token.retransmit_requests.extend(locally_missing.take(RETRANSMIT_REQUESTS_MAX).map(|number| (me, number)));
        self.next_number_at_last_visit = token.next_number;
    }

    /// Sequences the waiting messages and returns their numbers. Sequences nothing while this process lacks an already sequenced
    /// message, because that message could be among the waiting ones and would then get a second number.
    fn assign_numbers(&mut self, ctx: &mut Ctx<'_>, token: &mut Token) -> Vec<u64> {
        let (options, epoch) = (ctx.options(), token.position.epoch);
        // The local order must have no gap below this sequence number.
        let required_prefix_end = match options.sequencing {
            // In this epoch only this process can have sequenced its own messages, so only earlier epochs matter.
            SequencingMode::PrivilegeBased => token.first_number,
            SequencingMode::MovingSequencer => token.next_number,
        };
        let (Some(first), Some(last)) = (self.undelivered.keys().next(), self.undelivered.keys().next_back()) else {
            report_backlog(ctx, token, 0);
            return Vec::new();
        };
        if self.total_order.missing_numbers(epoch, required_prefix_end).next().is_some() {
            return Vec::new();
        }
        let sequenced_ids = self.total_order.undelivered_ids(epoch, *first..=*last);
        let needs_number =
            |message: &&Envelope| !sequenced_ids.contains(&message.id) && !self.total_order.is_delivered(message.id);
        let unsequenced: Vec<Envelope> =
            self.undelivered.values().filter(needs_number).take(options.numbers_per_visit_max as usize).copied().collect();
        let is_window_full = unsequenced.len() as u64 == options.numbers_per_visit_max;
        let left_over = self.undelivered.len().saturating_sub(sequenced_ids.len() + unsequenced.len());
        report_backlog(ctx, token, if is_window_full { left_over } else { 0 });
        let first_number = token.next_number;
        for envelope in unsequenced {
            self.accept(ctx, token.next_number, epoch, envelope, Stability::Tentative);
            token.next_number += 1;
        }
        (first_number..token.next_number).collect()
    }

    /// Broadcasts the sequence numbers assigned during this visit, then passes the token on. Called once they are durable.
    pub(super) fn broadcast_numbers(&mut self, ctx: &mut Ctx<'_>, position: TokenPosition) {
        let Some(mut held) = self.held_token.take_if(|held| held.token.position == position) else { return };
        held.is_waiting_for_disk = false;
        for number in std::mem::take(&mut held.unsynced_numbers) {
            let Some(entry) = self.total_order.entry(number, position.epoch) else { continue };
            let Envelope { id, operation, .. } = entry.envelope;
            ctx.attribute_to(operation);
            ctx.fact(Fact::Sequenced { epoch: position.epoch, number, id });
            ctx.broadcast(match ctx.options().sequencing {
                SequencingMode::PrivilegeBased => Message::Sequenced(self.to_sequenced_message(entry)),
                SequencingMode::MovingSequencer => {
                    Message::SequenceNumber { position, stable_upto: self.total_order.highest_stable(), number, id }
                }
            });
        }
        self.advance_stable_and_deliver(ctx, &mut held.token);
        let is_only_member = held.token.ring.len() < 2;
        self.held_token = Some(held);
        if is_only_member {
            // The token will not come round again for the messages that still wait.
            self.process_held_token(ctx);
        } else {
            self.pass_token(ctx);
        }
    }

    /// Passes the token to the next member. A process that is alone in the ring keeps the token.
    pub(super) fn pass_token(&mut self, ctx: &mut Ctx<'_>) {
        let can_pass = |held: &mut HeldToken| !held.is_waiting_for_disk && held.token.ring.len() > 1;
        let Some(HeldToken { mut token, .. }) = self.held_token.take_if(can_pass) else { return };
        ctx.cancel_timer(Timer::PassIdleToken);
        token.position.hop += 1;
        if ctx.options().regenerates_token() {
            return self.send_token(ctx, token);
        }
        let record = Record::TokenPassed { hop: token.position.hop, next_number: token.next_number };
        self.log.append_and_defer(ctx, record, AfterSync::SendToken(token.position));
        self.held_token = Some(HeldToken { is_waiting_for_disk: true, ..HeldToken::new(token) });
    }

    /// Without regeneration: sends the token once its `TokenPassed` record is durable.
    pub(super) fn send_logged_token(&mut self, ctx: &mut Ctx<'_>, position: TokenPosition) {
        if let Some(held) = self.held_token.take_if(|held| held.token.position == position) {
            self.send_token(ctx, held.token);
        }
    }

    /// Sends the token to the next member of the ring, and waits for the acknowledgement.
    fn send_token(&mut self, ctx: &mut Ctx<'_>, token: Token) {
        let successor = token.ring.iter().find(|member| member.node > ctx.node()).or(token.ring.first());
        let Some(to) = successor.map(|member| member.node) else { return };
        ctx.send(to, Message::Token(token.clone()));
        ctx.hand_over(to);
        let least = ctx.options().ack_timeout;
        self.hand_overs.retain(|_, _| false);
        self.hand_overs.sent(ctx, to, token.position, least);
        let timeout = self.hand_overs.timeout(ctx, to, least);
        ctx.set_timer(Timer::ResendToken, timeout);
        self.passed_token = Some(PassedToken { token, to, send_attempts: 1 });
    }

    /// Retransmits an unacknowledged token. After `send_attempts_max` attempts, starts a probe instead: asks all processes
    /// whether they have seen the token, and regenerates the token if a majority has not.
    pub(super) fn resend_token(&mut self, ctx: &mut Ctx<'_>) {
        let Some(passed_token) = &mut self.passed_token else { return };
        if ctx.options().regenerates_token() && passed_token.send_attempts >= ctx.options().send_attempts_max {
            // The token may have arrived after all, so passing it to another member could create two tokens.
            self.passed_token = None;
            ctx.fact(Fact::TokenUnacknowledged);
            return self.start_probe(ctx);
        }
        passed_token.send_attempts += 1;
        ctx.repeating(|ctx| ctx.send(passed_token.to, Message::TokenRetransmission(passed_token.token.clone())));
        let least = ctx.options().ack_timeout;
        self.hand_overs.repeated(ctx, passed_token.to, passed_token.token.position, least);
        let timeout = self.hand_overs.timeout(ctx, passed_token.to, least);
        ctx.set_timer(Timer::ResendToken, timeout);
    }

    /// Stops retransmitting the token. Called for `TokenAck` and for any other evidence that the token reached `position`.
    pub(super) fn handle_token_ack(&mut self, ctx: &mut Ctx<'_>, position: TokenPosition) {
        if self.passed_token.take_if(|passed_token| passed_token.token.position <= position).is_some() {
            ctx.cancel_timer(Timer::ResendToken);
        }
    }
}

/// Reports the messages that a visit of the token leaves without a number. With a moving sequencer, all processes share them.
fn report_backlog(ctx: &mut Ctx<'_>, token: &Token, count: usize) {
    let owner = matches!(ctx.options().sequencing, SequencingMode::PrivilegeBased).then_some(ctx.node());
    ctx.report_backlog("window", (token.position.epoch, owner), count);
}
