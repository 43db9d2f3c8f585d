//! Tests that the list of tables in `results/tables/README.md` matches the table files and their results.
//! `QUORATE_BLESS=1 cargo test -p quorate --test cli table_list::` updates the list.

use crate::common::{self, assert_golden, root, scenario};
use quorate_lab_core::table::{Basis, Cell, Table, parse};
use quorate_scenario::escape::markdown;
use quorate_scenario::metrics::Unit;
use quorate_scenario::text::Source;
use std::collections::BTreeMap;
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

/// Every answer must have its values in the committed results, but the list quotes only those of tables with published figures.
fn list_item(file: &str, table: &Table) -> String {
    let name = &table.name;
    let (Some(question), Some(answer)) = (&table.question, &table.answer) else {
        panic!("{file} needs a question and an answer");
    };
    let Some(answer) = answer.fill(|row, column| committed_cell(name, row, column)) else {
        panic!("results/tables/{name}.csv lacks a value that the answer needs; run scripts/tables");
    };
    let item = format!("- [`{name}`](../../scenarios/{file}): *{}*", markdown(question));
    if table.bases().contains(&Basis::Published) { format!("{item} {}\n", markdown(&answer)) } else { format!("{item}\n") }
}

#[test]
fn the_manual_lists_every_table_with_its_basis_and_its_question() {
    let mut groups: BTreeMap<(Basis, String), String> = BTreeMap::new();
    for file in common::tables() {
        let bytes = fs::read(scenario(&file)).unwrap();
        let table = parse(&Source { name: file.clone(), bytes: &bytes }).unwrap_or_else(|errors| panic!("{errors:?}"));
        assert!(!table.bases().contains(&Basis::Claim), "{file} needs the key basis");
        *groups.entry((table.bases()[0], table.describe_bases())).or_default() += &list_item(&file, &table);
    }
    let list: String = groups.iter().map(|((_, bases), items)| format!("\n### Tables of {bases}\n\n{items}")).collect();
    let path = root().join("results/tables/README.md");
    let manual = fs::read_to_string(&path).unwrap();
    let (before, rest) = manual.split_once(START).unwrap();
    let (_, after) = rest.split_once(END).unwrap();
    assert_golden(&path, &format!("{before}{START}{list}\n{END}{after}"));
}
