//! Parses calls such as `first(facts(kind = candidate), since = faults(kind = crash))`.

use super::arguments::{PERIOD_ADVICE, Spelled, WHOLE_RUN, parse_names, parse_nodes, parse_period, parse_share, parse_statistic};
use super::{EventMeasure, EventScope, EventStatistic};
use crate::arithmetic::{Cursor, ExpressionError, Token, TokenKind};
use crate::metrics::Unit;
use crate::suggest::did_you_mean;
use quorate_engine::event_queries::{EventSource, EventStatus, Query, Selection};
use quorate_engine::fault::{NETWORK_FAULT_KINDS, NODE_FAULT_KINDS};
use quorate_engine::message::MessagePurpose;
use quorate_engine::retries::role_of;

pub const FUNCTIONS: &[&str] = &[
    "messages",
    "bytes",
    "forced_writes",
    "operations",
    "facts",
    "faults",
    "latency",
    "first",
    "last",
    "spread",
    "arrival",
    "catch_up",
    "state",
];

const STATUSES: [(&str, EventStatus); 4] = [
    ("started", EventStatus::Started),
    ("ok", EventStatus::Ok),
    ("refused", EventStatus::Refused),
    ("unknown", EventStatus::Unknown),
];
pub(crate) const MESSAGE_ROLES: [MessagePurpose; 4] =
    [MessagePurpose::Protocol, MessagePurpose::Heartbeat, MessagePurpose::Retry, MessagePurpose::Recovery];
/// The faults from which `catch_up()` counts. A join is also a restart.
const REPAIRS: [&str; 4] = ["heal", "mend", "restart", "resume"];

/// Parses the call whose `name` has just been taken. Returns `None`, and takes nothing, if it is not a measure of events.
pub(crate) fn parse_call(
    name: &Token<'_>,
    cursor: &mut Cursor<'_, '_>,
    scope: &EventScope<'_>,
) -> Option<Result<EventMeasure, ExpressionError>> {
    if !FUNCTIONS.contains(&name.text) || cursor.peek().text != "(" {
        return None;
    }
    Some(match name.text {
        "messages" | "bytes" if is_counted_by_ledger(cursor.clone()) => return None,
        "latency" | "first" | "last" | "spread" | "arrival" | "catch_up" => parse_times(name, cursor, scope),
        "state" => super::state::parse_state(name, cursor, scope),
        _ => parse_selection(name, cursor, scope, false).map(|(events, text)| {
            let (unit, statistic) =
                if name.text == "bytes" { (Unit::Bytes, EventStatistic::Sum) } else { (Unit::Count, EventStatistic::Count) };
            EventMeasure { name: text, unit, query: Query::Sizes(events), statistic, has_stated_statistic: false, state: None }
        }),
    })
}

/// Whether the arguments select messages only by one kind and one role, which every run counts anyway.
fn is_counted_by_ledger(mut cursor: Cursor<'_, '_>) -> bool {
    loop {
        let (token, next) = (cursor.take(), cursor.peek());
        match token.text {
            "(" | "," if !["kind", "role", "per_op"].contains(&next.text) => return false,
            "or" if next.kind == TokenKind::Name => return false,
            ")" | "" => return true,
            _ => {}
        }
    }
}

/// Parses `KEY = VALUE, …)`, and returns the canonical spelling of the whole call. `leading` is an argument that is already parsed.
/// `parse_value` returns the spelling of a value.
pub(super) fn parse_arguments(
    function: &str,
    leading: Option<String>,
    keys: &[&str],
    cursor: &mut Cursor<'_, '_>,
    parse_value: &mut dyn FnMut(&str, &mut Cursor<'_, '_>) -> Result<String, ExpressionError>,
) -> Result<String, ExpressionError> {
    let mut arguments = vec![None; keys.len()];
    let mut has_more = if leading.is_some() { cursor.take_if(",").is_some() } else { cursor.peek().text != ")" };
    while has_more {
        let key = cursor.take();
        let Some(index) = keys.iter().position(|known| *known == key.text) else {
            let advice = match key.text {
                "from" | "until" | "after" | "before" if keys.contains(&"during") => format!("; {PERIOD_ADVICE}"),
                "per_op" => " in this form; divide by operations(status = ok or refused)".to_string(),
                typed => did_you_mean(typed, keys.iter().copied()),
            };
            let expected = if matches!(function, "messages" | "bytes") {
                "a message filter".to_string()
            } else {
                format!("an argument of {function}")
            };
            let error = key.error(format!("{} is not {expected}{advice}", key.describe()));
            return Err(error.with_help(format!("{function} takes: {}", keys.join(", "))));
        };
        cursor.expect("=")?;
        if arguments[index].replace(format!("{} = {}", key.text, parse_value(key.text, cursor)?)).is_some() {
            return Err(key.error(format!("{} is given twice", key.describe())));
        }
        has_more = cursor.take_if(",").is_some();
    }
    cursor.expect(")")?;
    Ok(format!("{function}({})", leading.into_iter().chain(arguments.into_iter().flatten()).collect::<Vec<_>>().join(", ")))
}

