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
//! or a list without that write. One step of the budget corresponds to about one 64-bit word of a bit matrix.

#[cfg(test)]
mod tests;

use crate::Verdict;
use crate::budget::{Budget, Exhausted};
use crate::checks::Judgement;
use crate::history::{History, Model, Operation, Value};
use crate::traces::bits::{BitMatrix, CompactGraph, reachable, shortest_path};
use crate::traces::{AccessTrace, Source, has_only_unique_writes};
use std::collections::BTreeMap;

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
    let mut last_responses: BTreeMap<i64, i64> = BTreeMap::new();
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

/// The smallest visibility relation that the guarantees require. Writes are numbered densely, to serve as bit matrix columns.
struct Visibility<'a> {
    trace: &'a AccessTrace<'a>,
    /// A graph in which each event reaches the writes that it must see. Each event has three nodes: the event itself, and two
    /// auxiliary nodes that stand for all writes and for all reads of its session up to that event.
    requirements: CompactGraph,
    /// For each event, the writes that it must see, by write number.
    sees: BitMatrix,
    /// The event of each write number.
    writes: Vec<usize>,
    /// The write number of each event.
    write_numbers: Vec<Option<usize>>,
    write_numbers_by_key: BTreeMap<Value, Vec<usize>>,
}

impl<'a> Visibility<'a> {
    fn new(trace: &'a AccessTrace<'a>, guarantees: &[Guarantee], budget: &mut Budget<'_>) -> Result<Visibility<'a>, Exhausted> {
        let requirements = build_requirements(trace, guarantees);
        let writes: Vec<usize> = (0..trace.events.len()).filter(|event| trace.is_write(*event)).collect();
        let mut write_numbers = vec![None; trace.events.len()];
        let mut write_numbers_by_key: BTreeMap<Value, Vec<usize>> = BTreeMap::new();
        for (number, event) in writes.iter().enumerate() {
            write_numbers[*event] = Some(number);
            write_numbers_by_key.entry(trace.events[*event].key).or_default().push(number);
        }
        let column = |node: usize| write_numbers.get(node).copied().flatten();
        let sees = reachable(&requirements, column, writes.len(), budget)?;
        Ok(Visibility { trace, requirements, sees, writes, write_numbers, write_numbers_by_key })
    }

    /// Finds a read that missed a write, or else a cycle in the order of the writes.
    fn find_violation(&self, budget: &mut Budget<'_>) -> Result<Option<SessionViolation>, Exhausted> {
        for read in 0..self.trace.events.len() {
            let missed_write = match self.trace.source(read) {
                Some(Source::Initial) => self.must_see(read, budget)?.next(),
                Some(Source::List(list)) => {
                    let mut list = list.clone();
                    list.sort_unstable();
                    self.must_see(read, budget)?.find(|event| list.binary_search(event).is_err())
                }
                _ => None,
            };
            if let Some(write) = missed_write {
                let reasons = self.describe_reasons(read, write, budget)?;
                let text = format!("{} did not see {}: {reasons}", self.trace.describe(read), self.trace.describe(write));
                return Ok(Some(SessionViolation { events: vec![read, write], text }));
            }
        }
        let Some(cycle) = self.write_order(budget)?.find_cycle(budget)? else { return Ok(None) };
        let cycle: Vec<usize> = cycle.iter().map(|number| self.writes[*number]).collect();
        self.describe_cycle(&cycle, budget).map(Some)
    }

    /// Returns the write events on the read's key that the read must see.
    fn must_see(&self, read: usize, budget: &mut Budget<'_>) -> Result<impl Iterator<Item = usize> + '_, Exhausted> {
        let numbers = self.write_numbers_by_key.get(&self.trace.events[read].key).map_or(&[][..], Vec::as_slice);
        budget.spend(1 + numbers.len() as u64)?;
        Ok(numbers.iter().filter(move |number| self.sees.contains(read, **number)).map(|number| self.writes[*number]))
    }

    /// For each write, the writes that must precede it in the total order.
    fn write_order(&self, budget: &mut Budget<'_>) -> Result<BitMatrix, Exhausted> {
        let mut order = BitMatrix::new(self.writes.len(), self.writes.len(), budget)?;
        for (number, event) in self.writes.iter().enumerate() {
            budget.spend(1 + order.words_per_row())?;
            order.merge_bits(number, self.sees.row(*event));
        }
        let number_of = |event: usize| self.write_numbers[event].expect("the event is a write");
        for read in 0..self.trace.events.len() {
            match self.trace.source(read) {
                Some(Source::Write(write)) => {
                    for earlier_write in self.must_see(read, budget)?.filter(|before| before != write) {
                        order.set(number_of(*write), number_of(earlier_write));
                    }
                }
                Some(Source::List(list)) => list.windows(2).for_each(|pair| order.set(number_of(pair[1]), number_of(pair[0]))),
                _ => {}
            }
        }
        Ok(order)
    }

    /// Explains why the writes on a cycle cannot be ordered.
    fn describe_cycle(&self, cycle: &[usize], budget: &mut Budget<'_>) -> Result<SessionViolation, Exhausted> {
        if let [write] = cycle {
            let reasons = self.describe_reasons(*write, *write, budget)?;
            let text = format!("{} would have to precede itself: {reasons}", self.trace.describe(*write));
            return Ok(SessionViolation { events: vec![*write], text });
        }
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
        let earlier_number = self.write_numbers[earlier].expect("the event is a write");
        let (first, second) = (self.trace.describe(earlier), self.trace.describe(later));
        for read in 0..self.trace.events.len() {
            let id = self.trace.id(read);
            let has_same_key = self.trace.events[read].key == self.trace.events[earlier].key;
            let sentence = match self.trace.source(read) {
                Some(Source::Write(write)) if *write == later && has_same_key && self.sees.contains(read, earlier_number) => {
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
                (false, true) if self.has_seen(event, required_event) => format!("operation {id} saw operation {required_id}"),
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

    /// Whether the read returned the value of this write.
    fn has_seen(&self, read: usize, write: usize) -> bool {
        match self.trace.source(read) {
            Some(Source::Write(source)) => *source == write,
            Some(Source::List(list)) => list.contains(&write),
            _ => false,
        }
    }
}

/// Builds the edges of [`Visibility::requirements`] for the guarantees.
fn build_requirements(trace: &AccessTrace<'_>, guarantees: &[Guarantee]) -> CompactGraph {
    let event_count = trace.events.len();
    let (earlier_writes_node, earlier_reads_node) = (|event: usize| event_count + event, |event: usize| 2 * event_count + event);
    let mut graph = CompactGraph::default();
    for event in 0..event_count {
        let writes_seen = match trace.source(event) {
            Some(Source::Write(write)) => std::slice::from_ref(write),
            Some(Source::List(list)) => list,
            _ => &[],
        };
        // Select the guarantees that tie this event to the earlier writes and to the earlier reads of its session.
        let (for_writes, for_reads) = match trace.is_write(event) {
            true => (Guarantee::MonotonicWrites, Guarantee::WritesFollowReads),
            false => (Guarantee::ReadYourWrites, Guarantee::MonotonicReads),
        };
        let previous_event = trace.previous(event);
        let writes = previous_event.filter(|_| guarantees.contains(&for_writes)).map(earlier_writes_node);
        let reads = previous_event.filter(|_| guarantees.contains(&for_reads)).map(earlier_reads_node);
        graph.add_node(writes_seen.iter().copied().chain(writes).chain(reads));
    }
    for event in 0..event_count {
        let own_event = Some(event).filter(|event| trace.is_write(*event));
        graph.add_node(own_event.into_iter().chain(trace.previous(event).map(earlier_writes_node)));
    }
    for event in 0..event_count {
        let own_event = Some(event).filter(|event| !trace.is_write(*event));
        graph.add_node(own_event.into_iter().chain(trace.previous(event).map(earlier_reads_node)));
    }
    graph
}

// Aliases for compatibility with version 0.1.
#[doc(hidden)]
pub use self::{all_for_linearizable_history as all_of_linearizable, judge_all_guarantees as all};
#[doc(hidden)]
pub use crate::released::{monotonic_reads, monotonic_writes, read_your_writes, writes_follow_reads};
