//! A bounded model checker: tries every interleaving of deliveries, timers, client requests, message losses and crashes. The
//! search is breadth-first, so the first violation found has a shortest path. A state consists of the replicas, their disks, the
//! messages in flight, the armed timers, the clients' state, the remaining fault budget and the invariant monitor. Message counts
//! and sequence numbers are not part of a state, and clocks are included only if the protocol reads them.
//!
//! An [`Exploration`](crate::exploration::Exploration) in the setup's settings adds further bounds, reductions, and the checks of
//! whole runs.

pub mod moments;
mod moves;
pub mod outcomes;
mod parts;
mod search;
mod space;
mod step;
mod timetable;
mod timing;
mod transitions;
mod walk;
mod witness;

use crate::base::violation::Violation;
use crate::config::exploration::SearchBounds;
use crate::config::setup::{Setup, Workload};
use crate::drivers::erased::ErasedJob;
use crate::protocol::actor::Actor;
pub use step::PathStep;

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

/// Searches the states that `setup` can reach. The setup's times, latencies and faults are ignored; `bounds` limits the faults.
pub fn explore<A: Actor>(
    setup: &Setup,
    options: &A::Options,
    workload: impl Into<Workload<A::Request>>,
    bounds: &SearchBounds,
) -> SearchResult {
    ErasedJob::new::<A>(setup.clone(), options, workload.into()).explore(bounds)
}

/// Replays a path that a search found. Returns the violation at the end of the path, if the violation recurs.
pub fn follow<A: Actor>(
    setup: &Setup,
    options: &A::Options,
    workload: impl Into<Workload<A::Request>>,
    path: &[PathStep],
) -> Option<Violation> {
    ErasedJob::new::<A>(setup.clone(), options, workload.into()).follow(path)
}
