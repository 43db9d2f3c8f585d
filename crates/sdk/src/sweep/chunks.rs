//! Writes the common kinds of Parquet column chunks directly, and recognises constant ones. The general writer of the `parquet`
//! crate costs several percent of a short simulation. A constant chunk takes the same time for any number of rows.

use super::rle;
use bytes::Bytes;
use parquet::basic::Encoding;
use parquet::column::page::{CompressedPage, Page, PageWriter};
use parquet::column::writer::ColumnCloseResult;
use parquet::errors::Result as ParquetResult;
use parquet::file::metadata::ColumnChunkMetaData;
use parquet::file::reader::RowGroupReader;
use parquet::file::writer::{SerializedPageWriter, SerializedRowGroupWriter, TrackedWrite};
use parquet::schema::types::ColumnDescPtr;
use quorate_lab::sweep::{Cell, Dictionary};

/// Larger chunks are not examined, because that would decompress their pages twice. A constant chunk has about 50 bytes.
const CONSTANT_CHUNK_BYTES_MAX: i64 = 96;

/// Writes a column that has the same value, or null, in all rows. `value` is in Parquet's plain encoding.
pub(super) fn write_constant(
    group: &mut SerializedRowGroupWriter<'_, Vec<u8>>,
    column: ColumnDescPtr,
    value: Option<&[u8]>,
    rows: usize,
) -> ParquetResult<()> {
    let mut data = if column.max_def_level() > 0 { constant_levels(value.is_some(), rows) } else { Vec::new() };
    if value.is_some() {
        // The page states the bit width of the indices, which is 0 for a dictionary of one value.
        data.push(0);
        rle::push_repeated(&mut data, 0, rows, 0);
    }
    write_chunk(group, column, value.map(|value| (value.to_vec(), 1)), data, rows)
}

/// The dictionary encoding of an optional column of doubles.
pub(super) struct IndexedColumn {
    dictionary: Dictionary,
    /// The dictionary index of each value that is present.
    indices: Vec<u8>,
}

impl IndexedColumn {
    /// Returns `None` if there are too many distinct values, or if they repeat too rarely for a dictionary to save space.
    pub(super) fn new(cells: &[Cell]) -> Option<IndexedColumn> {
        let (mut dictionary, mut indices) = (Dictionary::default(), Vec::with_capacity(cells.len()));
        for value in cells.iter().filter_map(|cell| cell.value()) {
            indices.push(dictionary.intern(value.to_bits())?);
        }
        (dictionary.keys().len() * 2 <= indices.len()).then_some(IndexedColumn { dictionary, indices })
    }

    /// `cells` must be those passed to [`IndexedColumn::new`].
    pub(super) fn write(
        &self,
        group: &mut SerializedRowGroupWriter<'_, Vec<u8>>,
        column: ColumnDescPtr,
        cells: &[Cell],
    ) -> ParquetResult<()> {
        let mut data = if self.indices.len() == cells.len() {
            constant_levels(true, cells.len())
        } else {
            let levels: Vec<u8> = cells.iter().map(|cell| u8::from(*cell != Cell::MISSING)).collect();
            with_size_prefix(|output| rle::push_values(output, &levels, 1))
        };
        let keys = self.dictionary.keys();
        let bit_width = keys.len().next_power_of_two().ilog2().max(1) as usize;
        data.push(bit_width as u8);
        rle::push_values(&mut data, &self.indices, bit_width);
        let values = keys.iter().flat_map(|key| key.to_le_bytes()).collect();
        write_chunk(group, column, Some((values, keys.len())), data, cells.len())
    }
}

/// Writes a required column whose values are already in Parquet's plain encoding.
pub(super) fn write_plain(
    group: &mut SerializedRowGroupWriter<'_, Vec<u8>>,
    column: ColumnDescPtr,
    values: Vec<u8>,
    rows: usize,
) -> ParquetResult<()> {
    write_chunk(group, column, None, values, rows)
}

