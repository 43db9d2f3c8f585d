//! Parses `[workload]`: planned operations (sent at fixed times) and recorded editing sessions. The `clients` module parses the
//! clients that generate random operations. Entries are expanded to individual operations only after their total has been checked
//! against the limits.

use super::cells::Diagnostic;
use super::clients::parse_clients;
use super::error::{ParseResult, Problems};
use super::files::IncludedFile;
use super::nodes::{Cluster, parse_node_set};
use super::request_trace::is_editing_session;
use super::scenario::MEMORY_MAX;
use super::spanned_value::SpannedValue;
use super::writes::WriteParser;
use super::{EditingSession, editing_session};
use crate::plan::{KeyChoice, OperationEntry, PopulationEntry, SessionEntry, fresh_keys};
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_engine::id::{NodeId, NodeSet};
use quorate_engine::time::{Nanos, Time, format_duration};
use quorate_engine::workload::{AdminCommand, OperationMix, RequestTrace, TextEdit};
use quorate_harness::job::{ClientOperation, ScheduledOperation};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// Maximum number of operations in a run.
pub(crate) const OPERATIONS_MAX: u64 = 10_000_000;

/// Maximum number of registers that one transaction may read, and also the maximum that it may update.
const TRANSACTION_REGISTERS_MAX: u32 = 100_000;

/// Approximate memory per operation, including its outcome and, for an update, its propagation.
const OPERATION_BYTES: u64 = 200;

/// The running total of a workload's operations, used to enforce the limits on count and memory.
#[derive(Default)]
pub(crate) struct OperationCount(u64);

impl OperationCount {
    /// Adds the operations of an entry. Fails if the total exceeds a limit.
    pub(super) fn add(&mut self, value: &SpannedValue<'_>, cluster: &Cluster<'_>, operations: u64) -> ParseResult<()> {
        self.0 = self.0.saturating_add(operations);
        check_operation_count(self.0, cluster.count).map_err(|message| value.problem(message))
    }
}

pub(super) fn check_operation_count(total: u64, node_count: u32) -> Result<(), String> {
    if total > OPERATIONS_MAX {
        return Err(format!("too many operations: {total} up to this entry; the maximum is {OPERATIONS_MAX}"));
    }
    // Each operation also needs one bit per node, which records whether the node has received it.
    let bytes = u128::from(total) * u128::from(u64::from(node_count) / 8 + OPERATION_BYTES);
    if bytes > u128::from(MEMORY_MAX) {
        return Err(format!(
            "{total} operations with {node_count} nodes need about {} GiB, but the limit is {} GiB; plan fewer operations",
            bytes >> 30,
            MEMORY_MAX >> 30
        ));
    }
    Ok(())
}

#[derive(Default)]
pub(crate) struct Workload {
    pub(crate) planned_operations: Vec<OperationEntry>,
    pub(crate) editing_session: Option<SessionEntry>,
    pub(crate) populations: Vec<PopulationEntry>,
    /// By the population's number.
    pub(crate) request_traces: BTreeMap<u32, Arc<RequestTrace>>,
    /// The nodes among which the populations choose; `None` for all.
    pub(crate) contacts: Option<quorate_engine::NodeSet>,
    pub(crate) planned_fresh_keys: Range<u32>,
    pub(crate) amounts_are_values: bool,
}

/// Parses the section. `client_rtt` is the mean round-trip time between a client and its home replica.
pub(crate) fn parse_workload(
    section: Option<SpannedValue<'_>>,
    cluster: &Cluster<'_>,
    default_contacts: Option<quorate_engine::NodeSet>,
    run_duration: Nanos,
    client_rtt: Nanos,
    problems: &mut Problems,
) -> Workload {
    let Some(section) = section else { return Workload { contacts: default_contacts, ..Workload::default() } };
    let mut total = OperationCount::default();
    let mut writes = WriteParser::new(&section, cluster, problems);
    let planned_operations = parse_entries(&section, cluster, run_duration, &mut total, &mut writes, problems);
    let session = section.get("trace").filter(is_editing_session);
    let editing_session = session.as_ref().and_then(|trace| problems.record(parse_editing_session(trace, cluster, &mut total)));
    let contacts = problems.optional(&section, "contacts", |contacts| parse_node_set(contacts, cluster)).or(default_contacts);
    let others = Workload { planned_operations, editing_session, contacts, ..Workload::default() };
    let (populations, request_traces) = parse_clients(&section, cluster, &others, run_duration, client_rtt, &mut total, problems);
    if let Some(trace) = session {
        problems.record(check_no_other_writes(&trace, &others.planned_operations, &populations));
    }
    let mut workload = Workload { populations, request_traces, ..others };
    if problems.list.is_empty() {
        problems.record(writes.finish(&section, &mut workload));
    }
    workload
}

