//! A table with typed columns, and its CSV.

use quorate_engine::{NodeId, OpId, Time};
use quorate_scenario::escape;
use std::borrow::Cow;
use std::fmt::{self, Display, Formatter, Write};

#[derive(Clone, PartialEq, Debug)]
pub enum Cell {
    Missing,
    Bool(bool),
    Integer(i64),
    /// Above `i64::MAX`.
    Unsigned(u64),
    Float(f64),
    Text(Cow<'static, str>),
}

macro_rules! convert {
    ($($($from:ty),* => |$value:ident| $cell:expr;)*) => {$($(
        impl From<$from> for Cell {
            fn from($value: $from) -> Cell {
                $cell
            }
        }
    )*)*};
}

convert! {
    bool => |value| Cell::Bool(value);
    u8, u16, u32 => |value| Cell::Integer(value.into());
    u64 => |value| i128::from(value).into();
    usize => |value| (value as u64).into();
    i128, u128 => |value| match (i64::try_from(value), u64::try_from(value)) {
        (Ok(integer), _) => Cell::Integer(integer),
        (_, Ok(integer)) => Cell::Unsigned(integer),
        _ => value.to_string().into(),
    };
    NodeId, OpId, Time => |value| value.0.into();
    &'static str, String => |value| Cell::Text(value.into());
}

impl<T: Into<Cell>> From<Option<T>> for Cell {
    fn from(value: Option<T>) -> Cell {
        value.map_or(Cell::Missing, T::into)
    }
}

impl Display for Cell {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Cell::Missing => Ok(()),
            Cell::Bool(value) => value.fmt(formatter),
            Cell::Integer(value) => value.fmt(formatter),
            Cell::Unsigned(value) => value.fmt(formatter),
            Cell::Float(value) => write!(formatter, "{value:?}"),
            Cell::Text(value) => value.fmt(formatter),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ColumnType {
    Bool,
    Integer,
    Unsigned,
    Float,
    Text,
}

impl ColumnType {
    /// Whether the type holds the value exactly.
    fn holds(self, cell: &Cell) -> bool {
        match (self, cell) {
            (ColumnType::Unsigned, Cell::Integer(value)) => *value >= 0,
            (ColumnType::Float, Cell::Integer(value)) => value.unsigned_abs() <= 1 << f64::MANTISSA_DIGITS,
            (ColumnType::Text, _)
            | (_, Cell::Missing)
            | (ColumnType::Bool, Cell::Bool(_))
            | (ColumnType::Integer, Cell::Integer(_))
            | (ColumnType::Unsigned, Cell::Unsigned(_))
            | (ColumnType::Float, Cell::Float(_)) => true,
            _ => false,
        }
    }
}

pub struct Column {
    pub name: String,
    declared_type: ColumnType,
    /// The cells with a value, after their rows, which ascend. Most fields belong to few kinds of message.
    cells: Vec<(usize, Cell)>,
}

impl Column {
    pub(super) fn new(name: String, declared_type: ColumnType) -> Column {
        Column { name, declared_type, cells: Vec::new() }
    }

    pub(super) fn has_row(&self, row: usize) -> bool {
        self.cells.last().is_some_and(|(last, _)| *last >= row)
    }

    pub(super) fn push(&mut self, row: usize, cell: Cell) {
        assert!(!self.has_row(row), "the column {} already has row {row}", self.name);
        if cell != Cell::Missing {
            self.cells.push((row, cell));
        }
    }

    /// The declared type if it holds all values, or else the narrowest that does.
    pub fn column_type(&self) -> ColumnType {
        let types = [self.declared_type, ColumnType::Bool, ColumnType::Integer, ColumnType::Unsigned, ColumnType::Float];
        types.into_iter().find(|tried| self.cells.iter().all(|(_, cell)| tried.holds(cell))).unwrap_or(ColumnType::Text)
    }

    /// One cell for each of the rows.
    pub fn cells(&self, rows: std::ops::Range<usize>) -> impl Iterator<Item = &Cell> {
        let mut cells = self.cells[self.cells.partition_point(|(row, _)| *row < rows.start)..].iter().peekable();
        rows.map(move |row| cells.next_if(|(next, _)| *next == row).map_or(&Cell::Missing, |(_, cell)| cell))
    }
}

pub struct EventTable {
    pub columns: Vec<Column>,
    pub row_count: usize,
}

/// Makes a table with one row for each item. Each column is declared once, as `name: Type = value`.
macro_rules! table {
    (for $row:pat in $rows:expr; $($name:ident: $type:ident = $value:expr,)*) => {{
        use $crate::event_tables::table::{Column, ColumnType, EventTable};
        let columns = vec![$(Column::new(stringify!($name).to_string(), ColumnType::$type)),*];
        let mut table = EventTable { columns, row_count: 0 };
        for $row in $rows {
            table.push_row([$($value.into()),*]);
        }
        table
    }};
}
pub(super) use table;

impl EventTable {
    pub(super) fn push_row(&mut self, cells: impl IntoIterator<Item = Cell>) {
        self.columns.iter_mut().zip(cells).for_each(|(column, cell)| column.push(self.row_count, cell));
        self.row_count += 1;
    }

    pub fn to_csv(&self) -> String {
        let mut text = self.columns.iter().map(|column| escape::csv(&column.name)).collect::<Vec<_>>().join(",") + "\n";
        let mut columns: Vec<_> = self.columns.iter().map(|column| column.cells(0..self.row_count)).collect();
        for _ in 0..self.row_count {
            for cell in columns.iter_mut().filter_map(Iterator::next) {
                match cell {
                    Cell::Text(value) => text += &escape::csv(value),
                    number => _ = write!(text, "{number}"),
                }
                text.push(',');
            }
            text.pop();
            text.push('\n');
        }
        text
    }
}
