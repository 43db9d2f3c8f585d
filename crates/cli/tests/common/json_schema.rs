//! A JSON Schema validator for the keywords that `quorate schema` uses. It panics on any other keyword, so that no constraint is
//! silently ignored.

use crate::common::items;
use regex_lite::Regex;
use serde_json::Value;
use std::cell::RefCell;
use std::collections::BTreeMap;

/// Keywords that do not affect validation.
const ANNOTATIONS: &[&str] = &["$schema", "$defs", "title", "description", "default"];

/// Compiles each pattern once.
fn matches(pattern: &str, text: &str) -> bool {
    thread_local!(static COMPILED: RefCell<BTreeMap<String, Regex>> = RefCell::default());
    COMPILED.with_borrow_mut(|compiled| {
        compiled.entry(pattern.to_string()).or_insert_with(|| Regex::new(pattern).unwrap()).is_match(text)
    })
}

/// Validates `value` against `schema`. References resolve against `root`. Errors start with `path`, the location of `value`.
pub(crate) fn check(root: &Value, schema: &Value, value: &Value, path: &str) -> Result<(), String> {
    let error = |reason: &str| Err(format!("{path}: {reason}: {value}"));
    let keywords = schema.as_object().ok_or_else(|| format!("{path}: the schema is not an object"))?;
    for (keyword, argument) in keywords {
        let is_valid = match keyword.as_str() {
            "$ref" => {
                let pointer = argument.as_str().unwrap().strip_prefix('#').unwrap();
                check(root, root.pointer(pointer).unwrap_or_else(|| panic!("{argument} refers to nothing")), value, path)?;
                true
            }
            "type" => match argument {
                Value::Array(types) => types.iter().any(|type_name| has_type(value, type_name.as_str().unwrap())),
                type_name => has_type(value, type_name.as_str().unwrap()),
            },
            "const" => value == argument,
            "enum" => items(argument).contains(value),
            "minimum" => value.as_f64().is_none_or(|number| number >= argument.as_f64().unwrap()),
            "maximum" => value.as_f64().is_none_or(|number| number <= argument.as_f64().unwrap()),
            "pattern" => value.as_str().is_none_or(|text| matches(argument.as_str().unwrap(), text)),
            "properties" => {
                for (key, subschema) in argument.as_object().unwrap() {
                    if let Some(property) = value.get(key) {
                        check(root, subschema, property, &format!("{path}.{key}"))?;
                    }
                }
                true
            }
            "additionalProperties" => {
                let declared = keywords.get("properties").and_then(Value::as_object);
                for (key, property) in value.as_object().into_iter().flatten() {
                    if declared.is_none_or(|known| !known.contains_key(key)) {
                        match argument {
                            Value::Bool(false) => return error(&format!("the key {key} is not allowed")),
                            subschema => check(root, subschema, property, &format!("{path}.{key}"))?,
                        }
                    }
                }
                true
            }
            "required" => {
                value.as_object().is_none_or(|table| items(argument).iter().all(|key| table.contains_key(key.as_str().unwrap())))
            }
            "minProperties" => value.as_object().is_none_or(|table| table.len() as u64 >= argument.as_u64().unwrap()),
            "maxProperties" => value.as_object().is_none_or(|table| table.len() as u64 <= argument.as_u64().unwrap()),
            "maxItems" => value.as_array().is_none_or(|list| list.len() as u64 <= argument.as_u64().unwrap()),
            "minItems" => value.as_array().is_none_or(|list| list.len() as u64 >= argument.as_u64().unwrap()),
            "items" => {
                for (index, item) in value.as_array().into_iter().flatten().enumerate() {
                    check(root, argument, item, &format!("{path}[{index}]"))?;
                }
                true
            }
            "allOf" => {
                for subschema in items(argument) {
                    check(root, subschema, value, path)?;
                }
                true
            }
            "anyOf" | "oneOf" => {
                let results: Vec<Result<(), String>> =
                    items(argument).iter().map(|subschema| check(root, subschema, value, path)).collect();
                let match_count = results.iter().filter(|result| result.is_ok()).count();
                if match_count == 0 {
                    let reasons: Vec<String> = results.into_iter().filter_map(Result::err).collect();
                    return error(&format!("no alternative of {keyword} matches ({})", reasons.join("; ")));
                }
                keyword == "anyOf" || match_count == 1
            }
            annotation => {
                assert!(ANNOTATIONS.contains(&annotation), "this validator does not support the keyword {annotation:?}");
                true
            }
        };
        if !is_valid {
            return error(&format!("violates {keyword} {argument}"));
        }
    }
    Ok(())
}

fn has_type(value: &Value, type_name: &str) -> bool {
    match type_name {
        "object" => value.is_object(),
        "array" => value.is_array(),
        "string" => value.is_string(),
        "boolean" => value.is_boolean(),
        "number" => value.is_number(),
        "integer" => value.is_u64() || value.is_i64(),
        other => panic!("the type {other} is unknown"),
    }
}