/// Writes an uncompressed chunk with one data page. If there is a `dictionary` (its values in the plain encoding,
/// and their number), the page holds indices rather than values.
fn write_chunk(
    group: &mut SerializedRowGroupWriter<'_, Vec<u8>>,
    column: ColumnDescPtr,
    dictionary: Option<(Vec<u8>, usize)>,
    data: Vec<u8>,
    rows: usize,
) -> ParquetResult<()> {
    let mut sink = TrackedWrite::new(Vec::new());
    let mut writer = SerializedPageWriter::new(&mut sink);
    let mut write_page = |page: Page| {
        let size = page.buffer().len();
        writer.write_page(CompressedPage::new(page, size)).map(|written| written.offset as i64)
    };
    let dictionary_page = dictionary.map(|(values, count)| Page::DictionaryPage {
        buf: values.into(),
        num_values: count as u32,
        encoding: Encoding::PLAIN,
        is_sorted: false,
    });
    let dictionary_offset = dictionary_page.map(&mut write_page).transpose()?;
    let encoding = if dictionary_offset.is_some() { Encoding::RLE_DICTIONARY } else { Encoding::PLAIN };
    let data_offset = write_page(Page::DataPage {
        buf: data.into(),
        num_values: rows as u32,
        encoding,
        def_level_encoding: Encoding::RLE,
        rep_level_encoding: Encoding::RLE,
        statistics: None,
    })?;
    let chunk = Bytes::from(sink.into_inner()?);
    let metadata = ColumnChunkMetaData::builder(column)
        .set_encodings(vec![Encoding::PLAIN, Encoding::RLE, encoding])
        .set_num_values(rows as i64)
        .set_total_compressed_size(chunk.len() as i64)
        .set_total_uncompressed_size(chunk.len() as i64)
        .set_dictionary_page_offset(dictionary_offset)
        .set_data_page_offset(data_offset)
        .build()?;
    let closed = ColumnCloseResult {
        bytes_written: chunk.len() as u64,
        rows_written: rows as u64,
        metadata,
        bloom_filter: None,
        column_index: None,
        offset_index: None,
    };
    group.append_column(&chunk, closed)
}

/// What every row of a constant chunk holds.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Constant {
    Null,
    /// A value in Parquet's plain encoding.
    Value(Bytes),
}

/// Recognises a constant chunk from its pages, without decoding its rows. `None` means that the chunk must be decoded; it may
/// still be constant.
pub(super) fn read_constant(group: &dyn RowGroupReader, column: usize) -> ParquetResult<Option<Constant>> {
    let (metadata, rows) = (group.metadata().column(column), group.metadata().num_rows() as usize);
    if metadata.compressed_size() > CONSTANT_CHUNK_BYTES_MAX {
        return Ok(None);
    }
    let is_optional = metadata.column_descr().max_def_level() > 0;
    let mut only_value = None;
    for page in group.get_column_page_reader(column)? {
        match page? {
            Page::DictionaryPage { buf, num_values, .. } => only_value = (num_values == 1).then_some(buf),
            Page::DataPage { buf, num_values, encoding, def_level_encoding: Encoding::RLE, .. }
                if num_values as usize == rows =>
            {
                if is_optional && buf.starts_with(&constant_levels(false, rows)) {
                    return Ok(Some(Constant::Null));
                }
                let has_no_nulls = !is_optional || buf.starts_with(&constant_levels(true, rows));
                return Ok(only_value.filter(|_| has_no_nulls && encoding == Encoding::RLE_DICTIONARY).map(Constant::Value));
            }
            _ => break,
        }
    }
    Ok(None)
}

/// The definition levels of an optional column as a single run.
fn constant_levels(is_present: bool, rows: usize) -> Vec<u8> {
    with_size_prefix(|output| rle::push_repeated(output, u8::from(is_present), rows, 1))
}

/// In a data page, the definition levels follow their size in bytes.
fn with_size_prefix(push_levels: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut output = Vec::with_capacity(16);
    output.extend([0; 4]);
    push_levels(&mut output);
    let size = output.len() as u32 - 4;
    output[..4].copy_from_slice(&size.to_le_bytes());
    output
}

#[cfg(test)]
mod tests {
    use super::*;
    use parquet::basic::Compression;
    use parquet::data_type::DoubleType;
    use parquet::file::properties::{EnabledStatistics, WriterProperties};
    use parquet::file::reader::{FileReader, SerializedFileReader};
    use parquet::file::writer::SerializedFileWriter;
    use parquet::record::RowAccessor;
    use parquet::schema::parser::parse_message_type;
    use quorate_engine::random::mix;
    use std::sync::Arc;

