//! Parses a *comparison*: an expectation that bounds one case by another of the same axis, or by the base of `check --against`.
//!
//! ```text
//! comparison = measure [ "of" CASE ] COMPARATOR bound [ "with" NUMBER "%" "confidence" ]
//! reference  = CASE | ( NAME | call ) "of" CASE
//! ```
//!
//! The bound is an expression that is linear in its one reference. Cases may run different protocols, so each case parses only the
//! measures that it supplies.

use super::parse::parse_confidence;
use super::{Comparator, ExpressionError, Formula, Names};
use crate::arithmetic::{self, Binary, Cursor, Dimension, Expression, NameResolver, Node, Parsed, Token, TokenKind, Vocabulary};
use crate::metrics::Unit;
use crate::suggest::did_you_mean;
use std::ops::Range;

/// The name of what `--against` names, unless a case has it.
pub const BASE: &str = "base";
pub const DEFAULT_LEVEL: f64 = 0.95;
/// The key of the axis that `[cases]` defines.
pub const CASE: &str = "case";

/// The path of the table that defines the cases of an axis.
pub fn table_path(axis: &str) -> String {
    if axis == CASE { "cases".to_string() } else { format!("axes.{axis}") }
}

/// A bound on a measure of this plan's runs, in terms of other runs of the same seeds.
#[derive(Clone, PartialEq, Debug)]
pub struct RelativeBound {
    pub name: String,
    pub text: String,
    pub measure: String,
    /// `None` stands for the base.
    pub reference_case: Option<String>,
    /// The key of the axis that has `reference_case`.
    pub axis: String,
    pub reference_measure: String,
    pub rule: Rule,
}

/// Demands `after COMPARATOR factor * before + offset`. The factor is positive, and the offset is in seconds or per second.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Rule {
    pub comparator: Comparator,
    pub factor: f64,
    pub offset: f64,
    pub level: f64,
}

/// The text of a comparison, whose measures are not yet parsed.
pub(crate) struct ComparisonText<'t> {
    text: &'t str,
    cases: &'t [&'t str],
    names: Names<'t>,
    tokens: Vec<Token<'t>>,
    /// The indices of the tokens that lie in no call.
    outer: Vec<usize>,
    /// The index of its token, and the comparator.
    comparator: (usize, Comparator),
}

impl<'t> ComparisonText<'t> {
    /// Returns `None` for an ordinary expectation.
    pub(crate) fn recognise(text: &'t str, cases: &'t [&'t str], names: Names<'t>) -> Option<ComparisonText<'t>> {
        let is_in_name = |next: char| next.is_alphanumeric() || ['_', '.'].contains(&next);
        let case_length = |start: usize| {
            let is_here = |case: &&&str| text[start..].strip_prefix(**case).is_some_and(|rest| !rest.starts_with(is_in_name));
            cases.iter().filter(is_here).map(|case| case.len()).max()
        };
        let tokens = arithmetic::tokenize_with(text, &|name| names.is_known(name), &case_length).ok()?;
        let (mut outer, mut depth) = (Vec::new(), 0);
        for (index, token) in tokens.iter().enumerate() {
            match token.text {
                "(" if depth > 0 || tokens[..index].last().is_some_and(|name| name.kind == TokenKind::Name) => depth += 1,
                ")" if depth > 0 => depth -= 1,
                _ if depth == 0 => outer.push(index),
                _ => {}
            }
        }
        let comparator = outer.iter().find_map(|index| Some((*index, Comparator::from_symbol(tokens[*index].text)?)))?;
        let found = ComparisonText { text, cases, names, tokens, outer, comparator };
        found.outer.iter().any(|index| found.names_case(*index)).then_some(found)
    }

    pub(crate) fn names_any_case(&self) -> bool {
        self.outer.iter().any(|index| self.cases.contains(&self.tokens[*index].text))
    }

