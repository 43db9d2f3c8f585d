//! A lenient CSV parser for files from spreadsheets and measurement tools. Accepts optional quotes, blank rows and `#` comments.

use crate::units;
use quorate_engine::time::Nanos;
use std::ops::Range;

/// The text of a cell, stripped of surrounding whitespace and quotes, and its byte range in the file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Cell<'a> {
    pub(super) text: &'a str,
    pub(super) span: Range<usize>,
}

/// The byte range of an invalid cell and the error message.
pub(super) type CellError = (Range<usize>, String);

/// Returns the non-empty rows. `separator` picks the separator for each line; `None` splits at whitespace.
///
/// # Errors
/// If a cell contains a spreadsheet error value, such as `#N/A`.
pub(super) fn parse_rows<'a>(text: &'a str, separator: impl Fn(&str) -> Option<char>) -> Result<Vec<Vec<Cell<'a>>>, CellError> {
    let mut rows = Vec::new();
    let mut line_start = 0;
    for line in text.split_inclusive('\n') {
        let content = strip_comment(line).map_err(|error| {
            (line_start + error.start..line_start + error.end, format!("{} {SPREADSHEET_ERROR}", &line[error]))
        })?;
        let row: Vec<Cell<'a>> = match separator(content) {
            Some(separator) => split_cells(content, line_start, separator),
            None => content.split_whitespace().map(|cell| parse_cell(cell, line_start + offset_in(content, cell))).collect(),
        };
        // Excel may write a line such as `sep=;` before the first row.
        let is_separator_line = line_start == 0 && content.starts_with("sep=");
        if row.iter().any(|cell| !cell.text.is_empty()) && !is_separator_line {
            rows.push(row);
        }
        line_start += line.len();
    }
    Ok(rows)
}

/// The units accepted for latencies in files. Minutes and hours are excluded, because `m` is probably a mistake.
pub(super) const CELL_UNITS: [&str; 5] = ["ns", "us", "µs", "ms", "s"];

/// Parses a duration in `unit`, unless the cell states its own unit, as in `0.9 ms`. Truncates to whole nanoseconds. Returns
/// `None` if the cell is not a number.
pub(super) fn parse_duration_in(cell: &str, unit: &str) -> Option<Result<Nanos, String>> {
    let (number, cell_unit) = cell.split_at(cell.trim_end_matches(|c: char| c.is_alphabetic()).len());
    let unit = if cell_unit.is_empty() { unit } else { CELL_UNITS.into_iter().find(|known| *known == cell_unit)? };
    let decimal = expand_exponent(number.trim_end())?;
    let parse = |number: &str| units::parse_duration(&format!("{number}{unit}"));
    let decimals_max = match unit {
        "ns" => 0,
        "us" | "µs" => 3,
        "ms" => 6,
        _ => 9,
    };
    let (whole, fraction) = decimal.split_once('.').unwrap_or((&decimal, ""));
    let truncated = format!("{whole}.{:0<1}", &fraction[..fraction.len().min(decimals_max)]);
    // If the truncated number is 0 or invalid, parse the full number, so that an error message quotes all its digits.
    Some(parse(&truncated).ok().filter(|nanos| *nanos > 0).map_or_else(|| parse(&decimal), Ok))
}

/// Converts scientific notation to a plain decimal: `8.5e-05` becomes `0.000085`.
fn expand_exponent(number: &str) -> Option<String> {
    let (mantissa, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let exponent: i32 = exponent.parse().ok().filter(|exponent| (-30..=30).contains(exponent))?;
    let (sign, unsigned) = mantissa.split_at(usize::from(mantissa.starts_with('-')));
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, "0"));
    if [whole, fraction].iter().any(|part| part.is_empty() || !part.bytes().all(|byte| byte.is_ascii_digit())) {
        return None;
    }
    if exponent == 0 {
        return Some(mantissa.to_string());
    }
    // Pad both sides with 30 zeros, so that the decimal point can shift by any accepted exponent.
    let zeros = "0".repeat(30);
    let digits = format!("{zeros}{whole}{fraction}{zeros}");
    let (whole, fraction) = digits.split_at((30 + whole.len()).checked_add_signed(exponent as isize)?);
    Some(format!("{sign}0{}.{fraction}0", whole.trim_start_matches('0')))
}

