//! The tokenizer for expressions and expectations, and a cursor over its tokens.

use super::{Comparator, ExpressionError, LENGTH_MAX};
use crate::units::{self, quoted};
use std::ops::Range;

#[derive(Clone, Debug)]
pub struct Token<'a> {
    pub(crate) kind: TokenKind,
    pub text: &'a str,
    pub(crate) span: Range<usize>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TokenKind {
    /// A name, which can contain dots and hyphens.
    Name,
    /// A number with its unit: `2s`, `99%`, `400`, `10MB/s`.
    Number,
    /// An operator, a bracket or a comma.
    Symbol,
    End,
}

impl Token<'_> {
    pub fn error(&self, message: impl Into<String>) -> ExpressionError {
        ExpressionError::new(message, self.span.clone())
    }

    /// If the token is a lone `=`, returns an error that suggests `==`.
    pub(crate) fn single_equals_error(&self) -> Option<ExpressionError> {
        (self.text == "=").then(|| self.error("unexpected \"=\"; write == to compare"))
    }

    /// The error if `expected` should stand in the place of this token.
    pub(crate) fn instead_of(&self, expected: &str) -> ExpressionError {
        self.single_equals_error().unwrap_or_else(|| self.error(format!("expected {expected}, found {}", self.describe())))
    }

    fn change_of_depth(&self) -> i32 {
        i32::from(self.text == "(") - i32::from(self.text == ")")
    }

    /// Names the token in error messages.
    pub fn describe(&self) -> String {
        if self.kind == TokenKind::End { "the end".to_string() } else { quoted(self.text) }
    }
}

/// Two-character operators come first, because the tokenizer takes the first match.
const SYMBOLS: [&str; 14] = ["<=", ">=", "==", "<", ">", "(", ")", "+", "-", "*", "/", "^", ",", "="];

/// The most levels of parentheses.
const DEPTH_MAX: i32 = 250;

/// Splits `text` into tokens and appends [`TokenKind::End`]. A hyphen belongs to a name only if the hyphenated name is known: if
/// only `nodes` is known, `nodes-fanout` is a subtraction.
pub(crate) fn tokenize<'a>(text: &'a str, is_known: &dyn Fn(&str) -> bool) -> Result<Vec<Token<'a>>, ExpressionError> {
    tokenize_with(text, is_known, &|_| None)
}

/// Like [`tokenize`], but some names can contain any character. Given the position of a letter, `whole_name` returns the length of
/// such a name, if one starts there.
pub(crate) fn tokenize_with<'a>(
    text: &'a str,
    is_known: &dyn Fn(&str) -> bool,
    whole_name: &dyn Fn(usize) -> Option<usize>,
) -> Result<Vec<Token<'a>>, ExpressionError> {
    if text.len() > LENGTH_MAX {
        let message = format!("the expression has {} characters; write at most {LENGTH_MAX}", text.len());
        return Err(ExpressionError::new(message, 0..text.len()));
    }
    let mut tokens = Vec::new();
    let (mut position, mut depth) = (0, 0);
    while let Some(first_char) = text[position..].chars().next() {
        let rest = &text[position..];
        // Only the arguments of a call can be ranges.
        let before_range = if depth > 0 { rest.split_once("..").map_or(rest, |(before, _)| before) } else { rest };
        let (kind, length) = if first_char.is_whitespace() {
            position += first_char.len_utf8();
            continue;
        } else if first_char.is_ascii_alphabetic() {
            let length = known_prefix_length(&rest[..name_length(before_range)], is_known);
            (TokenKind::Name, length.max(whole_name(position).unwrap_or(0)))
        } else if first_char.is_ascii_digit() {
            (TokenKind::Number, number_length(before_range))
        } else if before_range.is_empty() {
            (TokenKind::Symbol, "..".len())
        } else if let Some(error) = reversed_operator_error(rest, position) {
            return Err(error);
        } else if let Some(symbol) = SYMBOLS.iter().find(|symbol| rest.starts_with(**symbol)) {
            (TokenKind::Symbol, symbol.len())
        } else {
            return Err(unexpected_character_error(first_char, position));
        };
        let token = Token { kind, text: &rest[..length], span: position..position + length };
        depth += token.change_of_depth();
        if depth > DEPTH_MAX {
            return Err(token.error(format!("the expression has more than {DEPTH_MAX} levels of parentheses")));
        }
        tokens.push(token);
        position += length;
    }
    // The end token spans the last character, so that errors have something to point at.
    let last_start = text.char_indices().next_back().map_or(0, |(index, _)| index);
    tokens.push(Token { kind: TokenKind::End, text: "", span: last_start..text.len() });
    Ok(tokens)
}

/// Returns an error if `rest` starts with a reversed operator such as `=<`.
fn reversed_operator_error(rest: &str, position: usize) -> Option<ExpressionError> {
    let (written, correct) = [("=<", "<="), ("=>", ">=")].into_iter().find(|(written, _)| rest.starts_with(written))?;
    Some(ExpressionError::new(format!("unknown operator \"{written}\"; write {correct}"), position..position + 2))
}

/// Builds the error for a character that cannot start a token.
fn unexpected_character_error(character: char, position: usize) -> ExpressionError {
    let hint = match character {
        '≤' => "; write <=",
        '"' | '\'' => "; write names without quotes",
        '≥' => "; write >=",
        '!' | '&' | '|' => "; combine conditions with the words and, or, not",
        _ => "",
    };
    let message = format!("unexpected {}{hint}", quoted(&character.to_string()));
    ExpressionError::new(message, position..position + character.len_utf8())
}

