//! Tests that the list of tables in `docs/tables.md` matches the table files and their results in `results/tables/`.
//! `QUORATE_BLESS=1 cargo test -p quorate --test cli table_list::` updates the list.

use crate::common::{self, assert_golden, root, scenario};
use quorate_lab::metrics::Unit;
use quorate_lab::report::escape::markdown;
use quorate_lab::table::{Cell, parse};
use quorate_lab::text::Source;
use std::fs;

const START: &str = "<!-- tables -->\n";
const END: &str = "<!-- /tables -->\n";

/// Splits a line of CSV into its fields.
fn csv_fields(line: &str) -> Vec<String> {
    let mut fields = vec![String::new()];
    let (mut is_quoted, mut previous) = (false, ',');
    for character in line.chars() {
        match character {
            ',' if !is_quoted => fields.push(String::new()),
            '"' => {
                if !is_quoted && previous == '"' {
                    fields.last_mut().unwrap().push('"');
                }
                is_quoted = !is_quoted;
            }
            _ => fields.last_mut().unwrap().push(character),
        }
        previous = character;
    }
    fields
}

/// Reads the measured value of a cell from the committed results of its table.
fn committed_cell(table: &str, row: &str, column: &str) -> Option<Cell> {
    let results = fs::read_to_string(root().join(format!("results/tables/{table}.csv"))).ok()?;
    let mut lines = results.lines().map(csv_fields);
    let header = lines.next()?;
    let index = |name: &str| header.iter().position(|field| field == name).unwrap();
    let line = lines.find(|line| line[index("row")] == row && line[index("column")] == column)?;
    let unit = match &*line[index("unit")] {
        "s" => Unit::Seconds,
        "bytes" => Unit::Bytes,
        "ratio" => Unit::Ratio,
        _ => Unit::Count,
    };
    Some(Cell { measured: line[index("measured")].parse().ok(), unit: Some(unit), ..Cell::default() })
}

fn markdown_row(file: &str) -> String {
    let bytes = fs::read(scenario(file)).unwrap();
    let table = parse(&Source { name: file.to_string(), bytes: &bytes }).unwrap_or_else(|errors| panic!("{errors:?}"));
    let name = &table.name;
    let (Some(question), Some(answer)) = (&table.question, &table.answer) else {
        panic!("{file} needs a question and an answer");
    };
    let Some(answer) = answer.fill(|row, column| committed_cell(name, row, column)) else {
        panic!("results/tables/{name}.csv lacks a value that the answer needs; run scripts/tables");
    };
    format!("| [`{name}`](../scenarios/{file}) | {} | {} |\n", markdown(question), markdown(&answer))
}

#[test]
fn the_manual_lists_every_table_with_its_answer() {
    let path = root().join("docs/tables.md");
    let manual = fs::read_to_string(&path).unwrap();
    let (before, rest) = manual.split_once(START).unwrap();
    let (_, after) = rest.split_once(END).unwrap();
    let list: String = common::tables().iter().map(|file| markdown_row(file)).collect();
    assert_golden(&path, &format!("{before}{START}| table | question | answer |\n|---|---|---|\n{list}{END}{after}"));
}
