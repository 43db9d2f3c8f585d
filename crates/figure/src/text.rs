//! Measures text without fonts, by the character widths of Helvetica. Arial, Liberation Sans and Nimbus Sans have the same
//! widths.

use crate::wrap::measured_lines;
use quorate_check::visible::is_hidden;

/// The fonts for which the widths are exact, followed by a generic fallback.
pub(crate) const FONT_FAMILY: &str = "Helvetica, Arial, Liberation Sans, sans-serif";

/// The widths of the ASCII characters from space to tilde, in thousandths of the font size.
#[rustfmt::skip]
const CHARACTER_WIDTHS: [u16; 95] = [
    278, 278, 355, 556, 556, 889, 667, 191, 333, 333, 389, 584, 278, 333, 278, 278,
    556, 556, 556, 556, 556, 556, 556, 556, 556, 556, 278, 278, 584, 584, 584, 556,
    1015, 667, 667, 722, 722, 667, 611, 778, 722, 278, 500, 667, 556, 833, 722, 778,
    667, 778, 722, 667, 611, 722, 667, 944, 667, 667, 611, 278, 278, 278, 469, 556,
    333, 556, 556, 500, 556, 556, 278, 556, 556, 222, 222, 500, 222, 833, 556, 556,
    556, 556, 333, 500, 278, 556, 500, 722, 500, 500, 500, 334, 260, 334, 584,
];

/// The width of a character in thousandths of the font size.
fn character_width(character: char) -> i64 {
    match character {
        ' '..='~' => i64::from(CHARACTER_WIDTHS[character as usize - 0x20]),
        '\u{a0}' => 278,
        '\u{300}'..='\u{36f}' => 0,
        // An estimate for the letters of other alphabets, which are rarely wider.
        '\u{80}'..='\u{10ff}' => 650,
        // Chinese and Japanese characters are square.
        _ => 1_000,
    }
}

/// The width of a text, in the same unit as `size`, plus a 4 % safety margin.
pub(crate) fn width(text: &str, size: i32) -> i32 {
    (scaled_width(text, size) / WIDTH_SCALE) as i32
}

const WIDTH_SCALE: i64 = 100_000;

/// [`width`] times [`WIDTH_SCALE`], before rounding.
fn scaled_width(text: &str, size: i32) -> i64 {
    text.chars().map(character_width).sum::<i64>() * i64::from(size) * 104
}

/// Breaks a text at spaces into at most `lines_max` lines of at most `width_max`. Ends in an ellipsis if the text is cut.
pub(crate) fn wrap(text: &str, size: i32, width_max: i32, lines_max: usize) -> Vec<String> {
    // Use a no-break space, so that a number and its per cent sign stay on one line.
    let text = text.replace(" %", "\u{a0}%");
    let words = text.split(' ').filter(|word| !word.is_empty());
    // The largest width that `width` rounds down to `width_max`.
    let line_width = (i64::from(width_max) + 1) * WIDTH_SCALE - 1;
    let mut lines = measured_lines(words, &[line_width as f64], |word| scaled_width(word, size) as f64);
    if lines.len() > lines_max {
        lines.truncate(lines_max);
        let last = lines.last_mut().expect("`lines_max` must be at least 1");
        last.push('…');
    }
    lines.into_iter().map(|line| shorten(&line.replace('\u{a0}', " "), size, width_max)).collect()
}

/// Truncates a text to at most `width_max`, and marks the truncation with an ellipsis.
pub(crate) fn shorten(text: &str, size: i32, width_max: i32) -> String {
    if width(text, size) <= width_max {
        return text.to_string();
    }
    let mut kept = text.trim_end_matches('…').to_string();
    while !kept.is_empty() && width(&format!("{kept}…"), size) > width_max {
        kept.pop();
    }
    format!("{}…", kept.trim_end())
}

/// Replaces hidden characters, such as control characters, by spaces.
pub(crate) fn replace_hidden(text: &str) -> String {
    text.replace(is_hidden, " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_fit_into_the_given_width() {
        let text = "the median time without a leader after a crash, over 2,000 seeds, in averyveryverylongwordthatnoroomcanhold";
        for width_max in [300, 1_000, 4_000] {
            for lines_max in 1..4 {
                let wrapped = wrap(text, 150, width_max, lines_max);
                assert!(wrapped.len() <= lines_max && wrapped.iter().all(|line| width(line, 150) <= width_max), "{wrapped:?}");
            }
        }
        assert_eq!(wrap("a b", 150, 4_000, 1), ["a b"]);
        assert_eq!(replace_hidden("a\u{1}b\u{202e}c"), "a b c");
    }
}
