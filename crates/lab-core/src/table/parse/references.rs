//! Parses the keys of a table file that refer to its rows and columns by name: `answer`, `quick` and `without`.

use crate::table::{Answer, AnswerPart, QUICK_SEEDS_DEFAULT, Quick};
use quorate_scenario::suggest::did_you_mean;
use quorate_scenario::text::error::{ParseResult, Problems};
use quorate_scenario::text::spanned_value::SpannedValue;
use quorate_scenario::units::quoted;

/// The row and column names of a table's report. In a museum, a table of published bugs, each bug is a row.
pub(super) struct CellNames<'a> {
    pub(super) rows: Vec<&'a str>,
    pub(super) columns: Vec<&'a str>,
}

/// Parses `answer`, a sentence in which `{ROW | COLUMN}` stands for the value of a cell.
pub(super) fn parse_answer(value: &SpannedValue<'_>, names: &CellNames<'_>) -> ParseResult<Answer> {
    let mut rest = value.text()?.trim();
    if rest.is_empty() {
        return Err(value.problem("the text is empty; fill it in"));
    }
    let mut parts = Vec::new();
    while let Some((text, after_brace)) = rest.split_once('{') {
        let Some((reference, after_reference)) = after_brace.split_once('}') else {
            return Err(value.problem("a \"{\" is not closed; write {ROW | COLUMN} for the value of a cell"));
        };
        let Some((row, column)) = reference.rsplit_once('|') else {
            return Err(value.problem(format!("{} names no column; write {{ROW | COLUMN}}", quoted(reference))));
        };
        let row = require_known_name(value, row, "row", &names.rows)?;
        let column = require_known_name(value, column, "column", &names.columns)?;
        parts.extend([AnswerPart::Text(text.to_string()), AnswerPart::Cell { row, column }]);
        rest = after_reference;
    }
    parts.push(AnswerPart::Text(rest.to_string()));
    Ok(Answer { parts })
}

/// Parses `quick`, the reduced settings for `--quick`. `names` holds the rows and columns that may be left out.
pub(super) fn parse_quick(root: &SpannedValue<'_>, names: &CellNames<'_>, problems: &mut Problems) -> Quick {
    let Some(section) = root.get("quick") else {
        return Quick { seeds_max: QUICK_SEEDS_DEFAULT, runs_max: u32::MAX, without: Vec::new() };
    };
    let runs_max = problems.optional(&section, "runs", |runs| runs.integer(crate::search::RUNS)).unwrap_or(u32::MAX);
    let seeds_max = problems.optional(&section, "seeds", |seeds| seeds.integer(1..=u32::MAX)).unwrap_or(QUICK_SEEDS_DEFAULT);
    let all_names = [&names.columns[..], &names.rows].concat();
    let without = parse_names(&section, "without", "column or row", &all_names, problems);
    for (noun, names) in [("column", &names.columns), ("row", &names.rows)] {
        if !names.is_empty() && names.iter().all(|name| without.iter().any(|left_out| left_out == name)) {
            problems.add(section.problem_at("without", format!("this leaves out every {noun}; keep at least one")));
        }
    }
    Quick { seeds_max, runs_max, without }
}

/// Parses the list under `key`, whose items must be among `known`.
pub(super) fn parse_names(
    section: &SpannedValue<'_>,
    key: &str,
    noun: &str,
    known: &[&str],
    problems: &mut Problems,
) -> Vec<String> {
    let parse_name = |item: &SpannedValue<'_>| require_known_name(item, item.text()?, noun, known);
    let items = section.get(key).map_or_else(Vec::new, |list| list.items());
    items.iter().filter_map(|item| problems.record(parse_name(item))).collect()
}

/// Returns the trimmed name, or fails with a suggestion if it is not in `known`. `noun` names its kind in the error message.
pub(super) fn require_known_name(value: &SpannedValue<'_>, name: &str, noun: &str, known: &[&str]) -> ParseResult<String> {
    let name = name.trim();
    if known.contains(&name) {
        return Ok(name.to_string());
    }
    Err(value.problem(format!("there is no {noun} {}{}", quoted(name), did_you_mean(name, known.iter().copied()))))
}
