//! Checks the session guarantees of Terry, Demers, Petersen, Spreitzer, Theimer and Welch ("Session guarantees for weakly
//! consistent replicated data", PDIS 1994). The result is exact if each value is written only once to its key. Each process is a
//! session. An *event* is a single read or write, so a transaction counts as a sequence of events.
//!
//! The definition follows Viotti and Vukolić ("Consistency in non-transactional distributed storage systems", 2016). A history
//! satisfies a guarantee if there is a visibility relation (*sees*) from reads to writes, and a total order of all writes, such
//! that each read returns the last write to its key that it sees (or, for lists, all writes that it sees, in order), and:
//!
//! - **read your writes**: a read sees all earlier writes of its session;
//! - **monotonic reads**: a read sees everything that earlier reads of its session saw;
//! - **monotonic writes**: the writes of a session are ordered as they were issued, and a read that sees one of them also sees
//!   the session's earlier writes;
//! - **writes follow reads**: what a session has seen is ordered before its later writes, and a read that sees such a write also
//!   sees what the session had seen.
//!
//! The last two definitions follow Terry et al.; Viotti and Vukolić omit their conditions on what a read sees. Each guarantee is
//! checked independently of the others. On their own, the last two forbid little if every read covers a single key, because a
//! client may have moved to a server that has seen less. [`Guarantee::ALL`] (`session-guarantees`) requires all four together.
//!
//! The checker computes the smallest *sees* relation that the guarantees require, by graph reachability. If a read of `w` must
//! also see a write `w'` to the same key, then `w'` precedes `w`. The history satisfies the guarantees if and only if this order
//! of the writes has no cycle and no read misses a write that it must see. A read misses a write if it returns the initial value,
//! or a list without that write. The relation is held in vector clocks, so time and memory grow with events × sessions. One
//! step of the budget corresponds to about one 64-bit word of a clock.

#[cfg(test)]
mod tests;

use crate::budget::{Budget, Exhausted};
use crate::history::{History, Model, Operation};
use crate::traces::graph::{CompactGraph, Graph, shortest_path};
use crate::traces::visible_writes::{Link, VisibleWrites};
use crate::traces::{AccessTrace, Source, has_only_unique_writes};
use crate::verdict::{Judgement, Verdict};
use quorate_collections::ChunkMap;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Guarantee {
    /// A read sees the earlier writes of its session.
    ReadYourWrites,
    /// A read sees everything that earlier reads of its session saw.
    MonotonicReads,
    /// A read that sees a write also sees the earlier writes of the writer's session, in order.
    MonotonicWrites,
    /// A read that sees a write also sees everything that the writer's session had seen before that write.
    WritesFollowReads,
}

impl Guarantee {
    pub const ALL: [Guarantee; 4] =
        [Guarantee::ReadYourWrites, Guarantee::MonotonicReads, Guarantee::MonotonicWrites, Guarantee::WritesFollowReads];
}

pub const MODELS: &[Model] =
    &[Model::Register, Model::CasRegister, Model::MultiRegister, Model::Kv, Model::ListAppend, Model::RwRegister];

pub fn judge_all_guarantees(history: &History, budget: &mut Budget<'_>) -> Judgement {
    judge(history, &Guarantee::ALL, budget)
}

/// A fast path of [`judge_all_guarantees`] for a history that [`crate::linearizable::judge`] has accepted. If each operation of a
/// process returned strictly before the next began, the linearization implies all four guarantees, and only ambiguous reads can
/// make the verdict unknown.
pub fn all_for_linearizable_history(history: &History, budget: &mut Budget<'_>) -> Judgement {
    let mut last_responses: ChunkMap<i64, i64> = ChunkMap::new();
    let overlaps_previous = |operation: &Operation| {
        let response = operation.response.unwrap_or(i64::MAX);
        last_responses.insert(operation.process, response).is_some_and(|previous_response| previous_response >= operation.invoke)
    };
    if !MODELS.contains(&history.model) || history.operations.iter().any(overlaps_previous) {
        return judge_all_guarantees(history, budget);
    }
    if has_only_unique_writes(history) {
        return Verdict::Ok.into();
    }
    AccessTrace::new(history).judgement_without_violation()
}

/// Checks that the history satisfies all of `guarantees` together. For a violation, the judgement's facts hold `operations`, the
/// ids of the operations involved.
pub fn judge(history: &History, guarantees: &[Guarantee], budget: &mut Budget<'_>) -> Judgement {
    if !MODELS.contains(&history.model) {
        return Judgement::unsupported_model("session guarantees", history.model);
    }
    let trace = AccessTrace::new(history);
    if let Some((event, text)) = trace.find_thin_air_read() {
        return Judgement::violation(text, &[trace.id(event)]);
    }
    match Visibility::new(&trace, guarantees, budget).and_then(|visibility| visibility.find_violation(budget)) {
        Err(exhausted) => exhausted.into(),
        Ok(None) => trace.judgement_without_violation(),
        Ok(Some(violation)) => {
            let operations: Vec<i64> = violation.events.iter().map(|event| trace.id(*event)).collect();
            Judgement::violation(violation.text, &operations)
        }
    }
}