/// Parses the keys of an entry that are specific to its kind of operation.
type OperationParser = fn(&SpannedValue<'_>, &Cluster<'_>) -> ParseResult<ClientOperation>;

/// Parses the entries with planned operations. The result is grouped by kind, and in file order within each kind.
fn parse_entries(
    workload: &SpannedValue<'_>,
    cluster: &Cluster<'_>,
    run_duration: Nanos,
    total: &mut OperationCount,
    writes: &mut WriteParser,
    problems: &mut Problems,
) -> Vec<OperationEntry> {
    // `writes` replaces the keys 0.
    let kinds: [(&str, OperationParser); 8] = [
        ("updates", |value, _| Ok(ClientOperation::Update { amount: parse_amount(value, i64::MIN)?, key: 0 })),
        ("removes", |value, _| Ok(ClientOperation::Remove { amount: parse_amount(value, 1)?, key: 0 })),
        ("clears", |_, _| Ok(ClientOperation::Clear { key: 0 })),
        ("edits", |value, _| parse_edit(value)),
        ("moves", |value, _| parse_move(value)),
        ("reads", |_, _| Ok(ClientOperation::Read { key: 0 })),
        ("transactions", |value, _| parse_transaction(value)),
        ("changes", parse_admin_command),
    ];
    let mut entries = Vec::new();
    for (kind, parse_operation) in kinds {
        let Some(value) = workload.get(kind) else { continue };
        for value in value.items() {
            let entry = problems.record(parse_entry(&value, cluster, run_duration, parse_operation).and_then(|entry| {
                total.add(&value, cluster, entry.from.len().saturating_mul(u64::from(entry.count)))?;
                writes.complete(&value, entry)
            }));
            entries.extend(entry.into_iter().flatten());
        }
    }
    entries
}

fn parse_editing_session(
    value: &SpannedValue<'_>,
    cluster: &Cluster<'_>,
    total: &mut OperationCount,
) -> ParseResult<SessionEntry> {
    let (json, file, session) = match value.inline_json() {
        Some(json) => (json, None, editing_session::parse(json).map_err(|error| value.problem(error.message))?),
        None => {
            let file = value.included()?;
            let (json, session) = parse_session_file(&file)?;
            (json, Some(file.name().to_string()), session)
        }
    };
    if session.agents > cluster.count {
        return Err(value.problem(format!(
            "the recorded session has {0} agents, but the scenario has only {1} nodes; write nodes = {0}",
            session.agents, cluster.count
        )));
    }
    total.add(value, cluster, session.transactions.len() as u64)?;
    Ok(SessionEntry { written: json.to_string(), file, session: Arc::new(session) })
}

/// Fails if other operations write during a recorded session, because the replay would then not end with the recorded text.
fn check_no_other_writes(
    trace: &SpannedValue<'_>,
    entries: &[OperationEntry],
    populations: &[PopulationEntry],
) -> ParseResult<()> {
    let is_read_only = |mix: OperationMix| OperationMix { reads: 0, ..mix }.weights().iter().all(|weight| *weight == 0);
    let conflicting = match entries.iter().find(|entry| !entry.ask.is_read()) {
        Some(entry) => entry.ask.name(),
        None if populations.iter().all(|entry| is_read_only(entry.population.mix)) => return Ok(()),
        None => "clients that write",
    };
    Err(trace.problem(format!(
        "a recorded session cannot be combined with {conflicting}; remove one of them, or make the clients read-only with mix = {{ reads = 1 }}"
    )))
}

/// Parses a session file. Returns the file's text and the session.
fn parse_session_file<'a>(file: &IncludedFile<'a>) -> ParseResult<(&'a str, EditingSession)> {
    file.parse(|text, _| {
        editing_session::parse(text).map(|session| (text, session)).map_err(|error| {
            // Errors without a position point at the start of the file; their message names the JSON path instead.
            let (line, column) = error.line_and_column.unwrap_or((1, 1));
            let line_start: usize = text.split_inclusive('\n').take(line.saturating_sub(1)).map(str::len).sum();
            let error_offset = (line_start + column.saturating_sub(1)).min(text.len());
            let position =
                (line_start..=error_offset).rev().find(|position| text.is_char_boundary(*position)).unwrap_or(line_start);
            Diagnostic::new(position..position, error.message)
        })
    })
}

