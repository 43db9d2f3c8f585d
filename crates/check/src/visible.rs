//! Escapes untrusted text for display, so that no character is invisible, moves the cursor, or changes the appearance of its
//! neighbours.

use std::borrow::Cow;

/// Whether a terminal would interpret or hide the character: control characters (which start escape sequences), zero-width
/// characters, bidirectional marks, and noncharacters. All of these are below U+10000.
pub fn is_hidden(character: char) -> bool {
    let is_mark = matches!(character, '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}');
    is_mark || character.is_control() || matches!(character, '\u{feff}' | '\u{fff9}'..='\u{fffb}' | '\u{fffe}' | '\u{ffff}')
}

/// Replaces hidden characters by their codes, such as `\u{1b}`. Keeps line feeds and tabs.
pub fn escape_hidden(text: &str) -> Cow<'_, str> {
    escape(text, |character| is_hidden(character) && !matches!(character, '\n' | '\t'))
}

/// Like [`escape_hidden`], but replaces line breaks and tabs by spaces.
pub fn one_line(text: &str) -> Cow<'_, str> {
    let is_break = |character: char| character.is_whitespace() && is_hidden(character);
    match text.contains(is_break) {
        true => escape_hidden(&text.replace("\r\n", " ").replace(is_break, " ")).into_owned().into(),
        false => escape_hidden(text),
    }
}

/// Like [`one_line`], but also escapes the text for HTML and XML content and attributes.
pub fn escape_markup(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len() + 8);
    for character in one_line(text).chars() {
        match character {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\'' => escaped.push_str("&#39;"),
            _ => escaped.push(character),
        }
    }
    escaped
}

/// Whether a spreadsheet would evaluate the text as a formula. Signed quantities such as `-5ms` and `+3` are not formulas.
pub fn is_formula(text: &str) -> bool {
    let mut characters = text.trim_start().chars();
    match characters.next() {
        Some('=' | '@' | '＝' | '＠') => true,
        Some('+' | '-' | '＋' | '－') => {
            let rest = characters.as_str();
            let is_quantity = rest.starts_with(|first: char| first.is_ascii_digit() || first == '.')
                && rest.chars().all(|character| character.is_alphanumeric() || matches!(character, '.' | '%' | '_'));
            !rest.is_empty() && !is_quantity
        }
        _ => false,
    }
}

/// Quotes the text and replaces hidden characters by their codes.
pub(crate) fn quoted(text: &str) -> String {
    format!("\"{}\"", escape(&text.replace('"', "\\\""), is_hidden))
}

/// Replaces the characters for which `is_escaped` holds by their codes.
fn escape(text: &str, is_escaped: impl Fn(char) -> bool) -> Cow<'_, str> {
    if !text.contains(&is_escaped) {
        return text.into();
    }
    let mut escaped = String::with_capacity(text.len() + 16);
    for character in text.chars() {
        match is_escaped(character) {
            true => escaped.extend(character.escape_unicode()),
            false => escaped.push(character),
        }
    }
    escaped.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hidden_characters_are_replaced_by_their_codes() {
        for (text, shown, line) in [
            ("plain, größer, 日本語", "plain, größer, 日本語", "plain, größer, 日本語"),
            ("\u{1b}[31mred", r"\u{1b}[31mred", r"\u{1b}[31mred"),
            ("\u{9b}31m\u{7f}", r"\u{9b}31m\u{7f}", r"\u{9b}31m\u{7f}"),
            ("\u{202e}txt.exe", r"\u{202e}txt.exe", r"\u{202e}txt.exe"),
            ("a\r\nb\nc\td", "a\\u{d}\nb\nc\td", "a b c d"),
            ("a\u{2028}b\u{85}c", r"a\u{2028}b\u{85}c", "a b c"),
        ] {
            assert_eq!((&*escape_hidden(text), &*one_line(text)), (shown, line));
        }
        assert_eq!(quoted("a\n\"b\""), r#""a\u{a}\"b\"""#);
        assert_eq!(escape_markup("</a>\n\"&'\u{202e}"), r"&lt;/a&gt; &quot;&amp;&#39;\u{202e}");
    }
}
