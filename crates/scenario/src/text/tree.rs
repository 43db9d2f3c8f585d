//! Defines the syntax tree of a scenario, which records the position of every value, and builds the tree from TOML. JSON files
//! and overrides produce the same kind of tree.

use super::error::{Origin, ParseResult, Problem};
use super::invisible::invisible_character_message;
use crate::units::quoted;
use std::ops::Range;
use toml::Spanned;
use toml::de::{DeString, DeTable, DeValue};

/// A value and its position.
#[derive(Clone, Debug)]
pub struct SyntaxNode {
    pub content: Content,
    pub position: Position,
}

pub(crate) static EMPTY_TABLE: SyntaxNode = SyntaxNode { content: Content::Table(Vec::new()), position: Position::File(0..0) };

/// A value as written, before validation.
#[derive(Clone, Debug)]
pub enum Content {
    Text(String),
    /// An integer, or `None` if it overflows `i128`.
    Integer(Option<i128>),
    Float(f64),
    Boolean(bool),
    /// A TOML date or time. No scenario key accepts this type.
    Date(String),
    List(Vec<SyntaxNode>),
    Table(Vec<Entry>),
}

/// A key with its value. Keys are unique within a table.
#[derive(Clone, Debug)]
pub struct Entry {
    pub(crate) key: String,
    pub(crate) key_position: Position,
    pub(crate) node: SyntaxNode,
}

/// Where a value was written.
#[derive(Clone, Debug)]
pub enum Position {
    /// Byte range in the file.
    File(Range<usize>),
    /// An override on the command line, as typed.
    Override(String),
    /// Nowhere: the migration of an old file has filled it in.
    Migration,
}

impl Position {
    /// Creates a problem that points at this position.
    pub(crate) fn problem(&self, path: &str, message: impl Into<String>) -> Box<Problem> {
        let (span, origin) = match self {
            Position::File(span) => (Some(span.clone()), Origin::File),
            Position::Override(flag) => (None, Origin::Flag(flag.clone())),
            Position::Migration => (None, Origin::File),
        };
        Box::new(Problem { span, origin, path: path.to_string(), ..*Problem::without_position(message) })
    }
}

impl SyntaxNode {
    /// Returns the entries of a table, or an empty slice for any other value.
    pub(crate) fn entries(&self) -> &[Entry] {
        match &self.content {
            Content::Table(entries) => entries,
            _ => &[],
        }
    }

    /// Returns `None` if the key is absent or this value is not a table.
    pub(crate) fn get(&self, key: &str) -> Option<&SyntaxNode> {
        self.entries().iter().find(|entry| entry.key == key).map(|entry| &entry.node)
    }

    pub(crate) fn get_mut(&mut self, key: &str) -> Option<&mut SyntaxNode> {
        self.entries_mut()?.iter_mut().find(|entry| entry.key == key).map(|entry| &mut entry.node)
    }

    /// Returns `None` unless this value is a table.
    pub(crate) fn entries_mut(&mut self) -> Option<&mut Vec<Entry>> {
        match &mut self.content {
            Content::Table(entries) => Some(entries),
            _ => None,
        }
    }

    /// Whether the table was written explicitly rather than implied by a dotted key. The span of an implied table does not cover
    /// its keys.
    pub fn is_explicit_table(&self) -> bool {
        let Position::File(table) = &self.position else { return true };
        let is_inside_table_span = |entry: &Entry| matches!(&entry.key_position, Position::File(key) if key.end <= table.end);
        self.entries().iter().all(is_inside_table_span)
    }

    /// Whether a string within this value contains `name` as a whole word.
    pub fn mentions(&self, name: &str) -> bool {
        match &self.content {
            Content::Text(text) => text.match_indices(name).any(|(start, _)| {
                let is_in_word = |character: char| character.is_ascii_alphanumeric() || character == '_';
                !text[..start].ends_with(is_in_word) && !text[start + name.len()..].starts_with(is_in_word)
            }),
            Content::List(items) => items.iter().any(|item| item.mentions(name)),
            _ => self.entries().iter().any(|entry| entry.node.mentions(name)),
        }
    }

    /// Names the type of the value for error messages.
    pub(crate) fn kind(&self) -> &'static str {
        match self.content {
            Content::Text(_) => "text",
            Content::Integer(_) => "a whole number",
            Content::Float(_) => "a number",
            Content::Boolean(_) => "true or false",
            Content::Date(_) => "a date or time",
            Content::List(_) => "a list",
            Content::Table(_) => "a table",
        }
    }
}

/// Maximum nesting depth of tables and lists. Real scenarios need only 6 levels.
pub(super) const DEPTH_MAX: usize = 32;

pub fn parse_document(text: &str) -> ParseResult<SyntaxNode> {
    let table = DeTable::parse(text).map_err(|error| syntax_problem(text, &error))?;
    let entries = FILE_BUILDER.build_entries(table.get_ref(), 0)?;
    Ok(SyntaxNode { content: Content::Table(entries), position: Position::File(table.span()) })
}

/// Parses `text`, the value part of the override `override_text`. The outer error means that the value is not valid TOML.
pub(crate) fn parse_value(text: &str, override_text: &str) -> Result<ParseResult<SyntaxNode>, toml::de::Error> {
    let value = DeValue::parse(text)?;
    Ok(TreeBuilder { override_text: Some(override_text) }.build_node(&value, 0))
}

