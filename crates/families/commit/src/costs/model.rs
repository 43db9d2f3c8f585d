//! Books each event of a run to the account of its transaction, and judges it by the protocol's rules.

use super::account::{Account, Tally};
use super::disk::Disk;
use super::{Attempt, CostRules, Entry, Kind, View, Wait, sizes};
use crate::{AbortReason, Access, Fact, Transaction, TxId};
use quorate::costs::at_most;
use quorate::costs::no_longer;
use quorate::prelude::*;
use quorate_engine::collections::HashMap;
use quorate_engine::fault::Fault;
use quorate_engine::time::format_duration;

#[derive(Default)]
pub(super) struct Model {
    requests: ChunkMap<(OpId, NodeId), Request>,
    transactions: HashMap<TxId, TransactionState>,
    nodes: ChunkMap<NodeId, NodeState>,
    handler: Option<Handler>,
    /// Whether the last event was a durable record, whose handler has yet to run.
    is_completing_write: bool,
    /// Whether disks keep what is durable.
    has_sound_disks: bool,
}

/// A client's operation on one node.
struct Request {
    transaction: Transaction,
    count: u64,
    reply_count: u64,
    last_attempt: Option<TxId>,
    retry_count: u64,
    /// The end of an attempt from before a restart can start a retry, too.
    spans_restart: bool,
}

#[derive(Default)]
struct TransactionState {
    accesses: BTreeMap<NodeId, Vec<Access>>,
    began_at: Time,
    accounts: ChunkMap<NodeId, Account>,
    message_count: u64,
    /// The closed form of a commit.
    message_count_max: u64,
    has_no_vote: bool,
    has_timed_out: bool,
    is_recovering: bool,
    is_committed: bool,
}

#[derive(Default)]
struct NodeState {
    restart_count: u32,
    lock_request_count: u64,
    disk: Disk,
}

impl NodeState {
    /// The account of this node, whose id is `node`. Only its durable entries outlast a restart.
    fn account_in<'a>(&self, accounts: &'a mut ChunkMap<NodeId, Account>, node: NodeId) -> &'a mut Account {
        let NodeState { restart_count, lock_request_count, .. } = *self;
        let account =
            accounts.entry(node).or_insert_with(|| Account { earlier_lock_requests: lock_request_count, ..Account::default() });
        if account.restart_count != restart_count {
            *account = Account { restart_count, durable: std::mem::take(&mut account.durable), ..Account::default() };
        }
        account
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Trigger {
    Message,
    ForcedWrite,
    Timer,
    Restart,
}

/// The running handler.
struct Handler {
    node: NodeId,
    at: Time,
    trigger: Trigger,
    transactions: ChunkSet<TxId>,
}

