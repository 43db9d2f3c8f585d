//! Answers [`Query::Spread`], [`Query::CatchUp`] and [`Query::Arrivals`]. They look at the replicas only at the end of an instant, so the order of
//! simultaneous events does not matter: if all nodes crash at once, the last of them was never the only live replica.

use super::blur::{Blur, Bounds, Unseen, first_after, is_blurred};
use super::first_arrivals::FirstArrivals;
use super::holdings::{Change, CutOff, HolderCounts, Holdings};
use super::overwrites::Overwrites;
use super::recent_spreads::SpreadStep;
use crate::base::collections::{ChunkMap, ChunkSet};
use crate::base::id::{NodeId, NodeSet, OpId};
use crate::base::time::Time;
use crate::config::event_queries::Query;
use crate::measure::events::{EventValues, WaitEnd};
use crate::measure::outcome::OperationOutcome;
use std::ops::Range;

/// The watchers of the headline measures have these in place of the index of a query.
const HEADLINE_SPREAD: usize = usize::MAX - 1;
pub(super) const HEADLINE_CATCH_UP: usize = usize::MAX;

/// Each overwrite takes time in proportion to the nodes. Unless a query needs the result, a run may spend this many steps, and
/// so many more for each input, which keeps its time linear in the simulated work.
const FREE_STEPS: u64 = 1 << 20;
const STEPS_PER_INPUT: u64 = 64;

/// An update is named by its index in the order of acceptance.
#[derive(Clone, Copy, Debug)]
pub(super) enum Input {
    Accepted(OpId, u32),
    Applied(NodeId, u32),
    Replaced {
        old: u32,
        new: u32,
    },
    Published(NodeId, u64),
    Joined(NodeId),
    Left(NodeId),
    Connected(NodeId, bool),
    /// An event has started a catch-up for the query with this index.
    CatchUp(usize),
}

/// The times from the request of each update to its last replica, and from each repair until the replicas had caught up.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct HeadlineWaits {
    pub propagation: EventValues,
    pub catch_up: EventValues,
    pub unseen: Unseen,
}

/// The number of operations that were acknowledged before that of an update, and the update.
type Acknowledgement = (u32, u32);

#[derive(Clone, Debug)]
pub(super) struct Arrivals {
    now: Time,
    /// When a replica last had a new digest.
    published_at: Time,
    holdings: Holdings,
    /// When each update began.
    starts: Vec<Time>,
    /// The operation of each update.
    operations: Vec<OpId>,
    /// Until [`Arrivals::close`], those of retired updates are in `retired`.
    acknowledged: ChunkSet<Acknowledgement>,
    retired: Vec<Acknowledgement>,
    /// Whether a replica has joined, left, or changed its connection in this instant.
    has_regrouped: bool,
    acknowledged_operation_count: u32,
    /// The acknowledged operations that have no update so far, each with its position and time.
    without_update: ChunkMap<OpId, (u32, Time)>,
    watchers: Vec<Watcher>,
    first_arrivals: Vec<FirstArrivals>,
    steps_max: u64,
    pub(super) keeps_headline_waits: bool,
    /// `None` if the replicas report the updates that they get.
    pub(super) blur: Option<Blur>,
    pub(super) overwrites: Overwrites,
    node_count: u32,
}

/// The state of one query.
#[derive(Clone, Debug)]
struct Watcher {
    query_index: usize,
    /// `None` if the counts of [`Holdings`] serve: the goal is that all replicas hold an update.
    own: Option<OwnCounts>,
    goal: Goal,
}

#[derive(Clone, Debug)]
struct OwnCounts {
    replicas: NodeSet,
    counts: HolderCounts,
}

#[derive(Clone, Debug)]
enum Goal {
    Spread(Spread),
    CatchUp(CatchUp),
}

#[derive(Clone, Debug, Default)]
struct Spread {
    share: (u64, u64),
    period: Range<Time>,
    is_since_request: bool,
    /// When each update first had enough holders.
    ends: Vec<Option<Time>>,
}

