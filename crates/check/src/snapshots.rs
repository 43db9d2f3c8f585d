//! Checks that reads observe writes in a consistent order. Applies to set elements that are never removed, and to keys that never
//! return to their initial value.
//!
//! - `long-fork`: two reads disagree on the order of two writes: one read saw only the first write, and the other only the
//!   second. Snapshot isolation forbids this, but parallel snapshot isolation allows it (Sovran et al., "Transactional storage
//!   for geo-replicated systems", SOSP 2011).
//! - `causal-reverse`: a read saw a write `b`, but missed a write `a` that had returned before `b` was invoked. Strict
//!   serializability forbids this, but some serializable databases allow it.
//!
//! Jepsen has tests with the same names. A key counts as written if it does not hold its initial value. Keys that are reset to
//! their initial value and elements that are removed are not checked. A read after the transaction's own write to the key is
//! ignored.

#[cfg(test)]
mod tests;

use crate::budget::{Budget, Exhausted, sorting_steps};
use crate::history::{Act, Answer, Call, History, Model, Operation, ReadResult, Value, read_results};
use crate::keys::check_each_key;
use crate::verdict::{Judgement, Verdict};
use quorate_collections::{ChunkMap, ChunkSet, CompactSort};

pub const MODELS: &[Model] = &[Model::Set, Model::MultiRegister, Model::RwRegister, Model::ListAppend];

/// Checks that no two reads each saw a write that the other missed. A violation reports the fact `operations` (the two reads).
pub fn judge_long_fork(history: &History, budget: &mut Budget<'_>) -> Judgement {
    judge(history, budget, find_fork)
}

/// Checks that a read that saw a write also saw every write that returned before that write was invoked. A violation reports the
/// fact `operations` (the two writes and the read).
pub fn judge_causal_reverse(history: &History, budget: &mut Budget<'_>) -> Judgement {
    judge(history, budget, find_causal_reverse)
}

type FindViolation = fn(&Observations<'_>, &mut Budget<'_>) -> Result<Option<Judgement>, Exhausted>;

fn judge(history: &History, budget: &mut Budget<'_>, find_violation: FindViolation) -> Judgement {
    if !MODELS.contains(&history.model) {
        return Judgement::unsupported_model("snapshots", history.model);
    }
    let check_store = |history: &History, budget: &mut Budget<'_>| {
        let observations = Observations::new(history, budget)?;
        Ok(find_violation(&observations, budget)?.unwrap_or_else(|| match observations.unchecked {
            Some(item) => {
                let item = history.names.describe(item);
                Verdict::Unknown(format!("{item} may have returned to its initial state, so it was not checked")).into()
            }
            None => Verdict::Ok.into(),
        }))
    };
    match history.model {
        // A read of a set covers only the set of its key.
        Model::Set => check_each_key(history, budget, check_store),
        _ => check_store(history, budget).unwrap_or_else(Judgement::from),
    }
}

/// The writes of one key, or the additions of one set element.
struct Write<'a> {
    /// The earliest invoked operation that may have taken effect.
    first: &'a Operation,
    /// The successful operation that returned first.
    first_acknowledged: Option<&'a Operation>,
}

/// The keys or set elements that one read saw as written, and those that it missed.
struct Snapshot<'a> {
    read: &'a Operation,
    /// Sorted for binary search.
    seen: Vec<Value>,
    /// Sorted for binary search. `None` if the read covers the whole set, so it missed every element that is not in `seen`.
    missed: Option<Vec<Value>>,
}

/// The writes and reads of a history. An *item* is a key or a set element.
struct Observations<'a> {
    history: &'a History,
    writes: ChunkMap<Value, Write<'a>>,
    snapshots: Vec<Snapshot<'a>>,
    /// One of the keys or elements that had to be skipped, if any. It makes the verdict unknown.
    unchecked: Option<Value>,
}

