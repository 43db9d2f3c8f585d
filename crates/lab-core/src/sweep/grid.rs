//! Parses `--vary key=a,b,c` into axes. The grid is the Cartesian product of the axes in command-line order, with the last axis
//! varying fastest. The values themselves are validated later, by the scenario parser.

use super::quantities::parse_quantity;
use super::range;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_scenario::text::Override;
use quorate_scenario::text::axes::CASE;
use std::collections::BTreeMap;

/// One dimension of the grid: a scenario key and the values that it takes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Axis {
    /// The key, in the form that `--set` accepts.
    pub key: String,
    /// The values as the user typed them, with ranges expanded. Never empty.
    pub values: Vec<String>,
    /// `Some` if the values name cases, as those of `[axes.NAME]` do. It has the labels of these, by name.
    pub labels: Option<BTreeMap<String, String>>,
}

impl Axis {
    /// Parses `key=a,b,c`. A comma within brackets, braces or quotes is part of a value. A range, such as `0..0.4 step 0.1`
    /// or `1ms..1s log 7`, stands for its values; those that the axis already has are left out, so ranges may share an end.
    ///
    /// # Errors
    /// Fails if `=` is missing, a value is empty or repeated, or a range is invalid. The caller prefixes the message with the
    /// flag.
    pub fn parse(text: &str) -> Result<Axis, String> {
        let Some((key, list)) = text.split_once('=') else {
            return Err("write --vary KEY=VALUE,VALUE, as in --vary network.loss=0,0.01,0.1".to_string());
        };
        let (mut values, mut listed) = (Vec::new(), ChunkSet::new());
        // For each value so far, whether a range gave it.
        let mut is_from_range = ChunkMap::new();
        for (index, value) in split_values(list).into_iter().map(str::trim).enumerate() {
            if let Some(range) = range::expand(key, value) {
                values.extend(range?.into_iter().filter(|value| is_from_range.insert(canonical(value), true).is_none()));
                continue;
            }
            if value.is_empty() {
                return Err(format!("value {} is empty; write \"\" for an empty string", index + 1));
            }
            // Numerically equal values, such as `3` and `3.0`, are the same. Adding 0 turns -0 into 0.
            if !listed.insert(parse_number(value).map(|number| (number + 0.0).to_bits()).ok_or(value)) {
                return Err(format!("the value {value} appears twice"));
            }
            if !*is_from_range.entry(canonical(value)).or_insert(false) {
                values.push(value.to_string());
            }
        }
        Ok(Axis::new(key.trim().to_string(), values))
    }

    /// An axis without labels.
    pub(super) fn new(key: String, values: Vec<String>) -> Axis {
        let labels = (key == CASE).then(BTreeMap::new);
        Axis { key, values, labels }
    }

    /// Whether the values name cases.
    pub fn is_named(&self) -> bool {
        self.labels.is_some()
    }

    /// The same axis, whose figures show the names of its values.
    #[must_use]
    pub fn without_labels(&self) -> Axis {
        Axis { labels: self.labels.as_ref().map(|_| BTreeMap::new()), ..self.clone() }
    }

    /// Returns the values as numbers, or `None` if any of them is not a number.
    pub fn numbers(&self) -> Option<Vec<f64>> {
        self.values.iter().map(|value| parse_number(value)).collect()
    }

    /// Formats the axis in the syntax of `--vary`.
    pub fn text(&self) -> String {
        format!("{}={}", self.key, self.values.join(","))
    }
}

/// Parses all `--vary` flags of a command line.
///
/// # Errors
/// Fails if an axis is malformed, a key is varied twice or also appears in `--set`, or the key is `seed`.
pub fn grid(vary: &[String], set: &[Override]) -> Result<Vec<Axis>, String> {
    let mut axes: Vec<Axis> = Vec::new();
    for text in vary {
        let axis = Axis::parse(text).map_err(|reason| format!("--vary {text}: {reason}"))?;
        let key = &axis.key;
        if axes.iter().any(|earlier| earlier.key == *key) {
            return Err(format!("--vary {text}: {key} is varied twice; give all its values in one --vary"));
        }
        if set.iter().any(|change| change.key.trim() == key) {
            return Err(format!("--vary {text}: {key} is also in --set; remove one of them"));
        }
        if key == "seed" {
            return Err(format!(
                "--vary {text}: seeds cannot be varied; use --seeds for the number of seeds and --seed for the first"
            ));
        }
        axes.push(axis);
    }
    Ok(axes)
}

/// Returns the `(key, value)` of each axis at a point of the grid.
pub fn settings(axes: &[Axis], point: u64) -> Vec<(&str, &str)> {
    axes.iter().zip(value_indices(axes, point)).map(|(axis, index)| (axis.key.as_str(), axis.values[index].as_str())).collect()
}