/// Returns the length of the name at the start of `rest`. A hyphen continues the name only if a letter follows.
fn name_length(rest: &str) -> usize {
    let bytes = rest.as_bytes();
    let continues_name = |index: usize| match bytes[index] {
        b'-' => bytes.get(index + 1).is_some_and(u8::is_ascii_alphabetic),
        byte => byte.is_ascii_alphanumeric() || byte == b'_' || byte == b'.',
    };
    (0..bytes.len()).find(|&index| !continues_name(index)).unwrap_or(bytes.len())
}

/// Drops hyphenated parts from the end of `name` until the prefix is a known name, and returns the prefix's length. Returns the
/// full length if no prefix is known.
fn known_prefix_length(name: &str, is_known: &dyn Fn(&str) -> bool) -> usize {
    let mut length = name.len();
    while !is_known(&name[..length]) {
        match name[..length].rfind('-') {
            Some(hyphen) => length = hyphen,
            None => return name.len(),
        }
    }
    length
}

/// Returns the length of the number at the start of `rest`, including its unit and a suffix such as `/s`. The suffix cannot be a
/// division, because parameters may not be named after these time units.
fn number_length(rest: &str) -> usize {
    let continues_number = |c: char| c.is_alphanumeric() || c == '.' || c == '%' || c == 'µ' || c == 'μ';
    let length = rest.find(|c| !continues_number(c)).unwrap_or(rest.len());
    let Some(after_slash) = rest[length..].strip_prefix('/') else { return length };
    let period_length = after_slash.find(|c: char| !(c.is_alphanumeric() || c == '_' || c == '.')).unwrap_or(after_slash.len());
    if units::is_period(&after_slash[..period_length]) { length + 1 + period_length } else { length }
}

/// Iterates over tokens. The cursor never advances past the final [`TokenKind::End`].
#[derive(Clone)]
pub struct Cursor<'t, 'a> {
    tokens: &'t [Token<'a>],
    next_index: usize,
}

impl<'t, 'a> Cursor<'t, 'a> {
    pub(crate) fn new(tokens: &'t [Token<'a>]) -> Cursor<'t, 'a> {
        Cursor { tokens, next_index: 0 }
    }

    pub(crate) fn peek(&self) -> &'t Token<'a> {
        &self.tokens[self.next_index]
    }

    pub(crate) fn position(&self) -> usize {
        self.next_index
    }

    /// Returns the tokens consumed since the cursor was at [`Cursor::position`] `start`.
    pub(crate) fn taken_since(&self, start: usize) -> &'t [Token<'a>] {
        &self.tokens[start..self.next_index]
    }

    /// The source of [`Cursor::taken_since`], with single spaces.
    pub(super) fn text_since(&self, start: usize) -> String {
        let (mut text, mut end) = (String::new(), usize::MAX);
        for token in self.taken_since(start) {
            if token.span.start > end {
                text.push(' ');
            }
            text += token.text;
            end = token.span.end;
        }
        text
    }

    pub(crate) fn span_since(&self, start: usize) -> Range<usize> {
        let first = &self.tokens[start];
        first.span.start..self.taken_since(start).last().unwrap_or(first).span.end
    }

    /// Whether the cursor is on the right side of a comparison.
    pub(crate) fn is_in_bound(&self) -> bool {
        let mut condition = self.taken_since(0).iter().rev().take_while(|token| !["and", "or"].contains(&token.text));
        condition.any(|token| Comparator::from_symbol(token.text).is_some())
    }

    /// With the cursor on the name of a call, returns the tokens from the end of its first argument on.
    pub(crate) fn after_first_argument(&self) -> &'t [Token<'a>] {
        let (rest, mut depth) = (&self.tokens[self.next_index + 1..], 0);
        let end = rest.iter().position(|token| {
            depth += token.change_of_depth();
            depth == 0 || depth == 1 && token.text == ","
        });
        &rest[end.unwrap_or(rest.len())..]
    }

    /// Consumes a word that the tokenizer may have split at its hyphens.
    pub(crate) fn take_word(&mut self) -> (String, Range<usize>) {
        let (start, mut word) = (self.position(), self.take().text.to_string());
        while self.take_if("-").is_some() {
            word = format!("{word}-{}", self.take().text);
        }
        (word, self.span_since(start))
    }

    pub(crate) fn expect_end(&self) -> Result<(), ExpressionError> {
        let next = self.peek();
        let advice = if next.text == "of" {
            r#"only a bound in [expect] compares cases, as in cheaper = "messages.total of CASE < OTHER"; see docs/comparisons.md"#
        } else {
            "write one of + - * / between two values"
        };
        let unexpected = || next.error(format!("unexpected {}; {advice}", next.describe()));
        if next.kind == TokenKind::End { Ok(()) } else { Err(next.single_equals_error().unwrap_or_else(unexpected)) }
    }

    /// Returns the token after the next one without consuming either.
    pub(crate) fn peek_second(&self) -> &'t Token<'a> {
        &self.tokens[(self.next_index + 1).min(self.tokens.len() - 1)]
    }

    pub(crate) fn take(&mut self) -> &'t Token<'a> {
        let token = self.peek();
        self.next_index = (self.next_index + 1).min(self.tokens.len() - 1);
        token
    }

    /// Consumes the next token only if its text equals `text`.
    pub(crate) fn take_if(&mut self, text: &str) -> Option<&'t Token<'a>> {
        let token = self.peek();
        (token.kind != TokenKind::End && token.text == text).then(|| self.take())
    }

    /// Consumes the next token, or fails if its text differs from `text`.
    pub(crate) fn expect(&mut self, text: &str) -> Result<&'t Token<'a>, ExpressionError> {
        let next = self.peek();
        self.take_if(text).ok_or_else(|| next.error(format!("expected \"{text}\", found {}", next.describe())))
    }
}
