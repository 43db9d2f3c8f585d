//! Gives numbers to the nodes of a graph file, whatever the file calls them.

use super::graph::Graph;
use crate::text::cells::numbers::{expand_exponent, is_digits, starts_with_digit};
use crate::text::cells::{Cell, Diagnostic};
use crate::units::quoted;
use quorate_engine::collections::HashMap;

/// The distinct names of nodes, in the order in which they first occur.
#[derive(Default)]
pub(super) struct Names<'a> {
    cells: Vec<Cell<'a>>,
    indices: HashMap<&'a str, u32>,
}

impl<'a> Names<'a> {
    /// The index of the name, which is added if it is new.
    pub(super) fn add(&mut self, name: &Cell<'a>) -> u32 {
        *self.indices.entry(name.text).or_insert_with(|| {
            self.cells.push(name.clone());
            self.cells.len() as u32 - 1
        })
    }

    pub(super) fn get(&self, index: u32) -> &Cell<'a> {
        &self.cells[index as usize]
    }

    pub(super) fn len(&self) -> usize {
        self.cells.len()
    }

    /// Fails if half of the nodes have numbers, and another has none. Unless a file declares its nodes, that is a damaged number.
    pub(super) fn refuse_strays(&self) -> Result<(), Diagnostic> {
        let is_number = |cell: &&Cell<'_>| is_digits(cell.text) || parse_number(cell.text).is_some();
        let Some(stray) = self.cells.iter().find(|cell| !is_number(cell)) else { return Ok(()) };
        if 2 * self.cells.iter().filter(is_number).count() < self.cells.len() {
            return Ok(());
        }
        Err(stray
            .diagnostic(format!("invalid node {}; write a whole number from 0, or give all nodes names", quoted(stray.text))))
    }

    /// Replaces the ends of the edges, which must be indices of names. If all names have the form `3`, or all have the form `n3`, the
    /// digits give the number. Otherwise the index is the number.
    pub(super) fn number(&self, graph: &mut Graph) {
        let with_prefix = |prefix: &str| -> Option<Vec<u32>> {
            self.cells.iter().map(|cell| parse_number(cell.text.strip_prefix(prefix)?)).collect()
        };
        let numbers = with_prefix("").or_else(|| with_prefix("n"));
        graph.has_names = numbers.is_none();
        graph.renumber(numbers.unwrap_or_else(|| (0..self.cells.len() as u32).collect()));
    }
}

/// `None` unless the text is a whole number of 32 bits.
pub(super) fn parse_number(text: &str) -> Option<u32> {
    if is_digits(text) || !starts_with_digit(text) {
        return text.parse().ok().filter(|_| is_digits(text));
    }
    // pandas and numpy write whole numbers as floats: `3.0`, `3.000000000000000000e+00`. But `3.000` may be three thousand.
    let decimal = expand_exponent(&text.replace(',', "."))?;
    let (digits, fraction) = decimal.split_once('.')?;
    let is_whole = fraction.bytes().all(|byte| byte == b'0') && (fraction.len() != 3 || text.contains(['e', 'E']));
    digits.parse().ok().filter(|_| is_whole)
}
