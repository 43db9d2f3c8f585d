//! Turns text and numbers into LaTeX that pdfLaTeX accepts with any font encoding and no package, and estimates their width.

use crate::value::MARK;
use quorate_scenario::escape::is_hidden;

/// The letters beyond ASCII that LaTeX can compose in its default font encoding.
const COMPOSED_LETTERS: &str = "ÀÁÂÃÄÅÆÇÈÉÊËÌÍÎÏÑÒÓÔÕÖØÙÚÛÜÝßàáâãäåæçèéêëìíîïñòóôõöøùúûüýÿ\
    ĀāĂăĆćČčĎďĒēĖėĚěĞğĪīİıĽľŁłŃńŇňŌōŐőŒœŘřŚśŞşŠšŢţŤťŪūŮůŰűŹźŻżŽž";

#[rustfmt::skip]
const SYMBOLS: [(char, &str); 40] = [
    ('\\', r"\textbackslash{}"), ('~', r"\textasciitilde{}"), ('^', r"\textasciicircum{}"), ('|', r"\textbar{}"),
    ('<', "$<$"), ('>', "$>$"), ('`', "{`}"), ('\u{a0}', "~"), ('§', r"\S{}"), ('£', r"\pounds{}"), ('€', r"\texteuro{}"),
    ('–', "--"), ('—', "---"), ('‘', "{`}"), ('’', "'"), ('“', "{``}"), ('”', "''"), ('…', r"\dots{}"), ('−', "$-$"),
    ('×', r"$\times$"), ('·', r"$\cdot$"), ('±', r"$\pm$"), ('≤', r"$\leq$"), ('≥', r"$\geq$"), ('≠', r"$\neq$"),
    ('≈', r"$\approx$"), ('∞', r"$\infty$"), ('→', r"$\rightarrow$"), ('←', r"$\leftarrow$"), ('√', r"$\surd$"),
    ('°', r"$^\circ$"), ('†', r"$\dagger$"), ('²', "$^2$"), ('³', "$^3$"), ('µ', r"$\mu$"), ('Δ', r"$\Delta$"),
    ('Θ', r"$\Theta$"), ('Σ', r"$\Sigma$"), ('Ω', r"$\Omega$"), ('‡', r"$\ddagger$"),
];

/// The names of the letters from α to ω. LaTeX has no command for omicron.
const GREEK_LETTERS: &str = "alpha beta gamma delta epsilon zeta eta theta iota kappa lambda mu nu xi mathit{o} pi rho varsigma sigma tau upsilon phi chi psi omega";

/// LaTeX code with an estimate of its width.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Text {
    pub(super) code: String,
    /// In em, on one line.
    pub(super) width: f64,
    /// The width of the widest piece that cannot be broken.
    pub(super) word_width: f64,
}

impl Text {
    /// Escapes any text. A character that LaTeX lacks becomes its code point, such as `[U+4E2D]`.
    pub fn plain(text: &str) -> Text {
        let text = text.split_ascii_whitespace().collect::<Vec<_>>().join(" ").replace(" %", "\u{a0}%");
        let text = text.replace(" <= ", " ≤ ").replace(" >= ", " ≥ ");
        let characters: Vec<char> = text.chars().collect();
        let (mut escaped, mut word_width) = (Text::default(), 0.0);
        for (index, &character) in characters.iter().enumerate() {
            let (previous, next) = (index.checked_sub(1).map(|index| characters[index]), characters.get(index + 1));
            let (code, width) = match character {
                '"' if opens_quote(&characters, index) => escape('“', previous),
                '\'' if previous.is_none_or(|previous| " ([{=,".contains(previous)) => escape('‘', previous),
                _ => escape(character, previous),
            };
            escaped.code += &code;
            escaped.width += width;
            word_width += width;
            escaped.word_width = escaped.word_width.max(word_width);
            // Identifiers such as `protocol.raft.election-min` may break at their separators, and any word before it gets too wide.
            let is_separator =
                matches!(character, '.' | '_' | '/' | '(') && word_width > 4.0 && next.is_some_and(|next| next.is_alphabetic());
            let is_separator = is_separator || (character == ',' && word_width > 4.0 && next == Some(&'"'));
            if character == ' ' {
                word_width = 0.0;
            } else if is_separator || (word_width > 11.0 && next.is_some_and(|next| *next != ' ')) {
                escaped.code += r"\allowbreak{}";
                word_width = 0.0;
            }
        }
        escaped
    }

