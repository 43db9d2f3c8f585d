//! The timers of a node. A class arms any number of them, each with any value, and the engine has [`SLOTS`] for them.
//!
//! The first names of a run have the same slot on all nodes, because the digest of a run has the slots. Other timers take a free
//! slot. If there is none, they wait in a queue, whose head has the last slot.

use crate::node::Ctx;
use crate::value::Value;
use quorate_engine::collections::ChunkMap;
use quorate_engine::time::Nanos;
use quorate_engine::timers::TimerSlot;
use quorate_engine::trace::{Trace, TraceEventKind};
use quorate_engine::{NodeId, Time, Timer};
use std::collections::VecDeque;
use std::fmt::{self, Debug, Formatter};

pub(crate) const SLOTS: usize = 64;
const QUEUE: Slot = Slot(SLOTS - 1);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Slot(usize);

impl Timer for Slot {
    type Slots = [TimerSlot; SLOTS];

    fn index(self) -> usize {
        self.0
    }

    fn from_index(index: usize) -> Slot {
        Slot(index)
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Payload {
    /// The same for values that are equal in Python.
    pub(crate) key: u64,
    pub(crate) value: Value,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Place {
    /// With the deadline on the node's clock, and a number that breaks ties.
    Queued(Nanos, u64),
    At(Slot),
}

#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct Timers {
    armed: ChunkMap<Place, Payload>,
    places: ChunkMap<u64, Place>,
    queued_count: u64,
}

impl Timers {
    pub(crate) fn set(&mut self, ctx: &mut Ctx<'_>, timer: Payload, low: Nanos, high: Nanos) {
        let session = ctx.options();
        let own = session.timers.borrow_mut().slot_of(&timer.value);
        let former = self.remove(ctx, timer.key);
        let candidates = own.filter(|own| *own != QUEUE || low == high && !session.is_search());
        let mut candidates = former.into_iter().chain(candidates).chain((0..QUEUE.0).rev().map(Slot));
        let place = match candidates.find(|slot| !self.armed.contains_key(&Place::At(*slot))).filter(|slot| *slot != QUEUE) {
            Some(slot) => {
                session.timers.borrow_mut().label(ctx.node(), slot, &timer.value);
                ctx.set_timer_within(slot, low, high);
                Place::At(slot)
            }
            None if session.is_search() => session.refuse(&format!("a search allows {} armed timers on a node", QUEUE.0)),
            None => {
                let delay = low + if low < high { ctx.choose(high - low + 1) } else { 0 };
                self.queued_count += 1;
                Place::Queued(ctx.monotonic_clock().saturating_add(delay), self.queued_count)
            }
        };
        self.places.insert(timer.key, place);
        self.armed.insert(place, timer);
        if matches!(place, Place::Queued(..)) {
            self.arm_queue(ctx);
        }
    }

    pub(crate) fn cancel(&mut self, ctx: &mut Ctx<'_>, timer: &Payload) {
        ctx.options().timers.borrow_mut().slot_of(&timer.value);
        self.remove(ctx, timer.key).into_iter().for_each(|slot| ctx.cancel_timer(slot));
    }

    /// Disarms the timer that is due in this slot, and returns its value.
    pub(crate) fn fire(&mut self, ctx: &mut Ctx<'_>, slot: Slot) -> Option<Value> {
        let timer = if slot == QUEUE { self.head()?.1 } else { self.armed.get(&Place::At(slot))? }.clone();
        ctx.options().timers.borrow_mut().note_fired(ctx.true_time(), ctx.node(), slot, &timer.value);
        self.remove(ctx, timer.key);
        Some(timer.value)
    }

    /// Returns the slot that the timer had to itself.
    fn remove(&mut self, ctx: &mut Ctx<'_>, key: u64) -> Option<Slot> {
        let place = self.places.remove(&key)?;
        self.armed.remove(&place);
        match place {
            Place::At(slot) => return Some(slot),
            Place::Queued(..) => self.arm_queue(ctx),
        }
        None
    }

    fn head(&self) -> Option<(Nanos, &Payload)> {
        let (Place::Queued(deadline, _), timer) = self.armed.iter().next()? else { return None };
        Some((*deadline, timer))
    }

    fn arm_queue(&self, ctx: &mut Ctx<'_>) {
        let Some((deadline, timer)) = self.head() else { return ctx.cancel_timer(QUEUE) };
        ctx.options().timers.borrow_mut().label(ctx.node(), QUEUE, &timer.value);
        let delay = deadline.saturating_sub(ctx.monotonic_clock());
        ctx.set_timer(QUEUE, delay);
    }
}

/// What the slots of a run stand for.
#[derive(Default)]
pub(crate) struct TimerNames {
    /// The names that have a slot of their own, in the order of their first use.
    owners: Vec<Value>,
    /// The other timers that were armed last.
    guests: ChunkMap<(NodeId, Slot), Value>,
    /// In a traced run, the timers that have fired since the first guest was armed.
    fired: Option<ChunkMap<(Time, NodeId, Slot), VecDeque<Name>>>,
    has_had_guests: bool,
}

impl TimerNames {
    fn slot_of(&mut self, timer: &Value) -> Option<Slot> {
        let known = self.owners.iter().position(|owner| owner == timer);
        let is_new = known.is_none() && matches!(timer, Value::Text(_)) && self.owners.len() < SLOTS;
        self.owners.extend(is_new.then(|| timer.clone()));
        known.or_else(|| is_new.then(|| self.owners.len() - 1)).map(Slot)
    }

    fn label(&mut self, node: NodeId, slot: Slot, timer: &Value) {
        if self.owners.get(slot.0) == Some(timer) {
            self.guests.remove(&(node, slot));
        } else {
            self.guests.insert((node, slot), timer.clone());
            self.has_had_guests = true;
        }
    }

    fn note_fired(&mut self, at: Time, node: NodeId, slot: Slot, timer: &Value) {
        if let Some(fired) = self.fired.as_mut().filter(|_| self.has_had_guests) {
            fired.entry((at, node, slot)).or_default().push_back(Name::of(timer));
        }
    }

    pub(crate) fn armed(&self, node: NodeId, index: usize) -> String {
        self.guests.get(&(node, Slot(index))).or(self.owners.get(index)).map(|timer| Name::of(timer).0).unwrap_or_default()
    }

    pub(crate) fn begin_trace(&mut self) {
        self.fired = Some(ChunkMap::new());
    }

    pub(crate) fn write_into(self, trace: &mut Trace) {
        let (mut names, mut fired) = (Vec::from_iter(self.owners.iter().map(Name::of)), self.fired.unwrap_or_default());
        names.resize_with(SLOTS, Name::default);
        for event in trace.events.iter_mut().rev() {
            if let TraceEventKind::Timer(index) = &mut event.kind
                && let Some(name) = fired.get_mut(&(event.at, event.node, Slot(*index as usize))).and_then(VecDeque::pop_back)
                && name != names[*index as usize]
            {
                *index = names.len() as u32;
                names.push(name);
            }
        }
        trace.set_timer_names(names);
    }
}

/// Traces show the `Debug` text of a timer.
#[derive(Default, PartialEq)]
struct Name(String);

impl Name {
    fn of(timer: &Value) -> Name {
        Name(timer.as_text().unwrap_or_else(|| format!("{timer:?}")))
    }
}

impl Debug for Name {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
