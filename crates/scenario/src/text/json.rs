//! Parses JSON, the alternative syntax for generated scenarios, into the same syntax tree as TOML.
//!
//! We use `jsonc-parser` because it records the position of every key and value and limits the nesting depth. [`STRICT_JSON`]
//! disables each of its extensions by name, so a new extension breaks the build. Two extensions cannot be disabled, so
//! [`first_invalid_character`] rejects them. A test checks that the parser accepts the same inputs as `serde_json`.

use super::error::{ParseResult, Problem};
use super::invisible::invisible_character_message;
use super::tree::{Content, DEPTH_MAX, Entry, Position, SyntaxNode};
use crate::units::quoted;
use jsonc_parser::ast::{Object, ObjectPropName, Value};
use jsonc_parser::common::{Range, Ranged};
use jsonc_parser::errors::{ParseError, ParseErrorKind};
use jsonc_parser::{CollectOptions, ParseOptions, parse_to_ast};
use quorate_engine::collections::ChunkSet;

/// Some programs write a byte order mark at the start of a file. The parser skips it.
const BYTE_ORDER_MARK: char = '\u{feff}';

const NO_NULL: &str = "null is not allowed; remove the key";

/// Detects JSON by its opening brace, with which a TOML document can never start. Comments before the brace are skipped, so that
/// the error for them speaks of JSON.
pub(super) fn is_json(text: &str) -> bool {
    let mut rest = text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text).trim_start();
    while let Some((_, end)) = [("//", "\n"), ("#", "\n"), ("/*", "*/")].into_iter().find(|(start, _)| rest.starts_with(start)) {
        rest = rest.split_once(end).map_or("", |(_, after)| after.trim_start());
    }
    rest.starts_with('{')
}

/// Parses a document for which [`is_json`] returned true.
pub(super) fn parse_document(text: &str) -> ParseResult<SyntaxNode> {
    let without_mark = text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text);
    let builder = TreeBuilder { text: without_mark, offset: text.len() - without_mark.len() };
    let parsed = parse_to_ast(without_mark, &CollectOptions::default(), &STRICT_JSON);
    // Report only the earliest error, because later errors may be caused by it.
    match (parsed, first_invalid_character(without_mark)) {
        (Err(error), Some((invalid_offset, _))) if error_position(&error) < invalid_offset => Err(builder.syntax_problem(&error)),
        (_, Some((invalid_offset, character))) => Err(builder.invalid_character_problem(invalid_offset, character)),
        (Err(error), None) => Err(builder.syntax_problem(&error)),
        (Ok(parsed), None) => match parsed.value {
            Some(Value::Object(object)) => builder.build_table(&object, 0),
            _ => Err(Problem::without_position("invalid JSON: expected an object")),
        },
    }
}

/// The tree that the text of a value would give. Its positions are counted from `offset`, and only have that text's order.
pub(super) fn tree_of(value: serde_json::Value, offset: &mut usize) -> ParseResult<SyntaxNode> {
    use serde_json::Value::*;
    let start = std::mem::replace(offset, *offset + 1);
    let content = match value {
        Null => return Err(Problem::without_position(NO_NULL)),
        Bool(flag) => Content::Boolean(flag),
        Number(number) if number.is_f64() => Content::Float(number.as_f64().unwrap_or(f64::NAN)),
        Number(number) => Content::Integer(number.as_i128()),
        String(text) => Content::Text(text),
        Array(items) => Content::List(items.into_iter().map(|item| tree_of(item, offset)).collect::<Result<_, _>>()?),
        Object(object) => {
            let mut entries = Vec::with_capacity(object.len());
            for (key, value) in object {
                *offset += 1;
                entries.push(Entry { key, key_position: Position::File(*offset - 1..*offset), node: tree_of(value, offset)? });
            }
            Content::Table(entries)
        }
    };
    Ok(SyntaxNode { content, position: Position::File(start..*offset) })
}