impl<A: CostRules> CostModel<A> for Model {
    fn observe(&mut self, step: &Step<'_, A>, event: CostEvent<'_, A>, audit: &mut Audit) {
        // The protocols trust their peers, so a lie can cost anything.
        if !step.byzantine.is_empty() {
            return;
        }
        self.switch_handler(step, event, audit);
        match event {
            CostEvent::Request(operation, transaction) => {
                let new = || Request {
                    transaction: transaction.clone(),
                    count: 0,
                    reply_count: 0,
                    last_attempt: None,
                    retry_count: 0,
                    spans_restart: false,
                };
                self.requests.entry((operation, step.node)).or_insert_with(new).count += 1;
            }
            CostEvent::Received(from, message) => self.receive(step, from, message, audit),
            CostEvent::Sent(to, message) => self.send(step, to, message, audit),
            CostEvent::Replied(operation, _) => self.reply(step.node, operation, audit),
            CostEvent::Appended(record) => self.append(step, record, audit),
            CostEvent::Durable(record) => {
                let (tx, entry) = A::classify_record(record);
                // With presumed commit, the coordinator asks itself to prepare only now.
                self.nodes.entry(step.node).or_default().lock_request_count += u64::from(entry == Entry::Collecting);
                let stays_durable = self.has_sound_disks;
                if let Some(account) = self.account(step.node, tx) {
                    account.durable.extend(stays_durable.then_some(entry));
                    account.enabled_at = Some(step.at);
                }
            }
            CostEvent::Sync => audit.judge(Cost::Syncs, self.disk(step.node).start_write(A::uses_group_commit(step.options))),
            CostEvent::Synced => self.disk(step.node).end_write(),
            // A coordinator may repeat a decision to itself, whose acknowledgement waits for the disk.
            CostEvent::Timer(_) if self.disk(step.node).is_busy() => self.disk(step.node).allow_forcing_all(),
            CostEvent::TimerSet(_, delay) if !A::adapts_resends(step.options) => {
                let longest = A::longest_timer(step.options);
                audit.judge(Cost::Waits, no_longer(delay, longest, "the longest timeout with its backoff"));
            }
            CostEvent::Restart => {
                let node = self.nodes.entry(step.node).or_default();
                node.restart_count += 1;
                node.disk = Disk::default();
                node.disk.allow_forcing_all();
            }
            CostEvent::Fact(Fact::Began { tx, participants }) => self.begin(step, *tx, participants, audit),
            CostEvent::Fact(fact) => self.note_fact(step, fact, audit),
            CostEvent::End if audit.is_calm() => {
                let normal = self.transactions.iter().filter(|(_, state)| state.is_committed && !state.has_timed_out);
                let sorted: ChunkSet<TxId> = normal.map(|(tx, _)| *tx).collect();
                for tx in sorted {
                    let state = &self.transactions[&tx];
                    let total = at_most(state.message_count, state.message_count_max, format_args!("messages for {tx}"));
                    audit.judge(Cost::Messages, total);
                }
            }
            _ => {}
        }
    }
}

impl Model {
    fn disk(&mut self, node: NodeId) -> &mut Disk {
        &mut self.nodes.entry(node).or_default().disk
    }

    /// `None` if no node has begun the transaction, as with a corrupted id.
    fn account(&mut self, node: NodeId, tx: TxId) -> Option<&mut Account> {
        let state = self.transactions.get_mut(&tx)?;
        if let Some(handler) = &mut self.handler {
            handler.transactions.insert(tx);
        }
        Some(self.nodes.entry(node).or_default().account_in(&mut state.accounts, node))
    }

    fn view<'a, A: CostRules>(&'a mut self, step: &Step<'a, A>, node: NodeId, tx: TxId, audit: &Audit) -> Option<View<'a, A>> {
        let state = self.transactions.get_mut(&tx)?;
        if let Some(handler) = &mut self.handler {
            handler.transactions.insert(tx);
        }
        let node_state = self.nodes.entry(node).or_default();
        let account = node_state.account_in(&mut state.accounts, node);
        Some(View {
            options: step.options,
            node,
            tx,
            accesses: &state.accesses,
            began_at: state.began_at,
            is_normal: audit.is_calm() && !state.has_timed_out,
            later_lock_requests: node_state.lock_request_count - account.earlier_lock_requests,
            account,
        })
    }

    fn trigger(&self) -> Option<Trigger> {
        self.handler.as_ref().map(|handler| handler.trigger)
    }

    fn is_timeout(&self) -> bool {
        matches!(self.trigger(), Some(Trigger::Timer | Trigger::Restart))
    }

