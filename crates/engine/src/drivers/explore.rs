//! A bounded model checker: tries every interleaving of deliveries, timers, client requests, message losses and crashes. The
//! search is breadth-first, so the first violation found has a shortest path. A state consists of the replicas, their disks, the
//! messages in flight, the armed timers, the clients' state, the remaining fault budget and the invariant monitor. Message counts
//! and sequence numbers are not part of a state, and clocks are included only if the protocol reads them.

use super::UntimedWorld;
use crate::actor::Actor;
use crate::choices::ChoiceScript;
use crate::collections::HashSet;
use crate::id::{NodeId, OpId};
use crate::monitor::Violation;
use crate::random::Hasher64;
use crate::schedule::{Event, SentMessage};
use crate::setup::{Setup, Workload};
use crate::time::Time;
use crate::timers::Slots;
use crate::world::NodeStatus;
use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::hash::{Hash, Hasher};

#[doc(hidden)]
pub use crate::released::explore::*;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SearchBounds {
    /// The maximum length of a path.
    pub depth: u32,
    /// The search stops after visiting this many distinct states.
    pub states: u64,
    /// The maximum number of messages lost on a path.
    pub losses: u32,
    /// The maximum number of messages duplicated on a path.
    pub duplications: u32,
    /// The maximum number of crashes on a path. Each crashed node may restart.
    pub crashes: u32,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SearchResult {
    /// The number of distinct states visited.
    pub states: u64,
    pub transitions: u64,
    /// Whether the search visited every state up to the depth bound, which proves that no violation exists within the bounds.
    pub complete: bool,
    /// The first violation, with a shortest path to it.
    pub violation: Option<(Violation, Vec<PathStep>)>,
}

/// A step of a path: an event, and the values of the random choices that its handler makes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct PathStep {
    action: Action,
    choices: Vec<u64>,
}

/// An event on a path. `(NodeId, u32)` identifies a message by its sender and sequence number.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Action {
    Deliver(NodeId, u32),
    DeliverDuplicate(NodeId, u32),
    Lose(NodeId, u32),
    FireTimer(NodeId, u8),
    HandleEvent(NodeId, Event),
    InvokeOperation(OpId),
    Crash(NodeId),
    Restart(NodeId),
}

impl fmt::Display for PathStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.action {
            Action::Deliver(from, number) => write!(f, "deliver message {number} from {from}")?,
            Action::DeliverDuplicate(from, number) => write!(f, "deliver message {number} from {from} and keep a copy")?,
            Action::Lose(from, number) => write!(f, "lose message {number} from {from}")?,
            Action::FireTimer(node, timer) => write!(f, "timer {timer} of {node} fires")?,
            Action::HandleEvent(node, Event::Synced(..)) => write!(f, "a forced write of {node} completes")?,
            Action::HandleEvent(node, Event::RequestArrival(id, _)) => {
                write!(f, "the request of operation {} reaches {node}", id.0)?
            }
            Action::HandleEvent(_, Event::ReplyArrival(_)) => write!(f, "a response reaches its client")?,
            Action::HandleEvent(node, event) => write!(f, "{event:?} at {node}")?,
            Action::InvokeOperation(operation) => write!(f, "client sends operation {}", operation.0)?,
            Action::Crash(node) => write!(f, "{node} crashes")?,
            Action::Restart(node) => write!(f, "{node} restarts")?,
        }
        if self.choices.is_empty() { Ok(()) } else { write!(f, ", choosing {:?}", self.choices) }
    }
}

/// How many more faults of each kind a path may contain.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct FaultBudget {
    losses: u32,
    duplications: u32,
    crashes: u32,
}

/// A state, and how the search reached it.
struct State<A: Actor> {
    world: UntimedWorld<A>,
    budget: FaultBudget,
    depth: u32,
    parent: Parent,
}

/// The index of the predecessor state and the step taken from it; `None` for the initial state.
type Parent = Option<(usize, PathStep)>;

/// Searches the states that `setup` can reach. The setup's times, latencies and faults are ignored; `bounds` limits the faults.
///
/// # Panics
/// If a handler reads a clock although [`Actor::reads_clocks`] returns `false`.
pub fn explore<A: Actor>(
    setup: &Setup,
    options: &A::Options,
    workload: impl Into<Workload<A::Request>>,
    bounds: &SearchBounds,
) -> SearchResult {
    let mut world = UntimedWorld::<A>::new(setup, options, workload.into());
    let has_choices = start_replicas(&mut world);
    let budget = FaultBudget { losses: bounds.losses, duplications: bounds.duplications, crashes: bounds.crashes };
    let mut search = Search { fingerprints: HashSet::default(), parents: Vec::new(), frontier: VecDeque::new(), transitions: 0 };
    search.add_state(State { world, budget, depth: 0, parent: None });
    // Random choices made while the replicas start are not enumerated, so the search is incomplete if there are any.
    let mut complete = !has_choices;
    while let Some((index, state)) = search.frontier.pop_front() {
        if state.depth >= bounds.depth {
            continue;
        }
        if search.fingerprints.len() as u64 >= bounds.states {
            complete = false;
            break;
        }
        for action in possible_actions(&state) {
            // Run the action once for each combination of the handler's random choices.
            let mut next_script = Some(ChoiceScript::default());
            while let Some(script) = next_script {
                let (next_state, untried_script) = apply_action(&state, index, action, script);
                search.transitions += 1;
                if let Some(violation) = next_state.world.violations.first() {
                    let violation = Some((violation.clone(), search.path_to(&next_state.parent)));
                    return search.result(false, violation);
                }
                search.add_state(next_state);
                next_script = untried_script;
            }
        }
    }
    search.result(complete, None)
}

