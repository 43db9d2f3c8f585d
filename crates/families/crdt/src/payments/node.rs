//! The payments actor. Node 0 keeps the ledger; every other node is a gateway that forwards and retries requests.

use super::message::{Charge, Message, Resend};
use super::monitor::{ChargeMonitor, Fact};
use super::options::Mistake;
use super::options::Options;
use quorate::journal::{Journal, SyncQueue};
use quorate::prelude::*;
use quorate_engine::trace::list_briefly;
use quorate_patterns::sums::{Request, Response};
use std::collections::VecDeque;

type Ctx<'a> = Context<'a, PaymentNode>;

pub const LEDGER_NODE: NodeId = NodeId(0);

/// A gateway or the ledger node. Only the ledger node uses the journal (write-ahead log), the ledger and the deduplication table.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct PaymentNode {
    journal: Journal,
    is_ledger_node: bool,
    /// The durable charges, in order.
    pub(super) ledger: Vec<Charge>,
    /// A hash chain over the durable charges, which the simulator uses to compare states.
    digest: u64,
    /// The sum of the charges to each account in `ledger`.
    balances: ChunkMap<u32, u64>,
    recent_payments: DeduplicationTable,
    awaiting_sync: SyncQueue<LoggedPayment>,
    /// Gateways only: requests that the ledger has not answered.
    pending_requests: ChunkMap<OpId, PendingRequest>,
    resends: Resends<OpId>,
}

/// A payment whose response is waiting for the log to be synced.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct LoggedPayment {
    payment_id: OpId,
    requester: Requester,
    /// `None` for a duplicate.
    new_charge: Option<Charge>,
}

/// Where a request to the ledger came from, and therefore where the response goes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Requester {
    Client,
    Gateway(NodeId),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct PendingRequest {
    request: Request,
    /// How many times the resend timer has fired since the request was first forwarded.
    timer_ticks: u32,
}

/// The ids of recently charged payments, including charges that are not durable yet.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct DeduplicationTable {
    ids: ChunkSet<OpId>,
    /// `(charge time in ns, payment id)`, oldest first.
    expiry_queue: VecDeque<(u64, OpId)>,
}

impl DeduplicationTable {
    fn insert(&mut self, charge: &Charge) {
        self.ids.insert(charge.payment_id);
        self.expiry_queue.push_back((charge.charged_at, charge.payment_id));
    }

    /// Forgets the ids of payments that were charged more than `lifetime` before `now`.
    fn expire(&mut self, now: u64, lifetime: Nanos) {
        while let Some((charged_at, payment_id)) = self.expiry_queue.front().copied()
            && now.saturating_sub(charged_at) > lifetime
        {
            self.expiry_queue.pop_front();
            self.ids.remove(&payment_id);
        }
    }
}

impl PaymentNode {
    /// Logs a charge unless the payment is a duplicate. The response is sent once the log is durable.
    fn handle_payment(&mut self, ctx: &mut Ctx<'_>, payment_id: OpId, account: u32, amount: u32, requester: Requester) {
        let now = ctx.monotonic_clock();
        let is_duplicate = ctx.options().effective_id_lifetime().is_some_and(|lifetime| {
            self.recent_payments.expire(now, lifetime);
            self.recent_payments.ids.contains(&payment_id)
        });
        let new_charge = (!is_duplicate).then_some(Charge { payment_id, account, amount, charged_at: now });
        match new_charge {
            None => ctx.fact(Fact::Duplicate(payment_id)),
            Some(charge) => {
                self.journal.append(ctx, charge);
                self.recent_payments.insert(&charge);
            }
        }
        self.awaiting_sync.push(&self.journal, LoggedPayment { payment_id, requester, new_charge });
        self.journal.sync_if_idle(ctx);
        self.apply_durable_charges(ctx);
    }

    /// Applies the charges that have become durable, and responds to the payments that were waiting for them.
    fn apply_durable_charges(&mut self, ctx: &mut Ctx<'_>) {
        let mut completed = Vec::new();
        while let Some(LoggedPayment { payment_id, requester, new_charge }) = self.awaiting_sync.pop_durable(&self.journal) {
            if let Some(charge) = new_charge {
                self.append_to_ledger(ctx, charge);
                ctx.fact(Fact::Charged(charge));
                ctx.report_digest(self.digest);
            }
            completed.push((payment_id, requester));
        }
        completed.into_iter().for_each(|(payment_id, requester)| send_response(ctx, payment_id, Response::Added(()), requester));
    }

    fn append_to_ledger(&mut self, ctx: &mut Ctx<'_>, charge: Charge) {
        self.ledger.push(charge);
        *self.balances.entry(charge.account).or_default() += u64::from(charge.amount);
        self.digest = extend_digest(self.digest, &charge);
        // Register the charge with the convergence check.
        ctx.report_accepted(charge.payment_id, UpdateId { origin: LEDGER_NODE, number: self.ledger.len() as u32 });
    }

    fn handle_request(&mut self, ctx: &mut Ctx<'_>, request_id: OpId, request: Request, requester: Requester) {
        match request {
            Request::Add { key: account, amount } => self.handle_payment(ctx, request_id, account, amount, requester),
            Request::Read(account) => {
                let balance = self.balances.get(&account).copied().unwrap_or(0);
                send_response(ctx, request_id, Response::Sum(balance), requester);
            }
        }
    }
}

