//! Renewal of leases, like the keep-alives of Chubby and etcd, or the watchdog of Redisson. While a node holds a lock, it asks the
//! servers at intervals to start the lease again. The lease keeps its id and its token. A lease that has run out stays lost, and
//! the holder's work goes on regardless.
//!
//! [`RenewingNode`] is the actor of all lock services: a [`Node`] with the messages and the timer of renewals.

use super::clocks::Clock;
use super::fact::Fact;
use super::holder::servers_per_attempt;
use super::message::{self, Lease, LeaseId, Record};
use super::node::Node;
use super::options::{Options, Service};
use quorate::machine::{Request, Response};
use quorate::options::{Field, OptionType};
use quorate::prelude::*;
use quorate_consensus::raft::embedded::EmbeddedRaft;
use quorate_engine::disk::Retention;
use quorate_engine::time::SECOND;
use std::fmt;

pub(super) const RENEW: Field = Field {
    name: "renew",
    kind: OptionType::Duration { low: 0, high: 3_600 * SECOND, default: 0 },
    doc: "Time after which a lock holder renews its lease, again and again until the release; 0s means never. A third of the lease is usual.",
};

type Ctx<'a> = Context<'a, RenewingNode>;

/// A request to start a lease again.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Renewal {
    pub(super) lease: Lease,
    /// When the request was sent, in nanoseconds on the holder's monotonic clock. The renewed lease counts from then.
    pub(super) requested_at: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Message)]
pub(super) enum Message {
    #[kind(embedded)]
    Lock(message::Message),
    /// Holder to server, or primary to backup. A server that cannot renew the lease does not answer.
    Renew(Renewal),
    /// Server to holder: the lease has started again.
    Renewed(Renewal),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Timer)]
pub(super) enum Timer {
    #[timer(embedded)]
    Lock(message::Timer),
    /// The next renewal is due, or the last one has timed out.
    Renew,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct RenewingNode {
    pub(super) node: Node,
    /// `Some` while the node holds a lock, if leases are renewed.
    watchdog: Option<Watchdog>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Watchdog {
    lease: LeaseId,
    /// For each server, the [`Renewal::requested_at`] of the latest renewal that it has confirmed.
    confirmed: ChunkMap<NodeId, u64>,
    is_awaiting_answer: bool,
}

impl RenewingNode {
    /// Runs a handler of the node. Then confirms the renewals that it has committed, and starts or stops the watchdog.
    fn with_node(&mut self, ctx: &mut Ctx<'_>, handler: impl FnOnce(&mut Node, &mut Context<'_, Node>)) {
        ctx.embed(|ctx| handler(&mut self.node, ctx));
        for renewal in self.node.take_confirmed_renewals() {
            ctx.send(renewal.lease.id.holder, Message::Renewed(renewal));
            if matches!(ctx.options().service, Service::Replicated(_)) {
                ctx.multicast(servers(ctx.options()), Message::Renew(renewal));
            }
        }
        let held = self.node.holder.held_lease().map(|(lease, _)| lease.id);
        if held != self.watchdog.as_ref().map(|watchdog| watchdog.lease) && ctx.options().renew_interval > 0 {
            self.watchdog = held.map(|lease| Watchdog { lease, confirmed: ChunkMap::new(), is_awaiting_answer: false });
            match held {
                Some(_) => ctx.set_timer(Timer::Renew, ctx.options().renew_interval),
                None => ctx.cancel_timer(Timer::Renew),
            }
        }
    }

    fn request_renewal(&mut self, ctx: &mut Ctx<'_>) {
        let (Some(watchdog), Some((lease, valid_until))) = (&mut self.watchdog, self.node.holder.held_lease()) else { return };
        let requested_at = ctx.monotonic_clock();
        ctx.fact(Fact::ClockRead(Clock::Elapsed, requested_at.cast_signed()));
        if requested_at >= valid_until {
            return;
        }
        let message = Message::Renew(Renewal { lease, requested_at });
        // After a timeout the leader may have changed, so ask all servers.
        let has_timed_out = std::mem::replace(&mut watchdog.is_awaiting_answer, true);
        if has_timed_out || matches!(ctx.options().service, Service::Redlock(_)) {
            servers(ctx.options()).for_each(|server| ctx.send(server, message.clone()));
        } else {
            ctx.send(self.node.holder.target_server, message);
        }
        ctx.set_timer(Timer::Renew, ctx.options().reply_timeout.min(ctx.options().renew_interval));
    }

    /// Extends the lease as far as enough servers have confirmed it, unless it has run out.
    fn handle_renewed(&mut self, ctx: &mut Ctx<'_>, from: NodeId, renewal: Renewal) {
        let Some(watchdog) = self.watchdog.as_mut().filter(|watchdog| watchdog.lease == renewal.lease.id) else { return };
        let Some((lease, valid_until)) = self.node.holder.held_lease() else { return };
        let latest = watchdog.confirmed.entry(from).or_default();
        *latest = renewal.requested_at.max(*latest);
        let mut starts: Vec<u64> = watchdog.confirmed.values().copied().collect();
        starts.sort_unstable_by(|a, b| b.cmp(a));
        let Some(start) = starts.get(servers_per_attempt(ctx.options()) / 2) else { return };
        let (now, renewed_until) = (ctx.monotonic_clock(), start + ctx.options().usable_lease_duration());
        if now < valid_until && valid_until < renewed_until {
            watchdog.is_awaiting_answer = false;
            self.node.holder.extend_lease(from, renewed_until);
            ctx.fact(Fact::Acquired { lease, valid_until: renewed_until });
            ctx.set_timer(Timer::Renew, (start + ctx.options().renew_interval).saturating_sub(now).max(1));
        }
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_all_up(vec![("unanswered requests", self.node.holder.pending_updates.len())])
    }
}

fn servers(options: &Options) -> impl Iterator<Item = NodeId> + use<> {
    (0..options.server_count).map(NodeId)
}

impl Actor for RenewingNode {
    type Options = Options;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = super::lease_uses::LeaseUses;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::actions::CHECKS;

