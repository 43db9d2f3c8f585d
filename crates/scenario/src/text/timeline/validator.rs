//! Tracks the state of all nodes and links along the fault timeline, and rejects faults that are impossible at their time.

use super::overlaps::Overlaps;
use super::{TimelineContext, ending_fault, is_active_at_end};
use crate::plan::{FaultAction, is_of_machine};
use crate::text::error::ParseResult;
use crate::text::faults::ParsedFault;
use crate::text::intervals::Intervals;
use Condition::{In, NotIn};
use quorate_engine::collections::{ChunkMap, ChunkSet, CompactSort};
use quorate_engine::fault::{Fault, Partition, UnsyncedTail};
use quorate_engine::id::{NodeId, NodeSet};
use quorate_engine::time::Time;

/// Maximum number of node classes (see `check_class_count`) that the active partitions may distinguish. As in the engine, these are
/// the 64 groups of one partition, and whatever is in none.
const CLASSES_MAX: usize = 65;

/// A state that a node can be in. A node can be in several at once.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    Absent,
    Down,
    Paused,
    Slow,
    SlowDisk,
    FullDisk,
    Byzantine,
    /// The node's host takes time to process messages. Faults never change this state.
    HasServiceTime,
    /// The node's disk takes time for forced writes. Faults never change this state.
    HasSyncTime,
}

const STATE_COUNT: usize = State::HasSyncTime as usize + 1;

