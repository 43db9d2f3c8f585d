//! Checks causal memory by looking for the bad patterns WriteHBInitRead and CyclicHB (Bouajjani et al., "On verifying causal
//! consistency", POPL 2017). The happens-before order (HB) of a session starts as the causal order and grows: if a read of the
//! session saw the write `w`, all other writes to the key that precede the read also precede `w`. Each session is checked once,
//! at its last event (read or write), because the order at that event contains the orders at the earlier events.

use super::{BadPattern, CausalOrder};
use crate::budget::{Budget, Exhausted};
use crate::traces::Source;
use crate::traces::bits::{BitMatrix, shortest_path};

/// Finds WriteHBInitRead or CyclicHB in any session.
pub(super) fn find_bad_pattern(causal_order: &CausalOrder<'_>, budget: &mut Budget<'_>) -> Result<Option<BadPattern>, Exhausted> {
    let events = &causal_order.trace.events;
    let last_events =
        (0..events.len()).filter(|event| events.get(event + 1).is_none_or(|next| next.session != events[*event].session));
    for last_event in last_events {
        if let Some(pattern) = HappensBefore::new(causal_order, last_event, budget)?.derive_orders(budget)? {
            return Ok(Some(pattern));
        }
    }
    Ok(None)
}

/// The happens-before order of one session.
struct HappensBefore<'a> {
    causal_order: &'a CausalOrder<'a>,
    session: usize,
    /// The events in the session's past, sorted so that causes come first.
    past_events: Vec<usize>,
    /// For each event, the events that happen before it.
    happens_before: BitMatrix,
    /// The direct predecessors of each event: those of the causal order, plus the derived write-write edges.
    predecessors: Vec<Vec<u32>>,
    /// The write-write edges derived from reads, as (earlier write, later write, the read that orders them).
    derived_orders: Vec<(usize, usize, usize)>,
}

