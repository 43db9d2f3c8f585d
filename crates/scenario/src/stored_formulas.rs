//! Stores formulas and comparisons with their names resolved, so that a sweep can compare its cases without its scenario or protocol.

use crate::arithmetic::{Binary, Comparator, Dimension, Node, Number, Origin, Rational, Unary};
use crate::expect::relative::CASE;
use crate::expect::{Aggregate, DerivedMetric, Formula, MetricRef, NamedMeasure, RelativeBound, Rule, Statistic, Term};
use crate::metrics::stored::{StoredMeaning, meaning_of};
use crate::metrics::{parse_unit, unit_name};
use crate::statistics::LatencyScope;
use serde::Deserialize;
use serde_json::{Value, json};

/// The stored name of each variant.
type Spellings<T> = &'static [(T, &'static str)];

const DIMENSIONS: Spellings<Dimension> = &[
    (Dimension::Plain, "plain"),
    (Dimension::Time, "time"),
    (Dimension::Data, "data"),
    (Dimension::Rate, "rate"),
    (Dimension::Bandwidth, "bandwidth"),
];
const UNARY_OPERATORS: Spellings<Unary> = &[
    (Unary::Negate, "-"),
    (Unary::Not, "not"),
    (Unary::Floor, "floor"),
    (Unary::Ceil, "ceil"),
    (Unary::Abs, "abs"),
    (Unary::Log2, "log2"),
    (Unary::Ln, "ln"),
    (Unary::Exp, "exp"),
    (Unary::Sqrt, "sqrt"),
];
/// Without the comparators.
const BINARY_OPERATORS: Spellings<Binary> = &[
    (Binary::Add, "+"),
    (Binary::Subtract, "-"),
    (Binary::Multiply, "*"),
    (Binary::Divide, "/"),
    (Binary::Power, "^"),
    (Binary::Min, "min"),
    (Binary::Max, "max"),
    (Binary::And, "and"),
    (Binary::Or, "or"),
];
/// Without those that hold a statistic.
const AGGREGATES: Spellings<Aggregate> =
    &[(Aggregate::Share, "share"), (Aggregate::EventRate, "event-rate"), (Aggregate::Combined, "combined")];
const SCOPES: Spellings<LatencyScope> = &[(LatencyScope::Run, "run"), (LatencyScope::Window, "window")];

fn name_of<T: PartialEq>(spellings: Spellings<T>, variant: T) -> &'static str {
    spellings.iter().find(|(known, _)| *known == variant).expect("each variant has a stored name").1
}

fn variant_of<T: Copy>(spellings: Spellings<T>, name: &Value) -> Option<T> {
    spellings.iter().find(|(_, known)| name == known).map(|(variant, _)| *variant)
}

impl Formula {
    /// `derived` are the derived metrics of the scenario.
    pub fn to_stored(&self, derived: &[DerivedMetric]) -> Value {
        let mut stored = match &self.node {
            Node::Constant(Number::Exact(value), _) => {
                json!({ "fraction": [value.numerator().to_string(), value.denominator().to_string()] })
            }
            Node::Constant(Number::Float(value), _) => json!({ "float": value.to_bits() }),
            Node::Leaf(term) => store_term(term, derived),
            Node::Unary(operator, operand) => {
                json!({ "unary": name_of(UNARY_OPERATORS, *operator), "of": operand.to_stored(derived) })
            }
            Node::Binary(operator, sides) => {
                let name = match operator {
                    Binary::Compare(comparator) => comparator.symbol(),
                    _ => name_of(BINARY_OPERATORS, *operator),
                };
                json!({ "binary": name, "of": sides.iter().map(|side| side.to_stored(derived)).collect::<Value>() })
            }
        };
        stored["dimension"] = name_of(DIMENSIONS, self.dimension).into();
        stored["is_condition"] = self.is_condition.into();
        stored["text"] = self.text.as_str().into();
        stored
    }