/// Stores a parsed value, and returns its spelling.
pub(super) fn store<T>(place: &mut Option<T>, parsed: Spelled<T>) -> Result<String, ExpressionError> {
    let (value, text) = parsed?;
    *place = Some(value);
    Ok(text)
}

fn parse_selection(
    name: &Token<'_>,
    cursor: &mut Cursor<'_, '_>,
    scope: &EventScope<'_>,
    needs_latency: bool,
) -> Spelled<Selection> {
    let (source, keys): (_, &[&str]) = match name.text {
        "messages" | "bytes" => (EventSource::Messages, &["kind", "role", "node", "from", "to", "link", "during"]),
        "forced_writes" => (EventSource::ForcedWrites, &["status", "node", "during"]),
        "operations" => (EventSource::Operations, &["kind", "status", "node", "client", "during"]),
        "facts" => (EventSource::Facts, &["kind", "node", "during"]),
        "faults" => (EventSource::Faults, &["kind", "node", "during"]),
        _ => {
            let error = name.error(format!("expected a selection of events, found {}", name.describe()));
            return Err(error.with_help("write messages(…), forced_writes(…), operations(…), facts(…) or faults(…)"));
        }
    };
    cursor.expect("(")?;
    let status_names = &STATUSES.map(|(name, _)| name)[..if source == EventSource::Operations { 4 } else { 2 }];
    let (mut selection, mut roles, mut statuses, mut period) = (Selection::all_of(source), None, None, None);
    let text = parse_arguments(name.text, None, keys, cursor, &mut |key, cursor| match key {
        "kind" => store(&mut selection.kinds, parse_kinds(source, cursor, scope)),
        "role" => store(&mut roles, parse_names(cursor, "message role", Some(&MESSAGE_ROLES.map(MessagePurpose::name)))),
        "status" => store(&mut statuses, parse_names(cursor, "status", Some(status_names))),
        "node" => store(&mut selection.node, parse_nodes(cursor, scope)),
        "client" => store(&mut selection.client, parse_nodes(cursor, scope)),
        "link" => store(&mut selection.links, parse_names(cursor, "class of links", scope.link_classes)),
        "from" => store(&mut selection.from, parse_nodes(cursor, scope)),
        "to" => store(&mut selection.to, parse_nodes(cursor, scope)),
        _ => store(&mut period, parse_period(cursor, scope)),
    })?;
    selection.period = period.unwrap_or(WHOLE_RUN);
    let is_answered = statuses.iter().flatten().all(|status| ["ok", "refused"].contains(status));
    if needs_latency && !is_answered {
        return Err(name.error("only events with the status ok or refused have a latency; remove the other status"));
    }
    selection.statuses = match (statuses, source) {
        (Some(names), _) => STATUSES.iter().filter(|(name, _)| names.contains(name)).map(|(_, status)| *status).collect(),
        (None, EventSource::ForcedWrites) if needs_latency => vec![EventStatus::Ok, EventStatus::Refused],
        (None, EventSource::Operations) => vec![EventStatus::Ok, EventStatus::Refused, EventStatus::Unknown],
        (None, _) => vec![EventStatus::Started],
    };
    selection.roles = roles.map(|names| MESSAGE_ROLES.into_iter().filter(|role| names.contains(&role.name())).collect());
    check_selection(&selection, scope, needs_latency).map_err(|problem| name.error(problem))?;
    Ok((selection, text))
}

