//! Checks each element of a set on its own, and then all together if that is necessary and they are few.
//!
//! Without reads of the whole set, the elements are independent objects. By locality, the history is then linearizable exactly if
//! that of each element is. A read acts as a lookup of every element, so an element without a linearization still refutes the
//! history. But the elements' orders may disagree on the instant of a read, so with reads they prove nothing.

mod membership;

use super::{Decision, Observed, Subhistory};
use crate::budget::{Budget, Exhausted};
use crate::history::{Answer, Call, History, Value};
use membership::{Access, Members, Pattern};
use quorate_collections::{ChunkMap, CompactSort};
use std::ops::Range;

/// How many reads are kept on each side of a point at which an element's membership may change. Omitting the other reads keeps the
/// work linear. It may miss a violation, but cannot create one.
const NEARBY_READS: usize = 4;

#[derive(Default)]
struct Element {
    is_initial: bool,
    /// The adds, removes and lookups, with the element as bit 0.
    accesses: Vec<Access>,
    /// The maximal runs of successive reads that returned the element, by position among the reads.
    runs: Vec<Range<usize>>,
}

pub(super) fn decide(subhistory: &Subhistory<'_>, budget: &mut Budget<'_>) -> Result<Decision, Exhausted> {
    let mut elements: ChunkMap<Value, Element> = ChunkMap::new();
    for value in subhistory.history.initial_elements() {
        elements.entry(*value).or_default().is_initial = true;
    }
    let mut reads: Vec<Observed<'_>> = Vec::new();
    for operation in subhistory.observed() {
        if let Some((value, access)) = convert_access(&operation) {
            elements.entry(value).or_default().accesses.push(access);
        } else if let (Some(Answer::Values(values)), Some(response)) = (operation.answer, operation.response) {
            const VALUES_PER_STEP: u64 = 16;
            budget.spend(values.len() as u64 / VALUES_PER_STEP)?;
            for value in values {
                if !elements.entry(*value).or_default().add_read(reads.len()) {
                    return Ok(Decision::NoOrder { suspect_time: response });
                }
            }
            reads.push(operation);
        }
    }
    let elements: Vec<Element> = elements.into_values().collect();
    match decide_separately(subhistory.history, &elements, &reads, budget)? {
        Decision::Undecided if !reads.is_empty() && elements.len() <= Members::BITS as usize => {
            decide_together(&elements, &reads, budget)
        }
        decision => Ok(decision),
    }
}

fn decide_separately(
    history: &History,
    elements: &[Element],
    reads: &[Observed<'_>],
    budget: &mut Budget<'_>,
) -> Result<Decision, Exhausted> {
    let mut is_complete = reads.is_empty();
    let mut suspect_times = Vec::new();
    // Each entry is (the instant at which the operation takes effect, its index in the history).
    let mut instants: Vec<(i64, u32)> = Vec::new();
    for element in elements {
        let mut accesses = element.nearby_reads(reads);
        accesses.extend(&element.accesses);
        match membership::decide(accesses, 1, Members::from(element.is_initial), budget)? {
            Decision::Order(_) if !is_complete => {}
            Decision::Order(order) => {
                let mut instant = i64::MIN;
                for source in order {
                    instant = instant.max(history.operations[source as usize].invoke);
                    instants.push((instant, source));
                }
            }
            Decision::NoOrder { suspect_time } => suspect_times.push(suspect_time),
            Decision::Undecided => is_complete = false,
        }
    }
    if let Some(suspect_time) = suspect_times.into_iter().min() {
        return Ok(Decision::NoOrder { suspect_time });
    }
    if !is_complete {
        return Ok(Decision::Undecided);
    }
    // The sort is stable, so it keeps the order of each element.
    instants.compact_sort_by_key(|(instant, _)| *instant);
    Ok(Decision::Order(instants.into_iter().map(|(_, source)| source).collect()))
}

fn decide_together(elements: &[Element], reads: &[Observed<'_>], budget: &mut Budget<'_>) -> Result<Decision, Exhausted> {
    let finds_nothing = Pattern { mask: Members::MAX, members: 0 };
    let mut accesses: Vec<Access> = reads.iter().map(|read| new_access(read, finds_nothing, Pattern::default())).collect();
    let mut members = 0;
    for (bit, element) in elements.iter().enumerate() {
        members |= Members::from(element.is_initial) << bit;
        for position in element.runs.iter().cloned().flatten() {
            accesses[position].needs.members |= 1 << bit;
        }
        let shift = |pattern: Pattern| Pattern { mask: pattern.mask << bit, members: pattern.members << bit };
        let shift_access = |access: &Access| Access { needs: shift(access.needs), writes: shift(access.writes), ..*access };
        accesses.extend(element.accesses.iter().map(shift_access));
    }
    membership::decide(accesses, elements.len(), members, budget)
}

fn new_access(operation: &Observed<'_>, needs: Pattern, writes: Pattern) -> Access {
    Access { source: operation.source, invoke: operation.invoke, response: operation.response, needs, writes }
}

/// The pattern of a single element; empty if `is_member` is `None`.
fn single(is_member: Option<bool>) -> Pattern {
    Pattern { mask: Members::from(is_member.is_some()), members: Members::from(is_member == Some(true)) }
}

/// Converts an operation that observes or changes a single element.
fn convert_access(operation: &Observed<'_>) -> Option<(Value, Access)> {
    let flag = match operation.answer {
        Some(Answer::Flag(flag)) => Some(*flag),
        _ => None,
    };
    let change = |is_add: bool| match flag {
        None => (None, Some(is_add)),
        Some(true) => (Some(!is_add), Some(is_add)),
        Some(false) => (Some(is_add), None),
    };
    let (value, (needs, writes)) = match operation.call {
        Call::Add(value) => (value, change(true)),
        Call::Remove(value) => (value, change(false)),
        Call::Contains(value) => (value, (Some(flag?), None)),
        _ => return None,
    };
    Some((*value, new_access(operation, single(needs), single(writes))))
}

impl Element {
    /// Records that the latest read returned the element. Returns `false` if it did so twice, which no set can do.
    fn add_read(&mut self, position: usize) -> bool {
        match self.runs.last_mut() {
            Some(run) if run.end > position => return false,
            Some(run) if run.end == position => run.end += 1,
            _ => self.runs.push(position..position + 1),
        }
        true
    }

    /// Converts the reads near the element's operations, and near the ends of its runs, into lookups.
    fn nearby_reads(&self, reads: &[Observed<'_>]) -> Vec<Access> {
        let mut points = vec![0];
        points.extend(self.runs.iter().flat_map(|run| [run.start, run.end]));
        let times = self.accesses.iter().flat_map(|access| [Some(access.invoke), access.response]).flatten();
        points.extend(times.map(|time| reads.partition_point(|read| read.invoke <= time)));
        points.sort_unstable();
        let mut lookups = Vec::new();
        let mut next_position = 0;
        for point in points {
            let start = point.saturating_sub(NEARBY_READS).max(next_position);
            next_position = reads.len().min(point + NEARBY_READS);
            for (position, read) in (start..).zip(&reads[start..next_position]) {
                let run = self.runs.get(self.runs.partition_point(|run| run.end <= position));
                let is_member = run.is_some_and(|run| run.contains(&position));
                lookups.push(new_access(read, single(Some(is_member)), single(None)));
            }
        }
        lookups
    }
}
