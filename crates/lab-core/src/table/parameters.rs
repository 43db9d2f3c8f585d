//! The parameters of a table: the values that its runs, formulas, headings and notes share, and that `--set` and `--vary` replace.
//! Every table takes `nodes` and `latency`, even if its file does not declare them.

use crate::sweep::Axis;
use quorate_scenario::arithmetic::{self, Dimension, ExpressionError, NameResolver, Quantity, Rational, Token};
use quorate_scenario::numbers::format_count;
use quorate_scenario::text::latency::parse_latency;
use quorate_scenario::text::{Origin, Override, Problem, parse_document, with_empty_context};

pub(crate) const NODES: &str = "nodes";
pub(crate) const LATENCY: &str = "latency";

#[derive(Clone, Debug)]
pub(crate) struct Parameter {
    pub(super) name: String,
    /// The values that run. Never empty.
    pub(super) values: Vec<Quantity>,
    /// Empty if the file does not declare the parameter.
    pub(super) in_file: Vec<Quantity>,
    /// Whether the file gives a list, so that the headings name the parameter.
    pub(super) is_list: bool,
    /// The flag that has replaced the file's values.
    pub(super) flag: Option<Override>,
}

#[derive(Clone, Default, Debug)]
pub(crate) struct Parameters {
    pub(super) list: Vec<Parameter>,
    /// The keys of `--vary` that are no parameters.
    pub(super) varied_keys: Vec<Axis>,
}

/// The setting of one column: a value for each parameter, and for each other key of `--vary`.
#[derive(Clone, PartialEq, Default, Debug)]
pub(crate) struct Point {
    pub(super) values: Vec<(String, Quantity)>,
    pub(super) overrides: Vec<Override>,
}

/// The name of a parameter in scenarios and formulas, where `nodes` is taken.
pub(super) fn name_in_scenarios(name: &str) -> &str {
    if name == NODES { "n" } else { name }
}

/// The key that a scenario derives from a parameter.
pub(super) fn derived_key(name: &str) -> Option<&'static str> {
    match name {
        NODES => Some("nodes"),
        LATENCY => Some("network.latency"),
        "loss" => Some("network.loss"),
        _ => None,
    }
}

/// Whether `key` is one of the spellings of a parameter.
pub(super) fn is_key_of(name: &str, key: &str) -> bool {
    let key = key.trim();
    key == name || derived_key(name) == Some(key) || key.trim_start_matches("parameters.") == name_in_scenarios(name)
}

pub(super) fn count_as_value(count: u32) -> Quantity {
    Quantity::plain(Rational::from_integer(count.into()).expect("a fraction holds any u32"))
}

/// A value as headings and notes show it.
pub(super) fn format_parameter(value: Quantity) -> String {
    let count = value.value.to_integer().filter(|_| value.dimension == Dimension::Plain);
    count.and_then(|count| u64::try_from(count).ok()).map_or_else(|| value.to_literal(), format_count)
}

/// Returns what to write instead, if the parameter cannot have this value.
pub(super) fn check_value(name: &str, value: Quantity) -> Result<(), &'static str> {
    let whole = value.value.to_integer();
    match name {
        NODES if value.dimension != Dimension::Plain || whole.is_none_or(|nodes| nodes < 1) => {
            Err("write a whole number of at least 1")
        }
        LATENCY if value.dimension != Dimension::Time || whole.is_none_or(|nanos| nanos < 0) => {
            Err("write a time with its unit, such as 80ms")
        }
        _ => Ok(()),
    }
}

pub(super) fn flag_problem(flag: &Override, message: impl Into<String>) -> Box<Problem> {
    Box::new(Problem { origin: Origin::Flag(format!("{}={}", flag.key, flag.value)), ..*Problem::without_position(message) })
}

impl Parameter {
    pub(crate) fn declared(name: &str, values: Vec<Quantity>, is_list: bool) -> Parameter {
        assert!(!values.is_empty(), "the parameter {name} has no value");
        Parameter { name: name.to_string(), in_file: values.clone(), values, is_list, flag: None }
    }

    pub(super) fn is_in_headings(&self) -> bool {
        self.is_list || self.values.len() > 1
    }
}

impl Parameters {
    pub(super) fn get(&self, name: &str) -> Option<&Parameter> {
        self.list.iter().find(|parameter| parameter.name == name)
    }