impl<'a> Observations<'a> {
    fn new(history: &'a History, budget: &mut Budget<'_>) -> Result<Observations<'a>, Exhausted> {
        budget.spend(sorting_steps(history.operations.len()))?;
        let mut writes: ChunkMap<Value, Write<'a>> = ChunkMap::new();
        // Keys and elements that may return to their initial state.
        let mut unchecked: Vec<Value> = history.initial_elements().to_vec();
        for operation in history.operations.iter().filter(|operation| operation.is_possible()) {
            let mut add_write = |item: Value| {
                let write = writes.entry(item).or_insert(Write { first: operation, first_acknowledged: None });
                if operation.is_ok() && write.first_acknowledged.is_none_or(|other| operation.response < other.response) {
                    write.first_acknowledged = Some(operation);
                }
            };
            match &operation.call {
                Call::Add(element) => add_write(*element),
                Call::Remove(element) => unchecked.push(*element),
                Call::Cas { .. } if operation.answer() == Some(&Answer::Flag(false)) => {}
                Call::Write(value) | Call::Cas { new: value, .. } => {
                    add_write(operation.key);
                    unchecked.extend((history.initial(operation.key) == *value).then_some(operation.key));
                }
                Call::Transaction(accesses) => {
                    for access in accesses {
                        if let Act::Write(value) = access.act {
                            add_write(access.key);
                            unchecked.extend((history.initial(access.key) == value).then_some(access.key));
                        }
                    }
                }
                _ => {}
            }
        }
        unchecked.sort_unstable();
        let mut snapshots = Vec::new();
        for read in &history.operations {
            let mut snapshot = match (&read.call, read.answer()) {
                (Call::Read, Some(Answer::Values(values))) => Snapshot { read, seen: values.to_vec(), missed: None },
                (Call::Transaction(_), Some(_)) => transaction_snapshot(history, read),
                _ => continue,
            };
            for items in std::iter::once(&mut snapshot.seen).chain(&mut snapshot.missed) {
                budget.spend(1 + items.len() as u64)?;
                items.sort_unstable();
                items.dedup();
                items.retain(|item| writes.contains_key(item) && unchecked.binary_search(item).is_err());
            }
            snapshots.push(snapshot);
        }
        writes.retain(|item, _| unchecked.binary_search(item).is_err());
        Ok(Observations { history, writes, snapshots, unchecked: unchecked.first().copied() })
    }

    fn describe(&self, item: Value) -> String {
        self.history.names.describe(item)
    }
}

/// Collects the keys that a transaction saw as written or unwritten, excluding keys that it had already written itself.
fn transaction_snapshot<'a>(history: &History, read: &'a Operation) -> Snapshot<'a> {
    let (mut seen, mut missed, mut own_writes) = (Vec::new(), Vec::new(), ChunkSet::new());
    let Call::Transaction(accesses) = &read.call else { return Snapshot { read, seen, missed: Some(missed) } };
    let mut results = read_results(read.answer()).iter();
    for access in accesses {
        if access.act != Act::Read {
            own_writes.insert(access.key);
            continue;
        }
        let is_written = match results.next() {
            Some(ReadResult::Value(value)) => *value != history.initial(access.key),
            Some(ReadResult::List(list)) => !list.is_empty(),
            None => continue,
        };
        if !own_writes.contains(&access.key) {
            if is_written { &mut seen } else { &mut missed }.push(access.key);
        }
    }
    Snapshot { read, seen, missed: Some(missed) }
}

