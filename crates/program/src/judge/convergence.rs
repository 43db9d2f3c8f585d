//! Measures the convergence of sets and counters from reads, because a program publishes no digests. The result is an upper bound:
//! the time by which each live node had returned the final state, and returned no other afterwards.

use super::Run;
use quorate_check::history::{Answer, Call, Model, Operation};
use quorate_engine::OpId;
use quorate_engine::Time;
use quorate_engine::convergence::ConvergenceOutcome;

impl Run<'_> {
    /// Returns `None` unless the reads show the state of every live node after the last update.
    pub(crate) fn convergence(&self) -> Option<ConvergenceOutcome> {
        let last_update = self.last_update().filter(|_| matches!(self.history.model, Model::Broadcast | Model::Counter))?;
        let mut latest: Vec<Option<(&Answer, Time)>> = vec![None; self.is_up.len()];
        let mut is_read_late = vec![false; self.is_up.len()];
        for read in self.history.operations.iter().filter(|operation| operation.call == Call::Read) {
            let outcome = self.outcome_of(read);
            let (Some(state), Some(completed)) = (read.answer(), outcome.completed()) else { continue };
            let node = self.outcome.responder(OpId(read.id as u32)).index();
            latest[node] = latest[node].filter(|(earlier, _)| *earlier == state).or(Some((state, completed)));
            is_read_late[node] = outcome.invoked() >= Some(last_update);
        }
        let live = (0..latest.len()).filter(|node| self.is_up[*node]);
        let finals: Vec<(&Answer, Time)> = live.map(|node| latest[node].filter(|_| is_read_late[node])).collect::<Option<_>>()?;
        let mut states: Vec<&Answer> = Vec::new();
        for (state, _) in &finals {
            states.extend((!states.contains(state)).then_some(*state));
        }
        let missing = (!states.is_empty()).then(|| self.count_missing(&states))?;
        let since = finals
            .iter()
            .map(|(_, since)| *since)
            .max()
            .filter(|_| states.len() == 1 && missing == 0 && self.excess_of(states[0]) == 0);
        Some(ConvergenceOutcome { missing, ..self.convergence_since(since, Some(last_update), finals.len(), states.len()) })
    }

    /// The time after which the reads show no difference from the final state. The nodes may have agreed from then on.
    pub(crate) fn last_known_difference(&self) -> Option<Time> {
        let reads = || self.history.operations.iter().filter(|operation| operation.call == Call::Read);
        let is_at_live_node = |read: &&Operation| self.is_up[self.outcome.responder(OpId(read.id as u32)).index()];
        let answered = || reads().filter(|read| read.answer().is_some()).filter(is_at_live_node);
        let last = answered().max_by_key(|read| self.outcome_of(read).invoked())?;
        let differing = answered().filter(|read| read.answer() != last.answer());
        differing.filter_map(|read| self.outcome_of(read).invoked()).max().max(self.last_update())
    }

    /// `since` is `None` if the live nodes have not agreed.
    pub(crate) fn convergence_since(
        &self,
        since: Option<Time>,
        last_update: Option<Time>,
        live: usize,
        states: usize,
    ) -> ConvergenceOutcome {
        let after = |start: Time| since.map(|since| since.0.saturating_sub(start.0));

        ConvergenceOutcome {
            replicated: true,
            since,
            last_update,
            time: after(last_update.unwrap_or(Time::ZERO)),
            after_heal: self.outcome.convergence.last_heal.and_then(after),
            rounds: None,
            live: live as u32,
            states: states as u32,
            missing: 0,
            ..self.outcome.convergence.clone()
        }
    }

    /// The number of acknowledged updates that any of the states lacks. A counter shows only the least number that explains it.
    fn count_missing(&self, states: &[&Answer]) -> u32 {
        let acknowledged = || self.history.operations.iter().filter(|operation| operation.is_ok()).map(|update| &update.call);
        let lacks =
            |value| states.iter().any(|state| matches!(state, Answer::Values(held) if held.binary_search(value).is_err()));
        let least_missing = |state: &&Answer| {
            let excess = self.excess_of(state);
            let deltas = acknowledged().filter_map(|call| if let Call::Increment(delta) = call { Some(*delta) } else { None });
            let largest = deltas.filter(|delta| delta.signum() * excess.signum() < 0).map(i64::unsigned_abs).max();
            largest.map_or(0, |largest| excess.unsigned_abs().div_ceil(largest).min(acknowledged().count() as u64) as usize)
        };
        let missing_values = acknowledged().filter(|call| matches!(call, Call::Add(value) if lacks(value))).count();
        (missing_values + states.iter().map(least_missing).max().unwrap_or(0)) as u32
    }

    /// By how much a counter exceeds the highest sum that the updates allow; negative if it is below the lowest.
    fn excess_of(&self, state: &Answer) -> i64 {
        let Answer::Number(sum) = state else { return 0 };
        let updates = self.history.operations.iter().filter(|operation| operation.is_possible());
        let (low, high) = updates.fold((0, 0), |(low, high), update| match (&update.call, update.is_ok()) {
            (Call::Increment(delta), true) => (low + delta, high + delta),
            (Call::Increment(delta), false) => (low + delta.min(&0), high + delta.max(&0)),
            _ => (low, high),
        });
        sum.saturating_sub(*sum.clamp(&low, &high))
    }
}