/// A precondition of a fault: the node must, or must not, be in a state. The string describes a violating node in the error
/// message.
#[derive(Clone, Copy)]
enum Condition {
    In(State, &'static str),
    NotIn(State, &'static str),
}

/// The precondition of most faults: the node has not left the cluster.
const IS_MEMBER: Condition = NotIn(State::Absent, "is not a member");

const JOIN_HELP: &str =
    "a node can join after it has left, or if \"join\" is its first fault, in which case it is absent at the start";

/// Returns the preconditions that every node affected by the fault must satisfy.
fn required_conditions(fault: &Fault) -> &'static [Condition] {
    match fault {
        Fault::Crash(..) => &[IS_MEMBER, NotIn(State::Down, "is already down")],
        Fault::Restart(_) => &[IS_MEMBER, In(State::Down, "is not down")],
        Fault::Pause(_) => &[IS_MEMBER, NotIn(State::Down, "is down"), NotIn(State::Paused, "is already paused")],
        Fault::Resume(_) => &[IS_MEMBER, In(State::Paused, "is not paused")],
        Fault::Join(_) => &[In(State::Absent, "is already a member")],
        Fault::Slow(..) => &[
            IS_MEMBER,
            In(State::HasServiceTime, "has no processing time, so it cannot be slowed down"),
            NotIn(State::Slow, "is already slow"),
        ],
        Fault::SlowDisk(..) => &[
            IS_MEMBER,
            In(State::HasSyncTime, "has no write latency, so its disk cannot be slowed down"),
            NotIn(State::SlowDisk, "already has a slow disk"),
        ],
        Fault::FullDisk(_) => &[IS_MEMBER, NotIn(State::FullDisk, "already has a full disk")],
        Fault::Byzantine(..) => &[IS_MEMBER, NotIn(State::Byzantine, "is already byzantine")],
        Fault::Leave(_)
        | Fault::Corrupt(..)
        | Fault::Wipe(_)
        | Fault::ClockJump(..)
        | Fault::Drift(..)
        | Fault::UsualDrift(_) => &[IS_MEMBER],
        Fault::Partition(..) | Fault::Heal(_) | Fault::Degrade(..) | Fault::Mend(_) | Fault::RoomOnDisk(_) | Fault::Honest(_) => {
            &[]
        }
    }
}

/// Returns the state that the fault's nodes enter, if any, and the states that they leave.
fn state_changes(fault: &Fault) -> (Option<State>, &'static [State]) {
    match fault {
        Fault::Crash(..) => (Some(State::Down), &[State::Paused]),
        Fault::Restart(_) => (None, &[State::Down]),
        Fault::Pause(_) => (Some(State::Paused), &[]),
        Fault::Resume(_) => (None, &[State::Paused]),
        Fault::Leave(_) => (Some(State::Absent), &[State::Down, State::Paused]),
        Fault::Join(_) => (None, &[State::Absent]),
        Fault::Slow(..) => (Some(State::Slow), &[]),
        Fault::SlowDisk(..) => (Some(State::SlowDisk), &[]),
        Fault::FullDisk(_) => (Some(State::FullDisk), &[]),
        Fault::Byzantine(..) => (Some(State::Byzantine), &[]),
        _ => (None, &[]),
    }
}

/// Returns the words that error messages use for a node during the fault and after the fault has ended.
fn describe_states(fault: &Fault) -> (&'static str, &'static str) {
    match fault {
        Fault::Crash(..) => ("down", "restarted"),
        Fault::Pause(_) => ("paused", "resumed"),
        _ => ("away", "back"),
    }
}

/// Replays the faults in time order and tracks the resulting state.
pub(super) struct TimelineValidator<'a> {
    nodes: u32,
    has_clients: bool,
    /// The nodes in each state, indexed by [`State`].
    in_state: [Intervals; STATE_COUNT],
    /// Nodes that were absent at the start of the run and have not joined yet.
    not_joined: Intervals,
    /// The times and nodes of all joins, in time order.
    joins: Vec<(Time, NodeSet)>,
    /// For each [`State`], whether the set of nodes in that state is unknown until the run. Conditions on such a state are not
    /// checked.
    is_uncertain: [bool; STATE_COUNT],
    /// The active partitions, each with its entry index.
    partitions: Vec<(usize, &'a Partition)>,
    /// The `Heal` faults for triggered partitions, any of which may be active.
    triggered_heals: Vec<Fault>,
    /// The entry indices of the active degradations.
    degradations: Vec<usize>,
    /// The `Mend` faults for triggered degradations, any of which may be active.
    triggered_mends: Vec<Fault>,
    /// Maps the index of each active entry with a duration to the nodes that the entry affected.
    affected_nodes: ChunkMap<usize, NodeSet>,
    overlaps: Overlaps,
}

impl<'a> TimelineValidator<'a> {
    /// Computes the state at the start of the run. A node is initially absent if `join` is its first crash, restart, leave or
    /// join. As in the engine, a triggered crash or restart does not count.
    pub(super) fn new(entries_by_start: &[&ParsedFault<'_>], context: &TimelineContext<'_>) -> TimelineValidator<'a> {
        let &TimelineContext { nodes, has_clients, hosts, disks } = context;
        let mut in_state = std::array::from_fn(|_| Intervals::default());
        for hosts in hosts.iter().filter(|hosts| hosts.service.is_some()) {
            in_state[State::HasServiceTime as usize].insert(&hosts.nodes);
        }
        for disks in disks.iter().filter(|disks| disks.sync.is_some()) {
            in_state[State::HasSyncTime as usize].insert(&disks.nodes);
        }
        let (mut nodes_with_earlier_faults, mut not_joined) = (Intervals::default(), Intervals::default());
        for parsed in entries_by_start {
            let FaultAction::Single(fault @ (Fault::Crash(set, _) | Fault::Restart(set) | Fault::Leave(set) | Fault::Join(set))) =
                &parsed.entry.action
            else {
                continue;
            };
            // A fault on all nodes applies only to the eligible nodes, so it reveals nothing about any node's initial state.
            if set.len() == u64::from(nodes) {
                continue;
            }
            match fault {
                Fault::Join(_) => {
                    let absent = nodes_with_earlier_faults.split(set).1;
                    in_state[State::Absent as usize].insert(&absent);
                    not_joined.insert(&absent);
                }
                Fault::Crash(..) | Fault::Restart(_) if parsed.entry.trigger.is_some() => continue,
                _ => {}
            }
            nodes_with_earlier_faults.insert(set);
        }
        let joins = entries_by_start.iter().filter_map(|parsed| match &parsed.entry.action {
            FaultAction::Single(Fault::Join(set)) => Some((parsed.entry.at, set.clone())),
            FaultAction::Single(Fault::Leave(set)) => Some((parsed.entry.at + parsed.entry.duration?, set.clone())),
            _ => None,
        });
        let mut joins: Vec<_> = joins.collect();
        joins.compact_sort_by_key(|(at, _)| *at);
        TimelineValidator {
            joins,
            nodes,
            has_clients,
            in_state,
            not_joined,
            is_uncertain: [false; STATE_COUNT],
            partitions: Vec::new(),
            triggered_heals: Vec::new(),
            degradations: Vec::new(),
            triggered_mends: Vec::new(),
            affected_nodes: ChunkMap::new(),
            overlaps: Overlaps::default(),
        }
    }