fn parse_kinds(source: EventSource, cursor: &mut Cursor<'_, '_>, scope: &EventScope<'_>) -> Spelled<Vec<&'static str>> {
    let protocol = scope.protocol;
    let (noun, known): (_, Vec<&str>) = match source {
        EventSource::Messages if scope.protocol.has_open_names => return parse_names(cursor, "message kind", None),
        EventSource::Messages => (
            "message kind",
            protocol.kinds.iter().filter(|kind| kind.role != MessagePurpose::Client).map(|kind| kind.name).collect(),
        ),
        EventSource::Operations => ("kind of operation", Selection::OPERATION_KINDS.to_vec()),
        EventSource::Facts => ("kind of fact", protocol.facts.iter().map(|kind| kind.name).collect()),
        EventSource::Faults => ("kind of fault", [NETWORK_FAULT_KINDS, NODE_FAULT_KINDS].concat()),
        EventSource::ForcedWrites => unreachable!("forced writes take no kind"),
    };
    parse_names(cursor, noun, Some(&known))
}

/// Refuses a condition that no event can meet.
fn check_selection(selection: &Selection, scope: &EventScope<'_>, needs_latency: bool) -> Result<(), String> {
    let protocol = scope.protocol.name;
    let is_of_network = selection.kinds.iter().flatten().any(|kind| NETWORK_FAULT_KINDS.contains(kind));
    let is_selected = |name| selection.kinds.as_ref().is_none_or(|kinds| kinds.contains(&name));
    // A message of any kind can be a retry, unless a program sends it.
    let can_occur = |role: &MessagePurpose| {
        *role == MessagePurpose::Retry && !scope.protocol.is_opaque
            || scope.protocol.kinds.iter().any(|kind| [kind.role, role_of(*kind, None)].contains(role) && is_selected(kind.name))
    };
    Err(match selection.source {
        EventSource::Messages if !selection.roles.as_ref().is_none_or(|roles| roles.iter().any(can_occur)) => {
            format!("{protocol} declares no such kind of message with this role; remove the role")
        }
        EventSource::Facts if scope.protocol.facts.is_empty() => format!("{protocol} declares no kind of fact"),
        EventSource::Faults if is_of_network && selection.node.is_some() => {
            "a partition, heal, degrade or mend belongs to no node; remove the argument node".to_string()
        }
        EventSource::Facts | EventSource::Faults if needs_latency => {
            "facts and faults have no latency; for the time between two events, write first(…, since = …)".to_string()
        }
        _ => return Ok(()),
    })
}

/// Parses a call that measures a distribution of times.
fn parse_times(name: &Token<'_>, cursor: &mut Cursor<'_, '_>, scope: &EventScope<'_>) -> Result<EventMeasure, ExpressionError> {
    let function = name.text;
    let (keys, takes_events): (&[&str], _) = match function {
        "latency" => (&["statistic"], true),
        "first" | "last" => (&["since", "statistic"], true),
        "spread" => (&["since", "share", "node", "during", "statistic"], false),
        _ => (&["since", "node", "during", "statistic"], false),
    };
    if !takes_events && scope.protocol.is_opaque {
        let error = name.error(format!("a program does not report which updates it holds, so {function} cannot be measured"));
        return Err(error.with_help("convergence.time and convergence.after_heal are measured from reads"));
    }
    cursor.expect("(")?;
    let events = takes_events.then(|| parse_selection(cursor.take(), cursor, scope, function == "latency"));
    let (events, leading) = events.transpose()?.unzip();
    let (mut since, mut share, mut nodes, mut period, mut statistic) = (None, None, None, None, None);
    let mut request = None;
    let text = parse_arguments(function, leading, keys, cursor, &mut |key, cursor| match key {
        "since" if matches!(function, "spread" | "arrival") => {
            store(&mut request, parse_names(cursor, "start of a spread", Some(&["request"])))
        }
        "since" => store(&mut since, parse_selection(cursor.take(), cursor, scope, false)),
        "share" => store(&mut share, parse_share(cursor, scope)),
        "node" => store(&mut nodes, parse_nodes(cursor, scope)),
        "during" => store(&mut period, parse_period(cursor, scope)),
        _ => store(&mut statistic, parse_statistic(cursor)),
    })?;
    let has_stated_statistic = statistic.is_some();
    let statistic = statistic.unwrap_or(if function == "latency" { EventStatistic::Mean } else { EventStatistic::Max });
    if statistic == EventStatistic::Unfinished && matches!(function, "latency" | "last") {
        return Err(name.error(format!("{function} waits for nothing, so nothing is unfinished; write another statistic")));
    }
    if nodes.as_ref().is_some_and(|nodes| nodes.includes_leader) {
        return Err(name.error(format!("{function} needs a fixed set of replicas, but the leader changes; name the nodes")));
    }
    let replicas = nodes.map(|filter| filter.nodes);
    let query = match (function, events, since) {
        ("first", Some(events), since) => Query::First { events, since },
        ("last", Some(events), since) => Query::Last { events, since },
        (_, Some(events), _) => Query::Latencies(events),
        ("spread", ..) => Query::Spread {
            replicas,
            share: share.unwrap_or((1, 1)),
            period: period.unwrap_or(WHOLE_RUN),
            is_since_request: request.is_some(),
        },
        ("arrival", ..) => Query::Arrivals { replicas, period: period.unwrap_or(WHOLE_RUN), is_since_request: request.is_some() },
        (.., None) => {
            let (kinds, period) = (Some(REPAIRS.to_vec()), period.unwrap_or(WHOLE_RUN));
            Query::CatchUp { replicas, since: Selection { kinds, period, ..Selection::all_of(EventSource::Faults) } }
        }
        (.., Some(_)) if period.is_some() => return Err(name.error("write the argument during inside the selection of since")),
        // Each catch-up takes memory until the end of the run.
        (.., Some(since)) if matches!(since.source, EventSource::Faults | EventSource::Facts) => {
            Query::CatchUp { replicas, since }
        }
        _ => return Err(name.error("catch_up counts only from faults(…) or facts(…)")),
    };
    let unit = if matches!(statistic, EventStatistic::Count | EventStatistic::Unfinished) { Unit::Count } else { Unit::Seconds };
    Ok(EventMeasure { name: text, unit, query, statistic, has_stated_statistic, state: None })
}
