//! Turns a path into the delays, faults and times with which a simulation takes the same steps.
//!
//! Messages and forced writes may take any time. A timer cannot fire early, so the steps are spaced out to give each timer its
//! duration. Where the order of the steps leaves no way to do so, the timer fires late.

use super::step::Action;
use super::timing::Timing;
use super::walk::{Transfer, Walk};
use crate::base::id::{NodeId, NodeSet};
use crate::base::link::{DropCause, Transit, TransitCorruption};
use crate::base::time::{Nanos, Time};
use crate::config::fault::{Fault, ScheduledFault, UnsyncedTail};
use crate::config::script::{NodeDraw, Outcomes, Script};
use crate::config::timetable::Timetable;
use crate::config::workload::ListedOperation;
use crate::world::NodeStatus;
use crate::world::schedule::Event;
use std::collections::BTreeMap;

impl Walk {
    /// Whether each timer runs for the duration that the search has seen, whenever it is armed.
    fn has_exact_timers(&self) -> bool {
        !self.world.reads_clocks() && self.world.clocks.is_empty()
    }

    /// The times of the steps, of the end and of the resumption. `gap` is the least time between two of them.
    fn times(&self, gap: Nanos) -> Vec<Nanos> {
        let resumption = self.steps.len() + 1;
        let mut timing = Timing::new(resumption + 1);
        for index in 1..=resumption {
            let step = self.steps.get(index);
            let elapsed = step.map_or(0, |(_, _, now)| now.since(self.steps[index - 1].2));
            if step.is_some_and(|(_, is_urgent, _)| *is_urgent) {
                timing.at_least(index - 1, index, 0);
                timing.at_most(index - 1, index, 0);
            } else {
                timing.at_least(index - 1, index, gap.saturating_add(elapsed));
            }
        }
        for wait in self.waits.iter().filter(|wait| wait.has_fired) {
            timing.at_least(wait.began, wait.ended.unwrap_or(resumption), wait.duration);
        }
        for wait in self.waits.iter().filter(|_| self.has_exact_timers()) {
            let longest = wait.requested.end().saturating_sub((!wait.has_fired).into());
            timing.at_most(wait.began, wait.ended.unwrap_or(resumption), longest);
        }
        timing.times.into_iter().map(|time| Nanos::try_from(time).unwrap_or(Nanos::MAX)).collect()
    }

    pub(super) fn timetable(&self, gap: Nanos) -> Timetable {
        let (times, world) = (self.times(gap), &self.world);
        let mut script = Script::default();
        self.script_messages(&times, &mut script);
        self.script_writes(&times, &mut script);
        self.choices.iter().for_each(|(node, outcome)| add_draw(&mut script, NodeDraw::Choice, *node, *outcome));
        let late_timers = self.script_timers(&times, &mut script);
        let actions = || self.steps.iter().zip(&times).map(|((step, ..), at)| (step.action, Time(*at)));
        let faults = actions().filter_map(|(action, at)| match action {
            Action::Crash(node) => Some(ScheduledFault::new(at, Fault::Crash(NodeSet::one(node), UnsyncedTail::Lost))),
            Action::Restart(node) => Some(ScheduledFault::new(at, Fault::Restart(NodeSet::one(node)))),
            _ => None,
        });
        let generated = world.active_script.iter().flat_map(|script| &script.record).flat_map(|record| &record.operations);
        let retime = |((population, listed), step): (&(u32, ListedOperation), &usize)| {
            (*population, ListedOperation { at: Time(times[*step]), ..listed.clone() })
        };
        Timetable {
            steps: self.steps.len() - 1,
            end: Time(times[self.steps.len()]),
            resumption: Time(times[self.steps.len() + 1]),
            script,
            late_timers,
            faults: faults.collect(),
            down: (0..world.run.nodes).map(NodeId).filter(|id| world.nodes[id.index()].status == NodeStatus::Down).collect(),
            planned_starts: actions()
                .filter(|(action, _)| matches!(action, Action::InvokeOperation(_)))
                .map(|(_, at)| at)
                .collect(),
            generated_operations: generated.zip(&self.generated_starts).map(retime).collect(),
            events: world.events,
            statuses: world.operations.outcomes.iter().map(|outcome| outcome.status).collect(),
        }
    }

    fn script_messages(&self, times: &[Nanos], script: &mut Script) {
        for Transfer { link, sent, arrivals, is_in_flight, forgery } in self.transfers.values() {
            let arrivals = arrivals.iter().copied().chain(is_in_flight.then_some(self.steps.len()));
            let mut delays = arrivals.map(|arrival| times[arrival] - times[*sent]);
            let corruption = forgery.map(|choice| TransitCorruption::Undetected(choice.into()));
            let fate = delays.next().map(|delay| Transit { delay, copy_delay: delays.next(), corruption }).ok_or(DropCause::Loss);
            let fates = script.messages.entry(*link).or_default();
            fates.insert(fates.len() as u32, fate);
        }
    }

    /// A disk starts a write when it has completed the previous one, unless the node has crashed in between.
    fn script_writes(&self, times: &[Nanos], script: &mut Script) {
        let mut busy_until = BTreeMap::new();
        for write in self.writes.iter().filter(|write| self.world.disks.sync_latency(write.node).is_some()) {
            let Event::Synced(incarnation, _) = write.completion else { continue };
            let end = times[write.ended.unwrap_or(self.steps.len())];
            let start = busy_until.insert((write.node, incarnation), end).unwrap_or(0).max(times[write.began]);
            add_draw(script, NodeDraw::Write, write.node, end.saturating_sub(start));
        }
    }

    /// Chooses the durations of random timers, and returns the late timers.
    fn script_timers(&self, times: &[Nanos], script: &mut Script) -> BTreeMap<NodeId, Outcomes<Nanos>> {
        let (mut late_timers, mut counts) = (BTreeMap::<_, Outcomes<Nanos>>::new(), BTreeMap::new());
        let resumption = self.steps.len() + 1;
        // By this much, the simulation's clocks run ahead of the search's. A timer for a fixed deadline is that much shorter.
        let lead = times[resumption] - self.world.now.0;
        for wait in &self.waits {
            let position = *counts.entry(wait.owner).and_modify(|count| *count += 1).or_insert(0);
            let ended = wait.ended.unwrap_or(resumption);
            let needed = (times[ended] - times[wait.began]).saturating_add((!wait.has_fired).into());
            let (low, high) = (*wait.requested.start(), *wait.requested.end());
            if low < high {
                add_draw(
                    script,
                    NodeDraw::Timer,
                    wait.owner,
                    if self.has_exact_timers() { needed.clamp(low, high) } else { low },
                );
            }
            let longest = if self.has_exact_timers() { high } else { wait.duration.saturating_sub(lead) };
            if needed > longest && ended > wait.began {
                late_timers.entry(wait.owner).or_default().insert(position, needed);
            }
        }
        late_timers
    }
}

fn add_draw(script: &mut Script, purpose: NodeDraw, node: NodeId, outcome: u64) {
    let outcomes = script.draws.entry((purpose, node)).or_default();
    outcomes.insert(outcomes.len() as u32, outcome);
}