    quorate_engine::show_fields!();

    fn new(node: NodeId, node_count: u32, options: &Options) -> RenewingNode {
        RenewingNode { node: Node::new(node, node_count, options), watchdog: None }
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        self.with_node(ctx, |node, ctx| node.recover(ctx, records));
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Lock(inner) => self.with_node(ctx, |node, ctx| node.message(ctx, from, inner)),
            Message::Renew(renewal) => self.with_node(ctx, |node, ctx| node.handle_renew(ctx, renewal)),
            Message::Renewed(renewal) => self.handle_renewed(ctx, from, renewal),
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::Lock(inner) => self.with_node(ctx, |node, ctx| node.timer(ctx, inner)),
            Timer::Renew => self.request_renewal(ctx),
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.with_node(ctx, |node, ctx| node.synced(ctx, upto));
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        self.with_node(ctx, |node, ctx| node.request(ctx, operation, request));
    }

    fn summary(&self) -> StateSummary {
        self.node.summary()
    }

    fn reads_clocks(_: &Options) -> bool {
        true
    }

    fn retention(options: &Self::Options, record: &Record) -> Retention {
        match (&options.service, record) {
            (Service::Raft(raft), Record::Raft(inner)) => EmbeddedRaft::retention(&raft.0, inner),
            _ => Retention::Forever,
        }
    }
}

impl Embeds<Node> for RenewingNode {
    fn inner_options(options: &Options) -> &Options {
        options
    }

    fn wrap_message(inner: message::Message) -> Message {
        Message::Lock(inner)
    }

    fn wrap_timer(inner: message::Timer) -> Timer {
        Timer::Lock(inner)
    }

    fn wrap_record(inner: Record) -> Record {
        inner
    }

    fn wrap_fact(inner: Fact) -> Option<Fact> {
        Some(inner)
    }

    fn wrap_response(inner: Response) -> Response {
        inner
    }
}

/// Traces show this text, so it omits the wrapper.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, Renewal { lease, requested_at }) = match self {
            Message::Lock(inner) => return inner.fmt(f),
            Message::Renew(renewal) => ("Renew", renewal),
            Message::Renewed(renewal) => ("Renewed", renewal),
        };
        f.debug_struct(name).field("lease", lease).field("requested_at", requested_at).finish()
    }
}

impl fmt::Debug for Timer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Timer::Lock(inner) => inner.fmt(f),
            Timer::Renew => f.write_str("Renew"),
        }
    }
}
