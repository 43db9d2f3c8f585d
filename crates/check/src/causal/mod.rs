//! Checks causal consistency, causal convergence and causal memory as defined by Bouajjani, Enea, Guerraoui and Hamza ("On
//! verifying causal consistency", POPL 2017). If each value is written only once to its key, a history violates one of them if
//! and only if it contains one of the paper's *bad patterns* (theorems 3 to 5). Each process is a session. An *event* is a single
//! read or write, so a transaction counts as a sequence of events.
//!
//! The causal order (CO) is the transitive closure of session order and reads-from. The patterns:
//!
//! - **ThinAirRead**: a read of a value that was never written. **CyclicCO**: the causal order has a cycle.
//! - **WriteCOInitRead**: a read of the initial value, although a write to its key causally precedes it.
//! - **WriteCORead**: a read of a write, although another write to the key is causally between them.
//! - **CyclicCF**: no single order of the writes explains all reads. If `w1` and `w2` write the same key, and `w1` causally
//!   precedes a read of `w2`, then `w1` must precede `w2`.
//! - **WriteHBInitRead, CyclicHB**: like WriteCOInitRead and CyclicCF, but for each session separately. Only the session's own
//!   reads order the writes in its past, and that order extends the causal order to the session's happens-before order (HB).
//!
//! Causal consistency forbids the first four patterns. Causal convergence also forbids CyclicCF, and causal memory also forbids
//! the last two. Real time does not matter. Each event has a vector clock, so time and memory grow with events × sessions. One
//! step of the budget corresponds to about one 64-bit word of a clock.

mod session;
#[cfg(test)]
pub(crate) mod tests;

use crate::budget::{Budget, Exhausted};
use crate::history::{History, Model};
use crate::traces::graph::{CompactGraph, Graph, shortest_path};
use crate::traces::visible_writes::{Link, VisibleWrites};
use crate::traces::{AccessTrace, Source};
use crate::verdict::Judgement;

pub const MODELS: &[Model] = &[Model::Register, Model::CasRegister, Model::MultiRegister, Model::Kv, Model::RwRegister];

/// The consistency models that can be checked, the weakest first.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CausalModel {
    /// Causal consistency: reads respect causality.
    Consistency,
    /// Causal convergence: all sessions see conflicting writes in the same order.
    Convergence,
    /// Causal memory: each session sees conflicting writes in a consistent order, which may differ between sessions.
    Memory,
}

/// Checks that the history contains no bad pattern that `causal_model` forbids. For a violation, the judgement's facts hold
/// `pattern` (the pattern's name) and `operations` (the ids of the operations involved).
pub fn judge(history: &History, causal_model: CausalModel, budget: &mut Budget<'_>) -> Judgement {
    if !MODELS.contains(&history.model) {
        return Judgement::unsupported_model("causality", history.model);
    }
    let trace = AccessTrace::new(history);
    let result = match trace.find_thin_air_read() {
        Some((event, text)) => Ok(Some(BadPattern { name: "ThinAirRead", events: vec![event], text })),
        None => find_bad_pattern(&trace, causal_model, budget),
    };
    match result {
        Err(exhausted) => exhausted.into(),
        Ok(None) => trace.judgement_without_violation(),
        Ok(Some(BadPattern { name, events, text })) => {
            let operations: Vec<i64> = events.iter().map(|event| trace.id(*event)).collect();
            Judgement::violation(format!("{name}: {text}"), &operations).with_fact("pattern", name)
        }
    }
}

/// An occurrence of a bad pattern.
struct BadPattern {
    /// The pattern's name in the paper.
    name: &'static str,
    events: Vec<usize>,
    text: String,
}

/// Looks for the patterns that `causal_model` forbids, in the order in which the module lists them.
fn find_bad_pattern(
    trace: &AccessTrace<'_>,
    causal_model: CausalModel,
    budget: &mut Budget<'_>,
) -> Result<Option<BadPattern>, Exhausted> {
    let causal_order = CausalOrder::new(trace, budget)?;
    if let Some(pattern) = causal_order.find_cycle(budget)? {
        return Ok(Some(pattern));
    }
    if let Some(pattern) = causal_order.find_stale_read(budget)? {
        return Ok(Some(pattern));
    }
    match causal_model {
        CausalModel::Consistency => Ok(None),
        CausalModel::Convergence => causal_order.find_conflict_cycle(budget),
        CausalModel::Memory => session::find_bad_pattern(&causal_order, budget),
    }
}

/// The causal order of a history.
struct CausalOrder<'a> {
    trace: &'a AccessTrace<'a>,
    /// The direct predecessors of each event: the previous event of its session and, for a read, the write that it read from.
    predecessors: CompactGraph,
    /// The writes that causally precede each event. The writes of each session form a chain.
    past: VisibleWrites<'a>,
}

