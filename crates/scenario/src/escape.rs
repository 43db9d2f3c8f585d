//! Escapes user-supplied text for each output format, so that terminals, CI runners, spreadsheets and Markdown renderers display
//! the text instead of interpreting it.

use quorate_check::visible::is_formula;
pub use quorate_check::visible::{escape_hidden, is_hidden, one_line};
use std::borrow::Cow;

/// Quotes a word for the shell. Control and other invisible characters are escaped with `$'…'` syntax.
pub fn shell_quoted(word: &str) -> String {
    let is_shell_safe = |character: char| character.is_ascii_alphanumeric() || "-_./=,:+@%".contains(character);
    if word.contains(is_hidden) {
        let escape_character = |character: char| match character {
            '\'' | '\\' => format!("\\{character}"),
            hidden if is_hidden(hidden) => hidden.to_string().bytes().map(|byte| format!("\\x{byte:02x}")).collect(),
            shown => shown.to_string(),
        };
        format!("$'{}'", word.chars().map(escape_character).collect::<String>())
    } else if !word.is_empty() && word.chars().all(is_shell_safe) {
        word.to_string()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

/// Escapes GitHub Actions workflow commands in log output: `::name::` at the start of a line (after optional spaces), and
/// `##[name]` anywhere.
pub fn log(text: &str) -> Cow<'_, str> {
    if !text.contains("::") && !text.contains("##[") {
        return text.into();
    }
    let escape_line = |line: &str| {
        let content = line.trim_start();
        let (indent, content) = (&line[..line.len() - content.len()], content.replace("##[", "##\\["));
        let prefix = if content.starts_with("::") { "\\" } else { "" };
        format!("{indent}{prefix}{content}")
    };
    text.split_inclusive('\n').map(escape_line).collect::<String>().into()
}

/// Escapes hidden characters and `##[` in a JSON document. Both can only occur inside strings, so the parsed values do not
/// change.
pub fn json(document: &str) -> Cow<'_, str> {
    let needs_escape = |character: char| is_hidden(character) && !matches!(character, '\n' | '\t' | '\r');
    if !document.contains(needs_escape) && !document.contains("##[") {
        return document.into();
    }
    let mut text = String::with_capacity(document.len() + 16);
    for character in document.replace("##[", "##\\u005b").chars() {
        if needs_escape(character) { text += &format!("\\u{:04X}", u32::from(character)) } else { text.push(character) }
    }
    text.into()
}

/// Formats text as a single-line CSV cell (RFC 4180). Text that looks like a formula is prefixed with `'`, which makes
/// spreadsheets treat it as plain text.
pub fn csv(text: &str) -> String {
    let text = one_line(text);
    let prefix = if is_formula(&text) { "'" } else { "" };
    if text.contains([',', '"']) { format!("\"{prefix}{}\"", text.replace('"', "\"\"")) } else { format!("{prefix}{text}") }
}

/// Escapes markup, HTML and line breaks, so that the text can appear in a line of Markdown or in a table cell.
pub fn markdown(text: &str) -> String {
    let text = one_line(text);
    let mut escaped = String::with_capacity(text.len());
    if text.starts_with(['#', '>']) {
        escaped.push('\\');
    }
    let mut previous = ' ';
    let mut characters = text.chars().peekable();
    while let Some(character) = characters.next() {
        let next = characters.peek().copied().unwrap_or(' ');
        let is_markup = match character {
            '|' | '<' | '`' | '[' | '\\' => true,
            // Markdown would decode an HTML entity such as `&lt;`.
            '&' => next == '#' || next.is_ascii_alphabetic(),
            // Emphasis can only begin before a word, so `2 * 3`, `n*(n - 1)` and `two_words` need no backslash.
            '*' | '~' => !next.is_whitespace() && (!next.is_ascii_punctuation() || !previous.is_alphanumeric()),
            '_' => !next.is_whitespace() && !previous.is_alphanumeric(),
            _ => false,
        };
        if is_markup {
            escaped.push('\\');
        }
        escaped.push(character);
        previous = character;
    }
    escaped
}

/// Wraps text in an inline code span that is safe within a Markdown table cell.
pub fn markdown_code(text: &str) -> String {
    let text = one_line(text).replace('|', "\\|");
    let longest_backtick_run = text.split(|character| character != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest_backtick_run + 1);
    // Without padding, a leading or trailing backtick would merge with the fence.
    let padding = if text.starts_with('`') || text.ends_with('`') { " " } else { "" };
    format!("{fence}{padding}{text}{padding}{fence}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(escape: impl Fn(&str) -> String, cases: &[(&str, &str)]) {
        for (text, expected) in cases {
            assert_eq!(escape(text), *expected, "{text:?}");
        }
    }

    #[test]
    fn logs_contain_no_workflow_commands() {
        check(
            |text| log(text).into_owned(),
            &[
                ("a::b ::c\n  d\n", "a::b ::c\n  d\n"),
                ("::error::x\n  ::set-env name=a::b", "\\::error::x\n  \\::set-env name=a::b"),
                ("x ##[error]y", "x ##\\[error]y"),
            ],
        );
    }

    #[test]
    fn escaping_json_preserves_values() {
        let document = serde_json::json!({ "a": "\u{202e}\u{9b}##[error]\n\u{1b}\u{7f}", "b": [1, "größer"] });
        for printed in [document.to_string(), format!("{document:#}")] {
            let text = json(&printed);
            assert!(!text.contains("##[") && !text.contains(|character| character != '\n' && is_hidden(character)), "{text}");
            assert_eq!(serde_json::from_str::<serde_json::Value>(&text).unwrap(), document);
        }
    }

    #[test]
    fn csv_cells_are_not_formulas() {
        check(
            csv,
            &[
                ("plain", "plain"),
                ("a, \"b\"", "\"a, \"\"b\"\"\""),
                ("=1+1", "'=1+1"),
                ("\t=1+1", "' =1+1"),
                ("=HYPERLINK(\"x\",\"y\")", "\"'=HYPERLINK(\"\"x\"\",\"\"y\"\")\""),
                ("@SUM(A1)", "'@SUM(A1)"),
                ("-A1", "'-A1"),
                ("-1+1", "'-1+1"),
                ("-5ms", "-5ms"),
                ("-0.5", "-0.5"),
                ("-", "-"),
                ("two\nlines", "two lines"),
            ],
        );
    }

    #[test]
    fn markdown_is_escaped() {
        check(
            markdown,
            &[
                ("a | b\n<b>c</b>", "a \\| b \\<b>c\\</b>"),
                ("![x](http://y) *z* _z_ `z`", "!\\[x](http://y) \\*z* \\_z_ \\`z\\`"),
                ("# no heading", "\\# no heading"),
                ("**z** ~~z~~", "\\*\\*z** \\~\\~z~~"),
                ("2 * 3 < 7, n*(n - 1), two_words, R&D &lt;", "2 * 3 \\< 7, n*(n - 1), two_words, R\\&D \\&lt;"),
            ],
        );
        check(markdown_code, &[("a < 5", "`a < 5`"), ("a | `b`", "`` a \\| `b` ``"), ("`", "`` ` ``")]);
    }
}