fn extend_digest(digest: u64, charge: &Charge) -> u64 {
    (digest, *charge).wire_digest()
}

/// Sends the ledger's response to the client, through the gateway that forwarded the request, if any.
fn send_response(ctx: &mut Ctx<'_>, request_id: OpId, response: Response<()>, requester: Requester) {
    match requester {
        Requester::Client => ctx.reply(request_id, response),
        Requester::Gateway(gateway) => ctx.send(gateway, Message::Reply(request_id, response)),
    }
}

impl Actor for PaymentNode {
    type Options = Options;
    type Message = Message;
    type Timer = Resend;
    type Record = Charge;
    type Fact = Fact;
    type Request = Request;
    type Response = Response<()>;
    type Monitor = ChargeMonitor;

    const RULES: Rules<Self> = super::monitor::Rule::ALL;
    const COST_CHECKS: CostChecks<Self> = super::costs::CHECKS;
    const STATE: &'static [StateVariable] = &[StateVariable::new("charges", "The amounts in the ledger, in order.")];

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Self::Options) -> State {
        State::default().with("charges", Datum::list(self.ledger.iter().map(|charge| charge.amount)))
    }

    fn summary(&self) -> StateSummary {
        let role = if self.is_ledger_node { "keeps the ledger" } else { "gateway" };
        StateSummary::new(role, [("charges", self.ledger.len() as u64), ("unanswered", self.pending_requests.len() as u64)])
    }

    fn new(node: NodeId, _: u32, _: &Options) -> PaymentNode {
        PaymentNode {
            journal: Journal::recovered(0),
            is_ledger_node: node == LEDGER_NODE,
            ledger: Vec::new(),
            digest: 0,
            balances: ChunkMap::new(),
            recent_payments: DeduplicationTable::default(),
            awaiting_sync: SyncQueue::default(),
            pending_requests: ChunkMap::new(),
            resends: Resends::default(),
        }
    }

    fn adapts_resends(options: &Options) -> bool {
        options.adaptive_resend
    }

    /// Restores the ledger and the deduplication table from the log. A gateway restores nothing, because clients retry.
    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Charge]) {
        if !self.is_ledger_node {
            return;
        }
        self.journal = Journal::recovered(records.len());
        for charge in records {
            self.append_to_ledger(ctx, *charge);
            self.recent_payments.insert(charge);
        }
        ctx.fact(Fact::Recovered(self.ledger.clone()));
        ctx.report_digest(self.digest);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Forward { request_id, request, .. } => {
                self.handle_request(ctx, request_id, request, Requester::Gateway(from))
            }
            Message::Reply(request_id, response) => {
                self.resends.answered(ctx, from, request_id);
                if self.pending_requests.remove(&request_id).is_some() {
                    ctx.reply(request_id, response);
                }
            }
        }
    }

    /// Resends a gateway's unanswered requests with exponential backoff.
    fn timer(&mut self, ctx: &mut Ctx<'_>, _: Resend) {
        let options = ctx.options();
        self.pending_requests.retain(|request_id, pending| {
            let is_due = (pending.timer_ticks + 2).is_power_of_two() || ctx.options().mistake == Some(Mistake::NoBackoff);
            if is_due && !self.resends.try_resend(ctx, LEDGER_NODE, *request_id, options.resend_interval) {
                return true; // The answer may still come, so this tick does not count.
            }
            pending.timer_ticks += 1;
            // Attempt n is sent after 2^(n-1) - 1 ticks: 0, 1, 3, 7, ... Give up after 2^attempts_max - 1 ticks.
            let has_attempts_left = (pending.timer_ticks + 1) >> options.attempts_max == 0;
            if !has_attempts_left {
                self.resends.forget(LEDGER_NODE, *request_id);
            } else if is_due {
                ctx.send(LEDGER_NODE, Message::Forward { request_id: *request_id, request: pending.request, is_retry: true });
            }
            has_attempts_left
        });
        if !self.pending_requests.is_empty() {
            ctx.set_timer(Resend, options.resend_interval);
        }
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, request_id: OpId, request: Request) {
        if self.is_ledger_node {
            return self.handle_request(ctx, request_id, request, Requester::Client);
        }
        if self.pending_requests.is_empty() {
            ctx.set_timer(Resend, ctx.options().resend_interval);
        }
        let is_retry = self.pending_requests.contains_key(&request_id);
        self.pending_requests.entry(request_id).or_insert(PendingRequest { request, timer_ticks: 0 });
        ctx.send(LEDGER_NODE, Message::Forward { request_id, request, is_retry });
        self.resends.sent(ctx, LEDGER_NODE, request_id, ctx.options().resend_interval);
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, durable_count: u64) {
        self.journal.synced(durable_count);
        self.apply_durable_charges(ctx);
        self.journal.sync_if_idle(ctx);
    }

    fn describe_state(&self, _: &Options) -> Option<String> {
        Some(format!("charges [{}]", list_briefly(self.ledger.iter().map(|charge| charge.amount))))
    }

    fn replica_digest(&self) -> Option<u64> {
        self.is_ledger_node.then(|| self.ledger.iter().fold(0, extend_digest))
    }

    fn keeps_state(_: &Options, node: NodeId, _: u32) -> bool {
        node == LEDGER_NODE
    }

    fn reads_clocks(_: &Options) -> bool {
        true
    }
}