    /// If the event is the input of a new handler, judges what the previous one has left undone.
    fn switch_handler<A: CostRules>(&mut self, step: &Step<'_, A>, event: CostEvent<'_, A>, audit: &mut Audit) {
        use CostEvent::{Durable, End, Received, Request, Restart, Synced, Timer};
        let continues_write = std::mem::replace(&mut self.is_completing_write, matches!(event, Durable(_)));
        let trigger = match event {
            Durable(_) | Synced if continues_write && self.handler.as_ref().is_some_and(|handler| handler.node == step.node) => {
                return;
            }
            Durable(_) | Synced => Trigger::ForcedWrite,
            Received(..) | Request(..) | End => Trigger::Message,
            Timer(_) => Trigger::Timer,
            Restart => Trigger::Restart,
            _ => return,
        };
        match self.handler.take() {
            Some(previous) => self.end_handler(step, previous, audit),
            None => {
                let mut faults = step.run.faults.iter().map(|scheduled| &scheduled.fault);
                self.has_sound_disks =
                    !faults.any(|fault| matches!(fault, Fault::Wipe(_) | Fault::Corrupt(..) | Fault::Leave(_) | Fault::Join(_)));
            }
        }
        self.handler = Some(Handler { node: step.node, at: step.at, trigger, transactions: ChunkSet::new() });
    }

    fn end_handler<A: CostRules>(
        &mut self,
        step: &Step<'_, A>,
        Handler { node, at, transactions, .. }: Handler,
        audit: &mut Audit,
    ) {
        for tx in transactions {
            let Some(view) = self.view(step, node, tx, audit).filter(|view| view.is_normal) else { continue };
            let error = |what| Err(format!("{node} has not {what} for {tx}, which it could at {at}"));
            audit.judge(Cost::Delays, view.overdue_step().map_or(Ok(()), error));
        }
        if self.disk(node).end_handler() && audit.is_calm() {
            audit.judge(Cost::Delays, Err(format!("{node} has not forced its log, which it could at {at}")));
        }
    }

    fn judge_wait(now: Time, wait: Option<Wait>, audit: &mut Audit) {
        let Some((start, least)) = wait.filter(|_| audit.has_exact_clocks()) else { return };
        let waited = now.since(start);
        let error = || format!("it has waited only {}, and must wait {}", format_duration(waited), format_duration(least));
        audit.judge(Cost::Retries, if waited < least { Err(error()) } else { Ok(()) });
    }

    fn judge_lateness(now: Time, wait: Option<Wait>, source: &str, audit: &mut Audit) {
        let wait = wait.filter(|_| audit.has_punctual_timers());
        audit.judge(Cost::Waits, wait.map(|(start, longest)| no_longer(now.since(start), longest, source)));
    }

    fn begin<A: CostRules>(&mut self, step: &Step<'_, A>, tx: TxId, voters: &NodeSet, audit: &mut Audit) {
        let is_retry = self.is_timeout();
        let Some(request) = self.requests.get_mut(&(tx.operation, step.node)) else { return };
        let attempt = Attempt { tx, transaction: &request.transaction, voters, commit: true, first_no_voter: None };
        let state = TransactionState {
            accesses: request.transaction.by_participant(A::common(step.options).participant_count),
            began_at: step.at,
            message_count_max: A::messages(step.options, &attempt),
            ..TransactionState::default()
        };
        self.transactions.insert(tx, state);
        request.retry_count = if is_retry { request.retry_count + 1 } else { 0 };
        let (retry_count, previous) = (request.retry_count, request.last_attempt.replace(tx));
        request.spans_restart |= previous.is_some_and(|previous| !tx.is_retry_of(previous));
        if let Some(previous) = previous.filter(|_| !request.spans_restart) {
            self.judge_retry(step, previous, retry_count, audit);
        }
        if let Some(account) = self.account(step.node, tx) {
            account.enabled_at = Some(step.at);
        }
        self.nodes.entry(step.node).or_default().lock_request_count += 1;
    }

