//! Evaluates terms.

use super::functions::Function;
use super::value::{Data, Value, calculate, without};
use super::{Clause, Failure, HISTORY, Kind, Term, is_name_of};
use crate::own::history::OK;
use quorate_engine::collections::ChunkMap;
use serde_json::Value as Json;
use std::rc::Rc;

/// Nested comprehensions over a long history could otherwise run for days.
const STEPS_MAX: u64 = 200_000_000;

pub(super) struct Evaluator<'a> {
    text: &'a str,
    history: &'a [Json],
    /// If set, names are its fields.
    reply: Option<&'a Json>,
    pub(super) variables: Vec<(&'a str, Value<'a>)>,
    /// The operations of each name and outcomes that the expression has asked for, and how many cases they make.
    selections: ChunkMap<(&'a str, &'static [&'static str]), (Value<'a>, usize)>,
    steps: u64,
}

/// Called with each item of a comprehension. Returns whether to go on.
pub(super) type Visit<'v, 'a> = dyn FnMut(&mut Evaluator<'a>) -> Result<bool, Failure> + 'v;

impl<'a> Evaluator<'a> {
    pub(super) fn of_history(text: &'a str, history: &'a [Json]) -> Evaluator<'a> {
        Evaluator { text, history, reply: None, variables: Vec::new(), selections: ChunkMap::new(), steps: 0 }
    }

    pub(super) fn of_reply(text: &'a str, reply: &'a Json) -> Evaluator<'a> {
        Evaluator { reply: Some(reply), ..Evaluator::of_history(text, &[]) }
    }

    pub(super) fn case_count(&self) -> usize {
        self.selections.values().map(|(_, cases)| cases).sum()
    }

    /// The text of a term, on one line.
    pub(super) fn source(&self, term: &Term) -> String {
        self.text[term.span.clone()].split_whitespace().collect::<Vec<_>>().join(" ")
    }

    pub(super) fn invalid(&self, term: &Term, value: &Value<'_>, problem: &str) -> Failure {
        let place = value.origin.map(|entry| format!(" in operation {}", entry["id"])).unwrap_or_default();
        Failure::Invalid(format!("cannot evaluate {}: {}{place} {problem}", self.source(term), value.describe()))
    }

    pub(super) fn spend(&mut self, steps: usize) -> Result<(), Failure> {
        self.steps += steps as u64;
        match self.steps > STEPS_MAX {
            true => Err(Failure::Invalid("the expression takes too long on this history; write the check as a command".into())),
            false => Ok(()),
        }
    }

    pub(super) fn test(&mut self, term: &'a Term) -> Result<bool, Failure> {
        let value = self.evaluate(term)?;
        self.as_flag(term, &value)
    }

    pub(super) fn as_flag(&self, term: &Term, value: &Value<'_>) -> Result<bool, Failure> {
        let Data::Flag(flag) = value.data else { return Err(self.invalid(term, value, "is neither true nor false")) };
        Ok(flag)
    }

    pub(super) fn items(&mut self, term: &'a Term) -> Result<Rc<[Value<'a>]>, Failure> {
        let value = self.evaluate(term)?;
        let items = value.items().ok_or_else(|| self.invalid(term, &value, "is no list"))?;
        self.spend(items.len()).map(|()| items)
    }

    pub(super) fn evaluate(&mut self, term: &'a Term) -> Result<Value<'a>, Failure> {
        self.spend(1)?;
        match &term.kind {
            Kind::Literal(literal) => Ok(Value::of(literal, None)),
            Kind::Name(name) => match (self.variables.iter().rfind(|(variable, _)| variable == name), self.reply) {
                (Some((_, value)), _) => Ok(value.clone()),
                (None, Some(reply)) => self.field(term, &Value::of(reply, None), name),
                (None, None) => Ok(self.select(name, if name == HISTORY { &[] } else { &[OK] })),
            },
            Kind::List(items) => {
                let items = items.iter().map(|item| self.evaluate(item)).collect::<Result<Vec<_>, _>>()?;
                Ok(Value { origin: items.iter().find_map(|item| item.origin), ..Value::list(items) })
            }
            Kind::Field(inner, name) => self.evaluate(inner).and_then(|value| self.field(term, &value, name)),
            Kind::Index(inner, index) => {
                let (value, index) = (self.evaluate(inner)?, self.evaluate(index)?);
                self.index(term, &value, &index)
            }
            Kind::Not(inner) => Ok(Data::Flag(!self.test(inner)?).into()),
            Kind::Binary("and", left, right) => Ok(Data::Flag(self.test(left)? && self.test(right)?).into()),
            Kind::Binary("or", left, right) => Ok(Data::Flag(self.test(left)? || self.test(right)?).into()),
            Kind::Binary(operator, left, right) => {
                let (left, right) = (self.evaluate(left)?, self.evaluate(right)?);
                self.apply(term, operator, &left, &right)
            }
            Kind::Call(Function::Select(outcomes), argument) => match &argument.kind {
                Kind::Name(name) if self.variables.iter().all(|(variable, _)| variable != name) => {
                    Ok(self.select(name, outcomes))
                }
                _ => Err(Failure::Invalid(format!("cannot evaluate {}: it needs a type of request", self.source(term)))),
            },
            Kind::Call(function, argument) => self.call(term, *function, argument),
            Kind::Comprehension(item, clauses) => {
                let mut items = Vec::new();
                self.for_each(clauses, &mut |evaluator| {
                    let value = evaluator.evaluate(item)?;
                    let origin = value.origin.or_else(|| evaluator.variables.last()?.1.origin);
                    items.push(Value { origin, ..value });
                    Ok(true)
                })?;
                Ok(Value::list(items))
            }
        }
    }

    /// Whether a true term is so only because each list that it makes a statement about is empty.
    pub(super) fn is_vacuous(&mut self, term: &'a Term) -> Result<bool, Failure> {
        match &term.kind {
            Kind::Binary("and", left, right) => Ok(self.is_vacuous(left)? && self.is_vacuous(right)?),
            Kind::Call(Function::All | Function::Any | Function::Unique, list) => Ok(self.items(list)?.is_empty()),
            Kind::Not(inner) if matches!(inner.kind, Kind::Call(Function::Any, _)) => self.is_vacuous(inner),
            _ => Ok(false),
        }
    }

    /// Binds the variables of the clauses in turn. Returns whether `visit` always went on.
    pub(super) fn for_each(&mut self, clauses: &'a [Clause], visit: &mut Visit<'_, 'a>) -> Result<bool, Failure> {
        match clauses.split_first() {
            None => visit(self),
            Some((Clause::If(condition), rest)) => Ok(!self.test(condition)? || self.for_each(rest, visit)?),
            Some((Clause::For(variable, list), rest)) => {
                for item in self.items(list)?.iter() {
                    self.variables.push((variable, item.clone()));
                    let goes_on = self.for_each(rest, visit);
                    self.variables.pop();
                    if !goes_on? {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
        }
    }

    /// The operations of this name that have one of the outcomes. No outcome stands for any.
    fn select(&mut self, name: &'a str, outcomes: &'static [&'static str]) -> Value<'a> {
        let is_named = |entry: &&Json| name == HISTORY || is_name_of(name, entry["type"].as_str().unwrap_or_default());
        let has_outcome = |entry: &&Json| outcomes.is_empty() || outcomes.iter().any(|outcome| entry["outcome"] == *outcome);
        let named = self.history.iter().filter(is_named);
        let select = || {
            let selected: Vec<Value<'a>> = named.clone().filter(has_outcome).map(|entry| Value::of(entry, Some(entry))).collect();
            // That none has failed is a statement about all of them.
            let cases = if outcomes == [OK] { selected.len() } else { named.count() };
            (Value::list(selected), cases)
        };
        self.selections.entry((name, outcomes)).or_insert_with(select).0.clone()
    }

    /// The field of a table, or the list of the fields of a list's items.
    fn field(&mut self, term: &Term, value: &Value<'a>, name: &str) -> Result<Value<'a>, Failure> {
        match &value.data {
            Data::List(items) | Data::Set(items) => {
                self.spend(items.len())?;
                items.iter().map(|item| self.field(term, item, name)).collect::<Result<Vec<_>, _>>().map(Value::list)
            }
            Data::Table(fields) if fields.contains_key(name) => Ok(Value::of(&fields[name], value.origin)),
            Data::Table(fields) if fields.contains_key("request") && value.origin.is_some() => Err(Failure::Invalid(format!(
                "cannot evaluate {}: an operation has no field {name}; write request.{name} or reply.{name}",
                self.source(term)
            ))),
            _ => Err(self.invalid(term, value, &format!("has no field {name}"))),
        }
    }

    fn index(&mut self, term: &Term, value: &Value<'a>, index: &Value<'a>) -> Result<Value<'a>, Failure> {
        match (&value.data, &index.data) {
            (Data::List(items), Data::Integer(_)) if items.is_empty() && value.origin.is_none() => Err(self.empty(term)),
            (Data::List(items), Data::Integer(position)) => {
                let position = if *position < 0 { position + items.len() as i128 } else { *position };
                let item = usize::try_from(position).ok().and_then(|position| items.get(position));
                item.cloned().ok_or_else(|| self.invalid(term, value, &format!("has no item {}", index.describe())))
            }
            (_, Data::Text(name)) => self.field(term, value, name),
            // The keys of JSON are strings, also where a program means numbers.
            (Data::Table(_), Data::Integer(key)) => self.field(term, value, &key.to_string()),
            _ => Err(self.invalid(term, value, &format!("has no item {}", index.describe()))),
        }
    }

    pub(super) fn empty(&self, term: &Term) -> Failure {
        Failure::Empty(format!("{} has no value, because the list is empty; test its len first", self.source(term)))
    }

    fn apply(&mut self, term: &Term, operator: &str, left: &Value<'a>, right: &Value<'a>) -> Result<Value<'a>, Failure> {
        let is_same_type = left.type_rank() == right.type_rank();
        let is_null = left.type_rank() == 0 || right.type_rank() == 0;
        let is_ordered = match (&left.data, &right.data) {
            // Lists of different lengths are no tuples, so ordering them is more likely a mistake.
            (Data::List(left), Data::List(right)) => left.len() == right.len(),
            _ => is_same_type && matches!(left.data, Data::Integer(_) | Data::Float(_) | Data::Text(_)),
        };
        let result = match (operator, &left.data, &right.data) {
            ("==" | "!=", ..) => (is_same_type || is_null).then(|| left.compare(right).is_eq() == (operator == "==")),
            (">" | ">=", Data::Set(_), Data::Set(_)) => return self.apply(term, &operator.replace('>', "<"), right, left),
            ("<" | "<=", Data::Set(part), Data::Set(whole)) => {
                self.spend(part.len())?;
                Some(without(part, whole).next().is_none() && (operator == "<=" || part.len() < whole.len()))
            }
            ("<", ..) => is_ordered.then(|| left.compare(right).is_lt()),
            ("<=", ..) => is_ordered.then(|| left.compare(right).is_le()),
            (">", ..) => is_ordered.then(|| left.compare(right).is_gt()),
            (">=", ..) => is_ordered.then(|| left.compare(right).is_ge()),
            ("in" | "not in", Data::Text(part), Data::Text(whole)) => Some(whole.contains(part) == (operator == "in")),
            ("in" | "not in", Data::Integer(key), Data::Table(fields)) => {
                Some(fields.contains_key(&key.to_string()) == (operator == "in"))
            }
            ("in" | "not in", ..) => {
                let items = right.items();
                self.spend(items.as_ref().map_or(0, |items| items.len()))?;
                items.map(|items| items.iter().any(|item| item.compare(left).is_eq()) == (operator == "in"))
            }
            _ => return calculate(operator, left, right).ok_or_else(|| self.misfit(term, operator, left, right)),
        };
        result.map(|flag| Data::Flag(flag).into()).ok_or_else(|| self.misfit(term, operator, left, right))
    }

    pub(super) fn misfit(&self, term: &Term, operator: &str, left: &Value<'a>, right: &Value<'a>) -> Failure {
        let is_list = matches!(left.data, Data::List(_)) != matches!(right.data, Data::List(_));
        let remedy = if is_list { "; to test each item of a list, write all(… for … in …)" } else { "" };
        self.invalid(term, left, &format!("{operator} {} is undefined{remedy}", right.describe()))
    }
}