    /// Takes the flags that name parameters, and returns the other `--set` flags, which go to the scenarios.
    pub(super) fn take_flags(&mut self, set: &[Override], vary: &[Axis]) -> Result<Vec<Override>, Box<Problem>> {
        let mut others = Vec::new();
        for flag in set {
            match (self.name_of(&flag.key), mean_of_distribution(&flag.value)) {
                (None, _) => others.push(flag.clone()),
                // The timers and the formulas of a table that declares its latency follow the mean.
                (Some(name), Some(mean)) if name == LATENCY => {
                    if self.get(LATENCY).is_some() {
                        self.replace(name, &[mean.to_literal()], flag.clone())?;
                    }
                    others.push(Override { key: "network.latency".to_string(), value: flag.value.clone() });
                }
                (Some(name), _) => self.replace(name, std::slice::from_ref(&flag.value), flag.clone())?,
            }
        }
        for axis in vary {
            match self.name_of(&axis.key) {
                Some(name) => {
                    self.replace(name, &axis.values, Override { key: axis.key.clone(), value: axis.values.join(",") })?
                }
                None => self.varied_keys.push(axis.clone()),
            }
        }
        Ok(others)
    }

    fn name_of(&self, key: &str) -> Option<String> {
        let mut names = self.list.iter().map(|parameter| parameter.name.as_str()).chain([NODES, LATENCY]);
        names.find(|name| is_key_of(name, key)).map(str::to_string)
    }

    fn replace(&mut self, name: String, texts: &[String], flag: Override) -> Result<(), Box<Problem>> {
        let known = self.list.iter().position(|parameter| parameter.name == name);
        if let Some(earlier) = known.and_then(|index| self.list[index].flag.as_ref()) {
            return Err(flag_problem(&flag, format!("{} has already set {name}; remove one of the two", earlier.key.trim())));
        }
        let in_file = known.map(|index| self.list[index].values[0]);
        let mut values = Vec::new();
        for text in texts {
            let value = parse_value(&name, text, in_file).map_err(|message| flag_problem(&flag, message))?;
            if values.contains(&value) {
                return Err(flag_problem(&flag, format!("the value {text} appears twice")));
            }
            values.push(value);
        }
        match known {
            Some(index) => self.list[index] = Parameter { values, flag: Some(flag), ..self.list[index].clone() },
            None => self.list.push(Parameter { name, values, in_file: Vec::new(), is_list: false, flag: Some(flag) }),
        }
        Ok(())
    }

    /// The number of [`Parameters::points`].
    pub(super) fn point_count(&self) -> usize {
        let counts = self.list.iter().map(|parameter| parameter.values.len());
        counts.chain(self.varied_keys.iter().map(|axis| axis.values.len())).fold(1, usize::saturating_mul)
    }

    /// All combinations of the values. The first parameter changes most slowly.
    pub(super) fn points(&self) -> Vec<Point> {
        let mut points = vec![Point::default()];
        for Parameter { name, values, .. } in &self.list {
            points = combine(&points, values, |point, value| point.values.push((name.clone(), *value)));
        }
        for Axis { key, values, .. } in &self.varied_keys {
            points = combine(&points, values, |point, value| {
                point.overrides.push(Override { key: key.clone(), value: value.clone() })
            });
        }
        points
    }

    /// Fills in the heading of a column, and appends the values that tell it from its neighbours unless it names them.
    pub(super) fn heading(&self, template: &str, point: &Point) -> String {
        let mut parts = vec![self.fill_in_at(template, std::slice::from_ref(point))];
        for (name, value) in &point.values {
            if self.get(name).is_some_and(Parameter::is_in_headings) && !template.contains(&format!("{{{name}}}")) {
                parts.push(format!("{} = {}", name_in_scenarios(name), format_parameter(*value)));
            }
        }
        parts.extend(point.overrides.iter().map(|Override { key, value }| format!("{key} = {value}")));
        parts.retain(|part| !part.is_empty());
        parts.join(", ")
    }

    /// Replaces each `{FORMULA}` over the parameters by its values. Other text in braces stays.
    pub(super) fn fill_in(&self, text: &str) -> String {
        self.fill_in_at(text, &self.points())
    }

