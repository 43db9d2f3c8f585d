//! The body of an operation, in which some fields are drawn anew for each request.

use crate::jobs::options::Field;
use serde_json::{Map, Value};

pub const OPERATION_BODY: Field = Field::data(
    "operation.NAME.body",
    "The fields of the request. Its type is NAME, unless it has another. { range = [1, 4] }, { any = [\"a\", \"b\"] } and { unique = true } are drawn for each request.",
);
pub const OPERATION_WEIGHT: Field =
    Field::integer("operation.NAME.weight", 0, 10_000, 1, "How often clients send the operation, relative to the others.");
pub const OPERATION_READ_ONLY: Field =
    Field::flag("operation.NAME.read-only", false, "Whether the operation changes nothing, and so counts as a read.");

#[derive(Clone, Debug)]
pub enum Template {
    Fixed(Value),
    /// Both bounds are inclusive.
    Integers(i64, i64),
    Floats(f64, f64),
    Any(Vec<Template>),
    /// A number that no other request of the run has, after a prefix if there is one.
    Unique(Option<String>),
    List(Vec<Template>),
    Table(Vec<(String, Template)>),
}

/// Other tools' words for drawn fields. Sending such a table as it is would hide the mistake.
const FOREIGN_WORDS: [&str; 7] = ["choice", "choices", "choose", "one-of", "uniform", "random", "between"];
const FORMS: &str = "{ range = [1, 4] }, { any = [\"a\", \"b\"] } or { unique = true }";

/// The random numbers and the unique numbers for one request.
pub trait Source {
    fn random(&mut self) -> u64;
    fn unique(&mut self) -> u64;

    fn below(&mut self, bound: u128) -> u128 {
        (u128::from(self.random()) * bound) >> 64
    }
}

impl Template {
    /// The template of a whole body, whose own keys never stand for a draw.
    ///
    /// # Errors
    /// If a draw is misspelt.
    pub fn of_fields(fields: &Map<String, Value>) -> Result<Template, String> {
        let parse = |(key, value): (&String, &Value)| {
            Template::parse(value).map(|template| (key.clone(), template)).map_err(|problem| format!("{key}: {problem}"))
        };
        fields.iter().map(parse).collect::<Result<_, _>>().map(Template::Table)
    }

    fn parse(value: &Value) -> Result<Template, String> {
        let fields = match value {
            Value::Array(items) => return items.iter().map(Template::parse).collect::<Result<_, _>>().map(Template::List),
            Value::Object(fields) => fields,
            _ => return Ok(Template::Fixed(value.clone())),
        };
        let Some((word, inner)) = fields.iter().next().filter(|_| fields.len() == 1) else { return Template::of_fields(fields) };
        match (word.as_str(), inner) {
            ("range", _) => parse_range(inner),
            ("any", Value::Array(items)) if !items.is_empty() => {
                items.iter().map(Template::parse).collect::<Result<_, _>>().map(Template::Any)
            }
            ("any", _) => Err("any needs a list with at least one value, such as { any = [\"a\", \"b\"] }".to_string()),
            ("unique", Value::Bool(true)) => Ok(Template::Unique(None)),
            ("unique", Value::String(prefix)) => Ok(Template::Unique(Some(prefix.clone()))),
            ("unique", _) => Err("write { unique = true } for numbers, or { unique = \"order-\" } for strings".to_string()),
            ("literal", _) => Ok(Template::Fixed(inner.clone())),
            (word, Value::Array(_)) if FOREIGN_WORDS.contains(&word) => {
                Err(format!("{word} draws nothing; write {FORMS}, or put the table into {{ literal = … }} to send it as it is"))
            }
            _ => Template::of_fields(fields),
        }
    }

    pub fn draw(&self, source: &mut impl Source) -> Value {
        match self {
            Template::Fixed(value) => value.clone(),
            Template::Integers(low, high) => {
                let offset = source.below(u128::from(high.abs_diff(*low)) + 1);
                low.wrapping_add_unsigned(offset as u64).into()
            }
            Template::Floats(low, high) => {
                let share = (source.random() >> 11) as f64 / (1u64 << 53) as f64;
                (low * (1.0 - share) + high * share).into()
            }
            Template::Any(choices) => choices[source.below(choices.len() as u128) as usize].draw(source),
            Template::Unique(None) => source.unique().into(),
            Template::Unique(Some(prefix)) => format!("{prefix}{}", source.unique()).into(),
            Template::List(items) => items.iter().map(|item| item.draw(source)).collect(),
            Template::Table(fields) => fields.iter().map(|(key, field)| (key.clone(), field.draw(source))).collect(),
        }
    }