    /// Records that nodes may stop without a fault, which makes the down and paused states uncertain.
    pub(super) fn allow_unplanned_stops(&mut self) {
        self.is_uncertain[State::Down as usize] = true;
        self.is_uncertain[State::Paused as usize] = true;
    }

    /// Validates and applies a fault without a trigger. Returns the faults for the engine.
    pub(super) fn apply(&mut self, entry_index: usize, parsed: &'a ParsedFault<'_>) -> ParseResult<Vec<Fault>> {
        let fault = match &parsed.entry.action {
            FaultAction::HealAll => return self.heal_all(parsed),
            FaultAction::MendAll => return self.mend_all(parsed),
            FaultAction::Single(Fault::Crash(nodes, tail)) => return self.crash(entry_index, parsed, nodes, *tail),
            FaultAction::Single(fault) => fault,
        };
        let conditions = match required_conditions(fault) {
            [NotIn(State::Absent, _), others @ ..] if self.awaits_absent_nodes(fault, parsed.entry.at) => others,
            all => all,
        };
        let mut fault = fault.clone();
        let affected_nodes = self.restrict_to_applicable_nodes(&mut fault, conditions, parsed)?;
        match &parsed.entry.action {
            FaultAction::Single(Fault::Partition(_, partition)) => {
                self.partitions.push((entry_index, partition));
                if let Err(problem) = self.check_class_count(parsed) {
                    self.partitions.pop();
                    return Err(problem);
                }
            }
            FaultAction::Single(Fault::Degrade(..)) => self.degradations.push(entry_index),
            _ => self.change_states(&fault, &affected_nodes, parsed.entry.target.is_some()),
        }
        if parsed.entry.duration.is_some() {
            self.affected_nodes.insert(entry_index, affected_nodes);
        }
        Ok(vec![fault])
    }

    /// Applies a crash. Nodes that are down already stay down until its end, unless neither crash has one.
    fn crash(
        &mut self,
        entry_index: usize,
        parsed: &ParsedFault<'_>,
        nodes: &NodeSet,
        tail: UnsyncedTail,
    ) -> ParseResult<Vec<Fault>> {
        let entry = &parsed.entry;
        let (down, _) = self.in_state[State::Down as usize].split(nodes);
        let conditions = required_conditions(&Fault::Crash(NodeSet::default(), tail));
        let (affected, is_overlap) = match self.applicable_nodes(nodes, conditions, parsed) {
            Ok(affected) => (affected, false),
            Err(problem) if entry.duration.is_none() && self.overlaps.has_no_end(nodes) => return Err(problem),
            Err(_) => (self.applicable_nodes(nodes, &[IS_MEMBER], parsed)?, true),
        };
        self.overlaps.start(entry_index, entry.duration.map(|duration| entry.at + duration), nodes, &down, is_overlap);
        let stopped = if is_overlap { affected.without(&down) } else { affected.clone() };
        let has_effect = !is_overlap || !stopped.is_empty() || entry.target.is_some();
        let fault = Fault::Crash(stopped, tail);
        self.change_states(&fault, &affected, entry.target.is_some());
        if entry.duration.is_some() {
            self.affected_nodes.insert(entry_index, affected);
        }
        Ok(Vec::from_iter(has_effect.then_some(fault)))
    }

