//! Explains the names of types that occur in help texts, such as `SET` in `{ from = SET, to = SET }`.

use quorate_scenario::text::schema::types::{self, Type};

/// Returns `(name, explanation)` for each type mentioned in `takes`, omitting self-explanatory types.
pub fn explain_types(takes: &str) -> Vec<(&'static str, &'static str)> {
    let mut rest = takes.to_string();
    let mut explanations = Vec::new();
    for Type { text: name, explanation, .. } in types::ALL.iter().filter(|listed| !listed.explanation.is_empty()) {
        let is_whole_word = |position: usize| {
            let is_word_char = |c: Option<char>| c.is_some_and(|c| c.is_alphanumeric() || c == '-');
            let (before, after) = (&rest[..position], &rest[position + name.len()..]);
            // In an example, a word followed by `=` is a key rather than a type.
            !is_word_char(before.chars().next_back()) && !is_word_char(after.chars().next()) && !after.starts_with(" =")
        };
        let is_quoted = |position: usize| rest[..position].matches('"').count() % 2 == 1;
        if rest.match_indices(name).any(|(at, _)| is_whole_word(at) && !is_quoted(at)) {
            rest = rest.replace(name, "");
            explanations.push((*name, *explanation));
        }
    }
    explanations
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn explain_types_skips_literals() {
        let names = |takes| explain_types(takes).into_iter().map(|(name, _)| name).collect::<Vec<_>>();
        assert_eq!(names("{ groups = [SET, SET] } or { from = SET, to = SET }"), ["SET"]);
        assert_eq!(names("duration, negative allowed"), ["duration, negative allowed"]);
        assert_eq!(names("{ by = \"2ms\", latency = LATENCY }"), ["LATENCY"]);
        assert_eq!(names("\"duration\" or \"converged\""), Vec::<&str>::new());
    }
}