struct SessionViolation {
    events: Vec<usize>,
    text: String,
}

/// The smallest visibility relation that the guarantees require.
struct Visibility<'a> {
    trace: &'a AccessTrace<'a>,
    /// A graph in which each event reaches the writes that it must see. Each event has three nodes: the event itself, and two
    /// auxiliary nodes that stand for all writes and for all reads of its session up to that event.
    requirements: CompactGraph,
    sees: VisibleWrites<'a>,
}

impl<'a> Visibility<'a> {
    fn new(trace: &'a AccessTrace<'a>, guarantees: &[Guarantee], budget: &mut Budget<'_>) -> Result<Visibility<'a>, Exhausted> {
        let requirements = build_requirements(trace, guarantees);
        let sees = VisibleWrites::new(trace, &requirements, &build_chains(trace, guarantees), budget)?;
        Ok(Visibility { trace, requirements, sees })
    }

    /// Finds a read that missed a write, or else a cycle in the order of the writes.
    fn find_violation(&self, budget: &mut Budget<'_>) -> Result<Option<SessionViolation>, Exhausted> {
        for read in 0..self.trace.events.len() {
            let missed_write = match self.trace.source(read) {
                Some(Source::Initial) => self.sees.seen_by(read, budget)?.min(),
                Some(Source::List(list)) => {
                    let mut list = list.clone();
                    list.sort_unstable();
                    self.sees.seen_by(read, budget)?.filter(|event| list.binary_search(event).is_err()).min()
                }
                _ => None,
            };
            if let Some(write) = missed_write {
                let reasons = self.describe_reasons(read, write, budget)?;
                let text = format!("{} did not see {}: {reasons}", self.trace.describe(read), self.trace.describe(write));
                return Ok(Some(SessionViolation { events: vec![read, write], text }));
            }
        }
        if let Some(write) = self.sees.first_on_cycle(|event| self.trace.is_write(event)) {
            let reasons = self.describe_reasons(write, write, budget)?;
            let text = format!("{} would have to precede itself: {reasons}", self.trace.describe(write));
            return Ok(Some(SessionViolation { events: vec![write], text }));
        }
        let Some(cycle) = self.sees.find_order_cycle(&self.requirements, budget)? else { return Ok(None) };
        self.describe_cycle(&self.writes_ordered_by_reads(&cycle), budget).map(Some)
    }

    /// Reduces a cycle to the writes that a read orders, the earlier ones first. The guarantees alone lead from each such pair to
    /// the next.
    fn writes_ordered_by_reads(&self, cycle: &[usize]) -> Vec<usize> {
        let node = |position: usize| cycle[position % cycle.len()];
        let is_required = |position: usize| self.requirements.successors(node(position)).contains(&(node(position + 1) as u32));
        let positions = (1..=cycle.len()).rev().filter(|position| !is_required(position - 1) || !is_required(*position));
        positions.map(node).collect()
    }

    /// Explains why the writes on a cycle cannot be ordered.
    fn describe_cycle(&self, cycle: &[usize], budget: &mut Budget<'_>) -> Result<SessionViolation, Exhausted> {
        let (mut events, mut sentences) = (Vec::new(), Vec::new());
        for (earlier, later) in cycle.iter().zip(cycle.iter().cycle().skip(1)) {
            let (read, sentence) = self.describe_order(*earlier, *later, budget)?;
            events.push(*earlier);
            events.extend(read);
            sentences.push(sentence);
        }
        let text = format!("no order of the writes explains the reads: {}", sentences.join(". "));
        Ok(SessionViolation { events, text })
    }

    /// Explains why `earlier` precedes `later`. Also returns the read that forces this order, if any.
    fn describe_order(
        &self,
        earlier: usize,
        later: usize,
        budget: &mut Budget<'_>,
    ) -> Result<(Option<usize>, String), Exhausted> {
        budget.spend(self.trace.events.len() as u64)?;
        let (first, second) = (self.trace.describe(earlier), self.trace.describe(later));
        for read in 0..self.trace.events.len() {
            let id = self.trace.id(read);
            let sentence = match self.trace.source(read) {
                Some(Source::Write(write)) if *write == later && self.sees.seen_by(read, budget)?.any(|seen| seen == earlier) => {
                    let reasons = self.describe_reasons(read, earlier, budget)?;
                    format!(
                        "{first} comes before {second}, because operation {id} must see both and returned the second: {reasons}"
                    )
                }
                Some(Source::List(list)) if list.windows(2).any(|pair| pair == [earlier, later]) => {
                    format!("{first} comes before {second} in the list that operation {id} read")
                }
                _ => continue,
            };
            return Ok((Some(read), sentence));
        }
        Ok((None, format!("{first} comes before {second}: {}", self.describe_reasons(later, earlier, budget)?)))
    }

    /// Explains why the event `from` must see `write`, with a reason for each edge of the shortest path.
    fn describe_reasons(&self, from: usize, write: usize, budget: &mut Budget<'_>) -> Result<String, Exhausted> {
        let path = shortest_path(&self.requirements, from, write, budget)?.unwrap_or_default();
        let events: Vec<usize> = path.into_iter().filter(|node| *node < self.trace.events.len()).collect();
        let reason = |pair: &[usize]| {
            let (event, required_event) = (pair[0], pair[1]);
            let (id, required_id) = (self.trace.id(event), self.trace.id(required_event));
            match (self.trace.is_write(event), self.trace.is_write(required_event)) {
                (false, true) if self.trace.writes_returned(event).contains(&required_event) => {
                    format!("operation {id} saw operation {required_id}")
                }
                (false, true) => format!("operation {id} must see its session's operation {required_id} (read your writes)"),
                (false, false) => format!("operation {id} must see all that operation {required_id} saw (monotonic reads)"),
                (true, true) => format!("a read that sees operation {id} must see operation {required_id} (monotonic writes)"),
                (true, false) => {
                    format!("a read that sees operation {id} must see all that operation {required_id} saw (writes follow reads)")
                }
            }
        };
        Ok(events.windows(2).map(reason).collect::<Vec<_>>().join("; "))
    }
}

fn earlier_writes_node(trace: &AccessTrace<'_>, event: usize) -> usize {
    trace.events.len() + event
}

fn earlier_reads_node(trace: &AccessTrace<'_>, event: usize) -> usize {
    2 * trace.events.len() + event
}

/// Lists chains in [`Visibility::requirements`] through which a read reaches every write that it must see, except for the writes
/// that it returned.
fn build_chains(trace: &AccessTrace<'_>, guarantees: &[Guarantee]) -> Vec<Vec<Link>> {
    let mut chains = Vec::new();
    for session in trace.sessions() {
        let (writes, reads): (Vec<usize>, Vec<usize>) = session.partition(|event| trace.is_write(*event));
        let mut add_chain = |events: &[usize], node: fn(&AccessTrace<'_>, usize) -> usize| {
            chains.push(events.iter().map(|event| Link { node: node(trace, *event), event: *event }).collect());
        };
        if guarantees.contains(&Guarantee::MonotonicWrites) {
            add_chain(&writes, |_, write| write);
            continue;
        }
        if guarantees.contains(&Guarantee::ReadYourWrites) {
            add_chain(&writes, earlier_writes_node);
        }
        if guarantees.contains(&Guarantee::MonotonicReads) || guarantees.contains(&Guarantee::WritesFollowReads) {
            add_chain(&reads, earlier_reads_node);
        }
    }
    chains
}

/// Builds the edges of [`Visibility::requirements`] for the guarantees.
fn build_requirements(trace: &AccessTrace<'_>, guarantees: &[Guarantee]) -> CompactGraph {
    let event_count = trace.events.len();
    let mut graph = CompactGraph::default();
    for event in 0..event_count {
        // Select the guarantees that tie this event to the earlier writes and to the earlier reads of its session.
        let (for_writes, for_reads) = match trace.is_write(event) {
            true => (Guarantee::MonotonicWrites, Guarantee::WritesFollowReads),
            false => (Guarantee::ReadYourWrites, Guarantee::MonotonicReads),
        };
        let previous_event = trace.previous(event);
        let writes = previous_event.filter(|_| guarantees.contains(&for_writes)).map(|event| earlier_writes_node(trace, event));
        let reads = previous_event.filter(|_| guarantees.contains(&for_reads)).map(|event| earlier_reads_node(trace, event));
        graph.add_node(trace.writes_returned(event).iter().copied().chain(writes).chain(reads));
    }
    for event in 0..event_count {
        let own_event = Some(event).filter(|event| trace.is_write(*event));
        graph.add_node(own_event.into_iter().chain(trace.previous(event).map(|event| earlier_writes_node(trace, event))));
    }
    for event in 0..event_count {
        let own_event = Some(event).filter(|event| !trace.is_write(*event));
        graph.add_node(own_event.into_iter().chain(trace.previous(event).map(|event| earlier_reads_node(trace, event))));
    }
    graph
}
