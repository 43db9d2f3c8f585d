//! Expressions over the requests and replies of a run, in the syntax of Python's: `sum(reserve.request.seats) <= 30`.
//!
//! They are strict. A missing field or a comparison of a number with a string is an error, where a looser language would make a
//! misspelled check hold.

mod evaluate;
mod explain;
mod functions;
mod parse;
#[cfg(test)]
mod tests;
mod value;

use evaluate::Evaluator;
pub(crate) use explain::describe_body;
use functions::Function;
use quorate_engine::collections::ChunkSet;
use serde_json::Value as Json;
use std::ops::Range;

#[derive(Clone, Debug)]
pub struct Expression {
    text: String,
    root: Term,
}

#[derive(Clone, Debug)]
struct Term {
    kind: Kind,
    /// The bytes of the text.
    span: Range<usize>,
}

#[derive(Clone, Debug)]
enum Kind {
    Literal(Json),
    /// A variable, a type of request, or a field of the reply.
    Name(String),
    List(Vec<Term>),
    Field(Box<Term>, String),
    Index(Box<Term>, Box<Term>),
    Not(Box<Term>),
    Binary(&'static str, Box<Term>, Box<Term>),
    Call(Function, Box<Term>),
    /// `item for … in … if …`
    Comprehension(Box<Term>, Vec<Clause>),
}

#[derive(Clone, Debug)]
enum Clause {
    For(String, Term),
    If(Term),
}

/// Why an expression is not true, or has no value.
#[derive(PartialEq, Debug)]
pub(super) enum Failure {
    /// The evidence, and the ids of the operations that it names.
    False(String, Vec<u64>),
    /// It needs an item of a list that has none.
    Empty(String),
    Invalid(String),
}

/// The name of all operations, whatever their outcome.
const HISTORY: &str = "history";

/// Whether a name in an expression stands for this type of request. Characters that no name can have are written as `_`.
fn is_name_of(name: &str, kind: &str) -> bool {
    name.chars().eq(kind.chars().map(|letter| if letter.is_alphanumeric() { letter } else { '_' }))
}

impl Expression {
    /// Names must be among the `kinds` of request. Without them, names are the fields of one reply.
    ///
    /// # Errors
    /// Says what is wrong with the text.
    pub fn parse(text: &str, kinds: Option<&ChunkSet<&str>>) -> Result<Expression, String> {
        Ok(Expression { text: text.to_string(), root: parse::parse(text, kinds)? })
    }

    pub(super) fn text(&self) -> &str {
        self.text.trim()
    }

    /// If the expression is true of the history, returns the number of operations that it is about.
    pub(super) fn judge(&self, history: &[Json]) -> Result<usize, Failure> {
        let mut evaluator = Evaluator::of_history(&self.text, history);
        match evaluator.test(&self.root) {
            Ok(true) => Ok(if evaluator.is_vacuous(&self.root)? { 0 } else { evaluator.case_count() }),
            Ok(false) => Err(evaluator.explain(&self.root)?),
            // The rest of the expression may be false.
            Err(Failure::Empty(reason)) if evaluator.case_count() > 0 => Err(Failure::Invalid(reason)),
            Err(failure) => Err(failure),
        }
    }

    pub(super) fn value_in(&self, reply: &Json) -> Result<Json, Failure> {
        Evaluator::of_reply(&self.text, reply).evaluate(&self.root).map(|value| value.to_json())
    }
}