/// Returns the offset used to decide which error came first. A missing closing bracket counts as the last error.
fn error_position(error: &ParseError) -> usize {
    match error.kind() {
        ParseErrorKind::UnterminatedObject | ParseErrorKind::UnterminatedArray => usize::MAX,
        _ => error.range().start,
    }
}

/// Standard JSON without extensions.
const STRICT_JSON: ParseOptions = ParseOptions {
    allow_comments: false,
    allow_loose_object_property_names: false,
    allow_trailing_commas: false,
    allow_missing_commas: false,
    allow_single_quoted_strings: false,
    allow_hexadecimal_numbers: false,
    allow_unary_plus_numbers: false,
    allow_bare_decimal_point_numbers: false,
    allow_non_finite_numbers: false,
    allow_extended_string_escapes: false,
};

/// Returns the byte offset and value of the first character that JSON forbids: a control character inside a string, or anything
/// but printable ASCII and whitespace outside a string. The result is meaningful only if no syntax error precedes it.
fn first_invalid_character(text: &str) -> Option<(usize, char)> {
    let (mut in_string, mut escaped) = (false, false);
    for (offset, character) in text.char_indices() {
        match character {
            _ if escaped => escaped = false,
            '\\' if in_string => escaped = true,
            '"' => in_string = !in_string,
            _ if in_string && character >= ' ' => {}
            ' '..='~' | '\t' | '\n' | '\r' if !in_string => {}
            _ => return Some((offset, character)),
        }
    }
    None
}

/// Converts the AST of `jsonc-parser` to [`SyntaxNode`]s.
struct TreeBuilder<'a> {
    text: &'a str,
    /// Byte offset of `text` in the file; non-zero after a byte order mark.
    offset: usize,
}

impl TreeBuilder<'_> {
    fn position(&self, range: Range) -> Position {
        Position::File(self.offset + range.start..self.offset + range.end)
    }

    fn problem(&self, range: Range, message: impl Into<String>) -> Box<Problem> {
        self.position(range).problem("", message).with_label("here")
    }

    /// Converts a syntax error of `jsonc-parser` to a problem.
    fn syntax_problem(&self, error: &ParseError) -> Box<Problem> {
        let Range { start, end } = error.range();
        // The parser may report an empty range. Highlight the next character instead, or the last character at the end of the
        // text.
        let last_char_start = self.text.char_indices().next_back().map_or(0, |(offset, _)| offset);
        let start = start.min(last_char_start);
        let char_length = self.text.get(start..).and_then(|rest| rest.chars().next()).map_or(0, char::len_utf8);
        // If the range spans several lines, highlight only its first character.
        let has_several_lines = self.text.get(start..end).is_some_and(|highlighted| highlighted.contains('\n'));
        let range = Range {
            start,
            end: if has_several_lines { start + char_length } else { end.max(start + char_length).min(self.text.len()) },
        };
        if matches!(error.kind(), ParseErrorKind::NestingDepthExceeded) {
            return self.depth_problem(range);
        }
        if self.text.get(start..).is_some_and(|rest| rest.starts_with('#')) {
            return self.problem(range, "invalid JSON: comments are not allowed");
        }
        let message = error.kind().to_string();
        let mut letters = message.chars();
        let first_letter = letters.next().map(|letter| letter.to_ascii_lowercase());
        self.problem(range, format!("invalid JSON: {}{}", first_letter.unwrap_or(' '), letters.as_str()))
    }

    fn invalid_character_problem(&self, offset: usize, character: char) -> Box<Problem> {
        let range = Range { start: offset, end: offset + character.len_utf8() };
        let escaped = character.escape_unicode();
        let message = match character {
            ' '.. => match invisible_character_message(character) {
                Some(message) => format!("invalid JSON: {message}"),
                None => format!("invalid JSON: the character {escaped} is not allowed here"),
            },
            '\n' => "invalid JSON: a string cannot span lines; add the missing quote, or write \\n for a line break".to_string(),
            _ => format!("invalid JSON: a string contains a control character; write \\u{:04x}", u32::from(character)),
        };
        self.problem(range, message)
    }

    fn depth_problem(&self, range: Range) -> Box<Problem> {
        self.problem(range, format!("more than {DEPTH_MAX} nested levels"))
    }

    fn build_node(&self, value: &Value<'_>, depth: usize) -> ParseResult<SyntaxNode> {
        let range = value.range();
        if depth > DEPTH_MAX {
            return Err(self.depth_problem(range));
        }
        let content = match value {
            Value::StringLit(text) => Content::Text(text.value.to_string()),
            Value::NumberLit(number) => parse_number(number.value),
            Value::BooleanLit(flag) => Content::Boolean(flag.value),
            Value::Array(array) => {
                Content::List(array.elements.iter().map(|item| self.build_node(item, depth + 1)).collect::<Result<_, _>>()?)
            }
            Value::Object(object) => return self.build_table(object, depth),
            Value::NullKeyword(_) => return Err(self.problem(range, NO_NULL)),
        };
        Ok(SyntaxNode { content, position: self.position(range) })
    }

    fn build_table(&self, object: &Object<'_>, depth: usize) -> ParseResult<SyntaxNode> {
        let mut keys = ChunkSet::new();
        let mut entries = Vec::with_capacity(object.properties.len());
        for property in &object.properties {
            let key = match &property.name {
                ObjectPropName::String(name) => name.value.as_ref(),
                ObjectPropName::Word(name) => name.value,
            };
            let range = property.name.range();
            if !keys.insert(key) {
                let problem = self.position(range).problem(key, format!("duplicate key {}; remove one", quoted(key)));
                return Err(problem.with_label("duplicate"));
            }
            let node = self.build_node(&property.value, depth + 1)?;
            entries.push(Entry { key: key.to_string(), key_position: self.position(range), node });
        }
        Ok(SyntaxNode { content: Content::Table(entries), position: self.position(object.range) })
    }
}