    /// Whether the fault names absent nodes, all of which will join and then feel it. A nemesis draws such faults.
    fn awaits_absent_nodes(&self, fault: &Fault, at: Time) -> bool {
        let Some(set) = fault.affected_nodes().filter(|set| is_of_machine(fault) && set.len() < u64::from(self.nodes)) else {
            return false;
        };
        let (absent, _) = self.in_state[State::Absent as usize].split(set);
        let later_joins = &self.joins[self.joins.partition_point(|(joined_at, _)| *joined_at < at)..];
        !absent.is_empty() && absent.iter().all(|node| later_joins.iter().any(|(_, joined)| joined.contains(node)))
    }

    /// Validates a triggered fault and returns the faults for the engine. For `heal` and `mend`, `possible_ends` lists the ending
    /// faults of all partitions or degradations.
    pub(super) fn apply_triggered(&mut self, parsed: &'a ParsedFault<'_>, possible_ends: Vec<Fault>) -> ParseResult<Vec<Fault>> {
        let mut fault = match &parsed.entry.action {
            FaultAction::HealAll | FaultAction::MendAll if possible_ends.is_empty() => {
                return Err(parsed
                    .action_value
                    .problem(format!("there is nothing to {}; remove the entry", parsed.entry.action.name())));
            }
            FaultAction::HealAll | FaultAction::MendAll => return Ok(possible_ends),
            FaultAction::Single(fault) => fault.clone(),
        };
        let is_time_independent = |condition: &Condition| matches!(condition, In(State::HasServiceTime | State::HasSyncTime, _));
        let fixed_conditions: Vec<Condition> = required_conditions(&fault).iter().copied().filter(is_time_independent).collect();
        self.restrict_to_applicable_nodes(&mut fault, &fixed_conditions, parsed)?;
        match &parsed.entry.action {
            FaultAction::Single(Fault::Partition(_, partition)) => {
                // Check the partition in isolation, because we cannot know which other partitions will be active when it fires.
                let active = std::mem::replace(&mut self.partitions, vec![(0, partition)]);
                let result = self.check_class_count(parsed);
                self.partitions = active;
                result?;
                self.triggered_heals.extend(ending_fault(&fault));
            }
            FaultAction::Single(Fault::Degrade(..)) => self.triggered_mends.extend(ending_fault(&fault)),
            _ => self.change_states(&fault, &NodeSet::default(), true),
        }
        Ok(vec![fault])
    }

    /// Narrows the fault to the nodes that satisfy the conditions, and returns those nodes.
    fn restrict_to_applicable_nodes(
        &mut self,
        fault: &mut Fault,
        conditions: &[Condition],
        parsed: &ParsedFault<'_>,
    ) -> ParseResult<NodeSet> {
        let is_join = matches!(fault, Fault::Join(_));
        let Some(set) = fault.affected_nodes_mut() else { return Ok(NodeSet::default()) };
        *set = self.applicable_nodes(set, conditions, parsed)?;
        if is_join {
            self.not_joined.remove(set);
        }
        Ok(set.clone())
    }

