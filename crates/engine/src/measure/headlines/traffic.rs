//! Decides what each message and each forced write is for, and counts it accordingly.

use super::rest::Rest;
use crate::base::chain::{Chain, Work};
use crate::base::id::NodeId;
use crate::base::message::{MessageKind, MessagePurpose};
use crate::base::time::{Nanos, Time};
use std::ops::{Add, AddAssign, Sub};

/// A chain with more messages than this for each node may never end, like that of a token. It is work only while something is
/// outstanding.
const DEPTH_PER_NODE_MAX: u32 = 4;
/// That of the answer to a heartbeat from a timer.
const BEAT_DEPTH_MAX: u16 = 2;

/// Messages between replicas, their size, and forced writes.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Amount {
    pub messages: u64,
    pub bytes: u64,
    pub syncs: u64,
}

impl Amount {
    /// The share of an even flow that falls into `part` of the time `whole`.
    fn share(self, part: Nanos, whole: Nanos) -> Amount {
        let of = |amount: u64| (u128::from(amount) * u128::from(part) / u128::from(whole.max(1))) as u64;
        Amount { messages: of(self.messages), bytes: of(self.bytes), syncs: of(self.syncs) }
    }
}

impl Add for Amount {
    type Output = Amount;

    fn add(self, other: Amount) -> Amount {
        Amount { messages: self.messages + other.messages, bytes: self.bytes + other.bytes, syncs: self.syncs + other.syncs }
    }
}

impl AddAssign for Amount {
    fn add_assign(&mut self, other: Amount) {
        *self = *self + other;
    }
}

impl Sub for Amount {
    type Output = Amount;

    fn sub(self, other: Amount) -> Amount {
        Amount { messages: self.messages - other.messages, bytes: self.bytes - other.bytes, syncs: self.syncs - other.syncs }
    }
}

/// `updates`, `reads` and `idle` add up to the totals of the ledger.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct TrafficSplit {
    pub updates: Amount,
    pub reads: Amount,
    pub idle: Amount,
    /// The part of `idle` with the role `heartbeat`.
    pub heartbeats: Amount,
    /// The part of `updates` and `reads` that no request has caused.
    pub unrequested: Amount,
    /// For each kind, the messages for updates and for reads.
    pub by_kind: Vec<[u64; 2]>,
    /// The traffic of whole rounds at rest, and their time summed over the running nodes, in ns.
    pub at_rest: Amount,
    pub rest_node_time: u128,
    pub unobserved: Unobserved,
    /// Traffic that is not periodic, but may be a round of a timer that the rest is too short to show; and the part that counts as work.
    pub possible_rounds: Amount,
    pub possible_rounds_as_work: Amount,
    /// Whether the run ended before it could show rounds that the protocol may have.
    pub may_hide_rounds: bool,
    /// Whether the run shows no whole round at rest, and ends with a slow timer, which may go on with the work.
    pub has_unseen_timer: bool,
    /// Whether such a timer may begin rounds that the rest lacks.
    pub misses_rounds: bool,
    /// Whether the work of a protocol without rounds may include retries that would go on for ever.
    pub may_be_stuck: bool,
}

/// All traffic of the periodic kinds that those rounds lack. Its idle rate can only be estimated.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Unobserved {
    /// Heartbeats, and the idle traffic of a protocol that declares no rounds.
    pub always_idle: Amount,
    /// The part of it that one more round or one less would change.
    pub one_round: Amount,
    /// The other idle traffic before the first successful update, and after it.
    pub early: Amount,
    pub late: Amount,
    pub unrequested: Amount,
}

/// The counts of one kind of message, or those of the forced writes.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
struct Counts {
    is_heartbeat: bool,
    /// No cost includes such a kind.
    is_of_clients: bool,
    is_retry: bool,
    /// The full depth of the last such message that was work.
    last_depth: u16,
    by_work: [Amount; Work::SLOTS],
    /// Of those that no request has caused: the time of the last, and the longest time from an activity to one.
    last_at: Time,
    longest_age: Nanos,
    /// The same, without the current disturbance.
    longest_undisturbed_age: Nanos,
    /// The longest time without one, until `last_at`.
    longest_silence: Nanos,
    /// [`Counts::unrequested`] at the last activity before `last_at`.
    at_activity: [Amount; 3],
}

impl Counts {
    fn total(&self) -> Amount {
        self.by_work.into_iter().fold(Amount::default(), Amount::add)
    }

    fn of(&self, work: Work) -> Amount {
        self.by_work[work.index()]
    }

    fn unrequested(&self) -> [Amount; 3] {
        [self.of(Work::PENDING_UPDATE), self.of(Work::PENDING_READ), self.of(Work::LATE)]
    }

    #[inline(always)]
    fn note(&mut self, now: Time, work: Work, rest: &mut Rest) {
        if work.is_requested() {
            return rest.note_activity(now);
        }
        if self.last_at <= rest.since() {
            self.at_activity = self.unrequested();
        }
        self.longest_silence = self.longest_silence.max(now.since(self.last_at));
        self.last_at = now;
        self.longest_age = self.longest_age.max(now.since(rest.since()));
    }
}

