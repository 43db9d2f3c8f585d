//! Reads and edits a scenario in its JSON form, by paths such as `faults[0].for`.

use serde_json::{Map, Value};

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    Key(String),
    Index(usize),
}

/// Splits the key of an override. The parser of scenarios has already validated it.
pub fn parse_path(key: &str) -> Vec<Step> {
    let step = |part: &str| match part.strip_suffix(']').and_then(|digits| digits.parse().ok()) {
        Some(index) => Step::Index(index),
        None => Step::Key(part.to_string()),
    };
    key.trim().split(['.', '[']).map(step).collect()
}

pub fn format_path(path: &[Step]) -> String {
    let part = |step: &Step| match step {
        Step::Key(key) => format!(".{key}"),
        Step::Index(index) => format!("[{index}]"),
    };
    path.iter().map(part).collect::<String>().trim_start_matches('.').to_string()
}

pub fn get<'a>(document: &'a Value, path: &[Step]) -> Option<&'a Value> {
    path.iter().try_fold(document, |value, step| match step {
        Step::Key(key) => value.get(key),
        Step::Index(index) => value.get(index),
    })
}

/// Returns the value at `path`, and creates missing tables on the way. Returns `None` if the document has another shape.
pub fn entry<'a>(document: &'a mut Value, path: &[Step]) -> Option<&'a mut Value> {
    path.iter().try_fold(document, |value, step| match step {
        Step::Key(key) => Some(value.as_object_mut()?.entry(key).or_insert_with(|| Map::new().into())),
        Step::Index(index) => value.get_mut(index),
    })
}

/// Removes the key at `path`, if it exists.
pub fn remove(document: &mut Value, path: &[Step]) {
    if let (Some((Step::Key(key), parent)), Some(_)) = (path.split_last(), get(document, path))
        && let Some(Value::Object(table)) = entry(document, parent)
    {
        table.shift_remove(key);
    }
}

/// Adapts a path to the document. A scenario may write a list with one entry as a plain table, and the other way round.
pub fn adapt_path(document: &Value, path: &[Step]) -> Vec<Step> {
    let mut adapted = Vec::new();
    for step in path {
        match (get(document, &adapted), step) {
            (Some(Value::Object(_)), Step::Index(0)) => continue,
            (Some(Value::Array(items)), Step::Key(_)) if items.len() == 1 => adapted.push(Step::Index(0)),
            _ => {}
        }
        adapted.push(step.clone());
    }
    adapted
}
