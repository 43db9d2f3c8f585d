//! The start-up of the options `start-spread` and `ready`. As in Maelstrom, clients, faults and the time limit begin when the last node
//! is ready. A scenario's times are fixed, so the nodes start in a simulation of their own, and the run takes over their processes.
//! Their clocks are then ahead of the run's by the length of the start-up.
//!
//! The start-up has no faults and loses no messages, so a recorded or shrunk run, whose faults differ, begins in the same state.

use super::{Life, Node};
use crate::cluster::{Shared, State};
use crate::events::NodeFact;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::fault::absent_at_start;
use quorate_engine::outcome::RunError;
use quorate_engine::setup::{ClockGroup, Settings, Setup, Workload};
use quorate_engine::spread::Spread;
use quorate_engine::time::{Nanos, SECOND};
use quorate_engine::{Fact, NodeId, NodeSet};
use quorate_host::{Next, Slice};
use std::rc::Rc;

/// The start-up ends much earlier, because a node that is not ready in time violates `initialises`.
const DURATION_MAX: Nanos = 100_000 * SECOND;

#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Phase {
    Starting,
    /// All nodes are ready. The processes rest until the messages under way have reached their input.
    Draining,
    #[default]
    Over,
}

#[derive(Default)]
pub(crate) struct StartUp {
    pub(super) phase: Phase,
    /// How far the clocks of processes are ahead of those of their nodes. 0 until the start-up is over.
    pub(crate) head_start: Nanos,
    /// The nodes that take part.
    pub(super) present: NodeSet,
    /// Those whose servers are ready.
    pub(super) ready: ChunkSet<NodeId>,
    /// When the last node became ready.
    ready_at: Nanos,
    /// What each node takes into the run.
    pub(super) lives: ChunkMap<NodeId, Life>,
    pub(super) facts: ChunkMap<NodeId, Vec<NodeFact>>,
}

impl StartUp {
    pub(super) fn leaves_out(&self, node: NodeId) -> bool {
        self.phase != Phase::Over && !self.present.contains(node)
    }

    /// Keeps a fact of the start-up, which the run reports at time 0. Those that can trigger faults are dropped.
    pub(crate) fn keep(&mut self, node: NodeId, fact: &NodeFact) {
        if self.phase != Phase::Over && fact.kind().is_none() {
            let mut fact = fact.clone();
            if let NodeFact::Broke(violation) = &mut fact {
                violation.evidence.insert_str(0, "during the start-up, ");
            }
            self.facts.entry(node).or_default().push(fact);
        }
    }
}

/// Starts the nodes of `setup`, and runs them until all are ready or one misbehaves.
pub(crate) fn simulate(setup: &Setup, shared: &Rc<Shared>) -> Result<(), RunError> {
    let steady = |group: &ClockGroup| ClockGroup { drift_ppb: Spread::ZERO, wander: None, jumps: None, ..group.clone() };
    let plain = Setup::plain(setup.seed, setup.nodes, DURATION_MAX, setup.network.links[0].latency.clone());
    let plain = Setup { clocks: setup.clocks.iter().map(steady).collect(), ..plain };
    let plain = Setup { settings: Settings { ordered_links: shared.has_ordered_links, ..Settings::default() }, ..plain };
    // A server that joins later must not become a member now.
    let absent = if shared.options.waits_for_servers() { absent_at_start(&setup.faults) } else { NodeSet::default() };
    let present = NodeSet::range(0, setup.nodes).without(&absent);
    shared.state.borrow_mut().start_up = StartUp { phase: Phase::Starting, present, ..StartUp::default() };
    let no_requests = Workload { planned: Vec::new(), make: Rc::new(|_, _| unreachable!("the start-up has no clients")) };
    let outcome = quorate_engine::simulate::simulate::<Node>(&plain, shared, no_requests)?.outcome;
    let State { lives, start_up, journal, .. } = &mut *shared.state.borrow_mut();
    start_up.phase = Phase::Over;
    start_up.head_start = outcome.violations.first().map_or(start_up.ready_at, |violation| violation.at.0);
    journal.iter_mut().for_each(|journal| journal.end_start_up(start_up.head_start));
    for (node, life) in (0..).zip(lives) {
        let Some(mut life) = life.take().filter(|_| !absent.contains(NodeId(node))) else { continue };
        life.slice = life.slice.map(|slice| earlier_by(slice, start_up.head_start));
        (life.has_work, life.last_input.0) = (true, 0);
        life.last_arrivals.clear();
        start_up.lives.insert(NodeId(node), life);
    }
    Ok(())
}

pub(super) fn end_if_all_are_ready(state: &mut State, now: Nanos) {
    let is_ready = |node: NodeId| state.lives[node.index()].as_ref().is_some_and(Life::is_ready);
    if state.start_up.phase == Phase::Starting && state.start_up.present.iter().all(is_ready) {
        state.start_up.phase = Phase::Draining;
        state.start_up.ready_at = now;
    }
}

/// Converts the times of a slice from the clock of a process to that of its node.
pub(super) fn earlier_by(mut slice: Slice, head_start: Nanos) -> Slice {
    slice.until = slice.until.saturating_sub(head_start);
    if let Next::Sleeps(until) = &mut slice.next {
        *until = until.saturating_sub(head_start);
    }
    slice
}
