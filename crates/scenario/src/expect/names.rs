//! The vocabulary of measures and expectations: metrics, checks, named measures, and statistics over runs.

use super::bound::{dimension_of, dimension_per_second};
use super::leaf::{check_names, find_check, find_metric, metrics_on_request, parse_metric, takes_filter, unknown_metric_error};
use super::{Aggregate, ExpressionError, Formula, MetricRef, NamedMeasure, Scope, Term, program};
use crate::arithmetic::{self, Cursor, Dimension, LENGTH_MAX, NameResolver, Parsed, Quantity, Token, Vocabulary};
use crate::metrics::{self, Unit};
use crate::suggest::{did_you_mean, nearest};
use quorate_harness::registry::Protocol;

/// Where a text stands. The places accept the same texts, but read two ambiguous forms differently.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Place {
    Scenario,
    /// A table or a search. An expression may combine the `min` and `max` of several metrics.
    Table,
    /// A figure or a comparison of results. A metric such as `ops.goodput` is preferably a rate, and elsewhere a plain number.
    Result,
}

#[derive(Clone, Copy)]
pub struct Names<'a> {
    pub(super) place: Place,
    /// `None` for a stored result without its scenario.
    pub(super) scope: Option<Scope<'a>>,
    pub(super) measures: &'a [NamedMeasure],
    /// The metrics of a stored result.
    pub(super) columns: &'a [MetricRef],
    /// The numbers that a sweep varies.
    pub(super) keys: &'a [(MetricRef, Dimension)],
    pub(super) are_throughputs_rates: bool,
    /// Whether the text is the argument of a statistic, where the `min` or `max` of a value is that value.
    pub(super) is_within_run: bool,
}

/// The most operands and operators. Each named measure could double the size of the one before.
const SIZE_MAX: usize = LENGTH_MAX;