/// The state of a run at its end.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct Ending {
    pub(crate) at: Time,
    pub(crate) running_count: u32,
    /// Whether no event was pending.
    pub(crate) is_quiet: bool,
    pub(crate) is_busy: bool,
    pub(crate) has_disconnected_node: bool,
    pub(crate) has_lost_messages: bool,
    /// A bitmask of the timers that a running node has armed.
    pub(crate) armed_timers: u64,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct TrafficMeter {
    /// The work of a chain that has none so far.
    unrequested: Work,
    owes_read: bool,
    /// A deeper chain is no work. While something is outstanding, there is no limit.
    depth_max: u16,
    idle_depth_max: u16,
    kinds: Vec<Counts>,
    syncs: Counts,
    /// The protocol's declaration that it has no rounds.
    is_quiescent: bool,
    pub(crate) rest: Rest,
    /// For each node, the full depth of its last message that was work. Empty unless retries have kinds of their own.
    last_depths: Vec<u16>,
}

impl TrafficMeter {
    pub(super) fn new(nodes: u32, kinds: &[MessageKind], is_quiescent: bool, duration: Nanos) -> TrafficMeter {
        let counts = |kind: &MessageKind| Counts {
            is_heartbeat: kind.role == MessagePurpose::Heartbeat,
            is_of_clients: kind.role == MessagePurpose::Client,
            is_retry: kind.role == MessagePurpose::Retry,
            ..Counts::default()
        };
        let depth_max = u16::try_from(nodes.saturating_mul(DEPTH_PER_NODE_MAX)).unwrap_or(u16::MAX);
        let has_retry_kind = kinds.iter().any(|kind| kind.role == MessagePurpose::Retry);
        TrafficMeter {
            unrequested: Work::IDLE,
            owes_read: false,
            depth_max,
            idle_depth_max: depth_max,
            kinds: kinds.iter().map(counts).collect(),
            syncs: Counts::default(),
            is_quiescent,
            rest: Rest::new(duration),
            last_depths: vec![0; if has_retry_kind { nodes as usize } else { 0 }],
        }
    }

    /// Call this when nodes lose or regain their connection. What they kept sending under an earlier disturbance, such as the votes
    /// of an isolated node, shows no rounds.
    pub(super) fn change_disturbance(&mut self, was_undisturbed: bool) {
        for counts in self.kinds.iter_mut().chain([&mut self.syncs]) {
            if was_undisturbed {
                counts.longest_undisturbed_age = counts.longest_age;
            }
            counts.longest_age = counts.longest_undisturbed_age;
        }
    }

    /// The work of the message of this kind, or with `None` of the forced write, with which `chain` ends.
    #[inline(always)]
    pub(crate) fn classify(&self, chain: Chain, kind: Option<usize>) -> Work {
        if chain.work() == Work::MAINTENANCE {
            return Work::MAINTENANCE;
        }
        let inherited = Some(chain.work()).filter(|work| work.is_passed_on() && chain.depth() <= self.depth_max);
        if !kind.is_some_and(|kind| self.kinds[kind].is_heartbeat) {
            return inherited.unwrap_or(self.unrequested);
        }
        let serves_read = inherited == Some(Work::READ_REQUEST) || self.owes_read && chain.depth() > BEAT_DEPTH_MAX;
        if serves_read { Work::READ_REQUEST } else { Work::IDLE }
    }

    #[inline]
    pub(super) fn is_busy(&self) -> bool {
        self.unrequested.is_passed_on()
    }

    #[inline]
    pub(super) fn set_outstanding(&mut self, unrequested: Work, owes_read: bool) {
        (self.unrequested, self.owes_read) = (unrequested, owes_read);
        self.depth_max = if self.is_busy() { u16::MAX } else { self.idle_depth_max };
    }

    #[inline(always)]
    pub(crate) fn count_message(&mut self, now: Time, chain: Chain, kind: usize, from: NodeId, bytes: u64) {
        let work = chain.work();
        self.kinds[kind].note(now, work, &mut self.rest);
        if chain.depth() == 1 && self.rest.is_in_second_half(now) && self.rest.begins_round(now, from, kind) {
            self.start_round(now, from, kind);
        }
        let counts = &mut self.kinds[kind];
        if chain.depth() == 1 && !work.is_passed_on() && !counts.is_heartbeat && !counts.is_retry {
            self.rest.note_idle_chain(now, from);
        }
        counts.by_work[work.index()].messages += 1;
        counts.by_work[work.index()].bytes += bytes;
        if work.is_passed_on() {
            counts.last_depth = chain.full_depth();
            if let Some(last_depth) = self.last_depths.get_mut(from.index()) {
                *last_depth = chain.full_depth();
            }
        }
    }

    #[inline(never)]
    fn start_round(&mut self, now: Time, from: NodeId, kind: usize) {
        self.rest.start_round(now, from, kind, self.kinds.iter().map(Counts::total));
    }