#[derive(Clone, Debug, Default)]
struct CatchUp {
    /// The start of each catch-up, and the number of operations acknowledged by then.
    starts: Vec<(Time, u32)>,
    /// A catch-up needs all that the earlier ones need, so they end in order.
    ends: Vec<Time>,
    /// All live replicas hold the updates before this one.
    verified_until: Acknowledgement,
}

impl Arrivals {
    /// `None` if nothing asks about updates.
    pub(super) fn new(queries: &[Query], measures_headlines: bool, nodes: u32, compares_states: bool) -> Option<Arrivals> {
        let mut watchers: Vec<_> =
            queries.iter().enumerate().filter_map(|(index, query)| Watcher::of_query(index, query, nodes)).collect();
        let first_arrivals: Vec<_> =
            queries.iter().enumerate().filter_map(|(index, query)| FirstArrivals::of_query(index, query, nodes)).collect();
        let steps_max = if watchers.is_empty() && first_arrivals.is_empty() { FREE_STEPS } else { u64::MAX };
        if measures_headlines {
            let spread = Spread { share: (1, 1), period: Time::ZERO..Time::NEVER, is_since_request: true, ..Spread::default() };
            watchers.push(Watcher::new(HEADLINE_SPREAD, None, Goal::Spread(spread), nodes));
            watchers.push(Watcher::new(HEADLINE_CATCH_UP, None, Goal::CatchUp(CatchUp::default()), nodes));
        }
        let logs_changes = watchers.iter().any(|watcher| watcher.own.is_some()) || !first_arrivals.is_empty();
        (logs_changes || !watchers.is_empty()).then(|| Arrivals {
            now: Time::ZERO,
            published_at: Time::ZERO,
            holdings: Holdings::new(nodes as usize, compares_states, logs_changes),
            starts: Vec::new(),
            operations: Vec::new(),
            acknowledged: ChunkSet::new(),
            retired: Vec::new(),
            has_regrouped: false,
            acknowledged_operation_count: 0,
            without_update: ChunkMap::new(),
            watchers,
            first_arrivals,
            steps_max,
            keeps_headline_waits: false,
            blur: compares_states.then(Blur::default),
            overwrites: Overwrites::default(),
            node_count: nodes,
        })
    }

    #[cfg(test)]
    pub(super) fn step_count(&self) -> u64 {
        self.holdings.step_count
    }

    #[inline]
    pub(super) fn is_too_expensive(&self) -> bool {
        self.holdings.step_count > self.steps_max
    }

    #[inline]
    pub(super) fn add(&mut self, now: Time, input: Input) {
        self.steps_max = self.steps_max.saturating_add(STEPS_PER_INPUT);
        self.advance(now);
        match input {
            Input::Accepted(operation, update) if update as usize == self.starts.len() => self.add_update(operation, update),
            Input::Accepted(..) => {}
            Input::Applied(node, update) => self.holdings.apply(node, update),
            Input::Replaced { old, new } => {
                if self.holdings.is_retired(new) && !self.holdings.is_retired(old) {
                    self.revive_all();
                }
                self.holdings.replace(old, new);
            }
            Input::Published(node, digest) => {
                self.published_at = now;
                self.blur.iter_mut().for_each(|blur| blur.change_count += 1);
                self.holdings.set_digest(node, Some(digest));
            }
            Input::Joined(node) => {
                self.holdings.join(node);
                self.note_live_count();
            }
            Input::Left(node) => {
                self.holdings.leave(node);
                self.note_live_count();
            }
            Input::Connected(node, is_connected) => {
                self.holdings.set_connected(node, is_connected);
                self.has_regrouped = true;
            }
            Input::CatchUp(query_index) => self.start_catch_up(query_index),
        }
        self.count_changes();
    }

    fn note_live_count(&mut self) {
        self.has_regrouped = true;
        if self.blur.is_some() {
            self.overwrites.note_live_count(self.now, self.holdings.counts.live_count);
        }
    }

