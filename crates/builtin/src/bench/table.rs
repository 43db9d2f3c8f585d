//! Formats benchmark results as text tables. Each row is the JSON object that `--format json` prints.

use serde_json::Value;

/// A column as (title, width, function that formats its cell from a row).
pub(super) type Column<'a> = (&'a str, usize, fn(&Value) -> String);

/// Shows the digest on a line below each row, instead of in a column.
pub(super) const DIGEST_LINE: Column<'_> = ("", 0, |row| format!("\n        digest {}", text(&row["digest"])));

/// Appends a blank line and the table, or nothing if there are no rows. Only the first column is left-aligned.
pub(super) fn append_table(output: &mut String, columns: &[Column<'_>], rows: &[Value]) {
    let format_line = |cell: &dyn Fn(&Column<'_>) -> String| {
        let cells = columns.iter().enumerate().map(|(index, column)| match (cell(column), column.1) {
            (cell, width) if index == 0 => format!("{cell:width$}"),
            (cell, width) => format!("{cell:>width$}"),
        });
        format!("{}\n", cells.collect::<String>().trim_end())
    };
    if !rows.is_empty() {
        *output += &format!("\n{}", format_line(&|(title, ..)| title.to_string()));
    }
    output.extend(rows.iter().map(|row| format_line(&|(.., cell)| cell(row))));
}

pub(super) fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_string()
}

/// Formats `value / unit` with the given number of decimals.
pub(super) fn number(value: &Value, unit: f64, decimals: usize) -> String {
    format!("{:.decimals$}", value.as_f64().unwrap_or(f64::NAN) / unit)
}

/// Formats a fraction as a percentage.
pub(super) fn percent(value: &Value, decimals: usize) -> String {
    format!("{:.decimals$} %", value.as_f64().unwrap_or(f64::NAN) * 100.0)
}

/// Formats a relative difference as a signed percentage.
pub(super) fn signed_percent(value: &Value, decimals: usize) -> String {
    format!("{:+.decimals$} %", value.as_f64().unwrap_or(f64::NAN) * 100.0)
}