    /// `retry_count` is 0 if the client has repeated its request.
    fn judge_retry<A: CostRules>(&mut self, step: &Step<'_, A>, previous: TxId, retry_count: u64, audit: &mut Audit) {
        let Some(view) = self.view(step, step.node, previous, audit) else { return };
        let (options, aborted_at) = (A::retry(step.options), view.account.outcome_known_at);
        let result = match aborted_at {
            None => Err(format!("{previous} is still running")),
            Some(_) if retry_count > 0 && view.is_normal && view.account.is_refused_for_good => {
                Err(format!("neither a conflict nor a timeout has aborted {previous}"))
            }
            Some(_) => at_most(retry_count, options.max_retries.into(), "retries"),
        };
        audit.judge(Cost::Retries, result);
        // The backoff is random, and at least half of its nominal value.
        let backoff = |count| view.backoff(aborted_at, Tally { count, last: None }, options.initial_backoff / 2);
        let wait = retry_count.checked_sub(1).and_then(backoff);
        Model::judge_wait(step.at, wait, audit);
        // A node waits for its abort record before it starts the backoff.
        if view.is_normal && !step.run.disks.iter().any(|disks| disks.sync.is_some()) {
            let nominal = wait.map(|(start, least)| (start, 2 * least + 1));
            Model::judge_lateness(step.at, nominal, "backoff, doubled for each retry", audit);
        }
    }

    fn receive<A: CostRules>(&mut self, step: &Step<'_, A>, from: NodeId, message: &A::Message, audit: &Audit) {
        let (tx, kind) = A::classify(message, false);
        self.allow_forcing(step, tx, kind, audit);
        let Some(account) = self.account(step.node, tx) else { return };
        account.received.add(kind, from, step.at);
        account.enabled_at = Some(step.at);
        account.is_refused_for_good |=
            !account.is_settled() && A::abort_reason(message).is_some_and(|reason| reason != AbortReason::Conflict);
        if kind == Kind::No {
            account.outcome_known_at.get_or_insert(step.at);
        }
        match kind {
            Kind::No | Kind::ReadOnly if !account.is_settled() => _ = account.finished_peers.insert(from),
            Kind::Decision(commit) | Kind::LateDecision(commit) => account.learn(commit, step.at),
            Kind::Work | Kind::Prepare => self.nodes.entry(step.node).or_default().lock_request_count += 1,
            _ => {}
        }
    }

    fn allow_forcing<A: CostRules>(&mut self, step: &Step<'_, A>, tx: TxId, received: Kind, audit: &Audit) {
        if self.view(step, step.node, tx, audit).is_none_or(|view| A::may_force(&view, received)) {
            self.disk(step.node).allow_forcing_all();
        }
    }

    fn send<A: CostRules>(&mut self, step: &Step<'_, A>, to: NodeId, message: &A::Message, audit: &mut Audit) {
        let (tx, kind) = A::classify(message, self.is_timeout());
        // These depend on other transactions: a node waits for its whole log, and wounds when a rival arrives.
        let follows_log = matches!(kind, Kind::No | Kind::Acknowledge) && self.trigger() == Some(Trigger::ForcedWrite);
        let may_be_late = follows_log || kind == Kind::Wound;
        let Some(state) = self.transactions.get_mut(&tx) else { return };
        // A wound belongs to a conflict, and not to the commit protocol.
        state.message_count += u64::from(kind != Kind::Wound);
        state.is_recovering |= matches!(kind, Kind::Retransmission | Kind::Inquiry | Kind::Phase1a);
        state.has_timed_out |= state.is_recovering;
        let Some(view) = self.view(step, step.node, tx, audit) else { return };
        let limit = A::message_limit(&view, to, kind, message);
        let result = match limit.count {
            0 => Err(format!("{to} does not need this message")),
            count => at_most(view.account.sent.with(kind, to).count + 1, count, "such messages"),
        };
        audit.judge(Cost::Messages, result);
        audit.judge(Cost::Bytes, at_most(message.wire_len(), sizes::HEADER + limit.bytes, "bytes"));
        // The messages of one phase leave together, as soon as the phase is enabled.
        let due = view.account.sent.all(kind).last.filter(|_| !A::is_visited_twice(&view)).or(view.account.enabled_at);
        if let Some(due) = due.filter(|_| view.is_normal && !may_be_late) {
            audit.judge(Cost::Delays, if due < step.at { Err(format!("it could have sent that at {due}")) } else { Ok(()) });
        }
        let wait = A::wait(&view, to, kind);
        Model::judge_wait(step.at, wait, audit);
        let is_repeat = view.account.sent.with(kind, to).count > 0;
        if is_repeat && A::is_due_after_wait(&view, kind) && !A::adapts_resends(step.options) {
            Model::judge_lateness(step.at, wait, "commit-timeout, doubled for each repeat", audit);
        }
        if let Some(account) = self.account(step.node, tx) {
            account.sent.add(kind, to, step.at);
        }
    }

