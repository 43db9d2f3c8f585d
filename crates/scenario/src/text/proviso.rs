//! Parses the proviso of an expectation.
//!
//! ```text
//! expectation = CLAIM [ "if" clause { "and" clause } ]
//! clause      = CONDITION | "unchanged" [ "except" KEYS ] [ "but" KEYS "changed" ]
//! ```

use super::schema::SCENARIO;
use super::schema::help::child_keys;
use crate::expect::{Proviso, Unchanged};
use crate::plan::Plan;
use crate::suggest::did_you_mean;
use crate::units::quoted;

const UNCHANGED: &str = "unchanged";

/// Returns the claim and its proviso, or `None` if the text has no `if`.
pub(crate) fn split_proviso(text: &str) -> Option<(&str, Result<Proviso, String>)> {
    match split_at_word(text, "if")[..] {
        [claim, proviso] => Some((claim.trim_end(), parse_proviso(proviso))),
        _ => None,
    }
}

/// Splits the text where the word stands alone and outside parentheses.
fn split_at_word<'t>(text: &'t str, word: &str) -> Vec<&'t str> {
    let (mut parts, mut start, mut end, mut depth) = (Vec::new(), 0, 0, 0usize);
    for piece in text.split_inclusive(char::is_whitespace) {
        if depth == 0 && piece.trim_end() == word {
            parts.push(&text[start..end]);
            start = end + piece.len();
        }
        end += piece.len();
        depth = (depth + piece.matches('(').count()).saturating_sub(piece.matches(')').count());
    }
    parts.push(&text[start..]);
    parts
}

fn parse_proviso(text: &str) -> Result<Proviso, String> {
    // `and` binds tighter than `or`, so alternatives are one condition.
    let has_alternatives = split_at_word(text, "or").len() > 1;
    let clauses = if has_alternatives { vec![text] } else { split_at_word(text, "and") };
    let mut proviso = Proviso::default();
    for clause in clauses.into_iter().map(str::trim) {
        let words: Vec<&str> = clause.split(|c: char| c.is_whitespace() || c == ',').filter(|word| !word.is_empty()).collect();
        match &words[..] {
            [] => return Err("a condition is missing; write one such as \"if nodes <= 256\" or \"if unchanged\"".to_string()),
            [UNCHANGED, rest @ ..] if !has_alternatives && proviso.unchanged.is_none() => {
                proviso.unchanged = Some(parse_unchanged(rest)?);
            }
            _ if words.iter().any(|word| word.trim_matches(['(', ')']) == UNCHANGED) => {
                return Err("write \"unchanged\" once, and join it to the other conditions with \"and\"".to_string());
            }
            _ => proviso.conditions.push(clause.to_string()),
        }
    }
    Ok(proviso)
}

fn parse_unchanged(words: &[&str]) -> Result<Unchanged, String> {
    let (exceptions, changes) = words.split_at(words.iter().position(|word| *word == "but").unwrap_or(words.len()));
    let to_strings = |keys: &[&str]| keys.iter().map(ToString::to_string).collect();
    let except = match exceptions {
        [] => Vec::new(),
        ["except", keys @ ..] if !keys.is_empty() => to_strings(keys),
        _ => return Err("write \"unchanged\", or name the keys that may change: \"unchanged except nodes, network\"".to_string()),
    };
    let changed = match changes {
        [] => Vec::new(),
        [_, keys @ .., "changed"] if !keys.is_empty() => to_strings(keys),
        _ => return Err("write \"except\" before the keys that may change".to_string()),
    };
    Ok(Unchanged { except, changed })
}

/// Fails unless a key after `except` is a parameter, an option, or a key of scenarios.
pub(super) fn check_exception(exception: &str, plan: &Plan) -> Result<(), String> {
    if exception.contains('[') {
        return Err(format!("{} has an index; without it, the key stands for all entries", quoted(exception)));
    }
    let parameters = || plan.parameters.iter().map(|(name, _)| name.as_str());
    let options = || plan.protocol.options.iter().filter_map(|field| field.name.split('.').next());
    let (path, mut keys): (Vec<&str>, _) = (exception.split('.').collect(), SCENARIO);
    for (index, part) in path.iter().enumerate() {
        let mut names: Vec<&str> = keys.iter().map(|key| key.name).collect();
        match path[..index] {
            [] => names.extend(parameters().chain(options())),
            ["parameters"] => names.extend(parameters()),
            ["protocol", name] if name == plan.protocol.name => names.extend(options()),
            _ => {}
        }
        if !names.is_empty() && !names.contains(part) {
            return Err(format!("{} is no key, option or parameter{}", quoted(exception), did_you_mean(part, names)));
        }
        keys = keys.iter().find(|key| key.name == *part).map_or(&[], child_keys);
    }
    Ok(())
}
