//! Reads the states of nodes for traces and measures, and gives the nodes their initial disks. Reading never changes a run.

use super::{NodeStatus, World};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::base::timers::Slots;
use crate::config::fault::{Fault, ScheduledFault};
use crate::config::state::State;
use crate::config::state::log::{PrivateState, Snapshot, StateChange, TRACED_NODES_MAX};
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::protocol::context::Effect;
use crate::record::trace::truncated_debug_text;
use crate::world::schedule::Schedule;

/// A trace that begins later shows only the last records of a disk.
const EARLIER_RECORDS_MAX: usize = 20;

/// A reason to read all states before the events of some instant.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Probe {
    TraceStart,
    TraceEnd,
    /// An index into the queries about events.
    Query(usize),
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    #[cold]
    pub(super) fn write_initial_disks(&mut self) {
        let Some(initial) = &self.run.settings.initial else { return };
        let disks = A::initial_disks(&self.options, &initial.states(self.run.nodes)).expect("the states were validated");
        (0..).zip(disks).for_each(|(node, records)| self.set_initial_records(NodeId(node), records));
    }

    /// A node that starts from a given state, and crashes at 0s, is meant to be down already. So its start sends nothing.
    pub(super) fn silence_if_given_as_down(&mut self, node: NodeId) {
        let is_crash_at_start = |planned: &ScheduledFault| {
            planned.at == Time::ZERO
                && planned.trigger.is_none()
                && matches!(&planned.fault, Fault::Crash(nodes, _) if nodes.contains(node))
        };
        if self.run.settings.initial.is_some() && self.run.faults.iter().any(is_crash_at_start) {
            let sends = |effect: &Effect<A>| {
                matches!(effect, Effect::Send(..) | Effect::Broadcast(_) | Effect::AddRecipient(_) | Effect::Multicast(_))
                    || matches!(effect, Effect::StandAside | Effect::HandOver(_))
            };
            self.effects.retain(|effect| !sends(effect));
        }
    }

    pub(crate) fn plan_probes(&mut self) {
        let mut probes = Vec::new();
        if let Some((states, selection)) = self.recorder.states() {
            states.log.roles = self.run.settings.roles.iter().map(|(name, nodes)| (name.to_string(), nodes.clone())).collect();
            let starts =
                states.log.periods.iter().map(|(from, _)| *from).chain(states.log.periods.is_empty().then_some(selection.from));
            probes.extend(starts.map(|at| (at, Probe::TraceStart)).chain([(selection.until, Probe::TraceEnd)]));
        }
        let queries = self.run.settings.event_queries.iter().flat_map(|asked| asked.queries.iter().enumerate());
        probes.extend(queries.filter_map(|(index, query)| Some((query.time_of_state()?, Probe::Query(index)))));
        self.timeline.set_probes(probes);
    }

    /// Takes the next probe if it is the horizon, which the run must have reached, or if the run `has_ended`. Returns whether it did.
    #[cold]
    #[inline(never)]
    pub(crate) fn take_due_probe(&mut self, has_ended: bool) -> bool {
        let Some((at, probe)) = self.timeline.pop_probe(has_ended) else { return false };
        let selected = self.recorder.states().and_then(|(_, selection)| selection.nodes.clone());
        let all = (0..self.run.nodes).map(NodeId);
        let traced =
            all.clone().filter(|node| selected.as_ref().is_none_or(|nodes| nodes.contains(*node))).take(TRACED_NODES_MAX);
        match probe {
            Probe::TraceStart if self.recorder.states().is_some_and(|(states, _)| states.log.stopped_at.is_some()) => {}
            Probe::TraceStart => traced.for_each(|node| self.log_state(at, node, None)),
            Probe::TraceEnd => {
                let end = self.snapshot(traced.collect());
                self.recorder.states().expect("the probe is for the trace").0.log.end = end;
            }
            Probe::Query(index) => {
                let snapshot = self.snapshot(all.collect());
                self.gatherer.as_mut().expect("the probe is for a query").answer_with_states(index, snapshot);
            }
        }
        true
    }

    fn state_of(&self, id: NodeId) -> Option<State> {
        let node = &self.nodes[id.index()];
        (node.status != NodeStatus::Down).then(|| node.actor.declared_state(&self.options))
    }

    fn snapshot(&self, nodes: Vec<NodeId>) -> Snapshot {
        Snapshot { leader: self.leaders.leader(), states: nodes.into_iter().map(|node| (node, self.state_of(node))).collect() }
    }

    /// Adds what a handler or a crash has changed to the trace.
    #[cold]
    #[inline(never)]
    pub(super) fn trace_state(&mut self, id: NodeId) {
        let Some((states, _)) = self.recorder.states().filter(|(states, _)| states.follows(id, self.now)) else { return };
        if states.keeps_moments() {
            self.log_state(self.now, id, None);
        } else if let Some(event) = self.recorder.latest_event(self.now, id) {
            self.log_state(self.now, id, Some(event));
        }
    }

    fn log_state(&mut self, at: Time, node: NodeId, event: Option<u32>) {
        let known_records = self.recorder.states().and_then(|(states, _)| states.known_records(node));
        let private = known_records.map(|count| self.private_state(node, count, event.is_none()));
        let state = self.state_of(node);
        match self.recorder.states() {
            Some((states, _)) if states.keeps_moments() => states.add_moment(at, node, state),
            Some((states, _)) => states.add(StateChange { at, node, event, state: state.unwrap_or_default(), private }),
            None => {}
        }
    }

    fn private_state(&self, id: NodeId, known_records: usize, is_first: bool) -> PrivateState {
        let (node, disk) = (&self.nodes[id.index()], self.disks.by_node.get(id.index()));
        let records = disk.map_or(&[][..], |disk| disk.records());
        let skipped = if is_first { records.len().saturating_sub(EARLIER_RECORDS_MAX) } else { known_records };
        let fields = (node.status != NodeStatus::Down).then(|| node.actor.private_fields(&self.options)).flatten();
        PrivateState {
            fields: fields.unwrap_or_default(),
            timers: self.armed_timers(id).into_iter().map(|(_, name, deadline)| (name, deadline)).collect(),
            new_records: records.iter().skip(skipped).map(truncated_debug_text).collect(),
            record_count: records.len(),
            durable_count: disk.map_or(0, |disk| disk.durable_count()),
        }
    }

    /// The index, the name and the deadline of each.
    pub(super) fn armed_timers(&self, id: NodeId) -> Vec<(u8, String, Time)> {
        let armed = self.nodes[id.index()].timers.slots().iter().enumerate().filter(|(_, slot)| slot.is_armed());
        armed.map(|(index, slot)| (index as u8, A::timer_name(&self.options, id, index), Time(slot.deadline))).collect()
    }
}