/// Converts a TOML syntax error to a problem, and suggests a correction for common mistakes.
fn syntax_problem(text: &str, error: &toml::de::Error) -> Box<Problem> {
    let span = error.span().unwrap_or(text.len()..text.len());
    let excerpt = text.get(span.clone()).unwrap_or_default();
    if error.message() == "duplicate key" {
        let problem = Position::File(span.clone()).problem(excerpt, format!("duplicate key \"{excerpt}\"; remove one"));
        return problem.with_label("duplicate");
    }
    if let Some((span, message)) = foreign_syntax(text, span.start) {
        return Position::File(span).problem("", format!("invalid TOML: {message}")).with_label("here");
    }
    let is_unquoted_text = error.message().starts_with("string values must be quoted") && !excerpt.trim().is_empty();
    let message = match corrected_decimal(text, span.start) {
        Some((written, corrected)) => format!("invalid number {written}; write {corrected}"),
        None if is_unquoted_text => {
            let without_quotes = excerpt.trim_matches(['\u{201c}', '\u{201d}', '\u{201e}', '\u{2018}', '\u{2019}']);
            format!("text needs quotes; write {}", quoted(without_quotes))
        }
        None => format!("invalid TOML: {}", error.message()),
    };
    Position::File(span).problem("", message).with_label("here")
}

/// Searches the line that contains `offset` for a cause that the parser's message would hide: an invisible character, a line end
/// of CR alone, or a comment of another language.
fn foreign_syntax(text: &str, offset: usize) -> Option<(Range<usize>, String)> {
    let line_start = text.get(..offset)?.rfind('\n').map_or(0, |newline| newline + 1);
    let line = text[line_start..].lines().next()?;
    let (mut quote, mut is_escaped, mut is_comment) = (None, false, false);
    for (index, character) in line.char_indices() {
        let start = line_start + index;
        let message = match character {
            '\r' => Some("this line ends in CR alone; save the file with LF or CRLF line ends".to_string()),
            _ if is_comment || std::mem::take(&mut is_escaped) => None,
            _ if quote.is_some() => {
                is_escaped = character == '\\' && quote == Some('"');
                quote = quote.filter(|quote| *quote != character);
                None
            }
            '"' | '\'' | '#' => {
                (quote, is_comment) = (Some(character), character == '#');
                None
            }
            '/' if line[index..].starts_with("//") && line[..index].chars().next_back().is_none_or(char::is_whitespace) => {
                Some("comments start with #, not with //".to_string())
            }
            '\u{feff}' if start == 0 => None,
            _ => invisible_character_message(character),
        };
        if let Some(message) = message {
            return Some((start..start + character.len_utf8(), message));
        }
    }
    None
}

/// Detects a malformed decimal such as `0,01` or `.01` on the line that contains `offset`. Returns the value as written and its
/// corrected form.
fn corrected_decimal(text: &str, offset: usize) -> Option<(&str, String)> {
    let line_start = text.get(..offset)?.rfind('\n').map_or(0, |newline| newline + 1);
    let (_, value) = text[line_start..].lines().next()?.split_once('=')?;
    let value = value.split('#').next()?.trim();
    let (whole, fraction) = value.split_once([',', '.'])?;
    let is_digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    let is_decimal = is_digits(whole) && is_digits(fraction) && !fraction.is_empty();
    is_decimal.then(|| (value, format!("{}.{fraction}", if whole.is_empty() { "0" } else { whole })))
}

/// Converts the values of the `toml` crate to [`SyntaxNode`]s.
struct TreeBuilder<'a> {
    /// The override being parsed, or `None` when parsing the file.
    override_text: Option<&'a str>,
}

const FILE_BUILDER: TreeBuilder<'static> = TreeBuilder { override_text: None };

impl TreeBuilder<'_> {
    fn position(&self, span: Range<usize>) -> Position {
        match self.override_text {
            Some(flag) => Position::Override(flag.to_string()),
            None => Position::File(span),
        }
    }

    fn build_node(&self, value: &Spanned<DeValue<'_>>, depth: usize) -> ParseResult<SyntaxNode> {
        let position = self.position(value.span());
        if depth > DEPTH_MAX {
            return Err(position.problem("", format!("more than {DEPTH_MAX} nested levels")));
        }
        let content = match value.get_ref() {
            DeValue::String(text) => Content::Text(text.to_string()),
            DeValue::Integer(number) => Content::Integer(i128::from_str_radix(number.as_str(), number.radix()).ok()),
            DeValue::Float(number) => Content::Float(number.as_str().parse().unwrap_or(f64::NAN)),
            DeValue::Boolean(flag) => Content::Boolean(*flag),
            DeValue::Datetime(date) => Content::Date(date.to_string()),
            DeValue::Array(items) => {
                Content::List(items.iter().map(|item| self.build_node(item, depth + 1)).collect::<Result<_, _>>()?)
            }
            DeValue::Table(table) => Content::Table(self.build_entries(table, depth)?),
        };
        Ok(SyntaxNode { content, position })
    }

    fn build_entries(&self, table: &DeTable<'_>, depth: usize) -> ParseResult<Vec<Entry>> {
        let build_entry = |(key, value): (&Spanned<DeString<'_>>, &Spanned<DeValue<'_>>)| {
            let node = self.build_node(value, depth + 1)?;
            Ok(Entry { key: key.get_ref().to_string(), key_position: self.position(key.span()), node })
        };
        table.iter().map(build_entry).collect()
    }
}
