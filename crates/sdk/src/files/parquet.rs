//! Writes the columns of Parquet files.

use parquet::basic::{LogicalType, Repetition, Type as Physical};
use parquet::data_type::DataType;
use parquet::errors::{ParquetError, Result as ParquetResult};
use parquet::file::writer::SerializedRowGroupWriter;
use parquet::schema::types::{Type, TypePtr};
use std::sync::Arc;

pub(crate) fn column_schema(
    name: &str,
    physical: Physical,
    repetition: Repetition,
    logical: Option<LogicalType>,
) -> ParquetResult<TypePtr> {
    Type::primitive_type_builder(name, physical).with_repetition(repetition).with_logical_type(logical).build().map(Arc::new)
}

/// Writes the next column. For an optional column, `levels` holds Parquet's definition levels: 0 for a null and 1 for a value.
pub(crate) fn write_column<T: DataType>(
    group: &mut SerializedRowGroupWriter<'_, Vec<u8>>,
    values: &[T::T],
    levels: Option<&[i16]>,
) -> ParquetResult<()> {
    let no_column = || ParquetError::General("the schema has fewer columns than the rows".to_string());
    let mut column = group.next_column()?.ok_or_else(no_column)?;
    column.typed::<T>().write_batch(values, levels, None)?;
    column.close()
}
