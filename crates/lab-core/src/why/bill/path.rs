//! Finds a critical path by walking back through the wait graph.
//!
//! While the steps work for the operation, each is an item. A step of other work, such as a timer or the acknowledgement of an
//! earlier batch, means that the operation had been waiting at some node. The walk then looks for its latest *visit* to a node of
//! that chain, and continues there. An update visits a replica when the replica gains it.

use quorate_engine::outcome::OperationOutcome;
use quorate_engine::wait_causes::Delay;
use quorate_engine::waits::{Awaited, MessageName, Step, StepId, WaitGraph};
use quorate_engine::{Nanos, NodeId, OpId, Time, UpdateId};

/// The steps of other work that one wait follows. Without a limit, each operation in a queue would follow all those before it.
const DETOUR_STEPS_MAX: usize = 128;

/// A part of a critical path.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Item {
    pub(super) from: Time,
    pub(super) until: Time,
    pub(super) node: NodeId,
    pub(super) delay: Delay,
    pub(super) awaited: Awaited,
    /// The step that ends the item.
    pub(super) step: StepId,
    /// Another operation, whose work this is, or which is ahead in a batch, a lock or a queue.
    pub(super) other_operation: Option<OpId>,
}

impl Item {
    pub(super) fn duration(&self) -> Nanos {
        self.until.since(self.from)
    }
}

/// What a path follows.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Followed {
    Operation(OpId),
    /// `None` stands for any change of state.
    Update(Option<UpdateId>),
    /// Only the immediate causes.
    Causes,
}

/// The items from the time `start` to the step `end`, in order and without gaps.
pub(super) fn critical_path(
    graph: &WaitGraph,
    operations: &[OperationOutcome],
    followed: Followed,
    start: Time,
    end: StepId,
) -> Vec<Item> {
    let mut walk = Walk { graph, operations, followed, start, items: Vec::new(), departure: None };
    let mut position = Position { id: end, successor: end + 1 };
    while graph.step(position.id).at > start {
        position = walk.step_back(position);
    }
    walk.items.reverse();
    walk.items
}

#[derive(Clone, Copy)]
struct Position {
    id: StepId,
    /// The step from which the walk came. Only earlier steps can be on the rest of the path.
    successor: StepId,
}

impl Position {
    fn at(id: StepId) -> Position {
        Position { id, successor: id + 1 }
    }
}

struct Walk<'a> {
    graph: &'a WaitGraph,
    operations: &'a [OperationOutcome],
    followed: Followed,
    start: Time,
    /// The latest first.
    items: Vec<Item>,
    /// The send or the request for a forced write with which the path goes on from the current node.
    departure: Option<StepId>,
}

