//! The measure `state(NAME, …)`, which reads a declared variable of some nodes at one moment.

use super::arguments::{Spelled, parse_nodes, parse_statistic, parse_time, take_name, unknown_name};
use super::calls::{parse_arguments, store};
use super::{EventMeasure, EventScope, EventStatistic, Missing};
use crate::arithmetic::{Cursor, ExpressionError, Token};
use crate::metrics::Unit;
use quorate_engine::event_queries::{NodeFilter, Query};
use quorate_engine::state::log::{Snapshot, StatePath};
use quorate_engine::state::{Datum, State, StateVariable};
use quorate_engine::{NodeId, Time};

const ARGUMENTS: [&str; 4] = ["node", "at", "is", "statistic"];

#[derive(Clone, PartialEq, Debug)]
pub struct StateReading {
    pub path: StatePath,
    pub nodes: Option<NodeFilter>,
    /// Arguments such as `role = leader`, which select the nodes by other variables.
    pub filters: Vec<(&'static str, String)>,
    /// The argument `is`, which makes a node's value 1 or 0.
    wanted: Option<String>,
    /// Without one, the nodes must agree.
    pub statistic: Option<EventStatistic>,
}

pub(super) fn parse_state(
    name: &Token<'_>,
    cursor: &mut Cursor<'_, '_>,
    scope: &EventScope<'_>,
) -> Result<EventMeasure, ExpressionError> {
    cursor.expect("(")?;
    let (written, span) = take_name(cursor)?;
    let (mut parts, known) = (written.split('.'), Vec::from_iter(scope.protocol.state.iter().map(|variable| variable.name)));
    let first = parts.next().unwrap_or_default();
    let variable = scope
        .protocol
        .state
        .iter()
        .find(|known| known.name == first)
        .ok_or_else(|| unknown_name(first, span, "declared variable", &known))?;
    let path = StatePath { variable: variable.name, keys: parts.map(String::from).collect() };
    let (mut nodes, mut at, mut wanted, mut statistic) = (None, None, None, None);
    let mut filters = Vec::new();
    let selectors = || scope.protocol.state.iter().filter(|other| !other.name.contains('-') && !ARGUMENTS.contains(&other.name));
    let keys = Vec::from_iter(ARGUMENTS.into_iter().chain(selectors().map(|other| other.name)));
    let text = parse_arguments(name.text, Some(written), &keys, cursor, &mut |key, cursor| match key {
        "node" => store(&mut nodes, parse_nodes(cursor, scope)),
        "at" => store(&mut at, parse_time(cursor, scope, "write at = 3s").map(|at| (at, at.to_string()))),
        "is" => store(&mut wanted, parse_wanted(cursor, variable)),
        "statistic" => store(&mut statistic, parse_statistic(cursor)),
        _ => {
            let selector = selectors().find(|other| other.name == key).expect("the other keys are variables");
            let (word, text) = parse_wanted(cursor, selector)?;
            filters.push((selector.name, word));
            Ok(text)
        }
    })?;
    if matches!(statistic, Some(EventStatistic::Unfinished | EventStatistic::Quantile(_))) {
        return Err(name.error("the statistics of state are min, max, mean, sum and count"));
    }
    if wanted.is_some() && matches!(statistic, None | Some(EventStatistic::Count)) {
        statistic = Some(EventStatistic::Sum);
    }
    let (query, state) =
        (Query::States(at.unwrap_or(Time::NEVER)), Some(StateReading { path, nodes, filters, wanted, statistic }));
    Ok(EventMeasure {
        name: text,
        unit: Unit::Count,
        query,
        statistic: EventStatistic::Count,
        has_stated_statistic: false,
        state,
    })
}

fn parse_wanted(cursor: &mut Cursor<'_, '_>, variable: &StateVariable) -> Spelled<String> {
    let (word, span) = take_name(cursor)?;
    if !variable.words.is_empty() && !variable.words.contains(&word.as_str()) && word != "none" {
        return Err(unknown_name(&word, span, &format!("value of {}", variable.name), variable.words));
    }
    Ok((word.clone(), word))
}

/// A node may be written without its letter.
fn is_written_as(value: &Datum, word: &str) -> bool {
    let text = value.to_string();
    text.eq_ignore_ascii_case(word) || text.eq_ignore_ascii_case(&format!("n{word}"))
}

/// Whether a value of the same type could be written so.
fn may_be_written_as(value: &Datum, word: &str) -> bool {
    let is_among = |words: &[&str]| words.iter().any(|known| word.eq_ignore_ascii_case(known));
    match value {
        Datum::Bool(_) => is_among(&["true", "false", "none"]),
        Datum::Integer(_) | Datum::Float(_) => is_among(&["none"]) || word.parse::<f64>().is_ok(),
        _ => true,
    }
}

impl StateReading {
    pub fn reads(&self, variable: &str) -> bool {
        self.path.variable == variable || self.filters.iter().any(|(name, _)| *name == variable)
    }