impl<'a> Names<'a> {
    pub fn new(place: Place, scope: Option<Scope<'a>>, measures: &'a [NamedMeasure]) -> Names<'a> {
        Names {
            place,
            scope,
            measures,
            columns: &[],
            keys: &[],
            are_throughputs_rates: place == Place::Result,
            is_within_run: false,
        }
    }

    pub fn with_stored(self, columns: &'a [MetricRef], keys: &'a [(MetricRef, Dimension)]) -> Names<'a> {
        Names { columns, keys, ..self }
    }

    /// Parses a text that is one formula.
    pub fn parse(&self, text: &str) -> Parsed<Term> {
        let tokens = self.tokenize(text)?;
        let mut cursor = Cursor::new(&tokens);
        let formula = self.parse_formula(&mut cursor)?;
        cursor.expect_end().map(|()| formula)
    }

    pub(crate) fn tokenize<'t>(&self, text: &'t str) -> Result<Vec<Token<'t>>, ExpressionError> {
        let is_program = self.scope.is_some_and(|scope| scope.protocol.has_open_names);
        let whole_name = |start: usize| match self.scope {
            None => self.columns.iter().filter_map(|column| length_of_name(&text[start..], &column.name)).max(),
            Some(_) if is_program && text[start..].starts_with("assertion(") => program::assertion_length(text, start),
            Some(scope) => check_names(&scope).filter_map(|check| length_of_name(&text[start..], check)).max(),
        };
        let mut tokens = arithmetic::tokenize_with(text, &|name| self.is_known(name), &whole_name)?;
        if is_program {
            program::imply_statistics(&mut tokens);
        }
        Ok(tokens)
    }

    pub(crate) fn parse_formula(&self, cursor: &mut Cursor<'_, '_>) -> Parsed<Term> {
        let start = cursor.clone();
        let mut formula = arithmetic::parse(cursor, self).or_else(|error| {
            *cursor = start;
            arithmetic::parse(cursor, &Names { are_throughputs_rates: !self.are_throughputs_rates, ..*self }).map_err(|_| error)
        })?;
        formula.hoist_extremes();
        if formula.size() > SIZE_MAX {
            return Err(formula.error(format!("with its named measures, this has more than {SIZE_MAX} operands and operators")));
        }
        Ok(formula)
    }

    /// Whether the formula combines extremes over runs, and stands where it may.
    pub fn may_combine(&self, formula: &Formula) -> bool {
        let statistics = || formula.parts().filter(|part| part.over_runs().is_some());
        matches!(self.place, Place::Table | Place::Result)
            && statistics().next().is_some()
            && statistics().all(Formula::is_extreme)
    }

    pub fn protocol(&self) -> Option<&'static Protocol> {
        self.scope.map(|scope| scope.protocol)
    }

    pub fn named(&self, name: &str) -> Option<&'a NamedMeasure> {
        self.measures.iter().find(|measure| measure.name == name)
    }

    fn is_constant(&self, name: &str) -> bool {
        self.scope.is_some_and(|scope| scope.is_known(name))
    }

    fn metric_names(&self) -> impl Iterator<Item = &str> {
        let registered = self.scope.into_iter().flat_map(|scope| metrics::for_protocol(scope.protocol).map(|metric| metric.name));
        let stored = self.columns.iter().filter(|_| self.scope.is_none()).map(|column| &*column.name);
        self.measures.iter().map(|measure| measure.name.as_str()).chain(stored).chain(registered.map(|name| -> &str { name }))
    }

    fn term(&self, metric: MetricRef) -> Formula {
        let is_rate = self.are_throughputs_rates && metric.meaning.is_per_second();
        let dimension = if is_rate { dimension_per_second(metric.unit) } else { dimension_of(metric.unit) };
        Formula { is_condition: metric.check().is_some(), ..Formula::of_leaf(Term::Metric(metric), dimension) }
    }

    /// Resolves a name that is a check, a named measure, a varied key or a stored metric.
    fn find(&self, cursor: &Cursor<'_, '_>) -> Option<Formula> {
        let name = cursor.peek().text;
        let check = self.scope.and_then(|scope| find_check(name, &scope)).filter(|_| self.is_whole_condition(cursor));
        let column = || self.columns.iter().find(|column| length_of_name(name, &column.name) == Some(name.len()));
        if let Some(check) = check {
            Some(self.term(MetricRef::of_check(check)))
        } else if let Some(measure) = self.named(name) {
            Some(measure.formula.clone())
        } else if let Some((key, dimension)) = self.keys.iter().find(|(key, _)| *key.name == *name) {
            Some(Formula::of_leaf(Term::Metric(key.clone()), *dimension))
        } else {
            column().map(|column| self.term(column.clone()))
        }
    }

    /// Whether the name at the cursor stands where a check can. A check may share its name with a metric or an option.
    fn is_whole_condition(&self, cursor: &Cursor<'_, '_>) -> bool {
        let mut before = cursor.taken_since(0).iter().rev().map(|token| token.text).filter(|text| *text != "(");
        let is_metric = || self.metric_names().any(|name| name == cursor.peek().text);
        match (before.next(), cursor.peek_second().text) {
            (None, "" | ")") => self.place == Place::Scenario || !is_metric(),
            (None | Some("rate" | "and" | "or" | "not"), "" | ")" | "and" | "or") => true,
            _ => false,
        }
    }

    /// Fails if the cursor is on an unknown word that should be a whole condition.
    pub(super) fn require_known_condition(&self, cursor: &Cursor<'_, '_>) -> Result<(), ExpressionError> {
        let (token, Some(scope)) = (cursor.peek(), self.scope) else { return Ok(()) };
        if self.is_known(token.text) || token.text.contains('.') || !["", ")"].contains(&cursor.peek_second().text) {
            return Ok(());
        }
        let checks: Vec<&str> = check_names(&scope).collect();
        if quorate_engine::actions::costs::is_cost_name(token.text) {
            let error = token.error(format!("{} does not have the check of cost {}", scope.protocol.name, token.describe()));
            return Err(error.with_help(format!("its checks are: {}", checks.join(", "))));
        }
        let suggestion = did_you_mean(token.text, checks.iter().copied());
        let error = token.error(format!("{} is neither a check nor a comparison{suggestion}", token.describe()));
        Err(error.with_help(format!("checks are: {}; a comparison looks like messages.total <= 1000", checks.join(", "))))
    }

    fn unknown_metric(&self, token: &Token<'_>) -> ExpressionError {
        let constants = self.scope.iter().flat_map(Scope::numeric_names);
        let others = constants.chain(self.keys.iter().map(|(key, _)| &*key.name));
        unknown_metric_error(token, &self.metric_names().collect::<Vec<_>>(), others)
    }
}

