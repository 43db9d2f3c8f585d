//! The table `messages`.

use super::fields::add_fields;
use super::table::{EventTable, table};
use quorate_engine::Time;
use quorate_engine::datum::Datum;
use quorate_engine::event_log::{Ancestry, EventLog, LogEntry, MessageBody, SentMessage};
use quorate_engine::ledger::CLIENT_KINDS;
use quorate_engine::link::DropCause;
use quorate_engine::outcome::Outcome;
use quorate_engine::retries::{RetryCause, role_of};

#[derive(Clone, Copy)]
struct Row<'l> {
    seq: usize,
    at: Time,
    message: &'l SentMessage,
    copy_of: Option<usize>,
    is_relayed: bool,
    arrival: Option<Time>,
    end: Option<(usize, Time)>,
    cause: Option<DropCause>,
}

pub(super) fn table(log: &EventLog, outcome: &Outcome, with_fields: bool) -> Result<EventTable, String> {
    let rows = rows(log);
    let described = rows.iter().map(|row| match *row.message {
        SentMessage { body: MessageBody::Protocol { kind, .. }, from, to, .. } => {
            (row, outcome.ledger.kinds()[kind], Some(from), Some(to), None)
        }
        SentMessage { body: MessageBody::Request(operation), to, .. } => (row, CLIENT_KINDS[0], None, Some(to), Some(operation)),
        SentMessage { body: MessageBody::Response(operation), from, .. } => {
            (row, CLIENT_KINDS[1], Some(from), None, Some(operation))
        }
    });
    let mut table = table! {
        for (row, kind, from, to, operation) in described;
        seq: Integer = row.seq,
        at_ns: Integer = row.at,
        link: Text = match (operation, row.message.bytes) {
            (None, Some(_)) => "replicas",
            (None, None) => "self",
            (Some(_), Some(_)) => "client",
            (Some(_), None) => "attached",
        },
        sender: Integer = from,
        receiver: Integer = to,
        operation: Integer = operation,
        kind: Text = kind.name,
        role: Text = role_of(kind, row.message.retry).name(),
        bytes: Integer = row.message.bytes,
        copy_of: Integer = row.copy_of,
        relayed: Bool = row.is_relayed,
        arrival_ns: Integer = row.arrival,
        fate: Text = match (row.end, row.cause) {
            (None, _) => "pending",
            (Some(_), None) => "delivered",
            (Some(_), Some(_)) => "dropped",
        },
        cause: Text = row.cause.map(DropCause::name),
        end_seq: Integer = row.end.map(|(seq, _)| seq),
        end_ns: Integer = row.end.map(|(_, at)| at),
        needless: Bool = row.message.retry.is_some_and(|cause| cause != RetryCause::AfterLoss),
        parent_seq: Integer = ancestry(row.message).and_then(|ancestry| ancestry.parent),
        depth: Integer = ancestry(row.message).map(|ancestry| u32::from(ancestry.depth)),
    };
    if with_fields {
        let content = |row: &Row<'_>| match &row.message.body {
            MessageBody::Protocol { fields, .. } => fields.read(),
            MessageBody::Request(_) | MessageBody::Response(_) => Datum::Null,
        };
        add_fields(&mut table, "messages", rows.iter().map(content))?;
    }
    Ok(table)
}

fn ancestry(message: &SentMessage) -> Option<Ancestry> {
    match message.body {
        MessageBody::Protocol { ancestry, .. } => Some(ancestry),
        MessageBody::Request(_) | MessageBody::Response(_) => None,
    }
}

fn rows(log: &EventLog) -> Vec<Row<'_>> {
    let (mut rows, mut is_relaying) = (Vec::new(), false);
    let position = |rows: &[Row<'_>], seq| rows.partition_point(|row| row.seq < seq);
    for (seq, &(at, ref entry)) in log.entries.iter().enumerate() {
        match *entry {
            LogEntry::Relaying => is_relaying = true,
            LogEntry::Sent(ref message) => {
                let (arrival, cause) = (message.arrival.ok().filter(|at| *at != Time::NEVER), message.arrival.err());
                let is_relayed = std::mem::take(&mut is_relaying);
                rows.push(Row { seq, at, message, copy_of: None, is_relayed, arrival, end: cause.map(|_| (seq, at)), cause });
            }
            LogEntry::Copied { original, arrival } => {
                rows.push(Row { seq, copy_of: Some(original), arrival: Some(arrival), ..rows[position(&rows, original)] });
            }
            LogEntry::Delivered(message) | LogEntry::Dropped(message, _) => {
                let index = position(&rows, message);
                rows[index].end = Some((seq, at));
                rows[index].cause = if let LogEntry::Dropped(_, cause) = entry { Some(*cause) } else { None };
            }
            _ => {}
        }
    }
    rows
}