/// Parses the timing and receivers of an entry, and calls `parse_operation` for the operation itself.
fn parse_entry(
    value: &SpannedValue<'_>,
    cluster: &Cluster<'_>,
    run_duration: Nanos,
    parse_operation: OperationParser,
) -> ParseResult<OperationEntry> {
    let at = value.require("at")?.time_before(run_duration)?;
    let count = value.optional("count", |count| count.integer(1..=u32::MAX))?.unwrap_or(1);
    let every = value.optional("every", |every| parse_interval(every, value, at, count, run_duration))?;
    if every.is_none() && count > 1 {
        return Err(value.problem(format!("{count} operations need an interval; add every = \"100ms\"")));
    }
    let timeout = value.optional("timeout", SpannedValue::positive_duration)?;
    Ok(OperationEntry {
        at,
        from: parse_node_set(&value.require("from")?, cluster)?,
        count,
        every,
        timeout,
        ask: parse_operation(value, cluster)?,
        key_choice: KeyChoice::Given,
    })
}

/// Parses `every`, the interval between `count` operations starting at `at`. The last operation must precede the end of the run.
fn parse_interval(
    every: &SpannedValue<'_>,
    entry: &SpannedValue<'_>,
    at: Time,
    count: u32,
    run_duration: Nanos,
) -> ParseResult<Nanos> {
    let Some(count_value) = entry.get("count") else {
        return Err(every.problem("\"every\" needs a number of operations; add count = 10"));
    };
    let interval_ns = every.duration()?;
    let last_time_ns = u128::from(at.0) + u128::from(interval_ns) * u128::from(count - 1);
    if last_time_ns < u128::from(run_duration) {
        return Ok(interval_ns);
    }
    let count_max = u128::from(run_duration - 1 - at.0) / u128::from(interval_ns) + 1;
    Err(count_value.problem(format!(
        "with one operation every {} from {at}, the last of {count} is not before the end of the run at {}; write at most {count_max}",
        format_duration(interval_ns),
        format_duration(run_duration)
    )))
}

/// The index of the entry's body, if it has one.
pub(super) fn parse_body_of(value: &SpannedValue<'_>) -> ParseResult<Option<u32>> {
    value.optional("body", |body| match value.get("key").or_else(|| value.get("amount")) {
        Some(other) => Err(other.problem("has no effect beside body; remove it")),
        None => super::own_requests::parse_body(body),
    })
}

fn parse_key(value: &SpannedValue<'_>) -> ParseResult<u32> {
    Ok(value.optional("key", |key| key.integer(0..=u32::MAX))?.unwrap_or(0))
}

fn parse_amount(value: &SpannedValue<'_>, min: i64) -> ParseResult<i64> {
    Ok(value.optional("amount", |amount| amount.integer(min..=i64::MAX))?.unwrap_or(1))
}

fn parse_edit(value: &SpannedValue<'_>) -> ParseResult<ClientOperation> {
    let place = value.optional("place", |place| place.integer(0..=u32::MAX))?;
    let deleted = value.optional("delete", |count| count.integer(0..=u32::MAX))?.unwrap_or(0);
    let inserted = value.optional("insert", SpannedValue::text)?.unwrap_or_default().to_string();
    if deleted == 0 && inserted.is_empty() {
        return Err(value.problem("the edit changes nothing; write insert = \"some text\" or delete = 1"));
    }
    Ok(ClientOperation::Edit { edits: vec![TextEdit { place, deleted, inserted }], required_version: None })
}

fn parse_move(value: &SpannedValue<'_>) -> ParseResult<ClientOperation> {
    let parent = value.optional("parent", |parent| parent.integer(0..=u32::MAX))?;
    Ok(ClientOperation::Move { key: value.require("key")?.integer(1..=u32::MAX)?, parent })
}

/// Parses a transaction that reads, then updates, consecutive registers starting at `key`.
fn parse_transaction(value: &SpannedValue<'_>) -> ParseResult<ClientOperation> {
    let first_key = parse_key(value)?;
    let count = |name| value.optional(name, |count| count.integer(0..=TRANSACTION_REGISTERS_MAX)).map(Option::unwrap_or_default);
    let (reads, updates) = (count("reads")?, count("updates")?);
    if reads.max(updates) == 0 {
        return Err(value.problem("the transaction is empty; add reads = 2 or updates = 2"));
    }
    if u64::from(first_key) + u64::from(reads.max(updates)) > 1 << 32 {
        return Err(value.problem("the transaction goes past the last register, 4294967295; write a lower key"));
    }
    let amount = parse_amount(value, i64::MIN)?;
    let reads = (first_key..=u32::MAX).take(reads as usize).map(|key| ClientOperation::Read { key });
    let updates = (first_key..=u32::MAX).take(updates as usize).map(|key| ClientOperation::Update { key, amount });
    Ok(ClientOperation::Transaction(reads.chain(updates).collect()))
}