    /// Every value that can be drawn. `None` if there are more than `count_max`.
    pub fn all(&self, count_max: usize) -> Option<Vec<Value>> {
        let values: Vec<Value> = match self {
            Template::Fixed(value) => vec![value.clone()],
            Template::Integers(low, high) => (*low..=*high).take(count_max + 1).map(Value::from).collect(),
            Template::Floats(..) | Template::Unique(_) => return None,
            Template::Any(choices) => choices.iter().map(|choice| choice.all(count_max)).collect::<Option<Vec<_>>>()?.concat(),
            Template::List(items) => combinations(items.iter(), count_max)?.into_iter().map(Value::Array).collect(),
            Template::Table(fields) => {
                let to_table = |values: Vec<Value>| fields.iter().map(|(key, _)| key.clone()).zip(values).collect::<Value>();
                combinations(fields.iter().map(|(_, field)| field), count_max)?.into_iter().map(to_table).collect()
            }
        };
        (values.len() <= count_max).then_some(values)
    }
}

fn parse_range(bounds: &Value) -> Result<Template, String> {
    let Some([low, high]) = bounds.as_array().map(Vec::as_slice) else {
        return Err("a range needs its lowest and its highest value, such as { range = [1, 4] }".to_string());
    };
    match (low.as_i64().zip(high.as_i64()), low.as_f64().zip(high.as_f64())) {
        (Some((low, high)), _) if low <= high => Ok(Template::Integers(low, high)),
        (None, Some((low, high))) if low <= high => Ok(Template::Floats(low, high)),
        _ => Err(format!("{bounds} is no range; write two numbers, the lower one first")),
    }
}

fn combinations<'t>(mut parts: impl Iterator<Item = &'t Template>, count_max: usize) -> Option<Vec<Vec<Value>>> {
    parts.try_fold(vec![Vec::new()], |starts, part| {
        let values = part.all(count_max).filter(|values| values.len() * starts.len() <= count_max)?;
        let extend = |start: &Vec<Value>| {
            values.iter().map(|value| [&start[..], std::slice::from_ref(value)].concat()).collect::<Vec<_>>()
        };
        Some(starts.iter().flat_map(extend).collect())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    struct Constant(u64, u64);

    impl Source for Constant {
        fn random(&mut self) -> u64 {
            self.0
        }

        fn unique(&mut self) -> u64 {
            self.1 += 1;
            self.1
        }
    }

    #[test]
    fn draws_reach_both_ends_and_nest() {
        let body = json!({
            "a": { "range": [-1, 4] },
            "b": [{ "any": ["x", { "range": [i64::MIN, i64::MAX] }] }],
            "c": { "id": { "unique": "o-" }, "n": { "unique": true } },
            "d": { "literal": { "range": 1 } },
        });
        let template = Template::parse(&body).unwrap();
        let drawn = |a: i64, b: Value| json!({ "a": a, "b": [b], "c": { "id": "o-1", "n": 2 }, "d": { "range": 1 } });
        assert_eq!(template.draw(&mut Constant(0, 0)), drawn(-1, "x".into()));
        assert_eq!(template.draw(&mut Constant(u64::MAX, 0)), drawn(4, i64::MAX.into()));
        assert_eq!(template.all(100), None);
        let small = Template::parse(&json!({ "a": { "range": [1, 2] }, "b": { "any": ["x", "y", "z"] } })).unwrap();
        assert_eq!((small.all(6).map(|all| all.len()), small.all(5)), (Some(6), None));
    }

    #[test]
    fn mistaken_draws_are_refused() {
        for wrong in [json!({ "range": [4, 1] }), json!({ "range": 4 }), json!({ "any": [] }), json!({ "choice": [1, 2] })] {
            assert!(Template::parse(&json!({ "a": wrong, "b": 1 })).unwrap_err().starts_with("a: "), "{wrong}");
        }
    }
}
