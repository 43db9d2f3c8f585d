//! The tokenizer for expressions and expectations, and a cursor over its tokens.

use super::ExpressionError;
use crate::units::{self, quoted};
use std::ops::Range;

#[derive(Clone, Debug)]
pub(crate) struct Token<'a> {
    pub(crate) kind: TokenKind,
    pub(crate) text: &'a str,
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
    pub(crate) fn error(&self, message: impl Into<String>) -> ExpressionError {
        ExpressionError::new(message, self.span.clone())
    }

    /// If the token is a lone `=`, returns an error that suggests `==`.
    pub(crate) fn single_equals_error(&self) -> Option<ExpressionError> {
        (self.text == "=").then(|| self.error("unexpected \"=\"; write == to compare"))
    }

    /// Names the token in error messages.
    pub(crate) fn describe(&self) -> String {
        if self.kind == TokenKind::End { "the end".to_string() } else { quoted(self.text) }
    }
}

/// Two-character operators come first, because the tokenizer takes the first match.
const SYMBOLS: [&str; 13] = ["<=", ">=", "==", "<", ">", "(", ")", "+", "-", "*", "/", ",", "="];

/// Splits `text` into tokens and appends [`TokenKind::End`]. A hyphen belongs to a name only if the hyphenated name is known: if
/// only `nodes` is known, `nodes-fanout` is a subtraction.
pub(crate) fn tokenize<'a>(text: &'a str, is_known: &dyn Fn(&str) -> bool) -> Result<Vec<Token<'a>>, ExpressionError> {
    let mut tokens = Vec::new();
    let mut position = 0;
    while let Some(first_char) = text[position..].chars().next() {
        let rest = &text[position..];
        let (kind, length) = if first_char.is_whitespace() {
            position += first_char.len_utf8();
            continue;
        } else if first_char.is_ascii_alphabetic() {
            (
                TokenKind::Name,
                known_call_length(rest, is_known).unwrap_or(known_prefix_length(&rest[..name_length(rest)], is_known)),
            )
        } else if first_char.is_ascii_digit() {
            (TokenKind::Number, number_length(rest))
        } else if let Some(error) = reversed_operator_error(rest, position) {
            return Err(error);
        } else if let Some(symbol) = SYMBOLS.iter().find(|symbol| rest.starts_with(**symbol)) {
            (TokenKind::Symbol, symbol.len())
        } else {
            return Err(unexpected_character_error(first_char, position));
        };
        tokens.push(Token { kind, text: &rest[..length], span: position..position + length });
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
        '≥' => "; write >=",
        '^' => "; write a power as a product, such as n*n",
        '!' | '&' | '|' => "; write each comparison as its own expectation",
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

/// Returns the length of `NAME(NAME)` at the start of `rest`, if that is a known name as a whole, as the metrics of a program are.
fn known_call_length(rest: &str, is_known: &dyn Fn(&str) -> bool) -> Option<usize> {
    let argument = rest[name_length(rest)..].strip_prefix('(').filter(|argument| argument.starts_with(char::is_alphabetic))?;
    let length = rest.len() - argument[name_length(argument)..].strip_prefix(')')?.len();
    is_known(&rest[..length]).then_some(length)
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
pub(crate) struct Cursor<'t, 'a> {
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
