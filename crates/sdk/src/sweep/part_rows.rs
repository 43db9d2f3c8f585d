//! Decodes the rows of a part, a Parquet file of a sweep, in blocks.

use super::chunks::{Constant, read_constant};
use super::columns::{parse_hex, parse_verdict};
use parquet::column::reader::{ColumnReaderImpl, get_typed_column_reader};
use parquet::data_type::{ByteArrayType, DataType, DoubleType};
use parquet::errors::{ParquetError, Result as ParquetResult};
use parquet::file::reader::RowGroupReader;
use quorate_lab::expect::VerdictStatus;
use quorate_lab::sweep::{Cell, Cells, Manifest, Rows};

/// Reads the rows of a part in order.
pub(crate) struct PartRows {
    next_row: u64,
    end_row: u64,
    digests: ColumnReaderImpl<ByteArrayType>,
    verdicts: Source<VerdictStatus, ByteArrayType>,
    metrics: Vec<Source<Cell, DoubleType>>,
    /// Number of rows by which `digests` and `verdicts` lag behind `metrics`, because [`PartRows::values`] does not read them.
    skipped_rows: usize,
}

/// Where the values of a column come from.
enum Source<V, T: DataType> {
    Constant(V),
    Decoder(Box<ColumnReaderImpl<T>>),
}

impl<V, T: DataType> Source<V, T> {
    fn open(group: &dyn RowGroupReader, column: usize, parse: impl Fn(Constant) -> Option<V>) -> ParquetResult<Source<V, T>> {
        match read_constant(group, column)? {
            Some(constant) => parse(constant).map(Source::Constant).ok_or_else(malformed_rows),
            None => Ok(Source::Decoder(Box::new(get_typed_column_reader(group.get_column_reader(column)?)))),
        }
    }
}

impl PartRows {
    /// Starts at the group's first row, whose number is `first_row`. `metric_columns` are indices into the manifest's columns.
    pub(super) fn new(
        group: &dyn RowGroupReader,
        manifest: &Manifest,
        first_row: u64,
        metric_columns: &[usize],
    ) -> ParquetResult<PartRows> {
        // The columns are: one per axis, then seed, digest, verdict, and the metrics.
        let digest_column = manifest.axes.len() + 1;
        let to_verdict = |constant| match constant {
            Constant::Null => None,
            // The text follows its length.
            Constant::Value(bytes) => parse_verdict(bytes.get(4..)?),
        };
        let to_cell = |constant| match constant {
            Constant::Null => Some(Cell::MISSING),
            Constant::Value(bytes) => Some(Cell::new(Some(f64::from_le_bytes(bytes[..].try_into().ok()?)))),
        };
        let metrics = metric_columns.iter().map(|column| Source::open(group, digest_column + 2 + column, to_cell));
        Ok(PartRows {
            next_row: first_row,
            end_row: first_row + group.metadata().num_rows() as u64,
            digests: get_typed_column_reader(group.get_column_reader(digest_column)?),
            verdicts: Source::open(group, digest_column + 1, to_verdict)?,
            metrics: metrics.collect::<ParquetResult<_>>()?,
            skipped_rows: 0,
        })
    }

    /// Reads the next `count` rows. Fails if there are fewer.
    pub(crate) fn next(&mut self, count: usize) -> ParquetResult<Rows> {
        let (first, skipped_rows) = (self.next_row, std::mem::take(&mut self.skipped_rows));
        let digests = read_texts(&mut self.digests, skipped_rows, count, parse_hex)?;
        let verdicts = match &mut self.verdicts {
            Source::Constant(verdict) => vec![*verdict; count],
            Source::Decoder(reader) => read_texts(reader, skipped_rows, count, parse_verdict)?,
        };
        Ok(Rows { first, digests, verdicts, values: self.read_metrics(count)? })
    }

    /// Reads only the metrics of the next `count` rows, which is much faster than whole rows.
    pub(crate) fn values(&mut self, count: usize) -> ParquetResult<Vec<Cells>> {
        self.skipped_rows += count;
        self.read_metrics(count)
    }

    fn read_metrics(&mut self, count: usize) -> ParquetResult<Vec<Cells>> {
        self.next_row += count as u64;
        if self.next_row > self.end_row {
            return Err(malformed_rows());
        }
        let mut levels = Vec::with_capacity(count);
        let read_column = |source: &mut Source<Cell, DoubleType>| match source {
            Source::Constant(cell) => Ok(Cells::Constant { cell: *cell, len: count }),
            Source::Decoder(reader) => read_cells(reader, count, &mut levels),
        };
        self.metrics.iter_mut().map(read_column).collect()
    }
}

/// Reads `count` cells. `levels` is a buffer for Parquet's definition levels: 0 for a null and 1 for a value.
fn read_cells(reader: &mut ColumnReaderImpl<DoubleType>, count: usize, levels: &mut Vec<i16>) -> ParquetResult<Cells> {
    let mut values = Vec::with_capacity(count);
    levels.clear();
    let (read_count, ..) = reader.read_records(count, Some(levels), None, &mut values)?;
    if read_count != count || levels.len() != count {
        return Err(malformed_rows());
    }
    if values.len() == count {
        return Ok(values.into_iter().map(Some).collect());
    }
    let mut present_values = values.into_iter();
    Ok(levels.iter().map(|level| if *level == 1 { present_values.next() } else { None }).collect())
}

/// Skips `skip_count` values, then reads and parses `count` values.
fn read_texts<V>(
    reader: &mut ColumnReaderImpl<ByteArrayType>,
    skip_count: usize,
    count: usize,
    parse: impl Fn(&[u8]) -> Option<V>,
) -> ParquetResult<Vec<V>> {
    let mut texts = Vec::with_capacity(count);
    let skipped = reader.skip_records(skip_count)?;
    let (read_count, ..) = reader.read_records(count, None, None, &mut texts)?;
    let mut values = Vec::with_capacity(count);
    values.extend(texts.iter().map_while(|text| parse(text.data())));
    if skipped == skip_count && read_count == count && values.len() == count { Ok(values) } else { Err(malformed_rows()) }
}

/// The error for a file whose checksum is valid but whose rows are malformed.
fn malformed_rows() -> ParquetError {
    ParquetError::General("the rows are malformed".to_string())
}
