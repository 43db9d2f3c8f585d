//! Encodes a table of events as Parquet.

use crate::files::parquet::{column_schema, write_column};
use crate::terminal::CliError;
use parquet::basic::{Compression, LogicalType, Repetition, Type as Physical};
use parquet::data_type::{BoolType, ByteArrayType, DataType, DoubleType, Int64Type};
use parquet::errors::Result as ParquetResult;
use parquet::file::properties::WriterProperties;
use parquet::file::writer::{SerializedFileWriter, SerializedRowGroupWriter};
use parquet::schema::types::{Type, TypePtr};
use quorate_run::event_tables::{Cell, Column, ColumnType, EventTable};
use std::sync::Arc;

const ROWS_PER_GROUP: usize = 1 << 17;

pub(super) fn encode(table: &EventTable) -> Result<Vec<u8>, CliError> {
    write_file(table).map_err(|error| CliError::System(format!("cannot encode a table as Parquet: {error}")))
}

fn write_file(table: &EventTable) -> ParquetResult<Vec<u8>> {
    let columns: Vec<_> = table.columns.iter().map(|column| (column, column.column_type())).collect();
    let schema = Type::group_type_builder("rows").with_fields(columns.iter().copied().map(schema_of).collect::<Result<_, _>>()?);
    let properties = WriterProperties::builder()
        .set_created_by(format!("quorate {}", env!("CARGO_PKG_VERSION")))
        .set_compression(Compression::SNAPPY);
    let mut file = SerializedFileWriter::new(Vec::new(), Arc::new(schema.build()?), Arc::new(properties.build()))?;
    for first in (0..table.row_count).step_by(ROWS_PER_GROUP) {
        let mut group = file.next_row_group()?;
        for (column, column_type) in &columns {
            let cells: Vec<_> = column.cells(first..table.row_count.min(first + ROWS_PER_GROUP)).collect();
            match column_type {
                ColumnType::Bool => write_cells::<BoolType>(&mut group, &cells, |cell| *cell == Cell::Bool(true)),
                ColumnType::Integer | ColumnType::Unsigned => write_cells::<Int64Type>(&mut group, &cells, integer_bits),
                ColumnType::Float => write_cells::<DoubleType>(&mut group, &cells, |cell| match cell {
                    Cell::Float(number) => *number,
                    integer => integer_bits(integer) as f64,
                }),
                ColumnType::Text => write_cells::<ByteArrayType>(&mut group, &cells, |cell| cell.to_string().into_bytes().into()),
            }?;
        }
        group.close()?;
    }
    file.into_inner()
}

fn schema_of((column, column_type): (&Column, ColumnType)) -> ParquetResult<TypePtr> {
    let (physical, logical) = match column_type {
        ColumnType::Bool => (Physical::BOOLEAN, None),
        ColumnType::Integer => (Physical::INT64, None),
        ColumnType::Unsigned => (Physical::INT64, Some(LogicalType::integer(64, false))),
        ColumnType::Float => (Physical::DOUBLE, None),
        ColumnType::Text => (Physical::BYTE_ARRAY, Some(LogicalType::String)),
    };
    column_schema(&column.name, physical, Repetition::OPTIONAL, logical)
}

fn integer_bits(cell: &Cell) -> i64 {
    match *cell {
        Cell::Integer(number) => number,
        Cell::Unsigned(number) => number as i64,
        _ => unreachable!("a column of numbers has {cell:?}"),
    }
}

fn write_cells<T: DataType>(
    group: &mut SerializedRowGroupWriter<'_, Vec<u8>>,
    cells: &[&Cell],
    convert: fn(&Cell) -> T::T,
) -> ParquetResult<()> {
    let has_value = |cell: &&Cell| !matches!(cell, Cell::Missing);
    let levels: Vec<i16> = cells.iter().map(|cell| has_value(cell).into()).collect();
    write_column::<T>(group, &cells.iter().copied().filter(has_value).map(convert).collect::<Vec<_>>(), Some(&levels))
}