    /// Ends the last instant, and dates back the updates that were seen to be overwritten.
    fn close(&mut self) {
        self.advance(Time::NEVER);
        self.acknowledged.extend(self.retired.drain(..));
        for watcher in self.watchers.iter_mut().filter(|watcher| watcher.own.is_none() && self.blur.is_some()) {
            let Goal::Spread(spread) = &mut watcher.goal else { continue };
            for (update, end) in (0..).zip(&mut spread.ends) {
                *end = end.map(|end| self.overwrites.first_held(update, end, &self.starts, self.node_count).unwrap_or(end));
            }
        }
    }

    fn start_catch_up(&mut self, query_index: usize) {
        let watcher = self.watchers.iter_mut().find(|watcher| watcher.query_index == query_index);
        let Some(Watcher { goal: Goal::CatchUp(catch_up), .. }) = watcher else {
            unreachable!("query {query_index} is no catch-up")
        };
        catch_up.starts.pop_if(|(start, _)| *start == self.now);
        catch_up.starts.push((self.now, self.acknowledged_operation_count));
    }

    pub(super) fn acknowledge(&mut self, now: Time, operation: OpId, updates: impl Iterator<Item = u32>) {
        let position = self.acknowledged_operation_count;
        self.acknowledged_operation_count += 1;
        let mut has_update = false;
        for update in updates {
            has_update = true;
            match self.holdings.is_retired(update) {
                true => self.retired.push((position, update)),
                false => _ = self.acknowledged.insert((position, update)),
            }
            self.first_arrivals.iter_mut().for_each(|arrivals| arrivals.acknowledge(update));
        }
        if !has_update {
            self.without_update.insert(operation, (position, now));
        }
    }

    /// Tells when the operation of the update that has just begun was requested.
    #[inline]
    pub(super) fn date_request(&mut self, update: u32, requested_at: Time) {
        self.first_arrivals.iter_mut().for_each(|arrivals| arrivals.date_request(update, requested_at));
    }

    /// The curves of the last updates, oldest first.
    pub(super) fn take_recent_spreads(&mut self) -> Vec<Vec<SpreadStep>> {
        self.close();
        self.holdings.recent_spreads.take_curves()
    }

    /// Fills in the answers to the queries about updates.
    pub(super) fn finish(&mut self, answers: &mut [EventValues], operations: &[OperationOutcome], end: Time) {
        self.close();
        for arrivals in &mut self.first_arrivals {
            answers[arrivals.query_index] = arrivals.finish(end, &self.holdings);
        }
        for watcher in &self.watchers {
            if let Some(answer) = answers.get_mut(watcher.query_index) {
                self.answer(watcher, answer, operations);
            }
        }
    }

    pub(super) fn finish_headlines(&mut self, operations: &[OperationOutcome], end: Time) -> HeadlineWaits {
        self.close();
        // The states are equal only because all have forgotten the updates.
        if self.blur.is_some() && self.starts.first().is_some_and(|first| *first > self.published_at) {
            let headline = self.watchers.iter_mut().find(|watcher| watcher.query_index == HEADLINE_SPREAD);
            if let Some(Watcher { goal: Goal::Spread(spread), .. }) = headline {
                spread.ends.fill(None);
            }
        }
        let watchers = self.watchers.last_chunk::<2>().expect("the run measures the headlines");
        let [propagation, catch_up] = watchers.each_ref().map(|watcher| {
            let mut answer = EventValues::default();
            answer.waits = self.keeps_headline_waits.then(Vec::new);
            if !self.starts.is_empty() {
                self.answer(watcher, &mut answer, operations);
            }
            answer
        });
        let unseen = match (&self.blur, watchers.each_ref().map(|watcher| &watcher.goal)) {
            (Some(blur), _) if !blur.has_sighting && blur.is_misled(self.starts.len()) => Unseen::ALL,
            (Some(blur), [Goal::Spread(spread), Goal::CatchUp(catch_up)]) => self.find_unseen(blur, spread, catch_up, end),
            _ => Unseen::default(),
        };
        HeadlineWaits { propagation, catch_up, unseen }
    }