    fn reply(&mut self, node: NodeId, operation: OpId, audit: &mut Audit) {
        let Some(request) = self.requests.get_mut(&(operation, node)) else { return };
        request.reply_count += 1;
        audit.judge(Cost::Messages, at_most(request.reply_count, request.count, "responses"));
        if let Some(account) = request.last_attempt.and_then(|tx| self.account(node, tx)) {
            account.has_replied = true;
        }
    }

    fn append<A: CostRules>(&mut self, step: &Step<'_, A>, record: &A::Record, audit: &mut Audit) {
        let (tx, entry) = A::classify_record(record);
        let Some(view) = self.view(step, step.node, tx, audit) else { return };
        let (limit, count) = (A::record_limit(&view, record), view.account.logged.get(&entry).map_or(1, |count| count + 1));
        let result = match limit.count {
            0 => Err("the protocol does not need this record".to_string()),
            limit => at_most(count, limit, "such records"),
        };
        audit.judge(Cost::Syncs, result);
        audit.judge(Cost::Bytes, at_most(record.wire_len(), sizes::HEADER + limit.bytes, "bytes"));
        if limit.is_forced {
            let is_optional = !view.is_normal;
            self.disk(step.node).add_forced_record(is_optional);
        }
        if let Some(account) = self.account(step.node, tx) {
            account.logged.insert(entry, count);
            if entry == Entry::Applied {
                account.outcome_known_at.get_or_insert(step.at);
            }
        }
        self.transactions.entry(tx).and_modify(|state| state.is_recovering |= entry == Entry::LaterBallot);
    }

    fn note_fact<A: CostRules>(&mut self, step: &Step<'_, A>, fact: &Fact, audit: &mut Audit) {
        let tx = match *fact {
            Fact::Locked(tx) => {
                // The transaction that has released the locks also waits for the records of those that get them.
                let is_handed_over =
                    self.handler.as_ref().is_some_and(|handler| handler.transactions.iter().any(|other| *other != tx));
                if is_handed_over && self.disk(step.node).has_waiting_record() {
                    self.disk(step.node).allow_forcing_all();
                }
                tx
            }
            Fact::Precommitted(tx) | Fact::Voted { tx, .. } | Fact::Applied { tx, .. } => tx,
            Fact::TimedOut(tx) => {
                let wait = self.view(step, step.node, tx, audit).and_then(|view| A::wait_for_timeout(&view));
                Model::judge_wait(step.at, wait.filter(|_| self.is_timeout()), audit);
                // The node may ask itself.
                self.allow_forcing(step, tx, Kind::Inquiry, audit);
                tx
            }
            Fact::Decided { tx, commit } => {
                let is_unexplained = |state: &&TransactionState| !(commit || state.has_no_vote || state.is_recovering);
                let silent = self.transactions.get(&tx).filter(is_unexplained).filter(|_| audit.is_calm());
                Model::judge_wait(step.at, silent.map(|state| (state.began_at, A::abort_timeout(step.options))), audit);
                // The node may tell itself.
                self.allow_forcing(step, tx, Kind::Decision(commit), audit);
                tx
            }
            _ => return,
        };
        let is_restart = self.trigger() == Some(Trigger::Restart);
        self.account(step.node, tx).into_iter().for_each(|account| account.note_fact(fact, step.at, is_restart));
        self.transactions.entry(tx).and_modify(|state| {
            state.has_no_vote |= matches!(fact, Fact::Voted { yes: false, .. });
            state.has_timed_out |= matches!(fact, Fact::TimedOut(_));
            state.is_committed |= matches!(fact, Fact::Decided { commit: true, .. });
        });
    }
}