/// A number with a decimal point or an exponent is a float, even if its value is an integer.
fn parse_number(digits: &str) -> Content {
    if digits.contains(['.', 'e', 'E']) {
        Content::Float(digits.parse().unwrap_or(f64::NAN))
    } else {
        Content::Integer(digits.parse().ok())
    }
}

#[cfg(test)]
mod tests {
    use super::{BYTE_ORDER_MARK, Content, Entry, Position, SyntaxNode, is_json, parse_document, tree_of};
    use quorate_effort::effort;
    use serde_json::Value;

    #[rustfmt::skip]
    const FRAGMENTS: &[&str] = &[
        "\"", "\\", "\\u", "\\ud800", "\\udc00", "\\ud83d\\ude00", "{", "}", "[", "]", ",", ":", "-", "+", "0", "01", "1.", "1e",
        "1e+5", ".5", "null", "true", "nul", "/*", "//", "'", "\t", "\n", "\r", "\u{1}", "\u{b}", "\u{feff}", "\u{a0}", "\u{2028}",
        "é", "NaN", "Infinity", "0x1", "\\x41", "\\/", "\\b", " ", "\u{7f}", "--1",
    ];

    /// Applies up to three random mutations to `base`. `state` is the state of the random generator.
    fn mutate(base: &str, state: &mut u64) -> String {
        let mut draw = |bound: usize| {
            *state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (*state >> 33) as usize % bound
        };
        let mut text: Vec<char> = base.chars().collect();
        for _ in 0..1 + draw(3) {
            let position = draw(text.len() + 1);
            let end = (position + draw(2)).min(text.len());
            let part = if draw(3) == 0 { "" } else { FRAGMENTS[draw(FRAGMENTS.len())] };
            text.splice(position..end, part.chars());
        }
        text.into_iter().collect()
    }