    fn fill_in_at(&self, text: &str, points: &[Point]) -> String {
        let is_declared = |name: &str| self.get(name).is_some_and(|parameter| !parameter.in_file.is_empty());
        let (mut filled, mut rest) = (String::new(), text);
        while let Some((before, after)) = rest.split_once('{') {
            let Some((formula, after)) = after.split_once('}') else { break };
            let has_parameter = formula.split(|c: char| !c.is_alphanumeric() && c != '_').any(is_declared);
            let mut values: Vec<String> = Vec::new();
            for value in points.iter().filter(|_| has_parameter).filter_map(|point| arithmetic::evaluate(formula, point).ok()) {
                let value = format_parameter(value);
                if !values.contains(&value) {
                    values.push(value);
                }
            }
            filled += before;
            filled += &if values.is_empty() { format!("{{{formula}}}") } else { values.join(" or ") };
            rest = after;
        }
        filled + rest
    }

    /// A number in the file describes the file's setting. Returns a parameter for which `point` has a value that the number
    /// does not cover. `is_for_all_columns` says that the file gives it for every value of a list.
    pub(super) fn other_setting(&self, point: &Point, dimension: Dimension, is_for_all_columns: bool) -> Option<&Parameter> {
        self.list.iter().find(|parameter| {
            let is_as_in_file = point.value(&parameter.name).is_none_or(|value| parameter.in_file.contains(&value));
            // A table that declares its latency scales its timers, so only its times depend on it.
            let is_scaled = parameter.name == LATENCY && !parameter.in_file.is_empty() && dimension != Dimension::Time;
            !(is_as_in_file || is_scaled || (parameter.is_list && is_for_all_columns))
        })
    }

    /// Whether two points have the same value of each parameter for which the file gives a list.
    pub(super) fn have_same_listed_values(&self, first: &Point, second: &Point) -> bool {
        let mut listed = self.list.iter().filter(|parameter| parameter.is_list);
        listed.all(|parameter| first.value(&parameter.name) == second.value(&parameter.name))
    }
}

fn combine<V>(points: &[Point], values: &[V], add: impl Fn(&mut Point, &V)) -> Vec<Point> {
    let extended = |point: &Point, value: &V| {
        let mut point = point.clone();
        add(&mut point, value);
        point
    };
    points.iter().flat_map(|point| values.iter().map(|value| extended(point, value))).collect()
}

/// Parses the value of a flag. It must have the unit of the value in the file.
fn parse_value(name: &str, text: &str, in_file: Option<Quantity>) -> Result<Quantity, String> {
    let text = text.trim().trim_matches(['"', '\'']);
    let value = arithmetic::evaluate(text, &arithmetic::Parameters::default()).map_err(|error| match text.contains(',') {
        true => "for several values, write --vary in place of --set".to_string(),
        false => error.message,
    })?;
    check_value(name, value)?;
    match in_file.filter(|in_file| in_file.dimension != value.dimension) {
        Some(in_file) => Err(format!("write {}, such as {}", in_file.dimension.describe(), in_file.to_literal())),
        None => Ok(value),
    }
}

/// The mean of a value such as `{ uniform = ["1ms", "3ms"] }`, or `None` if it is no distribution.
fn mean_of_distribution(value: &str) -> Option<Quantity> {
    let root = parse_document(format!("{LATENCY} = {value}").as_bytes(), "").ok()?;
    let mean =
        with_empty_context(&root, |root| Some(parse_latency(&root.get(LATENCY).filter(|value| value.is_table())?).ok()?.mean()))?;
    Some(Quantity { value: Rational::from_integer(libm::round(mean) as i128)?, dimension: Dimension::Time })
}

impl Point {
    pub(super) fn without(&self, name: &str) -> Point {
        Point { values: self.values.iter().filter(|(other, _)| other != name).cloned().collect(), ..self.clone() }
    }
}

impl NameResolver for Point {
    fn value(&self, name: &str) -> Option<Quantity> {
        self.values.iter().find(|(known, _)| known == name).map(|(_, value)| *value)
    }

    fn is_known(&self, name: &str) -> bool {
        self.value(name).is_some()
    }

    fn unknown_name_error(&self, token: &Token<'_>) -> ExpressionError {
        token.error(format!("unknown parameter {}", token.describe()))
    }

    fn result_noun(&self) -> &'static str {
        "value"
    }

    fn operand_nouns(&self) -> &'static str {
        "a number or a parameter"
    }
}
