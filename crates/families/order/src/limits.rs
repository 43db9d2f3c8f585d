//! The frame of the family's checks of cost. Each protocol states its [`Limits`] for one node, from that node's inputs and effects.
//!
//! A message needs a *permit*, which names its recipient, its kind (`what`, a plural) and its subject (an [`Item`]). A message
//! may be sent [once](Judge::once), or as often as inputs have [allowed](Judge::allow) it. A request that is [open](Judge::open)
//! may be [repeated](Judge::repeat) after a timeout.

use crate::MessageId;
use quorate::costs::{Budget, ForcedWrites, Rate, at_most};
use quorate::costs::{SharedTimers, no_longer};
use quorate::label::Label;
use quorate::prelude::*;
pub(crate) use quorate_engine::actions::costs::starts_handler;
use quorate_engine::fault::Fault;
use quorate_engine::time::format_duration;

pub(crate) const BYTES: (Cost, &str) = (Cost::Bytes, "a message or record holds only the fields and entries that its step needs");
pub(crate) const RETRIES: (Cost, &str) = (
    Cost::Retries,
    "a repeat waits for its interval; with adaptive-resend, also for the shortest round trip that its sender has seen",
);

pub(crate) const WAITS: (Cost, &str) = (
    Cost::Waits,
    "no timer or backoff outlasts its option; with adaptive-resend, a repeat waits only as long as the measured round trips justify",
);

/// What one node may send and log. A restart resets the value.
pub(crate) trait Limits<A: Actor>: Default + 'static {
    /// Whether the protocol is the only user of the disk, so that the rules of group commit apply to all forced writes.
    const OWNS_DISK: bool = true;

    /// Whether a step waits for this record. Other records justify no forced write.
    fn needs_sync(_record: &A::Record) -> bool {
        true
    }

    /// The period and its option, if the timer starts each round or serves all open requests. See [`SharedTimers`].
    fn period(_options: &A::Options, _timer: A::Timer) -> Option<(Nanos, &'static str)> {
        None
    }

    fn observe(&mut self, step: &Step<'_, A>, event: CostEvent<'_, A>, judge: &mut Judge<'_>);
}

/// The subject of a message or record: a series, and a position in that series.
pub(crate) trait Item: Copy {
    fn key(self) -> (u64, u64);
}

impl Item for () {
    fn key(self) -> (u64, u64) {
        (0, 0)
    }
}

impl Item for u64 {
    fn key(self) -> (u64, u64) {
        (0, self)
    }
}

impl Item for &str {
    fn key(self) -> (u64, u64) {
        (self.wire_digest(), 0)
    }
}

impl Item for MessageId {
    fn key(self) -> (u64, u64) {
        (self.origin.0.into(), self.number.into())
    }
}

impl<Series: Wire + Copy> Item for (Series, u64) {
    fn key(self) -> (u64, u64) {
        (self.0.wire_digest(), self.1)
    }
}

type Permit = (NodeId, (u64, u64), Label);

/// What a node has done since it last started.
#[derive(Default)]
struct Usage {
    has_restarted: bool,
    permits: Budget<Permit>,
    in_this_step: Budget<Permit>,
    has_synced_in_this_step: bool,
    rates: Rate<Permit>,
    open: ChunkMap<(NodeId, Label, (u64, u64)), OpenRequest>,
    answered: ChunkSet<Permit>,
}

#[derive(Clone, Copy)]
struct OpenRequest {
    last_sent: Time,
}

/// The cost model that applies `L` to each node.
#[derive(Default)]
pub(crate) struct PerNode<L> {
    nodes: ChunkMap<NodeId, (L, Usage)>,
    forced_writes: ForcedWrites,
    timers: SharedTimers,
    has_exact_timers: Option<bool>,
}

