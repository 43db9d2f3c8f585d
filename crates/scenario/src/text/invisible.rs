//! Names the invisible characters that come with text copied from web pages and word processors, and that break TOML and JSON.

/// Returns the error message for such a character, or `None` for any other.
pub(super) fn invisible_character_message(character: char) -> Option<String> {
    let (name, advice) = match character {
        '\u{a0}' | '\u{2007}' | '\u{202f}' => ("a no-break space", "replace it with a plain space"),
        '\u{85}' | '\u{2028}' | '\u{2029}' => ("a Unicode line separator", "replace it with a plain line break"),
        '\u{feff}' => ("a byte order mark", "remove it"),
        '\u{ad}' => ("a soft hyphen", "remove it"),
        '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' => ("an invisible character", "remove it"),
        _ if character.is_whitespace() && !character.is_ascii() => ("a typographic space", "replace it with a plain space"),
        _ => return None,
    };
    Some(format!("{name} (U+{:04X}) is not allowed here; {advice}", u32::from(character)))
}