    /// The known cases among those that it compares.
    pub(crate) fn named_cases(&self) -> Vec<&'t str> {
        let named = self.outer.iter().filter(|index| self.names_case(**index)).map(|index| self.tokens[*index].text);
        named.filter(|name| self.cases.contains(name)).collect()
    }

    fn follows_of(&self, index: usize) -> bool {
        self.tokens[..index].last().is_some_and(|word| word.text == "of") && !self.names.is_known("of")
    }

    /// Whether a case, or the base, should stand at this token.
    fn names_case(&self, index: usize) -> bool {
        let name = self.tokens[index].text;
        if self.follows_of(index) {
            return !self.cases.is_empty() || name == BASE;
        }
        let is_call = self.tokens.get(index + 1).is_some_and(|next| next.text == "(");
        let is_case = self.cases.contains(&name);
        !is_call && if self.names.is_known(name) { is_case && index > self.comparator.0 } else { is_case || name == BASE }
    }

    /// `None` stands for the base.
    fn case_at(&self, index: usize) -> Result<Option<&'t str>, ExpressionError> {
        let token = &self.tokens[index];
        if !self.follows_of(index) && self.names.is_known(token.text) {
            return Err(token.error(format!("{} is both a case and a value; rename the case", token.describe())));
        }
        match token.text {
            name if self.cases.contains(&name) => Ok(Some(name)),
            BASE => Ok(None),
            name => Err(token
                .error(format!("{} is not a case{}", token.describe(), did_you_mean(name, self.cases.iter().copied())))
                .with_help(format!("cases are: {}", self.cases.join(", ")))),
        }
    }

    fn span_of(&self, tokens: Range<usize>) -> Range<usize> {
        self.tokens[tokens.start].span.start..self.tokens[tokens.end - 1].span.end
    }

    fn malformed(&self) -> ExpressionError {
        let (subject, reference) = match self.cases {
            [first, second, ..] => (format!(" of {second}"), *first),
            _ => (String::new(), BASE),
        };
        let rule = "a comparison has a measure on the left, and a multiple of one case, or of the base, on the right";
        ExpressionError::new(rule, 0..self.text.len())
            .with_help(format!("write, for example, p90(convergence.time){subject} <= 1.1 * {reference} + 5ms"))
    }

    /// Returns the bound if it applies to `own_case`, and the formulas that the runs of this case must measure.
    pub(crate) fn parse(
        &self,
        name: &str,
        axis: &str,
        own_case: Option<&str>,
    ) -> Result<(Option<RelativeBound>, Vec<Formula>), ExpressionError> {
        let (middle, comparator) = self.comparator;
        let named: Vec<usize> = self.outer.iter().copied().filter(|index| self.names_case(*index)).collect();
        let cases = named.iter().map(|index| self.case_at(*index)).collect::<Result<Vec<_>, _>>()?;
        let (subject, measure_end, last) = match (&named[..], cases[0]) {
            (&[last], _) if middle > 0 && last > middle => (None, middle, last),
            (&[first, last], Some(subject)) if first > 1 && first + 1 == middle && self.follows_of(first) => {
                (Some(subject), first - 1, last)
            }
            (&[_], Some(case)) => return Err(self.without_reference(axis, case)),
            _ => return Err(self.malformed()),
        };
        let (reference, measure) = (cases[cases.len() - 1], self.span_of(0..measure_end));
        let (first, reference_measure) = match self.outer.iter().rfind(|index| **index + 1 < last) {
            _ if !self.follows_of(last) => (last, measure.clone()),
            Some(&first) if self.tokens[first].kind == TokenKind::Name => (first, self.span_of(first..last - 1)),
            _ => return Err(self.malformed()),
        };
        if subject.is_some() && subject == reference && self.text[measure.clone()] == self.text[reference_measure.clone()] {
            return Err(self.tokens[last].error("this compares a case with itself; name another case"));
        }
        let is_reference = reference.is_some() && reference == own_case;
        let mut needed = Vec::new();
        // A run of this file may be stored, and become the base of a later one.
        if is_reference || reference.is_none() && subject.is_none() {
            needed.push(self.parse_measure(reference_measure.clone())?);
        }
        if subject.map_or(is_reference, |subject| Some(subject) != own_case) {
            return Ok((None, needed));
        }
        let formula = self.parse_measure(measure.clone())?;
        let bound = RelativeBound {
            name: name.to_string(),
            text: self.text.trim().to_string(),
            measure: self.text[measure].to_string(),
            reference_case: reference.map(str::to_string),
            axis: axis.to_string(),
            reference_measure: self.text[reference_measure].to_string(),
            rule: self.parse_rule(comparator, &formula, first..last + 1)?,
        };
        needed.push(formula);
        Ok((Some(bound), needed))
    }

    /// The right side names no case, which may be a typing error.
    fn without_reference(&self, axis: &str, subject: &str) -> ExpressionError {
        let is_unknown = |token: &Token<'_>| token.kind == TokenKind::Name && !self.names.is_known(token.text);
        let mut right = self.outer.iter().filter(|index| **index > self.comparator.0 && is_unknown(&self.tokens[**index]));
        right.next().and_then(|index| self.case_at(*index).err()).unwrap_or_else(|| {
            let mut error = self.malformed();
            error.message += &format!("; a fixed bound on one case goes under [{}.{subject}.expect]", table_path(axis));
            error
        })
    }

    fn parse_measure(&self, span: Range<usize>) -> Result<Formula, ExpressionError> {
        let formula = self.names.parse(&self.text[span.clone()]).and_then(|formula| match formula.over_runs() {
            Some(_) => Ok(formula),
            None => formula.require_value_of_run().map(|()| formula),
        });
        formula.map_err(|error| ExpressionError { span: span.start + error.span.start..span.start + error.span.end, ..error })
    }

    fn parse_rule(&self, comparator: Comparator, measure: &Formula, reference: Range<usize>) -> Result<Rule, ExpressionError> {
        let mut cursor = Cursor::new(&self.tokens);
        while cursor.position() <= self.comparator.0 {
            cursor.take();
        }
        let bound = arithmetic::parse(&mut cursor, &BoundNames { names: self.names, reference, dimension: measure.dimension })?;
        let level = parse_confidence(&mut cursor)?.unwrap_or(DEFAULT_LEVEL);
        cursor.expect_end()?;
        let is_share = measure.over_runs().map_or(measure, |(_, inner)| inner).unit() == Unit::Ratio;
        for part in bound.parts() {
            match &part.node {
                Node::Binary(Binary::Add | Binary::Subtract, sides) if !is_share && sides[1].text.ends_with('%') => {
                    return Err(part.error("this would add a fraction of one unit; for 10 % more, multiply by 1.1"));
                }
                Node::Binary(Binary::Divide, sides) if sides[1].constant().is_some() => {}
                Node::Binary(Binary::Add | Binary::Subtract | Binary::Multiply, _) | Node::Constant(..) | Node::Leaf(_) => {}
                _ => return Err(self.malformed()),
            }
        }
        match [0.0, 1.0].map(|before| bound.evaluate(&mut |()| Some(before))) {
            [Some(offset), Some(at_one)] if at_one > offset && bound.dimension == measure.dimension => {
                Ok(Rule { comparator, factor: at_one - offset, offset, level })
            }
            _ => Err(self.malformed()),
        }
    }
}

/// The constants of the scenario, and the reference as the only leaf.
struct BoundNames<'t> {
    names: Names<'t>,
    /// The indices of its tokens.
    reference: Range<usize>,
    dimension: Dimension,
}

impl Vocabulary for BoundNames<'_> {
    type Leaf = ();

    fn constants(&self) -> &dyn NameResolver {
        &self.names
    }

    fn operand(&self, cursor: &mut Cursor<'_, '_>) -> Option<Parsed<()>> {
        if cursor.position() != self.reference.start {
            return None;
        }
        for _ in self.reference.clone() {
            cursor.take();
        }
        Some(Ok(Expression::of_leaf((), self.dimension)))
    }
}