type CommandConstructor = fn(NodeSet) -> AdminCommand;

/// Parses a membership change or leadership transfer. Fails unless the entry has exactly one command.
fn parse_admin_command(value: &SpannedValue<'_>, cluster: &Cluster<'_>) -> ParseResult<ClientOperation> {
    let kinds: [(&str, CommandConstructor); 4] = [
        ("add", AdminCommand::AddMembers),
        ("learn", AdminCommand::AddLearners),
        ("remove", AdminCommand::RemoveMembers),
        ("members", AdminCommand::SetMembers),
    ];
    let mut commands = Vec::new();
    for (name, make_command) in kinds {
        if let Some(nodes) = value.get(name) {
            commands.push(make_command(parse_node_set(&nodes, cluster)?));
        }
    }
    if let Some(node) = value.get("lead") {
        commands.push(AdminCommand::TransferLeadership(NodeId(node.integer(0..=cluster.count - 1)?)));
    }
    match commands.len() {
        1 => Ok(ClientOperation::Administer(commands.remove(0))),
        0 => Err(value.problem("has no change; write one of \"add\", \"learn\", \"remove\", \"members\" and \"lead\"")),
        _ => Err(value.problem("has several changes; write one entry per change")),
    }
}

/// Expands the entries to individual operations, sorted by time with ties in entry order. Also returns the number of clients:
/// each replica that receives operations gets its own client.
pub(crate) fn schedule_operations(
    entries: &[OperationEntry],
    session: Option<&SessionEntry>,
    first_fresh_key: u32,
) -> (Vec<ScheduledOperation>, u32) {
    let ranges = entries.iter().flat_map(|entry| entry.from.ranges().iter().copied());
    let ranges = ranges.chain(session.map(|entry| (0, entry.session.agents)));
    let clients = ClientNumbers::from_replicas(&NodeSet::from_ranges(ranges));
    let mut operations = Vec::new();
    for entry in entries {
        for repetition in 0..entry.count {
            let at = entry.at + entry.every.unwrap_or(0) * u64::from(repetition);
            let to_replica =
                |to| ScheduledOperation { at, client: clients.client_of(to), to, ask: entry.ask.clone(), timeout: entry.timeout };
            operations.extend(entry.from.iter().map(|to| (to_replica(to), entry.key_choice)));
        }
    }
    let edits = session.into_iter().flat_map(|entry| session_edits(entry, &clients));
    operations.extend(edits.map(|edit| (edit, KeyChoice::Given)));
    operations.compact_sort_by_key(|(operation, _)| operation.at);
    (fresh_keys::assign(operations, first_fresh_key), clients.count)
}

/// Converts a recorded session to operations. Each edit waits at its agent's replica until the replica has the version that the
/// agent saw. All edits are submitted at time 0: a replica with no waiting edit would run ahead and apply remote edits that the
/// author of its next edit had not yet seen.
fn session_edits<'a>(
    session_entry: &'a SessionEntry,
    clients: &'a ClientNumbers,
) -> impl Iterator<Item = ScheduledOperation> + 'a {
    session_entry.session.transactions.iter().map(|transaction| {
        let to = NodeId(transaction.agent);
        let ask = ClientOperation::Edit { edits: transaction.edits.clone(), required_version: Some(transaction.seen.clone()) };
        ScheduledOperation { at: Time(0), client: clients.client_of(to), to, ask, timeout: None }
    })
}

/// Numbers the clients consecutively, one per receiving replica, in replica order.
struct ClientNumbers {
    /// Maps the first replica of each range to the number of its client.
    first_clients: ChunkMap<u32, u32>,
    count: u32,
}

impl ClientNumbers {
    fn from_replicas(replicas: &NodeSet) -> ClientNumbers {
        let mut clients = ClientNumbers { first_clients: ChunkMap::new(), count: 0 };
        for &(low, high) in replicas.ranges() {
            clients.first_clients.insert(low, clients.count);
            clients.count += high - low;
        }
        clients
    }

    fn client_of(&self, replica: NodeId) -> u32 {
        let (first_replica, first_client) =
            self.first_clients.range(..=replica.0).next_back().expect("every replica that receives operations has a client");
        first_client + (replica.0 - first_replica)
    }
}
