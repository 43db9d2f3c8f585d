//! Parses `Debug` text into a tree. Any text is accepted, because traces cut long texts and protocols may format values their own
//! way. Brackets nested deeper than [`DEPTH_MAX`] are read as words.

use quorate_engine::wire::fields::{DEPTH_MAX, Field, Value};

pub(super) fn parse(text: &str) -> Value<'_> {
    Parser { rest: text }.value(0)
}

/// Parses the word or group at the start of `text`. Also returns the text after it.
pub(super) fn first_term(text: &str) -> (Value<'_>, &str) {
    let mut parser = Parser { rest: text };
    (parser.term(0), parser.rest)
}

/// Whether `word` is the name of a type or variant whose fields begin in `after`.
pub(super) fn starts_named_group(word: &str, after: &str) -> bool {
    word.starts_with(char::is_uppercase) && (after.starts_with('(') || after.starts_with(" { "))
}

struct Parser<'a> {
    rest: &'a str,
}

impl<'a> Parser<'a> {
    /// Parses terms up to the next separator or closing bracket.
    fn value(&mut self, depth: usize) -> Value<'a> {
        let mut terms = Vec::new();
        loop {
            self.rest = self.rest.trim_start_matches(' ');
            if self.rest.is_empty() || self.rest.starts_with([',', ':', ')', ']', '}']) {
                return if terms.len() == 1 { terms.remove(0) } else { Value::Sequence(terms) };
            }
            terms.push(self.term(depth));
        }
    }

    /// Consumes at least one character, unless the text has ended.
    fn term(&mut self, depth: usize) -> Value<'a> {
        if depth < DEPTH_MAX && self.rest.starts_with(['(', '[', '{']) {
            return self.group("", depth);
        }
        let mut is_escaped = false;
        let quote = self.rest.chars().next().filter(|first| ['"', '\''].contains(first));
        let end = self.rest.char_indices().skip(1).find_map(|(index, letter)| {
            let was_escaped = is_escaped;
            is_escaped = letter == '\\' && !was_escaped;
            match quote {
                Some(quote) => (letter == quote && !was_escaped).then_some(index + 1),
                None => " ,:()[]{}".contains(letter).then_some(index),
            }
        });
        let (word, after) = self.rest.split_at(end.unwrap_or(self.rest.len()));
        self.rest = after;
        if depth < DEPTH_MAX && starts_named_group(word, after) {
            self.rest = after.trim_start_matches(' ');
            return self.group(word, depth);
        }
        Value::Word(word.into())
    }

    fn group(&mut self, name: &'a str, depth: usize) -> Value<'a> {
        let open = self.next_character().unwrap_or('(');
        let (mut fields, mut key) = (Vec::new(), None);
        loop {
            let value = self.value(depth + 1);
            let separator = self.next_character();
            if separator == Some(':') {
                key = Some(value);
                continue;
            }
            if !matches!(&value, Value::Sequence(terms) if terms.is_empty()) {
                fields.push(Field { key: key.take(), value });
            }
            if separator != Some(',') {
                return Value::Group { name, open, fields };
            }
        }
    }

    fn next_character(&mut self) -> Option<char> {
        let character = self.rest.chars().next()?;
        self.rest = &self.rest[character.len_utf8()..];
        Some(character)
    }
}
