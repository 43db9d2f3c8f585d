//! The parts of which states consist. Each distinct part is stored once, and a state lists the ids of its parts.
//!
//! A part has two hashes. Its *key* covers all that a transition may depend on, and decides the id. Its *fingerprint* covers what
//! makes states different for the search; the fingerprint of a state is the sum of those of its parts.

use super::moments::Watched;
use super::step::SearchWorld;
use super::witness::{InputDigest, Witness};
use crate::base::chain::Chain;
use crate::base::collections::{ChunkMap, ChunkSet, HashMap};
use crate::base::erased_values::{ErasedMessage, ErasedValue};
use crate::base::id::{NodeId, OpId, UpdateId};
use crate::base::random::{Hasher64, mix};
use crate::base::time::Time;
use crate::config::moment_watcher::WatcherRef;
use crate::devices::disk::Disk;
use crate::drivers::erased::{ErasedActor, ErasedMonitor};
use crate::measure::convergence::Convergence;
use crate::measure::ledger::NullObserver;
use crate::measure::outcome::OperationOutcome;
use crate::protocol::actor::Actor;
use crate::world::schedule::{Event, SentMessage};
use crate::world::{Actions, Client, Node, Operations, PopulationState};
use std::hash::{Hash, Hasher};

pub(super) type PartId = u32;

pub(super) enum Part {
    Time(Time),
    Clients(Box<ClientsPart>),
    Checks(Box<ChecksPart>),
    Node(Box<NodePart>),
    Message(Box<MessagePart>),
}

pub(super) struct NodePart {
    pub(super) node: Node<ErasedActor, NullObserver>,
    disk: Disk<ErasedValue>,
    /// The completions of the pending forced writes, in order.
    pub(super) writes: Vec<Event>,
    pub(super) watched: Option<Box<Watched>>,
}

/// All clients, with the requests and replies in flight.
pub(super) struct ClientsPart {
    pub(super) operations: Operations<ErasedActor>,
    clients: Vec<Client>,
    populations: Vec<PopulationState>,
    operation_counts: (u32, u32),
    last_values: ChunkMap<(u32, u32), u64>,
    requested_locks: ChunkMap<u32, (u32, u64)>,
    /// Each pending event, with its node and its [`SearchWorld::event_digest`].
    pub(super) events: Vec<(NodeId, Event, u64)>,
    pub(super) started_count: u32,
    /// A hash of the operations, their results and their order in real time. `None` until an operation has a result.
    pub(super) history: Option<u64>,
}

/// The monitor, the checks of actions, and the updates whose ids must be unique.
pub(super) struct ChecksPart {
    monitor: ErasedMonitor,
    actions: Actions<ErasedActor>,
    pub(super) inputs: InputDigest,
    pub(super) updates: ChunkSet<(OpId, UpdateId)>,
}

#[derive(Clone)]
pub(super) struct MessagePart {
    pub(super) sent: SentMessage<ErasedMessage>,
    /// Whether earlier messages on its link must arrive first.
    pub(super) is_ordered: bool,
    /// Whether its receiver has called it obsolete; see [`crate::exploration::Hints::Verify`].
    pub(super) is_under_test: bool,
}

pub(super) fn hash_of(value: impl Hash) -> u64 {
    let mut hasher = Hasher64::new();
    value.hash(&mut hasher);
    mix(hasher.finish(), 0)
}

pub(super) struct Parts {
    parts: Vec<Part>,
    pub(super) fingerprints: Vec<u64>,
    ids: HashMap<u64, PartId>,
    /// Whether the search has an [`crate::exploration::Exploration`]. Only then do the number of a node's restarts, the ids of
    /// updates and the order of operations make states different.
    is_detailed: bool,
    watcher: Option<WatcherRef>,
}

macro_rules! accessors {
    ($($name:ident: $variant:ident -> $part:ty),*) => {$(
        #[inline]
        pub(super) fn $name(&self, id: PartId) -> &$part {
            let Part::$variant(part) = &self.parts[id as usize] else { unreachable!("part {id} is of another kind") };
            part
        }
    )*};
}

impl Parts {
    pub(super) fn new(is_detailed: bool, watcher: Option<WatcherRef>) -> Parts {
        Parts { parts: Vec::new(), fingerprints: Vec::new(), ids: HashMap::default(), is_detailed, watcher }
    }

