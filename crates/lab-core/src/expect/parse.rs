//! Parses an *expectation*, an entry of a scenario's `[expect]` table:
//!
//! ```text
//! claim      = CHECK | comparison
//! comparison = subject ( "<" | "<=" | ">" | ">=" | "==" ) bound [ "with" NUMBER "%" "confidence" ]
//! subject    = metric | statistic "(" metric ")" | "rate" "(" condition ")"
//!            | quantile "(" latency "," "over" "=" "operations" ")"          over the operations of all runs
//!            | "rate" "(" metric ")"                                  events in simulated time; the bound is a rate
//! latency    = "op.latency" | "window.latency"
//! condition  = CHECK | metric ( "<" | … ) bound                       a condition on a single run
//! metric     = METRIC | ( "messages" | "bytes" ) "(" filter { "," filter } ")" | "availability" "(" [ "side" "=" ] side ")"
//!            | ( "availability" | "availability.longest_gap" | "availability.recovery" ) "(" ( "reads" | "writes" ) ")"
//! filter     = "kind" "=" NAME | "role" "=" NAME | "per_op"
//! side       = "majority" | "minority"
//! statistic  = "mean" | "min" | "max" | "median" | "stddev" | "p" digits     p99 is 99 %, p999 and p99.9 are 99.9 %
//! ```

use super::{
    Claim, Comparator, Comparison, ExpressionError, LATENCY, MessageFilter, MetricRef, Scope, Statistic, Subject, WINDOW_LATENCY,
    bound, program, range,
};
use crate::arithmetic::{self, Cursor, LENGTH_MAX, NameResolver, Token, TokenKind};
use crate::expect::checks::is_assertion;
use crate::metrics::{self, Unit};
use crate::statistics::{LatencyScope, Quantile};
use crate::suggest::did_you_mean;
use crate::units::quoted;
use quorate_engine::actor::MessagePurpose;
use quorate_harness::hosted;
use quorate_harness::options::{metric_of_table, table_keys};
use quorate_harness::registry::MetricInfo;

pub(super) fn parse_claim(text: &str, scope: &Scope<'_>) -> Result<Claim, ExpressionError> {
    let whole_text_error = |message: String| ExpressionError::new(message, 0..text.len());
    if text.len() > LENGTH_MAX {
        return Err(whole_text_error(format!("the expectation has {} characters; write at most {LENGTH_MAX}", text.len())));
    }
    let name = text.trim();
    if name.is_empty() {
        return Err(whole_text_error("the expectation is empty; write the name of a check, or a comparison".to_string()));
    }
    if let Some(check) = find_check(name, scope) {
        return Ok(Claim::Check(check));
    }
    let tokenize = if scope.entry().capabilities.has_open_names { program::tokenize } else { arithmetic::tokenize };
    let tokens = tokenize(text, &|name| is_known(name, scope))?;
    if let [single_token, _end] = &tokens[..] {
        return Err(single_word_error(single_token, scope));
    }
    if let Some(comparison) = super::event_rate::parse(&tokens, scope)? {
        return Ok(Claim::Compare(comparison));
    }
    parse_comparison(&mut Cursor::new(&tokens), scope).map(Claim::Compare)
}