impl<A: Actor, L: Limits<A>> CostModel<A> for PerNode<L> {
    fn observe(&mut self, step: &Step<'_, A>, event: CostEvent<'_, A>, audit: &mut Audit) {
        if !matches!(event, CostEvent::Appended(record) if !L::needs_sync(record)) && L::OWNS_DISK {
            self.forced_writes.observe(step, event, true, audit);
        }
        self.timers.observe(step, event, |timer| L::period(step.options, timer), audit);
        let (limits, usage) = self.nodes.entry(step.node).or_default();
        match event {
            CostEvent::Restart => (*limits, *usage) = (L::default(), Usage { has_restarted: true, ..Usage::default() }),
            CostEvent::Sync => usage.has_synced_in_this_step = true,
            _ if starts_handler(event) => (usage.in_this_step, usage.has_synced_in_this_step) = Default::default(),
            _ => {}
        }
        let has_exact_timers = *self.has_exact_timers.get_or_insert_with(|| {
            step.run.clocks.is_empty() && !step.run.faults.iter().any(|scheduled| matches!(scheduled.fault, Fault::Drift(..)))
        });
        let is_adaptive = A::adapts_resends(step.options);
        let mut judge = Judge { node: step.node, at: step.at, is_adaptive, has_exact_timers, usage, audit };
        match event {
            CostEvent::Request(operation, _) => judge.allow(step.node, "replies", u64::from(operation.0)),
            CostEvent::Replied(operation, _) if !judge.has_restarted() => {
                judge.spend(step.node, "replies", u64::from(operation.0))
            }
            _ => {}
        }
        limits.observe(step, event, &mut judge);
    }
}

/// Judges one event of one node.
pub(crate) struct Judge<'a> {
    node: NodeId,
    at: Time,
    pub(crate) is_adaptive: bool,
    /// Waits are measured in true time, so they are not judged if a clock may run fast.
    has_exact_timers: bool,
    usage: &'a mut Usage,
    audit: &'a mut Audit,
}