    /// The only intended differences are duplicate keys and `null`, which our parser rejects.
    #[test]
    fn accepts_the_same_texts_as_serde_json() {
        let mut state = 1;
        let (mut accepted, mut rejected) = (0, 0);
        for base in ["{\"a\": \"x\", \"b\": [1, 2.5, -3e2], \"c\": {\"d\": true}}", "{\"a\":[0,\"\\u00e9\\n\"]}", "{}"] {
            for _ in 0..effort(1_500, 30_000) {
                let text = mutate(base, &mut state);
                if !is_json(&text) {
                    continue;
                }
                let our_result = parse_document(&text);
                let serde_result = serde_json::from_str::<Value>(text.trim_start_matches(BYTE_ORDER_MARK));
                match (&our_result, &serde_result) {
                    (Ok(node), Ok(value)) => {
                        assert!(is_equal(node, value), "{text}: {node:?} is not {value}");
                        assert!(is_equal(&tree_of(value.clone(), &mut 0).unwrap(), value), "{text}");
                        accepted += 1;
                    }
                    (Err(problem), Ok(_)) => {
                        let is_expected = problem.message.contains("duplicate") || problem.message.contains("null");
                        assert!(is_expected, "{text:?} is JSON: {}", problem.message);
                    }
                    (Err(problem), Err(_)) => {
                        let span = problem.span.clone().unwrap_or(0..0);
                        assert!(
                            text.get(span.clone()).is_some_and(|highlighted| !highlighted.is_empty()),
                            "{text:?}: {span:?} {}",
                            problem.message
                        );
                        rejected += 1;
                    }
                    // Large numbers are valid JSON, but `serde_json` rejects them.
                    (Ok(_), Err(error)) => assert!(error.to_string().contains("out of range"), "{text:?} is not JSON: {error}"),
                }
            }
        }
        assert!(accepted > effort(100, 2_000) && rejected > effort(500, 10_000), "{accepted} accepted, {rejected} rejected");
    }

    /// Compares the two trees. Floats may differ in the last digit, because `serde_json` rounds differently.
    fn is_equal(node: &SyntaxNode, value: &Value) -> bool {
        match (&node.content, value) {
            (Content::Text(text), Value::String(other)) => text == other,
            (Content::Integer(_) | Content::Float(_), Value::Number(other)) => {
                let number = match &node.content {
                    Content::Integer(Some(number)) => *number as f64,
                    Content::Float(number) => *number,
                    _ => f64::NAN,
                };
                other.as_f64().is_some_and(|other| (number - other).abs() <= 1e-15 * number.abs())
            }
            (Content::Boolean(flag), Value::Bool(other)) => flag == other,
            (Content::List(items), Value::Array(others)) => {
                items.len() == others.len() && items.iter().zip(others).all(|(item, other)| is_equal(item, other))
            }
            (Content::Table(entries), Value::Object(others)) => {
                let has_equal_entry = |entry: &Entry| others.get(&entry.key).is_some_and(|other| is_equal(&entry.node, other));
                entries.len() == others.len() && entries.iter().all(has_equal_entry)
            }
            _ => false,
        }
    }

    #[test]
    fn only_texts_that_start_with_a_brace_are_json() {
        for (text, expected) in
            [("{", true), (" \r\n\t{}", true), ("\u{feff}{}", true), ("a = {}", false), ("# {\n", false), ("", false)]
        {
            assert_eq!(is_json(text), expected, "{text:?}");
        }
    }

    #[test]
    fn positions_count_from_the_start_of_the_file() {
        let text = "\u{feff}{\"ä\": [1, \"x\"]}";
        let node = parse_document(text).unwrap();
        let entry = &node.entries()[0];
        let Content::List(items) = &entry.node.content else { panic!() };
        let text_at = |position: &Position| match position {
            Position::File(span) => &text[span.clone()],
            _ => "",
        };
        assert_eq!(
            (text_at(&entry.key_position), text_at(&entry.node.position), text_at(&items[1].position)),
            ("\"ä\"", "[1, \"x\"]", "\"x\"")
        );
        assert_eq!(text_at(&node.position), "{\"ä\": [1, \"x\"]}");
    }
}
