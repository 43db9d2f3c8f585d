//! Turns the text of an expectation, `condition [ "with" NUMBER "%" "confidence" ]`, into a [`Claim`]. A claim bounds one metric, so an
//! expression becomes a [`DerivedMetric`]. So does a condition that is no bound on one number.

use super::{
    Aggregate, Claim, Comparator, Comparison, DerivedMetric, ExpressionError, Formula, MetricRef, Names, Statistic, Subject,
    range,
};
use crate::arithmetic::{Cursor, Node, Number, TokenKind, Unary};
use crate::units::quoted;

/// Builds a claim, and collects the metric that runs must derive for it.
pub struct ClaimBuilder<'a> {
    names: Names<'a>,
    pub derived: Option<DerivedMetric>,
}

impl<'a> ClaimBuilder<'a> {
    pub fn new(names: Names<'a>) -> ClaimBuilder<'a> {
        ClaimBuilder { names, derived: None }
    }

    pub(crate) fn parse(&mut self, text: &str) -> Result<Claim, ExpressionError> {
        if text.trim().is_empty() {
            return Err(ExpressionError::new(
                "the expectation is empty; write the name of a check, or a comparison",
                0..text.len(),
            ));
        }
        let tokens = self.names.tokenize(text)?;
        let mut cursor = Cursor::new(&tokens);
        self.names.require_known_condition(&cursor)?;
        let condition = self.names.parse_formula(&mut cursor)?;
        let next = cursor.peek();
        if !condition.is_condition {
            return Err(match condition.metric().filter(|_| next.kind == TokenKind::End) {
                Some(_) => condition.error(format!("{0} is a metric; compare it with a bound: {0} <= …", condition.text)),
                None => next.instead_of("one of <= < >= > =="),
            });
        }
        let mut claim = self.claim(&condition)?;
        match (parse_confidence(&mut cursor)?, &mut claim) {
            (None, _) => {}
            (level, Claim::Compare(comparison)) if comparison.subject.has_interval() => comparison.confidence = level,
            _ => {
                return Err(next.error(
                    "a confidence level applies only to a mean, a quantile or a rate, such as p99(METRIC) or rate(CHECK)",
                ));
            }
        }
        cursor.expect_end().map(|()| claim)
    }

    pub fn claim(&mut self, condition: &Formula) -> Result<Claim, ExpressionError> {
        if let Some(check) = condition.metric().and_then(MetricRef::check) {
            return Ok(Claim::Check(check));
        }
        let Some((measured, comparator, written)) = condition.as_bound().filter(|_| self.names.named(&condition.text).is_none())
        else {
            return self.truth_of(condition, true);
        };
        let subject = self.subject(measured)?;
        let seconds = if matches!(measured.over_runs(), Some((Aggregate::EventRate, _))) { 3_600 } else { 1 };
        let bound = written.constant().and_then(|bound| bound.times(Number::whole(seconds)));
        let bound = bound.map(|bound| bound.to_measured(written.dimension)).filter(|bound| bound.is_finite());
        let bound = bound.ok_or_else(|| written.error("this bound is too large to represent"))?;
        range::check_bound(&subject, comparator, bound, written)?;
        Ok(Claim::Compare(Comparison { subject, comparator, bound, confidence: None }))
    }

    /// A condition and its negation share their metric, so that a shrunk run can expect the opposite of a rate's condition.
    fn truth_of(&mut self, condition: &Formula, must_hold: bool) -> Result<Claim, ExpressionError> {
        if let (Node::Unary(Unary::Not, negated), None) = (&condition.node, self.names.named(&condition.text)) {
            return self.truth_of(negated, !must_hold);
        }
        let comparator = if must_hold { Comparator::AtLeast } else { Comparator::Less };
        Ok(Claim::Compare(Comparison {
            subject: Subject::EachRun(self.metric(condition)?),
            comparator,
            bound: 1.0,
            confidence: None,
        }))
    }

    pub(crate) fn subject(&mut self, measured: &Formula) -> Result<Subject, ExpressionError> {
        Ok(match measured.over_runs() {
            None => Subject::EachRun(self.metric(measured)?),
            Some((Aggregate::Statistic(statistic), inner)) => Subject::Statistic(statistic, self.metric(inner)?),
            Some((Aggregate::Share, condition)) => Subject::Rate(Box::new(self.claim(condition)?)),
            Some((Aggregate::Pooled(quantile, scope), _)) => Subject::Operations(quantile, scope),
            Some((Aggregate::EventRate, per_hour)) => Subject::Statistic(Statistic::Mean, self.metric(per_hour)?),
            Some((Aggregate::Combined, _)) => unreachable!("only a measure combines statistics"),
        })
    }

    /// The metric that holds the formula's value in each run.
    pub fn metric(&mut self, formula: &Formula) -> Result<MetricRef, ExpressionError> {
        formula.require_value_of_run()?;
        if let Some(metric) = formula.metric().filter(|_| !formula.is_condition) {
            return Ok(metric.clone());
        }
        let named = self.names.named(&formula.text).and_then(super::NamedMeasure::derived_metric);
        Ok(self.derived.insert(named.unwrap_or_else(|| DerivedMetric::unnamed(formula))).metric.clone())
    }
}

impl Subject {
    fn has_interval(&self) -> bool {
        matches!(
            self,
            Subject::Rate(_) | Subject::Operations(..) | Subject::Statistic(Statistic::Mean | Statistic::Quantile(_), _)
        )
    }
}

/// Parses an optional suffix such as `with 99% confidence` and returns the level as a fraction.
pub(super) fn parse_confidence(cursor: &mut Cursor<'_, '_>) -> Result<Option<f64>, ExpressionError> {
    let Some(_) = cursor.take_if("with") else { return Ok(None) };
    let level = cursor.take();
    let percent = level.text.strip_suffix('%').and_then(|digits| digits.parse::<f64>().ok());
    let Some(percent) = percent.filter(|percent| (50.0..100.0).contains(percent)) else {
        return Err(
            level.error(format!("{} is not a confidence level; write, for example, \"with 99% confidence\"", quoted(level.text)))
        );
    };
    cursor.expect("confidence")?;
    Ok(Some(percent / 100.0))
}