impl<'a> CausalOrder<'a> {
    fn new(trace: &'a AccessTrace<'a>, budget: &mut Budget<'_>) -> Result<CausalOrder<'a>, Exhausted> {
        let mut predecessors = CompactGraph::default();
        for event in 0..trace.events.len() {
            predecessors.add_node(trace.previous(event).into_iter().chain(trace.writes_returned(event).iter().copied()));
        }
        let chains = trace
            .sessions()
            .map(|events| events.filter(|event| trace.is_write(*event)).map(|event| Link { node: event, event }).collect());
        let past = VisibleWrites::new(trace, &predecessors, &chains.collect::<Vec<_>>(), budget)?;
        Ok(CausalOrder { trace, predecessors, past })
    }

    /// Whether session order or reads-from directly orders `predecessor` before `event`.
    fn is_step(&self, event: usize, predecessor: usize) -> bool {
        self.predecessors.successors(event).contains(&(predecessor as u32))
    }

    /// Finds CyclicCO.
    fn find_cycle(&self, budget: &mut Budget<'_>) -> Result<Option<BadPattern>, Exhausted> {
        let Some(event) = self.past.first_on_cycle(|_| true) else { return Ok(None) };
        let mut events =
            shortest_path(&self.predecessors, event, event, budget)?.expect("an event in its own past lies on a cycle");
        let text = self.describe_path(&events);
        events.pop();
        Ok(Some(BadPattern { name: "CyclicCO", events, text: format!("the causal order has a cycle: {text}") }))
    }

    /// Finds WriteCOInitRead and WriteCORead.
    fn find_stale_read(&self, budget: &mut Budget<'_>) -> Result<Option<BadPattern>, Exhausted> {
        for read in 0..self.trace.events.len() {
            match self.trace.source(read) {
                Some(Source::Initial) => {
                    if let Some(write) = self.past.seen_by(read, budget)?.min() {
                        let text = format!(
                            "{} saw the initial value, although {} causally precedes that read: {}",
                            self.trace.describe(read),
                            self.trace.describe(write),
                            self.describe_cause(read, write, budget)?
                        );
                        return Ok(Some(BadPattern { name: "WriteCOInitRead", events: vec![read, write], text }));
                    }
                }
                Some(Source::Write(source)) => {
                    // If a write follows the source, so do the later writes of its session.
                    let follows_source = |write: &usize| self.past.reaches(*write, *source);
                    if self.past.latest_seen_by(read, budget)?.any(|write| follows_source(&write)) {
                        let write = self.past.seen_by(read, budget)?.filter(follows_source).min().expect("one was just found");
                        let text = format!(
                            "{} saw {}, although {} causally follows that write and precedes the read: {}. {}",
                            self.trace.describe(read),
                            self.trace.describe(*source),
                            self.trace.describe(write),
                            self.describe_cause(write, *source, budget)?,
                            self.describe_cause(read, write, budget)?
                        );
                        return Ok(Some(BadPattern { name: "WriteCORead", events: vec![read, *source, write], text }));
                    }
                }
                _ => {}
            }
        }
        Ok(None)
    }

    /// Finds CyclicCF.
    fn find_conflict_cycle(&self, budget: &mut Budget<'_>) -> Result<Option<BadPattern>, Exhausted> {
        let Some(mut cycle) = self.past.find_order_cycle(&self.predecessors, budget)? else { return Ok(None) };
        cycle.rotate_left(1);
        let mut sentences = Vec::new();
        for (&later, &earlier) in cycle.iter().zip(cycle.iter().cycle().skip(1)) {
            // Each edge of the cycle comes from session order or reads-from, or else from a read of `later` that `earlier`
            // causally precedes.
            if self.is_step(later, earlier) {
                sentences.push(self.describe_step(later, earlier));
            } else {
                budget.spend(self.trace.events.len() as u64)?;
                let read = self.find_reader(later, earlier).expect("every other edge comes from a read");
                sentences.push(format!(
                    "{} saw {}, although {} causally precedes that read ({}), so operation {} comes before operation {}",
                    self.trace.describe(read),
                    self.trace.describe(later),
                    self.trace.describe(earlier),
                    self.describe_cause(read, earlier, budget)?,
                    self.trace.id(earlier),
                    self.trace.id(later)
                ));
            }
        }
        let text = format!("no single order of the writes explains all reads: {}", sentences.join(". "));
        Ok(Some(BadPattern { name: "CyclicCF", events: cycle, text }))
    }

    /// Finds a read that returned the value of the write `source` and causally follows the write `cause`.
    fn find_reader(&self, source: usize, cause: usize) -> Option<usize> {
        let reads_source = |read: &usize| self.trace.source(*read) == Some(&Source::Write(source));
        (0..self.trace.events.len()).filter(reads_source).find(|read| self.past.reaches(*read, cause))
    }

    /// Explains why `cause` causally precedes `effect`, with a reason for each step.
    fn describe_cause(&self, effect: usize, cause: usize, budget: &mut Budget<'_>) -> Result<String, Exhausted> {
        let path = shortest_path(&self.predecessors, effect, cause, budget)?.expect("the cause is in the past of the effect");
        Ok(self.describe_path(&path))
    }

    fn describe_path(&self, path: &[usize]) -> String {
        path.windows(2).map(|pair| self.describe_step(pair[0], pair[1])).collect::<Vec<_>>().join("; ")
    }

    fn describe_step(&self, event: usize, predecessor: usize) -> String {
        let (id, predecessor_id) = (self.trace.id(event), self.trace.id(predecessor));
        match self.trace.source(event) {
            Some(Source::Write(source)) if *source == predecessor => {
                format!("{} saw {}", self.trace.describe(event), self.trace.describe(predecessor))
            }
            _ if id == predecessor_id => format!("operation {id} makes these two accesses in this order"),
            _ => format!("{} ran operation {predecessor_id} before operation {id}", self.trace.operation(event).process_name()),
        }
    }
}
