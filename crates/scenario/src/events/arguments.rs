//! Parses the values of arguments: names, nodes, periods, shares and statistics.

use super::{EventScope, EventStatistic};
use crate::arithmetic::{Cursor, Dimension, ExpressionError, Quantity, Rational, TokenKind, evaluate_sum};
use crate::statistics::Quantile;
use crate::suggest::did_you_mean;
use crate::units::quoted;
use quorate_engine::collections::ChunkSet;
use quorate_engine::event_queries::NodeFilter;
use quorate_engine::id::NodeSet;
use quorate_engine::time::Time;
use quorate_harness::hosted::intern;
use std::ops::Range;

/// A value, and its canonical spelling.
pub(super) type Spelled<T> = Result<(T, String), ExpressionError>;

pub(super) const WHOLE_RUN: Range<Time> = Time::ZERO..Time::NEVER;
pub(super) const PERIOD_ADVICE: &str = "for a period, write during = 3s..4s";

/// Takes a name that may consist of several tokens, such as `us-east-1/a`.
pub(super) fn take_name(cursor: &mut Cursor<'_, '_>) -> Result<(String, Range<usize>), ExpressionError> {
    let first = cursor.take();
    if !matches!(first.kind, TokenKind::Name | TokenKind::Number) {
        return Err(first.error(format!("expected a name, found {}", first.describe())));
    }
    let (mut name, mut span) = (first.text.to_string(), first.span.clone());
    while let Some(separator) = cursor.take_if("-").or_else(|| cursor.take_if("/")) {
        let part = cursor.take();
        name.extend([separator.text, part.text]);
        span.end = part.span.end;
    }
    Ok((name, span))
}

pub(super) fn unknown_name(name: &str, span: Range<usize>, noun: &str, known: &[&str]) -> ExpressionError {
    let message = format!("{} is not a {noun}{}", quoted(name), did_you_mean(name, known.iter().copied()));
    let help = if known.is_empty() { format!("there is no {noun} here") } else { format!("write one of: {}", known.join(", ")) };
    ExpressionError::new(message, span).with_help(help)
}

/// Parses `NAME or NAME`. If `known` is `None`, any name is valid.
pub(super) fn parse_names(cursor: &mut Cursor<'_, '_>, noun: &str, known: Option<&[&str]>) -> Spelled<Vec<&'static str>> {
    let mut names = ChunkSet::new();
    while names.is_empty() || cursor.take_if("or").is_some() {
        let (name, span) = take_name(cursor)?;
        if let Some(known) = known.filter(|known| !known.contains(&name.as_str())) {
            return Err(unknown_name(&name, span, noun, known));
        }
        names.insert(intern(&name));
    }
    let names: Vec<&str> = names.into_iter().collect();
    let text = names.join(" or ");
    Ok((names, text))
}

/// Parses `0 or 2..4 or leader or role(NAME) or region(NAME)`.
pub(super) fn parse_nodes(cursor: &mut Cursor<'_, '_>, scope: &EventScope<'_>) -> Spelled<NodeFilter> {
    let (mut filter, mut numbers, mut words) = (NodeFilter::default(), NodeSet::default(), ChunkSet::new());
    loop {
        if let Some(leader) = cursor.take_if("leader") {
            if !scope.protocol.facts.iter().any(|fact| fact.leads) {
                return Err(leader.error(format!("{} announces no leader; name the nodes by number", scope.protocol.name)));
            }
            filter.includes_leader = true;
            words.insert(leader.text.to_string());
        } else if ["role", "region"].contains(&cursor.peek().text) && cursor.peek_second().text == "(" {
            let (nodes, text) = parse_group(cursor, scope)?;
            filter.nodes = filter.nodes.union(&nodes);
            words.insert(text);
        } else {
            numbers = numbers.union(&parse_node_range(cursor, scope)?);
        }
        if cursor.take_if("or").is_none() {
            break;
        }
    }
    filter.nodes = filter.nodes.union(&numbers);
    let spell = |&(low, high): &(u32, u32)| if high == low + 1 { low.to_string() } else { format!("{low}..{high}") };
    Ok((filter, numbers.ranges().iter().map(spell).chain(words).collect::<Vec<_>>().join(" or ")))
}

fn parse_group(cursor: &mut Cursor<'_, '_>, scope: &EventScope<'_>) -> Spelled<NodeSet> {
    let function = cursor.take().text;
    cursor.expect("(")?;
    let (name, span) = take_name(cursor)?;
    cursor.expect(")")?;
    let groups = || scope.groups.into_iter().flatten().filter(|group| group.function == function);
    if scope.groups.is_some() && groups().all(|group| group.name != name) {
        let known: ChunkSet<&str> = groups().map(|group| group.name).collect();
        return Err(unknown_name(&name, span, &format!("{function} of the scenario"), &Vec::from_iter(known)));
    }
    let nodes = groups().filter(|group| group.name == name).fold(NodeSet::default(), |nodes, group| nodes.union(group.nodes));
    Ok((nodes, format!("{function}({name})")))
}

