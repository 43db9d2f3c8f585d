//! The checks that run after a CRDT simulation. The two main checks verify that every read returns what the type's specification
//! requires for the operations visible at that replica, and that no acknowledged operation is lost. A *dot* is an operation's id:
//! the issuing replica (its *origin*) and a sequence number.

mod texts;
pub(super) use texts::{TextChecker, count_interleaving};

use super::data::{AnyOperation, CrdtKind};
use super::replica::Replica;
use super::replica::message::Envelope;
use super::types::causal::Change;
use super::types::numbers::{BoundedOperation, ResettableOperation};
use super::types::sets::{ElementUpdate, TombstoneOperation, TwoPhaseOperation};
use super::types::{Clock, Crdt, CrdtConfig, Dot, Origin, Request, Value, VersionVector, Winner};
use quorate::judge::without_promise;
use quorate::prelude::*;
use quorate_check::visibility::{self, Event, EventKind, Observation, Specification, TypeValue};
use quorate_engine::operation_status::OperationStatus;

/// The specification of a data type. `None` for the text CRDT, which the module `texts` checks against the list specification.
fn specification(kind: CrdtKind, config: &CrdtConfig) -> Option<Specification> {
    Some(match kind {
        CrdtKind::Counter | CrdtKind::Bounded | CrdtKind::Log => Specification::Sum,
        CrdtKind::Resettable => Specification::ClearableSum,
        CrdtKind::ReadModifyWrite => Specification::LastSum,
        CrdtKind::LastWriterWins if config.winner == Winner::First => Specification::FirstWriter,
        CrdtKind::LastWriterWins => Specification::LastWriter,
        CrdtKind::MultiValue => Specification::MultiValue,
        CrdtKind::GrowSet => Specification::GrowOnly,
        CrdtKind::TwoPhaseSet => Specification::TwoPhase,
        CrdtKind::TombstoneSet | CrdtKind::AddWinsSet => Specification::AddWins,
        CrdtKind::RemoveWinsSet => Specification::RemoveWins,
        CrdtKind::Map => Specification::ClearableSums,
        CrdtKind::Cart => Specification::Sums,
        CrdtKind::Tree => Specification::Tree,
        CrdtKind::Text => return None,
    })
}

/// Converts an operation to the event that the specification checker expects. `request` is the client request from which the
/// operation was prepared, if any. Types without keys use key 0.
fn to_event_kind(operation: &AnyOperation, request: Option<&Request>) -> EventKind {
    use AnyOperation::*;
    let addition = |key: u32, amount: i64| EventKind::Add { key, amount };
    match operation {
        Counter(amount) | Log(amount) | Resettable(ResettableOperation::Add(amount)) => addition(0, *amount),
        Bounded(BoundedOperation::Increment(amount)) => addition(0, amount.cast_signed()),
        Bounded(BoundedOperation::Decrement(amount)) => addition(0, -amount.cast_signed()),
        Bounded(BoundedOperation::Transfer(..)) | Text(_) => EventKind::Nothing,
        Resettable(ResettableOperation::Reset(_)) => EventKind::Clear { key: 0 },
        ReadModifyWrite(write) => {
            EventKind::Write { key: 0, value: write.new_value.cast_unsigned(), stamp: write.timestamp, replaced: None }
        }
        LastWriterWins(write) => EventKind::Write { key: write.key, value: write.value, stamp: write.timestamp, replaced: None },
        MultiValue(change) => {
            let replaced = if let Some(Request::Write { replaced, .. }) = request { Some(replaced.clone()) } else { None };
            EventKind::Write { key: change.key, value: change.added.unwrap_or(0), stamp: 0, replaced }
        }
        Tree(moved) => EventKind::Move { node: moved.node, parent: moved.parent, stamp: moved.clock_reading },
        GrowSet(key)
        | TwoPhaseSet(TwoPhaseOperation { element: key, is_removal: false })
        | TombstoneSet(TombstoneOperation::Add(key))
        | AddWinsSet(Change { key, added: Some(()), .. })
        | RemoveWinsSet(Change { key, added: Some(ElementUpdate::Addition), .. }) => addition(*key, 1),
        TwoPhaseSet(TwoPhaseOperation { element: key, is_removal: true })
        | TombstoneSet(TombstoneOperation::Remove(key, _))
        | AddWinsSet(Change { key, .. })
        | RemoveWinsSet(Change { key, .. }) => EventKind::Remove { key: *key },
        Map(Change { key, added: Some(amount), .. }) | Cart((key, amount)) => addition(*key, *amount),
        Map(Change { key, added: None, .. }) => EventKind::Clear { key: *key },
    }
}

