//! The functions of expressions. Each takes one argument; several stand for a list.

use super::evaluate::Evaluator;
use super::value::{Data, Value, calculate};
use super::{Failure, Term};
use crate::own::history::{FAILED, OK, UNKNOWN};

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Function {
    Sum,
    Length,
    Min,
    Max,
    All,
    Any,
    Unique,
    Sorted,
    Set,
    Absolute,
    /// The operations of a type that have one of these outcomes.
    Select(&'static [&'static str]),
}

const FUNCTIONS: [(&str, Function); 14] = [
    ("sum", Function::Sum),
    ("len", Function::Length),
    ("count", Function::Length),
    ("min", Function::Min),
    ("max", Function::Max),
    ("all", Function::All),
    ("any", Function::Any),
    ("unique", Function::Unique),
    ("sorted", Function::Sorted),
    ("set", Function::Set),
    ("abs", Function::Absolute),
    ("failed", Function::Select(&[FAILED])),
    ("unknown", Function::Select(&[UNKNOWN])),
    ("possible", Function::Select(&[OK, UNKNOWN])),
];

impl Function {
    pub(super) fn named(name: &str) -> Result<Function, String> {
        let found = FUNCTIONS.iter().find(|(known, _)| *known == name).map(|(_, function)| *function);
        found.ok_or_else(|| format!("{name} is no function; there are {}", FUNCTIONS.map(|(name, _)| name).join(", ")))
    }
}

pub(super) fn sorted<'a>(items: &[Value<'a>]) -> Vec<Value<'a>> {
    let mut items = items.to_vec();
    items.sort_by(Value::compare);
    items
}

impl<'a> Evaluator<'a> {
    pub(super) fn call(&mut self, term: &Term, function: Function, argument: &'a Term) -> Result<Value<'a>, Failure> {
        if function == Function::Absolute {
            let value = self.evaluate(argument)?;
            let negated =
                calculate("-", &Data::Integer(0).into(), &value).ok_or_else(|| self.invalid(term, &value, "is no number"))?;
            return Ok(std::cmp::max_by(negated, value, Value::compare));
        }
        let items = self.items(argument)?;
        let flags = || items.iter().map(|item| self.as_flag(term, item)).collect::<Result<Vec<bool>, _>>();
        Ok(match function {
            Function::Sum => items.iter().try_fold(Data::Integer(0).into(), |sum, item| {
                // As in Python, a sum of conditions counts those that are true.
                let summand = if let Data::Flag(flag) = item.data { &Data::Integer(flag.into()).into() } else { item };
                calculate("+", &sum, summand).ok_or_else(|| self.invalid(term, item, "is no number"))
            })?,
            Function::Length => Data::Integer(items.len() as i128).into(),
            Function::Min | Function::Max => {
                if let Some(pair) = items.windows(2).find(|pair| pair[0].type_rank() != pair[1].type_rank()) {
                    return Err(self.misfit(term, "<", &pair[0], &pair[1]));
                }
                // Of equal items, the first is the one to blame.
                let order = |left: &&Value<'a>, right: &&Value<'a>| {
                    if function == Function::Min { left.compare(right) } else { right.compare(left) }
                };
                items.iter().min_by(order).cloned().ok_or_else(|| self.empty(term))?
            }
            Function::All => Data::Flag(!flags()?.contains(&false)).into(),
            Function::Any => Data::Flag(flags()?.contains(&true)).into(),
            Function::Unique => Data::Flag(sorted(&items).windows(2).all(|pair| pair[0].compare(&pair[1]).is_ne())).into(),
            Function::Sorted => Value::list(sorted(&items)),
            Function::Set => {
                let mut distinct = sorted(&items);
                distinct.dedup_by(|later, earlier| later.compare(earlier).is_eq());
                Data::Set(distinct.into()).into()
            }
            Function::Absolute | Function::Select(_) => unreachable!("{function:?} takes no list"),
        })
    }
}