/// Converts the number of a point to one value index per axis. The last axis varies fastest.
pub(crate) fn value_indices(axes: &[Axis], mut point: u64) -> Vec<usize> {
    let mut indices: Vec<usize> = Vec::with_capacity(axes.len());
    for axis in axes.iter().rev() {
        let count = axis.values.len() as u64;
        indices.push((point % count) as usize);
        point /= count;
    }
    indices.reverse();
    indices
}

/// Splits at commas that are not within brackets, braces or quotes.
fn split_values(text: &str) -> Vec<&str> {
    let (mut values, mut start, mut depth) = (Vec::new(), 0, 0i32);
    let (mut quote, mut escaped) = (None, false);
    for (position, character) in text.char_indices() {
        match quote {
            Some(_) if escaped => escaped = false,
            // Single-quoted text has no escapes, as in TOML.
            Some('"') if character == '\\' => escaped = true,
            Some(open) if character == open => quote = None,
            Some(_) => {}
            None => match character {
                '"' | '\'' => quote = Some(character),
                '[' | '{' => depth += 1,
                ']' | '}' => depth -= 1,
                ',' if depth == 0 => {
                    values.push(&text[start..position]);
                    start = position + 1;
                }
                _ => {}
            },
        }
    }
    values.push(&text[start..]);
    values
}

/// Parses a decimal number in TOML notation.
pub(crate) fn parse_number(text: &str) -> Option<f64> {
    let is_number_char = |character: char| character.is_ascii_digit() || matches!(character, '+' | '-' | '.' | 'e' | 'E' | '_');
    let without_underscores = text.replace('_', "");
    let value = text.chars().all(is_number_char).then(|| without_underscores.parse::<f64>().ok()).flatten();
    value.filter(|value| value.is_finite())
}

/// Spells equal quantities alike, such as `1s` and `1000ms`.
fn canonical(value: &str) -> String {
    parse_quantity(value).map_or_else(|_| value.to_string(), |quantity| quantity.to_literal())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_split_at_outer_commas() {
        for (text, key, values) in [
            ("nodes=3,5,7", "nodes", &["3", "5", "7"][..]),
            (" network.loss = 0, 0.1 ", "network.loss", &["0", "0.1"]),
            ("a.b=[1, 2],[3]", "a.b", &["[1, 2]", "[3]"]),
            ("a={ x = [1,2], y = 2 },3", "a", &["{ x = [1,2], y = 2 }", "3"]),
            (r#"a="x,y",'z,",w"#, "a", &[r#""x,y""#, r#"'z,",w"#]),
            (r#"a="\",",b"#, "a", &[r#""\",""#, "b"]),
            ("a=b=c,d", "a", &["b=c", "d"]),
            ("nodes=3", "nodes", &["3"]),
        ] {
            let axis = Axis::parse(text).unwrap();
            assert_eq!((axis.key.as_str(), axis.values), (key, values.iter().map(|value| value.to_string()).collect()));
        }
    }

    #[test]
    fn invalid_axes_are_rejected() {
        let set = [Override { key: "network.loss".into(), value: "0".into() }];
        for (vary, expected) in [
            (&["nodes"][..], "write --vary KEY=VALUE"),
            (&["nodes=3,,5"], "value 2 is empty"),
            (&["nodes="], "value 1 is empty"),
            (&["nodes=3,3"], "the value 3 appears twice"),
            (&["nodes=3,5,3.0"], "the value 3.0 appears twice"),
            (&["nodes=3", "nodes=5"], "nodes is varied twice"),
            (&["nodes=3", "network.loss=1"], "network.loss is also in --set"),
            (&["seed=1,2"], "use --seeds for the number of seeds"),
        ] {
            let error = grid(&vary.iter().map(|axis| axis.to_string()).collect::<Vec<_>>(), &set).unwrap_err();
            let flag = format!("--vary {}", vary[vary.len() - 1]);
            assert!(error.contains(expected) && error.starts_with(&flag), "{vary:?}: {error}");
        }
    }

    #[test]
    fn an_axis_is_numeric_if_every_value_is_a_number() {
        for (text, numbers) in [
            ("n=1,2.5,-3,1e-3,1_000", Some(vec![1.0, 2.5, -3.0, 0.001, 1_000.0])),
            ("n=1,5ms", None),
            ("n=inf", None),
            ("n=nan,1", None),
            ("n=e", None),
            ("n=0x10", None),
        ] {
            assert_eq!(Axis::parse(text).unwrap().numbers(), numbers, "{text}");
        }
    }
}
