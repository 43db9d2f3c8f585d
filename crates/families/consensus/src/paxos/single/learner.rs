//! The learner of single-decree Paxos (Lamport, "Paxos made simple", §2.3), with one instance per key. A successful proposer
//! announces the chosen value to all nodes. A node that misses the announcement catches up from another learner, or proposes.

use super::message::{Message, Page, Record, Timer};
use super::node::{Ctx, Fact, Paxos};
use crate::paxos::monitor::ProtocolStep;
use crate::paxos::options::Mistake;
use quorate::machine::{Command, Request, Response, UPDATE_ORIGIN};
use quorate_engine::{NodeId, OpId, Wire};

/// Maximum number of chosen values in one `CatchUpResponse` message.
pub(super) const VALUES_PER_MESSAGE_MAX: usize = 64;

impl Paxos {
    /// Stores and applies a chosen value, answers the waiting clients, and stops the key's proposer. The log record needs no
    /// fsync, because the value can be learned again.
    pub(super) fn learn_chosen(&mut self, ctx: Ctx<'_, '_>, key: u32, command: Command) {
        if self.chosen_values.contains_key(&key) {
            return;
        }
        ctx.fact(Fact::Step(ProtocolStep::Learned { instance: key.into(), value: Some(command.wire_digest()) }));
        let record_number = self.journal.append(ctx, Record::Chosen(key, command.clone()));
        if ctx.options().mistake == Some(Mistake::ForceDecisions) {
            self.journal.sync_if_idle(ctx);
        }
        self.open_decisions.answered(ctx, self.me, key);
        self.learned_keys.push((record_number, key));
        self.machine.execute(ctx, &command, UPDATE_ORIGIN);
        self.chosen_values.insert(key, command);
        ctx.report_digest(self.machine.digest());
        for (operation, request) in self.waiting_clients.remove(&key).into_iter().flatten() {
            self.answer_client(ctx, operation, &request);
        }
        self.stop_proposing(ctx, key);
    }

    /// Replies to a client. The value for the request's key must already be chosen.
    pub(super) fn answer_client(&self, ctx: Ctx<'_, '_>, operation: OpId, request: &Request) {
        let answer = match (self.machine.cached_response(operation), request) {
            (Some(answer), _) => answer.clone(), // the cached response: this operation's value was chosen
            // Another operation's value was chosen, so this compare-and-set fails. `Held` carries the chosen value.
            (None, Request::Cas { key, .. }) => match self.machine.read(&Request::Read(*key)) {
                Response::Value(value) => Response::Held(value),
                response => response,
            },
            (None, request) => self.machine.read(request),
        };
        ctx.reply(operation, answer);
    }

    /// Schedules the next [`Paxos::catch_up`] after a random delay.
    pub(super) fn schedule_catch_up(&self, ctx: Ctx<'_, '_>) {
        let delay_max = ctx.options().catch_up_interval_max;
        ctx.set_timer_within(Timer::CatchUp, delay_max / 2, delay_max);
    }

    /// Asks a random learner for new values. Also proposes for each key that has an accepted value but no known chosen value:
    /// "if a learner needs to know whether a value has been chosen, it can have a proposer issue a proposal".
    pub(super) fn catch_up(&mut self, ctx: Ctx<'_, '_>) {
        self.schedule_catch_up(ctx);
        // Only durable values are shared with other learners, so sync the log.
        self.journal.sync_if_idle(ctx);
        let other_nodes = ctx.others();
        if !other_nodes.is_empty() {
            let index = ctx.choose(u64::from(other_nodes.len())) as u32;
            let learner = other_nodes.get(index);
            ctx.send(learner, Message::CatchUpRequest(self.catch_up_cursors.get(&learner).copied().unwrap_or(0)));
        }
        let mut chosen_keys = self.chosen_values.keys().peekable();
        let unchosen = self.acceptors.iter().filter(|(key, _)| {
            while chosen_keys.next_if(|chosen| chosen < key).is_some() {}
            chosen_keys.next_if_eq(key).is_none()
        });
        let undecided_keys = unchosen.filter_map(|(key, acceptor)| acceptor.accepted_proposal(()).map(|_| *key)).collect();
        // Propose only for keys that have been undecided for a whole catch-up interval.
        let previously_undecided = std::mem::replace(&mut self.undecided_keys, undecided_keys);
        let still_undecided: Vec<u32> = previously_undecided.intersection(&self.undecided_keys).copied().collect();
        for key in still_undecided {
            if self.open_decisions.try_resend(ctx, self.me, key, ctx.options().catch_up_interval_max / 2) {
                self.propose(ctx, key);
            }
        }
    }

    /// Sends a page of this node's list of learned values, starting at position `first`. Only durable values are included, so
    /// that a crash never shortens the list.
    pub(super) fn handle_catch_up_request(&self, ctx: Ctx<'_, '_>, to: NodeId, first: u64) {
        let durable_count =
            self.learned_keys.partition_point(|(record_number, _)| *record_number <= self.journal.durable_count());
        let start = durable_count.min(first as usize);
        let keys = self.learned_keys[start..durable_count.min(start + VALUES_PER_MESSAGE_MAX)].iter().map(|(_, key)| *key);
        let chosen = keys.filter_map(|key| self.chosen_values.get(&key).map(|command| (key, command.clone()))).collect();
        ctx.send(to, Message::CatchUpResponse(Page { first: start as u64, chosen, total: durable_count as u64 }));
    }

    /// Learns the values in a page from another learner, and requests the next page. Ignores a page that would leave a gap.
    pub(super) fn handle_catch_up_response(&mut self, ctx: Ctx<'_, '_>, from: NodeId, Page { first, chosen, total }: Page) {
        let cursor = self.catch_up_cursors.entry(from).or_insert(0);
        if first > *cursor {
            return;
        }
        let page_end = first + chosen.len() as u64;
        let is_new = page_end > *cursor;
        *cursor = page_end.max(*cursor);
        for (key, command) in chosen {
            self.learn_chosen(ctx, key, command);
        }
        if is_new && page_end < total {
            ctx.send(from, Message::CatchUpRequest(page_end));
        }
    }
}
