//! Chooses a column of a table by its name or number.

use super::{Cell, Diagnostic};
use crate::suggest::did_you_mean;
use crate::text::error::ParseResult;
use crate::text::spanned_value::SpannedValue;
use crate::text::tree::Content;
use crate::units::quoted;

pub(in crate::text) enum ColumnChoice {
    Name(String),
    /// Counted from 1.
    Number(usize),
}

impl ColumnChoice {
    pub(in crate::text) fn parse(value: &SpannedValue<'_>) -> ParseResult<ColumnChoice> {
        match &value.node.content {
            Content::Text(name) => Ok(ColumnChoice::Name(name.clone())),
            Content::Integer(Some(number @ 1..=0xffff_ffff)) => Ok(ColumnChoice::Number(*number as usize)),
            _ => Err(value.problem(format!("expected the name of a column, or its number from 1, found {}", value.describe()))),
        }
    }

    /// The index of the column in the first row of a file. `key` is the scenario's key that has chosen it.
    pub(in crate::text) fn find(&self, first_row: &[Cell<'_>], key: &str) -> Result<usize, Diagnostic> {
        let names = || first_row.iter().map(|cell| cell.text);
        let message = match self {
            ColumnChoice::Number(number) if *number <= first_row.len() => return Ok(number - 1),
            ColumnChoice::Number(number) => format!("{key} = {number}, but this row ends with column {}", first_row.len()),
            ColumnChoice::Name(name) => {
                let matching: Vec<usize> =
                    (0..first_row.len()).filter(|index| first_row[*index].text.eq_ignore_ascii_case(name)).collect();
                match matching[..] {
                    [only] => return Ok(only),
                    [] => format!("{key} = {}, but this row has no such column{}", quoted(name), did_you_mean(name, names())),
                    _ => format!("{key} = {}, but several columns have that name; write the number of one", quoted(name)),
                }
            }
        };
        Err(first_row[0].diagnostic(message))
    }
}
