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
        let missing = states.iter().map(|state| self.count_missing(state)).max()?;
        let since = finals.iter().map(|(_, since)| *since).max().filter(|_| states.len() == 1 && missing == 0);
        Some(ConvergenceOutcome { missing, ..self.convergence_since(since, last_update, finals.len(), states.len()) })
    }

    /// `since` is `None` if the live nodes have not agreed.
    pub(crate) fn convergence_since(
        &self,
        since: Option<Time>,
        last_update: Time,
        live: usize,
        states: usize,
    ) -> ConvergenceOutcome {
        let after = |start: Time| since.map(|since| since.0.saturating_sub(start.0));
        ConvergenceOutcome {
            replicated: true,
            since,
            last_update: Some(last_update),
            time: after(last_update),
            after_heal: self.outcome.convergence.last_heal.and_then(after),
            rounds: after(last_update).map(|time| time.div_ceil(self.setup.round)),
            live: live as u32,
            states: states as u32,
            missing: 0,
            ..self.outcome.convergence.clone()
        }
    }

    /// The number of acknowledged updates that a state lacks. A counter shows only whether it lacks any.
    fn count_missing(&self, state: &Answer) -> u32 {
        let updates = self.history.operations.iter().filter(|operation| operation.is_possible());
        match state {
            Answer::Values(values) => {
                let is_missing =
                    |update: &&Operation| matches!(&update.call, Call::Add(value) if values.binary_search(value).is_err());
                updates.filter(|update| update.is_ok()).filter(is_missing).count() as u32
            }
            Answer::Number(sum) => {
                let (low, high) = updates.fold((0, 0), |(low, high), update| match (&update.call, update.is_ok()) {
                    (Call::Increment(delta), true) => (low + delta, high + delta),
                    (Call::Increment(delta), false) => (low + delta.min(&0), high + delta.max(&0)),
                    _ => (low, high),
                });
                u32::from(!(low..=high).contains(sum))
            }
            _ => 0,
        }
    }
}