impl Walk<'_> {
    fn step_back(&mut self, position: Position) -> Position {
        if let Some(hold) = self.hold_ended_by(position) {
            let item = self.item(hold, self.begin_of(hold));
            self.add(Item { other_operation: self.sole_other_operation(position.id), ..item });
            return self.before(hold);
        }
        if self.is_own(position.id) {
            return self.follow(position.id);
        }
        self.detour(position)
    }

    fn follow(&mut self, id: StepId) -> Position {
        let step = self.graph.step(id);
        if step.delay == Delay::None && step.awaited != Awaited::Nothing {
            self.departure = Some(id);
        }
        self.add(self.item(id, self.begin_of(id)));
        self.before(id)
    }

    /// The wait that the protocol has named and this handler ends. An operation that only needed its own messages to get a lock
    /// has waited for those instead.
    fn hold_ended_by(&self, position: Position) -> Option<StepId> {
        let step = self.graph.step(position.id);
        if !step.is_handler || self.is_own(position.id) && !step.owners.are_uncertain {
            return None;
        }
        let in_handler = self.visits(position).take_while(|visit| *visit > position.id);
        let is_hold =
            |step: &Step| matches!((step.delay, step.awaited), (Delay::Lock | Delay::Queue, _) | (_, Awaited::Timeout(_)));
        let mut holds = in_handler.filter(|visit| is_hold(self.graph.step(*visit)));
        holds.find(|hold| self.begin_of(*hold) < step.at)
    }

    /// Bills the time since the last visit that can have led to this step of other work, and returns that visit.
    fn detour(&mut self, first: Position) -> Position {
        let mut chain: Vec<StepId> = Vec::new();
        // The latest visit, and the index of the earliest step of the chain at its node.
        let mut found: Option<(StepId, usize)> = None;
        let mut position = first;
        let mut is_local = true;
        loop {
            let step = self.graph.step(position.id);
            if self.is_own(position.id) || step.is_handler && self.hold_ended_by(position).is_some() {
                return self.follow_all(&chain, position);
            }
            let visit = if step.is_handler || step.delay == Delay::Timer { self.visits(position).next() } else { None };
            if let Some(visit) = visit {
                if is_local
                    && visit < position.id
                    && let Some(delay) = self.turn_given_by(position.id)
                {
                    let since = self.ready_since(position).unwrap_or(visit);
                    return self.wait(&chain, position.id, delay, since);
                }
                if found.is_none_or(|(latest, _)| visit >= latest) {
                    found = Some((visit, chain.len()));
                }
                if let Some((latest, _)) = found.filter(|_| step.delay == Delay::Timer) {
                    // An update cannot leave a replica before it arrives. An operation's visit elsewhere may have been in vain.
                    let ready = if matches!(self.followed, Followed::Update(_)) { latest } else { visit };
                    let since = self.earlier_send(position).filter(|_| is_local).unwrap_or(ready);
                    return self.wait(&chain, position.id, Delay::Timer, since);
                }
            }
            // Whatever started the preceding write says nothing about the record that the operation needed.
            if let (Followed::Operation(_), Some((visit, _))) = (self.followed, found)
                && self.graph.grouped_writes.contains(&position.id)
            {
                return self.wait(&chain, position.id, Delay::OtherWork, visit);
            }
            is_local &= !matches!(step.awaited, Awaited::Message { .. });
            chain.push(position.id);
            position = self.before(position.id);
            let floor = found.map_or(self.start, |(visit, _)| self.graph.step(visit).at.max(self.start));
            let is_complete = self.graph.step(position.id).at <= floor;
            if is_complete || chain.len() == DETOUR_STEPS_MAX {
                let Some((visit, index)) = found else { return self.follow_all(&chain, position) };
                return self.end_detour(&chain, index, visit, is_complete);
            }
        }
    }

    /// The step `chain[index]` has ended the wait since `visit`. `is_complete` says whether the chain reaches back that far.
    fn end_detour(&mut self, chain: &[StepId], index: usize, visit: StepId, is_complete: bool) -> Position {
        let is_message = matches!(self.graph.step(chain[index]).awaited, Awaited::Message { .. });
        // Another operation may only pass on the result of an election or a retransmission, for which both have waited.
        let has_timer = chain[index..].iter().any(|id| self.graph.step(*id).delay == Delay::Timer);
        if is_message && (!is_complete || !has_timer && self.other_operation(chain[index]).is_some()) {
            return self.wait(&chain[..index], chain[index], Delay::OtherMessage, visit);
        }
        let floor = self.graph.step(visit).at;
        for id in chain {
            self.add(self.item(*id, self.begin_of(*id).max(floor)));
        }
        self.departure = None;
        if is_complete { Position::at(visit) } else { self.before(chain[chain.len() - 1]) }
    }

    fn follow_all(&mut self, chain: &[StepId], next: Position) -> Position {
        chain.iter().for_each(|id| _ = self.follow(*id));
        next
    }

    /// Adds the steps of `chain`, and before them one item from the step `since` to the step `end`.
    fn wait(&mut self, chain: &[StepId], end: StepId, delay: Delay, since: StepId) -> Position {
        let next = self.follow_all(chain, Position::at(since));
        // The work that ends a wait need not be the reason for it.
        let other_operation = self.other_operation(end).filter(|_| delay == Delay::Batch);
        self.add(Item { delay, other_operation, ..self.item(end, self.graph.step(since).at) });
        next
    }

    /// The kind of wait, if this handler finishes earlier work and so lets the operation leave, alone or in the next batch.
    fn turn_given_by(&self, id: StepId) -> Option<Delay> {
        let Followed::Operation(_) = self.followed else { return None };
        let (step, departure) = (self.graph.step(id), self.graph.step(self.departure?));
        let is_earlier_work = !step.owners.are_uncertain && !self.graph.operations(step.owners).is_empty();
        let is_batched = match (step.awaited, departure.awaited) {
            (Awaited::ForcedWrite, Awaited::ForcedWrite) => true,
            (Awaited::Message { name: MessageName::Request, .. }, Awaited::ForcedWrite) => false,
            (Awaited::Message { .. }, Awaited::ForcedWrite) => is_earlier_work && !self.graph.batched_kinds.is_empty(),
            (Awaited::Message { .. }, Awaited::Message { name, .. }) if self.first_send(departure, name).is_some() => {
                is_earlier_work && self.graph.batched_kinds.contains(&name)
            }
            _ => return None,
        };
        if is_batched { Some(Delay::Batch) } else { self.other_operation(id).map(|_| Delay::OtherMessage) }
    }

    /// Since when the operation could have left. A forced write that ended during the wait has not delayed a message.
    fn ready_since(&self, position: Position) -> Option<StepId> {
        let is_write = |id: &StepId| self.graph.step(*id).awaited == Awaited::ForcedWrite;
        self.departure.filter(|departure| !is_write(departure))?;
        self.earlier_send(position).or_else(|| self.visits(position).find(|visit| !is_write(visit)))
    }

    /// If the departure repeats a message, perhaps to another peer, the first such message.
    fn earlier_send(&self, position: Position) -> Option<StepId> {
        let departure = self.graph.step(self.departure?);
        let Awaited::Message { name, .. } = departure.awaited else { return None };
        let step = self.graph.step(position.id);
        self.first_send(departure, name).filter(|first| departure.node == step.node && self.graph.step(*first).at < step.at)
    }

    fn first_send(&self, departure: &Step, name: MessageName) -> Option<StepId> {
        let Followed::Operation(operation) = self.followed else { return None };
        self.graph.first_sends.get(&(operation, departure.node, name)).copied()
    }

    /// The visits to the step's node up to the step, the latest first.
    fn visits(&self, Position { id, successor }: Position) -> impl Iterator<Item = StepId> {
        let step = self.graph.step(id);
        let visits = match self.followed {
            Followed::Operation(operation) => self.graph.visits.get(&(operation, step.node)),
            Followed::Update(update) => self.graph.gains.get(&(update, step.node)),
            Followed::Causes => None,
        };
        let visits = visits.map_or(&[][..], Vec::as_slice);
        let count = visits.partition_point(|visit| *visit < successor && self.graph.step(*visit).at <= step.at);
        visits[..count].iter().rev().copied()
    }

    fn is_own(&self, id: StepId) -> bool {
        match self.followed {
            Followed::Operation(operation) => self.graph.operations(self.graph.step(id).owners).binary_search(&operation).is_ok(),
            Followed::Update(_) => self.visits(Position::at(id)).next() == Some(id),
            Followed::Causes => true,
        }
    }

    /// A concurrent operation for which the step works instead.
    fn other_operation(&self, id: StepId) -> Option<OpId> {
        let step = self.graph.step(id);
        let other = *self.graph.operations(step.owners).last()?;
        let is_concurrent = self.operations.get(other.index())?.ended().is_none_or(|ended| ended >= self.start);
        let is_other = matches!(self.followed, Followed::Operation(_)) && !self.is_own(id) && !step.owners.are_uncertain;
        (is_other && is_concurrent || step.delay == Delay::UntilInvocation).then_some(other)
    }

    /// Work for several operations is not blamed on one of them.
    fn sole_other_operation(&self, id: StepId) -> Option<OpId> {
        self.other_operation(id).filter(|_| self.graph.operations(self.graph.step(id).owners).len() == 1)
    }

    fn before(&self, id: StepId) -> Position {
        Position { id: self.graph.step(id).previous, successor: id }
    }

    fn begin_of(&self, id: StepId) -> Time {
        self.graph.step(self.graph.step(id).previous).at
    }

    fn item(&self, id: StepId, from: Time) -> Item {
        let Step { at: until, node, delay, awaited, .. } = *self.graph.step(id);
        Item { from: from.max(self.start), until, node, delay, awaited, step: id, other_operation: self.sole_other_operation(id) }
    }

    /// A paused host neither works nor advances its queue, so pauses are cut out of such items.
    fn add(&mut self, mut item: Item) {
        let pauses = self
            .graph
            .pauses
            .get(&item.node)
            .filter(|_| matches!(item.delay, Delay::HostQueue | Delay::Processing | Delay::SendQueue | Delay::Sending));
        let (pauses, from) = (pauses.map_or(&[][..], Vec::as_slice), item.from);
        let earlier = &pauses[..pauses.partition_point(|(paused, _)| *paused < item.until)];
        for (paused, resumed) in earlier.iter().rev().take_while(|(_, resumed)| *resumed > from) {
            let (paused, resumed) = (from.max(*paused), item.until.min(*resumed));
            self.push(Item { from: resumed, ..item });
            self.push(Item { from: paused, until: resumed, delay: Delay::Paused, ..item });
            item.until = paused;
        }
        self.push(item);
    }

    /// Joins the periods of a timer, and the slices of a program's work.
    fn push(&mut self, item: Item) {
        let repeats = matches!(item.delay, Delay::Timer | Delay::Processing | Delay::Batch);
        match self.items.last_mut() {
            _ if item.from >= item.until => {}
            Some(later) if repeats && (later.node, later.delay, later.awaited) == (item.node, item.delay, item.awaited) => {
                later.from = item.from;
            }
            _ => self.items.push(item),
        }
    }
}