/// Converts a value to the checker's representation. `key` is `Some` for a read of one key, and `None` for the whole value.
fn to_specification_value(specification: Specification, value: &Value, key: Option<u32>) -> TypeValue {
    // Converts `(key, register)` pairs, and omits registers that were never written.
    let convert_registers = |entries: &[(u32, Value)]| {
        let written_values = entries.iter().map(|(key, value)| match value {
            Value::Register(written) => (*key, written.as_slice().to_vec()),
            Value::Siblings(values) => (*key, values.clone()),
            _ => unreachable!("{value:?} is not a value of a register"),
        });
        TypeValue::Values(written_values.filter(|(_, values)| !values.is_empty()).collect())
    };
    match value {
        Value::Number(number) => TypeValue::Number(i128::from(*number)),
        Value::Register(_) | Value::Siblings(_) => convert_registers(&[(key.unwrap_or(0), value.clone())]),
        Value::IsPresent(is_present) => TypeValue::Elements(key.filter(|_| *is_present).into_iter().collect()),
        Value::Elements(elements) => TypeValue::Elements(elements.iter().copied().collect()),
        Value::Entries(entries) if matches!(specification, Specification::Sums | Specification::ClearableSums) => {
            let to_number = |value: &Value| if let Value::Number(number) = value { i128::from(*number) } else { 0 };
            TypeValue::Numbers(entries.iter().map(|(key, value)| (*key, to_number(value))).collect())
        }
        Value::Entries(entries) => convert_registers(entries),
        Value::Tree(parents) => TypeValue::Parents(parents.iter().copied().collect()),
        Value::Text(_) => unreachable!("texts are checked against the list specification instead"),
    }
}

/// Converts a version vector to the checker's `(origin id, operation count)` pairs.
fn to_checker_vector(version_vector: &VersionVector) -> Vec<(u64, u32)> {
    version_vector.iter().map(|(origin, count)| (origin_id(origin), count)).collect()
}

/// Packs an origin (a node id and a generation, which changes on disk loss) into the integer id that the checker uses.
fn origin_id(origin: Origin) -> u64 {
    (u64::from(origin.node.0) << 8) | u64::from(origin.generation)
}

pub(super) fn collect_events(run: &RunView<'_, Replica>) -> Vec<Event> {
    let request_of = |request_id: OpId| run.client_calls.get(request_id.index()).map(|(request, _)| &request.data_request);
    let to_event = |(Envelope { dot, causal_past, operation }, request_id): (&Envelope, Option<OpId>)| {
        let kind = to_event_kind(operation, request_id.and_then(request_of));
        Event { origin: origin_id(dot.origin), number: dot.number, past: to_checker_vector(causal_past), kind }
    };
    run.monitor.applied_operations().map(to_event).collect()
}

pub(super) fn check_specification(run: &RunView<'_, Replica>, text_checker: &TextChecker) -> Verdict {
    let (kind, config) = (run.options.kind, &run.options.config);
    if run.live().next().is_none() {
        return Verdict::Unknown("no replica was up at the end".to_string());
    }
    let Some(specification) = specification(kind, config) else { return texts::check_texts(run, text_checker) };
    // The specification starts counting at zero, so subtract the initial value of a bounded counter.
    let initial_sum = run.options.initial_sum();
    let to_observation = |replica: u32, visible: &VersionVector, key: Option<u32>, value: &Value| {
        let relative_value = match to_specification_value(specification, value, key) {
            TypeValue::Number(number) => TypeValue::Number(number - initial_sum),
            unchanged => unchanged,
        };
        Observation { replica, visible: to_checker_vector(visible), key, value: relative_value }
    };
    let final_observations =
        run.live().map(|(node, replica)| to_observation(node, &replica.version_vector, None, &replica.state.value(config)));
    let read_observations =
        run.monitor.reads.iter().map(|read| to_observation(read.node.0, &read.visible_operations, Some(read.key), &read.value));
    let observations: Vec<Observation> = final_observations.chain(read_observations).collect();
    visibility::judge(specification, &collect_events(run), &observations)
}