    /// Until the next update begins, equal states tell the truth. Nor can an update arrive before any transfer, or a repair.
    fn find_unseen(&self, blur: &Blur, spread: &Spread, catch_up: &CatchUp, end: Time) -> Unseen {
        let repairs = Vec::from_iter(catch_up.starts.iter().map(|(at, _)| *at));
        let bounds = |start: Time, until: Time, earliest: Time| [until.since(start), earliest.min(until).since(start)];
        let of_update = |(_, update): &Acknowledgement| {
            let (start, until) = (self.starts[*update as usize], spread.ends[*update as usize]);
            let is_compared = until.map_or(!blur.has_sighting, |until| blur.compared.contains(&(*update, until)));
            let until = until.unwrap_or(end);
            let next_update = self.starts.get(*update as usize + 1).copied().filter(|_| is_compared).unwrap_or(until);
            let repair = repairs[..repairs.partition_point(|at| *at <= until)].last().copied().unwrap_or(start);
            bounds(start, until, next_update.max(repair).max(first_after(&blur.transfers, start)))
        };
        let of_repair = |(index, start): (usize, &Time)| {
            let until = catch_up.ends.get(index).copied().unwrap_or(end);
            bounds(*start, until, first_after(&self.starts, *start).max(first_after(&blur.transfers, *start)))
        };
        let spreads: Vec<Bounds> = self.acknowledged.iter().map(of_update).collect();
        let catch_ups: Vec<Bounds> = repairs.iter().enumerate().map(of_repair).collect();
        Unseen {
            median: is_blurred(&spreads, |count| count.div_ceil(2)),
            longest: is_blurred(&spreads, |count| count),
            catch_up: !blur.has_sighting && is_blurred(&catch_ups, |count| count),
        }
    }

    fn answer(&self, watcher: &Watcher, answer: &mut EventValues, operations: &[OperationOutcome]) {
        match &watcher.goal {
            Goal::Spread(spread) => {
                let invoked = |update: usize| operations.get(self.operations[update].index())?.invoked();
                let updates = self.acknowledged.iter().map(|(_, update)| *update as usize);
                for update in updates.filter(|update| spread.period.contains(&self.starts[*update])) {
                    let request = invoked(update).filter(|_| spread.is_since_request);
                    let start = request.unwrap_or(self.starts[update]);
                    answer.add_ended_by(start, spread.ends[update], WaitEnd::Replicated(Some(update)));
                }
            }
            Goal::CatchUp(catch_up) => {
                for (index, (start, _)) in catch_up.starts.iter().enumerate() {
                    answer.add_ended_by(*start, catch_up.ends.get(index).copied(), WaitEnd::Replicated(None));
                }
            }
        }
    }

    fn add_update(&mut self, operation: OpId, update: u32) {
        // A node may acknowledge an operation before any replica applies it.
        let acknowledged = self.without_update.remove(&operation);
        let start = acknowledged.map_or(self.now, |(_, at)| at);
        self.starts.push(start);
        self.first_arrivals.iter_mut().for_each(|arrivals| arrivals.add_update(start, acknowledged.is_some()));
        self.acknowledged.extend(acknowledged.map(|(position, _)| (position, update)));
        self.operations.push(operation);
        self.holdings.add_update();
        let mut has_reopened = false;
        for watcher in &mut self.watchers {
            watcher.own.iter_mut().for_each(|own| own.counts.by_update.push(0));
            match (&mut watcher.goal, acknowledged) {
                (Goal::Spread(spread), _) => spread.ends.push(None),
                (Goal::CatchUp(catch_up), Some((position, _))) => {
                    // No replica held the update, so the catch-ups since its acknowledgement have not ended after all.
                    let unaffected_count = catch_up.starts.partition_point(|(_, needed)| *needed <= position);
                    has_reopened |= catch_up.ends.len() > unaffected_count;
                    catch_up.ends.truncate(unaffected_count);
                    catch_up.verified_until = catch_up.verified_until.min((position, 0));
                }
                (Goal::CatchUp(_), None) => {}
            }
        }
        // An earlier catch-up may need a retired update, but not its replacement.
        if has_reopened {
            self.revive_all();
        }
    }