/// Strips the comment from a line. Spreadsheet error values such as `#N/A` also start with `#`; if the first `#` starts such a
/// value, returns its byte range as the error.
fn strip_comment(line: &str) -> Result<&str, Range<usize>> {
    let Some(comment_start) = line.find('#') else { return Ok(line) };
    let word = line[comment_start..].split(|c: char| c.is_whitespace() || ",;\"".contains(c)).next().unwrap_or_default();
    let is_error =
        ["#N/A", "#NV"].contains(&word) || (word.len() > 2 && word.ends_with(['!', '?']) && !word.contains(char::is_lowercase));
    if is_error { Err(comment_start..comment_start + word.len()) } else { Ok(&line[..comment_start]) }
}

const SPREADSHEET_ERROR: &str = "is a spreadsheet error; replace it with a value, or remove the row";

/// Splits a line that begins at byte `line_start` of the file. A separator inside quotes does not split.
fn split_cells(content: &str, line_start: usize, separator: char) -> Vec<Cell<'_>> {
    let mut in_quotes = false;
    let cells = content.split(move |c: char| {
        in_quotes ^= c == '"';
        c == separator && !in_quotes
    });
    cells.map(|cell| parse_cell(cell, line_start + offset_in(content, cell))).collect()
}

fn parse_cell(cell: &str, start: usize) -> Cell<'_> {
    let inner = cell.trim();
    let text = inner.strip_prefix('"').and_then(|inner| inner.strip_suffix('"')).unwrap_or(inner).trim();
    let start = start + offset_in(cell, text);
    Cell { text, span: start..start + text.len() }
}

/// Returns the byte offset of `part` within `text`. `part` must be a subslice of `text`.
fn offset_in(text: &str, part: &str) -> usize {
    part.as_ptr() as usize - text.as_ptr() as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cell_texts(text: &str, separator: Option<char>) -> Vec<Vec<&str>> {
        let rows = parse_rows(text, |_| separator).unwrap();
        for cell in rows.iter().flatten() {
            assert_eq!(&text[cell.span.clone()], cell.text);
        }
        rows.into_iter().map(|row| row.into_iter().map(|cell| cell.text).collect()).collect()
    }

    #[test]
    fn quotes_blank_rows_and_comments_are_dropped() {
        let text = "\"eu\", 0.9 ,\r\n,,\r\n\n# a comment\n\"Paulo, Sao\",1 # behind\n";
        assert_eq!(cell_texts(text, Some(',')), [["eu", "0.9", ""].to_vec(), ["Paulo, Sao", "1"].to_vec()]);
        assert_eq!(cell_texts("0\t 1  # one\n \t\n2 3", None), [["0", "1"], ["2", "3"]]);
        assert_eq!(cell_texts("sep=;\n1;2\n", Some(';')), [["1", "2"]]);
        assert_eq!(cell_texts("", Some(',')), Vec::<Vec<&str>>::new());
    }

    #[test]
    fn durations_accept_units_and_exponents() {
        for (cell, unit, nanos) in [
            ("12.5", "ms", 12_500_000),
            ("0.9 ms", "s", 900_000),
            ("8.5e-05", "s", 85_000),
            ("1.25E+1", "us", 12_500),
            ("0.00012345678901234567", "s", 123_456),
            ("0", "ns", 0),
            ("0.000", "ms", 0),
        ] {
            assert_eq!(parse_duration_in(cell, unit), Some(Ok(nanos)), "{cell}");
        }
        for cell in ["", "x", "1m", "1.", ".5", "1e", "1e99", "1,5", "nan", "1 2"] {
            assert_eq!(parse_duration_in(cell, "ms"), None, "{cell}");
        }
        assert!(parse_duration_in("-5", "ms").unwrap().unwrap_err().contains("is negative"));
        assert!(parse_duration_in("0.5", "ns").unwrap().unwrap_err().contains("is not a whole number of nanoseconds"));
    }

    #[test]
    fn spreadsheet_errors_are_not_comments() {
        for (text, cell) in [("0,1\n#N/A,3", "#N/A"), ("1,#DIV/0!", "#DIV/0!"), ("#REF!", "#REF!"), ("\"#NAME?\",2", "#NAME?")] {
            let (span, message) = parse_rows(text, |_| Some(',')).unwrap_err();
            assert_eq!(&text[span], cell);
            assert!(message.starts_with(cell), "{message}");
        }
        assert_eq!(cell_texts("#NAME of it\n#1\n1 #!", None), [["1"]]);
    }
}