    accessors!(time: Time -> Time, clients: Clients -> ClientsPart, checks: Checks -> ChecksPart);
    accessors!(node: Node -> NodePart, message: Message -> MessagePart);

    /// Returns the id of the part with this key for which `is_same` holds, and builds the part if there is none.
    fn intern(&mut self, mut key: u64, fingerprint: u64, is_same: &dyn Fn(&Part) -> bool, build: &dyn Fn() -> Part) -> PartId {
        while let Some(&id) = self.ids.get(&key) {
            if is_same(&self.parts[id as usize]) {
                return id;
            }
            key = key.wrapping_add(1);
        }
        let id = PartId::try_from(self.parts.len()).expect("a search has fewer than 2^32 parts");
        self.ids.insert(key, id);
        self.parts.push(build());
        self.fingerprints.push(fingerprint);
        id
    }

    pub(super) fn store_time(&mut self, now: Time) -> PartId {
        let key = hash_of((0u8, now));
        self.intern(key, key, &|part| matches!(part, Part::Time(_)), &|| Part::Time(now))
    }

    pub(super) fn store_message(&mut self, message: &MessagePart) -> PartId {
        let key = hash_of((1u8, message.sent.from, message.sent.to, &message.sent.message, message.is_under_test));
        let is_same = |part: &Part| matches!(part, Part::Message(known) if known.sent.message == message.sent.message);
        self.intern(key, key, &is_same, &|| Part::Message(Box::new(message.clone())))
    }

    pub(super) fn store_node(&mut self, world: &mut SearchWorld, id: NodeId) -> PartId {
        // Any armed timer may fire next. Its deadline matters only if it lies ahead and the protocol reads clocks.
        let horizon = if world.reads_clocks() { world.now.0 } else { u64::MAX };
        let timers = world.nodes[id.index()].timers.iter_mut();
        timers.filter(|slot| slot.is_armed() && slot.deadline <= horizon).for_each(|slot| slot.deadline = 0);
        let (node, disk) = (&world.nodes[id.index()], &world.disks.by_node[id.index()]);
        let is_write = |(at, event): &&(NodeId, Event)| *at == id && matches!(event, Event::Synced(..));
        let writes: Vec<Event> = world.schedule.events.keys().filter(is_write).map(|(_, event)| *event).collect();
        let deadlines = node.timers.iter().fold(0, |digest, slot| hash_of((digest, slot.deadline)));
        let content = hash_of((2u8, id, &node.actor, node.status, deadlines, disk, &writes));
        let watched = self.watcher.as_ref().and_then(|watcher| watcher.read(world, id));
        let content = watched.as_ref().map_or(content, |watched| hash_of((content, watched.hash)));
        let key = hash_of((content, node.incarnation));
        let is_same = |part: &Part| matches!(part, Part::Node(known) if known.node.actor == node.actor);
        let build = || {
            Part::Node(Box::new(NodePart {
                node: node.clone(),
                disk: disk.clone(),
                writes: writes.clone(),
                watched: watched.clone(),
            }))
        };
        self.intern(key, if self.is_detailed { key } else { content }, &is_same, &build)
    }

    pub(super) fn load_node(&self, world: &mut SearchWorld, id: NodeId, part: PartId) {
        let NodePart { node, disk, writes, .. } = self.node(part);
        world.nodes[id.index()] = node.clone();
        world.disks.by_node[id.index()] = disk.clone();
        world.schedule.events.retain(|(at, event), _| *at != id || !matches!(event, Event::Synced(..)));
        world.schedule.events.extend(writes.iter().map(|write| ((id, *write), Chain::EMPTY)));
    }