pub(super) const NO_LOST_UPDATE_CHECK: CheckInfo =
    CheckInfo::new("no-lost-update", "at the end no register holds a value that a causally later write had overwritten");

pub(super) fn check_no_lost_update(run: &RunView<'_, Replica>) -> Finding {
    let config = &run.options.config;
    let verdict = find_lost_update(run);
    if config.winner == Winner::First {
        return without_promise(verdict, "first-writer-wins keeps the first write, even if a causally later one exists");
    }
    // Wall clocks may lose updates, so excuse a violation. Exception: a planted mistake (any variant but "right") must be caught.
    if config.clock == Clock::Wall && run.job.variant == "right" {
        return without_promise(verdict, "wall-clock timestamps do not respect causality");
    }
    verdict.into_finding()
}

fn find_lost_update(run: &RunView<'_, Replica>) -> Verdict {
    let config = &run.options.config;
    let events = collect_events(run);
    let latest_writes = |vector: &[(u64, u32)]| {
        let counts: ChunkMap<u64, u32> = vector.iter().copied().collect();
        let is_visible = |event: &&Event| counts.get(&event.origin).is_some_and(|count| event.number <= *count);
        Specification::MultiValue.expected_value(&Vec::from_iter(events.iter().filter(is_visible)))
    };
    // Most replicas have seen the same writes.
    let mut latest_by_vector = ChunkMap::new();
    for (node, replica) in run.live() {
        let vector = to_checker_vector(&replica.version_vector);
        let latest_writes = latest_by_vector.entry(vector.clone()).or_insert_with(|| latest_writes(&vector));
        let TypeValue::Values(latest_by_key) = latest_writes else { continue };
        let Value::Entries(entries) = replica.state.value(config) else { continue };
        for (key, value) in entries {
            let Value::Register(Some(value)) = value else { continue };
            let latest = latest_by_key.get(&key).map_or(&[][..], Vec::as_slice);
            if !latest.contains(&value) {
                let evidence = format!("n{node} holds {value} for key {key}, although the writes {latest:?} causally follow it");
                return Verdict::Violation(evidence);
            }
        }
    }
    Verdict::Ok
}

/// Counts the writes that last-writer-wins discarded in favour of a concurrent write. For each key, these are the causally latest
/// writes other than the winner.
pub(super) fn count_discarded_writes(events: &[Event]) -> u64 {
    let visible: Vec<&Event> = events.iter().collect();
    let TypeValue::Values(latest_by_key) = Specification::MultiValue.expected_value(&visible) else { return 0 };
    latest_by_key.values().map(|values| values.len().saturating_sub(1) as u64).sum()
}

/// Counts the writes that rank below an earlier write to their key, which their replica had already seen. `events` are in the order in
/// which they happened at each origin.
pub(super) fn count_backdated_writes(events: &[Event]) -> usize {
    let writes = events.iter().filter_map(|event| match event.kind {
        EventKind::Write { key, stamp, .. } => Some((event, key, stamp)),
        _ => None,
    });
    // By key and origin: the number and the timestamp of each write that raised the highest timestamp.
    let mut records: ChunkMap<(u32, u64), Vec<(u32, i64)>> = ChunkMap::new();
    for (event, key, stamp) in writes.clone() {
        let records = records.entry((key, event.origin)).or_default();
        if records.last().is_none_or(|(_, highest)| *highest < stamp) {
            records.push((event.number, stamp));
        }
    }
    let highest_seen = |key: u32, &(origin, count): &(u64, u32)| {
        let records = records.get(&(key, origin))?;
        let (_, stamp) = records[..records.partition_point(|(number, _)| *number <= count)].last()?;
        Some((*stamp, origin))
    };
    writes
        .filter(|(event, key, stamp)| event.past.iter().any(|seen| highest_seen(*key, seen) > Some((*stamp, event.origin))))
        .count()
}

