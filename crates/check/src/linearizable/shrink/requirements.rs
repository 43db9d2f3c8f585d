//! Computes the dependencies that make the reduction of a counterexample sound. If the reduced history keeps an operation, it
//! must also keep the operations that it requires: a read, for example, requires the possible writers of its value.

use super::super::explain::{Prefix, StepBudget};
use super::super::objects::text::text;
use super::super::part::{OrderConstraint, Part};
use super::super::refute::{for_each_observed, for_each_written};
use crate::history::{Act, Answer, Call, Model, Operation, ReadResult, Value, read_results};
use quorate_collections::{ChunkMap, CompactSort};

/// The operations that each operation requires, by position in the prefix. Computed on demand.
pub(super) struct Requirements<'a> {
    rules: RequirementRules<'a>,
    /// The operations that each operation requires; `None` if not computed yet.
    requires: Vec<Option<Vec<u32>>>,
    /// The kept operations that require each operation.
    required_by: Vec<Vec<u32>>,
    /// The number of links still allowed by [`LINKS_MAX`]. A link is an edge from an operation to an operation that it requires.
    links_left: usize,
}

/// The maximum number of links. Longer histories are not reduced.
const LINKS_MAX: usize = 1 << 20;

/// Maps (key, value) to the positions of operations.
type OperationsByValue = ChunkMap<(Value, Value), Vec<u32>>;

impl<'a> Requirements<'a> {
    pub(super) fn new(part: &'a Part<'a>, prefix: &Prefix) -> Requirements<'a> {
        let rules = RequirementRules::new(part, prefix);
        let count = rules.operations.len();
        Requirements { rules, requires: vec![None; count], required_by: vec![Vec::new(); count], links_left: LINKS_MAX }
    }

    /// Marks an operation as kept, with everything that it requires. Returns `None` if there are too many links, or the steps run
    /// out.
    pub(super) fn keep(&mut self, is_kept: &mut [bool], position: usize, budget: &mut StepBudget<'_, '_>) -> Option<()> {
        let mut pending = vec![position as u32];
        while let Some(position) = pending.pop() {
            if !std::mem::replace(&mut is_kept[position as usize], true) {
                pending.extend(self.requirements_of(position as usize, budget)?);
            }
        }
        Some(())
    }

    /// Computes `required_by` for the kept operations. Returns `None` if there are too many links, or the steps run out.
    pub(super) fn link_kept(&mut self, is_kept: &[bool], budget: &mut StepBudget<'_, '_>) -> Option<()> {
        for position in (0..is_kept.len()).filter(|position| is_kept[*position]) {
            for required in self.requirements_of(position, budget)?.to_vec() {
                self.required_by[required as usize].push(position as u32);
            }
        }
        Some(())
    }

    /// Marks an operation as removed, with everything that requires it. Returns the number of links followed.
    /// [`Requirements::link_kept`] must be called first.
    pub(super) fn remove(&self, is_kept: &mut [bool], position: usize) -> usize {
        let (mut pending, mut followed_count) = (vec![position as u32], 0);
        while let Some(position) = pending.pop() {
            if std::mem::replace(&mut is_kept[position as usize], false) {
                let requiring = &self.required_by[position as usize];
                followed_count += requiring.len();
                pending.extend(requiring);
            }
        }
        followed_count
    }

    fn requirements_of(&mut self, position: usize, budget: &mut StepBudget<'_, '_>) -> Option<&[u32]> {
        if self.requires[position].is_none() {
            budget.charge_scan(self.rules.scan_cost(position))?;
            let mut required = self.rules.requirements_of(position, self.links_left);
            self.links_left = self.links_left.checked_sub(required.len() + 1)?;
            required.sort_unstable();
            required.dedup();
            self.requires[position] = Some(required);
        }
        self.requires[position].as_deref()
    }

    /// Returns a pair of positions for each value that the operation observed but no kept operation wrote: the last write of the
    /// value, and the write that overwrote it before the operation began.
    pub(super) fn missing_writes(&self, is_kept: &[bool], position: usize) -> Vec<[u32; 2]> {
        let (rules, operation) = (&self.rules, self.rules.operations[position]);
        let mut missing = Vec::new();
        for_each_observed(rules.part.history.model, operation, |key, value| {
            let Some(writers) = rules.writers.get(&(key, value)) else { return };
            if !writers.iter().any(|writer| is_kept[*writer as usize]) {
                missing.extend(rules.overwritten_write(operation, key, value, writers, |_| true));
            }
        });
        missing
    }
}