    /// Updates the states after a fault. `is_uncertain` is true if the fault's nodes or time are known only during the run.
    fn change_states(&mut self, fault: &Fault, set: &NodeSet, is_uncertain: bool) {
        let (entered_state, left_states) = state_changes(fault);
        if left_states.contains(&State::Down) {
            self.overlaps.release(set);
        }
        for state in left_states {
            self.in_state[*state as usize].remove(set);
            self.is_uncertain[*state as usize] |= is_uncertain;
        }
        if let Some(state) = entered_state {
            self.in_state[state as usize].insert(set);
            self.is_uncertain[state as usize] |= is_uncertain;
        }
        // Most protocols stop if they cannot write to their log.
        if matches!(fault, Fault::FullDisk(_)) {
            self.allow_unplanned_stops();
        }
    }

    /// Returns the nodes of `set` that satisfy the conditions. A violating node is normally an error. If `set` contains all
    /// nodes, violating nodes are dropped instead, as long as at least one node remains.
    fn applicable_nodes(&self, set: &NodeSet, conditions: &[Condition], parsed: &ParsedFault<'_>) -> ParseResult<NodeSet> {
        let is_all_nodes = set.len() == u64::from(self.nodes);
        // The engine treats a node as initially absent only if `join` is its first fault, so exclude nodes that have yet to join
        // from a fault on all nodes. They may have joined by the time that a trigger fires.
        let keep_absent = match parsed.entry.action {
            FaultAction::Single(Fault::Join(_)) => true,
            FaultAction::Single(Fault::Leave(_)) => !is_all_nodes,
            _ => !is_all_nodes || parsed.entry.trigger.is_some(),
        };
        let mut remaining = if keep_absent { set.clone() } else { self.not_joined.split(set).1 };
        for condition in conditions {
            let (In(state, violation) | NotIn(state, violation)) = *condition;
            if self.is_uncertain[state as usize] {
                continue;
            }
            let (inside, outside) = self.in_state[state as usize].split(&remaining);
            let (applicable, violating) = if matches!(condition, In(..)) { (inside, outside) } else { (outside, inside) };
            match first_node(&violating) {
                Some(node) if !is_all_nodes || applicable.is_empty() => {
                    let problem = parsed.action_value.problem(format!("node {} {violation} at {}", node.0, parsed.entry.at));
                    return Err(match condition {
                        In(State::Absent, _) => problem.with_help(JOIN_HELP),
                        _ => problem,
                    });
                }
                _ => remaining = applicable,
            }
        }
        Ok(remaining)
    }

    /// Ends all partitions that are or may be active.
    fn heal_all(&mut self, parsed: &ParsedFault<'_>) -> ParseResult<Vec<Fault>> {
        let active = self.partitions.drain(..).map(|(number, _)| Fault::Heal(number as u32));
        require_active("partition", active.chain(self.triggered_heals.iter().cloned()).collect(), parsed)
    }

    /// Ends all degradations that are or may be active.
    fn mend_all(&mut self, parsed: &ParsedFault<'_>) -> ParseResult<Vec<Fault>> {
        let active = self.degradations.drain(..).map(|number| Fault::Mend(number as u32));
        require_active("degradation", active.chain(self.triggered_mends.iter().cloned()).collect(), parsed)
    }