    /// Retires each update that has spread, if every catch-up that is open or to come also needs a replacement of it. A replica
    /// that holds the replacement holds the update too, so the catch-up ends at the same time without the update.
    fn retire_replaced(&mut self) {
        let goals = || self.watchers.iter().map(|watcher| &watcher.goal);
        let needed_by_all = goals().filter_map(Goal::least_needed).min().unwrap_or(u32::MAX);
        for (_, update) in self.acknowledged.range(..(needed_by_all, 0)) {
            self.holdings.retire_replaced(*update, |update| goals().all(|goal| goal.is_finished_with(update)));
        }
        let is_retired = |(_, update): &Acknowledgement| self.holdings.is_retired(*update);
        self.retired.extend(self.acknowledged.iter().copied().filter(is_retired));
        self.acknowledged.retain(|acknowledgement| !is_retired(acknowledgement));
        self.count_changes();
    }

    /// The headline's catch-up does not wait for a replacement that only cut-off replicas hold, but the connected ones may differ in
    /// what it has replaced. Only a regrouping can take an update from all connected replicas.
    #[inline(never)]
    fn review_retirements(&mut self) {
        let Holdings { counts, cut_off, .. } = &self.holdings;
        let is_split = cut_off.live_count > 0 && counts.live_count - cut_off.live_count > 1;
        let has_no_connected_holder = |update: u32| counts.by_update[update as usize] == cut_off.by_update[update as usize];
        let mut replacements = self.acknowledged.iter().filter(|(_, update)| self.holdings.stands_for_retired(*update));
        if is_split && replacements.any(|(_, update)| has_no_connected_holder(*update)) {
            self.revive_all();
        } else if !is_split && self.first_arrivals.is_empty() {
            self.retire_replaced();
        }
    }

    #[cold]
    fn revive_all(&mut self) {
        self.holdings.revive_all();
        self.acknowledged.extend(self.retired.drain(..));
        for watcher in &mut self.watchers {
            if let Goal::CatchUp(catch_up) = &mut watcher.goal {
                catch_up.verified_until = (0, 0);
            }
        }
        self.count_changes();
    }

    #[inline]
    fn count_changes(&mut self) {
        if self.holdings.changes.is_some() {
            self.count_own_changes();
        }
    }

    #[inline(never)]
    fn count_own_changes(&mut self) {
        let Some(changes) = &mut self.holdings.changes else { return };
        for (node, change) in changes.drain(..) {
            let own = self.watchers.iter_mut().filter_map(|watcher| watcher.own.as_mut());
            own.filter(|own| own.replicas.contains(node)).for_each(|own| own.counts.count(change));
            if let Change::Gained(update) = change {
                self.first_arrivals.iter_mut().for_each(|arrivals| arrivals.note_gain(node, update));
            }
        }
    }

    /// Ends the current instant if `now` is later.
    #[inline]
    fn advance(&mut self, now: Time) {
        if now != self.now {
            self.end_instant();
            self.now = now;
            self.holdings.recent_spreads.now = now;
        }
    }

    fn end_instant(&mut self) {
        match &mut self.blur {
            Some(blur) => blur.settle(self.now, self.starts.last() == Some(&self.now), &mut self.holdings),
            None => self.holdings.settle(),
        }
        self.count_changes();
        if std::mem::take(&mut self.has_regrouped) {
            self.review_retirements();
        }
        self.first_arrivals.iter_mut().for_each(|arrivals| arrivals.end_instant(self.now, &self.holdings));
        for Watcher { own, goal, query_index } in &mut self.watchers {
            let counts = own.as_ref().map_or(&self.holdings.counts, |own| &own.counts);
            match goal {
                _ if counts.live_count == 0 => {}
                Goal::Spread(spread) => spread.end_instant(self.now, counts, &self.holdings),
                Goal::CatchUp(catch_up) => {
                    let cut_off = (*query_index == HEADLINE_CATCH_UP).then_some(&self.holdings.cut_off);
                    catch_up.end_instant(self.now, counts, cut_off, &self.acknowledged);
                }
            }
            own.iter_mut().for_each(|own| own.counts.end_instant());
        }
        self.holdings.counts.end_instant();
    }
}