pub(super) const NEVER_OVERDRAWN_CHECK: CheckInfo =
    CheckInfo::new("never-overdrawn", "the counter's global value, summed over all replicas, never falls below zero");

pub(super) fn check_never_overdrawn(run: &RunView<'_, Replica>) -> Verdict {
    match run.options.initial_sum() + run.monitor.minimum_sum {
        0.. => Verdict::Ok,
        minimum => Verdict::Violation(format!("the counter was overdrawn by {}", -minimum)),
    }
}

/// Checks that every live replica has every acknowledged operation. Operations whose only copy was on a destroyed disk are
/// exempt; the second result is their number.
pub(super) fn check_nothing_lost(run: &RunView<'_, Replica>, report: &Report) -> (Finding, u64) {
    let live_replicas: Vec<(u32, &Replica)> = run.live().collect();
    let outcomes = &report.outcome.operations;
    let is_acknowledged =
        |request_id: OpId| outcomes.get(request_id.index()).is_some_and(|outcome| outcome.status == OperationStatus::Ok);
    let acknowledged = run.monitor.applied_operations().filter(|(_, request_id)| request_id.is_some_and(is_acknowledged));
    let acknowledged_dots = acknowledged.map(|(envelope, _)| envelope.dot);
    // An operation that changed nothing need not be propagated. A replica therefore also counts as having an operation if its
    // state equals the state of a replica that does have the operation.
    let has_operation = |replica: &Replica, dot: Dot| {
        replica.version_vector.contains(dot) || {
            let digest = replica.state.digest();
            live_replicas.iter().any(|(_, other)| other.version_vector.contains(dot) && other.state.digest() == digest)
        }
    };
    let any_replica_has = |dot: Dot| live_replicas.iter().any(|(_, replica)| replica.version_vector.contains(dot));
    // A new generation does not prove a disk loss, because a bug could start one too. Excuse the missing operation only if an
    // injected fault destroyed that node's disk.
    let is_lost_with_disk = |dot: &Dot| {
        let Origin { node, generation } = dot.origin;
        live_replicas.iter().any(|(live_node, replica)| *live_node == node.0 && replica.origin.generation != generation)
            && !any_replica_has(*dot)
            && report.outcome.faults().has_lost_disk(node)
    };
    let (lost_with_disks, required): (Vec<Dot>, Vec<Dot>) = acknowledged_dots.partition(is_lost_with_disk);
    let find_missing = |dot: Dot| Some((live_replicas.iter().find(|(_, replica)| !has_operation(replica, dot))?.0, dot));
    let is_stranded = |dot: &Dot| !report.outcome.faults().is_up(dot.origin.node, Time::NEVER) && !any_replica_has(*dot);
    let verdict = match required.into_iter().filter_map(find_missing).min_by_key(|(_, dot)| is_stranded(dot)) {
        _ if live_replicas.is_empty() => Finding::undecided("no replica was up at the end"),
        None => Finding::default(),
        Some((node, dot)) => Finding::stalled(format!("n{node} is missing operation {dot}, which was acknowledged to a client"))
            .on(quorate_engine::NodeId(node))
            .unless(is_stranded(&dot).then(|| format!("{} has the only copy, and is down until the end", dot.origin.node))),
    };
    (verdict, lost_with_disks.len() as u64)
}

/// Describes an operation for the report, such as `remove 3`.
pub(super) fn describe_operation(operation: &AnyOperation) -> String {
    use AnyOperation::{Bounded, Cart, Counter, Log, Map, Resettable};
    match to_event_kind(operation, None) {
        EventKind::Add { key, amount } => match operation {
            Counter(_) | Log(_) | Bounded(_) | Resettable(_) => format!("add {amount}"),
            Map(_) | Cart(_) => format!("add {amount} to {key}"),
            _ => format!("add {key}"),
        },
        EventKind::Remove { key } => format!("remove {key}"),
        EventKind::Clear { key } => format!("clear {key}"),
        EventKind::Write { key, value, .. } => format!("write {key} = {value}"),
        EventKind::Move { node, parent, .. } => format!("move {node} below {parent}"),
        EventKind::Nothing => format!("{operation:?}"),
    }
}
