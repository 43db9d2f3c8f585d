//! The states of a traced run, as changes. Reading a growing state after every handler takes quadratic time, so that has a budget.

use super::{Datum, State};
use crate::base::collections::ChunkMap;
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::Time;

/// The values of declared state that a trace may read.
const VALUES_MAX: usize = 1_000_000;
/// The bytes of private fields and records that it may format.
const PRIVATE_BYTES_MAX: usize = 8 << 20;
/// A trace has the states of this many of its nodes.
pub const TRACED_NODES_MAX: usize = 300;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StateDetail {
    Declared,
    /// Also fields, timers and disks.
    Private,
    /// [`StateLog::moments`] instead of the changes.
    Moments,
}

/// The declared states at one moment.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Snapshot {
    pub leader: Option<NodeId>,
    /// `None` for a node that is down.
    pub states: Vec<(NodeId, Option<State>)>,
}

/// A variable, or a part of one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StatePath {
    pub variable: &'static str,
    pub keys: Vec<String>,
}

impl StatePath {
    pub fn read<'s>(&self, state: &'s State) -> &'s Datum {
        self.keys.iter().fold(state.get(self.variable), |value, key| value.get(key))
    }

    /// Whether the path names a field that the type before it does not have. A map, a list or a variant may just lack an entry now.
    pub fn is_misspelt(&self, state: &State) -> bool {
        let mut value = state.get(self.variable);
        self.keys.iter().any(|key| {
            let is_unknown = match value {
                Datum::Record(fields) => fields.iter().all(|(name, _)| name != key),
                Datum::Bool(_) | Datum::Integer(_) | Datum::Float(_) => true,
                _ => false,
            };
            value = value.get(key);
            is_unknown
        })
    }
}

/// What a node holds besides its declared state.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct PrivateState {
    /// The `Debug` text of the actor.
    pub fields: String,
    /// The name and the deadline of each armed timer.
    pub timers: Vec<(String, Time)>,
    /// The `Debug` texts of the last records, as far as the log does not have them yet.
    pub new_records: Vec<String>,
    pub record_count: usize,
    pub durable_count: usize,
}

#[derive(Clone, PartialEq, Debug)]
pub struct StateChange {
    pub at: Time,
    pub node: NodeId,
    /// The index of the last event of the handler; `None` at the start of the trace.
    pub event: Option<u32>,
    /// The variables that have changed. After a crash they keep their values until the restart.
    pub state: State,
    pub private: Option<PrivateState>,
}

#[derive(Clone, PartialEq, Default, Debug)]
pub struct StateLog {
    pub changes: Vec<StateChange>,
    /// The declared state of each node at the start, and after each change. `None` while the node is down.
    pub moments: Vec<(Time, NodeId, Option<State>)>,
    /// See [`crate::setup::Settings::state_periods`]. Empty for the whole trace.
    pub periods: Vec<(Time, Time)>,
    /// The name and the nodes of each of the scenario's roles.
    pub roles: Vec<(String, NodeSet)>,
    /// The states at the end of the selected period, whatever the budget.
    pub end: Snapshot,
    /// When the budget for declared state was used up, and that for private state.
    pub stopped_at: Option<Time>,
    pub private_stopped_at: Option<Time>,
}

#[derive(Clone)]
pub(crate) struct StateRecorder {
    pub(crate) log: StateLog,
    detail: StateDetail,
    /// The latest state and the number of records of each node that is followed.
    current: ChunkMap<NodeId, (State, usize)>,
    values_read: usize,
    bytes_read: usize,
}

impl StateRecorder {
    pub(crate) fn new(detail: StateDetail, periods: Vec<(Time, Time)>) -> StateRecorder {
        StateRecorder {
            log: StateLog { periods, ..StateLog::default() },
            detail,
            current: ChunkMap::new(),
            values_read: 0,
            bytes_read: 0,
        }
    }

    pub(crate) fn follows(&self, node: NodeId, now: Time) -> bool {
        let periods = &self.log.periods;
        let next_period = periods.get(periods.partition_point(|(_, until)| *until < now));
        next_period.map_or(periods.is_empty(), |(from, _)| *from <= now)
            && self.log.stopped_at.is_none()
            && self.log.end.states.is_empty()
            && self.current.contains_key(&node)
    }

    /// The number of the node's records that the log has, if it still takes private state.
    pub(crate) fn known_records(&self, node: NodeId) -> Option<usize> {
        let is_wanted = self.detail == StateDetail::Private && self.log.private_stopped_at.is_none();
        is_wanted.then(|| self.current.get(&node).map_or(0, |(_, record_count)| *record_count))
    }

    pub(crate) fn keeps_moments(&self) -> bool {
        self.detail == StateDetail::Moments
    }

    pub(crate) fn add_moment(&mut self, at: Time, node: NodeId, state: Option<State>) {
        self.values_read += state.iter().flat_map(State::iter).map(|(_, value)| value.size()).sum::<usize>();
        self.log.stopped_at = (self.values_read > VALUES_MAX).then_some(at);
        let variables = state.clone().unwrap_or_default();
        let (known, _) = self.current.entry(node).or_default();
        if variables.is_empty() || *known != variables {
            *known = variables;
            self.log.moments.push((at, node, state));
        }
    }

    /// `change` has all variables, or none if the node is down.
    pub(crate) fn add(&mut self, mut change: StateChange) {
        let (known, record_count) = self.current.entry(change.node).or_default();
        if !change.state.is_empty() {
            self.values_read += change.state.iter().map(|(_, value)| value.size()).sum::<usize>();
            let changed = change.state.iter().filter(|(name, value)| known.is_empty() || known.get(name) != *value);
            let changed = changed.map(|(name, value)| (name, value.clone())).collect();
            *known = std::mem::replace(&mut change.state, changed);
        }
        if let Some(private) = &change.private {
            *record_count = private.record_count;
            self.bytes_read += private.fields.len() + private.new_records.iter().map(String::len).sum::<usize>();
        }
        // Each period reads all nodes, and has only a few handlers.
        let values_max = VALUES_MAX * self.log.periods.len().clamp(1, 5);
        self.log.stopped_at = (self.values_read > values_max).then_some(change.at);
        if self.bytes_read > PRIVATE_BYTES_MAX {
            self.log.private_stopped_at.get_or_insert(change.at);
        }
        if !change.state.is_empty() || change.private.is_some() {
            self.log.changes.push(change);
        }
    }
}
