//! The differences between shells that matter for a suggested command.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Syntax {
    Posix,
    /// PowerShell and cmd, which the environment does not distinguish.
    Windows,
}

impl Syntax {
    pub(super) fn current() -> Syntax {
        Syntax::detect(cfg!(windows), |name| std::env::var_os(name).is_some())
    }

    /// Git Bash, MSYS2 and Cygwin set one of these variables.
    fn detect(is_windows: bool, is_set: impl Fn(&str) -> bool) -> Syntax {
        if !is_windows || is_set("SHELL") || is_set("MSYSTEM") { Syntax::Posix } else { Syntax::Windows }
    }

    /// PowerShell and cmd have no continuation in common, so their commands stay on one line.
    pub(super) fn continuation(self, indent: usize) -> String {
        match self {
            Syntax::Posix => format!(" \\\n{:indent$}", ""),
            Syntax::Windows => " ".to_string(),
        }
    }

    /// Windows PowerShell 5 lacks `&&`.
    pub(super) fn separator(self) -> &'static str {
        match self {
            Syntax::Posix => " && ",
            Syntax::Windows => "\n  ",
        }
    }
}

/// Quotes a word for PowerShell. The result also suits cmd, unless the word needs an escape.
pub(super) fn windows_quoted(word: &str, is_hidden: fn(char) -> bool) -> String {
    let is_plain = |character: char| character.is_ascii_alphanumeric() || r"-_./\=:+%".contains(character);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_string();
    }
    let escape = |character: char| match character {
        // PowerShell also ends a string at a typographic quote.
        '"' | '$' | '`' | '“' | '”' | '„' => format!("`{character}"),
        hidden if is_hidden(hidden) => format!("`u{{{:x}}}", u32::from(hidden)),
        shown => shown.to_string(),
    };
    let escaped: String = word.chars().map(escape).collect();
    format!("\"{}\"", escaped.replace("##[", "##`["))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_posix_shells_get_backslashes_and_ampersands() {
        let (posix, windows) = ("a && b \\\n  c", "a\n  b c");
        for (is_windows, variable, expected) in
            [(false, "", posix), (true, "SHELL", posix), (true, "MSYSTEM", posix), (true, "", windows)]
        {
            let syntax = Syntax::detect(is_windows, |name| name == variable);
            assert_eq!(format!("a{}b{}c", syntax.separator(), syntax.continuation(2)), expected);
        }
    }

    #[test]
    fn windows_gets_double_quotes() {
        for (word, expected) in [
            (r"C:\tools\mine.exe", r"C:\tools\mine.exe"),
            ("", r#""""#),
            ("nodes=3,5", r#""nodes=3,5""#),
            ("it's <= 1", r#""it's <= 1""#),
            (r#"a="$b`""#, r#""a=`"`$b```"""#),
            ("a\n##[b]", r#""a`u{a}##`[b]""#),
        ] {
            assert_eq!(windows_quoted(word, char::is_control), expected);
        }
    }
}