impl Judge<'_> {
    pub(crate) fn has_restarted(&self) -> bool {
        self.usage.has_restarted
    }

    /// `otherwise` completes "n1 sends MESSAGE to n2, but …".
    pub(crate) fn require(&mut self, cost: Cost, holds: bool, otherwise: &str) {
        self.audit.judge(cost, if holds { Ok(()) } else { Err(otherwise.to_string()) });
    }

    /// Judges a message or record whose fields may take `field_bytes`, besides the tag. A client's value counts as 8 bytes.
    pub(crate) fn size(&mut self, value: &impl Wire, field_bytes: usize) {
        self.audit.judge(Cost::Bytes, at_most(value.wire_len(), 1 + field_bytes as u64, "bytes"));
    }

    pub(crate) fn allow(&mut self, to: NodeId, what: &'static str, item: impl Item) {
        self.usage.permits.grant((to, item.key(), Label(what)), 1);
    }

    pub(crate) fn spend(&mut self, to: NodeId, what: &'static str, item: impl Item) {
        self.at_most(0, to, what, item);
    }

    pub(crate) fn once(&mut self, to: NodeId, what: &'static str, item: impl Item) {
        self.at_most(1, to, what, item);
    }

    pub(crate) fn at_most(&mut self, limit: u64, to: NodeId, what: &'static str, item: impl Item) {
        self.audit.judge(Cost::Messages, self.usage.permits.spend((to, item.key(), Label(what)), 1, limit, what));
    }

    /// Limits the messages of one handler.
    pub(crate) fn per_step(&mut self, limit: u64, to: NodeId, what: &'static str, item: impl Item) {
        let result = self.usage.in_this_step.spend((to, item.key(), Label(what)), 1, limit, format_args!("{what} in one step"));
        self.audit.judge(Cost::Messages, result);
    }

    pub(crate) fn records(&mut self, limit: u64, what: &'static str, item: impl Item) {
        self.audit.judge(Cost::Syncs, self.usage.permits.spend((self.node, item.key(), Label(what)), 1, limit, what));
    }

    /// Judges a record of a protocol whose handlers force all their records together.
    pub(crate) fn shares_sync(&mut self) {
        self.require(Cost::Syncs, !self.usage.has_synced_in_this_step, "it has just started a forced write without that record");
    }

    pub(crate) fn periodic(&mut self, cost: Cost, period: Nanos, to: NodeId, what: &'static str, item: impl Item) {
        if self.has_exact_timers {
            self.audit.judge(cost, self.usage.rates.check((to, item.key(), Label(what)), self.at, 1, period, what));
        }
    }

    /// Requires that `event`, which happened at `since`, is at least `wait` ago.
    pub(crate) fn waited(&mut self, cost: Cost, since: Time, wait: Nanos, event: &str) {
        let age = self.at.since(since);
        let error = || format!("{event} was only {} ago, and it must wait {}", format_duration(age), format_duration(wait));
        self.audit.judge(cost, self.has_exact_timers.then(|| if age < wait { Err(error()) } else { Ok(()) }));
    }

    pub(crate) fn no_longer(&mut self, wait: Nanos, limit: Nanos, source: &str) {
        self.audit.judge(Cost::Waits, no_longer(wait, limit, source));
    }

    /// Call this before [`Judge::repeat`], if without `adaptive-resend` the second tick of a timer repeats the request.
    pub(crate) fn by_second_tick(&mut self, interval: Nanos, to: NodeId, what: &'static str, item: impl Item) {
        let is_judged = !self.is_adaptive && self.audit.has_punctual_timers();
        if let Some(request) = self.usage.open.get(&(to, Label(what), item.key())).filter(|_| is_judged) {
            self.no_longer(self.at.since(request.last_sent), 2 * interval, "twice resend");
        }
    }

    /// Notes the first transmission of a request.
    pub(crate) fn open(&mut self, to: NodeId, what: &'static str, item: impl Item) {
        self.usage.answered.remove(&(to, item.key(), Label(what)));
        self.usage.open.entry((to, Label(what), item.key())).or_insert(OpenRequest { last_sent: self.at });
    }

    pub(crate) fn close(&mut self, from: NodeId, what: &'static str, item: impl Item) {
        self.close_key(from, Label(what), item.key());
    }

    /// Also closes the earlier requests of the item's series.
    pub(crate) fn close_upto(&mut self, from: NodeId, what: &'static str, item: impl Item) {
        let last = item.key();
        let what = Label(what);
        while let Some((&(_, _, key), _)) = self.usage.open.range((from, what, (last.0, 0))..=(from, what, last)).next() {
            self.close_key(from, what, key);
        }
    }

    fn close_key(&mut self, from: NodeId, what: Label, key: (u64, u64)) {
        if self.usage.open.remove(&(from, what, key)).is_some() {
            self.usage.answered.insert((from, key, what));
        }
    }

    /// Judges the repeat of a request. One from before a restart may be repeated at once.
    pub(crate) fn repeat(&mut self, interval: Nanos, to: NodeId, what: &'static str, item: impl Item) {
        let is_answered = self.usage.answered.contains(&(to, item.key(), Label(what)));
        self.require(Cost::Messages, !is_answered, "it has the answer already");
        let Some(request) = self.usage.open.get_mut(&(to, Label(what), item.key())) else { return self.open(to, what, item) };
        let last_sent = std::mem::replace(&mut request.last_sent, self.at);
        self.waited(Cost::Retries, last_sent, interval, "its last copy");
    }

    /// Like [`Judge::repeat`], where without `adaptive-resend` a shared timer also repeats a request that has only just left.
    pub(crate) fn repeat_at_tick(&mut self, interval: Nanos, to: NodeId, what: &'static str, item: impl Item) {
        self.periodic(Cost::Retries, interval, to, what, item);
        self.repeat(if self.is_adaptive { interval } else { 0 }, to, what, item);
    }

    /// Judges a repeat after this many ticks of a timer, with a backoff that doubles up to 16 ticks.
    pub(crate) fn backs_off(&mut self, ticks: u64) {
        let is_due = ticks > 0 && (ticks.is_power_of_two() || ticks.is_multiple_of(16));
        self.require(Cost::Retries, is_due, "its backoff has not ended");
    }

    /// The upper limit of the same backoff, if the previous repeat came after `earlier_ticks`, or 0 for none.
    pub(crate) fn skips_no_repeat(&mut self, earlier_ticks: u64, ticks: u64) {
        if !self.is_adaptive {
            let gap = ticks - earlier_ticks;
            self.audit.judge(Cost::Waits, at_most(gap, earlier_ticks.clamp(2, 16), "intervals since its last copy"));
        }
    }
}
