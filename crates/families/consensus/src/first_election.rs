//! The first election of a run whose scenario places the first leader. The chosen server campaigns at once, and no server starts
//! another election for a few timeouts, so that the campaign survives lost messages and round trips that exceed a timeout. If the
//! chosen server is down or cut off, the usual elections follow.

use quorate_engine::{Actor, Context};

/// The number of election timeouts for which servers wait for the chosen server to win.
const TIMEOUTS_WAITED: u8 = 3;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct FirstElection {
    timeouts_left: u8,
}

impl FirstElection {
    /// The state of a server that starts. Only a server that has never run before takes part in the first election.
    pub(crate) fn at_start<A: Actor>(ctx: &Context<'_, A>, records: &[A::Record]) -> FirstElection {
        let is_placed =
            ctx.first_leader().is_some() && ctx.restarts() == 0 && (records.is_empty() || ctx.initial_state().is_some());
        FirstElection { timeouts_left: if is_placed { TIMEOUTS_WAITED } else { 0 } }
    }

    pub(crate) fn is_running(self) -> bool {
        self.timeouts_left > 0
    }

    pub(crate) fn is_candidate<A: Actor>(self, ctx: &Context<'_, A>) -> bool {
        self.is_running() && ctx.first_leader() == Some(ctx.node())
    }

    /// Counts an election timeout. Returns whether the server keeps waiting, instead of starting an election.
    pub(crate) fn outlasts_timeout(&mut self) -> bool {
        let is_running = self.is_running();
        self.timeouts_left = self.timeouts_left.saturating_sub(1);
        is_running
    }

    /// Call this when the server leads or follows a leader.
    pub(crate) fn end(&mut self) {
        self.timeouts_left = 0;
    }
}