fn parse_node_range(cursor: &mut Cursor<'_, '_>, scope: &EventScope<'_>) -> Result<NodeSet, ExpressionError> {
    const FORMS: &str = "nodes are written as 2, 0..3, leader, role(NAME) or region(NAME), joined by \"or\"";
    let parse_number =
        |cursor: &mut Cursor<'_, '_>| {
            let operand = evaluate_sum(cursor, scope.constants).map_err(|error| error.with_help(FORMS))?;
            match (operand.quantity.dimension, operand.quantity.value.to_integer().map(u32::try_from)) {
                (Dimension::Plain, Some(Ok(number))) => Ok((number, operand.span)),
                (Dimension::Time, _) => {
                    Err(ExpressionError::new(format!("expected a node, found a time; {PERIOD_ADVICE}"), operand.span))
                }
                _ => Err(ExpressionError::new(format!("{} is not a node", operand.quantity.to_literal()), operand.span)
                    .with_help(FORMS)),
            }
        };
    let (low, first) = parse_number(cursor)?;
    let (high, last) =
        if cursor.take_if("..").is_some() { parse_number(cursor)? } else { (low.saturating_add(1), first.clone()) };
    let problem = if high > scope.nodes {
        format!("node {} does not exist; the nodes are 0 to {}", low.max(high - 1), scope.nodes.saturating_sub(1))
    } else if low >= high {
        format!("{low}..{high} has no nodes; a range excludes its end")
    } else {
        return Ok(NodeSet::range(low, high));
    };
    Err(ExpressionError::new(problem, first.start..last.end))
}

pub(super) fn parse_time(cursor: &mut Cursor<'_, '_>, scope: &EventScope<'_>, advice: &str) -> Result<Time, ExpressionError> {
    let operand = evaluate_sum(cursor, scope.constants)?;
    // Events happen at whole nanoseconds, so rounding up keeps the same events on each side.
    match operand.quantity.value.ceil().to_integer().map(u64::try_from) {
        Some(Ok(nanos)) if operand.quantity.dimension == Dimension::Time => Ok(Time(nanos)),
        _ => {
            Err(ExpressionError::new(format!("{} is not a time of a run; {advice}", operand.quantity.to_literal()), operand.span))
        }
    }
}

/// Parses `3s..4s`, `3s..` or `..4s`.
pub(super) fn parse_period(cursor: &mut Cursor<'_, '_>, scope: &EventScope<'_>) -> Spelled<Range<Time>> {
    let parse_time = |cursor: &mut Cursor<'_, '_>| {
        (!["..", ",", ")"].contains(&cursor.peek().text)).then(|| parse_time(cursor, scope, PERIOD_ADVICE)).transpose()
    };
    let start = parse_time(cursor)?;
    let dots = cursor.expect("..").map_err(|error| error.with_help(PERIOD_ADVICE))?;
    let end = parse_time(cursor)?;
    let text = [start, end].map(|time| time.map_or_else(String::new, |time| time.to_string())).join("..");
    let (start, end) = (start.unwrap_or(WHOLE_RUN.start), end.unwrap_or(WHOLE_RUN.end));
    if start >= end {
        return Err(dots.error(format!("the period {start}..{end} is empty; write an end after the start")));
    }
    Ok((start..end, text))
}

pub(super) fn parse_share(cursor: &mut Cursor<'_, '_>, scope: &EventScope<'_>) -> Spelled<(u64, u64)> {
    let operand = evaluate_sum(cursor, scope.constants)?;
    let Quantity { value, dimension } = operand.quantity;
    match (u64::try_from(value.numerator()), u64::try_from(value.denominator())) {
        (Ok(numerator), Ok(denominator)) if dimension == Dimension::Plain && (1..=denominator).contains(&numerator) => {
            let percent =
                Rational::new(100 * value.numerator(), value.denominator()).and_then(|percent| percent.to_decimal_string(9));
            Ok(((numerator, denominator), percent.map_or_else(|| format!("{numerator}/{denominator}"), |percent| percent + "%")))
        }
        _ => Err(ExpressionError::new("a share must be above 0 and at most 1; write, for example, 99%", operand.span)),
    }
}

pub(super) fn parse_statistic(cursor: &mut Cursor<'_, '_>) -> Spelled<EventStatistic> {
    let (name, span) = take_name(cursor)?;
    let statistic = match name.as_str() {
        "count" => EventStatistic::Count,
        "unfinished" => EventStatistic::Unfinished,
        "sum" => EventStatistic::Sum,
        "mean" => EventStatistic::Mean,
        "min" => EventStatistic::Min,
        "max" => EventStatistic::Max,
        _ => {
            let digits = if name == "median" { Some("50") } else { name.strip_prefix('p') };
            let known = ["mean", "min", "max", "median", "p90", "p99", "p99.9", "sum", "count", "unfinished"];
            let quantile = digits.and_then(Quantile::of_percent_digits);
            let quantile = quantile.ok_or_else(|| unknown_name(&name, span, "statistic of events", &known))?;
            return Ok((EventStatistic::Quantile(quantile), quantile.to_string()));
        }
    };
    Ok((statistic, name))
}
