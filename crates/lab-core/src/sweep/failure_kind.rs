//! Evidence is text, so only its words can tell two violations of one check apart. No word has a meaning here: texts are of one
//! kind if they differ only in their values.

use super::checks::Pattern;

/// Words that belong to the number before them, as in `1.5 s`, `3 and 4` or `2 more`.
const AFTER_NUMBERS: [&str; 12] = ["ns", "us", "µs", "ms", "s", "min", "h", "and", "or", "more", "other", "others"];

impl Pattern {
    /// Returns the words of the first line, without numbers, times, the names of nodes and plural endings. Lists of such values
    /// vanish whatever their length. `node_names` has the names that the scenario has chosen; all others contain a digit.
    pub(crate) fn of(message: &str, node_names: &[String]) -> Pattern {
        let is_in_name = |letter: char| letter.is_alphanumeric() || matches!(letter, '-' | '_' | '.');
        let words = message.lines().next().unwrap_or_default().split(|letter| !is_in_name(letter));
        let (mut kind, mut follows_value) = (String::new(), false);
        for word in words.map(|word| word.trim_matches(['-', '.'])).filter(|word| !word.is_empty()) {
            let is_value = word.contains(|letter: char| letter.is_ascii_digit()) || node_names.iter().any(|name| name == word);
            follows_value = is_value || follows_value && AFTER_NUMBERS.contains(&word);
            if !follows_value {
                kind += word.strip_suffix('s').unwrap_or(word);
                kind.push(' ');
            }
        }
        Pattern(kind)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_numbers_times_and_names_may_differ() {
        let names = ["ann".to_string(), "db-east".to_string()];
        for (one, other, is_same) in [
            ("at 1.5s on n2: n2 removes entry 32 (1 more)", "at 800ms on n11: n11 removes entry 7", true),
            ("n0 and n1 lack [1, 2, 3] after 1.5 s", "n2 lacks [-4] after 20 ms", true),
            ("ann's server lost 1 write.", "db-east's server lost 2 writes.", true),
            ("the server has ended\n  | out of memory", "the server has ended\n  | bye", true),
            ("n0 was killed by SIGSEGV", "n0 was killed by SIGABRT", false),
            ("ann read 3", "anna read 3", false),
            ("n0 has 3", "n0 lacks 3", false),
        ] {
            assert_eq!(Pattern::of(one, &names) == Pattern::of(other, &names), is_same, "{one:?}, {other:?}");
        }
    }
}
