//! Says why an expression is false: the part that fails, its values, and the operations that they come from.

use super::evaluate::Evaluator;
use super::functions::{Function, sorted};
use super::value::{Data, Value, without};
use super::{Failure, Kind, Term};
use crate::envelope::excerpt;
use crate::judge::format_time;
use quorate_engine::Time;
use quorate_engine::time::SECOND;
use serde_json::Value as Json;

/// A longer list of operations would hide the evidence.
const LISTED_MAX: usize = 8;

impl<'a> Evaluator<'a> {
    /// `term` must be false.
    pub(super) fn explain(&mut self, term: &'a Term) -> Result<Failure, Failure> {
        let mut culprits = Vec::new();
        let mut evidence = self.reason(term, &mut culprits)?;
        let mut seen = quorate_engine::collections::ChunkSet::new();
        culprits.retain(|entry| seen.insert(entry["id"].as_u64()));
        culprits.sort_by_key(|entry| start_of(entry));
        for entry in culprits.iter().take(LISTED_MAX) {
            evidence += &format!("\n  {}", describe_operation(entry));
        }
        if culprits.len() > LISTED_MAX {
            evidence += &format!("\n  and {} more", culprits.len() - LISTED_MAX);
        }
        Ok(Failure::False(evidence, culprits.iter().filter_map(|entry| entry["id"].as_u64()).collect()))
    }

    fn reason(&mut self, term: &'a Term, culprits: &mut Vec<&'a Json>) -> Result<String, Failure> {
        let source = self.source(term);
        match &term.kind {
            Kind::Binary("and", left, right) => {
                let failing = if self.test(left)? { right } else { left };
                self.reason(failing, culprits)
            }
            Kind::Binary("or", left, right) => {
                Ok(format!("{}; and {}", self.reason(left, culprits)?, self.reason(right, culprits)?))
            }
            Kind::Binary(operator, left, right) => {
                if let (Data::Set(first), Data::Set(second)) = (self.evaluate(left)?.data, self.evaluate(right)?.data) {
                    let sides = [(&first, &second, right, *operator != ">="), (&second, &first, left, *operator != "<=")];
                    for (items, others, lacking, _) in sides.into_iter().filter(|(.., counts)| *counts) {
                        let missing: Vec<Value<'a>> = without(items, others).cloned().collect();
                        if !missing.is_empty() {
                            culprits.extend(missing.iter().filter_map(|item| item.origin));
                            return Ok(format!(
                                "{source} is false: {} lacks {}",
                                self.source(lacking),
                                Value::list(missing).describe()
                            ));
                        }
                    }
                }
                let mut values = Vec::new();
                for operand in [left, right].into_iter().filter(|operand| !matches!(operand.kind, Kind::Literal(_))) {
                    values.push(format!("{} is {}", self.source(operand), self.evaluate(operand)?.describe()));
                    self.collect_origins(operand, culprits)?;
                }
                Ok(format!("{source} is false{}{}", if values.is_empty() { "" } else { ": " }, values.join(", and ")))
            }
            Kind::Call(Function::All, argument) => self.first_counterexample(argument, culprits),
            Kind::Call(Function::Unique, argument) => {
                let items = sorted(&self.items(argument)?);
                let pair = items.windows(2).find(|pair| pair[0].compare(&pair[1]).is_eq()).expect("the term is false");
                culprits.extend(pair.iter().filter_map(|item| item.origin));
                Ok(format!("{source} is false: {} occurs twice", pair[0].describe()))
            }
            _ => {
                culprits.extend(self.evaluate(term)?.origin);
                Ok(format!("{source} is false"))
            }
        }
    }

    fn first_counterexample(&mut self, list: &'a Term, culprits: &mut Vec<&'a Json>) -> Result<String, Failure> {
        let Kind::Comprehension(item, clauses) = &list.kind else {
            culprits.extend(
                self.items(list)?.iter().find(|item| matches!(item.data, Data::Flag(false))).and_then(|item| item.origin),
            );
            return Ok(format!("an item of {} is false", self.source(list)));
        };
        let (outer_count, mut evidence) = (self.variables.len(), String::new());
        self.for_each(clauses, &mut |evaluator| {
            if evaluator.test(item)? {
                return Ok(true);
            }
            let variables = &evaluator.variables[outer_count..];
            let bindings: Vec<String> = variables.iter().map(|(name, value)| format!("{name} = {}", name_of(value))).collect();
            culprits.extend(variables.iter().filter_map(|(_, value)| value.origin));
            evidence = format!("for {}, {}", bindings.join(" and "), evaluator.reason(item, culprits)?);
            Ok(false)
        })?;
        Ok(evidence)
    }

    /// Adds the operations from which the value of a term comes.
    fn collect_origins(&mut self, term: &'a Term, culprits: &mut Vec<&'a Json>) -> Result<(), Failure> {
        match &term.kind {
            Kind::Call(Function::Sum | Function::Length, list) => {
                culprits.extend(self.items(list)?.iter().filter_map(|item| item.origin))
            }
            Kind::Call(Function::Absolute, inner) => self.collect_origins(inner, culprits)?,
            Kind::Binary("+" | "-" | "*" | "/" | "//" | "%", left, right) => {
                self.collect_origins(left, culprits)?;
                self.collect_origins(right, culprits)?;
            }
            _ => culprits.extend(self.evaluate(term)?.origin),
        }
        Ok(())
    }
}

fn name_of(value: &Value<'_>) -> String {
    match (&value.data, value.origin) {
        (Data::Table(fields), Some(entry)) if entry.as_object().is_some_and(|whole| std::ptr::eq(whole, *fields)) => {
            format!("operation {}", entry["id"])
        }
        _ => value.describe(),
    }
}

fn start_of(entry: &Json) -> Time {
    Time((entry["start"].as_f64().unwrap_or(0.0) * SECOND as f64).round() as u64)
}

fn describe_operation(entry: &Json) -> String {
    let answer = if entry["reply"].is_null() { "no reply".to_string() } else { describe_body(&entry["reply"]) };
    let (node, start) = (entry["node"].as_str().unwrap_or_default(), format_time(start_of(entry)));
    format!("operation {} at {start}, {node}: {} -> {answer}", entry["id"], describe_body(&entry["request"]))
}

/// Such as `reserve seats=3`.
pub(crate) fn describe_body(body: &Json) -> String {
    let fields =
        body.as_object().into_iter().flatten().filter(|(key, _)| !["type", "msg_id", "in_reply_to"].contains(&key.as_str()));
    let words = body["type"].as_str().map(String::from).into_iter().chain(fields.map(|(key, value)| format!("{key}={value}")));
    excerpt(&words.collect::<Vec<_>>().join(" "))
}