fn check_names(scope: &Scope<'_>) -> impl Iterator<Item = &'static str> + use<> {
    scope.protocol.checks.iter().chain([&crate::expect::checks::ANSWERED]).map(|check| check.name)
}

/// Only the runs of a program know its assertions, so any message is accepted.
fn find_check(name: &str, scope: &Scope<'_>) -> Option<&'static str> {
    let assertion = || (scope.entry().capabilities.has_open_names && is_assertion(name)).then(|| hosted::intern(name));
    check_names(scope).find(|check| *check == name).or_else(assertion)
}

fn find_metric(name: &str, scope: &Scope<'_>) -> Option<&'static MetricInfo> {
    metrics::for_protocol(scope.protocol).find(|metric| metric.name == name)
}

fn is_metric(name: &str, scope: &Scope<'_>) -> bool {
    find_metric(name, scope).is_some() || metrics::alert_unit(name).is_some_and(|unit| unit.is_ok())
}

fn is_known(name: &str, scope: &Scope<'_>) -> bool {
    let is_message_kind = || scope.protocol.kinds.iter().any(|kind| kind.name == name);
    let is_check = || check_names(scope).any(|check| check == name);
    scope.is_known(name) || find_metric(name, scope).is_some() || is_check() || is_message_kind()
}

/// Builds the error for an expectation that consists of one word, which is not the name of a check.
fn single_word_error(token: &Token<'_>, scope: &Scope<'_>) -> ExpressionError {
    if is_metric(token.text, scope) {
        return token.error(format!("{0} is a metric; compare it with a bound: {0} <= …", token.text));
    }
    let checks: Vec<&str> = check_names(scope).collect();
    let suggestion = did_you_mean(token.text, checks.iter().copied());
    let error = token.error(format!("{} is neither a check nor a comparison{suggestion}", token.describe()));
    error.with_help(format!("checks are: {}; a comparison looks like messages.total <= 1000", checks.join(", ")))
}

/// Parses a comparison such as `p99(convergence.time) <= 30s with 99% confidence`.
fn parse_comparison(cursor: &mut Cursor<'_, '_>, scope: &Scope<'_>) -> Result<Comparison, ExpressionError> {
    let first_token = cursor.take();
    let has_parenthesis = cursor.peek().text == "(";
    let subject = if has_parenthesis && first_token.text == RATE {
        cursor.expect("(")?;
        let condition = parse_run_condition(cursor, scope)?;
        cursor.expect(")")?;
        Subject::Rate(Box::new(condition))
    } else if has_parenthesis && !takes_filter(first_token.text) {
        cursor.expect("(")?;
        let statistic = parse_statistic(first_token)?;
        let first_token = cursor.take();
        let metric = parse_metric(first_token, cursor, scope)?;
        let subject = match cursor.take_if(",") {
            Some(_) => {
                Subject::pooled_latency(parse_over_operations(statistic, &metric, cursor)?, LatencyScope::of_metric(&metric.name))
            }
            None => Subject::Statistic(statistic, metric),
        };
        cursor.expect(")")?;
        subject
    } else {
        Subject::EachRun(parse_metric(first_token, cursor, scope)?)
    };
    let (comparator, bound) = parse_comparator_and_bound(&subject, cursor, scope)?;
    let confidence = parse_confidence(cursor, &subject)?;
    let next = cursor.peek();
    if next.kind != TokenKind::End {
        return Err(next.error(format!("unexpected {}; an expectation is a single comparison", next.describe())));
    }
    Ok(Comparison { subject, comparator, bound, confidence })
}

/// Parses a comparator and a bound, such as `<= 30s`. Rejects bounds outside the subject's range.
fn parse_comparator_and_bound(
    subject: &Subject,
    cursor: &mut Cursor<'_, '_>,
    scope: &Scope<'_>,
) -> Result<(Comparator, f64), ExpressionError> {
    let comparator = parse_comparator(cursor.take())?;
    let (first_token, start) = (cursor.peek(), cursor.position());
    let bound = bound::parse_bound(cursor, subject.name(), subject.unit(), scope)?;
    if matches!(subject, Subject::Rate(_)) && !(0.0..=1.0).contains(&bound) {
        return Err(first_token.error("a rate lies between 0 and 1; write a value such as \"99%\""));
    }
    let bound_tokens = cursor.taken_since(start);
    let span = first_token.span.start..bound_tokens.last().unwrap_or(first_token).span.end;
    range::check_bound(subject, comparator, bound, bound_tokens, span)?;
    Ok((comparator, bound))
}

/// Parses `over = operations`, after the comma. Returns the quantile to take.
pub(crate) fn parse_over_operations(
    statistic: Statistic,
    metric: &MetricRef,
    cursor: &mut Cursor<'_, '_>,
) -> Result<Quantile, ExpressionError> {
    let over_token = cursor.expect("over")?;
    cursor.expect("=")?;
    let population = cursor.take();
    if population.text != "operations" {
        let error = population.error(format!("a statistic cannot be taken over {}", population.describe()));
        return Err(error.with_help("the default is a statistic over runs; over = operations pools the operations of all runs"));
    }
    match statistic {
        _ if ![LATENCY, WINDOW_LATENCY].contains(&&*metric.name) => {
            let latency = if LatencyScope::of_metric(&metric.name) == LatencyScope::Window { WINDOW_LATENCY } else { LATENCY };
            Err(over_token
                .error(format!("{} is not measured per operation; write p99({latency}, over = operations)", metric.name)))
        }
        Statistic::Quantile(quantile) => Ok(quantile),
        Statistic::Max => Err(over_token.error("for the slowest operation, write max(op.latency_max)")),
        other => Err(over_token.error(format!("{other} cannot be taken over operations; write a quantile such as p99"))),
    }
}

fn parse_run_condition(cursor: &mut Cursor<'_, '_>, scope: &Scope<'_>) -> Result<Claim, ExpressionError> {
    let first_token = cursor.take();
    if let Some(check) = find_check(first_token.text, scope) {
        return Ok(Claim::Check(check));
    }
    let is_metric = is_metric(first_token.text, scope) || FILTERABLE.contains(&first_token.text);
    if cursor.peek().text == ")" {
        if !is_metric {
            return Err(single_word_error(first_token, scope));
        }
        let example = format!("write a condition, such as rate({} > 0)", first_token.text);
        let error = first_token.error(format!("a rate is the fraction of runs in which a condition holds; {example}"));
        return Err(error.with_help(format!("for events in simulated time, write rate({}) < 1/h", first_token.text)));
    }
    let subject = Subject::EachRun(parse_metric(first_token, cursor, scope)?);
    let (comparator, bound) = parse_comparator_and_bound(&subject, cursor, scope)?;
    Ok(Claim::Compare(Comparison { subject, comparator, bound, confidence: None }))
}

const RATE: &str = "rate";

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
    FILTERABLE.contains(&name) || name.split_once('.').is_some_and(|(_, rest)| rest.starts_with(char::is_alphabetic))
}

/// Parses a reference to a metric that begins with `token`.
pub(crate) fn parse_metric(
    token: &Token<'_>,
    cursor: &mut Cursor<'_, '_>,
    scope: &Scope<'_>,
) -> Result<MetricRef, ExpressionError> {
    let to_metric_ref = |metric: &MetricInfo| MetricRef::metric(metric.name, Unit::of_metric(metric));
    if FILTERABLE.contains(&token.text) && cursor.take_if("(").is_some() {
        if ![MESSAGES, BYTES].contains(&token.text) {
            return parse_filtered_availability(token.text, cursor, scope).map(to_metric_ref);
        }
        let filter = MessageFilter { bytes: token.text == BYTES, ..parse_message_filter(cursor, scope)? };
        // Unfiltered counts are metrics in the registry.
        let suffix = match (filter.kind, filter.role, filter.per_op) {
            (None, None, true) => Some("per_op"),
            (None, None, false) => Some("total"),
            _ => None,
        };
        let registered = suffix.and_then(|suffix| find_metric(&format!("{}.{suffix}", token.text), scope));
        return Ok(registered.map_or_else(|| MetricRef::messages(filter), to_metric_ref));
    }
    if let (Some(metric), Some((key, _))) = (find_metric(token.text, scope), token.text.split_once('.'))
        && table_keys(scope.protocol.options).contains(&key)
        && cursor.take_if("(").is_some()
    {
        let table = parse_table_name(key, cursor, scope)?;
        return Ok(MetricRef::metric(metric_of_table(metric.name, table), Unit::of_metric(metric)));
    }
    if scope.entry().capabilities.has_open_names
        && let Some(metric) = program::parse_metric(token, cursor)
    {
        return metric;
    }
    if let Some(unit) = metrics::alert_unit(token.text).filter(|_| find_metric(token.text, scope).is_none()) {
        let metric = unit.map(|unit| MetricRef::metric(hosted::intern(token.text), unit));
        return metric.map_err(|message| token.error(message));
    }
    find_metric(token.text, scope).map(to_metric_ref).ok_or_else(|| {
        let names: Vec<&str> = metrics::for_protocol(scope.protocol).map(|metric| metric.name).collect();
        let suggestion = did_you_mean(token.text, names.iter().copied());
        token
            .error(format!("{} is not a metric{suggestion}", token.describe()))
            .with_help(format!("metrics are: {}", names.join(", ")))
    })
}

/// Parses `api)` in `service.goodput(api)`.
fn parse_table_name(key: &str, cursor: &mut Cursor<'_, '_>, scope: &Scope<'_>) -> Result<&'static str, ExpressionError> {
    let first = cursor.take();
    let mut typed = first.text.to_string();
    while cursor.take_if("-").is_some() {
        typed += &format!("-{}", cursor.take().text);
    }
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
) -> Result<&'static MetricInfo, ExpressionError> {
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
                filter
                    .kind
                    .replace(parse_filter_value(key.text, cursor, &names, scope.entry().capabilities.has_open_names)?)
                    .is_some()
            }
            "role" => {
                let name = parse_filter_value(key.text, cursor, &ROLES.map(MessagePurpose::name), false)?;
                let role = ROLES.into_iter().find(|role| role.name() == name);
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

const ROLES: [MessagePurpose; 4] =
    [MessagePurpose::Protocol, MessagePurpose::Heartbeat, MessagePurpose::Retry, MessagePurpose::Recovery];

/// Parses the `= VALUE` that follows the key of a filter. The value must be one of `names`, unless the list `is_open`.
fn parse_filter_value(
    key: &str,
    cursor: &mut Cursor<'_, '_>,
    names: &[&'static str],
    is_open: bool,
) -> Result<&'static str, ExpressionError> {
    cursor.expect("=")?;
    let token = cursor.take();
    // The tokenizer reads hyphens in an unknown name as minus signs. Rejoin the pieces for the error message.
    let mut typed = token.text.to_string();
    let mut span = token.span.clone();
    while let Some(hyphen) = cursor.take_if("-") {
        let rest = cursor.take();
        typed += &format!("{}{}", hyphen.text, rest.text);
        span.end = rest.span.end;
    }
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

pub(crate) fn parse_statistic(token: &Token<'_>) -> Result<Statistic, ExpressionError> {
    Statistic::from_name(token.text).ok_or_else(|| {
        let advice = match token.text {
            "p100" => "; write max".to_string(),
            "p0" | "p00" => "; write min".to_string(),
            text => did_you_mean(text, ["mean", "min", "max", "median", "stddev", "rate", "p50", "p90", "p95", "p99", "p999"]),
        };
        let error = token.error(format!("{} is not a statistic{advice}", token.describe()));
        error.with_help("statistics are mean, min, max, median, stddev, quantiles such as p50, p99, p999, and rate(EXPECTATION)")
    })
}

pub(crate) fn parse_comparator(token: &Token<'_>) -> Result<Comparator, ExpressionError> {
    let comparator = Comparator::ALL.into_iter().find(|comparator| comparator.symbol() == token.text);
    comparator.ok_or_else(|| {
        token
            .single_equals_error()
            .unwrap_or_else(|| token.error(format!("expected one of <= < >= > ==, found {}", token.describe())))
    })
}

/// Parses an optional suffix such as `with 99% confidence` and returns the level as a fraction.
pub(super) fn parse_confidence(cursor: &mut Cursor<'_, '_>, subject: &Subject) -> Result<Option<f64>, ExpressionError> {
    let Some(with_token) = cursor.take_if("with") else { return Ok(None) };
    let level = cursor.take();
    let percent = level.text.strip_suffix('%').and_then(|digits| digits.parse::<f64>().ok());
    let Some(percent) = percent.filter(|percent| (50.0..100.0).contains(percent)) else {
        return Err(
            level.error(format!("{} is not a confidence level; write, for example, \"with 99% confidence\"", quoted(level.text)))
        );
    };
    cursor.expect("confidence")?;
    match subject {
        Subject::Rate(_) | Subject::Operations(_) | Subject::Statistic(Statistic::Mean | Statistic::Quantile(_), _) => {
            Ok(Some(percent / 100.0))
        }
        _ => Err(with_token
            .error("a confidence level applies only to a mean, a quantile or a rate, such as p99(METRIC) or rate(CHECK)")),
    }
}