    pub(super) fn store_clients(&mut self, world: &SearchWorld) -> PartId {
        let is_pending = |(_, event): &&(NodeId, Event)| !matches!(event, Event::Synced(..)) && world.is_relevant(*event);
        let pending = world.schedule.events.keys().filter(is_pending);
        let events: Vec<_> = pending.map(|&(at, event)| (at, event, world.event_digest(at, event))).collect();
        let mut hasher = Hasher64::new();
        world.hash_clients(&mut hasher);
        let content = hash_of((3u8, hasher.finish(), events.iter().fold(0u64, |sum, event| sum.wrapping_add(event.2))));
        let outcomes = &world.operations.outcomes;
        let history = self.is_detailed.then(|| history_digest(&world.operations)).flatten();
        let fingerprint = hash_of((content, history));
        let key = outcomes.iter().fold(fingerprint, |key, outcome| hash_of((key, outcome.invoked())));
        let build = || {
            Part::Clients(Box::new(ClientsPart {
                operations: world.operations.clone(),
                clients: world.clients.clone(),
                populations: world.populations.clone(),
                operation_counts: (world.open_operation_count, world.scheduled_operation_count),
                last_values: world.last_values.clone(),
                requested_locks: world.requested_locks.clone(),
                events: events.clone(),
                started_count: outcomes.iter().filter_map(OperationOutcome::invoked).count() as u32,
                history,
            }))
        };
        self.intern(key, fingerprint, &|part| matches!(part, Part::Clients(_)), &build)
    }

    pub(super) fn load_clients(&self, world: &mut SearchWorld, part: PartId) {
        let part = self.clients(part);
        world.operations = part.operations.clone();
        world.clients.clone_from(&part.clients);
        world.populations.clone_from(&part.populations);
        (world.open_operation_count, world.scheduled_operation_count) = part.operation_counts;
        world.last_values.clone_from(&part.last_values);
        world.requested_locks.clone_from(&part.requested_locks);
        world.schedule.events.retain(|(_, event), _| matches!(event, Event::Synced(..)));
        world.schedule.events.extend(part.events.iter().map(|&(at, event, _)| ((at, event), Chain::EMPTY)));
    }

    pub(super) fn store_checks(
        &mut self,
        world: &SearchWorld,
        witness: &Witness,
        updates: &ChunkSet<(OpId, UpdateId)>,
    ) -> PartId {
        let mut hasher = Hasher64::new();
        world.actions.hash_state(&mut hasher);
        let fingerprint = hash_of((4u8, hasher.finish(), &world.monitor, self.is_detailed.then_some(updates)));
        let inputs = &*witness.digest.borrow();
        let is_same = |part: &Part| matches!(part, Part::Checks(known) if known.monitor == world.monitor);
        let build = || {
            let (monitor, actions) = (world.monitor.clone(), world.actions.clone());
            Part::Checks(Box::new(ChecksPart { monitor, actions, inputs: inputs.clone(), updates: updates.clone() }))
        };
        self.intern(hash_of((fingerprint, inputs, updates)), fingerprint, &is_same, &build)
    }

    pub(super) fn load_checks(&self, world: &mut SearchWorld, witness: &Witness, part: PartId) {
        let ChecksPart { monitor, actions, inputs, updates } = self.checks(part);
        (world.monitor, world.actions) = (monitor.clone(), actions.clone());
        witness.digest.replace(inputs.clone());
        world.convergence = Convergence::new(world.run.nodes, world.run.round, ErasedActor::update_guarantee(&world.options));
        for (operation, update) in updates {
            // An update with two operations has been reported before.
            _ = world.convergence.accept(Time::ZERO, NodeId(0), *operation, *update);
        }
    }
}

fn history_digest(operations: &Operations<ErasedActor>) -> Option<u64> {
    let completed = || operations.outcomes.iter().enumerate().filter(|(_, outcome)| outcome.completed().is_some());
    completed().next()?;
    let mut hasher = Hasher64::new();
    for (outcome, exchange) in operations.outcomes.iter().zip(&operations.exchanges) {
        let invocation = outcome.client_event_numbers().0;
        let earlier = completed().filter(|(_, other)| other.client_event_numbers().1 < invocation).map(|(index, _)| index);
        (outcome.client, outcome.status, exchange, earlier.collect::<Vec<_>>()).hash(&mut hasher);
    }
    Some(hasher.finish())
}

impl SearchWorld {
    /// Identifies a client's event without the numbers that depend on the path.
    pub(super) fn event_digest(&self, at: NodeId, event: Event) -> u64 {
        let mut hasher = Hasher64::new();
        self.hash_event(event, &mut hasher);
        hash_of((at, hasher.finish()))
    }
}