/// Replays a path that a search found. Returns the violation at the end of the path, if the violation recurs.
pub fn follow<A: Actor>(
    setup: &Setup,
    options: &A::Options,
    workload: impl Into<Workload<A::Request>>,
    path: &[PathStep],
) -> Option<Violation> {
    let mut world = UntimedWorld::<A>::new(setup, options, workload.into());
    start_replicas(&mut world);
    let budget = FaultBudget { losses: u32::MAX, duplications: u32::MAX, crashes: u32::MAX };
    let mut state = State { world, budget, depth: 0, parent: None };
    for step in path {
        state = apply_action(&state, 0, step.action, ChoiceScript::new(step.choices.clone())).0;
    }
    state.world.violations.into_iter().next()
}

/// Starts all replicas, answering every random choice with 0. Returns whether any choice was made.
fn start_replicas<A: Actor>(world: &mut UntimedWorld<A>) -> bool {
    world.timeline.clear();
    world.exploration_script = Some(ChoiceScript::default());
    world.start();
    world.exploration_script.take().is_some_and(|script| !script.answers_given().is_empty())
}

struct Search<A: Actor> {
    /// The hashes of all visited states.
    fingerprints: HashSet<u128>,
    parents: Vec<Parent>,
    /// States that have not been expanded yet, each with its index in `parents`.
    frontier: VecDeque<(usize, State<A>)>,
    transitions: u64,
}

impl<A: Actor> Search<A> {
    fn add_state(&mut self, mut state: State<A>) {
        if self.fingerprints.insert(fingerprint(&state)) {
            self.parents.push(state.parent.take());
            self.frontier.push_back((self.parents.len() - 1, state));
        }
    }

    fn path_to(&self, parent: &Parent) -> Vec<PathStep> {
        let steps = std::iter::successors(parent.as_ref(), |(parent, _)| self.parents[*parent].as_ref());
        let mut path: Vec<PathStep> = steps.map(|(_, step)| step.clone()).collect();
        path.reverse();
        path
    }

    fn result(&self, complete: bool, violation: Option<(Violation, Vec<PathStep>)>) -> SearchResult {
        SearchResult { states: self.fingerprints.len() as u64, transitions: self.transitions, complete, violation }
    }
}

fn possible_actions<A: Actor>(state: &State<A>) -> Vec<Action> {
    let world = &state.world;
    let mut actions = Vec::new();
    // Planned operations start in the order of the workload.
    actions.extend(world.operations.next_planned().map(Action::InvokeOperation));
    for ((from, number), in_flight, position) in positions_on_links(world) {
        if position > 0 {
            continue;
        }
        actions.push(Action::Deliver(from, number));
        if in_flight.to == from {
            continue; // a node's messages to itself cannot be lost or duplicated
        }
        if state.budget.losses > 0 {
            actions.push(Action::Lose(from, number));
        }
        if state.budget.duplications > 0 {
            actions.push(Action::DeliverDuplicate(from, number));
        }
    }
    let mut last_syncing_node = None;
    for &(node, event) in world.schedule.events.keys().filter(|(_, event)| world.is_relevant(*event)) {
        // A disk completes forced writes in order, so only each node's first write is enabled. The events are sorted by node.
        if !matches!(event, Event::Synced(..)) || last_syncing_node.replace(node) != Some(node) {
            actions.push(Action::HandleEvent(node, event));
        }
    }
    for (index, node) in world.nodes.iter().enumerate() {
        let id = NodeId(index as u32);
        if node.status == NodeStatus::Down {
            actions.push(Action::Restart(id));
            continue;
        }
        let armed = node.timers.slots().iter().enumerate().filter(|(_, slot)| slot.is_armed());
        actions.extend(armed.map(|(timer, _)| Action::FireTimer(id, timer as u8)));
        if state.budget.crashes > 0 {
            actions.push(Action::Crash(id));
        }
    }
    actions
}

/// The messages in flight with their keys, each with the number of messages that must arrive before it because its link is ordered.
fn positions_on_links<A: Actor>(world: &UntimedWorld<A>) -> impl Iterator<Item = ((NodeId, u32), &SentMessage<A::Message>, u32)> {
    let mut counts: BTreeMap<(NodeId, NodeId), u32> = BTreeMap::new();
    world.schedule.messages.iter().map(move |(key, sent)| {
        if !world.links.order.covers(sent.class) {
            return (*key, sent, 0);
        }
        let count = counts.entry((sent.from, sent.to)).or_default();
        *count += 1;
        (*key, sent, *count - 1)
    })
}