    /// The depth of the original of a retry. The engine cannot tell which message that is. It takes the last work of the same kind or,
    /// if retries have a kind of their own, of the same sender.
    pub(crate) fn depth_of_original(&self, kind: usize, from: NodeId) -> u16 {
        if self.kinds[kind].is_retry { self.last_depths[from.index()] } else { self.kinds[kind].last_depth }
    }

    #[inline]
    pub(crate) fn count_sync(&mut self, now: Time, work: Work) {
        self.syncs.note(now, work, &mut self.rest);
        self.syncs.by_work[work.index()].syncs += 1;
    }

    /// Whether the nodes go on with this kind when they have no work. `rest` is the length of the rest, if the run has one.
    fn is_periodic(&self, counts: &Counts, rest: Option<Nanos>, ending: Ending) -> bool {
        let is_declared_silent = self.is_quiescent && !counts.is_heartbeat;
        match rest {
            None => !is_declared_silent,
            Some(_) if ending.is_quiet => false,
            // After a loss, a slow timer may still be repairing it.
            Some(_) if is_declared_silent => {
                ending.has_disconnected_node
                    || self.rest.is_in_second_half(counts.last_at) && (ending.is_busy || !ending.has_lost_messages)
            }
            Some(length) => counts.longest_age >= length.div_ceil(2),
        }
    }

    /// For each kind, and then for the forced writes, whether it [is periodic](Self::is_periodic).
    pub(super) fn periodic_kinds(&self, ending: Ending) -> Vec<bool> {
        let rest = self.rest.length(ending);
        self.kinds.iter().chain([&self.syncs]).map(|counts| self.is_periodic(counts, rest, ending)).collect()
    }

    /// Also returns whether the nodes were still working at the end.
    pub(super) fn split(&self, ending: Ending, periodic_kinds: &[bool]) -> (TrafficSplit, bool) {
        assert_eq!(periodic_kinds.len(), self.kinds.len() + 1, "all runs of a protocol have the same kinds of message");
        let rest = self.rest.length(ending);
        let (rounds, length) = rest.and_then(|rest| self.rest.whole_rounds(rest)).unwrap_or_default();
        let rest_node_time = u128::from(length) * u128::from(ending.running_count);
        let slow_timers = self.rest.slow_timers(ending);
        let has_unseen_timer = slow_timers.exist && length == 0;
        let may_have_rounds = !self.is_quiescent || self.kinds.iter().any(|counts| counts.is_heartbeat);
        let mut split = TrafficSplit {
            rest_node_time,
            may_hide_rounds: rest.is_none() && !self.is_quiescent,
            misses_rounds: may_have_rounds && has_unseen_timer && rest.is_some(),
            has_unseen_timer,
            may_be_stuck: rest.is_none() && self.is_quiescent && ending.has_disconnected_node,
            ..TrafficSplit::default()
        };
        let mut is_sending = rest.is_none() || has_unseen_timer;
        for (index, counts) in self.kinds.iter().chain([&self.syncs]).enumerate() {
            let is_periodic = periodic_kinds[index];
            let has_rounds = is_periodic && (counts.is_heartbeat || !self.is_quiescent);
            // Work that makes no more progress would otherwise cost the more, the longer the run.
            let is_stuck = is_periodic && rest.is_some() && (ending.is_busy || !has_rounds);
            let is_cut = is_stuck && counts.last_at > self.rest.since();
            let [pending, for_reads, late] = if is_cut { counts.at_activity } else { counts.unrequested() };
            let for_updates = if has_rounds { pending } else { pending + late };
            let (updates, reads) = (counts.of(Work::UPDATE_REQUEST) + for_updates, counts.of(Work::READ_REQUEST) + for_reads);
            split.by_kind.push([updates.messages, reads.messages]);
            if counts.is_of_clients {
                continue;
            }
            let idle = counts.total() - updates - reads;
            split.updates += updates;
            split.reads += reads;
            split.idle += idle;
            split.unrequested += for_updates + for_reads;
            if counts.is_heartbeat {
                split.heartbeats += idle;
            }
            is_sending |= is_periodic && !counts.is_heartbeat;
            match rounds.get(index).filter(|amount| amount.messages > 0) {
                _ if !is_periodic && counts.is_heartbeat && slow_timers.exist => split.possible_rounds += idle,
                _ if !is_periodic && !self.is_quiescent && slow_timers.have_sent => {
                    split.possible_rounds += idle + late;
                    split.possible_rounds_as_work += late;
                }
                _ if !is_periodic => {}
                Some(amount) => split.at_rest += *amount,
                None if counts.is_heartbeat || !has_rounds => {
                    let period = counts.longest_silence.max(ending.at.since(counts.last_at));
                    split.unobserved.always_idle += idle;
                    split.unobserved.one_round += idle.share(period, ending.at.0);
                }
                None => {
                    split.unobserved.early += counts.of(Work::IDLE) + counts.of(Work::MAINTENANCE);
                    split.unobserved.late += counts.of(Work::LATE);
                    split.unobserved.unrequested += counts.of(Work::PENDING_UPDATE) + counts.of(Work::PENDING_READ);
                }
            }
        }
        split.by_kind.pop();
        (split, ending.is_busy && is_sending)
    }
}