    /// Typesets a number with an optional unit, such as `-1.5e-3`, `20us` or `97.4%`, before an optional remark in
    /// parentheses. Any other text is only escaped.
    pub fn quantity(text: &str) -> Text {
        if let Some((value, remark)) = text.split_once(" (") {
            return Text::quantity(value).then(&Text::plain(&format!("\u{a0}({remark}")));
        }
        if let Some(value) = text.strip_suffix(MARK) {
            return Text::quantity(value).then(&Text::plain(MARK));
        }
        if let Some(value) = text.strip_prefix("> ") {
            return Text::plain(">\u{a0}").then(&Text::quantity(value));
        }
        let (sign, rest) = text.strip_prefix('-').map_or(("", text), |rest| ("−", rest));
        if rest == "infinite" {
            return Text::plain(&format!("{sign}∞"));
        }
        let (digits, rest) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit() && !".,".contains(c)).unwrap_or(rest.len()));
        let after_e = rest.strip_prefix('e').unwrap_or_default();
        let exponent_end = after_e.find(|c: char| !c.is_ascii_digit() && c != '-').unwrap_or(after_e.len());
        let exponent = after_e[..exponent_end].parse::<i32>().ok();
        let unit = match if exponent.is_some() { &after_e[exponent_end..] } else { rest }.trim_start() {
            "us" => "µs",
            "m" => "min",
            unit => unit,
        };
        let is_unit = unit.chars().count() <= 7 && unit.chars().all(|c| c.is_alphabetic() || "%/".contains(c));
        if !digits.starts_with(|first: char| first.is_ascii_digit()) || !is_unit {
            return Text::plain(text);
        }
        let mut number = Text::plain(&format!("{sign}{digits}"));
        if let Some(exponent) = exponent {
            number = number.then(&Text::math(&format!(r"{{}}\times 10^{{{exponent}}}"), 3.6));
        }
        let space = if unit.is_empty() || unit.starts_with('/') { Text::default() } else { Text::code(r"\,", 0.17) };
        number.then(&space).then(&Text::plain(unit))
    }

    /// Typesets an interval from the texts of its ends. An infinite end is `None`.
    pub fn interval(low: Option<String>, high: Option<String>) -> Text {
        let low = low.map_or_else(|| Text::plain("(−∞"), |low| Text::plain("[").then(&Text::quantity(&low)));
        let high = high.map_or_else(|| Text::plain("∞)"), |high| Text::quantity(&high).then(&Text::plain("]")));
        low.then(&Text::code(r",\,", 0.45)).then(&high)
    }

    /// A formula, which the caller must have made safe.
    pub fn math(code: &str, width: f64) -> Text {
        Text::code(&format!("${code}$"), width)
    }

    fn code(code: &str, width: f64) -> Text {
        Text { code: code.to_string(), width, word_width: width }
    }

    /// Appends a text, with no line break in between.
    pub fn then(self, other: &Text) -> Text {
        let width = self.width + other.width;
        Text { code: self.code + &other.code, width, word_width: width.min(self.word_width + other.word_width) }
    }

    pub fn width_max(texts: &[Text]) -> f64 {
        texts.iter().map(|text| text.width).fold(0.0, f64::max)
    }

    /// Pads the text on the right, so that whatever precedes it in a column is aligned.
    pub fn padded_to(&self, width: f64) -> Text {
        if width == 0.0 { self.clone() } else { Text::code(&format!(r"\makebox[{width:.2}em][l]{{{}}}", self.code), width) }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.code.is_empty()
    }
}

/// Whether the straight quote at `index` is the first of a pair. A last one without a partner opens only at the start of a word.
fn opens_quote(characters: &[char], index: usize) -> bool {
    let (before, after) = (&characters[..index], &characters[index + 1..]);
    let is_outside = before.iter().filter(|character| **character == '"').count() % 2 == 0;
    is_outside && (after.contains(&'"') || before.last().is_none_or(|previous| " ([=".contains(*previous)))
}

/// Returns the code of a character, and its width in em. The widths are at least those of Computer Modern and Times.
fn escape(character: char, previous: Option<char>) -> (String, f64) {
    if let Some((_, code)) = SYMBOLS.iter().find(|(symbol, _)| *symbol == character) {
        let width = match character {
            '\u{a0}' => 0.34,
            '†' | '‡' => 0.47,
            '∞' | '—' | '→' | '←' | '…' => 1.2,
            _ => 0.82,
        };
        return (code.to_string(), width);
    }
    let code = match character {
        '#' | '$' | '%' | '&' | '_' | '{' | '}' => format!("\\{character}"),
        '"' => "''".to_string(),
        // After a line break or a rule, these would start an argument.
        '[' | '*' if previous.is_none() => format!("{{{character}}}"),
        // Two of these would form a ligature.
        '-' | ',' if previous == Some(character) => format!("{{}}{character}"),
        ' '..='~' => character.to_string(),
        'α'..='ω' => {
            let name = GREEK_LETTERS.split(' ').nth(character as usize - 'α' as usize).unwrap_or_default();
            format!("$\\{name}$")
        }
        _ if COMPOSED_LETTERS.contains(character) => character.to_string(),
        _ if is_hidden(character) && character.is_whitespace() => " ".to_string(),
        _ => return (format!("{{[}}U+{:04X}]", u32::from(character)), 5.2),
    };
    let width = match character {
        'i' | 'l' | '.' | ',' | ':' | ';' | '\'' | '!' => 0.28,
        ' ' | 'f' | 'j' | '-' | '[' | ']' => 0.34,
        'r' | 's' | 't' | '(' | ')' | 'I' => 0.4,
        'c' | 'e' | 'z' => 0.45,
        '0'..='9' | 'a' | 'g' | 'o' | '/' | '_' | '$' => 0.5,
        'm' | '%' => 0.84,
        'M' | 'W' | 'Æ' | 'Œ' => 1.03,
        'b'..='y' if character != 'w' => 0.56,
        _ => 0.78,
    };
    (code, width)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_open_and_close_in_pairs() {
        for (text, code) in [
            (r#"r=["a","b"]"#, "r=[{``}a'',{``}b'']"),
            (r#"{x:"a ","("}"#, r"\{x:{``}a '',{``}(''\}"),
            (r#"["virginia","oregon"]"#, r"{[}{``}virginia'',\allowbreak{}{``}oregon'']"),
            (r#"a 5" disk"#, "a 5'' disk"),
            (r#"r=['a','b'], a node's disk"#, "r=[{`}a',{`}b'], a node's disk"),
        ] {
            assert_eq!(Text::plain(text).code, code);
        }
    }
}
