//! Shortens the evidence of a violation, so that long values give way first and no bracket stays open.

use std::ops::Range;

/// A value in brackets keeps at least this many characters.
const VALUE_CHARS_MIN: usize = 24;

/// Shortens a line to about `chars_max` characters: first its values in brackets, and then, outside of any, its end.
pub fn abridge(line: &str, chars_max: usize) -> String {
    let original: Vec<char> = line.chars().collect();
    let mut text = original.clone();
    let mut value_chars_max = chars_max;
    while text.len() > chars_max && value_chars_max >= VALUE_CHARS_MIN {
        text = with_short_values(&original, value_chars_max);
        value_chars_max -= value_chars_max.div_ceil(8);
    }
    if text.len() <= chars_max {
        return text.into_iter().collect();
    }
    let values = outer_values(&text);
    let is_gap = |index: &usize| text[*index] == ' ' && !values.iter().any(|value| value.contains(index));
    match (1..=chars_max).rev().find(is_gap) {
        Some(gap) => with_ellipsis(&text[..gap]),
        None => cut_value(&text, chars_max),
    }
}

fn closer_of(opener: char) -> Option<char> {
    [('(', ')'), ('[', ']'), ('{', '}')].into_iter().find_map(|(open, close)| (open == opener).then_some(close))
}

/// Updates the stack of the brackets that are still to be closed.
fn follow_brackets(closers: &mut Vec<char>, next: char) {
    if closers.last() == Some(&next) {
        closers.pop();
    } else {
        closers.extend(closer_of(next));
    }
}

/// The outermost pairs of brackets, with their content.
fn outer_values(text: &[char]) -> Vec<Range<usize>> {
    let (mut values, mut closers, mut start) = (Vec::new(), Vec::new(), 0);
    for (index, next) in text.iter().enumerate() {
        let was_outside = closers.is_empty();
        follow_brackets(&mut closers, *next);
        if was_outside {
            start = index;
        } else if closers.is_empty() {
            values.push(start..index + 1);
        }
    }
    values
}

fn with_short_values(text: &[char], value_chars_max: usize) -> Vec<char> {
    let mut shortened = text.to_vec();
    for value in outer_values(text).into_iter().rev().filter(|value| value.len() > value_chars_max) {
        shortened.splice(value.clone(), cut_value(&text[value], value_chars_max).chars());
    }
    shortened
}

/// Keeps the items that begin a value, and closes its brackets.
fn cut_value(value: &[char], chars_max: usize) -> String {
    let start = &value[..chars_max];
    let last = |separator: char| start.iter().rposition(|next| *next == separator);
    let kept = &start[..last(',').or_else(|| last(' ')).unwrap_or(chars_max)];
    let mut closers = Vec::new();
    kept.iter().for_each(|next| follow_brackets(&mut closers, *next));
    with_ellipsis(kept).chars().chain(closers.into_iter().rev()).collect()
}

fn with_ellipsis(text: &[char]) -> String {
    format!("{} …", String::from_iter(text).trim_end_matches([',', ' ']))
}

#[cfg(test)]
mod tests {
    use super::abridge;

    #[test]
    fn values_give_way_before_the_sentence_does() {
        let list = "[10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25]";
        for (line, chars_max, expected) in [
            ("one, two, three", 9, "one, two …"),
            ("one, two", 9, "one, two"),
            ("ééééé", 3, "ééé …"),
            ("it is late (54 more)", 15, "it is late …"),
            (&format!("n1 has {list}, but needs 26"), 50, "n1 has [10, 11, 12, 13, 14, 15 …], but needs 26"),
            (&format!("Log {{ term: 1, entries: {list} }}"), 44, "Log { term: 1, entries: [10, 11, 12, 13 …]}"),
            ("a smile :( and more words", 16, "a smile :( and …"),
        ] {
            assert_eq!(abridge(line, chars_max), expected);
        }
    }
}
