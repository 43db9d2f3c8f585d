//! Checks causal memory by looking for the bad patterns WriteHBInitRead and CyclicHB (Bouajjani et al., "On verifying causal
//! consistency", POPL 2017). The happens-before order (HB) of a session starts as the causal order and grows: if a read of the
//! session saw the write `w`, all other writes to the key that precede the read also precede `w`. Each session is checked once,
//! at its last event (read or write), because the order at that event contains the orders at the earlier events.
//!
//! The edges that a read adds join writes that precede the read, so they can only extend the past of earlier reads. A single pass
//! from the last read to the first therefore finds all edges.

use super::{BadPattern, CausalOrder};
use crate::budget::{Budget, Exhausted};
use crate::history::process_name;
use crate::traces::Source;
use crate::traces::graph::{Components, Graph, shortest_path};
use quorate_collections::ChunkMap;
use std::ops::Range;

/// Finds WriteHBInitRead or CyclicHB in any session.
pub(super) fn find_bad_pattern(causal_order: &CausalOrder<'_>, budget: &mut Budget<'_>) -> Result<Option<BadPattern>, Exhausted> {
    let events = 0..causal_order.trace.events.len();
    let mut happens_before = HappensBefore {
        causal_order,
        predecessors: events.map(|event| causal_order.predecessors.successors(event).to_vec()).collect(),
        derived_orders: ChunkMap::new(),
        first_followers: Vec::new(),
    };
    for session in causal_order.trace.sessions() {
        if let Some(pattern) = happens_before.check_session(session, budget)? {
            return Ok(Some(pattern));
        }
    }
    Ok(None)
}

/// The happens-before order of one session at a time.
struct HappensBefore<'a> {
    causal_order: &'a CausalOrder<'a>,
    /// The direct predecessors of each event: those of the causal order, followed by the derived write-write edges.
    predecessors: Vec<Vec<u32>>,
    /// Maps each derived edge, as (earlier write, later write), to the read that orders the writes.
    derived_orders: ChunkMap<(usize, usize), usize>,
    /// For each event, the first event of the session that follows or equals it; `usize::MAX` if there is none.
    first_followers: Vec<usize>,
}

impl HappensBefore<'_> {
    fn check_session(&mut self, session: Range<usize>, budget: &mut Budget<'_>) -> Result<Option<BadPattern>, Exhausted> {
        const BYTES_PER_EDGE: u64 = 64;
        let CausalOrder { trace, past, .. } = self.causal_order;
        for (_, later) in std::mem::take(&mut self.derived_orders).into_keys() {
            self.predecessors[later].pop();
        }
        budget.spend(trace.events.len() as u64)?;
        self.first_followers = vec![usize::MAX; trace.events.len()];
        for event in session.clone() {
            self.set_follower(event, event, budget)?;
        }
        for read in session.clone().rev() {
            let Some(source) = trace.source(read) else { continue };
            let writes = past.latest_where(read, |write| self.first_followers[write] <= read, budget)?;
            match (source, writes.first()) {
                (Source::Initial, Some(write)) => return self.describe_initial_read(read, *write, budget).map(Some),
                (Source::Write(source), _) => {
                    for write in writes.into_iter().filter(|write| write != source && !past.reaches(*source, *write)) {
                        if self.derived_orders.insert((write, *source), read).is_none() {
                            self.predecessors[*source].push(write as u32);
                            self.set_follower(write, self.first_followers[*source], budget)?;
                        }
                    }
                    budget.check_memory(past.bytes() + BYTES_PER_EDGE * self.derived_orders.len() as u64)?;
                }
                _ => {}
            }
        }
        if self.derived_orders.is_empty() {
            return Ok(None);
        }
        budget.spend((trace.events.len() + self.derived_orders.len()) as u64)?;
        let event_on_cycle = Components::new(&self.predecessors).nodes_on_cycles().min();
        event_on_cycle.map(|event| self.describe_cycle(trace.operation(session.start).process, event, budget)).transpose()
    }

    /// Records that `follower`, an event of the session, follows or equals `event` and thus follows all its predecessors.
    fn set_follower(&mut self, event: usize, follower: usize, budget: &mut Budget<'_>) -> Result<(), Exhausted> {
        let mut pending = vec![event as u32];
        while let Some(event) = pending.pop().map(|event| event as usize) {
            if follower < self.first_followers[event] {
                budget.spend(self.predecessors[event].len() as u64)?;
                self.first_followers[event] = follower;
                pending.extend(&self.predecessors[event]);
            }
        }
        Ok(())
    }

    /// Describes WriteHBInitRead: `write` precedes a read of the initial value.
    fn describe_initial_read(&self, read: usize, write: usize, budget: &mut Budget<'_>) -> Result<BadPattern, Exhausted> {
        let trace = self.causal_order.trace;
        let path = shortest_path(&self.predecessors, read, write, budget)?.expect("the write precedes the read");
        let text = format!(
            "{} saw the initial value, although in the view of {}, {} precedes that read: {}",
            trace.describe(read),
            trace.operation(read).process_name(),
            trace.describe(write),
            self.describe_path(&path)
        );
        Ok(BadPattern { name: "WriteHBInitRead", events: vec![read, write], text })
    }

    /// Describes CyclicHB: `event` precedes itself in the view of `process`.
    fn describe_cycle(&self, process: i64, event: usize, budget: &mut Budget<'_>) -> Result<BadPattern, Exhausted> {
        let mut events = shortest_path(&self.predecessors, event, event, budget)?.expect("the event precedes itself");
        let text =
            format!("the reads of {} require a cyclic order of writes: {}", process_name(process), self.describe_path(&events));
        events.pop();
        Ok(BadPattern { name: "CyclicHB", events, text })
    }

    fn describe_path(&self, path: &[usize]) -> String {
        path.windows(2).map(|pair| self.describe_step(pair[0], pair[1])).collect::<Vec<_>>().join("; ")
    }

    fn describe_step(&self, event: usize, predecessor: usize) -> String {
        let trace = self.causal_order.trace;
        if self.causal_order.is_step(event, predecessor) {
            return self.causal_order.describe_step(event, predecessor);
        }
        let read = self.derived_orders[&(predecessor, event)];
        format!(
            "{} precedes {}, which saw {}, so operation {} comes before operation {}",
            trace.describe(predecessor),
            trace.describe(read),
            trace.describe(event),
            trace.id(predecessor),
            trace.id(event)
        )
    }
}
