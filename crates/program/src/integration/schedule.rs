//! Decides when a test starts, and on which node.

use super::Test;
use crate::abort::Abort;
use crate::cluster::Shared;
use crate::node::start_simulation;
use crate::workloads::Request;
use quorate_engine::fault::{Fault, absent_at_start};
use quorate_engine::setup::{Setup, Workload};
use quorate_engine::{NodeId, Time};
use std::cmp::Reverse;
use std::rc::Rc;

impl Test {
    /// Knows only the faults that have a fixed time.
    pub(super) fn schedule_by_plan(&mut self, setup: &Setup) {
        let timed = setup.faults.iter().filter(|planned| planned.trigger.is_none());
        let faults: Vec<(Time, Fault)> = timed.map(|planned| (planned.at, planned.fault.clone())).collect();
        let times = faults.iter().map(|(at, _)| *at).chain(setup.network.changes.iter().map(|change| change.at));
        self.schedule(setup, &faults, times.max().unwrap_or(Time::ZERO));
    }

    /// A crash would kill the test, so it gets the first of the nodes that keep running for longest.
    fn schedule(&mut self, setup: &Setup, faults: &[(Time, Fault)], last_fault: Time) {
        self.start = self.after_faults.map_or(0, |delay| last_fault.max(self.last_command).0.saturating_add(delay)).max(self.at);
        let (start, absent) = (Time(self.start), absent_at_start(&setup.faults));
        let best = self.candidates.iter().min_by_key(|node| Reverse(runs_until(*node, absent.contains(*node), faults, start)));
        self.node = best.expect("a role has nodes");
    }
}

/// When a fault next stops the node. `None` if the node is not running at `start`.
fn runs_until(node: NodeId, mut is_down: bool, faults: &[(Time, Fault)], start: Time) -> Option<Time> {
    let (mut is_paused, mut next_stop) = (false, Time::NEVER);
    for (at, fault) in faults.iter().filter(|(_, fault)| fault.affected_nodes().is_some_and(|nodes| nodes.contains(node))) {
        match fault {
            Fault::Crash(..) | Fault::Leave(_) | Fault::Pause(_) if *at > start => next_stop = next_stop.min(*at),
            _ if *at > start => {}
            Fault::Crash(..) | Fault::Leave(_) => (is_down, is_paused) = (true, false),
            Fault::Restart(_) | Fault::Join(_) => is_down = false,
            Fault::Pause(_) => is_paused = true,
            Fault::Resume(_) => is_paused = false,
            _ => {}
        }
    }
    (!is_down && !is_paused).then_some(next_stop)
}

/// Only a run shows when a fault happens that waits for an event, and whom it strikes. This makes one without the tests that wait
/// for the last fault. The real run equals it until the first of them starts.
pub(crate) fn await_triggered_faults(
    setup: &Setup,
    shared: &Shared,
    prepare: impl FnOnce() -> Result<(Rc<Shared>, Workload<Request>), Abort>,
) -> Result<(), Abort> {
    let has_triggers = setup.faults.iter().any(|planned| planned.trigger.is_some() || planned.target.is_some())
        || setup.settings.nemesis.as_ref().is_some_and(|nemesis| !nemesis.kinds.is_empty());
    let tests = &mut shared.state.borrow_mut().tests;
    if !has_triggers || tests.iter().all(|test| test.after_faults.is_none()) {
        return Ok(());
    }
    let (trial, workload) = prepare()?;
    for test in trial.state.borrow_mut().tests.iter_mut().filter(|test| test.after_faults.is_some()) {
        test.start = u64::MAX;
    }
    let outcome = start_simulation(setup, &trial, workload, None).complete()?.outcome;
    for test in tests.iter_mut().filter(|test| test.after_faults.is_some()) {
        test.schedule(setup, outcome.faults().changes(), outcome.faults().calm_since());
    }
    Ok(())
}