/// The length of `name` at the start of `text`, whatever the spaces around its symbols.
fn length_of_name(text: &str, name: &str) -> Option<usize> {
    let is_in_word = |character: char| character.is_alphanumeric() || character == '_';
    let mut characters = name.chars().filter(|character| !character.is_whitespace());
    let rest = characters.try_fold(text, |rest, character| rest.trim_start().strip_prefix(character))?;
    (!rest.starts_with(is_in_word)).then_some(text.len() - rest.len())
}

impl Vocabulary for Names<'_> {
    type Leaf = Term;

    fn constants(&self) -> &dyn NameResolver {
        self
    }

    fn operand(&self, cursor: &mut Cursor<'_, '_>) -> Option<Parsed<Term>> {
        let (token, is_call) = (cursor.peek(), cursor.peek_second().text == "(");
        if is_call && !takes_filter(token.text) {
            return self.parse_aggregate(cursor);
        }
        if let Some(found) = self.find(cursor).filter(|_| !is_call) {
            cursor.take();
            return Some(Ok(found));
        }
        let Some(scope) = &self.scope else { return Some(Err(self.unknown_metric(token))) };
        // If an option has the name of a metric, a bound means the option.
        if !is_call && self.is_constant(token.text) && (cursor.is_in_bound() || find_metric(token.text, scope).is_none()) {
            return None;
        }
        match parse_metric(cursor.take(), cursor, scope) {
            Err(_) if !is_call && !token.text.contains('.') => {
                let is_bound = cursor.is_in_bound() && nearest(token.text, self.metric_names()).is_none();
                Some(Err(if is_bound { scope.unknown_name_error(token) } else { self.unknown_metric(token) }))
            }
            metric => Some(metric.map(|metric| self.term(metric))),
        }
    }

    fn wrong_bound(&self, subject: &Formula, bound: &Formula) -> ExpressionError {
        let (name, measured) = match subject.over_runs() {
            Some((Aggregate::EventRate, count)) => return super::aggregate::no_condition_error(count),
            Some((Aggregate::Share, condition)) => ("rate", condition),
            Some((_, inner)) => (inner.text.as_str(), inner),
            None => (subject.text.as_str(), subject),
        };
        let example = match subject.dimension {
            Dimension::Time => "2s\" or \"150ms",
            Dimension::Data => "200B\" or \"10KB",
            Dimension::Rate => "100/s",
            Dimension::Bandwidth => "1MB/s",
            Dimension::Plain if measured.unit() == Unit::Ratio => "0.99\" or \"99%",
            Dimension::Plain => "400",
        };
        let is_event_rate =
            bound.dimension == Dimension::Rate && measured.metric().is_some_and(|metric| metric.unit == Unit::Count);
        let (expected, found) = (subject.dimension.describe(), bound.dimension.describe());
        let error = bound.error(format!("{name} is {expected}, but the bound is {found}; write a value such as \"{example}\""));
        ExpressionError {
            help: is_event_rate.then(|| format!("for events in simulated time, write rate({name}) < 1/h")),
            ..error
        }
    }
}

impl NameResolver for Names<'_> {
    fn value(&self, name: &str) -> Option<Quantity> {
        self.scope?.value(name)
    }

    fn is_known(&self, name: &str) -> bool {
        self.is_constant(name)
            || self.metric_names().any(|known| known == name)
            || metrics_on_request().any(|metric| metric.name == name)
            || self.keys.iter().any(|(key, _)| *key.name == *name)
            || self.scope.is_some_and(|scope| find_check(name, &scope).is_some())
    }

    fn unknown_name_error(&self, token: &Token<'_>) -> ExpressionError {
        self.scope.map_or_else(|| self.unknown_metric(token), |scope| scope.unknown_name_error(token))
    }

    fn result_noun(&self) -> &'static str {
        "value"
    }

    fn operand_nouns(&self) -> &'static str {
        "a metric, a number, \"nodes\" or an option"
    }
}