impl Watcher {
    fn of_query(query_index: usize, query: &Query, nodes: u32) -> Option<Watcher> {
        let (replicas, goal) = match query {
            Query::Spread { replicas, share, period, is_since_request } => (
                replicas,
                Goal::Spread(Spread {
                    share: *share,
                    period: period.clone(),
                    is_since_request: *is_since_request,
                    ..Spread::default()
                }),
            ),
            Query::CatchUp { replicas, .. } => (replicas, Goal::CatchUp(CatchUp::default())),
            _ => return None,
        };
        Some(Watcher::new(query_index, replicas.clone(), goal, nodes))
    }

    fn new(query_index: usize, replicas: Option<NodeSet>, goal: Goal, nodes: u32) -> Watcher {
        let needs_all = !matches!(&goal, Goal::Spread(spread) if spread.share.0 != spread.share.1);
        let own = (replicas.is_some() || !needs_all).then(|| {
            let replicas = replicas.unwrap_or_else(|| NodeSet::range(0, nodes));
            OwnCounts { counts: HolderCounts::new(replicas.count_below(NodeId(nodes)) as u32, needs_all), replicas }
        });
        Watcher { query_index, own, goal }
    }
}

impl Goal {
    /// The number of acknowledged operations that the earliest open catch-up needs.
    fn least_needed(&self) -> Option<u32> {
        let Goal::CatchUp(catch_up) = self else { return None };
        catch_up.starts.get(catch_up.ends.len()).map(|(_, needed)| *needed)
    }

    fn is_finished_with(&self, update: u32) -> bool {
        match self {
            Goal::Spread(spread) => spread.ends[update as usize].is_some(),
            Goal::CatchUp(_) => true,
        }
    }
}

impl Spread {
    #[inline]
    fn end_instant(&mut self, now: Time, counts: &HolderCounts, holdings: &Holdings) {
        if counts.gained.is_empty() && !counts.has_shrunk {
            return;
        }
        let live_count = counts.live_count;
        let needed = match self.share {
            (1, 1) => live_count,
            (part, whole) => (u128::from(live_count) * u128::from(part)).div_ceil(whole.into()) as u32,
        };
        let mut end_if_spread = |update: u32| {
            if counts.by_update[update as usize] >= needed {
                self.ends[update as usize].get_or_insert(now);
            }
        };
        counts.gained.iter().copied().for_each(&mut end_if_spread);
        // A replica that has left may have been the last to lack any update.
        if counts.has_shrunk {
            holdings.unretired_updates().for_each(end_if_spread);
        }
    }
}

impl CatchUp {
    /// The catch-up waits neither for the replicas of `cut_off`, nor for the updates that only they hold.
    #[inline]
    fn end_instant(
        &mut self,
        now: Time,
        counts: &HolderCounts,
        cut_off: Option<&CutOff>,
        acknowledged: &ChunkSet<Acknowledgement>,
    ) {
        let is_lacking = |(_, update): &&Acknowledgement| {
            let (live_apart, apart) = cut_off.map_or((0, 0), |cut_off| (cut_off.live_count, cut_off.by_update[*update as usize]));
            let holders = counts.by_update[*update as usize] - apart;
            holders < counts.live_count - live_apart && (holders > 0 || apart == 0)
        };
        if counts.has_grown {
            self.verified_until = (0, 0);
        }
        while let Some(&(_, needed)) = self.starts.get(self.ends.len()) {
            let mut unverified = acknowledged.range(self.verified_until..).take_while(|(position, _)| *position < needed);
            if let Some(lacking) = unverified.find(is_lacking) {
                self.verified_until = *lacking;
                return;
            }
            self.verified_until = (needed, 0);
            self.ends.push(now);
        }
    }
}
