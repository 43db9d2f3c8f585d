//! The table `operations`.

use super::table::{EventTable, table};
use crate::run::logged::LoggedRun;
use quorate_engine::event_log::{EventLog, LogEntry};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::workload::Access;

pub(super) fn table(log: &EventLog, LoggedRun { plan, outcome, trace, .. }: &LoggedRun<'_>) -> EventTable {
    let planned = plan.workload.iter().map(|entry| entry.ask.access());
    let accesses: Vec<Access> = planned.chain(outcome.accesses.iter().copied()).collect();
    let (mut starts, mut ends) = (Vec::new(), vec![None; outcome.operations.len()]);
    for (seq, (at, entry)) in log.entries.iter().enumerate() {
        match *entry {
            LogEntry::OperationStarted(id, node) => starts.push((seq, *at, id, node)),
            LogEntry::OperationEnded(id) => ends[id.index()] = Some((seq, *at)),
            _ => {}
        }
    }
    let rows = starts.into_iter().map(|start @ (_, _, id, _)| {
        let texts = &trace.operations[trace.operations.partition_point(|other| other.id < id)];
        (start, ends[id.index()], &outcome.operations[id.index()], texts)
    });
    table! {
        for ((seq, at, id, node), end, result, texts) in rows;
        seq: Integer = seq,
        at_ns: Integer = at,
        operation: Integer = id,
        client: Integer = result.client,
        kind: Text = accesses.get(id.index()).map(|access| match access {
            Access::Read => "read",
            Access::Write => "write",
            Access::Administer => "administer",
        }),
        node: Integer = node,
        last_node: Integer = result.to,
        responder: Integer = (result.status == OperationStatus::Ok).then(|| outcome.responder(id)),
        status: Text = end.map_or("open", |_| result.status.name()),
        end_seq: Integer = end.map(|(seq, _)| seq),
        end_ns: Integer = end.map(|(_, at)| at),
        attempts: Integer = result.attempts,
        redirects: Integer = result.redirects,
        delays: Integer = result.completed().map(|_| outcome.delays_of(id)),
        request: Text = texts.request.clone(),
        response: Text = texts.response.clone(),
    }
}