/// Finds two reads of which each saw something that the other missed.
fn find_fork(observations: &Observations<'_>, budget: &mut Budget<'_>) -> Result<Option<Judgement>, Exhausted> {
    // Reads of the whole set must form a chain: sorted by size, each is a superset of the previous read.
    let mut full_reads: Vec<&Snapshot<'_>> = observations.snapshots.iter().filter(|snapshot| snapshot.missed.is_none()).collect();
    full_reads.compact_sort_by_key(|snapshot| snapshot.seen.len());
    for pair in full_reads.windows(2) {
        budget.spend(pair[1].seen.len() as u64)?;
        let only_in = |one: &Snapshot<'_>, other: &Snapshot<'_>| {
            one.seen.iter().copied().find(|item| other.seen.binary_search(item).is_err())
        };
        if let (Some(first), Some(second)) = (only_in(pair[0], pair[1]), only_in(pair[1], pair[0])) {
            return Ok(Some(describe_fork(observations, (pair[0].read, first), (pair[1].read, second))));
        }
    }
    // Index the other reads by (key seen, key missed). A fork exists if the reversed pair occurs too.
    const BYTES_PER_PAIR: u64 = 64;
    let mut reads: ChunkMap<(Value, Value), &Operation> = ChunkMap::new();
    for snapshot in &observations.snapshots {
        for missed in snapshot.missed.iter().flatten() {
            budget.spend(snapshot.seen.len() as u64)?;
            budget.check_memory(BYTES_PER_PAIR * reads.len() as u64)?;
            for seen in &snapshot.seen {
                reads.entry((*seen, *missed)).or_insert(snapshot.read);
                if let Some(other) = reads.get(&(*missed, *seen)) {
                    return Ok(Some(describe_fork(observations, (other, *missed), (snapshot.read, *seen))));
                }
            }
        }
    }
    Ok(None)
}

/// Describes a fork. Each argument is a read with the key or element that only this read saw.
fn describe_fork(observations: &Observations<'_>, first: (&Operation, Value), second: (&Operation, Value)) -> Judgement {
    let describe = |(read, seen): (&Operation, Value), missed: Value| {
        let (seen, missed) = (observations.describe(seen), observations.describe(missed));
        format!("operation {} ({}) saw {seen} but not {missed}", read.id, read.process_name())
    };
    let text = format!("{}, while {}", describe(first, second.1), describe(second, first.1));
    Judgement::violation(text, &[first.0.id, second.0.id])
}

/// Finds a read that missed a write although it saw a later one.
fn find_causal_reverse(observations: &Observations<'_>, budget: &mut Budget<'_>) -> Result<Option<Judgement>, Exhausted> {
    let mut by_response: Vec<(i64, Value)> =
        observations.writes.iter().filter_map(|(item, write)| Some((write.first_acknowledged?.response?, *item))).collect();
    by_response.sort_unstable();
    for snapshot in &observations.snapshots {
        budget.spend(1 + snapshot.seen.len() as u64)?;
        let Some(latest) = snapshot.seen.iter().max_by_key(|item| observations.writes[item].first.invoke) else { continue };
        let latest_write = observations.writes[latest].first;
        let ended_before = &by_response[..by_response.partition_point(|(response, _)| *response < latest_write.invoke)];
        let has_ended_before = |item: &Value| {
            let first_acknowledged = observations.writes[item].first_acknowledged;
            first_acknowledged.is_some_and(|write| write.response.is_some_and(|response| response < latest_write.invoke))
        };
        let missed = match &snapshot.missed {
            Some(missed) => missed.iter().copied().find(has_ended_before),
            // Compare counts first, and scan all earlier writes only if one is missing.
            None if snapshot.seen.iter().filter(|item| has_ended_before(item)).count() == ended_before.len() => None,
            None => ended_before.iter().map(|(_, item)| *item).find(|item| snapshot.seen.binary_search(item).is_err()),
        };
        if let Some(missed) = missed {
            let missed_write = observations.writes[&missed].first_acknowledged.expect("the missed write was acknowledged");
            let text = format!(
                "operation {} ({}) saw {}, but not {}, although operation {} had written it before operation {} wrote {}",
                snapshot.read.id,
                snapshot.read.process_name(),
                observations.describe(*latest),
                observations.describe(missed),
                missed_write.id,
                latest_write.id,
                observations.describe(*latest)
            );
            return Ok(Some(Judgement::violation(text, &[missed_write.id, latest_write.id, snapshot.read.id])));
        }
    }
    Ok(None)
}