    /// The inverse of [`Formula::to_stored`]. The result can read stored values, but cannot measure a run.
    pub fn from_stored(stored: &Value) -> Option<Formula> {
        let node = if let Some(fraction) = stored.get("fraction") {
            let integer = |index: usize| fraction[index].as_str()?.parse::<i128>().ok();
            Node::Constant(Number::Exact(Rational::new(integer(0)?, integer(1)?)?), Origin::Formula)
        } else if let Some(float) = stored.get("float") {
            Node::Constant(Number::Float(load_float(float)?), Origin::Formula)
        } else if let Some(name) = stored.get("unary") {
            Node::Unary(variant_of(UNARY_OPERATORS, name)?, Box::new(Formula::from_stored(&stored["of"])?))
        } else if let Some(name) = stored.get("binary") {
            let comparator = Comparator::from_symbol(name.as_str()?).map(Binary::Compare);
            let sides = [Formula::from_stored(&stored["of"][0])?, Formula::from_stored(&stored["of"][1])?];
            Node::Binary(comparator.or_else(|| variant_of(BINARY_OPERATORS, name))?, Box::new(sides))
        } else {
            Node::Leaf(Box::new(load_term(stored)?))
        };
        Some(Formula {
            node,
            dimension: variant_of(DIMENSIONS, &stored["dimension"])?,
            is_condition: stored["is_condition"].as_bool()?,
            text: stored["text"].as_str()?.to_string(),
            span: 0..0,
        })
    }
}

fn store_term(term: &Term, derived: &[DerivedMetric]) -> Value {
    match term {
        Term::Metric(metric) => {
            let definition = derived.iter().find(|known| known.metric == *metric).map(|known| known.formula.to_stored(&[]));
            json!({ "metric": &*metric.name, "unit": unit_name(metric.unit), "meaning": StoredMeaning::from(metric.meaning), "definition": definition })
        }
        Term::OverRuns(aggregate, formula) => {
            let mut stored = match aggregate {
                Aggregate::Statistic(statistic) => json!({ "statistic": statistic.to_string() }),
                Aggregate::Pooled(quantile, scope) => {
                    json!({ "statistic": quantile.to_string(), "pooled": name_of(SCOPES, *scope) })
                }
                _ => json!({ "aggregate": name_of(AGGREGATES, *aggregate) }),
            };
            stored["of"] = formula.to_stored(derived);
            stored
        }
    }
}

fn load_term(stored: &Value) -> Option<Term> {
    if let Some(name) = stored["metric"].as_str() {
        if stored["definition"].is_null() {
            let meaning = meaning_of(name, Deserialize::deserialize(&stored["meaning"]).ok()?);
            return Some(Term::Metric(MetricRef::stored(name, parse_unit(stored["unit"].as_str()?)?, meaning)));
        }
        let formula = Formula::from_stored(&stored["definition"])?;
        let named = NamedMeasure { name: name.to_string(), text: formula.text.clone(), formula };
        return Some(Term::Metric(named.derived_metric()?.metric));
    }
    let statistic = stored["statistic"].as_str().and_then(Statistic::from_name);
    let aggregate = match (statistic, variant_of(SCOPES, &stored["pooled"])) {
        (Some(Statistic::Quantile(quantile)), Some(scope)) => Aggregate::Pooled(quantile, scope),
        (Some(statistic), _) => Aggregate::Statistic(statistic),
        (None, _) => variant_of(AGGREGATES, &stored["aggregate"])?,
    };
    Some(Term::OverRuns(aggregate, Formula::from_stored(&stored["of"])?))
}

/// Floats are stored as their bits, because a change in the last digit could change a verdict.
fn load_float(bits: &Value) -> Option<f64> {
    bits.as_u64().map(f64::from_bits).filter(|value| !value.is_nan())
}

impl RelativeBound {
    pub fn to_stored(&self) -> Value {
        let RelativeBound { name, text, measure, reference_case, axis, reference_measure, rule } = self;
        json!({
            "name": name,
            "text": text,
            "measure": measure,
            "reference_case": reference_case,
            "axis": axis,
            "reference_measure": reference_measure,
            "comparator": rule.comparator.symbol(),
            "factor": rule.factor.to_bits(),
            "offset": rule.offset.to_bits(),
            "level": rule.level.to_bits(),
        })
    }

    pub fn from_stored(stored: &Value) -> Option<RelativeBound> {
        let text = |key: &str| stored[key].as_str().map(str::to_string);
        Some(RelativeBound {
            name: text("name")?,
            text: text("text")?,
            measure: text("measure")?,
            reference_case: text("reference_case"),
            // Earlier releases had only this axis.
            axis: text("axis").unwrap_or_else(|| CASE.to_string()),
            reference_measure: text("reference_measure")?,
            rule: Rule {
                comparator: Comparator::from_symbol(stored["comparator"].as_str()?)?,
                factor: load_float(&stored["factor"]).filter(|factor| *factor > 0.0)?,
                offset: load_float(&stored["offset"])?,
                level: load_float(&stored["level"]).filter(|level| *level > 0.0 && *level < 1.0)?,
            },
        })
    }
}