/// Returns the state after `action`, and the script for the next untried combination of the handler's choices, if any.
fn apply_action<A: Actor>(
    state: &State<A>,
    state_index: usize,
    action: Action,
    script: ChoiceScript,
) -> (State<A>, Option<ChoiceScript>) {
    let mut world = state.world.clone();
    let mut budget = state.budget;
    world.exploration_script = Some(script);
    world.clock_reads = 0;
    match action {
        Action::Deliver(from, number) => {
            let sent = world.schedule.messages.remove(&(from, number));
            world.deliver_sent(sent.expect("a path delivers only messages in flight"));
        }
        Action::DeliverDuplicate(from, number) => {
            budget.duplications -= 1;
            let sent = world.schedule.messages.get(&(from, number)).cloned();
            world.deliver_sent(sent.expect("a path delivers only messages in flight"));
        }
        Action::Lose(from, number) => {
            budget.losses -= 1;
            world.schedule.messages.remove(&(from, number));
        }
        Action::FireTimer(node, timer) => {
            let slot = &mut world.nodes[node.index()].timers.slots_mut()[usize::from(timer)];
            let deadline = slot.deadline;
            slot.cancel();
            slot.queued_at = u64::MAX;
            if A::reads_clocks(&world.options) {
                world.now = world.now.max(Time(deadline));
            }
            world.fire_timer(node, timer);
        }
        Action::HandleEvent(node, event) => {
            let depth = world.schedule.events.remove(&(node, event)).unwrap_or(0);
            world.handle_event(node, depth, event);
        }
        Action::InvokeOperation(operation) => world.invoke(operation),
        Action::Crash(node) => {
            budget.crashes -= 1;
            world.crash(node);
        }
        Action::Restart(node) => _ = world.restart(node),
    }
    // A changed incarnation means that the node crashed during this action.
    for (previous_node, id) in state.world.nodes.iter().zip((0..).map(NodeId)) {
        if world.nodes[id.index()].incarnation != previous_node.incarnation {
            world.drop_pending_events(id);
        }
    }
    assert!(
        world.clock_reads == 0 || A::reads_clocks(&world.options),
        "a handler read a clock, but the protocol's `reads_clocks` returns false; make it return true"
    );
    let script = world.exploration_script.take().expect("the choice script is still set after the action");
    let step = PathStep { action, choices: script.answers_given() };
    (State { world, budget, depth: state.depth + 1, parent: Some((state_index, step)) }, script.successor())
}

/// A 128-bit hash of a state.
fn fingerprint<A: Actor>(state: &State<A>) -> u128 {
    let hash_with = |seed: u64| {
        let mut hasher = hasher_with_seed(seed);
        let world = &state.world;
        for node in &world.nodes {
            node.actor.hash(&mut hasher);
            node.status.hash(&mut hasher);
            for slot in node.timers.slots() {
                // Any armed timer may fire next. Its deadline matters only if the protocol reads clocks.
                let time_left = slot.is_armed().then(|| slot.deadline.saturating_sub(world.now.0));
                if A::reads_clocks(&world.options) { time_left.hash(&mut hasher) } else { time_left.is_some().hash(&mut hasher) }
            }
        }
        world.disks.by_node.hash(&mut hasher);
        world.monitor.hash(&mut hasher);
        world.actions.hash_state(&mut hasher);
        state.budget.hash(&mut hasher);
        // Sum the hashes so that the order of the events does not matter. Sequence numbers depend on the path and are left out.
        let relevant_events = world.schedule.events.keys().filter(|(_, event)| world.is_relevant(*event));
        let event_hash_sum = relevant_events.fold(0u64, |sum, (to, event)| {
            let mut hasher = hasher_with_seed(seed);
            to.hash(&mut hasher);
            world.hash_event(*event, &mut hasher);
            sum.wrapping_add(hasher.finish())
        });
        event_hash_sum.hash(&mut hasher);
        world.hash_clients(&mut hasher);
        if A::reads_clocks(&world.options) {
            world.now.hash(&mut hasher);
        }
        // The messages are summed in the same way.
        let message_hash_sum = positions_on_links(world).fold(0u64, |sum, (_, in_flight, position)| {
            let mut hasher = hasher_with_seed(seed);
            (in_flight.from, in_flight.to, position, &in_flight.message).hash(&mut hasher);
            sum.wrapping_add(hasher.finish())
        });
        message_hash_sum.hash(&mut hasher);
        hasher.finish()
    };
    u128::from(hash_with(1)) << 64 | u128::from(hash_with(2))
}

fn hasher_with_seed(seed: u64) -> Hasher64 {
    let mut hasher = Hasher64::new();
    hasher.write_u64(seed);
    hasher
}