/// Indexes the operations of a prefix by key and value, to look up the requirements of each operation.
struct RequirementRules<'a> {
    part: &'a Part<'a>,
    operations: Vec<&'a Operation>,
    /// The time at which the prefix is cut off, if any.
    end: Option<i64>,
    /// Operations that may have written each value, sorted by response.
    writers: OperationsByValue,
    /// Operations on each element of a set, queue or stack. Removals without an answer are under `null`.
    element_operations: OperationsByValue,
    /// For locks and semaphores, two positions per operation: the matching acquire or release, and the enclosing acquire of the
    /// same client. Either may be [`NONE`].
    lock_partners: Vec<[u32; 2]>,
    /// Operations that may have changed each key, sorted by response.
    updates_by_key: ChunkMap<Value, Vec<u32>>,
    /// The successful writes of each key, sorted by response, as (response, running maximum of the invocation times).
    overwrites: ChunkMap<Value, Vec<(i64, i64)>>,
}

/// Marks the absence of an operation.
const NONE: u32 = u32::MAX;

impl<'a> RequirementRules<'a> {
    fn new(part: &'a Part<'a>, prefix: &Prefix) -> RequirementRules<'a> {
        let operations: Vec<&Operation> =
            prefix.operations.iter().map(|index| &part.history.operations[*index as usize]).collect();
        let mut rules = RequirementRules {
            part,
            operations,
            end: prefix.end,
            writers: OperationsByValue::new(),
            element_operations: OperationsByValue::new(),
            lock_partners: Vec::new(),
            updates_by_key: ChunkMap::new(),
            overwrites: ChunkMap::new(),
        };
        for position in 0..rules.operations.len() {
            rules.add(position);
        }
        if rules.operations.iter().any(|operation| matches!(operation.call, Call::Acquire | Call::Release)) {
            rules.lock_partners = match_lock_operations(&rules.operations);
        }
        let ends: Vec<i64> = rules.operations.iter().map(|operation| rules.effective_by(operation)).collect();
        for writers in rules.writers.values_mut().chain(rules.updates_by_key.values_mut()) {
            writers.compact_sort_by_key(|writer| ends[*writer as usize]);
        }
        for overwrites in rules.overwrites.values_mut() {
            overwrites.sort_unstable();
            let mut latest = i64::MIN;
            for (_, invoke) in overwrites {
                latest = latest.max(*invoke);
                *invoke = latest;
            }
        }
        rules
    }

    fn add(&mut self, position: usize) {
        let (operation, position_number) = (self.operations[position], position as u32);
        let response = self.answer(operation).and(operation.response);
        for_each_written(operation, |key, value| {
            self.writers.entry((key, value)).or_default().push(position_number);
            self.updates_by_key.entry(key).or_default().push(position_number);
            if let Some(response) = response {
                self.overwrites.entry(key).or_default().push((response, operation.invoke));
            }
        });
        let key = operation.key;
        match &operation.call {
            Call::Append(_) | Call::Increment(_) => self.updates_by_key.entry(key).or_default().push(position_number),
            Call::Insert(value) | Call::Add(value) | Call::Remove(value) => {
                self.element_operations.entry((key, *value)).or_default().push(position_number);
            }
            _ => {}
        }
        match (&operation.call, self.answer(operation)) {
            (Call::Take, None) => self.element_operations.entry((key, Value::NULL)).or_default().push(position_number),
            (Call::Take, Some(Answer::Value(value))) if *value != Value::NULL => {
                self.element_operations.entry((key, *value)).or_default().push(position_number);
            }
            _ => {}
        }
    }

    /// The answer, unless it came after the end of the prefix.
    fn answer(&self, operation: &'a Operation) -> Option<&'a Answer> {
        operation.answer().filter(|_| self.end.is_none_or(|end| operation.response.is_some_and(|response| response <= end)))
    }

    /// Estimates the cost of finding the requirements of the operation at `position`, in operations scanned.
    fn scan_cost(&self, position: usize) -> usize {
        const BYTES_PER_OPERATION: usize = 64;
        let operation = self.operations[position];
        match (&operation.call, self.answer(operation)) {
            (Call::Read, Some(Answer::Value(value))) if self.part.history.model == Model::Kv => {
                let length = text(&self.part.history.names, *value).len();
                self.updates_by_key.get(&operation.key).map_or(0, Vec::len) * (1 + length / BYTES_PER_OPERATION)
            }
            _ => 1,
        }
    }

    /// The operations that the operation at `position` requires, possibly with duplicates. The list may be cut off at
    /// `count_max`.
    fn requirements_of(&self, position: usize, count_max: usize) -> Vec<u32> {
        let operation = self.operations[position];
        let (key, answer) = (operation.key, self.answer(operation));
        match (&operation.call, answer) {
            (Call::Acquire | Call::Release, _) => {
                self.lock_partners[position].into_iter().filter(|partner| *partner != NONE).collect()
            }
            (Call::Read, Some(Answer::Value(value))) if self.part.history.model == Model::Kv => {
                self.writers_of_text(operation, *value)
            }
            (Call::Read, Some(Answer::Value(value))) => self.possible_writers(operation, key, Some(*value)),
            (Call::Cas { .. }, Some(Answer::Flag(false))) => self.possible_writers(operation, key, None),
            (Call::Cas { expected, .. }, _) => self.possible_writers(operation, key, Some(*expected)),
            (Call::Read, Some(Answer::Number(_))) => self.updates_by_key.get(&key).cloned().unwrap_or_default(),
            (Call::Read, Some(Answer::Values(values))) => {
                let initial = self.part.history.initial_elements();
                let element_operations =
                    values.iter().chain(initial).flat_map(|value| operations_on(&self.element_operations, key, *value));
                element_operations.take(count_max).copied().collect()
            }
            (Call::Insert(value) | Call::Add(value) | Call::Remove(value) | Call::Contains(value), _) => {
                operations_on(&self.element_operations, key, *value).to_vec()
            }
            (Call::Take, Some(Answer::Value(value))) => {
                // Initial elements, and removals without an answer, may also have affected which element was next.
                let initial = self.part.history.initial_elements();
                let element_operations =
                    initial.iter().chain([value]).flat_map(|value| operations_on(&self.element_operations, key, *value));
                let unanswered_removals = operations_on(&self.element_operations, key, Value::NULL);
                element_operations.chain(unanswered_removals).take(count_max).copied().collect()
            }
            (Call::Transaction(accesses), answer) => {
                let reads = accesses.iter().filter(|access| access.act == Act::Read).zip(read_results(answer));
                let required = reads.flat_map(|(access, result)| match result {
                    ReadResult::Value(value) => self.possible_writers(operation, access.key, Some(*value)),
                    ReadResult::List(values) => {
                        let writers = values.iter().flat_map(|value| operations_on(&self.writers, access.key, *value));
                        writers.take(count_max).copied().collect()
                    }
                });
                required.take(count_max).collect()
            }
            _ => Vec::new(),
        }
    }

    /// The time by which an operation certainly took effect; `i64::MAX` if its outcome is unknown.
    fn effective_by(&self, operation: &'a Operation) -> i64 {
        self.answer(operation).and(operation.response).unwrap_or(i64::MAX)
    }

    /// The operations that may have written the value that `operation` read, or any value if `value` is `None`. Writes that were
    /// certainly overwritten before the operation began are excluded, except the latest such write of the value and the write
    /// that overwrote it: they show users why the value is stale.
    fn possible_writers(&self, operation: &Operation, key: Value, value: Option<Value>) -> Vec<u32> {
        let writers = match value {
            Some(value) => self.writers.get(&(key, value)),
            None => self.updates_by_key.get(&key),
        };
        let Some(all_writers) = writers else { return Vec::new() };
        let last_overwrite = if self.part.constraint == OrderConstraint::RealTime {
            self.latest_overwrite(key, operation.invoke)
        } else {
            i64::MIN
        };
        let first_possible =
            all_writers.partition_point(|writer| self.effective_by(self.operations[*writer as usize]) < last_overwrite);
        let mut required_writers = all_writers[first_possible..].to_vec();
        if let Some(value) = value
            && first_possible > 0
        {
            // A blind write reads nothing, so keeping it pulls in no further operations.
            let is_blind_write = |position: u32| match &self.operations[position as usize].call {
                Call::Write(_) => true,
                Call::Transaction(accesses) => accesses.iter().all(|access| access.act != Act::Read),
                _ => false,
            };
            let overwritten = self.overwritten_write(operation, key, value, &all_writers[..first_possible], is_blind_write);
            required_writers.extend(overwritten.into_iter().flatten());
        }
        required_writers
    }

    /// A write of the value that was overwritten before `operation` began, and the write that overwrote it. Both satisfy
    /// `is_suitable`.
    fn overwritten_write(
        &self,
        operation: &Operation,
        key: Value,
        value: Value,
        writers: &[u32],
        is_suitable: impl Fn(u32) -> bool,
    ) -> Option<[u32; 2]> {
        const SCANNED_MAX: usize = 64;
        let operation_at = |position: u32| self.operations[position as usize];
        let writes_value = |position: u32| {
            let mut is_written = false;
            for_each_written(operation_at(position), |written_key, written| is_written |= (written_key, written) == (key, value));
            is_written
        };
        let updates_by_key = self.updates_by_key.get(&key)?;
        let ended_count = updates_by_key.partition_point(|mutator| self.effective_by(operation_at(*mutator)) < operation.invoke);
        let overwriters = updates_by_key[..ended_count].iter().rev().take(SCANNED_MAX);
        let overwriter = overwriters
            .filter(|mutator| is_suitable(**mutator) && !writes_value(**mutator))
            .max_by_key(|mutator| operation_at(**mutator).invoke)?;
        let is_before =
            |writer: &&u32| is_suitable(**writer) && self.effective_by(operation_at(**writer)) < operation_at(*overwriter).invoke;
        let overwritten = writers.iter().rev().take(SCANNED_MAX).find(is_before)?;
        Some([*overwritten, *overwriter])
    }

    /// The latest invocation time among the writes to `key` that returned before `invoke`, or `i64::MIN` if there are none.
    fn latest_overwrite(&self, key: Value, invoke: i64) -> i64 {
        let Some(overwrites) = self.overwrites.get(&key) else { return i64::MIN };
        let ended_count = overwrites.partition_point(|(response, _)| *response < invoke);
        ended_count.checked_sub(1).map_or(i64::MIN, |last| overwrites[last].1)
    }

    /// The puts and appends that may have contributed to the string that `operation` read.
    fn writers_of_text(&self, operation: &Operation, read_value: Value) -> Vec<u32> {
        let names = &self.part.history.names;
        let read_text = text(names, read_value);
        let contributes_to_text = |mutator: &&u32| match &self.operations[**mutator as usize].call {
            Call::Append(piece) => read_text.contains(text(names, *piece)),
            Call::Write(initial_text) => read_text.starts_with(text(names, *initial_text)),
            _ => false,
        };
        self.updates_by_key.get(&operation.key).into_iter().flatten().filter(contributes_to_text).copied().collect()
    }
}

/// Computes [`RequirementRules::lock_partners`]. A release matches its client's most recent unreleased acquire.
fn match_lock_operations(operations: &[&Operation]) -> Vec<[u32; 2]> {
    let mut partners = vec![[NONE; 2]; operations.len()];
    let mut unreleased: ChunkMap<(Value, i64), Vec<usize>> = ChunkMap::new();
    for (position, operation) in operations.iter().enumerate() {
        let open_acquires = unreleased.entry((operation.key, operation.process)).or_default();
        if operation.call == Call::Acquire {
            partners[position][1] = open_acquires.last().map_or(NONE, |outer| *outer as u32);
            open_acquires.push(position);
        } else if let Some(acquire) = open_acquires.pop() {
            (partners[acquire][0], partners[position][0]) = (position as u32, acquire as u32);
        }
    }
    partners
}

fn operations_on(index: &OperationsByValue, key: Value, value: Value) -> &[u32] {
    index.get(&(key, value)).map_or(&[], Vec::as_slice)
}