    /// Builds a file with one optional column.
    fn file(write: impl FnOnce(&mut SerializedRowGroupWriter<'_, Vec<u8>>, ColumnDescPtr)) -> SerializedFileReader<Bytes> {
        let schema = Arc::new(parse_message_type("message rows { optional double metric; }").unwrap());
        let properties =
            WriterProperties::builder().set_compression(Compression::SNAPPY).set_statistics_enabled(EnabledStatistics::None);
        let mut writer = SerializedFileWriter::new(Vec::new(), schema, Arc::new(properties.build())).unwrap();
        let column = writer.schema_descr().column(0);
        let mut group = writer.next_row_group().unwrap();
        write(&mut group, column);
        group.close().unwrap();
        SerializedFileReader::new(Bytes::from(writer.into_inner().unwrap())).unwrap()
    }

    fn constant_of(file: &SerializedFileReader<Bytes>) -> Option<Constant> {
        read_constant(&*file.get_row_group(0).unwrap(), 0).unwrap()
    }

    fn constant(value: Option<f64>) -> Constant {
        value.map_or(Constant::Null, |value| Constant::Value(Bytes::copy_from_slice(&value.to_le_bytes())))
    }

    #[test]
    fn the_general_reader_decodes_constant_chunks() {
        // The run's header grows at 64 and at 8,192 rows.
        for rows in [1, 7, 8, 63, 64, 8_191, 8_192] {
            for value in [None, Some(-0.0), Some(2.5)] {
                let bytes = value.map(f64::to_le_bytes);
                let file =
                    file(|group, column| write_constant(group, column, bytes.as_ref().map(|bytes| &bytes[..]), rows).unwrap());
                let decoded = file.get_row_iter(None).unwrap().map(|row| row.unwrap().get_double(0).ok().map(f64::to_le_bytes));
                assert_eq!(decoded.collect::<Vec<_>>(), vec![bytes; rows], "{rows} rows of {value:?}");
                assert_eq!(constant_of(&file), Some(constant(value)), "{rows} rows");
            }
        }
    }

    #[test]
    fn the_general_reader_decodes_indexed_chunks() {
        for distinct in [1, 2, 3, 4, 5, 9, 17, 33, 65, 129, 256] {
            // Longer runs of equal values and of nulls switch between the two kinds of run.
            for (run_length, has_nulls) in [(1, false), (1, true), (11, false), (45, true)] {
                let value =
                    |run: u64| (!has_nulls || !mix(run, 1).is_multiple_of(4)).then(|| (mix(run, 2) % distinct) as f64 / 3.0);
                let cells: Vec<Cell> = (0..1_000 + distinct).map(|row| Cell::new(value(row / run_length))).collect();
                let file = file(|group, column| IndexedColumn::new(&cells).unwrap().write(group, column, &cells).unwrap());
                let decoded = file.get_row_iter(None).unwrap().map(|row| Cell::new(row.unwrap().get_double(0).ok()));
                assert!(decoded.eq(cells), "{distinct} values in runs of {run_length}, nulls: {has_nulls}");
                assert_eq!(constant_of(&file).is_some(), distinct == 1 && !has_nulls);
            }
        }
        let cycle =
            |distinct: u32, rows: u32| (0..rows).map(|row| Cell::new(Some(f64::from(row % distinct)))).collect::<Vec<_>>();
        let is_indexed = |(distinct, rows)| IndexedColumn::new(&cycle(distinct, rows)).is_some();
        assert_eq!([(256, 1_000), (257, 1_000), (10, 20), (10, 19)].map(is_indexed), [true, false, true, false]);
    }

    #[test]
    fn chunks_of_the_general_writer_are_recognised_only_if_constant() {
        let check = |values: &[Option<f64>], expected: Option<Constant>| {
            let file = file(|group, _| {
                let present: Vec<f64> = values.iter().copied().flatten().collect();
                let levels: Vec<i16> = values.iter().map(|value| i16::from(value.is_some())).collect();
                let mut column = group.next_column().unwrap().unwrap();
                column.typed::<DoubleType>().write_batch(&present, Some(&levels), None).unwrap();
                column.close().unwrap();
            });
            assert_eq!(constant_of(&file), expected, "{values:?}");
        };
        let choices = [None, Some(0.0), Some(-0.0)];
        for (index, usual) in choices.into_iter().enumerate() {
            check(&[usual; 100], Some(constant(usual)));
            for position in [0, 50, 99] {
                for step in [1, 2] {
                    let mut values = [usual; 100];
                    values[position] = choices[(index + step) % 3];
                    check(&values, None);
                }
            }
        }
    }
}
