//! Resolves a name or a call to one of a run's metrics:
//!
//! ```text
//! metric = METRIC | ( "messages" | "bytes" ) "(" filter { "," filter } ")" | "availability" "(" [ "side" "=" ] side ")"
//!        | ( "availability" | "availability.longest_gap" | "availability.recovery" ) "(" ( "reads" | "writes" ) ")"
//! filter = "kind" "=" NAME | "role" "=" NAME | "per_op"
//! side   = "majority" | "minority"
//! ```
//!
//! [`crate::events`] parses the other calls.

use super::alerts::alert_unit;
use super::checks::is_assertion;
use super::{ExpressionError, MessageFilter, MetricRef, Scope, program};
use crate::arithmetic::{Cursor, Token};
use crate::events::{self, EventScope, MESSAGE_ROLES};
use crate::metrics::general::on_request;
use crate::metrics::{self, Meaning, Metric};
use crate::suggest::did_you_mean;
use quorate_engine::message::MessagePurpose;
use quorate_harness::hosted;
use quorate_harness::options::{metric_of_table, table_keys};

pub(super) fn check_names(scope: &Scope<'_>) -> impl Iterator<Item = &'static str> + use<> {
    let on_request = scope.protocol.checks_on_request().chain(&crate::expect::checks::SHARED);
    scope.protocol.checks.iter().chain(on_request).map(|check| check.name)
}

/// Only the runs of a program know its assertions, so any message is accepted.
pub(super) fn find_check(name: &str, scope: &Scope<'_>) -> Option<&'static str> {
    let assertion = || (scope.protocol.has_open_names && is_assertion(name)).then(|| hosted::intern(name));
    check_names(scope).find(|check| *check == name).or_else(assertion)
}

pub(super) fn find_metric(name: &str, scope: &Scope<'_>) -> Option<&'static Metric> {
    metrics::for_protocol(scope.protocol).find(|metric| metric.name == name)
}

/// The metrics with a plain name that runs measure only on request.
pub(super) fn metrics_on_request() -> impl Iterator<Item = &'static Metric> {
    on_request::SAMPLED.iter().chain(on_request::PLAIN)
}

/// Availability metrics, which accept a filter: `availability.recovery(writes)` is another spelling of `writes.recovery`.
const AVAILABILITY: &str = "availability";
const LONGEST_GAP: &str = "availability.longest_gap";
const RECOVERY: &str = "availability.recovery";
/// The sides of a partition filter only [`AVAILABILITY`]; reads and writes filter all three availability metrics.
const SIDES: [&str; 2] = ["majority", "minority"];
const ACCESSES: [&str; 2] = ["reads", "writes"];
/// Counts that accept a [`MessageFilter`].
const MESSAGES: &str = "messages";
const BYTES: &str = "bytes";
const FILTERABLE: [&str; 5] = [AVAILABILITY, LONGEST_GAP, RECOVERY, MESSAGES, BYTES];

/// Whether a parenthesis after this name starts a filter rather than the argument of a statistic.
pub(crate) fn takes_filter(name: &str) -> bool {
    FILTERABLE.contains(&name)
        || events::FUNCTIONS.contains(&name)
        || name.split_once('.').is_some_and(|(_, rest)| rest.starts_with(char::is_alphabetic))
}

/// Parses a reference to a metric that begins with `token`.
pub(crate) fn parse_metric(
    token: &Token<'_>,
    cursor: &mut Cursor<'_, '_>,
    scope: &Scope<'_>,
) -> Result<MetricRef, ExpressionError> {
    let event_scope =
        EventScope { protocol: scope.protocol, constants: scope, nodes: scope.nodes, groups: None, link_classes: None };
    if let Some(measure) = events::parse_call(token, cursor, &event_scope) {
        return measure.map(|measure| MetricRef::of_events(measure.call(), measure.unit, measure.meaning()));
    }
    if FILTERABLE.contains(&token.text) && cursor.take_if("(").is_some() {
        if ![MESSAGES, BYTES].contains(&token.text) {
            return parse_filtered_availability(token.text, cursor, scope).map(MetricRef::of);
        }
        let filter = MessageFilter { bytes: token.text == BYTES, ..parse_message_filter(cursor, scope)? };
        // Unfiltered counts are metrics in the registry.
        let suffix = match (filter.kind, filter.role, filter.per_op) {
            (None, None, true) => Some("per_op"),
            (None, None, false) => Some("total"),
            _ => None,
        };
        let registered = suffix.and_then(|suffix| find_metric(&format!("{}.{suffix}", token.text), scope));
        return Ok(registered.map_or_else(|| MetricRef::messages(filter), MetricRef::of));
    }
    if let (Some(metric), Some((key, _))) = (find_metric(token.text, scope), token.text.split_once('.'))
        && table_keys(scope.protocol.options).contains(&key)
        && cursor.take_if("(").is_some()
    {
        let table = parse_table_name(key, cursor, scope)?;
        return Ok(MetricRef::named(metric_of_table(metric.name, table), metric));
    }
    if scope.protocol.has_open_names
        && let Some(metric) = program::parse_metric(token, cursor)
    {
        return metric;
    }
    if let Some(unit) = alert_unit(token.text).filter(|_| find_metric(token.text, scope).is_none()) {
        let metric = unit.map(|unit| MetricRef::new(hosted::intern(token.text), unit, Meaning::PLAIN));
        return metric.map_err(|message| token.error(message));
    }
    let on_request = || metrics_on_request().find(|metric| metric.name == token.text);
    find_metric(token.text, scope).or_else(on_request).map(MetricRef::of).ok_or_else(|| {
        let names: Vec<&str> = metrics::for_protocol(scope.protocol).map(|metric| metric.name).collect();
        unknown_metric_error(token, &names, metrics_on_request().map(|metric| metric.name))
    })
}

/// Lists `metrics`, and suggests one of them or of `other_names`.
pub(super) fn unknown_metric_error<'n>(
    token: &Token<'_>,
    metrics: &[&'n str],
    other_names: impl Iterator<Item = &'n str>,
) -> ExpressionError {
    if events::FUNCTIONS.contains(&token.text) && !FILTERABLE.contains(&token.text) {
        let example = match token.text {
            "latency" | "first" | "last" => "operations(kind = write)",
            "state" => "NAME",
            _ => "",
        };
        return token.error(format!(
            "{} is not a metric, but a function; write, for example, {}({example})",
            token.describe(),
            token.text
        ));
    }
    let suggestion = did_you_mean(token.text, metrics.iter().copied().chain(other_names));
    token
        .error(format!("{} is not a metric{suggestion}", token.describe()))
        .with_help(format!("metrics are: {}", metrics.join(", ")))
}

/// Parses `api)` in `service.goodput(api)`.
fn parse_table_name(key: &str, cursor: &mut Cursor<'_, '_>, scope: &Scope<'_>) -> Result<&'static str, ExpressionError> {
    let (first, (typed, _)) = (cursor.peek(), cursor.take_word());
    let names: Vec<&str> = scope.options.table_names(key).collect();
    let Some(name) = names.iter().find(|name| **name == typed) else {
        return Err(first.error(format!("the scenario has no {key} \"{typed}\"{}", did_you_mean(&typed, names.iter().copied()))));
    };
    cursor.expect(")")?;
    Ok(name)
}

/// Parses `side = minority)`, `minority)` or `writes)`, after the opening parenthesis.
fn parse_filtered_availability(
    metric_name: &str,
    cursor: &mut Cursor<'_, '_>,
    scope: &Scope<'_>,
) -> Result<&'static Metric, ExpressionError> {
    let mut filter = cursor.take();
    let (allowed, problem) = if metric_name != AVAILABILITY {
        (ACCESSES.to_vec(), "not a kind of operation; write reads or writes")
    } else if filter.text == "side" && cursor.take_if("=").is_some() {
        filter = cursor.take();
        (SIDES.to_vec(), "not a side; write majority or minority")
    } else {
        ([SIDES, ACCESSES].concat(), "neither a side nor a kind of operation; write majority, minority, reads or writes")
    };
    let name = match metric_name.rsplit('.').next() {
        Some(suffix) if ACCESSES.contains(&filter.text) => format!("{}.{suffix}", filter.text),
        _ => format!("{metric_name}.{}", filter.text),
    };
    let metric = allowed.contains(&filter.text).then(|| find_metric(&name, scope)).flatten();
    let found = metric.ok_or_else(|| {
        let suggestion = did_you_mean(filter.text, allowed.iter().copied());
        filter.error(format!("{} is {problem}{suggestion}", filter.describe()))
    })?;
    cursor.expect(")")?;
    Ok(found)
}

/// Parses `kind = append, per_op)`, after the opening parenthesis.
pub(crate) fn parse_message_filter(cursor: &mut Cursor<'_, '_>, scope: &Scope<'_>) -> Result<MessageFilter, ExpressionError> {
    let mut filter = MessageFilter { kind: None, role: None, bytes: false, per_op: false };
    loop {
        let key = cursor.take();
        let is_duplicate = match key.text {
            "per_op" => std::mem::replace(&mut filter.per_op, true),
            "kind" => {
                let kinds = scope.protocol.kinds.iter().filter(|kind| kind.role != MessagePurpose::Client);
                let names: Vec<&str> = kinds.map(|kind| kind.name).collect();
                filter.kind.replace(parse_filter_value(key.text, cursor, &names, scope.protocol.has_open_names)?).is_some()
            }
            "role" => {
                let name = parse_filter_value(key.text, cursor, &MESSAGE_ROLES.map(MessagePurpose::name), false)?;
                let role = MESSAGE_ROLES.into_iter().find(|role| role.name() == name);
                std::mem::replace(&mut filter.role, role).is_some()
            }
            _ => {
                let suggestion = did_you_mean(key.text, ["kind", "role", "per_op"]);
                let error = key.error(format!("{} is not a message filter{suggestion}", key.describe()));
                return Err(error.with_help("messages and bytes can be filtered by kind = NAME, role = NAME and per_op"));
            }
        };
        if is_duplicate {
            return Err(key.error(format!("{} is given twice", key.describe())));
        }
        if cursor.take_if(",").is_none() {
            break;
        }
    }
    cursor.expect(")")?;
    Ok(filter)
}

/// Parses the `= VALUE` that follows the key of a filter. The value must be one of `names`, unless the list `is_open`.
fn parse_filter_value(
    key: &str,
    cursor: &mut Cursor<'_, '_>,
    names: &[&'static str],
    is_open: bool,
) -> Result<&'static str, ExpressionError> {
    cursor.expect("=")?;
    let (token, (typed, span)) = (cursor.peek(), cursor.take_word());
    if is_open && typed.starts_with(char::is_alphabetic) {
        return Ok(hosted::intern(&typed));
    }
    let token = Token { kind: token.kind, text: &typed, span };
    names.iter().copied().find(|name| *name == token.text).ok_or_else(|| {
        let suggestion = did_you_mean(token.text, names.iter().copied());
        let listed = match names {
            [] => "there are none, because replicas send no messages".to_string(),
            names => names.join(", "),
        };
        token.error(format!("{} is not a message {key}{suggestion}", token.describe())).with_help(format!("{key}s are: {listed}"))
    })
}
