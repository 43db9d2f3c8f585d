//! Decodes the rows of a part, a Parquet file of a sweep, in blocks.

use super::columns::{parse_hex, parse_verdict};
use parquet::column::reader::{ColumnReaderImpl, get_typed_column_reader};
use parquet::data_type::{ByteArrayType, DoubleType};
use parquet::errors::{ParquetError, Result as ParquetResult};
use parquet::file::reader::RowGroupReader;
use quorate_lab_core::sweep::{Cell, Cells, Manifest, Rows};

/// Reads the rows of a part in order.
pub(crate) struct PartRows {
    next_row: u64,
    digests: ColumnReaderImpl<ByteArrayType>,
    verdicts: ColumnReaderImpl<ByteArrayType>,
    metrics: Vec<ColumnReaderImpl<DoubleType>>,
    /// Number of rows by which `digests` and `verdicts` lag behind `metrics`, because [`PartRows::values`] does not read them.
    skipped_rows: usize,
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
        let metric = |column: &usize| group.get_column_reader(digest_column + 2 + column).map(get_typed_column_reader);
        Ok(PartRows {
            next_row: first_row,
            digests: get_typed_column_reader(group.get_column_reader(digest_column)?),
            verdicts: get_typed_column_reader(group.get_column_reader(digest_column + 1)?),
            metrics: metric_columns.iter().map(metric).collect::<ParquetResult<_>>()?,
            skipped_rows: 0,
        })
    }

    /// Reads the next `count` rows. Fails if there are fewer.
    pub(crate) fn next(&mut self, count: usize) -> ParquetResult<Rows> {
        let (first, skipped_rows) = (self.next_row, std::mem::take(&mut self.skipped_rows));
        let digests = read_texts(&mut self.digests, skipped_rows, count, parse_hex)?;
        let verdicts = read_texts(&mut self.verdicts, skipped_rows, count, parse_verdict)?;
        Ok(Rows { first, digests, verdicts, values: self.read_metrics(count)? })
    }

    /// Reads only the metrics of the next `count` rows, which is much faster than whole rows.
    pub(crate) fn values(&mut self, count: usize) -> ParquetResult<Vec<Cells>> {
        self.skipped_rows += count;
        self.read_metrics(count)
    }

    fn read_metrics(&mut self, count: usize) -> ParquetResult<Vec<Cells>> {
        self.next_row += count as u64;
        let mut levels = Vec::with_capacity(count);
        self.metrics.iter_mut().map(|reader| read_cells(reader, count, &mut levels)).collect()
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
    if values.is_empty() {
        return Ok(Cells::Constant { cell: Cell::MISSING, len: count });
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