    /// Ends an entry whose duration has expired. Returns no faults if the entry's start was rejected.
    pub(super) fn end_fault(&mut self, entry_index: usize, parsed: &ParsedFault<'_>) -> ParseResult<Vec<Fault>> {
        let Some(mut set) = self.affected_nodes.remove(&entry_index) else { return Ok(Vec::new()) };
        let FaultAction::Single(fault) = &parsed.entry.action else { return Ok(Vec::new()) };
        let at = parsed.entry.at + parsed.entry.duration.unwrap_or(0);
        let ended_early = |noun: &str, verb: &str| {
            parsed.duration_value.problem(format!("the {noun} is {verb} before its end at {at}; write a shorter \"for\""))
        };
        match fault {
            Fault::Partition(..) => {
                let index = self.partitions.iter().position(|&(active_index, _)| active_index == entry_index);
                self.partitions.remove(index.ok_or_else(|| ended_early("partition", "healed"))?);
            }
            Fault::Degrade(..) => {
                let index = self.degradations.iter().position(|&active_index| active_index == entry_index);
                self.degradations.remove(index.ok_or_else(|| ended_early("degradation", "mended"))?);
            }
            Fault::Drift(..) => {}
            _ => {
                let Some(state) = state_changes(fault).0 else { return Ok(Vec::new()) };
                let no_longer_in_state = self.in_state[state as usize].split(&set).1;
                if let Some(node) = first_node(&no_longer_in_state).filter(|_| !self.is_uncertain[state as usize]) {
                    let (state, state_after_end) = describe_states(fault);
                    let message = format!(
                        "node {} is not {state} any more at {at}, when it should be {state_after_end}; write a shorter \"for\"",
                        node.0
                    );
                    return Err(parsed.duration_value.problem(message));
                }
                if state == State::Down {
                    let (was_empty, returning) = (set.is_empty(), self.overlaps.end(entry_index, &set));
                    if returning.is_empty() && !was_empty && parsed.entry.target.is_none() {
                        return Ok(Vec::new());
                    }
                    if let Some((node, end)) = self.overlaps.find_early_return(&returning, at) {
                        let rest = match end {
                            Some(end) => format!("lasts until {end}; to keep it down, let both crashes end then"),
                            None => "has no end; to keep it down, remove \"for\"".to_string(),
                        };
                        parsed
                            .duration_value
                            .warn(&format!("node {} restarts at {at}, although another crash of it {rest}", node.0));
                    }
                    set = returning;
                }
                self.in_state[state as usize].remove(&set);
            }
        }
        let mut fault = fault.clone();
        if let Some(nodes) = fault.affected_nodes_mut() {
            *nodes = set;
        }
        Ok(ending_fault(&fault).filter(|_| is_active_at_end(&parsed.entry)).into_iter().collect())
    }

    /// Fails if the active partitions distinguish too many node classes. Two nodes are in the same class if they belong to
    /// exactly the same partition sets.
    fn check_class_count(&self, parsed: &ParsedFault<'_>) -> ParseResult<()> {
        let sets: Vec<&NodeSet> = self.partitions.iter().flat_map(|(_, partition)| partition.sets()).collect();
        // Membership changes only at a range boundary, so checking one node per boundary finds every class.
        let range_ends = sets.iter().flat_map(|set| set.ranges()).flat_map(|&(low, high)| [low, high]);
        let mut boundaries: ChunkSet<u32> = range_ends.collect();
        boundaries.insert(0);
        boundaries.remove(&self.nodes);
        let class_of = |node: u32| sets.iter().map(|set| set.contains(NodeId(node))).collect::<Vec<bool>>();
        let mut classes: ChunkSet<Vec<bool>> = ChunkSet::new();
        // Clients belong to none of the sets, so they form a class of their own unless some node is also in none.
        if self.has_clients {
            classes.insert(vec![false; sets.len()]);
        }
        for boundary in boundaries {
            classes.insert(class_of(boundary));
            if classes.len() > CLASSES_MAX || self.partitions.len() >= CLASSES_MAX {
                return Err(parsed.action_value.problem(format!(
                    "the active partitions at {} split nodes and clients into more than {CLASSES_MAX} classes; heal some of them earlier",
                    parsed.entry.at
                )));
            }
        }
        Ok(())
    }
}

/// Returns `ends`, or fails if there is no active fault to end. `noun` names the kind of fault in the error message.
fn require_active(noun: &str, ends: Vec<Fault>, parsed: &ParsedFault<'_>) -> ParseResult<Vec<Fault>> {
    if ends.is_empty() {
        let message = format!("there is no {noun} at {}; remove the entry, or change \"at\"", parsed.entry.at);
        return Err(parsed.time_value.problem(message));
    }
    Ok(ends)
}

fn first_node(set: &NodeSet) -> Option<NodeId> {
    set.ranges().first().map(|&(low, _)| NodeId(low))
}