    /// The value at each selected node that is up.
    pub fn values<'s>(&self, snapshot: &'s Snapshot) -> Vec<(NodeId, &'s Datum)> {
        let is_selected = |node: NodeId| {
            self.nodes
                .as_ref()
                .is_none_or(|filter| filter.nodes.contains(node) || filter.includes_leader && snapshot.leader == Some(node))
        };
        let selected = snapshot.states.iter().filter(|(node, _)| is_selected(*node));
        let matches = |state: &&State| self.filters.iter().all(|(name, word)| is_written_as(state.get(name), word));
        selected.filter_map(|(node, state)| Some((*node, self.path.read(state.as_ref().filter(matches)?)))).collect()
    }

    pub fn value(&self, snapshot: &Snapshot) -> Result<f64, Missing> {
        let is_collection =
            |state: &State| self.filters.iter().any(|(name, _)| matches!(state.get(name), Datum::List(_) | Datum::Map(_)));
        if snapshot.states.iter().filter_map(|(_, state)| state.as_ref()).any(is_collection) {
            return Err(Missing::NoSelector);
        }
        // Otherwise a misspelt name would count 0, and meet every upper bound.
        let states = || snapshot.states.iter().filter_map(|(_, state)| state.as_ref());
        if states().any(|state| self.path.is_misspelt(state)) && states().all(|state| *self.path.read(state) == Datum::Null) {
            return Err(Missing::NoSuchField);
        }
        let is_impossible = |word: &str, read: &dyn Fn(&State) -> &Datum| {
            let mut values = states().map(read).filter(|value| **value != Datum::Null).peekable();
            values.peek().is_some() && !values.any(|value| may_be_written_as(value, word))
        };
        if self.wanted.iter().any(|word| is_impossible(word, &|state| self.path.read(state)))
            || self.filters.iter().any(|(name, word)| is_impossible(word, &|state| state.get(name)))
        {
            return Err(Missing::NoSuchValue);
        }
        let values = self.values(snapshot);
        if self.statistic == Some(EventStatistic::Count) {
            return Ok(values.iter().filter(|(_, value)| !value.is_empty()).count() as f64);
        }
        if values.is_empty() && !self.filters.is_empty() {
            return if self.statistic == Some(EventStatistic::Sum) { Ok(0.0) } else { Err(Missing::NoMatch) };
        }
        let numbers: Vec<f64> = values.iter().map(|(node, value)| self.number(*node, value)).collect::<Result<_, _>>()?;
        let (first, sum) = (*numbers.first().ok_or(Missing::NoNode)?, numbers.iter().sum::<f64>());
        match self.statistic {
            Some(EventStatistic::Min) => Ok(numbers.into_iter().fold(first, f64::min)),
            Some(EventStatistic::Max) => Ok(numbers.into_iter().fold(first, f64::max)),
            Some(EventStatistic::Mean) => Ok(sum / numbers.len() as f64),
            Some(_) => Ok(sum),
            None if numbers.iter().all(|number| *number == first) => Ok(first),
            None => Err(Missing::NodesDiffer),
        }
    }

    fn number(&self, node: NodeId, value: &Datum) -> Result<f64, Missing> {
        match (&self.wanted, value) {
            (Some(_), Datum::List(_) | Datum::Map(_)) => Err(Missing::NoSingleValue),
            (Some(wanted), _) => Ok(f64::from(is_written_as(value, wanted))),
            (_, Datum::Bool(flag)) => Ok(f64::from(*flag)),
            (_, Datum::Integer(number)) => Ok(*number as f64),
            (_, Datum::Float(number)) => Ok(*number),
            (_, Datum::List(items)) => Ok(items.len() as f64),
            (_, Datum::Map(entries)) => Ok(entries.len() as f64),
            _ => Err(Missing::NoNumber(node)),
        }
    }
}