impl<'a> HappensBefore<'a> {
    fn new(
        causal_order: &'a CausalOrder<'a>,
        last_event: usize,
        budget: &mut Budget<'_>,
    ) -> Result<HappensBefore<'a>, Exhausted> {
        let CausalOrder { trace, past, predecessors, .. } = causal_order;
        let mut past_events: Vec<usize> = past.columns_in(last_event).chain([last_event]).collect();
        budget.spend(1 + past_events.len() as u64 * past.words_per_row())?;
        budget.check_memory(16 * trace.events.len() as u64 * past.words_per_row())?;
        // An event has a larger causal past than any of its causes, so this is a topological sort.
        past_events.sort_by_cached_key(|event| past.row(*event).iter().map(|word| word.count_ones()).sum::<u32>());
        Ok(HappensBefore {
            causal_order,
            session: trace.events[last_event].session,
            past_events,
            happens_before: past.clone(),
            predecessors: predecessors.clone(),
            derived_orders: Vec::new(),
        })
    }

    /// Derives write-write edges from the session's reads until it reaches a fixed point or finds a bad pattern.
    fn derive_orders(&mut self, budget: &mut Budget<'_>) -> Result<Option<BadPattern>, Exhausted> {
        let trace = self.causal_order.trace;
        let is_own_read = |event: &usize| trace.events[*event].session == self.session && !trace.is_write(*event);
        let reads: Vec<usize> = self.past_events.iter().copied().filter(is_own_read).collect();
        loop {
            let mut has_grown = false;
            for read in &reads {
                match trace.source(*read) {
                    Some(Source::Initial) => {
                        if let Some(pattern) = self.find_overwritten_initial_value(*read, budget)? {
                            return Ok(Some(pattern));
                        }
                    }
                    Some(Source::Write(source)) => has_grown |= self.order_writes(*read, *source, budget)?,
                    _ => {}
                }
            }
            if !has_grown {
                return Ok(None);
            }
            if self.close_transitively(budget)? {
                return self.describe_cycle(budget).map(Some);
            }
        }
    }

    /// Adds an edge to `source`, the write that `read` saw, from every other write of the key that precedes `read`. Returns
    /// whether any edge is new.
    fn order_writes(&mut self, read: usize, source: usize, budget: &mut Budget<'_>) -> Result<bool, Exhausted> {
        let writes = &self.causal_order.writes_by_key[&self.causal_order.trace.events[read].key];
        budget.spend(1 + writes.len() as u64)?;
        let mut has_grown = false;
        for write in writes.iter().filter(|write| **write != source) {
            if self.happens_before.contains(read, *write) && !self.happens_before.contains(source, *write) {
                self.predecessors[source].push(*write as u32);
                self.derived_orders.push((*write, source, read));
                self.happens_before.set(source, *write);
                has_grown = true;
            }
        }
        Ok(has_grown)
    }

    /// Computes the transitive closure. Returns whether it has a cycle.
    fn close_transitively(&mut self, budget: &mut Budget<'_>) -> Result<bool, Exhausted> {
        loop {
            let mut has_changed = false;
            for &event in &self.past_events {
                for &predecessor in &self.predecessors[event] {
                    budget.spend(1 + self.happens_before.words_per_row())?;
                    has_changed |= self.happens_before.merge_rows(event, predecessor as usize);
                }
                if self.happens_before.contains(event, event) {
                    return Ok(true);
                }
            }
            if !has_changed {
                return Ok(false);
            }
        }
    }

    /// Finds WriteHBInitRead at a read of the initial value.
    fn find_overwritten_initial_value(&self, read: usize, budget: &mut Budget<'_>) -> Result<Option<BadPattern>, Exhausted> {
        let trace = self.causal_order.trace;
        let Some(writes) = self.causal_order.writes_by_key.get(&trace.events[read].key) else { return Ok(None) };
        budget.spend(1 + writes.len() as u64)?;
        let Some(write) = writes.iter().find(|write| self.happens_before.contains(read, **write)) else { return Ok(None) };
        let path = shortest_path(&self.predecessors, read, *write, budget)?.expect("the write precedes the read");
        let text = format!(
            "{} saw the initial value, although in the view of process {}, {} precedes that read: {}",
            trace.describe(read),
            trace.operation(read).process,
            trace.describe(*write),
            self.describe_path(&path)
        );
        Ok(Some(BadPattern { name: "WriteHBInitRead", events: vec![read, *write], text }))
    }

    /// Describes CyclicHB, after [`HappensBefore::close_transitively`] has found a cycle.
    fn describe_cycle(&self, budget: &mut Budget<'_>) -> Result<BadPattern, Exhausted> {
        let trace = self.causal_order.trace;
        let is_on_cycle = |event: &usize| self.happens_before.contains(*event, *event);
        let event = self.past_events.iter().copied().find(is_on_cycle).expect("there is a cycle");
        let mut events = shortest_path(&self.predecessors, event, event, budget)?.expect("the event precedes itself");
        let session_event = self.past_events.iter().find(|event| trace.events[**event].session == self.session);
        let process = trace.operation(*session_event.expect("a session has events")).process;
        let text = format!("the reads of process {process} require a cyclic order of writes: {}", self.describe_path(&events));
        events.pop();
        Ok(BadPattern { name: "CyclicHB", events, text })
    }

    fn describe_path(&self, path: &[usize]) -> String {
        path.windows(2).map(|pair| self.describe_step(pair[0], pair[1])).collect::<Vec<_>>().join("; ")
    }

    fn describe_step(&self, event: usize, predecessor: usize) -> String {
        let trace = self.causal_order.trace;
        if self.causal_order.predecessors[event].contains(&(predecessor as u32)) {
            return self.causal_order.describe_step(event, predecessor);
        }
        let derived_order = self.derived_orders.iter().find(|(first, second, _)| (*first, *second) == (predecessor, event));
        let (_, _, read) = derived_order.expect("every other edge comes from a read");
        format!(
            "{} precedes {}, which saw {}, so operation {} comes before operation {}",
            trace.describe(predecessor),
            trace.describe(*read),
            trace.describe(event),
            trace.id(predecessor),
            trace.id(event)
        )
    }
}
